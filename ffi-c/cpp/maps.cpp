// Shared maps: arguments, and the life of a watch. The scenarios have the rest.
#include "nodes.hpp"

using namespace nodes;

static void arguments_that_would_change_in_c_are_rejected() {
  const Cluster cluster = start("map-arguments", "a");
  const seafoam::Map map = cluster.map("m");
  THROWS(invalid_config, "ttl", map.set("k", "v", Millis(0)));
  THROWS(invalid_config, "ttl", map.add("k", 1, Millis(-1)));
  THROWS(invalid_config, "NUL", map.get(std::string_view("a\0b", 3)));
  seafoam::MapOptions options;
  options.lease = Millis(1);
  THROWS(invalid_config, "lease", cluster.map("other", options));
}

static void a_watch_outlives_a_timeout_and_its_map() {
  const Cluster cluster = start("map-watch", "a");
  cluster.map("m").ready(check::deadline);
  auto watch = cluster.map("m").watch();
  CHECK(watch.next(check::deadline).value().kind == seafoam::MapEventKind::synced);
  CHECK(!watch.next(Millis(1)));
  const auto version = cluster.map("m").set("k", {});
  CHECK(watch.next(check::deadline).value().entry.value().version == version);
  cluster.close();
  THROWS(closed, "", watch.next());
}

int main() {
  RUN(arguments_that_would_change_in_c_are_rejected);
  RUN(a_watch_outlives_a_timeout_and_its_map);
  return check::report();
}

// Functions that are called: their lifetime, what they throw, what they may call.
#include <memory>

#include "nodes.hpp"

using namespace nodes;

static void functions_are_called() {
  const Cluster a = start("called", "a");
  check::Latch alive, heard, events;
  const auto on_status = a.on_status([&](const seafoam::Node& node, NodeStatus status) {
    if (node.name() == "b" && status == NodeStatus::alive) {
      alive.up();
    }
  });
  const auto on_broadcast = a.on_broadcast([&](const seafoam::Node& origin, std::string_view text) {
    if (origin.name() == "b" && text == std::string_view("a\0b", 3)) {
      heard.up();
    }
  });
  const auto on_event = a.on_event(EventKind::broadcast, [&](const Event& event) {
    CHECK(event.kind() == EventKind::broadcast);
    events.up();
  });
  CHECK(on_status && on_broadcast && on_event);
  const Cluster b = start("called", "b", a.local_node().address());
  CHECK(alive.wait(1));
  b.ready(2, check::deadline);
  THROWS(invalid_config, "NULL", b.broadcast(nullptr, 3));
  b.broadcast(std::string_view("a\0b", 3));
  CHECK(heard.wait(1) && events.wait(1));
}

static void a_callback_that_throws_is_logged_and_stays_installed() {
  const Pair pair("throw");
  check::Latch calls, lines;
  seafoam::set_logger([&](seafoam::LogLevel level, std::string_view line) {
    if (level == seafoam::LogLevel::error && line.contains("expected")) {
      lines.up();
    }
  });
  {
    const auto standard = pair.a.on_broadcast([&](const seafoam::Node&, std::string_view) {
      calls.up();
      throw std::runtime_error("expected");
    });
    const auto other = pair.a.on_event(EventKind::broadcast, [&](const Event&) {
      calls.up();
      throw 7;
    });
    const auto text = pair.a.on_event(EventKind::broadcast, [&](const Event&) {
      calls.up();
      throw std::runtime_error("\xff is no text");
    });
    pair.b.broadcast("one");
    CHECK(calls.wait(3));
    pair.b.broadcast("two");
    CHECK(calls.wait(6));
    CHECK(lines.wait(2));
  }
  seafoam::set_logger(nullptr);
}

static void exceptions_of_callbacks_reach_the_handler() {
  const Pair pair("received");
  check::Latch errors;
  seafoam::set_callback_error_handler([&](const std::exception_ptr& thrown) {
    try {
      std::rethrow_exception(thrown);
    } catch (const std::runtime_error& error) {
      CHECK(error.what() == std::string_view("expected"));
      errors.up();
    }
  });
  const auto handle = pair.a.on_event(EventKind::broadcast,
                                      [](const Event&) { throw std::runtime_error("expected"); });
  pair.b.broadcast("one");
  CHECK(errors.wait(1));
  seafoam::set_callback_error_handler(nullptr);
}

static void captures_of_callbacks_are_freed_once() {
  Cluster cluster = start("held", "a");
  const auto held = std::make_shared<int>(1);
  auto removed = cluster.on_event({}, [held](const Event&) {});
  auto dropped = cluster.on_status([held](const seafoam::Node&, NodeStatus) {});
  CHECK(held.use_count() == 3);
  removed.remove();
  CHECK(held.use_count() == 2 && !removed);
  removed.remove(); // twice is fine
  {
    const seafoam::CallbackHandle moved(std::move(dropped));
  }
  CHECK(held.use_count() == 1 && !dropped); // NOLINT
  auto outlives = cluster.on_event({}, [held](const Event&) {});
  cluster.close();
  CHECK(held.use_count() == 1);
  THROWS(closed, "", static_cast<bool>(cluster.on_event({}, [held](const Event&) {})));
  CHECK(held.use_count() == 1);
  outlives.remove();
  THROWS(invalid_config, "function", static_cast<bool>(start("held", "b").on_event({}, nullptr)));
}

static void no_call_begins_after_removal() {
  const Pair pair("removal");
  std::atomic<bool> gone{false};
  check::Latch calls;
  Events events = pair.a.events(EventKind::broadcast);
  auto handle = pair.a.on_broadcast([&](const seafoam::Node&, std::string_view) {
    CHECK(!gone);
    calls.up();
  });
  pair.b.broadcast("before");
  CHECK(calls.wait(1));
  handle.remove();
  gone = true;
  pair.b.broadcast("after");
  CHECK(hears(events, "after"));
  CHECK(calls.count() == 1);
}

static void a_callback_can_make_any_call() {
  const Pair pair("inside");
  check::Latch done;
  seafoam::CallbackHandle handle;
  std::mutex lock;
  {
    const std::lock_guard<std::mutex> guard(lock);
    handle = pair.a.on_broadcast([&](const seafoam::Node& origin, std::string_view text) {
      const std::lock_guard<std::mutex> taken(lock);
      if (text == "question") {
        CHECK(pair.a.ping_node(origin) >= 0 && pair.a.all_nodes().size() == 2);
        pair.a.broadcast("answer");
      } else {
        handle.remove(); // what the function holds stays until it returns
        pair.a.close();
        done.up();
      }
    });
  }
  Events events = pair.b.events(EventKind::broadcast);
  pair.b.broadcast("question");
  CHECK(hears(events, "answer"));
  pair.b.broadcast("stop");
  CHECK(done.wait(1) && pair.a.is_closed());
}

static void each_cluster_can_have_its_own_logger() {
  check::Latch lines, foreign, other;
  seafoam::set_logger([&](seafoam::LogLevel, std::string_view) { other.up(); });
  const auto prepared = [&](const std::string& name) {
    const Cluster cluster = Cluster::prepare(config(name, name).log_level(seafoam::LogLevel::info));
    cluster.set_logger([&, name](const seafoam::LogRecord& record) {
      const bool own = record.cluster == group_name(name) && record.node == name &&
                       record.level == seafoam::LogLevel::info && !record.line.empty();
      (own ? lines : foreign).up();
      throw std::runtime_error("expected");
    });
    cluster.start();
    return cluster.local_node().name() == name;
  };
  CHECK(prepared("north") && prepared("south"));
  CHECK(lines.wait(2));
  seafoam::flush_log();
  CHECK(foreign.count() == 0 && other.count() == 0);
  seafoam::set_logger(nullptr);
}

static void an_invalidator_evicts_and_clears_if_that_throws() {
  const Pair pair("caches");
  check::Latch evicted, cleared;
  const auto evict = [&](std::string_view key) {
    if (key != "tea") {
      throw std::runtime_error("expected");
    }
    evicted.up();
  };
  const auto ignore = [](auto...) {};
  const seafoam::Invalidator reader(pair.a, "prices", evict, [&] { cleared.up(); });
  const seafoam::Invalidator writer(pair.b, "prices", ignore, ignore);
  writer.invalidate("tea");
  CHECK(evicted.wait(1));
  writer.invalidate("jam");
  writer.invalidate_all();
  CHECK(cleared.wait(2) && reader.version() >= 3);
}

int main() {
  RUN(each_cluster_can_have_its_own_logger);
  RUN(functions_are_called);
  RUN(a_callback_that_throws_is_logged_and_stays_installed);
  RUN(exceptions_of_callbacks_reach_the_handler);
  RUN(captures_of_callbacks_are_freed_once);
  RUN(no_call_begins_after_removal);
  RUN(a_callback_can_make_any_call);
  RUN(an_invalidator_evicts_and_clears_if_that_throws);
  return check::report();
}

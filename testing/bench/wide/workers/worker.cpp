// Calls seafoam from C++.
#include <atomic>
#include <thread>

#include <seafoam.hpp>

#include "protocol.h"

namespace {

using namespace std::chrono_literals;

std::optional<seafoam::Cluster> cluster;
std::optional<seafoam::Group> group;
std::optional<seafoam::Map> map;
std::atomic<long> received;

std::string_view data() {
  return {payload, size};
}

void take(const std::optional<seafoam::Node>& node) {
  expect(node && !node->name().empty(), "no node");
}

void ready(long) {
  if (!cluster) {
    cluster.emplace();
  }
  cluster->ready(static_cast<std::uint32_t>(size), 1min);
}

void members(long number) {
  const auto nodes = cluster->healthy_nodes();
  expect(nodes.size() == size && !nodes[number & 1].name().empty(), "a member is missing");
}

void join_group(long) {
  group = cluster->group("wide");
  seafoam::Handlers handlers;
  handlers.message = [](const auto&, auto) { received++; };
  handlers.request = [](const auto&, std::string_view bytes) {
    return bytes.empty() ? std::to_string(received) : std::string(bytes);
  };
  std::thread([handlers] { group->serve(handlers); }).detach();
  group->ready(static_cast<std::uint32_t>(size), 1min);
}

void post(long) {
  static long sent;
  for (int index = 0; index < BURST; index++, sent++) {
    group->post(data());
  }
  while (std::stol(group->request("b", "", 1min)) != sent) {
  }
}

void open_map(long) {
  map = cluster->map("wide");
  map->ready(1min);
}

void task(long number) {
  const std::chrono::system_clock::time_point scheduled{seafoam::Millis(number)};
  expect(cluster->run_task(keys[0], scheduled, [](const seafoam::Run&) {}), "not run");
}

constexpr Operation OPERATIONS[] = {
    {"ready", ready},
    {"members", members},
    {"node", [](long) { take(cluster->node("b")); }},
    {"leader", [](long) { take(cluster->leader()); }},
    {"owner", [](long n) { take(cluster->owner(keys[n % KEY_COUNT])); }},
    {"group.join", join_group},
    {"request", [](long) { expect(group->request("b", data(), 1min) == data(), "wrong bytes"); }},
    {"post", post},
    {"map.open", open_map},
    {"map.set", [](long n) { map->set(keys[n % MAP_KEYS], data()); }},
    {"map.get",
     [](long n) { expect(map->get(keys[n % MAP_KEYS]).value().value == data(), "wrong value"); }},
    {"lock", [](long n) { cluster->lock(name_of(n), [](const seafoam::Lock&) {}); }},
    {"claim", [](long n) { expect(cluster->claim(name_of(n), 1h), "not won"); }},
    {"task", task},
    {},
};

} // namespace

int main() {
  obey(OPERATIONS);
}

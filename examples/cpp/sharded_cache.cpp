// One shard of a cache. Start several, and type `get KEY` or `invalidate KEY`.
#include <csignal>
#include <cstdio>
#include <ctime>
#include <iostream>
#include <poll.h>
#include <sstream>
#include <unordered_map>

#include <seafoam.hpp>

static const seafoam::Tags shard{{"role", "cache"}}; // members without this tag own no keys
static std::unordered_map<std::string, std::time_t> entries;
static volatile std::sig_atomic_t stopping;

// Stands in for a database.
static std::time_t load(const std::string& key) {
  std::cout << "loading " << key << std::endl;
  return std::time(nullptr);
}

static std::string get(const seafoam::Cluster& cluster, const std::string& key) {
  // Ask for each request. A ring that the application does not copy cannot drift.
  const auto owner = cluster.owner(key, shard);
  if (!owner || owner->name() != cluster.local_node().name()) {
    return key + " belongs to " + std::string(owner ? owner->name() : "nobody");
  }
  if (!entries.contains(key)) {
    entries[key] = load(key);
  }
  return key + " = " + std::to_string(entries[key]);
}

static void execute(const seafoam::Cluster& cluster, const std::string& line) try {
  std::string command, key;
  std::istringstream(line) >> command >> key;
  if (!key.empty() && command == "get") {
    std::cout << get(cluster, key) << std::endl;
  } else if (!key.empty() && command == "invalidate") {
    entries.erase(key);     // the sender does not receive its own broadcast
    cluster.broadcast(key); // to all shards, because a former owner can get the key back
  } else {
    std::cerr << "type `get KEY` or `invalidate KEY`\n";
  }
} catch (const seafoam::Error& error) {
  std::cerr << error.what() << '\n';
}

static void handle(const seafoam::Event& event) {
  if (const auto change = event.as<seafoam::StatusEvent>()) {
    std::cout << change->node.name() << " is " << change->status << std::endl;
  } else if (const auto broadcast = event.as<seafoam::BroadcastEvent>()) {
    entries.erase(broadcast->bytes);
    std::cout << "dropped " << broadcast->bytes << std::endl;
  } else if (event.as<seafoam::LaggedEvent>()) {
    entries.clear(); // invalidations were lost, so any entry can be stale
    std::cout << "cleared" << std::endl;
  } else if (const auto closed = event.as<seafoam::ClosedEvent>(); closed && closed->error) {
    throw *closed->error; // such as a duplicate name
  }
}

int main() try {
  for (const int number : {SIGTERM, SIGINT}) {
    std::signal(number, [](int) { stopping = 1; });
  }
  std::setvbuf(stdin, nullptr, _IONBF, 0); // poll does not see lines in a buffer
  // It also reads SEAFOAM_..., and leaves at the end of its scope.
  const seafoam::Cluster cluster(seafoam::Config().tags(shard));
  seafoam::Events events = cluster.events({}, std::nullopt, /* initial */ true);
  cluster.ready(); // until then, no key has an owner
  pollfd inputs[] = {{events.fd(), POLLIN, 0}, {0, POLLIN, 0}};
  while (!stopping) {
    if (poll(inputs, 2, 1000) <= 0) { // the timeout covers a signal just before the call
      continue;
    }
    for (const seafoam::Event& event : events.within(seafoam::Millis(0))) {
      handle(event);
    }
    if (std::string line; inputs[1].revents != 0 && std::getline(std::cin, line)) {
      execute(cluster, line);
    } else if (inputs[1].revents != 0) {
      inputs[1].fd = -1; // the input has ended, but this node stays a member
    }
  }
} catch (const seafoam::Error& error) {
  std::cerr << error.what() << '\n';
  return 1;
}

// Workers that share feeds: each feed is polled by one of them. docs/reference/work.md explains it.
#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include <seafoam.hpp>

using namespace std::chrono_literals;

static void poll(const std::string& feed, const std::string& name) {
  std::cout << name << " polls " << feed << std::endl;
}

int main() {
  std::vector<std::string> feeds;
  for (int number = 0; number < 24; number++) {
    feeds.push_back("feed-" + std::to_string(number));
  }
  const seafoam::Tags tags{{"role", "worker"}};
  seafoam::Cluster cluster(seafoam::Config().tags(tags)); // SEAFOAM_... variables count
  const std::string name(cluster.local_node().name());
  try {
    cluster.ready(3, false, 10s);
  } catch (const seafoam::Error& error) {
    std::cerr << error.what() << '\n'; // goes on with the members that are there
  }
  while (true) {
    for (const std::string& feed : feeds) {
      const auto owner = cluster.owner(feed, tags);
      if (owner && owner->name() == name) {
        poll(feed, name);
      }
    }
    std::this_thread::sleep_for(1s);
  }
}

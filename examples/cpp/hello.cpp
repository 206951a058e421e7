// Waits for another member, exchanges greetings with it, and leaves. Start it in two terminals.
#include <chrono>
#include <iostream>

#include <seafoam.hpp>

int main() {
  try {
    const seafoam::Config config;           // what is not set comes from SEAFOAM_...
    const seafoam::Cluster cluster(config); // leaves and closes at the end of its scope
    seafoam::Events events = cluster.events();
    std::cout << cluster.local_node().name() << " waits for another member\n";
    cluster.ready(2, std::chrono::seconds(60));
    cluster.broadcast("hello");
    for (const seafoam::Event& event : events) {
      if (event.kind() == seafoam::EventKind::status) {
        std::cout << event.node()->name() << " is " << *event.status() << '\n';
      } else if (event.kind() == seafoam::EventKind::broadcast) {
        std::cout << event.origin()->name() << " says " << *event.bytes() << '\n';
        break;
      } else if (event.kind() == seafoam::EventKind::closed && event.error()) {
        throw *event.error();
      }
    }
  } catch (const seafoam::Error& error) {
    std::cerr << error.code() << ": " << error.what() << '\n';
    return 1;
  }
}

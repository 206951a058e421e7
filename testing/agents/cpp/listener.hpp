// The role `listener`.

#include "agent.hpp"

class Listener {
  using Event = seafoam::Event;
  using Node = seafoam::Node;

public:
  explicit Listener(std::string_view way) : way_(way) {}

  void run() {
    if (is_one_of("early")) {
      install();
    }
    cluster_.start();
    if (!is_one_of("early")) {
      install();
    }
    seafoam::EventKinds kinds;
    if (is_one_of("filtered")) {
      kinds = {EventKind::status, EventKind::node, EventKind::lagged};
    } else if (!is_one_of("stream")) {
      kinds = EventKind::closed;
    }
    for (const Event& event : cluster_.events(kinds, std::nullopt, true)) {
      on_event(event);
    }
  }

private:
  static std::string describe(const Node& node, const char* separator) {
    return std::string(node.name()) + separator + std::string(node.tag("state").value_or("-"));
  }

  static void block_if(bool is_asked) {
    if (is_asked) {
      say("blocked");
      std::cin.get();
    }
  }

  bool is_one_of(std::string_view ways) const { return ways.contains(way_); }

  void install() {
    const auto all = [this](const Event& event) { on_event(event); };
    // Each callback also gets `lagged`, which only the one that has selected it may report.
    const auto states = [this](const Event& event) {
      if (event.kind() != EventKind::lagged) {
        on_event(event);
      }
    };
    if (is_one_of("single")) {
      handles_.push_back(cluster_.on_event_with({}, true, all));
    } else if (!is_one_of("stream")) {
      handles_.push_back(cluster_.on_broadcast(
          [this](const Node&, std::string_view text) { on_broadcast(text); }));
    }
    if (is_one_of("callbacks early unheard")) {
      handles_.push_back(cluster_.on_event_with(EventKind::status, true, states));
      handles_.push_back(cluster_.on_event(EventKind::node, states));
    }
    if (is_one_of("callbacks early")) {
      handles_.push_back(cluster_.on_event(EventKind::lagged, all));
    }
  }

  void on_broadcast(std::string_view text) const {
    block_if(text == "block");
    say("broadcast ", text);
    if (text == "report") {
      std::string line = "healthy";
      for (const Node& node : cluster_.healthy_nodes()) {
        line += " " + describe(node, "=");
      }
      say(line);
    }
  }

  void on_event(const Event& event) const {
    if (event.kind() == EventKind::status) {
      say((event.node()->is_healthy() ? "in " : "out ") + describe(*event.node(), " "));
    } else if (event.kind() == EventKind::node) {
      block_if(event.node()->tag("state") == "block");
      say("changed " + describe(*event.node(), " "));
    } else if (event.kind() == EventKind::broadcast) {
      on_broadcast(*event.bytes());
    } else if (event.kind() == EventKind::lagged) {
      say("lagged");
    }
  }

  std::string_view way_;
  seafoam::Cluster cluster_ = seafoam::Cluster::prepare(seafoam::Config());
  std::vector<seafoam::CallbackHandle> handles_;
};

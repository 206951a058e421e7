// The role `member`: a node that reports when it leads.

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <sstream>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent.hpp"

namespace member {

constexpr auto sample_every = 5ms;
constexpr std::int64_t gap_nanos = 1'000'000'000; // a longer gap between samples is a pause
constexpr std::int64_t tick_nanos = 20'000'000;   // between writes, and between calls of leader()
constexpr std::int64_t slow_nanos = 200'000'000;
constexpr std::uint32_t slow_capacity = 64;
constexpr seafoam::Millis leave_within = 3s, ready_within = 5s, receipt_within = 3s;
constexpr seafoam::Millis rotate_within = 20s;

/// CLOCK_MONOTONIC, the clock that the agents of all languages read.
inline std::int64_t now() {
  return std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count();
}

inline std::string quoted(std::string_view text) {
  std::string found = "\"";
  for (const char letter : text) {
    found +=
        letter == '"' || letter == '\\' || static_cast<unsigned char>(letter) < ' ' ? '\'' : letter;
  }
  return found + '"';
}

inline const char* word(bool value) {
  return value ? "true" : "false";
}

/// The store that accepts writes with a term. Without a path, writes are dropped.
class Register {
public:
  explicit Register(const char* path) {
    sockaddr_un to{};
    to.sun_family = AF_UNIX;
    if (path == nullptr || std::strlen(path) >= sizeof to.sun_path) {
      return;
    }
    std::strcpy(to.sun_path, path);
    store_ = socket(AF_UNIX, SOCK_STREAM, 0);
    if (connect(store_, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0) {
      throw std::runtime_error("the register cannot be reached");
    }
  }
  Register(const Register&) = delete;
  Register& operator=(const Register&) = delete;
  ~Register() {
    if (store_ >= 0) {
      close(store_);
    }
  }

  void write(const char* how, const std::string& name, std::uint64_t term) const {
    const std::string line = std::string(how) + ' ' + name + ' ' + std::to_string(term) + '\n';
    if (store_ >= 0 && send(store_, line.data(), line.size(), MSG_NOSIGNAL) < 0) {
      std::cerr << "register: " << std::strerror(errno) << std::endl;
    }
  }

private:
  int store_ = -1;
};

/// Samples is_leader(), is_valid() and leader().
class Watch {
public:
  Watch(const seafoam::Cluster& cluster, const Register& store)
      : cluster_(cluster), store_(store), name_(cluster.local_node().name()) {}

  void sample() {
    Asked asked = ask();
    if (asked.after - last_ > gap_nanos) {
      if (asked.after - asked.before > gap_nanos) {
        asked = ask(); // paused between two calls
      }
      say(R"({"event":"woke","at":)", asked.after, R"(,"gap":)", asked.after - last_,
          R"(,"leads":)", word(asked.term != 0), '}');
      if (term_ != 0) { // like a thread paused between check and write
        store_.write("late", name_, term_);
      }
    }
    const bool is_tick = asked.after - ticked_ > tick_nanos || asked.term != term_;
    std::string leader = leader_;
    if (is_tick) {
      ticked_ = asked.after;
      const auto node = cluster_.leader();
      leader = node ? quoted(node->name()) : "null";
    }
    const bool valid = cluster_.is_valid();
    if (asked.term != 0 || term_ != 0 || valid != valid_ || leader != leader_) {
      say(R"({"event":"sample","before":)", asked.before, R"(,"at":)", asked.after, R"(,"term":)",
          asked.term, R"(,"valid":)", word(valid), R"(,"leader":)", leader, '}');
    }
    if (asked.term != 0 && is_tick) {
      store_.write("write", name_, asked.term);
    }
    last_ = asked.after;
    term_ = asked.term;
    valid_ = valid;
    leader_ = leader;
  }

private:
  struct Asked {
    std::int64_t before, after;
    std::uint64_t term;
  };

  Asked ask() const {
    Asked asked{now(), 0, 0};
    if (cluster_.is_leader()) {
      const auto lease = cluster_.lease();
      asked.term = lease ? lease->term : 0;
    }
    asked.after = now();
    return asked;
  }

  const seafoam::Cluster& cluster_;
  const Register& store_;
  std::string name_;
  std::int64_t ticked_ = 0, last_ = now();
  std::uint64_t term_ = 0; // of the previous sample, as are the next two
  bool valid_ = false;
  std::string leader_; // as JSON
};

/// Starts a second cluster, reads one event, and closes it.
inline void cycle() {
  seafoam::Config config;
  config.cluster_name("cycle").listen_ip("127.0.0.1").listen_port(0).name("").is_lighthouse(false);
  config.set("lighthouses", "").set("state_dir", "");
  const seafoam::Cluster cluster(config);
  seafoam::Events events = cluster.events({}, std::nullopt, true);
  cluster.ready(1, ready_within);
  events.next(ready_within);
  cluster.close();
}

/// The load of a member: a fast reader and a slow one, and what commands ask for.
class Load {
public:
  explicit Load(const seafoam::Cluster& cluster) : cluster_(cluster) {
    if (std::getenv("LAB_WORK") != nullptr) {
      fast_.emplace(cluster.events({}, std::nullopt, true));
      slow_.emplace(cluster.events({}, slow_capacity));
    }
  }

  /// Reads all events of the fast subscription, and one every 200 ms of the slow one.
  void look(std::int64_t at) {
    if (!fast_) {
      return;
    }
    while (const auto event = fast_->next(0ms)) {
      read(*event);
    }
    if (at - slow_at_ > slow_nanos) {
      if (const auto event = slow_->next(0ms)) {
        slow_at_ = at;
        taken_++;
        missed_ += event->missed().value_or(0);
      }
    }
  }

  /// Runs a command and prints its answer.
  void obey(const std::string& command, const std::string& argument) {
    std::string text;
    bool ok = true;
    try {
      act(command, argument, text);
    } catch (const seafoam::Error& error) {
      ok = false;
      text = error.what();
    }
    say(R"({"event":"did","what":)", quoted(command), R"(,"ok":)", word(ok), R"(,"text":)",
        quoted(text), '}');
  }

private:
  void read(const seafoam::Event& event) {
    switch (event.kind()) {
    case EventKind::status:
    case EventKind::node: { // a new instance, or other tags
      const seafoam::Node node = *event.node();
      say(R"({"event":"status","at":)", now(), R"(,"node":)", quoted(node.name()),
          R"(,"generation":)", node.generation(), R"(,"status":")", node.status(), R"("})");
      break;
    }
    case EventKind::broadcast:
      heard_++;
      break;
    case EventKind::message:
      got_++;
      break;
    case EventKind::lagged:
      lagged_ += event.missed().value_or(0);
      break;
    default: // later versions add kinds
      break;
    }
  }

  void act(const std::string& command, const std::string& argument, std::string& text) {
    if (command == "resign") {
      cluster_.resign();
    } else if (command == "transfer") {
      cluster_.transfer_leadership(argument);
    } else if (command == "broadcast") {
      for (int left = std::stoi(argument); left > 0; left--) {
        cluster_.broadcast("of the soak");
      }
    } else if (command == "receipt") {
      const auto receipt = cluster_.broadcast_with_receipt("with a receipt", receipt_within);
      text =
          std::to_string(receipt.confirmed.size()) + ' ' + std::to_string(receipt.missing.size());
    } else if (command == "send") {
      cluster_.send(argument, "hello");
    } else if (command == "tags") {
      cluster_.set_tags({{"round", argument}});
    } else if (command == "install") {
      text = cluster_.keyring().install(argument);
    } else if (command == "rotate") {
      cluster_.keyring().rotate(argument, rotate_within);
    } else if (command == "use") {
      cluster_.keyring().use(argument);
    } else if (command == "retire") {
      cluster_.keyring().retire(argument);
    } else if (command == "cycle") {
      for (int left = std::stoi(argument); left > 0; left--) {
        cycle();
      }
    } else if (command == "state") {
      state();
    } else {
      throw std::invalid_argument(command + " is not a command");
    }
  }

  void state() const {
    std::ostringstream rows;
    for (const auto& row : cluster_.stats().rows()) {
      rows << (rows.tellp() > 0 ? "," : "") << quoted(row.name) << ':' << row.value;
    }
    say(R"({"event":"state","at":)", now(), R"(,"heard":)", heard_.load(), R"(,"got":)",
        got_.load(), R"(,"lagged":)", lagged_.load(), R"(,"taken":)", taken_.load(),
        R"(,"missed":)", missed_.load(), R"(,"stats":{)", rows.str(), "}}");
  }

  const seafoam::Cluster& cluster_;
  std::optional<seafoam::Events> fast_, slow_;
  std::int64_t slow_at_ = 0;
  std::atomic<std::uint64_t> heard_{0}, got_{0}, lagged_{0}, taken_{0}, missed_{0};
};

/// Runs commands until `quit` or the end of the input.
inline void obey(Load& load, std::atomic<bool>& ended) {
  for (std::string line; std::getline(std::cin, line) && line != "quit";) {
    std::string command, argument;
    std::istringstream(line) >> command >> argument;
    load.obey(command, argument);
  }
  ended = true;
}

inline void run() {
  const seafoam::Cluster cluster((seafoam::Config()));
  const seafoam::Node local = cluster.local_node();
  say(R"({"event":"started","at":)", now(), R"(,"node":)", quoted(local.name()),
      R"(,"generation":)", local.generation(), '}');
  const Register store(std::getenv("LAB_REGISTER"));
  Load load(cluster);
  std::atomic<bool> ended{false};
  std::thread commands([&] { obey(load, ended); });
  Watch watch(cluster, store);
  while (!ended) {
    watch.sample();
    load.look(now());
    std::this_thread::sleep_for(sample_every);
  }
  commands.join();
  cluster.leave(leave_within);
}

} // namespace member

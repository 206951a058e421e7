// The fields of `Why`, for a process that was killed.
#include <csignal>
#include <sys/wait.h>

#include "nodes.hpp"

using namespace nodes;

/// A member in a process of its own, forked before this one has threads: the one that is killed.
class Victim {
public:
  Victim() {
    int ends[2];
    if (pipe(ends) != 0 || (process_ = fork()) < 0) {
      throw std::runtime_error("no process for the victim");
    }
    close(ends[process_ == 0 ? 0 : 1]);
    if (process_ == 0) {
      live(ends[1]);
    }
    reader_ = ends[0];
  }
  Victim(const Victim&) = delete;
  Victim& operator=(const Victim&) = delete;
  ~Victim() { kill(); }

  pid_t process() const { return process_; }
  /// Waits until it listens; empty where it never does.
  std::string address() const {
    char text[80];
    const ssize_t length = read(reader_, text, sizeof text);
    return length > 0 ? std::string(text, static_cast<std::size_t>(length)) : "";
  }
  void kill() {
    if (process_ > 0) {
      ::kill(process_, SIGKILL);
      waitpid(process_, nullptr, 0);
      process_ = 0;
    }
  }

private:
  [[noreturn]] static void live(int writer) {
    alarm(100); // ends even where nobody kills it
    try {
      const Cluster cluster = start("victim", "victim");
      const std::string address = cluster.local_node().address();
      if (write(writer, address.data(), address.size()) > 0) {
        for (;;) {
          pause();
        }
      }
    } catch (const seafoam::Error& error) {
      std::cerr << error.what() << '\n';
    }
    _exit(1);
  }

  pid_t process_ = 0;
  int reader_ = -1;
};

static void why_explains_a_killed_process(Victim& victim) {
  const std::string address = victim.address();
  REQUIRE(!address.empty());
  // Its cluster is named by its own process.
  const Cluster witness(
      config("victim", "witness", address).cluster_name(group_name("victim", victim.process())));
  Events events = everything(witness);
  CHECK(sees(events, "victim", NodeStatus::alive));
  victim.kill();
  CHECK(sees(events, "victim", NodeStatus::dead));
  const seafoam::Why why = witness.why("victim");
  CHECK(why.node.name() == "victim" && why.node.status() == NodeStatus::dead);
  CHECK(why.source == "witness" && why.own_health <= 8);
  CHECK(why.accuser == "witness" && why.own_ping_failed && why.own_hint == seafoam::Hint::gone);
  CHECK(why.witnesses == std::vector<std::string>{"witness"});
  CHECK(why.witness_hints == std::vector<seafoam::Hint>{seafoam::Hint::gone});
  CHECK(why.witness_millis.size() == 1 && why.witness_millis[0] <= why.suspected_millis);
  CHECK(why.suspected_millis >= why.since_millis && why.heard_millis >= why.suspected_millis);
  CHECK(why.helpers_failed.empty() && why.helpers_silent.empty()); // nobody else is there
  CHECK(why.stuck_groups.empty());
  CHECK(why.since_millis < 2 * static_cast<std::uint64_t>(check::deadline.count()));
  CHECK(witness.healthy_nodes().size() == 1 && witness.all_nodes().size() == 2);
}

int main() {
  Victim victim;
  RUN([&] { why_explains_a_killed_process(victim); });
  return check::report();
}

// The arguments, calls and shutdown of the roles `holder` and `nested`.
#ifndef HOLDS_HPP
#define HOLDS_HPP

#include <csignal>
#include <cstdio>

#include <unistd.h>

#include "agent.hpp"

struct Hold {
  /// Takes the kind from the argument at `index`, and the lease from the next one.
  Hold(const char* hold_name, const Arguments& arguments, std::size_t index)
      : name(hold_name), kind(arguments.at(index)), lease(std::stoll(arguments.at(index + 1))) {}

  std::string name, kind;
  seafoam::Millis lease;
};

class Holds {
protected:
  explicit Holds(const Arguments& arguments)
      : ending_(arguments.at(1)), cue_(arguments.at(2)),
        scheduled_(seafoam::Millis(std::stoll(arguments.at(3)))) {}

  void call(const Hold& hold, const seafoam::RunFunction& function) const {
    if (hold.kind == "task") {
      seafoam::TaskOptions options;
      options.retries = 2;
      options.lease = hold.lease;
      cluster_.run_task(hold.name, scheduled_, function, options);
    } else if (hold.kind == "lock") {
      seafoam::LockOptions options;
      options.lease = hold.lease;
      cluster_.lock(hold.name, function, std::nullopt, options);
    } else if (hold.kind == "watched") {
      cluster_.run_as_leader(function, hold.name, 2s);
    } else {
      cluster_.run_as_leader(function, hold.name);
    }
  }

  void await_cue() const {
    while (access(cue_.c_str(), F_OK) != 0) {
      std::this_thread::sleep_for(50ms);
    }
  }

  void shut_down_at_sigterm() const {
    int number = 0;
    sigwait(&signals_, &number);
    say("leaving");
    cluster_.leave();
    cluster_.close();
    say("closed");
  }

  static sigset_t block_sigterm() {
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    return signals;
  }

  std::string ending_, cue_;
  std::chrono::system_clock::time_point scheduled_;
  sigset_t signals_ = block_sigterm(); // before the first thread starts
  seafoam::Cluster cluster_ = seafoam::Cluster::start(seafoam::Config());
};

#endif

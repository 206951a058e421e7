// Nested holds in C++. README.md of the parent directory describes the arguments.

#include <chrono>
#include <csignal>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <thread>

#include <pthread.h>
#include <unistd.h>

#include <seafoam.hpp>

using namespace std::chrono_literals;

namespace {

struct Hold {
  std::string name, kind;
  seafoam::Millis lease;
};

/// It is no `std::exception`, so a task passes it on without a retry.
struct Stopped {};

class Holder {
public:
  explicit Holder(char** arguments)
      : outer_{"outer", arguments[1], seafoam::Millis(std::stoll(arguments[8]))},
        inner_{"inner", arguments[2], seafoam::Millis(std::stoll(arguments[9]))},
        checks_(std::string(arguments[3]) == "check"), target_(arguments[5]), cue_(arguments[6]),
        scheduled_(seafoam::Millis(std::stoll(arguments[7]))) {}

  void run(const sigset_t& signals) {
    std::thread caller([this] {
      const auto work = [this](const seafoam::Run& outer) { outer_work(outer); };
      std::puts(run_once(outer_, work) ? "returned" : "raised");
    });
    int number = 0;
    sigwait(&signals, &number);
    cluster_.leave();
    cluster_.close();
    std::puts("closed");
    caller.join();
  }

private:
  /// Runs the work once under a hold. Returns whether that has succeeded.
  bool run_once(const Hold& hold, const seafoam::RunFunction& work) const {
    const auto function = [&](const seafoam::Run& run) {
      seafoam_run_cancel(run.raw()); // no further run follows this one
      std::printf("%s-begin\n", hold.name.c_str());
      try {
        work(run);
      } catch (const Stopped&) {
        std::printf("%s-end\n", hold.name.c_str());
        throw;
      }
      std::printf("%s-end\n", hold.name.c_str());
    };
    try {
      if (hold.kind == "task") {
        seafoam::TaskOptions options;
        options.retries = 2;
        options.lease = hold.lease;
        cluster_.run_task(hold.name, scheduled_, function, options);
      } else if (hold.kind == "lock") {
        seafoam::LockOptions options;
        options.lease = hold.lease;
        cluster_.lock(hold.name, function, std::nullopt, options);
      } else {
        cluster_.run_as_leader(function, hold.name);
      }
      return true;
    } catch (const seafoam::Error& error) {
      std::fprintf(stderr, "%s\n", error.what());
    } catch (const Stopped&) {
    }
    return false;
  }

  void outer_work(const seafoam::Run& outer) const {
    run_once(inner_, [&](const seafoam::Run& inner) {
      while (access(cue_.c_str(), F_OK) != 0) {
        std::this_thread::sleep_for(50ms);
      }
      if (checks_ && !(inner.is_held() && outer.is_held())) {
        throw Stopped{};
      }
      std::puts("commit");
    });
    if (checks_ && outer.wait_lost(target_ == "inner" ? 2000ms : seafoam::forever)) {
      std::puts("told");
    }
  }

  Hold outer_, inner_;
  bool checks_;
  std::string target_, cue_;
  std::chrono::system_clock::time_point scheduled_;
  seafoam::Cluster cluster_ = seafoam::Cluster::start(seafoam::Config());
};

} // namespace

int main(int count, char** arguments) {
  if (count != 10) {
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  Holder(arguments).run(signals);
}

// The holder in C++. README.md of the parent directory describes the arguments.

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <pthread.h>
#include <unistd.h>

#include <seafoam.hpp>

using namespace std::chrono_literals;

namespace {

/// Prints how a call has ended, even if its thread exits.
struct Report {
  const char* line = "raised";
  ~Report() { std::puts(line); }
};

class Holder {
public:
  explicit Holder(char** arguments)
      : kind_(arguments[1]), ending_(arguments[2]), cue_(arguments[3]),
        scheduled_(seafoam::Millis(std::stoll(arguments[4]))), lease_(std::stoll(arguments[5])) {}

  void run(const sigset_t& signals) {
    std::vector<std::thread> callers;
    for (int count = kind_ == "twins" ? 2 : 1; count > 0; count--) {
      callers.emplace_back([this] { call(); });
    }
    int number = 0;
    sigwait(&signals, &number);
    std::puts("leaving");
    cluster_.leave();
    cluster_.close();
    std::puts("closed");
    for (std::thread& caller : callers) {
      if (ending_ == "hang") {
        await_cue();
        caller.detach();
      } else {
        caller.join();
      }
    }
  }

private:
  void await_cue() const {
    while (access(cue_.c_str(), F_OK) != 0) {
      std::this_thread::sleep_for(50ms);
    }
  }

  void work(const seafoam::Run& run) {
    std::puts("begin");
    if (runs_++ > 0) {
      std::puts("done");
    } else if (ending_ == "heed") {
      run.wait_lost(seafoam::forever);
      std::puts("quit");
    } else if (ending_ == "listen") {
      for ([[maybe_unused]] const auto& event : cluster_.events(seafoam::EventKind::closed)) {
      }
      std::puts("done");
    } else if (ending_ == "hang") {
      std::this_thread::sleep_for(24h);
    } else {
      await_cue();
      std::puts(ending_ == "return" || ending_ == "ignore" ? "done" : "quit");
      if (ending_ == "fail") {
        throw std::runtime_error("broken");
      } else if (ending_ == "throw") {
        throw 42;
      } else if (ending_ == "exit") {
        pthread_exit(nullptr);
      }
    }
  }

  void call() {
    const auto function = [this](const seafoam::Run& run) { work(run); };
    Report report;
    try {
      if (kind_ == "task") {
        seafoam::TaskOptions options;
        options.retries = 2;
        options.lease = lease_;
        cluster_.run_task("work", scheduled_, function, options);
      } else if (kind_ == "lock") {
        seafoam::LockOptions options;
        options.lease = lease_;
        cluster_.lock("work", function, std::nullopt, options);
      } else if (kind_ == "watched") {
        cluster_.run_as_leader(function, "work", 2s);
      } else {
        cluster_.run_as_leader(function, "work");
      }
      report.line = "returned";
    } catch (const std::exception& error) {
      std::fprintf(stderr, "%s\n", error.what());
    } catch (int thrown) {
      std::fprintf(stderr, "%d was thrown\n", thrown);
    }
  }

  std::string kind_, ending_, cue_;
  std::chrono::system_clock::time_point scheduled_;
  seafoam::Millis lease_;
  std::atomic<int> runs_{0};
  seafoam::Cluster cluster_ = seafoam::Cluster::start(seafoam::Config());
};

} // namespace

int main(int count, char** arguments) {
  if (count != 6) {
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  Holder(arguments).run(signals);
}

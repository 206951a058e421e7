// The role `holder`.

#include <atomic>

#include <pthread.h>

#include "holds.hpp"

/// Prints how a call has ended, even if its thread exits.
struct Report {
  const char* line = "raised";
  ~Report() { say(line); }
};

class Holder : Holds {
public:
  explicit Holder(const Arguments& arguments) : Holds(arguments), hold_("work", arguments, 4) {}

  void run() {
    std::vector<std::thread> callers;
    for (int count = hold_.kind == "twins" ? 2 : 1; count > 0; count--) {
      callers.emplace_back([this] { call_and_report(); });
    }
    shut_down_at_sigterm();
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
  void work(const seafoam::Run& run) {
    say("begin");
    if (runs_++ > 0) {
      say("done");
    } else if (ending_ == "heed") {
      run.wait_lost(seafoam::forever);
      say("quit");
    } else if (ending_ == "listen") {
      for ([[maybe_unused]] const auto& event : cluster_.events(EventKind::closed)) {
      }
      say("done");
    } else if (ending_ == "hang") {
      std::this_thread::sleep_for(24h);
    } else {
      await_cue();
      say(ending_ == "return" || ending_ == "ignore" ? "done" : "quit");
      if (ending_ == "fail") {
        throw std::runtime_error("broken");
      } else if (ending_ == "throw") {
        throw 42;
      } else if (ending_ == "exit") {
        pthread_exit(nullptr);
      }
    }
  }

  void call_and_report() {
    Report report;
    try {
      call(hold_, [this](const seafoam::Run& run) { work(run); });
      report.line = "returned";
    } catch (const std::exception& error) {
      std::fprintf(stderr, "%s\n", error.what());
    } catch (int thrown) {
      std::fprintf(stderr, "%d was thrown\n", thrown);
    }
  }

  Hold hold_;
  std::atomic<int> runs_{0};
};

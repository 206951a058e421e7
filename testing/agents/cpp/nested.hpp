// The role `nested`.

#include "holds.hpp"

/// It is no `std::exception`, so a task passes it on without a retry.
struct Stopped {};

class Nested : Holds {
public:
  explicit Nested(const Arguments& arguments)
      : Holds(arguments), outer_("outer", arguments, 4), inner_("inner", arguments, 6),
        target_(arguments.at(9)) {}

  void run() {
    std::thread caller([this] {
      const auto work = [this](const seafoam::Run& outer) { outer_work(outer); };
      say(run_once(outer_, work) ? "returned" : "raised");
    });
    shut_down_at_sigterm();
    caller.join();
  }

private:
  /// Runs the work once under a hold. Returns whether that has succeeded.
  bool run_once(const Hold& hold, const seafoam::RunFunction& work) const {
    const auto function = [&](const seafoam::Run& run) {
      seafoam_run_cancel(run.raw()); // no further run follows this one
      say(hold.name, "-begin");
      try {
        work(run);
      } catch (const Stopped&) {
        say(hold.name, "-end");
        throw;
      }
      say(hold.name, "-end");
    };
    try {
      call(hold, function);
      return true;
    } catch (const seafoam::Error& error) {
      std::fprintf(stderr, "%s\n", error.what());
    } catch (const Stopped&) {
    }
    return false;
  }

  void outer_work(const seafoam::Run& outer) const {
    run_once(inner_, [&](const seafoam::Run& inner) {
      await_cue();
      if (checks_ && !(inner.is_held() && outer.is_held())) {
        throw Stopped{};
      }
      say("commit");
    });
    if (checks_ && outer.wait_lost(target_ == "inner" ? 2000ms : seafoam::forever)) {
      say("told");
    }
  }

  Hold outer_, inner_;
  std::string target_;
  bool checks_ = ending_ == "check";
};

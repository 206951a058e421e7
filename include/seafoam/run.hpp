// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_RUN_HPP
#define SEAFOAM_RUN_HPP

#include <chrono>
#include <exception>
#include <functional>
#include <stop_token>

#include "leadership.hpp"

namespace seafoam {

/// What happens to an occurrence of a task while an earlier run is still in progress: it starts
/// when that run has ended, it is missed, or it starts immediately.
enum class Overlap { wait, skip, allow };

/// Options of `Cluster::run_task`.
struct TaskOptions {
  /// Time after the scheduled time in which the run can still start: 1 s to 30 days.
  Millis grace{60000};
  /// Number of further attempts if a run fails or is lost, up to 100.
  std::uint32_t retries = 0;
  Overlap overlap = Overlap::wait;
  /// 1 s to 1 h. A longer lease outlasts longer outages, and delays the next run after a crash.
  std::optional<Millis> lease = std::nullopt;
};

namespace detail {
/// Converts a time for a C function to which 0 means the default.
inline std::uint64_t positive(const char* name, Millis time) {
  if (time.count() <= 0) {
    throw Error(ErrorCode::invalid_config, std::string(name) + " = " +
                                               std::to_string(time.count()) +
                                               " ms: it must be positive");
  }
  return static_cast<std::uint64_t>(time.count());
}

inline std::uint64_t positive_or_zero(const char* name, std::optional<Millis> time) {
  return time ? positive(name, *time) : 0;
}
} // namespace detail

/// A run of a task or of a leader's function. A thread cannot be interrupted, so the work must
/// check `is_held`, or call `wait_lost` instead of sleeping.
class Run {
public:
  using Owned = detail::Handle<seafoam_run, seafoam_run_free>;
  explicit Run(Owned handle, std::stop_token stop = {}) noexcept
      : handle_(std::move(handle)), stop_(std::move(stop)) {}

  /// Returns the fencing token, which is higher than those of all earlier runs. For a leader, it is
  /// the term.
  std::uint64_t token() const noexcept { return seafoam_run_token(raw()); }
  /// Returns 1 for the first attempt, and higher numbers for retries.
  std::uint32_t attempt() const noexcept { return seafoam_run_attempt(raw()); }
  /// Returns whether this run still excludes all others, and its stop token has no request. Each
  /// call reads the clock.
  bool is_held() const noexcept { return !stop_.stop_requested() && seafoam_run_is_held(raw()); }
  /// Waits until this run is no longer held. Returns false if it still is after the timeout.
  bool wait_lost(Millis timeout) const {
    if (stop_.stop_possible()) {
      return wait_lost_or_stopped(timeout);
    }
    Error error;
    if (!detail::attempt(error, seafoam_run_lost, raw(), detail::millis(timeout)) &&
        error.code() != ErrorCode::timeout) {
      throw error;
    }
    return !error;
  }
  /// Reports progress, which restarts the progress timeout of a leader's function.
  void progress() const noexcept { seafoam_run_progress(raw()); }

  /// Returns the handle for functions of the C library, or null after a move.
  const seafoam_run* raw() const noexcept { return handle_.get(); }

private:
  bool wait_lost_or_stopped(Millis timeout) const {
    using Queue = detail::Handle<seafoam_completions, seafoam_completions_free>;
    using Call = detail::Handle<seafoam_call, seafoam_call_free>;
    const Queue queue(seafoam_completions_new());
    const Call lost = detail::obtain<Call>(seafoam_run_lost_async, raw());
    detail::must(seafoam_call_notify, lost.get(), queue.get(), std::uint64_t{0});
    const std::stop_callback on_stop(stop_, [&] { seafoam_completions_close(queue.get()); });
    std::uint64_t tag = 0;
    return seafoam_completions_next(queue.get(), detail::millis(timeout), &tag, nullptr) !=
           SEAFOAM_TIMEOUT;
  }

  Owned handle_;
  std::stop_token stop_;
};

/// The work of a task or a leader.
using RunFunction = std::function<void(const Run&)>;

namespace detail {
/// Exists while the function of a run or lock is called, so that `leave` does not wait for its
/// caller.
class Inside {
public:
  explicit Inside(const Run& run) noexcept : run_(run) { seafoam_run_set_inside(run_.raw(), true); }
  Inside(const Inside&) = delete;
  Inside& operator=(const Inside&) = delete;
  ~Inside() { seafoam_run_set_inside(run_.raw(), false); }

private:
  const Run& run_;
};

/// Calls `function` for each run. Returns whether there was one, and sets `thrown` to the exception
/// of the last.
inline bool drive(const Run& run, const RunFunction& function, std::exception_ptr& thrown) {
  for (bool has_run = false;; has_run = true) {
    bool started = false;
    must(seafoam_run_next, run.raw(), &started);
    if (!started) {
      return has_run;
    }
    std::string failure;
    thrown = nullptr;
    try {
      const Inside inside(run);
      function(run);
    } catch (const std::exception& error) {
      thrown = std::current_exception();
      failure = std::string("exception: ") + error.what();
    } catch (...) {
      failure = "an exception that is no std::exception, or the exit of its thread";
      // The unwinding of `pthread_exit` has no exception object, and must continue.
      if (!std::current_exception() || !seafoam_run_retries_after_panic(run.raw())) {
        seafoam_run_cancel(run.raw());
        seafoam_run_end(run.raw(), failure.c_str(), nullptr);
        throw;
      }
    }
    // The library accepts only UTF-8.
    Error rejected;
    if (!attempt(rejected, seafoam_run_end, run.raw(), failure.c_str())) {
      must(seafoam_run_end, run.raw(), "exception");
    }
  }
}
} // namespace detail

} // namespace seafoam

#endif

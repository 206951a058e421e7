// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_TASK_RECORD_HPP
#define SEAFOAM_TASK_RECORD_HPP

#include <vector>

#include "run.hpp"

namespace seafoam {

/// One run of a task. Times are milliseconds since the epoch, by the clock of its host.
struct RunRecord {
  /// "running", "done", "failed", "lost" or "overlapped".
  std::string outcome;
  std::uint64_t scheduled_millis = 0;
  std::uint64_t started_millis = 0;
  /// Empty unless the run is done or has failed.
  std::optional<std::uint64_t> duration_millis;
  /// 1 for the first attempt of an occurrence, and higher for retries.
  std::uint32_t attempt = 0;
  std::string member;
  std::string host;
};

/// What the cluster has recorded about a task. The times are scheduled times, in milliseconds since
/// the epoch.
struct TaskRecord {
  std::string name;
  std::optional<RunRecord> last_run;
  std::optional<std::uint64_t> last_success_millis;
  std::optional<std::uint64_t> last_failure_millis;
  std::optional<std::uint64_t> last_missed_millis;
  /// Number of occurrences that could not start in time.
  std::uint32_t missed = 0;
};

namespace detail {
inline std::optional<RunRecord> last_run(const seafoam_tasks* tasks, std::size_t index) {
  RunRecord run;
  run.attempt = seafoam_tasks_run_attempt(tasks, index);
  if (run.attempt == 0) {
    return std::nullopt;
  }
  run.outcome = seafoam_tasks_run_outcome(tasks, index);
  run.scheduled_millis = seafoam_tasks_run_scheduled_millis(tasks, index);
  run.started_millis = seafoam_tasks_run_started_millis(tasks, index);
  if (const auto duration = seafoam_tasks_run_duration_millis(tasks, index); duration >= 0) {
    run.duration_millis = static_cast<std::uint64_t>(duration);
  }
  run.member = seafoam_tasks_run_member(tasks, index);
  run.host = seafoam_tasks_run_host(tasks, index);
  return run;
}

inline std::vector<TaskRecord> task_records(const seafoam_tasks* tasks) {
  return collect(seafoam_tasks_length(tasks), [&](std::size_t index) {
    return TaskRecord{seafoam_tasks_name(tasks, index),
                      last_run(tasks, index),
                      unless_zero(seafoam_tasks_last_success_millis(tasks, index)),
                      unless_zero(seafoam_tasks_last_failure_millis(tasks, index)),
                      unless_zero(seafoam_tasks_last_missed_millis(tasks, index)),
                      seafoam_tasks_missed(tasks, index)};
  });
}
} // namespace detail

} // namespace seafoam

#endif

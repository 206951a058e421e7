// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_LOCK_HPP
#define SEAFOAM_LOCK_HPP

#include "run.hpp"

namespace seafoam {

/// Options of `Cluster::lock` and `Cluster::try_lock`.
struct LockOptions {
  /// Minimum time for which the lock is held, even if it is released or its process exits.
  Millis at_least{0};
  /// Time after which the lock expires. Without it, the lock has a lease.
  std::optional<Millis> at_most;
  /// Time for the decision. The wait of `Cluster::lock` has a limit of its own.
  Millis timeout{5000};
  /// Length of the lease: 1 s to 1 h. By default, it is `leader_lease_millis`.
  std::optional<Millis> lease = std::nullopt;
};

namespace detail {
inline std::uint64_t minimum_hold(Millis time) {
  return time.count() == 0 ? 0 : positive("at_least", time);
}
} // namespace detail

/// A lock that `Cluster::lock` or `Cluster::try_lock` has acquired. The destructor releases it, but
/// only `release` reports whether it was lost. The destructor waits only if the node has outlasted
/// `Cluster::close` for this lock, until that node has left.
class Lock : public Run {
public:
  using Run::Run;

  /// Replaces the hold times of a lock that has a maximum. They count from now. Returns false if
  /// the lock has expired or nobody can decide in time. It then counts as lost.
  bool extend(Millis at_least, Millis at_most) const {
    bool is_extended = false;
    detail::must(seafoam_run_extend, raw(), detail::minimum_hold(at_least),
                 detail::positive("at_most", at_most), &is_extended);
    return is_extended;
  }
  /// Releases the lock. Returns when others can acquire it, or after 2 s if that cannot be
  /// recorded. Throws `not_leader` if the lock was lost, so that another holder may have begun.
  void release() const { detail::must(seafoam_run_end, raw(), nullptr); }
};

/// The block of `Cluster::lock`.
using LockFunction = std::function<void(const Lock&)>;

namespace detail {
/// Calls `seafoam_cluster_lock`, or a function with the same parameters. The result has no
/// handle if that function succeeds without the lock.
inline Lock acquire(decltype(&seafoam_cluster_lock) function, const seafoam_cluster* cluster,
                    std::string_view name, const LockOptions& options,
                    std::int64_t timeout_millis) {
  const Text text("name", name);
  const auto at_most = positive_or_zero("at_most", options.at_most);
  const auto lease = positive_or_zero("lease", options.lease);
  return Lock(obtain<Run::Owned>(function, cluster, text.c_str(), minimum_hold(options.at_least),
                                 at_most, lease, timeout_millis));
}

/// Runs a block and releases its lock. The error of a loss has the block's exception nested in it.
inline void run_locked(const Lock& lock, const LockFunction& function) {
  try {
    const Inside inside(lock);
    function(lock);
  } catch (const std::exception&) {
    Error lost;
    if (!attempt(lost, seafoam_run_unlock, lock.raw())) {
      std::throw_with_nested(lost);
    }
    throw;
  }
  must(seafoam_run_unlock, lock.raw());
}
} // namespace detail

} // namespace seafoam

#endif

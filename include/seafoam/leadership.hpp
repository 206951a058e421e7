// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_LEADERSHIP_HPP
#define SEAFOAM_LEADERSHIP_HPP

#include <utility>

#include "callback.hpp"

namespace seafoam {

using ElectedFunction = std::function<void(const Lease&)>;
using LostFunction = std::function<void(std::uint64_t term)>;

namespace detail {

/// What a tenure is about: the lead of the cluster, or a job. Each function calls the C function
/// for that case.
struct Role {
  const seafoam_cluster* cluster;
  std::optional<Text> job;

  static seafoam_code elected(const Role* role, std::uint64_t after, std::int64_t timeout,
                              std::uint64_t* term, seafoam_error** error) noexcept {
    return role->call(seafoam_cluster_leadership, seafoam_cluster_job_leadership, after, timeout,
                      term, nullptr, nullptr, error);
  }
  static seafoam_code lost(const Role* role, std::uint64_t term, std::int64_t timeout,
                           seafoam_error** error) noexcept {
    return role->call(seafoam_cluster_leadership_lost, seafoam_cluster_job_leadership_lost, term,
                      timeout, error);
  }
  static seafoam_code resign(const Role* role, std::uint64_t term, seafoam_error** error) noexcept {
    return seafoam_cluster_leadership_end(role->cluster, role->job_name(), term, true, error);
  }

  const char* job_name() const noexcept { return job ? job->c_str() : nullptr; }

  template <class OfCluster, class OfJob, class... Arguments>
  seafoam_code call(OfCluster of_cluster, OfJob of_job, Arguments... arguments) const noexcept {
    return job ? of_job(cluster, job->c_str(), arguments...) : of_cluster(cluster, arguments...);
  }
};

} // namespace detail

/// One period of leadership of this node, with one term. The destructor gives up the lead, unless
/// `keep` was called. For the lead of the cluster, it waits until a majority of the voters
/// has confirmed that. Do not use a tenure after its cluster is destroyed.
class [[nodiscard]] Tenure {
public:
  Tenure(const seafoam_cluster* cluster, std::uint64_t term) noexcept
      : role_{cluster, std::nullopt}, term_(term) {}
  Tenure(detail::Role role, std::uint64_t term) noexcept : role_(std::move(role)), term_(term) {}
  Tenure(Tenure&& other) noexcept : role_(std::exchange(other.role_, {})), term_(other.term_) {}
  Tenure& operator=(Tenure&& other) noexcept {
    Tenure taken(std::move(other));
    std::swap(role_, taken.role_);
    std::swap(term_, taken.term_);
    return *this;
  }
  ~Tenure() {
    if (role_.cluster != nullptr) {
      detail::Role::resign(&role_, term_, nullptr);
    }
  }

  /// Returns the term, a fencing token: it is higher than the terms of all earlier tenures of all
  /// nodes. Write the term to the store before you read anything from it, send the term with each
  /// write, and let the store reject writes with a lower term.
  std::uint64_t term() const noexcept { return term_; }

  /// Returns whether this node still leads in this tenure. Each call reads the clock.
  bool is_held() const noexcept {
    bool held = false;
    std::uint64_t term = 0;
    const auto code = role_.call(seafoam_cluster_lease, seafoam_cluster_job_lease, &held, &term,
                                 nullptr, nullptr, nullptr);
    return code == SEAFOAM_OK && held && term == term_;
  }

  /// Waits until this tenure ends, or until the timeout. Returns whether the tenure has ended.
  /// Throws `busy` if 1024 calls are waiting, and `forked`.
  bool wait_lost(Millis timeout) const {
    Error error;
    if (detail::attempt(error, detail::Role::lost, &role_, term_, detail::millis(timeout))) {
      return true;
    }
    if (error.code() == ErrorCode::timeout) {
      return false;
    }
    throw error;
  }

  /// Gives up the lead, but only if this tenure has not ended. For the lead of the cluster, returns
  /// when a majority of the voters has confirmed it. This function can be called more than
  /// once.
  void resign() {
    const detail::Role role = std::exchange(role_, {});
    if (role.cluster != nullptr) {
      detail::must(detail::Role::resign, &role, term_);
    }
  }

  /// Releases this object without giving up the lead. `Cluster::leave` does not wait for work that
  /// continues afterwards.
  void keep() noexcept {
    const detail::Role role = std::exchange(role_, {});
    seafoam_cluster_leadership_keep(role.cluster, role.job_name(), term_, nullptr);
  }

private:
  detail::Role role_;
  std::uint64_t term_;
};

/// The tenures of this node, one after the other. Do not use this object after its cluster is
/// destroyed.
class Leadership {
public:
  explicit Leadership(const seafoam_cluster* cluster) noexcept : role_{cluster, std::nullopt} {}
  explicit Leadership(detail::Role role) noexcept : role_(std::move(role)) {}

  /// Waits until this node leads in a higher term than that of the last returned tenure. Returns
  /// `nullopt` after the timeout.
  ///
  /// Throws `not_valid`, at once, if this node can never lead; throws `busy` if 1024 calls are
  /// waiting, `closed`, `forked`.
  std::optional<Tenure> next(Millis timeout) {
    Error error;
    std::uint64_t term = 0;
    detail::Role role = role_; // copied first: nothing may throw once this node has a tenure
    if (detail::attempt(error, detail::Role::elected, &role, after_, detail::millis(timeout),
                        &term)) {
      after_ = term;
      return Tenure(std::move(role), term);
    }
    if (error.code() == ErrorCode::timeout) {
      return std::nullopt;
    }
    throw error;
  }

private:
  detail::Role role_;
  std::uint64_t after_ = 0;
};

namespace detail {

struct LeadershipFunctions {
  ElectedFunction elected;
  LostFunction lost;
};

inline void call_elected(void* functions, std::uint64_t term, std::uint64_t remaining_millis,
                         seafoam_quality quality) {
  guarded_callback("leadership", [&] {
    const Lease lease{term, remaining_millis, static_cast<TermQuality>(quality)};
    static_cast<LeadershipFunctions*>(functions)->elected(lease);
  });
}

inline void call_lost(void* functions, std::uint64_t term) {
  guarded_callback("leadership", [&] { static_cast<LeadershipFunctions*>(functions)->lost(term); });
}

/// Calls a function that installs a pair of callbacks. The library rejects the pair unless it has
/// both.
template <class Install, class... Arguments>
CallbackHandle on_leadership(ElectedFunction elected, LostFunction lost, Install install,
                             Arguments... arguments) {
  const bool both = elected && lost;
  void* owned = new LeadershipFunctions{std::move(elected), std::move(lost)};
  return CallbackHandle(
      obtain<CallbackHandle::Owned>(install, arguments..., both ? call_elected : nullptr,
                                    both ? call_lost : nullptr, owned, &drop<LeadershipFunctions>));
}

} // namespace detail
} // namespace seafoam

#endif

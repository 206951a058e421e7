// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_JOB_HPP
#define SEAFOAM_JOB_HPP

#include "leadership.hpp"

namespace seafoam {

/// A named leadership, as `Cluster::job` returns it. At most one node leads each job, independently
/// of other jobs and of the lead of the cluster. The terms of a job are below 2^53, and are not
/// comparable with those of other jobs. Do not use this object after its cluster is destroyed.
class Job {
public:
  Job(const seafoam_cluster* cluster, std::string_view name)
      : cluster_(cluster), name_("name", name) {
    static_cast<void>(lease()); // the library checks the name
  }

  /// Returns this node's tenures of the job, one by one.
  ///
  /// A tenure is one period in which this node leads the job. The node competes for the job while
  /// the application waits for a tenure. Another node can take over the job as soon as the tenure
  /// ends, so the work must have stopped by then. The terms (fencing tokens) of different jobs are
  /// not comparable. In all other respects, the call works like `Cluster::leadership`.
  Leadership leadership() const { return Leadership(detail::Role{cluster_, name_}); }

  /// Calls `elected` when this node gets the job, and `lost` with the term when that tenure ends.
  /// Otherwise like `Cluster::on_leadership`.
  CallbackHandle on_leadership(ElectedFunction elected, LostFunction lost) const {
    return detail::on_leadership(std::move(elected), std::move(lost),
                                 seafoam_cluster_job_on_leadership, cluster_, name_.c_str());
  }

  /// Returns whether this node leads the job at this instant.
  ///
  /// Each call compares the job's lease with the clock. The result is false if the cluster is not
  /// running.
  bool is_leader() const noexcept { return seafoam_cluster_job_is_leader(cluster_, name_.c_str()); }

  /// Returns the term and the remaining time of this node's hold on the job.
  ///
  /// The term is the job's fencing token. Its quality is always given as `clock_floor`, the weaker
  /// of the two, but the terms of a job are as reliable as those of the cluster's leaders.
  ///
  /// Returns `nullopt` if this node does not lead the job.
  std::optional<Lease> lease() const {
    return detail::lease_of(seafoam_cluster_job_lease, cluster_, name_.c_str());
  }

private:
  const seafoam_cluster* cluster_;
  detail::Text name_;
};

} // namespace seafoam

#endif

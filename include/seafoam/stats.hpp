// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_STATS_HPP
#define SEAFOAM_STATS_HPP

#include "values.hpp"

namespace seafoam {

/// A counter or gauge.
struct StatsRow {
  std::string_view name;
  /// Description of the counter or gauge.
  std::string_view doc;
  /// True for a counter, which only rises after the start of the cluster. False for a gauge.
  bool is_counter;
  std::uint64_t value;
};

/// Snapshot of all counters and gauges. It never changes and can be read from any thread.
class Stats {
public:
  using Owned = detail::Handle<seafoam_stats, seafoam_stats_free>;

  explicit Stats(Owned handle) noexcept : handle_(std::move(handle)) {}

  /// Returns the value of a counter or gauge by its name, such as `members_alive`. Throws
  /// `invalid_config` if the name does not exist. The message lists all names.
  std::uint64_t get(std::string_view name) const {
    const detail::Text text("name", name);
    std::uint64_t value = 0;
    detail::must(seafoam_stats_get, handle_.get(), text.c_str(), &value);
    return value;
  }

  /// Returns all counters and gauges. Their strings are static.
  std::vector<StatsRow> rows() const {
    const seafoam_stats* all = handle_.get();
    return detail::collect(seafoam_stats_length(all), [&](std::size_t i) {
      return StatsRow{seafoam_stats_name(all, i), seafoam_stats_doc(all, i),
                      seafoam_stats_is_counter(all, i), seafoam_stats_value(all, i)};
    });
  }

private:
  Owned handle_;
};

} // namespace seafoam

#endif

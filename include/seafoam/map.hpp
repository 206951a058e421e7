// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_MAP_HPP
#define SEAFOAM_MAP_HPP

#include <optional>
#include <vector>

#include "run.hpp"

namespace seafoam {

/// Options of a shared map.
struct MapOptions {
  /// Capacity in bytes: 4 KiB to 16 GiB, or 0 for 64 MiB.
  std::uint64_t max_bytes = 0;
  /// Whether a full map removes entries instead of rejecting writes.
  bool evict = false;
  /// Whether this process keeps a copy, which local reads and watches need.
  bool copy = true;
  /// 1 s to 1 h, by default 90 s. The map works for 4/5 of it without the arbiter or the voters.
  std::optional<Millis> lease;
  /// Timeout of each call: 1 ms to 60 s. Default: 10 s.
  std::optional<Millis> timeout;
};

/// An entry of a shared map.
struct MapEntry {
  std::string key;
  std::string value;
  /// Above 0, below 2^53, and higher than that of each earlier write to the map.
  std::uint64_t version = 0;
  /// Time until the entry expires, if it does.
  std::optional<Millis> ttl;
};

/// A counter after an addition, with the version and the expiry of its entry.
struct MapCounter {
  std::int64_t value = 0;
  std::uint64_t version = 0;
  std::optional<Millis> ttl;
};

/// An event of a watch. The kinds `set` and `removed` have an entry.
struct MapEvent {
  MapEventKind kind = MapEventKind::set;
  std::optional<MapEntry> entry;
};

/// What a node knows about a map that it has opened.
struct MapInfo {
  std::string name;
  std::uint64_t entries = 0;
  /// What the entries count against `max_bytes`.
  std::uint64_t bytes = 0;
  std::uint64_t max_bytes = 0;
  /// The members that have every acknowledged write: the primary, and then its backups.
  std::vector<std::string> copies;
  /// Whether this node has a complete copy, listed or not.
  bool has_copy = false;
  /// How often this node has seen the map start empty because all copies were lost.
  std::uint64_t resets = 0;
  /// Why calls do not complete, if they do not.
  std::optional<std::string> problem;
};

namespace detail {
inline std::optional<Millis> ttl_of(std::uint64_t ttl_millis) {
  return ttl_millis == 0 ? std::nullopt
                         : std::make_optional<Millis>(static_cast<Millis::rep>(ttl_millis));
}

inline std::optional<MapEntry> map_entry(const seafoam_entry* entry) {
  if (entry == nullptr) {
    return std::nullopt;
  }
  std::size_t length = 0;
  const auto* value = reinterpret_cast<const char*>(seafoam_entry_value(entry, &length));
  return MapEntry{seafoam_entry_key(entry), std::string(value, length),
                  seafoam_entry_version(entry), ttl_of(seafoam_entry_ttl_millis(entry))};
}

inline std::vector<MapInfo> map_infos(const seafoam_maps* maps) {
  std::vector<MapInfo> all;
  for (std::size_t index = 0; index < seafoam_maps_length(maps); index++) {
    MapInfo& info = all.emplace_back();
    info.name = seafoam_maps_name(maps, index);
    info.entries = seafoam_maps_entries(maps, index);
    info.bytes = seafoam_maps_bytes(maps, index);
    info.max_bytes = seafoam_maps_max_bytes(maps, index);
    while (const char* member = seafoam_maps_copy(maps, index, info.copies.size())) {
      info.copies.emplace_back(member);
    }
    info.has_copy = seafoam_maps_has_copy(maps, index);
    info.resets = seafoam_maps_resets(maps, index);
    if (const char* problem = seafoam_maps_problem(maps, index)) {
      info.problem = problem;
    }
  }
  return all;
}
} // namespace detail

/// The events of `Map::watch`, for one thread at a time.
class MapWatch {
public:
  MapWatch(std::shared_ptr<const seafoam_map> map, std::string_view prefix)
      : map_(std::move(map)), prefix_("prefix", prefix) {}

  /// Waits for the next event. Returns `nullopt` after the timeout, and can then be called again.
  ///
  /// Throws `not_available` if this process keeps no copy; `closed` when the cluster closes.
  std::optional<MapEvent> next(Millis timeout = forever) {
    if (taken_ >= seafoam_changes_length(changes_.get()) && !fetch(timeout)) {
      return std::nullopt;
    }
    const std::size_t index = taken_++;
    return MapEvent{static_cast<MapEventKind>(seafoam_changes_kind(changes_.get(), index)),
                    detail::map_entry(seafoam_changes_entry(changes_.get(), index))};
  }

private:
  using Changes = detail::Handle<seafoam_changes, seafoam_changes_free>;
  using Call = detail::Handle<seafoam_call, seafoam_call_free>;

  /// The call outlasts a timeout, so that it continues to skip the changes of other keys.
  bool fetch(Millis timeout) {
    if (!waiting_) {
      std::size_t length = 0;
      const std::uint8_t* cursor = seafoam_changes_cursor(changes_.get(), &length);
      waiting_ = detail::obtain<Call>(seafoam_map_changes_async, map_.get(), prefix_.c_str(),
                                      cursor, length);
    }
    if (!seafoam_call_poll(waiting_.get(), detail::millis(timeout))) {
      return false;
    }
    const Call done = std::move(waiting_);
    changes_ = detail::obtain<Changes>(seafoam_call_finish_changes, done.get());
    taken_ = 0;
    return true;
  }

  std::shared_ptr<const seafoam_map> map_;
  detail::Text prefix_;
  Call waiting_;
  Changes changes_;
  std::size_t taken_ = 0;
};

/// A map from text to bytes in the memory of the members. Calls that wait are linearizable.
///
/// The object is cheap to copy, any thread can use it, and it can outlive its cluster.
class Map {
public:
  using Owned = detail::Handle<seafoam_map, seafoam_map_free>;

  explicit Map(Owned handle) : handle_(std::move(handle)) {}

  /// Waits until the map accepts calls, and this process has its copy.
  ///
  /// A new replica should not report that it is ready until this call has returned, because the
  /// replica that it replaces may have the only copy of the map.
  ///
  /// Throws `timeout`, whose message gives the reason why the map is not ready.
  void ready(Millis timeout = forever) const {
    detail::must(seafoam_map_ready, raw(), detail::millis(timeout));
  }

  /// Returns the entry of a key.
  ///
  /// The result reflects each write that has completed before the call, in any process.
  ///
  /// Returns `nullopt` if the key has no entry.
  ///
  /// Throws `invalid_config` unless the key has 1 to 1024 bytes and no NUL; `timeout` if the call
  /// does not complete within the map's timeout; `not_available`, immediately, if the map has been
  /// unavailable for longer than that timeout and than 5 s; `busy` if too many calls are waiting.
  std::optional<MapEntry> get(std::string_view key) const { return entry(seafoam_map_get, key); }

  /// Writes an entry of up to 1 MiB, and returns its version.
  ///
  /// The entry expires after `ttl`. With `if_version`, the call writes only if the entry has that
  /// version; the version 0 means that the key must have no entry.
  ///
  /// Returns `nullopt` if `if_version` does not match.
  ///
  /// Throws the same as `get`; `payload_too_large` for a value of more than 1 MiB; `invalid_config`
  /// unless `ttl` is between 1 ms and 3650 days; `busy` if the map is full. After a timeout, a
  /// cancellation or a shutdown, the write may have happened.
  std::optional<std::uint64_t> set(std::string_view key, std::string_view value,
                                   std::optional<Millis> ttl = std::nullopt,
                                   std::optional<std::uint64_t> if_version = std::nullopt) const {
    std::uint64_t version = 0;
    detail::must(seafoam_map_set, raw(), detail::Text("key", key).c_str(), value.data(),
                 value.size(), detail::positive_or_zero("ttl", ttl),
                 if_version.value_or(SEAFOAM_ANY_VERSION), &version);
    return detail::unless_zero(version);
  }

  /// Removes an entry and returns it, to one caller only.
  ///
  /// With `if_version`, the call removes the entry only if it has that version.
  ///
  /// Returns `nullopt` if nothing was removed.
  ///
  /// Throws the same as `get`. After a timeout, a cancellation or a shutdown, the entry may have
  /// been removed.
  std::optional<MapEntry> erase(std::string_view key,
                                std::optional<std::uint64_t> if_version = std::nullopt) const {
    return entry(seafoam_map_delete, key, if_version.value_or(SEAFOAM_ANY_VERSION));
  }

  /// Adds to a counter, and returns the sum.
  ///
  /// A counter is an entry whose value is a signed 64-bit integer, written in decimal digits. If
  /// the key has no entry, the counter starts at 0. `ttl` applies only if the call creates the
  /// counter.
  ///
  /// Throws the same as `set`; `conflict` if the existing value or the sum is not a signed 64-bit
  /// integer.
  MapCounter add(std::string_view key, std::int64_t amount = 1,
                 std::optional<Millis> ttl = std::nullopt) const {
    MapCounter counter;
    std::uint64_t remaining_millis = 0;
    detail::must(seafoam_map_add, raw(), detail::Text("key", key).c_str(), amount,
                 detail::positive_or_zero("ttl", ttl), &counter.value, &counter.version,
                 &remaining_millis);
    counter.ttl = detail::ttl_of(remaining_millis);
    return counter;
  }

  /// Changes only the expiry of an entry, and returns its new version.
  ///
  /// The entry now expires after `ttl`. Without `ttl`, it never expires.
  ///
  /// Returns `nullopt` if the key has no entry.
  ///
  /// Throws the same as `get`; `invalid_config` unless `ttl` is between 1 ms and 3650 days. After a
  /// timeout, a cancellation or a shutdown, the expiry may have been changed.
  std::optional<std::uint64_t> touch(std::string_view key, std::optional<Millis> ttl) const {
    std::uint64_t version = 0;
    detail::must(seafoam_map_touch, raw(), detail::Text("key", key).c_str(),
                 detail::positive_or_zero("ttl", ttl), &version);
    return detail::unless_zero(version);
  }

  /// Returns the entries whose keys begin with a prefix, sorted by key.
  ///
  /// The result reflects each write that has completed before the call, in any process. A long
  /// result is not an atomic snapshot: it can include writes that happen during the call.
  ///
  /// Throws the same as `get`; `not_available` if this process keeps no copy of the map.
  std::vector<MapEntry> scan(std::string_view prefix = {}) const {
    return list(seafoam_map_scan, prefix);
  }

  /// Returns the entry of a key from this process's copy.
  ///
  /// The copy is usually some milliseconds behind the writes of other processes. While this process
  /// cannot reach the others, the copy stays out of date.
  ///
  /// Returns `nullopt` if the key has no entry.
  ///
  /// Throws `invalid_config` for a key that is not accepted; `not_available` if this process keeps
  /// no copy of the map, or has not loaded its copy yet.
  std::optional<MapEntry> peek(std::string_view key) const { return entry(seafoam_map_peek, key); }

  /// Returns the entries of this process's copy whose keys begin with a prefix.
  ///
  /// The entries are sorted by key. A long result is not an atomic snapshot: it can include writes
  /// that happen during the call.
  ///
  /// Throws the same as `peek`.
  std::vector<MapEntry> entries(std::string_view prefix = {}) const {
    return list(seafoam_map_entries, prefix);
  }

  /// Reports the entries whose keys begin with a prefix, and then each change, in order.
  ///
  /// The watch begins when the application first reads from it. While the application does not
  /// read, the watch keeps at most 1024 events. If the watch falls too far behind, it starts over
  /// and reports the existing entries again. Reading fails with `not_available` if this process
  /// keeps no copy of the map.
  MapWatch watch(std::string_view prefix = {}) const { return MapWatch(handle_, prefix); }

  /// Returns the handle for functions of the C library, or null after a move.
  const seafoam_map* raw() const noexcept { return handle_.get(); }

private:
  template <class Call> std::vector<MapEntry> list(Call call, std::string_view prefix) const {
    using Entries = detail::Handle<seafoam_entries, seafoam_entries_free>;
    const detail::Text text("prefix", prefix);
    const auto listed = detail::obtain<Entries>(call, raw(), text.c_str());
    std::vector<MapEntry> all;
    while (auto found = detail::map_entry(seafoam_entries_get(listed.get(), all.size()))) {
      all.push_back(std::move(*found));
    }
    return all;
  }

  template <class Call, class... Arguments>
  std::optional<MapEntry> entry(Call call, std::string_view key, Arguments... arguments) const {
    using Entry = detail::Handle<seafoam_entry, seafoam_entry_free>;
    const detail::Text text("key", key);
    return detail::map_entry(detail::obtain<Entry>(call, raw(), text.c_str(), arguments...).get());
  }

  std::shared_ptr<const seafoam_map> handle_;
};

} // namespace seafoam

#endif

// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_PRESENCE_HPP
#define SEAFOAM_PRESENCE_HPP

#include "node.hpp"

namespace seafoam {

/// What a member has announced with `Group::announce`.
struct PresenceEntry {
  /// The member that has announced the entry.
  Node node;
  /// The subject, such as that of a room.
  std::string subject;
  /// The key, such as the id of a user. Several members can announce the same one.
  std::string key;
  /// The value, which can be any bytes.
  std::string value;
};

namespace detail {

inline std::vector<PresenceEntry> entries_of(const seafoam_presence* list) {
  return collect(seafoam_presence_length(list), [&](std::size_t i) {
    std::size_t length = 0;
    const std::uint8_t* value = seafoam_presence_value(list, i, &length);
    return PresenceEntry{copy_of(seafoam_presence_node(list, i)), seafoam_presence_subject(list, i),
                         seafoam_presence_key(list, i),
                         std::string(reinterpret_cast<const char*>(value), length)};
  });
}

} // namespace detail
} // namespace seafoam

#endif

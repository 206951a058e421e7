// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_KEYRING_HPP
#define SEAFOAM_KEYRING_HPP

#include "callback.hpp"

#include <string>
#include <vector>

namespace seafoam {

/// An installed encryption key. It contains the id of the key, never the key itself.
struct KeyInfo {
  /// Id of the key, four hexadecimal digits.
  std::string id;
  /// Whether this node encrypts with this key. It decrypts with all keys.
  bool seals;
};

/// The encryption keys of one member, as the member reported them.
struct MemberKeys {
  /// Name of the member.
  std::string name;
  /// Whether the member answered in time. If not, its keys are unknown.
  bool answered;
  /// Ids of the keys. The member encrypts with the first one.
  std::vector<std::string> keys;
};

namespace detail {

using OwnedKeys = Handle<seafoam_keys, seafoam_keys_free>;
using OwnedKeyReport = Handle<seafoam_key_report, seafoam_key_report_free>;

inline std::vector<KeyInfo> key_infos(const seafoam_keys* keys) {
  return collect(seafoam_keys_length(keys), [&](std::size_t i) {
    return KeyInfo{seafoam_keys_id(keys, i), seafoam_keys_seals(keys, i)};
  });
}

inline std::vector<MemberKeys> member_keys(const seafoam_key_report* report) {
  return collect(seafoam_key_report_length(report), [&](std::size_t i) {
    return MemberKeys{
        seafoam_key_report_name(report, i), seafoam_key_report_answered(report, i),
        texts(seafoam_key_report_keys(report, i), seafoam_keys_length, seafoam_keys_id)};
  });
}

} // namespace detail

/// The encryption keys of a running cluster. Do not use this object after its cluster is destroyed.
///
/// Keys are never sent over the network. To replace the key of a cluster, `install` the new key on
/// every node, call `rotate` on one node, and `retire` the old key on every node.
///
/// Every function throws `closed` after the cluster was closed, and `forked` in a forked child
/// process.
class Keyring {
public:
  explicit Keyring(const seafoam_cluster* cluster) noexcept : cluster_(cluster) {}

  /// Returns the keys of this node, of which the first one encrypts.
  ///
  /// The list is empty if the cluster is not encrypted.
  std::vector<KeyInfo> list() const {
    return detail::key_infos(
        detail::obtain<detail::OwnedKeys>(seafoam_cluster_keyring_list, cluster_).get());
  }

  /// Adds a key for decryption, 32 bytes in base64, and returns its id.
  ///
  /// The node does not encrypt with the key until `use` or `rotate` is called. Installing a key
  /// again is not an error.
  ///
  /// Throws `bad_key` if the key is malformed, another key has the same id, the keyring is full, or
  /// the cluster was started without keys. On failure, the keyring is unchanged.
  std::string install(std::string_view key) const {
    const detail::Text text("key", key);
    return detail::obtain<detail::OwnedText>(seafoam_cluster_keyring_install, cluster_,
                                             text.c_str())
        .get();
  }

  /// Makes this node, and no other, encrypt with an installed key.
  ///
  /// Throws `bad_key` if no installed key has this id.
  void use(std::string_view key_id) const {
    const detail::Text text("key_id", key_id);
    detail::must(seafoam_cluster_keyring_use, cluster_, text.c_str());
  }

  /// Removes an installed key from this node only.
  ///
  /// Afterwards, the node drops packets that are encrypted with the removed key. This call does not
  /// check which keys the other members use, so first confirm with `report` that none of them still
  /// encrypts with the key.
  ///
  /// Throws `bad_key` if no installed key has this id, or if the node currently encrypts with that
  /// key.
  void retire(std::string_view key_id) const {
    const detail::Text text("key_id", key_id);
    detail::must(seafoam_cluster_keyring_retire, cluster_, text.c_str());
  }

  /// Replaces all keys with those in `keys_file`, and returns them.
  ///
  /// Throws `invalid_config` if `keys_file` is not set or cannot be read; `bad_key` for a malformed
  /// key; `key_required` if the file has no key. On failure, the keyring is unchanged.
  std::vector<KeyInfo> reload() const {
    return detail::key_infos(
        detail::obtain<detail::OwnedKeys>(seafoam_cluster_keyring_reload, cluster_).get());
  }

  /// Asks every member which keys it has.
  ///
  /// The result also lists the members that did not respond in time.
  ///
  /// Throws `busy` if too many such calls are waiting.
  std::vector<MemberKeys> report(Millis timeout = Millis{5000}) const {
    return detail::member_keys(
        detail::obtain<detail::OwnedKeyReport>(seafoam_cluster_keyring_report, cluster_,
                                               detail::millis(timeout))
            .get());
  }

  /// Makes the whole cluster encrypt with an installed key.
  ///
  /// The call waits until every healthy member has the key, tells all members to use it, and
  /// returns their responses. Nothing changes as long as a healthy member lacks the key. It is safe
  /// to retry the call at any time.
  ///
  /// Throws `timeout` if a healthy member lacks the key or did not respond (the error message names
  /// that member); `bad_key` if the key is not installed on this node; `busy` if too many such
  /// calls are waiting.
  std::vector<MemberKeys> rotate(std::string_view key_id, Millis timeout = Millis{30000}) const {
    const detail::Text text("key_id", key_id);
    return detail::member_keys(
        detail::obtain<detail::OwnedKeyReport>(seafoam_cluster_keyring_rotate, cluster_,
                                               text.c_str(), detail::millis(timeout))
            .get());
  }

private:
  const seafoam_cluster* cluster_;
};

} // namespace seafoam

#endif

// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_INVALIDATOR_HPP
#define SEAFOAM_INVALIDATOR_HPP

#include "cluster.hpp"

namespace seafoam {

/// Removes entries from a cache of which each process has its own copy.
///
/// Invalidators with the same name work together, in all languages. The destructor clears the cache
/// and waits for that, so do not hold the cache's lock then.
class Invalidator {
public:
  /// Joins the other processes. The name has up to 58 letters, digits and `._:/@-`.
  ///
  /// `evict` removes an entry from the cache of this process, and `clear` all entries. They run on
  /// a thread of the invalidator, and on those that invalidate. `clear` also runs whenever entries
  /// may be stale: after missed messages, if `evict` throws, and when the cluster closes.
  ///
  /// Throws `invalid_config` for an empty function or a name that is not accepted; `busy` if this
  /// node is in too many groups; `closed`, `forked`.
  Invalidator(const Cluster& cluster, std::string_view name,
              std::function<void(std::string_view key)> evict, std::function<void()> clear) {
    const detail::Text text("name", name);
    if (!evict || !clear) {
      throw Error(ErrorCode::invalid_config, "evict and clear must not be empty");
    }
    void* functions = new Functions{std::move(evict), std::move(clear)};
    handle_ = detail::obtain<Owned>(seafoam_invalidator_new, cluster.raw(), text.c_str(), &remove,
                                    functions, &detail::drop<Functions>);
  }

  /// Removes an entry in this process immediately, and then in the others.
  ///
  /// The call waits until the others have received the message, or are too slow: at most 1 s, or
  /// until 4 s after the node's start. Processes that are found later get the message too.
  ///
  /// Throws `invalid_config` if the key is not UTF-8; `busy` if the message cannot be confirmed
  /// because too many are queued; `closed`, `forked`.
  void invalidate(std::string_view key) const {
    detail::must(seafoam_invalidator_invalidate, handle_.get(), key.data(), key.size());
  }

  /// Empties the cache in all processes. Otherwise like `invalidate`.
  void invalidate_all() const { detail::must(seafoam_invalidator_invalidate_all, handle_.get()); }

  /// Returns a number that changes before each removal. A value can be stale if the number changed
  /// while it was loaded, so compare it under the cache's lock before you store the value.
  std::uint64_t version() const noexcept { return seafoam_invalidator_version(handle_.get()); }

private:
  using Owned = detail::Handle<seafoam_invalidator, seafoam_invalidator_free>;

  struct Functions {
    std::function<void(std::string_view)> evict;
    std::function<void()> clear;
  };

  static void remove(void* user_data, const char* key, std::size_t length) noexcept {
    const auto& functions = *static_cast<const Functions*>(user_data);
    bool is_evicted = false;
    if (key != nullptr) {
      detail::guarded_callback("a cache", [&] {
        functions.evict({key, length});
        is_evicted = true;
      });
    }
    if (!is_evicted) {
      detail::guarded_callback("a cache", functions.clear);
    }
  }

  Owned handle_;
};

} // namespace seafoam

#endif

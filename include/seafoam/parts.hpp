// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_PARTS_HPP
#define SEAFOAM_PARTS_HPP

#include "events.hpp"

namespace seafoam {

/// The parts of a response, from `Group::stream`. Destroying the object cancels the request.
///
/// Threads: one thread reads. Any thread can call `cancel`.
class Parts {
public:
  explicit Parts(Events events) noexcept : events_(std::move(events)) {}

  /// Waits for the next part, which is valid until the next read. Returns `nullopt` only if the
  /// response is complete.
  ///
  /// Throws those of `Group::stream`, and `closed` after `cancel`. Each later call throws the same.
  std::optional<std::string_view> next() {
    if (!has_ended_) {
      const seafoam_event* event = nullptr;
      detail::must(seafoam_events_next, events_.raw(), detail::millis(forever), &event);
      std::size_t length = 0;
      if (const void* bytes = seafoam_event_bytes(event, &length)) {
        return std::string_view(static_cast<const char*>(bytes), length);
      }
      error_ = detail::copy_of(event).error();
      has_ended_ = true;
    }
    if (error_) {
      throw *error_;
    }
    return std::nullopt;
  }

  /// Cancels the request, unless its response has ended. The parts that have arrived stay readable.
  void cancel() noexcept { events_.close(); }

  /// Input iterator that reads one part at each step.
  class Iterator {
  public:
    using iterator_category = std::input_iterator_tag;
    using value_type = std::string_view;
    using difference_type = std::ptrdiff_t;
    using pointer = const std::string_view*;
    using reference = const std::string_view&;

    explicit Iterator(Parts& parts) : parts_(&parts), part_(parts.next()) {}

    reference operator*() const noexcept { return *part_; }
    pointer operator->() const noexcept { return &*part_; }
    Iterator& operator++() {
      part_ = parts_->next();
      return *this;
    }
    void operator++(int) { ++*this; }
    friend bool operator==(const Iterator& at, std::default_sentinel_t) noexcept {
      return !at.part_;
    }

  private:
    Parts* parts_;
    std::optional<std::string_view> part_;
  };

  /// Starts a loop over the parts: `for (std::string_view part : parts)`. It throws as `next` does.
  Iterator begin() { return Iterator(*this); }
  std::default_sentinel_t end() const noexcept { return {}; }

private:
  Events events_;
  bool has_ended_ = false;
  std::optional<Error> error_;
};

} // namespace seafoam

#endif

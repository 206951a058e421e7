// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_EVENTS_HPP
#define SEAFOAM_EVENTS_HPP

#include <cstddef>
#include <iterator>

#include "typed_events.hpp"

namespace seafoam {

/// A subscription to the events of a cluster, with its own bounded queue. The last event is of the
/// kind `closed`.
///
/// If the readers are too slow, the queue drops the oldest broadcasts and messages, and a `lagged`
/// event contains their number. Of the events about a status, the leader, the validity or a
/// datacenter, it keeps at least the newest one for each subject.
///
/// Threads: any number of threads can read. Each event goes to one of them. No other thread may use
/// the object while it is moved or destroyed.
class Events {
public:
  using Owned = detail::Handle<seafoam_events, seafoam_events_free>;

  explicit Events(Owned handle) noexcept : handle_(std::move(handle)) {}

  /// Waits for the next event. Returns `nullopt` if none arrives in time, and after the closed
  /// event. With a timeout of 0, it does not wait.
  ///
  /// Throws `forked`, and `invalid_config` after a move.
  std::optional<Event> next(Millis timeout = forever) {
    Error error;
    std::optional<Event> event = try_next(error, timeout);
    check(error);
    return event;
  }

  /// Waits for the next event, as `next` does, but sets `error` instead of throwing. `error` is
  /// `timeout` if no event arrived in time, and `closed` after the closed event.
  std::optional<Event> try_next(Error& error, Millis timeout) {
    const seafoam_event* borrowed = nullptr;
    if (!detail::attempt(error, seafoam_events_next, raw(), detail::millis(timeout), &borrowed)) {
      return std::nullopt;
    }
    return detail::copy_of(borrowed);
  }

  /// Waits for the next event, as `next` does, and returns up to `most` waiting events. One call
  /// returns at most 4096 events. Returns an empty vector if `next` would return `nullopt`.
  std::vector<Event> next_batch(std::size_t most, Millis timeout = forever) {
    constexpr std::size_t highest = 4096;
    std::vector<const seafoam_event*> borrowed(most < highest ? most : highest);
    std::size_t count = 0;
    Error error;
    detail::attempt(error, seafoam_events_next_batch, raw(), detail::millis(timeout),
                    borrowed.data(), borrowed.size(), &count);
    check(error);
    return detail::collect(count, [&](std::size_t i) { return detail::copy_of(borrowed[i]); });
  }

  /// Returns a file descriptor for poll, epoll and event loops. It is readable while events are
  /// waiting.
  ///
  /// When it becomes readable, call `next(Millis(0))` until it returns `nullopt`. If you read fewer
  /// events, the descriptor stays readable. It belongs to the subscription: do not read, write or
  /// close it.
  ///
  /// Throws `internal` if the process has no free file descriptor, and `forked`.
  int fd() {
    int fd = -1;
    detail::must(seafoam_events_fd, raw(), &fd);
    return fd;
  }

  /// Ends the subscription. Its readers receive the events that are still waiting, then a closed
  /// event, and then `nullopt`.
  void close() noexcept { seafoam_events_close(raw()); }

  /// Input iterator that reads one event at each step.
  class Iterator {
  public:
    using iterator_category = std::input_iterator_tag;
    using value_type = Event;
    using difference_type = std::ptrdiff_t;
    using pointer = const Event*;
    using reference = const Event&;

    Iterator(Events& events, Millis timeout) : events_(&events), timeout_(timeout) { ++*this; }

    reference operator*() const noexcept { return *event_; }
    pointer operator->() const noexcept { return &*event_; }
    Iterator& operator++() {
      event_ = events_->next(timeout_);
      return *this;
    }
    void operator++(int) { ++*this; }
    friend bool operator==(const Iterator& at, std::default_sentinel_t) noexcept {
      return !at.event_;
    }

  private:
    Events* events_;
    Millis timeout_;
    std::optional<Event> event_;
  };

  /// Range over the events of a subscription, with a timeout for each event.
  class Within {
  public:
    Within(Events& events, Millis timeout) noexcept : events_(&events), timeout_(timeout) {}
    Iterator begin() const { return Iterator(*events_, timeout_); }
    std::default_sentinel_t end() const noexcept { return {}; }

  private:
    Events* events_;
    Millis timeout_;
  };

  /// Starts a loop over the events: `for (const Event& event : events)`. The loop waits for each
  /// event and ends after the closed event.
  Iterator begin() { return Iterator(*this, forever); }
  std::default_sentinel_t end() const noexcept { return {}; }

  /// Returns a range with a timeout: `for (const Event& event : events.within(500ms))`. The loop
  /// also ends if no event arrives within the timeout.
  Within within(Millis timeout) & noexcept { return Within(*this, timeout); }
  /// Deleted for temporaries, because the subscription would be destroyed before the loop starts.
  Within within(Millis timeout) && = delete;

  /// Returns the handle for functions of the C library, or null after a move.
  seafoam_events* raw() const noexcept { return handle_.get(); }

private:
  /// Throws an error, unless it only means that there is no event.
  static void check(const Error& error) {
    if (error && error.code() != ErrorCode::timeout && error.code() != ErrorCode::closed) {
      throw error;
    }
  }

  Owned handle_;
};

} // namespace seafoam

#endif

// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_HANDLERS_HPP
#define SEAFOAM_HANDLERS_HPP

#include "callback.hpp"
#include "payload.hpp"
#include "presence.hpp"

namespace seafoam {

/// A request whose handler is running, with the means to stream the response and to notice a
/// cancellation. It is valid during the call of the handler, on any thread.
class Request {
public:
  Request(const Event& event, seafoam_outcome* outcome) noexcept
      : event_(event), outcome_(outcome) {}
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

  /// Returns the member that has sent the request.
  Node sender() const { return *event_.sender(); }
  /// Returns the subject, or `nullopt` if the request was addressed to this member or to all.
  std::optional<std::string_view> subject() const { return event_.subject(); }
  /// Returns the payload.
  std::string_view bytes() const { return *event_.bytes(); }
  /// Returns the headers.
  Headers headers() const { return event_.headers(); }

  /// Sets the headers of the response. Errors and streams have none.
  ///
  /// Throws `invalid_config` for a header that is not accepted; `payload_too_large`.
  void set_response_headers(const Headers& headers) const {
    detail::must(seafoam_outcome_set_headers, outcome_, detail::texts_of(headers).data(),
                 headers.size());
  }

  /// Returns the time until the caller's timeout, or `nullopt` if it has none. It is zero once the
  /// caller has given up. Pass it on as the timeout of further calls.
  std::optional<Millis> remaining() const noexcept {
    const double millis = seafoam_outcome_remaining_millis(outcome_);
    return millis < 0 ? std::nullopt : std::optional(Millis(static_cast<Millis::rep>(millis)));
  }

  /// Sends the next part of the response to a caller of `Group::stream`. Blocks while that caller
  /// has 1 MiB of unread parts. What the handler returns is the last part, unless it is empty.
  ///
  /// Throws `closed` if the request has been cancelled or has expired; `conflict` if the caller has
  /// not used `stream`; `payload_too_large`.
  void send_part(Payload part) const {
    detail::must(seafoam_outcome_send_part, outcome_, part.empty() ? "" : part.data(), part.size());
  }

  /// Returns whether the caller has given up: it has cancelled the call, has timed out, or is gone.
  /// A thread cannot be interrupted, so a long handler must check this.
  bool is_cancelled() const noexcept { return seafoam_outcome_wait_cancelled(outcome_, 0); }

  /// Waits until the caller has given up, for use instead of a sleep. Returns false after the
  /// timeout.
  bool wait_cancelled(Millis timeout) const {
    return seafoam_outcome_wait_cancelled(outcome_, detail::millis(timeout));
  }

private:
  const Event& event_;
  seafoam_outcome* outcome_;
};

/// The functions that `Group::serve` calls. Each is optional. Payloads are valid during the call.
struct Handlers {
  using Keys = std::vector<std::string>;

  /// Gets each message.
  std::function<void(const Node& sender, std::string_view bytes)> message{};
  /// Returns the response to a request. It must be thread-safe.
  std::function<std::string(const Node& sender, std::string_view bytes)> request{};
  /// Returns the state of this application.
  std::function<std::string()> state{};
  /// Merges the state of another member.
  std::function<void(const Node& member, std::string_view state)> merge{};
  /// Gets keys. The work on the removed ones must have stopped when it returns.
  std::function<void(const Keys& added, const Keys& removed)> work{};
  /// Gets each member that joins, or that leaves or dies.
  std::function<void(const Node& member, bool joined)> member{};
  /// Gets the number of missed messages, which is 0 if it is unknown. The default logs a warning.
  std::function<void(std::uint64_t missed)> lagged{};
  /// Whether an exception of a function ends `serve`, unless that function handles a request.
  bool stop_on_error = false;
  /// Gets each message to a subscribed subject.
  std::function<void(const Node& sender, std::string_view subject, std::string_view bytes)>
      subject_message{};
  /// Returns the response to a request to a subscribed subject. It must be thread-safe.
  std::function<std::string(const Node& sender, std::string_view subject, std::string_view bytes)>
      subject_request{};
  /// Gets each watched entry that is new or has a new value (`joined`), or that is gone.
  std::function<void(const PresenceEntry& entry, bool joined)> presence{};
  /// Returns the response to each request that has no other handler, with or without a subject. It
  /// can stream the response and notice a cancellation, and must be thread-safe.
  std::function<std::string(const Request& request)> any_request{};
  /// Gets each event that has no other handler, except requests and states. It can read the headers
  /// of a message, and the sender of a lagged event.
  std::function<void(const Event& event)> any_event{};
};

namespace detail {

/// Returns the response, which is empty if the event needs none, or `nullopt` without a handler.
inline std::optional<std::string> handle(const Handlers& handlers, const Event& event,
                                         seafoam_outcome* outcome) {
  const EventKind kind = event.kind();
  if (kind == EventKind::message && handlers.message) {
    handlers.message(*event.sender(), *event.bytes());
  } else if (kind == EventKind::request && handlers.request) {
    return handlers.request(*event.sender(), *event.bytes());
  } else if (kind == EventKind::subject_message && handlers.subject_message) {
    handlers.subject_message(*event.sender(), *event.subject(), *event.bytes());
  } else if (kind == EventKind::subject_request && handlers.subject_request) {
    return handlers.subject_request(*event.sender(), *event.subject(), *event.bytes());
  } else if (kind == EventKind::request || kind == EventKind::subject_request) {
    return handlers.any_request ? std::optional(handlers.any_request(Request(event, outcome)))
                                : std::nullopt;
  } else if (kind == EventKind::presence && handlers.presence) {
    const PresenceEntry entry{*event.node(), std::string(*event.subject()),
                              std::string(*event.key()), std::string(*event.value())};
    handlers.presence(entry, *event.joined());
  } else if (kind == EventKind::state) {
    if (event.node() && handlers.merge) {
      handlers.merge(*event.node(), *event.bytes());
    }
    return *event.wanted() && handlers.state ? handlers.state() : "";
  } else if (kind == EventKind::work && handlers.work) {
    handlers.work(*event.added(), *event.removed());
  } else if (kind == EventKind::member && handlers.member) {
    handlers.member(*event.node(), *event.joined());
  } else if (kind == EventKind::lagged && handlers.lagged) {
    handlers.lagged(*event.missed());
  } else {
    if (handlers.any_event) {
      handlers.any_event(event);
    }
    return std::nullopt; // the library then logs a lagged event
  }
  return "";
}

inline void call_handler(void* handlers, const seafoam_event* borrowed, seafoam_outcome* outcome) {
  const auto respond = [&] {
    const Event event = copy_of(borrowed);
    try {
      if (const auto response = handle(*static_cast<const Handlers*>(handlers), event, outcome)) {
        seafoam_outcome_respond(outcome, response->data(), response->size());
      }
    } catch (const Error& error) {
      if (!error.application_code()) {
        throw;
      }
      seafoam_outcome_reject(outcome, *error.application_code(), error.what());
    }
  };
  guarded(respond, [&](const char* why) noexcept { seafoam_outcome_fail(outcome, why); });
}

} // namespace detail
} // namespace seafoam

#endif

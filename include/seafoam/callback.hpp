// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_CALLBACK_HPP
#define SEAFOAM_CALLBACK_HPP

#include <cstdio>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>

#include "event.hpp"

namespace seafoam {

using StatusFunction = std::function<void(const Node&, NodeStatus)>;
using BroadcastFunction = std::function<void(const Node& origin, std::string_view bytes)>;
using EventFunction = std::function<void(const Event&)>;
/// Function that receives log lines.
using Logger = std::function<void(LogLevel, std::string_view line)>;

/// One line of the log of a cluster. The texts are valid during the call of the logger.
struct LogRecord {
  LogLevel level;
  /// Name of the cluster.
  std::string_view cluster;
  /// Name of the local node. Empty until the node has one.
  std::string_view node;
  std::string_view line;
};
/// Function that receives the log lines of one cluster.
using ClusterLogger = std::function<void(const LogRecord&)>;

/// Keeps a callback installed until the handle is destroyed. The handle can outlive the cluster.
class [[nodiscard]] CallbackHandle {
public:
  using Owned = detail::Handle<seafoam_callback, seafoam_callback_remove>;

  CallbackHandle() noexcept = default;
  explicit CallbackHandle(Owned handle) noexcept : handle_(std::move(handle)) {}

  /// Removes the callback. Waits up to 1 s for a running call, unless the callback removes itself.
  /// No call starts afterwards. This function can be called more than once.
  void remove() noexcept { handle_.reset(); }
  /// Returns whether the handle has a callback. Returns false after `remove` and after a move.
  explicit operator bool() const noexcept { return handle_ != nullptr; }

private:
  Owned handle_;
};

/// Function that receives what callbacks throw.
using CallbackErrorHandler = std::function<void(std::exception_ptr)>;

namespace detail {

/// The function of `set_callback_error_handler`.
struct ErrorHandler {
  std::mutex lock;
  std::shared_ptr<const CallbackErrorHandler> handler;

  static ErrorHandler& of_process() {
    static ErrorHandler handler;
    return handler;
  }
  std::shared_ptr<const CallbackErrorHandler> get() {
    const std::lock_guard<std::mutex> guard(lock);
    return handler;
  }
};

} // namespace detail

/// Sets the function that receives what callbacks of this process throw, instead of the log. An
/// empty function restores the log.
///
/// If the function throws, the program ends (`std::terminate`). A test can therefore fail by
/// `std::rethrow_exception`.
inline void set_callback_error_handler(CallbackErrorHandler handler) {
  detail::ErrorHandler& own = detail::ErrorHandler::of_process();
  auto next = handler ? std::make_shared<const CallbackErrorHandler>(std::move(handler)) : nullptr;
  const std::lock_guard<std::mutex> guard(own.lock);
  own.handler.swap(next);
}

namespace detail {

/// Runs a function of the program, and keeps its exceptions from reaching the C library.
template <class Call, class Report> void guarded(const Call& call, const Report& report) noexcept {
  try {
    call();
  } catch (const std::exception& thrown) {
    report(thrown.what());
  } catch (...) {
    report("what was thrown is no std::exception");
  }
}

template <class Call> void guarded_callback(const char* kind, const Call& call) noexcept {
  guarded(call, [kind](const char* why) noexcept {
    if (const auto handler = ErrorHandler::of_process().get()) {
      return (*handler)(std::current_exception());
    }
    char line[512];
    std::snprintf(line, sizeof line, "a callback of %s threw, and stays: %s", kind, why);
    if (seafoam_events_log_error(nullptr, line, nullptr) != SEAFOAM_OK) {
      seafoam_events_log_error(nullptr, "a callback threw a text that is not UTF-8", nullptr);
    }
  });
}

inline void call_status(void* function, const seafoam_node* borrowed, seafoam_status status) {
  guarded_callback("status", [&] {
    (*static_cast<StatusFunction*>(function))(copy_of(borrowed), static_cast<NodeStatus>(status));
  });
}

inline void call_broadcast(void* function, const seafoam_node* borrowed, const std::uint8_t* bytes,
                           std::size_t length) {
  guarded_callback("broadcast", [&] {
    const std::string_view payload(reinterpret_cast<const char*>(bytes), length);
    (*static_cast<BroadcastFunction*>(function))(copy_of(borrowed), payload);
  });
}

inline void call_event(void* function, const seafoam_event* borrowed) {
  guarded_callback("event", [&] { (*static_cast<EventFunction*>(function))(copy_of(borrowed)); });
}

/// Calls a logger. Its exceptions are written to standard error, because a log line about them
/// could reach the same logger.
template <class Call> void guarded_logger(const Call& call) noexcept {
  guarded(call, [](const char* why) noexcept {
    std::fprintf(stderr, "seafoam: the logger threw: %s\n", why);
  });
}

inline void call_logger(void* function, seafoam_level level, const char* line) {
  guarded_logger(
      [&] { (*static_cast<Logger*>(function))(static_cast<LogLevel>(level), view(line)); });
}

inline void call_cluster_logger(void* function, seafoam_level level, const char* cluster,
                                const char* node, const char* line) {
  guarded_logger([&] {
    const LogRecord record{static_cast<LogLevel>(level), view(cluster), view(node), view(line)};
    (*static_cast<ClusterLogger*>(function))(record);
  });
}

template <class Function> void drop(void* function) noexcept {
  delete static_cast<Function*>(function);
}

/// Moves a function to the heap for the C library, which always frees it with `drop`. Returns null
/// for an empty function, which the library rejects.
template <class Function> Function* handed_over(Function function) {
  return function ? new Function(std::move(function)) : nullptr;
}

} // namespace detail
} // namespace seafoam

#endif

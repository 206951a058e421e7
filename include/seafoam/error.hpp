// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_ERROR_HPP
#define SEAFOAM_ERROR_HPP

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "words.hpp"

namespace seafoam {

/// Error of a failed call, with a code for programs and a message for people. The message states
/// what failed, for which value, and which values are accepted.
///
/// Functions throw this type. Functions that start with `try_` set an `Error&` instead, whose code
/// is `ErrorCode::ok` after a successful call.
class Error : public std::runtime_error {
public:
  /// Creates an object for a successful call.
  Error() : std::runtime_error("") {}
  Error(ErrorCode code, const std::string& message) : std::runtime_error(message), code_(code) {}
  /// Copies an error of the C library.
  explicit Error(const seafoam_error& error)
      : std::runtime_error(seafoam_error_message(&error)),
        code_(static_cast<ErrorCode>(seafoam_error_code(&error))),
        is_member_gone_(seafoam_error_is_member_gone(&error)),
        application_code_(seafoam_error_application_code(&error)) {}

  /// Returns the error that the handler of a request throws to give its caller a code other than 0.
  /// The caller gets `not_available` with that `application_code`. Nothing is logged or counted.
  [[nodiscard]] static Error application(std::int32_t code, const std::string& message) {
    Error error(ErrorCode::not_available, message);
    error.application_code_ = code;
    return error;
  }

  ErrorCode code() const noexcept { return code_; }
  std::string_view message() const noexcept { return what(); }
  /// Returns whether a `timeout` came early, because the member has died, has left, is unreachable
  /// or has lost the request. It may have handled the message nevertheless.
  bool is_member_gone() const noexcept { return is_member_gone_; }
  /// Returns the code with which the handler of a request has rejected it, if it gave one.
  std::optional<std::int32_t> application_code() const noexcept {
    return application_code_ == 0 ? std::nullopt : std::optional(application_code_);
  }
  /// Returns whether the call failed.
  explicit operator bool() const noexcept { return code_ != ErrorCode::ok; }

private:
  ErrorCode code_ = ErrorCode::ok;
  bool is_member_gone_ = false;
  std::int32_t application_code_ = 0;
};

namespace detail {

/// Takes the error of one call of the C library, and frees it.
class Failure {
public:
  Failure() = default;
  Failure(const Failure&) = delete;
  Failure& operator=(const Failure&) = delete;
  ~Failure() { seafoam_error_free(raw_); }

  seafoam_error** out() noexcept { return &raw_; }

  /// Returns the result of the call. Some codes, such as the timeout of a subscription, have no
  /// message.
  Error error(seafoam_code code) const {
    const auto as_word = static_cast<ErrorCode>(code);
    if (raw_ == nullptr) {
      return Error(as_word, code == SEAFOAM_OK ? "" : seafoam_code_name(code));
    }
    return Error(*raw_);
  }

private:
  seafoam_error* raw_ = nullptr;
};

/// Calls a function whose last argument is the error. Returns whether it succeeded, and sets
/// `error`.
template <class Call, class... Arguments>
bool attempt(Error& error, Call call, Arguments... arguments) {
  Failure failure;
  const seafoam_code code = call(arguments..., failure.out());
  error = failure.error(code);
  return code == SEAFOAM_OK;
}

/// Calls a function whose last argument is the error. Throws if it fails.
template <class Call, class... Arguments> void must(Call call, Arguments... arguments) {
  Failure failure;
  const seafoam_code code = call(arguments..., failure.out());
  if (code != SEAFOAM_OK) {
    throw failure.error(code);
  }
}

} // namespace detail
} // namespace seafoam

#endif

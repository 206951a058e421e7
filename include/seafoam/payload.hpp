// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_PAYLOAD_HPP
#define SEAFOAM_PAYLOAD_HPP

#include "values.hpp"

#include <concepts>
#include <cstddef>
#include <span>
#include <string_view>

namespace seafoam {

/// The bytes that a call sends. It refers to a text, or to anything that converts to a `std::span`
/// of `std::byte` or `unsigned char`.
class Payload : public std::string_view {
public:
  Payload() = default;
  Payload(const char* bytes, std::size_t length) : std::string_view(bytes, length) {}

  template <class Text>
    requires std::convertible_to<const Text&, std::string_view>
  Payload(const Text& text) : std::string_view(text) {}

  template <class Bytes>
    requires std::convertible_to<const Bytes&, std::span<const std::byte>> ||
             std::convertible_to<const Bytes&, std::span<const unsigned char>>
  Payload(const Bytes& bytes)
      : std::string_view(reinterpret_cast<const char*>(std::data(bytes)), std::size(bytes)) {}
};

/// What a call sends in a group: a payload, or a payload and headers in braces, such as
/// `{"hello", {{"traceparent", context}}}`.
class Message {
public:
  Message() = default;
  Message(const char* bytes, std::size_t length) : bytes_(bytes, length) {}
  Message(Payload bytes, Headers headers) : bytes_(bytes), headers_(std::move(headers)) {}

  template <std::convertible_to<Payload> Bytes> Message(const Bytes& bytes) : bytes_(bytes) {}

  /// Calls a function with the form that the C library takes, and returns its result.
  template <class Call> auto lend(Call call) const {
    const detail::TextArray texts = detail::texts_of(headers_);
    const seafoam_message message{sizeof message, bytes_.data(), bytes_.size(), texts.data(),
                                  headers_.size()};
    return call(&message);
  }

private:
  Payload bytes_;
  Headers headers_;
};

} // namespace seafoam

#endif

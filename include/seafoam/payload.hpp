// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_PAYLOAD_HPP
#define SEAFOAM_PAYLOAD_HPP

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

} // namespace seafoam

#endif

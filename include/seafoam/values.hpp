// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_VALUES_HPP
#define SEAFOAM_VALUES_HPP

#include <chrono>
#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "error.hpp"

namespace seafoam {

using Millis = std::chrono::milliseconds;
/// Timeout that waits without limit.
inline constexpr Millis forever = Millis::max();
/// Tags of a member: pairs of names and values.
using Tags = std::map<std::string, std::string>;
/// Names and values that travel beside a payload in a group, such as the context of a trace.
using Headers = std::map<std::string, std::string>;

/// A set of event kinds. The empty set selects all kinds.
class EventKinds {
public:
  constexpr EventKinds() noexcept = default;
  constexpr EventKinds(EventKind kind) : bits_(bit(kind)) {}
  constexpr EventKinds(std::initializer_list<EventKind> kinds) {
    for (const EventKind kind : kinds) {
      bits_ |= bit(kind);
    }
  }
  /// Returns the set as the C library takes it.
  constexpr std::uint32_t bits() const noexcept { return bits_; }
  /// Adds kinds to the set.
  constexpr EventKinds& operator|=(EventKinds other) noexcept {
    bits_ |= other.bits_;
    return *this;
  }

private:
  static constexpr std::uint32_t bit(EventKind kind) {
    const auto number = std::to_underlying(kind);
    if (number < 0 || number > 31) {
      throw Error(ErrorCode::invalid_config, "kinds: no event kind has a number beyond 31");
    }
    return SEAFOAM_EVENT_BIT(static_cast<std::uint32_t>(number));
  }

  std::uint32_t bits_ = 0;
};

/// Returns the union of two sets. Do not combine the empty set, which selects all kinds, with
/// others.
constexpr EventKinds operator|(EventKinds left, EventKinds right) noexcept {
  return left |= right;
}

/// Returns the set of two kinds, as in `EventKind::status | EventKind::leader`.
constexpr EventKinds operator|(EventKind left, EventKind right) {
  return {left, right};
}

namespace detail {

template <class Raw, void (*release)(Raw*)> struct Release {
  void operator()(Raw* raw) const noexcept { release(raw); }
};
/// Owns a handle of the C library.
template <class Raw, void (*release)(Raw*)>
using Handle = std::unique_ptr<Raw, Release<Raw, release>>;
using OwnedText = Handle<char, seafoam_string_free>;

/// Calls a function that returns a handle through its second to last argument. Returns null and
/// sets `error` if it fails.
template <class Owned, class Call, class... Arguments>
Owned try_obtain(Error& error, Call call, Arguments... arguments) {
  typename Owned::pointer raw = nullptr;
  Failure failure;
  const seafoam_code code = call(arguments..., &raw, failure.out());
  Owned owned(raw);
  error = failure.error(code);
  return owned;
}

/// Calls a function that returns a handle through its second to last argument. Throws if it fails.
template <class Owned, class Call, class... Arguments>
Owned obtain(Call call, Arguments... arguments) {
  typename Owned::pointer raw = nullptr;
  must(call, arguments..., &raw);
  return Owned(raw);
}

/// Returns the results of `read` for all indexes of a list of the C library.
template <class Read> auto collect(std::size_t length, Read read) {
  std::vector<decltype(read(length))> list;
  list.reserve(length);
  for (std::size_t index = 0; index < length; index++) {
    list.push_back(read(index));
  }
  return list;
}

/// Converts a number for which 0 stands for none.
inline std::optional<std::uint64_t> unless_zero(std::uint64_t number) noexcept {
  return number == 0 ? std::nullopt : std::optional(number);
}

/// Converts a timeout for the C library. A negative value becomes 0, because it would wait without
/// limit in C.
constexpr std::int64_t millis(Millis timeout) noexcept {
  return timeout == forever ? -1 : timeout.count() < 0 ? 0 : timeout.count();
}

/// A string that ends in NUL. Rejects a string with a NUL inside, which the library would truncate.
class Text {
public:
  Text(const char* what, std::string_view text) : text_(text) {
    if (text.contains('\0')) {
      throw Error(ErrorCode::invalid_config, std::string(what) + " must not hold a NUL byte");
    }
  }
  const char* c_str() const noexcept { return text_.c_str(); }

private:
  std::string text_;
};

/// Tags as two arrays of strings.
class TagArrays {
public:
  explicit TagArrays(const Tags& tags) {
    texts_.reserve(2 * tags.size());
    for (const auto& [name, value] : tags) {
      names_.push_back(texts_.emplace_back("tags", name).c_str());
      values_.push_back(texts_.emplace_back("tags", value).c_str());
    }
  }
  const char* const* names() const noexcept { return names_.data(); }
  const char* const* values() const noexcept { return values_.data(); }
  std::size_t size() const noexcept { return names_.size(); }

private:
  std::vector<Text> texts_; // reserved at once: a text that moved would leave its pointer behind
  std::vector<const char*> names_, values_;
};

/// Texts as an array for C.
class TextArray {
public:
  TextArray(const char* name, const std::vector<std::string>& texts) {
    texts_.reserve(texts.size());
    for (const std::string& text : texts) {
      pointers_.push_back(texts_.emplace_back(name, text).c_str());
    }
  }
  const char* const* data() const noexcept { return pointers_.data(); }
  std::size_t size() const noexcept { return pointers_.size(); }

private:
  std::vector<Text> texts_; // reserved at once: a text that moved would leave its pointer behind
  std::vector<const char*> pointers_;
};

/// Returns the name and then the value of each header.
inline TextArray texts_of(const Headers& headers) {
  std::vector<std::string> texts;
  for (const auto& [name, value] : headers) {
    texts.insert(texts.end(), {name, value});
  }
  return {"headers", texts};
}

/// Accepts only a `bool`, and no type that converts to `bool`, such as the string "false".
class Flag {
public:
  Flag(std::same_as<bool> auto value) noexcept : value_(value) {}
  std::string_view text() const noexcept { return value_ ? "true" : "false"; }

private:
  bool value_;
};

/// Accepts one string, a list in braces, or a vector of strings.
class List {
public:
  List(const char* one) : text_(one) {}
  List(std::string_view one) : text_(one) {}
  List(const std::string& one) : text_(one) {}
  List(std::initializer_list<std::string_view> many) { join(many); }
  List(const std::vector<std::string>& many) { join(many); }
  std::string_view text() const noexcept { return text_; }

private:
  template <class Many> void join(const Many& many) {
    for (const auto& one : many) {
      text_.append(text_.empty() ? "" : ",").append(one);
    }
  }

  std::string text_;
};

inline std::string joined(const std::vector<std::int64_t>& numbers) {
  std::string text;
  for (const std::int64_t number : numbers) {
    text.append(text.empty() ? "" : ",").append(std::to_string(number));
  }
  return text;
}

/// Quotes a configuration value if necessary. The library removes white space and one pair of
/// quotes around a value, so this function adds quotes to values that have either.
inline std::string quoted(const std::string& value) {
  const char* const removed = " \t\r\n\v\f\"'";
  const bool changes = value.find_first_of("\r\n") != std::string::npos ||
                       value.find_first_of(removed) == 0 ||
                       (!value.empty() && value.find_last_of(removed) == value.size() - 1);
  return changes ? '"' + value + '"' : value;
}

/// Formats tags for the configuration. Rejects tags that the library would read as different pairs.
inline std::string joined(const Tags& tags) {
  std::string text;
  for (const auto& [name, value] : tags) {
    if (name.find_first_of(",=") != std::string::npos || value.contains(',')) {
      throw Error(ErrorCode::invalid_config,
                  "tags: no comma in names and values and no = in names, at \"" + name + "\"");
    }
    text.append(text.empty() ? "" : ",").append(name).append("=").append(quoted(value));
  }
  return text;
}

} // namespace detail
} // namespace seafoam

#endif

// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_CONFIG_HPP
#define SEAFOAM_CONFIG_HPP

#include "settings.hpp"

namespace seafoam {

/// Configuration for starting clusters. One configuration can start any number of clusters. When a
/// cluster starts, a key that is not set gets its value from its environment variable
/// (`SEAFOAM_...`), or else its default.
///
/// Setters can be chained: `config.name("a").listen_port(0)`. A setter throws `invalid_config`,
/// with the key, the value and the accepted values in the message, and then leaves the
/// configuration unchanged.
class Config : public ConfigSetters<Config> {
public:
  Config() : handle_(seafoam_config_new()) {}

  /// Sets a configuration key. The value is a string: a decimal number, `true` or `false`, or a
  /// list separated by commas. The value of `meta` can be any bytes.
  Config& set(std::string_view key, std::string_view value) {
    if (key == SEAFOAM_KEY_META) {
      detail::must(seafoam_config_set_meta, handle_.get(), static_cast<const void*>(value.data()),
                   value.size());
      return *this;
    }
    const detail::Text key_text("key", key), value_text("value", value);
    detail::must(seafoam_config_set, handle_.get(), key_text.c_str(), value_text.c_str());
    return *this;
  }

  /// Makes the node listen on the first free port of a range.
  Config& listen_ports(std::uint16_t first, std::uint16_t last) {
    return set("listen_port", std::to_string(first) + "-" + std::to_string(last));
  }

  /// Makes clusters ignore the environment variables: a key that is not set gets its default.
  Config& ignore_environment() {
    detail::must(seafoam_config_ignore_environment, handle_.get());
    return *this;
  }

  /// Returns the handle for functions of the C library, or null after a move.
  const seafoam_config* raw() const noexcept { return handle_.get(); }

private:
  detail::Handle<seafoam_config, seafoam_config_free> handle_;
};

} // namespace seafoam

#endif

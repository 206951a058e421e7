// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_PROCESS_HPP
#define SEAFOAM_PROCESS_HPP

#include "callback.hpp"

namespace seafoam {

/// Returns the version of the library, as `major.minor.patch`.
///
/// Note: This is the loaded library. `SEAFOAM_VERSION` is the version of the header.
inline std::string_view version() noexcept {
  return seafoam_version();
}

/// Returns the version of the loaded library as a number that rises with each version, in the form
/// of `SEAFOAM_VERSION_NUMBER`.
inline int version_number() noexcept {
  return seafoam_version_number();
}

/// Returns the wall clock in milliseconds since the epoch.
inline std::uint64_t now_millis() noexcept {
  return seafoam_now_millis();
}

/// Returns the address of this machine.
///
/// The result is the local address that the default route uses. If there is no default route, the
/// call prefers global addresses to private ones, private addresses to link-local ones, and IPv6 to
/// IPv4.
///
/// Returns `nullopt` if the machine has only loopback addresses.
///
/// Throws `invalid_address` if there is no default route and the system does not list its
/// addresses.
inline std::optional<std::string> local_ip() {
  const auto ip = detail::obtain<detail::OwnedText>(seafoam_local_ip);
  return ip == nullptr ? std::nullopt : std::optional<std::string>(ip.get());
}

/// Creates an encryption key: 32 random bytes in base64.
///
/// Give the same key to all nodes, either in the setting `keys` or in the file that `keys_file`
/// names.
///
/// Throws `internal` if the system provides no random bytes.
inline std::string generate_key() {
  return detail::obtain<detail::OwnedText>(seafoam_generate_key).get();
}

/// Writes a line of the application to seafoam's log.
///
/// The call does not wait for the logger.
///
/// Throws `invalid_config` if the level does not exist or the text is not accepted.
inline void log(LogLevel level, std::string_view line) {
  const detail::Text text("line", line);
  detail::must(seafoam_log, static_cast<int>(level), text.c_str());
}

/// Returns the threshold of the log.
inline LogLevel log_level() noexcept {
  return static_cast<LogLevel>(seafoam_log_level());
}

/// Sets the threshold of the log for the whole process.
///
/// Log lines with a lower level are not created.
///
/// Throws `invalid_config` if the level does not exist.
inline void set_log_level(LogLevel level) {
  detail::must(seafoam_set_log_level, static_cast<int>(level));
}

/// Sets the function that receives the log lines of the process.
///
/// The function also receives the lines of clusters that have no logger of their own. Passing an
/// empty function restores the default logger.
///
/// Note: The default writes to standard error, where exceptions of a logger go too. The logger is
/// called on a thread of the library, with one line at a time. This function waits for a running
/// call of the old logger, which is not called again, and throws `busy` if a logger calls it.
inline void set_logger(Logger logger) {
  Logger* owned = detail::handed_over(std::move(logger));
  detail::must(seafoam_set_logger, owned == nullptr ? nullptr : detail::call_logger,
               static_cast<void*>(owned), &detail::drop<Logger>);
}

/// Waits until all lines so far have been passed to the logger, or until the timeout. Returns at
/// once if the logger calls it.
inline void flush_log(Millis timeout = forever) noexcept {
  seafoam_flush_log(detail::millis(timeout));
}

} // namespace seafoam

#endif

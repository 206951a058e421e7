package seafoam

import (
	"context"
	"log/slog"
	"net/netip"
	"time"
	"unsafe"
)

// Version returns the version of the library, as "major.minor.patch".
//
// Note: The result is empty if the library cannot be loaded. [Start] reports the reason.
func Version() string {
	if load() != nil {
		return ""
	}
	return readText(seafoamVersion.call())
}

// NowMillis returns the wall clock in milliseconds since the epoch.
func NowMillis() uint64 {
	if load() != nil {
		return uint64(time.Now().UnixMilli())
	}
	return uint64(seafoamNowMillis.call())
}

// LocalIP returns the address of this machine.
//
// The result is the local address that the default route uses. If there is no default route, the
// call prefers global addresses to private ones, private addresses to link-local ones, and IPv6 to
// IPv4.
//
// The result is the zero value, without an error, if the machine has only loopback addresses.
//
// Errors: ErrInvalidAddress if there is no default route and the system does not list its
// addresses.
func LocalIP() (netip.Addr, error) {
	if err := load(); err != nil {
		return netip.Addr{}, err
	}
	var text uintptr
	if err := seafoamLocalIP.try(uintptr(unsafe.Pointer(&text))); err != nil || text == 0 {
		return netip.Addr{}, err
	}
	address, err := netip.ParseAddr(takeText(text))
	if err != nil {
		return address, &Error{Code: ErrInternal, Message: "the own address cannot be read: " + err.Error()}
	}
	return address, nil
}

// Log writes a line of the application to seafoam's log.
//
// The call does not wait for the logger.
//
// Errors: ErrInvalidConfig if the level does not exist or the text is not accepted.
func Log(level LogLevel, text string) error {
	if err := load(); err != nil {
		return err
	}
	return pass().text("text", text).call(seafoamLog, uintptr(level))
}

// GetLogLevel returns the threshold of the log.
func GetLogLevel() LogLevel {
	if load() != nil {
		return LevelInfo
	}
	return LogLevel(int32(seafoamLogLevel.call()))
}

// SetLogLevel sets the threshold of the log for the whole process.
//
// Log lines with a lower level are not created.
//
// Errors: ErrInvalidConfig if the level does not exist.
func SetLogLevel(level LogLevel) error {
	if err := load(); err != nil {
		return err
	}
	return seafoamSetLogLevel.try(uintptr(level))
}

// SetSlog sends the log lines of the process to a structured logger. Nil restores the default,
// standard error. SetLogLevel selects the lines that the library creates, and the handler of the
// logger selects from those by level. LevelTrace becomes slog.LevelDebug-4, and LevelFatal becomes
// slog.LevelError+4.
//
// Errors: ErrBusy if a logger calls it.
func SetSlog(logger *slog.Logger) error {
	if logger == nil {
		return SetLogger(nil)
	}
	return SetLogger(func(level LogLevel, text string) {
		logger.Log(context.Background(), slogLevel(level), text)
	})
}

// slogLevel converts a level. The levels of slog are four apart, and its info level is 0.
func slogLevel(level LogLevel) slog.Level { return slog.Level(4 * (level - LevelInfo)) }

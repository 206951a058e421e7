package seafoam

import (
	"fmt"
	"os"
	"strings"
	"time"

	engine "seafoam.internal/seafoam"
)

// Logger receives the lines of the log. See SetLogger.
type Logger interface {
	// Log is called with each line, as a single text.
	Log(level LogLevel, a ...any) (int, error)
	// Logf is for the program's own lines. This package does not call it.
	Logf(level LogLevel, format string, a ...any) (int, error)
}

// DefaultLogger writes to standard error. It skips lines below the threshold of SetLogThreshold.
type DefaultLogger struct{}

// Log writes a line with the time and these values, with spaces between them.
func (d DefaultLogger) Log(level LogLevel, a ...any) (n int, err error) {
	if level < LogLevel(engine.GetLogLevel()) || level >= LogOff {
		return 0, nil
	}
	// A single write, because other processes may write to the same file.
	now, word := time.Now().UTC().Format("2006-01-02T15:04:05.000Z"), strings.ToLower(level.String())
	return fmt.Fprintf(os.Stderr, "%s seafoam %-5s %s\n", now, word, strings.TrimSuffix(fmt.Sprintln(a...), "\n"))
}

// Logf writes a formatted line.
func (d DefaultLogger) Logf(level LogLevel, format string, a ...any) (n int, err error) {
	return d.Log(level, fmt.Sprintf(format, a...))
}

// SetLogger replaces the logger of the process, which today's package shares. Nil restores the
// default. A thread of the library calls the logger with one line at a time. If it is too slow, lines
// are dropped.
//
// SetLogger waits for a running call of the old logger. It has no effect if a logger calls it.
func SetLogger(l Logger) {
	var write func(engine.LogLevel, string)
	if l != nil {
		write = func(level engine.LogLevel, text string) {
			_, _ = l.Log(LogLevel(level), text) // a log that fails has nowhere to report it
		}
	}
	if err := engine.SetLogger(write); err != nil {
		warn("the logger is unchanged", err)
	}
}

// SetLogThreshold sets the lowest level that is logged. The default is LogInfo. LogOff and everything
// above switch the log off.
func SetLogThreshold(level LogLevel) {
	logThreshold.set(engine.LogLevel(min(level, LogOff)).String())
	if err := engine.SetLogLevel(engine.LogLevel(min(level, LogOff))); err != nil {
		warn("the log threshold is unchanged", err)
	}
}

func logf(level LogLevel, format string, a ...any) {
	// This fails only if the text has a NUL byte.
	_ = engine.Log(engine.LogLevel(level), strings.ReplaceAll(fmt.Sprintf(format, a...), "\x00", "?"))
}

func warn(what string, err error) { logf(LogWarn, "%s: %v", what, err) }

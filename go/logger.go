package seafoam

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"sync"
	"time"
	"unsafe"
)

// loggingGoroutines contains the names of the goroutines that run a logger at the moment.
var loggingGoroutines sync.Map

// logLine is a line of the log. The names are empty for a line of the process.
type logLine struct {
	level               LogLevel
	text, cluster, node string
}

func errInLogger() error {
	return &Error{Code: ErrBusy, Message: "a logger cannot replace itself while it is called; nothing was changed"}
}

// SetLogger sets the function that receives the log lines of the process.
//
// The function also receives the lines of clusters that have no logger of their own. Passing nil
// restores the default logger.
//
// Note: The default writes to standard error. A goroutine of the package calls the logger with one
// line at a time. If the logger is too slow, lines are dropped and counted (Stats.LogLinesLost).
// SetLogger waits for a running call of the old logger, which is not called again. It fails with
// ErrBusy if a logger calls it.
func SetLogger(logger func(level LogLevel, text string)) error {
	if err := load(); err != nil {
		return err
	}
	if inLogger() {
		return errInLogger()
	}
	if logger == nil {
		return seafoamSetLogger.try(0, 0, 0)
	}
	var log uintptr
	if err := seafoamFlatLogOpen.try(uintptr(unsafe.Pointer(&log))); err != nil {
		return err
	}
	go readLog(log, func(line logLine) { logger(line.level, line.text) })
	return nil
}

// WithLogger sends the log lines of this cluster to a structured logger, those of the start included.
// Otherwise it works like Cluster.SetLogger.
//
//	cluster, err := seafoam.Start(ctx, seafoam.WithLogger(slog.Default()))
func WithLogger(logger *slog.Logger) Option {
	if logger == nil {
		return Option{problem: badArgument("logger", "is nil")}
	}
	return Option{subscribe: func(c *Cluster) (func(), error) { return func() {}, c.SetLogger(logger) }}
}

// SetLogger sets the logger that receives the log lines of this cluster.
//
// Passing nil as the logger sends the lines to the process-wide logger again. If the logger is too
// slow, lines are dropped and counted in Stats.LogLinesLost. [SetLogLevel] sets the minimum level
// of the lines that are logged, for the whole process.
//
// Note: The records have the attributes cluster and node, and the levels of [SetSlog]. A goroutine
// of its own calls the logger. To receive the lines of the start as well, pass [WithLogger] to
// Start. SetLogger fails with ErrBusy if a logger calls it.
//
// Errors: ErrClosed.
func (c *Cluster) SetLogger(logger *slog.Logger) error {
	if inLogger() {
		return errInLogger()
	}
	if logger == nil {
		return c.call(seafoamClusterSetLogger, 0, 0, 0)
	}
	log, err := c.get(seafoamFlatLogOfCluster, pass())
	if err != nil {
		return err
	}
	go readLog(log, func(line logLine) {
		origin := []slog.Attr{slog.String("cluster", line.cluster), slog.String("node", line.node)}
		logger.LogAttrs(context.Background(), slogLevel(line.level), line.text, origin...)
	})
	return nil
}

// readLog passes the lines of a log to a logger, until another logger is set or the cluster has closed.
func readLog(log uintptr, logger func(logLine)) {
	isOver := false
	defer func() {
		if isOver {
			seafoamFlatLogFree.call(log)
		} else { // the logger has ended its goroutine (runtime.Goexit)
			go readLog(log, logger)
		}
	}()
	for {
		var level int32
		var cluster, node, text uintptr
		more := seafoamFlatLogNextOfCluster.callWithMemory(log, uintptr(unsafe.Pointer(&level)),
			uintptr(unsafe.Pointer(&cluster)), uintptr(unsafe.Pointer(&node)), uintptr(unsafe.Pointer(&text)))
		if isOver = !isTrue(more); isOver {
			return
		}
		callLogger(logger, logLine{LogLevel(level), takeText(text), takeText(cluster), takeText(node)})
	}
}

func callLogger(logger func(logLine), line logLine) {
	self := goroutine()
	loggingGoroutines.Store(self, true)
	defer loggingGoroutines.Delete(self)
	defer func() {
		if problem := recover(); problem != nil {
			fmt.Fprintln(os.Stderr, "seafoam: the logger panicked:", problem)
		}
	}()
	logger(line)
}

// inLogger reports whether the current goroutine runs a logger.
func inLogger() bool {
	_, running := loggingGoroutines.Load(goroutine())
	return running
}

// FlushLog waits until all loggers have received every line that was logged before the call, up to
// the timeout. A negative timeout means no limit. If a logger calls FlushLog, it returns at once.
func FlushLog(timeout time.Duration) {
	if load() == nil && !inLogger() {
		seafoamFlushLog.call(uintptr(millis(timeout)))
	}
}

// goroutine returns the name of the current goroutine, which the runtime shows only in stack
// traces. Without it, a logger that replaces itself would wait for itself forever.
func goroutine() string {
	var text [64]byte
	words := bytes.Fields(text[:runtime.Stack(text[:], false)])
	if len(words) < 2 {
		return ""
	}
	return string(words[1])
}

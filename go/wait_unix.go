//go:build unix

package seafoam

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"
	"unsafe"
)

// newPoller is a variable for the tests of other systems' way to wait.
var newPoller = pollerOf

// poller waits for events with the poller of the Go runtime, which watches a duplicate of the stream's
// file descriptor.
type poller struct {
	file *os.File
	conn syscall.RawConn
}

// pollerOf watches the descriptor that a C function returns for a handle.
func pollerOf(descriptor *function, raw uintptr) (waiter, error) {
	var original int32
	if err := descriptor.try(raw, uintptr(unsafe.Pointer(&original))); err != nil {
		return nil, err
	}
	syscall.ForkLock.RLock() // so that no child process inherits the duplicate
	number, err := syscall.Dup(int(original))
	if err == nil {
		syscall.CloseOnExec(number)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, &Error{Code: ErrInternal, Message: "no file descriptor for the stream: " + err.Error()}
	}
	file := os.NewFile(uintptr(number), "seafoam-events")
	conn, err := file.SyscallConn()
	if err == nil {
		err = file.SetReadDeadline(time.Time{}) // fails if the poller does not watch the file
	}
	if err != nil {
		_ = file.Close()
		return nil, &Error{Code: ErrInternal, Message: "the stream cannot be polled: " + err.Error()}
	}
	return &poller{file, conn}, nil
}

func (p *poller) wait(ctx context.Context, pull func() bool) error {
	if ctx.Done() != nil {
		fired := make(chan struct{})
		stop := context.AfterFunc(ctx, func() {
			defer close(fired)
			_ = p.file.SetReadDeadline(time.Unix(1, 0)) // fails if the file is closed: then no reader waits
		})
		defer func() {
			if !stop() {
				<-fired // otherwise it could end the wait of the next reader
				_ = p.file.SetReadDeadline(time.Time{})
			}
		}()
	}
	err := p.conn.Read(func(uintptr) bool { return pull() })
	if errors.Is(err, os.ErrDeadlineExceeded) && ctx.Err() != nil {
		return contextError(ctx, "next")
	}
	if err != nil {
		return &Error{Code: ErrInternal, Message: "waiting for events failed: " + err.Error()}
	}
	return nil
}

func (p *poller) close() { _ = p.file.Close() }

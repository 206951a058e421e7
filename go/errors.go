package seafoam

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// Error is the error of every call of this package, except when a context was cancelled: the call
// then returns the context's error.
//
// Compare codes with errors.Is: errors.Is(err, seafoam.ErrUnknownNode).
type Error struct {
	// Code is the kind of failure.
	Code ErrorCode
	// Message is a sentence that says what happened, to what, and what is accepted instead.
	Message string
	// IsMemberGone reports that an ErrTimeout came early, because the member has died, has left, is
	// unreachable or has lost the request. It may have handled the message nevertheless.
	IsMemberGone bool
	// ApplicationCode is the code with which the handler of a request has rejected it, or 0.
	ApplicationCode int32
	// The context's error if its deadline ended the call.
	cause error
}

// ApplicationError returns the error with which the handler of a request gives its caller a code other
// than 0. The caller gets ErrNotAvailable with that ApplicationCode. Nothing is logged or counted.
func ApplicationError(code int32, message string) error {
	return &Error{Code: ErrNotAvailable, Message: message, ApplicationCode: code}
}

// Error returns the message and the name of the code.
func (e *Error) Error() string {
	return "seafoam: " + e.Message + " (" + e.Code.String() + ")"
}

// Unwrap returns the code, and the context's error if its deadline ended the call.
func (e *Error) Unwrap() []error {
	if e.cause != nil {
		return []error{e.Code, e.cause}
	}
	return []error{e.Code}
}

// ErrNotFound is the error of Node, Leader, Lease and Owner if there is none, and of a [Map] for a
// missing entry. It is no code of an *Error.
var ErrNotFound = errors.New("not_found")

// orNotFound returns the error of a call that returns a pointer: its own, or ErrNotFound if it found
// nothing.
func orNotFound[T any](found *T, err error, nothing string) (*T, error) {
	if found != nil || err != nil {
		return found, err
	}
	return nil, fmt.Errorf("seafoam: %s (%w)", nothing, ErrNotFound)
}

// Error returns the name of the code. It makes a code usable as the target of errors.Is.
func (c ErrorCode) Error() string { return c.String() }

// toError converts the result of a C call to an error, and frees the C error object.
func toError(code, failure uintptr) error {
	if int32(code) == 0 {
		return nil
	}
	defer seafoamErrorFree.call(failure)
	return &Error{
		Code:            ErrorCode(int32(code)),
		Message:         readText(seafoamErrorMessage.call(failure)),
		IsMemberGone:    isTrue(seafoamErrorIsMemberGone.call(failure)),
		ApplicationCode: int32(seafoamErrorApplicationCode.call(failure)),
	}
}

func errClosed() error {
	return &Error{Code: ErrClosed, Message: "the handle is closed"}
}

func badArgument(name, what string) error {
	return &Error{Code: ErrInvalidConfig, Message: "argument " + name + " " + what}
}

// contextError returns the error of a call that the caller's context has ended.
func contextError(ctx context.Context, call string) error {
	err := ctx.Err()
	if errors.Is(err, context.DeadlineExceeded) {
		message := call + ": the deadline of the context passed"
		return &Error{Code: ErrTimeout, Message: message, cause: err}
	}
	return fmt.Errorf("seafoam: %s: %w", call, err)
}

// checkText rejects a text with a NUL byte, because C would silently cut the text there.
func checkText(name, text string) error {
	if place := strings.IndexByte(text, 0); place >= 0 {
		return badArgument(name, fmt.Sprintf("has a NUL byte at %d", place))
	}
	return nil
}

package seafoam

import (
	"cmp"
	"sync/atomic"
)

// handle is an object of the C library. It counts its users, so that no call uses it after it was freed.
type handle struct {
	raw     uintptr
	users   atomic.Int64
	dropped atomic.Bool
	// It must not refer to the owner of the handle, whose finalizer would never run.
	destroy func(raw uintptr)
}

// own takes over a C object, with the owner as its first user.
func (h *handle) own(raw uintptr, destroy func(raw uintptr)) {
	h.raw, h.destroy = raw, destroy
	h.users.Store(1)
}

// acquire adds a user. It returns false if the object was already freed.
func (h *handle) acquire() bool {
	for {
		count := h.users.Load()
		if count == 0 {
			return false
		}
		if h.users.CompareAndSwap(count, count+1) {
			return true
		}
	}
}

// release removes a user. The last one frees the object.
func (h *handle) release() {
	if h.users.Add(-1) == 0 {
		h.destroy(h.raw)
	}
}

// drop removes the owner's reference, once.
func (h *handle) drop() {
	if h.dropped.CompareAndSwap(false, true) {
		h.release()
	}
}

// call calls a C function that can fail. It adds the first argument, the object, which cannot be freed
// during the call, and the last one, which receives the error.
//
//go:uintptrescapes
func (h *handle) call(f *function, arguments ...uintptr) error {
	return h.callWith(f, pass().word(arguments...))
}

// callWithText is call for a function whose argument after the object is a text. The name of the
// argument is for the error if the text contains a NUL byte.
//
//go:uintptrescapes
func (h *handle) callWithText(f *function, name, text string, arguments ...uintptr) error {
	return h.callWith(f, pass().text(name, text).word(arguments...))
}

// callWith is call for any arguments, which must not be used afterwards.
func (h *handle) callWith(f *function, a *arguments) error {
	if !h.acquire() {
		return cmp.Or(a.problem, errClosed())
	}
	defer h.release()
	return a.call(f, h.raw)
}

// get calls a C function that stores one result, which is 0 after an error.
func (h *handle) get(f *function, a *arguments) (uintptr, error) {
	if !h.acquire() {
		return 0, cmp.Or(a.problem, errClosed())
	}
	defer h.release()
	return a.get(f, h.raw)
}

// getTwo is get for a function that stores two results.
func (h *handle) getTwo(f *function, a *arguments) (first, second uintptr, err error) {
	if !h.acquire() {
		return 0, 0, cmp.Or(a.problem, errClosed())
	}
	defer h.release()
	return a.getTwo(f, h.raw)
}

// callWithResults is callWith for a function whose last arguments are the places for its results.
//
//go:uintptrescapes
func (h *handle) callWithResults(f *function, a *arguments, places ...uintptr) error {
	return h.callWith(f, a.word(places...))
}

// is calls a C function that answers a question about the object. It returns ifFreed if that was freed.
func (h *handle) is(f *function, ifFreed bool) bool {
	if !h.acquire() {
		return ifFreed
	}
	defer h.release()
	return isTrue(f.call(h.raw))
}

// number calls a C function that returns a number about the object. It returns 0 if that was freed.
func (h *handle) number(f *function) uintptr {
	if !h.acquire() {
		return 0
	}
	defer h.release()
	return f.call(h.raw)
}

package seafoam

import (
	"context"
	"fmt"
	"sync/atomic"
	"unsafe"
)

// Invalidator removes entries from a cache of which each process has its own copy. Invalidators with the same
// name work together, in all languages. It can be used from several goroutines.
type Invalidator struct {
	handle
	name    string
	evict   func(key string)
	clear   func()
	version atomic.Uint64
	ended   atomic.Bool
}

// NewInvalidator joins the processes that have a cache with this name, of up to 58 letters, digits and "._:/@-".
//
// evict removes an entry from the cache of this process, and clear all of them. They run on a goroutine of the
// invalidator, and on those that invalidate. clear is also called whenever entries may be stale: after this
// process has missed messages or was cut off, when a process that has made invalidations dies, after a panic of
// evict, and when the invalidator or the cluster closes.
//
// Errors: ErrInvalidConfig for a name that is not accepted, or a nil function; ErrBusy if this node is in too many
// groups; ErrClosed.
func NewInvalidator(cluster *Cluster, name string, evict func(key string), clear func()) (*Invalidator, error) {
	if evict == nil || clear == nil {
		return nil, badArgument("evict or clear", "is nil")
	}
	raw, err := cluster.get(seafoamFlatCacheOpen, pass().text("name", name))
	if err != nil {
		return nil, err
	}
	i := &Invalidator{name: name, evict: evict, clear: clear}
	i.own(raw, func(raw uintptr) { seafoamFlatCacheFree.call(raw) })
	go i.serve()
	return i, nil
}

// Invalidate removes an entry in this process immediately, and then in the others.
//
// It waits until the others are found and have received the message, or are too slow: at most 1 s, or until 4 s
// after the node's start. The message is sent even if the context is done, and processes that are found later
// get it too.
//
// Errors: ErrInvalidConfig if the key is not UTF-8; ErrBusy if the message cannot be confirmed because too many
// are queued; ErrClosed.
func (i *Invalidator) Invalidate(ctx context.Context, key string) error {
	return i.invalidate(ctx, key, true)
}

// InvalidateAll empties the cache in all processes. Otherwise it works like Invalidate.
func (i *Invalidator) InvalidateAll(ctx context.Context) error { return i.invalidate(ctx, "", false) }

// Version returns a number that changes before each call of evict or clear. A value can be stale if the number
// changed while it was loaded, so compare it under the cache's lock before you store the value. Once no more
// invalidations arrive, it changes at each call.
func (i *Invalidator) Version() uint64 {
	if i.ended.Load() {
		return i.version.Add(1)
	}
	return i.version.Load()
}

// Close ends the invalidator, without waiting for its last call of clear. It is safe to call it again.
func (i *Invalidator) Close() { i.drop() }

func (i *Invalidator) invalidate(ctx context.Context, key string, hasKey bool) error {
	i.apply(key, hasKey)
	if err := i.callWith(seafoamFlatCacheSend, pass().word(truth(hasKey)).key(key)); err != nil {
		return err
	}
	return wait(ctx, "invalidate", func(call uintptr) error { return i.call(seafoamFlatCacheFlushAsync, call) })
}

func (i *Invalidator) serve() {
	for i.receive() == nil {
	}
	i.ended.Store(true)
	i.Close()
	i.apply("", false)
}

// receive applies the next invalidation, or waits for one.
func (i *Invalidator) receive() error {
	var found, hasKey bool
	if err := i.call(seafoamFlatCacheTake, uintptr(unsafe.Pointer(&found)), uintptr(unsafe.Pointer(&hasKey))); err != nil {
		return err
	}
	if !found {
		start := func(call uintptr) error { return i.call(seafoamFlatCacheReadableAsync, call) }
		return wait(context.Background(), "invalidations", start)
	}
	if !i.acquire() {
		return errClosed()
	}
	key := string(lentBytes(seafoamFlatCacheKey, i.raw))
	i.release()
	i.apply(key, hasKey)
	return nil
}

func (i *Invalidator) apply(key string, hasKey bool) {
	defer func() {
		if problem := recover(); problem != nil {
			_ = Log(LevelError, fmt.Sprintf("cache %s: an invalidation failed: %v", i.name, problem))
			if hasKey {
				i.apply("", false)
			}
		}
	}()
	i.version.Add(1)
	if hasKey {
		i.evict(key)
	} else {
		i.clear()
	}
}

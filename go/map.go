package seafoam

import (
	"cmp"
	"context"
	"iter"
	"math"
	"runtime"
	"time"
	"unsafe"
)

// anyVersion is SEAFOAM_ANY_VERSION.
const anyVersion = ^uintptr(0)

// MapOptions are the options of a shared map. The zero value has the defaults.
type MapOptions struct {
	// MaxBytes is the capacity: 4 KiB to 16 GiB. The default is 64 MiB.
	MaxBytes uint64
	// Evict makes a full map remove entries instead of rejecting writes.
	Evict bool
	// NoCopy keeps the entries out of this process, which then cannot use Peek, Entries and Watch.
	NoCopy bool
	// Lease is 1 s to 1 h, by default 90 s. The map works for 4/5 of it without the arbiter or the voters.
	Lease time.Duration
	// Timeout limits each read and write, even if its context lasts longer: 1 ms to 60 s. The default is 10 s.
	Timeout time.Duration
}

// Map is a map from text to bytes in the memory of the members, for caches, rate limits and one-time tokens.
// Get and all writes are linearizable. Any goroutine can use it, and it needs no closing.
type Map struct {
	raw  uintptr
	name string
}

// Map opens a map that all members share.
//
// The name has 1 to 64 characters, which can be letters, digits and "._:/@-". A node can open up to
// 64 maps, and can open the same map more than once. A map stays open until the cluster closes.
//
// Errors: ErrInvalidConfig for a name or option that is not accepted, or if cluster_name is
// required; ErrConflict if this node has already opened the map with different options (only the
// timeout may differ); ErrNotValid if no store or voters can decide; ErrNotAvailable if
// peers_enabled is false; ErrBusy if too many maps are open; ErrClosed.
func (c *Cluster) Map(name string, options MapOptions) (*Map, error) {
	if err := cmp.Or(notNegative("Lease", options.Lease), notNegative("Timeout", options.Timeout)); err != nil {
		return nil, err
	}
	raw, err := c.get(seafoamClusterMap, pass().text("name", name).word(uintptr(options.MaxBytes),
		truth(options.Evict), truth(!options.NoCopy), uintptr(millis(options.Lease)), uintptr(millis(options.Timeout))))
	if err != nil {
		return nil, err
	}
	opened := &Map{raw, name}
	runtime.AddCleanup(opened, func(raw uintptr) { seafoamMapFree.call(raw) }, raw)
	return opened, nil
}

// Maps returns the maps that this node has opened, sorted by name.
//
// Errors: ErrClosed.
func (c *Cluster) Maps() ([]MapInfo, error) {
	list, err := c.get(seafoamClusterMaps, pass())
	if err != nil {
		return nil, err
	}
	return takeMapInfos(list), nil
}

// Name returns the name of the map.
func (m *Map) Name() string { return m.name }

// call calls a C function that can fail, with the map, the arguments and the place for its result.
//
//go:uintptrescapes
func (m *Map) call(f *function, a *arguments, result uintptr) error {
	defer runtime.KeepAlive(m)
	return a.word(result).call(f, m.raw)
}

// Ready waits until the map accepts calls, and this process has its copy.
//
// A new replica should not report that it is ready until this call has returned, because the
// replica that it replaces may have the only copy of the map.
//
// Errors: ErrTimeout, whose message gives the reason why the map is not ready; ErrClosed, the
// context's error.
func (m *Map) Ready(ctx context.Context) error {
	return wait(ctx, "ready", func(call uintptr) error {
		return m.call(seafoamMapReadyAsync, pass().word(timeoutOf(ctx, forever)), call)
	})
}

// Get returns the entry of a key.
//
// The result reflects each write that has completed before the call, in any process.
//
// Errors: ErrInvalidConfig unless the key has 1 to 1024 bytes and no NUL; ErrTimeout if the call
// does not complete within the map's timeout; ErrNotAvailable, immediately, if the map has been
// unavailable for longer than that timeout and than 5 s; ErrBusy if too many calls are waiting;
// ErrNotFound if the key has no entry; ErrClosed, the context's error.
func (m *Map) Get(ctx context.Context, key string) (MapEntry, error) {
	return awaitWithGrace(ctx, "get", 0, func(call uintptr) error {
		return m.call(seafoamMapGetAsync, pass().text("key", key), call)
	}, finishEntry)
}

// Set writes an entry of up to 1 MiB, and returns its version.
//
// The entry expires after ttl.
//
// Note: A ttl of 0 stands for no expiry. [Map.SetIf] has a condition.
//
// Errors: the same as [Map.Get]; ErrPayloadTooLarge for a value of more than 1 MiB;
// ErrInvalidConfig unless ttl is between 1 ms and 3650 days; ErrBusy if the map is full. After a
// timeout, a cancellation or a shutdown, the write may have happened.
func (m *Map) Set(ctx context.Context, key string, value []byte, ttl time.Duration) (uint64, error) {
	return m.set(ctx, key, value, ttl, anyVersion)
}

// SetIf is like [Map.Set], but writes only if the entry has the version ifVersion, where 0 stands for no entry.
func (m *Map) SetIf(
	ctx context.Context, key string, value []byte, ttl time.Duration, ifVersion uint64,
) (version uint64, written bool, err error) {
	version, err = m.set(ctx, key, value, ttl, conditionOf(ifVersion))
	return version, version != 0, err
}

// conditionOf converts a version for C. The result is never anyVersion.
func conditionOf(version uint64) uintptr { return uintptr(min(version, math.MaxInt64)) }

func (m *Map) set(ctx context.Context, key string, value []byte, ttl time.Duration, condition uintptr) (uint64, error) {
	if err := notNegative("ttl", ttl); err != nil {
		return 0, err
	}
	return awaitWithGrace(ctx, "set", 0, func(call uintptr) error {
		return m.call(seafoamMapSetAsync, pass().text("key", key).bytes(value).word(uintptr(millis(ttl)), condition), call)
	}, finishVersion)
}

// Delete removes an entry and returns it, to one caller only.
//
// Note: The error is ErrNotFound if nothing was removed.
//
// Errors: the same as [Map.Get]. After a timeout, a cancellation or a shutdown, the entry may have
// been removed.
func (m *Map) Delete(ctx context.Context, key string) (MapEntry, error) {
	return m.remove(ctx, key, anyVersion)
}

// DeleteIf is like [Map.Delete], but removes the entry only if it has the version ifVersion.
func (m *Map) DeleteIf(ctx context.Context, key string, ifVersion uint64) (MapEntry, error) {
	return m.remove(ctx, key, conditionOf(ifVersion))
}

func (m *Map) remove(ctx context.Context, key string, condition uintptr) (MapEntry, error) {
	return awaitWithGrace(ctx, "delete", 0, func(call uintptr) error {
		return m.call(seafoamMapDeleteAsync, pass().text("key", key).word(condition), call)
	}, finishEntry)
}

// Add adds to a counter, and returns the sum.
//
// A counter is an entry whose value is a signed 64-bit integer, written in decimal digits. If the
// key has no entry, the counter starts at 0. ttl applies only if the call creates the counter.
//
// Note: A ttl of 0 stands for no expiry.
//
// Errors: the same as [Map.Set]; ErrConflict if the existing value or the sum is not a signed
// 64-bit integer.
func (m *Map) Add(ctx context.Context, key string, amount int64, ttl time.Duration) (MapCounter, error) {
	if err := notNegative("ttl", ttl); err != nil {
		return MapCounter{}, err
	}
	return awaitWithGrace(ctx, "add", 0, func(call uintptr) error {
		return m.call(seafoamMapAddAsync, pass().text("key", key).word(uintptr(amount), uintptr(millis(ttl))), call)
	}, finishCounter)
}

// Touch changes only the expiry of an entry, and returns its new version.
//
// The entry now expires after ttl. Without ttl, it never expires.
//
// The result is 0, without an error, if the key has no entry.
//
// Note: A ttl of 0 stands for no expiry.
//
// Errors: the same as [Map.Get]; ErrInvalidConfig unless ttl is between 1 ms and 3650 days. After a
// timeout, a cancellation or a shutdown, the expiry may have been changed.
func (m *Map) Touch(ctx context.Context, key string, ttl time.Duration) (uint64, error) {
	if err := notNegative("ttl", ttl); err != nil {
		return 0, err
	}
	version, err := awaitWithGrace(ctx, "touch", 0, func(call uintptr) error {
		return m.call(seafoamMapTouchAsync, pass().text("key", key).word(uintptr(millis(ttl))), call)
	}, finishVersion)
	if err == nil && version == 0 {
		err = errNoEntry
	}
	return version, err
}

// Scan returns the entries whose keys begin with a prefix, sorted by key.
//
// The result reflects each write that has completed before the call, in any process. A long result
// is not an atomic snapshot: it can include writes that happen during the call.
//
// Errors: the same as [Map.Get]; ErrNotAvailable if this process keeps no copy of the map.
func (m *Map) Scan(ctx context.Context, prefix string) ([]MapEntry, error) {
	return awaitWithGrace(ctx, "scan", 0, func(call uintptr) error {
		return m.call(seafoamMapScanAsync, pass().text("prefix", prefix), call)
	}, finishHandle(seafoamCallFinishEntries, takeEntries))
}

// Peek returns the entry of a key from this process's copy.
//
// The copy is usually some milliseconds behind the writes of other processes. While this process
// cannot reach the others, the copy stays out of date.
//
// Errors: ErrInvalidConfig for a key that is not accepted; ErrNotAvailable if this process keeps no
// copy of the map, or has not loaded its copy yet; ErrNotFound if the key has no entry; ErrClosed.
func (m *Map) Peek(key string) (MapEntry, error) {
	var entry uintptr
	err := m.call(seafoamMapPeek, pass().text("key", key), uintptr(unsafe.Pointer(&entry)))
	return takeEntry(entry, err)
}

// Entries returns the entries of this process's copy whose keys begin with a prefix.
//
// The entries are sorted by key. A long result is not an atomic snapshot: it can include writes
// that happen during the call.
//
// Note: An empty list is no error.
//
// Errors: the same as [Map.Peek].
func (m *Map) Entries(prefix string) ([]MapEntry, error) {
	var list uintptr
	if err := m.call(seafoamMapEntries, pass().text("prefix", prefix), uintptr(unsafe.Pointer(&list))); err != nil {
		return nil, err
	}
	return takeEntries(list), nil
}

// Watch reports the entries whose keys begin with a prefix, and then each change, in order.
//
// The watch begins when the application first reads from it. While the application does not read,
// the watch keeps at most 1024 events. If the watch falls too far behind, it starts over and
// reports the existing entries again. Reading fails with ErrNotAvailable if this process keeps no
// copy of the map.
//
// Note: The iterator ends after its first error, which includes the end of ctx. Each loop is a new watch.
//
// Errors: ErrClosed.
func (m *Map) Watch(ctx context.Context, prefix string) iter.Seq2[MapEvent, error] {
	return func(yield func(MapEvent, error) bool) {
		var cursor []byte
		start := func(call uintptr) error {
			return m.call(seafoamMapChangesAsync, pass().text("prefix", prefix).bytes(cursor), call)
		}
		for {
			changes, err := awaitWithGrace(ctx, "watch", 0, start, finishHandle(seafoamCallFinishChanges, takeChanges))
			if err != nil {
				yield(MapEvent{}, err)
				return
			}
			for _, event := range changes.events {
				if !yield(event, nil) {
					return
				}
			}
			cursor = changes.cursor
		}
	}
}

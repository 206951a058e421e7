package seafoam

import (
	"cmp"
	"fmt"
	"time"
	"unsafe"
)

// errNoEntry does not name the key, which can be a secret.
var errNoEntry = fmt.Errorf("seafoam: the map has no such entry (%w)", ErrNotFound)

// MapEntry is an entry of a [Map].
type MapEntry struct {
	// Key is the key.
	Key string
	// Value belongs to the caller.
	Value []byte
	// Version is above 0, below 2^53, and higher than that of each earlier write to the map.
	Version uint64
	// TTL is the time until the entry expires, or 0 if it never does.
	TTL time.Duration
}

// MapCounter is the result of [Map.Add].
type MapCounter struct {
	// Value is the sum.
	Value int64
	// Version is the version of the entry.
	Version uint64
	// TTL is the time until the entry expires, or 0 if it never does.
	TTL time.Duration
}

// MapEvent is an event of [Map.Watch].
type MapEvent struct {
	// Kind is what has happened.
	Kind MapEventKind
	// Entry is the zero value unless the kind is MapSet or MapRemoved.
	Entry MapEntry
}

// MapInfo is what a node knows about a map that it has opened.
type MapInfo struct {
	// Name is the name of the map.
	Name string
	// Entries is the number of entries.
	Entries uint64
	// Bytes is what the entries count against MaxBytes, the capacity that the primary enforces.
	Bytes, MaxBytes uint64
	// Copies are the members that have every acknowledged write: the primary, and then its backups.
	Copies []string
	// HasCopy reports whether this node has a complete copy, listed or not.
	HasCopy bool
	// Resets is how often this node has seen the map start empty because all copies were lost.
	Resets uint64
	// Problem says why calls do not complete. It is empty if they do.
	Problem string
}

type mapChanges struct {
	events []MapEvent
	cursor []byte
}

// lentBytes copies the bytes that a C function lends from an object.
func lentBytes(f *function, object uintptr) []byte {
	var length uintptr
	address := f.callWithMemory(object, uintptr(unsafe.Pointer(&length)))
	return readBytes(address, length)
}

func readEntry(entry uintptr) MapEntry {
	if entry == 0 {
		return MapEntry{}
	}
	return MapEntry{
		Key:     readText(seafoamEntryKey.call(entry)),
		Value:   lentBytes(seafoamEntryValue, entry),
		Version: uint64(seafoamEntryVersion.call(entry)),
		TTL:     time.Duration(seafoamEntryTTLMillis.call(entry)) * time.Millisecond,
	}
}

func takeEntry(entry uintptr, err error) (MapEntry, error) {
	if entry == 0 {
		return MapEntry{}, cmp.Or(err, errNoEntry)
	}
	defer seafoamEntryFree.call(entry)
	return readEntry(entry), nil
}

func finishEntry(call uintptr) (MapEntry, error) {
	var entry uintptr
	err := seafoamCallFinishEntry.try(call, uintptr(unsafe.Pointer(&entry)))
	return takeEntry(entry, err)
}

func finishVersion(call uintptr) (version uint64, err error) {
	err = seafoamCallFinishVersion.try(call, uintptr(unsafe.Pointer(&version)))
	return version, err
}

func finishCounter(call uintptr) (MapCounter, error) {
	var counter MapCounter
	var ttlMillis uint64
	err := seafoamCallFinishCounter.try(call, uintptr(unsafe.Pointer(&counter.Value)),
		uintptr(unsafe.Pointer(&counter.Version)), uintptr(unsafe.Pointer(&ttlMillis)))
	if err != nil {
		return MapCounter{}, err
	}
	counter.TTL = time.Duration(ttlMillis) * time.Millisecond
	return counter, nil
}

func takeEntries(list uintptr) []MapEntry {
	defer seafoamEntriesFree.call(list)
	return readList(list, seafoamEntriesLength, func(index uintptr) MapEntry {
		return readEntry(seafoamEntriesGet.call(list, index))
	})
}

func takeChanges(changes uintptr) mapChanges {
	defer seafoamChangesFree.call(changes)
	events := readList(changes, seafoamChangesLength, func(index uintptr) MapEvent {
		return MapEvent{
			Kind:  MapEventKind(int32(seafoamChangesKind.call(changes, index))),
			Entry: readEntry(seafoamChangesEntry.call(changes, index)),
		}
	})
	return mapChanges{events, lentBytes(seafoamChangesCursor, changes)}
}

func takeMapInfos(list uintptr) []MapInfo {
	defer seafoamMapsFree.call(list)
	return readList(list, seafoamMapsLength, func(index uintptr) MapInfo {
		copies := make([]string, seafoamMapsCopiesLength.call(list, index))
		for place := range uintptr(len(copies)) {
			copies[place] = readText(seafoamMapsCopy.call(list, index, place))
		}
		return MapInfo{
			Name:     readText(seafoamMapsName.call(list, index)),
			Entries:  uint64(seafoamMapsEntries.call(list, index)),
			Bytes:    uint64(seafoamMapsBytes.call(list, index)),
			MaxBytes: uint64(seafoamMapsMaxBytes.call(list, index)),
			Copies:   copies,
			HasCopy:  isTrue(seafoamMapsHasCopy.call(list, index)),
			Resets:   uint64(seafoamMapsResets.call(list, index)),
			Problem:  readText(seafoamMapsProblem.call(list, index)),
		}
	})
}

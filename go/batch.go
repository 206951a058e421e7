package seafoam

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"
)

const (
	// batchEvents is the maximum number of events that one C call returns. A larger batch would not
	// reduce the cost of an event, and an event that the program keeps would keep more memory alive.
	batchEvents = 256
	// batchBytes is the initial size of a buffer. Any single event fits, except work with many keys.
	batchBytes = flatAnyEventBytes
	// batchBytesMost is the maximum size of a buffer, in case an event does not fit in batchBytes.
	batchBytesMost = 128 << 20
	// isLent marks an event whose bytes are the address and the length of its payload: IS_LENT in
	// ffi-c/src/flat_loan.rs.
	isLent = -1
)

// buffers contains the memory that C writes batches to. A buffer is in use only while a batch is
// read, so waiting subscriptions need none.
var buffers = sync.Pool{New: func() any { return &flatBuffer{bytes: make([]byte, batchBytes)} }}

type flatBuffer struct {
	bytes []byte
	// The nodes of the batch, by index.
	nodes []*Node
	// The memory that C writes to during a pull. Local variables would each need an allocation.
	target        []byte
	loan, failure uintptr
}

// batch contains the events of one C call. Readers take its events one by one, without a lock.
type batch struct {
	// Contains all events if they are all broadcasts, which is common under load. Otherwise events
	// contains them.
	broadcasts []BroadcastEvent
	events     []Event
	next       atomic.Int64
}

// take returns the next event, or nil if there is none left.
func (b *batch) take() Event {
	if b == nil {
		return nil
	}
	index := b.next.Add(1) - 1
	if b.events == nil {
		if index >= int64(len(b.broadcasts)) {
			return nil
		}
		return &b.broadcasts[index]
	}
	if index >= int64(len(b.events)) {
		return nil
	}
	return b.events[index]
}

// pull returns the events that wait in a stream, or nil if there are none. It never blocks. It
// reuses like for equal nodes, and then sets it to the last node of the batch.
func pull(raw uintptr, like **Node) (*batch, error) {
	buffer, _ := buffers.Get().(*flatBuffer)
	defer buffers.Put(buffer)
	into := buffer.bytes
	for {
		// The buffer is on the heap, and refers to the memory until the call has returned.
		buffer.target, buffer.loan, buffer.failure = into, 0, 0
		code := seafoamFlatBorrowEvents.call(raw, 0, batchEvents, uintptr(unsafe.Pointer(unsafe.SliceData(into))),
			uintptr(len(into)), uintptr(unsafe.Pointer(&buffer.loan)), uintptr(unsafe.Pointer(&buffer.failure)))
		buffer.target = nil
		if ErrorCode(int32(code)) == ErrTimeout {
			return nil, nil
		}
		if ErrorCode(int32(code)) == ErrInvalidConfig && len(into) < batchBytesMost {
			seafoamErrorFree.call(buffer.failure) // a work event with many keys
			into = make([]byte, 2*len(into))
			continue
		}
		if err := toError(code, buffer.failure); err != nil {
			return nil, err
		}
		decoded, err := decode(into, buffer, like)
		if buffer.loan != 0 {
			seafoamFlatLoanFree.call(buffer.loan)
		}
		return decoded, err
	}
}

// flat is a batch in the layout of seafoam_flat_batch in seafoam.h.
type flat struct {
	head *flatBatch
	all  []byte
	// A permanent copy of the events' texts and short payloads.
	kept []byte
}

func (f *flat) event(index uint32) *flatEvent {
	return (*flatEvent)(unsafe.Pointer(&f.all[f.head.eventsAt+index*f.head.eventSize]))
}

func (f *flat) node(index uint32) *flatNode {
	return (*flatNode)(unsafe.Pointer(&f.all[f.head.nodesAt+index*f.head.nodeSize]))
}

// payload returns a copy of a long payload, which the library has lent, or a part of kept. Its
// capacity is limited, so appending to it does not overwrite the bytes after it.
func (f *flat) payload(record *flatEvent) []byte {
	bytes := f.kept[record.bytes.at-f.head.bytes.at:][:record.bytes.length]
	if record.previous == isLent {
		bytes = readBytes(uintptr(binary.NativeEndian.Uint64(bytes)), uintptr(binary.NativeEndian.Uint64(bytes[8:])))
	}
	return bytes[:len(bytes):len(bytes)]
}

// text returns a part of kept as a string.
func (f *flat) text(bytes flatBytes) string {
	if bytes.length == 0 {
		return ""
	}
	return unsafe.String(&f.kept[bytes.at-f.head.bytes.at], int(bytes.length))
}

// lines splits a text at line feeds. It returns an empty slice for an empty text.
func (f *flat) lines(bytes flatBytes) []string {
	if bytes.length == 0 {
		return []string{}
	}
	return strings.Split(f.text(bytes), "\n")
}

// headers returns the headers of an event, or nil. NUL follows each name and each value.
func (f *flat) headers(record *flatEvent) map[string]string {
	if record.headers.length == 0 {
		return nil
	}
	headers := map[string]string{}
	for rest := f.text(record.headers); rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, "\x00")
		headers[name], rest, _ = strings.Cut(rest, "\x00")
	}
	return headers
}

// lent returns a text that is valid only until the next pull.
func (f *flat) lent(bytes flatBytes) string {
	if bytes.length == 0 {
		return ""
	}
	return unsafe.String(&f.all[bytes.at], int(bytes.length))
}

// decode converts a batch to events, with few allocations for the whole batch.
func decode(all []byte, buffer *flatBuffer, like **Node) (*batch, error) {
	head := (*flatBatch)(unsafe.Pointer(&all[0]))
	if head.version != flatVersion {
		what := fmt.Sprintf("the library lays batches out in version %d, not %d", head.version, flatVersion)
		return nil, &Error{Code: ErrInternal, Message: what}
	}
	bytes := all[head.bytes.at : head.bytes.at+head.bytes.length]
	read := flat{head, all, append([]byte{}, bytes...)}
	nodes := buffer.nodes[:0]
	for index := range head.nodes {
		*like = read.nodeLike(read.node(index), *like)
		nodes = append(nodes, *like)
	}
	var broadcasts, statuses, messages, subjectMessages, answers int
	for index := range head.events {
		switch EventKind(read.event(index).kind) {
		case KindBroadcast:
			broadcasts++
		case KindStatus:
			statuses++
		case KindMessage:
			messages++
		case KindSubjectMessage:
			subjectMessages++
		case KindAnswer:
			answers++
		}
	}
	made := slabs{
		make([]BroadcastEvent, 0, broadcasts), make([]StatusEvent, 0, statuses),
		make([]MessageEvent, 0, messages), make([]SubjectMessageEvent, 0, subjectMessages),
		make([]AnswerEvent, 0, answers),
	}
	result := &batch{}
	if broadcasts < int(head.events) {
		result.events = make([]Event, 0, head.events)
	}
	for index := range head.events {
		record := read.event(index)
		var node *Node
		if record.node < head.nodes {
			node = nodes[record.node]
		}
		if result.events == nil {
			made.broadcast(&read, record, node)
		} else if event := made.event(&read, record, node); event != nil {
			result.events = append(result.events, event)
		}
	}
	result.broadcasts = made.broadcasts
	clear(nodes) // so that the pool keeps no nodes alive
	buffer.nodes = nodes[:0]
	return result, nil
}

// slabs contains events of the frequent kinds, so that all events of a kind need one allocation.
type slabs struct {
	broadcasts      []BroadcastEvent
	statuses        []StatusEvent
	messages        []MessageEvent
	subjectMessages []SubjectMessageEvent
	answers         []AnswerEvent
}

// place appends an event to a slab, and returns its address.
func place[E any](slab *[]E, event E) *E {
	*slab = append(*slab, event)
	return &(*slab)[len(*slab)-1]
}

func (s *slabs) broadcast(read *flat, record *flatEvent, origin *Node) *BroadcastEvent {
	event := BroadcastEvent{Origin: origin, Index: uint32(record.number), Bytes: read.payload(record)}
	if record.text.length > 0 {
		label := read.text(record.text)
		event.label = &label
	}
	return place(&s.broadcasts, event)
}

// nodeLike converts a record to a node. It returns like if the node is equal, and otherwise reuses
// its strings, because events often refer to the same member.
func (f *flat) nodeLike(record *flatNode, like *Node) *Node {
	node := Node{
		Name:            shared(f.lent(record.name), like.Name),
		Address:         shared(f.lent(record.address), like.Address),
		Port:            record.port,
		Status:          NodeStatus(record.status),
		Rank:            NodeRank(record.rank),
		IsLighthouse:    record.isLighthouse != 0,
		Datacenter:      record.datacenter,
		Generation:      record.generation,
		Incarnation:     record.incarnation,
		PingMillis:      record.pingMillis,
		AgeMillis:       record.ageMillis,
		TimestampMillis: record.timestampMillis,
		EmitCounter:     record.emitCounter,
	}
	node.StatusSource = shared(f.lent(record.statusSource), like.StatusSource, node.Name)
	switch record.ipLength {
	case 4:
		node.IP = netip.AddrFrom4([4]byte(record.ip[:4]))
	case 16:
		node.IP = netip.AddrFrom16(record.ip)
	}
	if record.tags.length > 0 {
		node.Tags = readTags(f.all[record.tags.at : record.tags.at+record.tags.length])
	}
	// The metadata follows the tags, and reservedEnd contains its length.
	meta := record.tags.at + record.tags.length
	metaEnd := meta + binary.NativeEndian.Uint32(record.reservedEnd[:])
	if metaEnd > meta {
		node.Meta = bytes.Clone(f.all[meta:metaEnd])
	}
	// The identity follows the metadata, and reserved contains its length.
	if record.reserved > 0 {
		identity := flatBytes{at: metaEnd, length: uint32(record.reserved)}
		node.TLSIdentity = shared(f.lent(identity), like.TLSIdentity)
	}
	plain := node.Tags == nil && like.Tags == nil && node.Meta == nil && like.Meta == nil
	if plain && node.equal(like) {
		return like
	}
	return &node
}

// equal compares all fields except the tags and the metadata.
func (n *Node) equal(other *Node) bool {
	return n.AgeMillis == other.AgeMillis && n.TimestampMillis == other.TimestampMillis &&
		n.Name == other.Name && n.Address == other.Address && n.IP == other.IP && n.Port == other.Port &&
		n.Status == other.Status && n.StatusSource == other.StatusSource && n.Rank == other.Rank &&
		n.IsLighthouse == other.IsLighthouse && n.Datacenter == other.Datacenter &&
		n.Generation == other.Generation && n.Incarnation == other.Incarnation &&
		n.PingMillis == other.PingMillis && n.EmitCounter == other.EmitCounter &&
		n.TLSIdentity == other.TLSIdentity
}

// shared returns the one of others that equals lent, or a copy of lent if there is none.
func shared(lent string, others ...string) string {
	for _, other := range others {
		if lent == other {
			return other
		}
	}
	return strings.Clone(lent)
}

// readTags reads pairs of a name and a value. Each pair starts with the two lengths.
func readTags(flat []byte) map[string]string {
	tags := map[string]string{}
	for len(flat) >= 8 {
		name := binary.NativeEndian.Uint32(flat)
		value := binary.NativeEndian.Uint32(flat[4:])
		flat = flat[8:]
		tags[string(flat[:name])] = string(flat[name : name+value])
		flat = flat[name+value:]
	}
	return tags
}

package seafoam

import (
	"bytes"
	"net/netip"
	"strconv"
	"strings"
)

// Event is an event of the cluster: a pointer to one of the structs whose names end in Event. A
// switch over the type needs a default case, because later versions may add kinds.
//
// An event never changes. A program can keep it for as long as it needs, and read it from any
// goroutine. Up to 256 events that arrive together share memory, so a program that keeps a few of
// many events for a long time should copy what it needs. A *Node does not share memory with events.
type Event interface {
	// Kind returns the kind of the event.
	Kind() EventKind
}

// GlobalScope is the Scope of a leader of the whole cluster.
const GlobalScope = -1

// StatusEvent reports that the status of a node changed.
type StatusEvent struct {
	// Node is the node after the change.
	Node *Node
	// Status is the new status.
	Status NodeStatus
	// Previous is the status before the change. If this subscription was too slow and skipped some
	// changes, it is the status that the program saw last.
	Previous NodeStatus
	// Source is the name of the member that first reported the new status.
	Source string
}

// BroadcastEvent reports a broadcast of another member.
type BroadcastEvent struct {
	// Origin is the member that sent the broadcast.
	Origin *Node
	// Index is the number of the broadcast. Each member counts its broadcasts from its start.
	Index uint32
	// Bytes is the payload.
	Bytes []byte
	// Set if the label does not consist of the address of Origin and Index.
	label *string
}

// Label returns the label of the broadcast: "ip:port:index", unique until the origin restarts.
func (e *BroadcastEvent) Label() string {
	if e.label != nil {
		return *e.label
	}
	if e.Origin == nil {
		return ""
	}
	return netip.AddrPortFrom(e.Origin.IP, e.Origin.Port).String() + ":" + strconv.FormatUint(uint64(e.Index), 10)
}

// MessageEvent reports a message that another member sent to this node only.
type MessageEvent struct {
	// Sender is the member that sent the message.
	Sender *Node
	// Bytes is the payload.
	Bytes []byte
	// Headers are the headers, or nil if there are none.
	Headers map[string]string
}

// LeaderEvent reports that a leader was elected, or that the leader was lost.
type LeaderEvent struct {
	// Leader is the leader, or nil if there is none.
	Leader *Node
	// Term is the term of the leader.
	Term uint64
	// Scope is the datacenter of the leader, or GlobalScope if it leads the whole cluster.
	Scope int
}

// ValidityEvent reports that this side of a partition gained or lost its quorum of the voters.
type ValidityEvent struct {
	Validity
}

// NodeEvent reports that the tags, the metadata, the address or the datacenter of a node changed.
type NodeEvent struct {
	// Node is the node after the change.
	Node *Node
}

// ConflictEvent reports that two running nodes use the same name.
type ConflictEvent struct {
	// Node is the node with this name in the table of members.
	Node *Node
	// OtherAddress is the address of the other node.
	OtherAddress string
}

// LinkEvent reports that the link to a living node works in one direction only, or in both
// directions again.
type LinkEvent struct {
	// Node is the node at the other end of the link.
	Node *Node
	// Direction is the direction in which the link works.
	Direction LinkDirection
}

// MergedEvent reports that members that were dead have returned together, because a partition
// healed.
type MergedEvent struct {
	// Members is the number of members that returned.
	Members uint32
}

// DatacenterEvent reports that all members of a datacenter stopped responding, or that one of them
// responds again. It arrives once, before the status events of the members. A datacenter with a
// single member causes only the status event.
type DatacenterEvent struct {
	// Number is the datacenter, 0 to 254.
	Number uint8
	// Lost is true if the datacenter was lost, and false if it has returned.
	Lost bool
}

// LaggedEvent reports that events are missing. This subscription dropped its oldest ones, because they
// were not read in time, or this node was cut off and has missed broadcasts. In a group, this program
// missed messages.
type LaggedEvent struct {
	// Missed is the number of missing events, or 0 if it is unknown.
	Missed uint64
	// Sender is the only member of a group whose messages are missing, or nil if that is not known.
	Sender *Node
}

// MemberEvent reports that a member joined a group of this program, or left it or died.
type MemberEvent struct {
	// Node is the member.
	Node *Node
	// Joined is true if the member joined the group, and false if it left or died.
	Joined bool
}

// RequestEvent reports that another member of a group asks for an answer.
type RequestEvent struct {
	// Sender is the member that sent the request.
	Sender *Node
	// ID is the id of the request, for Group.Reply and Group.Refuse.
	ID uint64
	// Bytes is the payload.
	Bytes []byte
	// Headers are the headers, or nil if there are none.
	Headers map[string]string
}

// AnswerEvent is the answer of a member of a group to a request, or reports that there is none.
type AnswerEvent struct {
	// Node is the member.
	Node *Node
	// Bytes is the answer.
	Bytes []byte
	// Error is the reason if there is no answer, and nil otherwise.
	Error error
	// Headers are the headers, or nil if there are none.
	Headers map[string]string
}

// StateEvent reports that a group exchanges the state of its members.
type StateEvent struct {
	// Node is the member whose state Bytes is, or nil if there is nothing to merge.
	Node *Node
	// ID is the id of the exchange, for Group.Reply.
	ID uint64
	// Wanted reports whether the reply must contain the state of this program.
	Wanted bool
	// Bytes is the state of the member.
	Bytes []byte
}

// WorkEvent reports that the work of a group was divided again.
type WorkEvent struct {
	// ID is a number that rises with each event. Reply takes it to confirm the end of exclusive work.
	ID uint64
	// Added contains the keys on which this program works from now on.
	Added []string
	// Removed contains the keys on which this program no longer works.
	Removed []string
}

// SubjectMessageEvent reports a message to a subject to which this application has subscribed.
type SubjectMessageEvent struct {
	// Sender is the member that sent the message.
	Sender *Node
	// Subject is the subject to which it was sent.
	Subject string
	// Bytes is the payload of the message.
	Bytes []byte
	// Headers are the headers, or nil if there are none.
	Headers map[string]string
}

// SubjectRequestEvent reports a request to a subject to which this application has subscribed.
type SubjectRequestEvent struct {
	// Sender is the member that sent the request.
	Sender *Node
	// ID is the id of the request, for Group.Reply and Group.Refuse.
	ID uint64
	// Subject is the subject to which it was sent.
	Subject string
	// Bytes is the payload of the request.
	Bytes []byte
	// Headers are the headers, or nil if there are none.
	Headers map[string]string
}

// PresenceEvent reports that a watched presence entry was added, changed or removed. It shares no
// memory with other events, because applications usually keep entries.
type PresenceEvent struct {
	PresenceEntry
	// Joined is true if the entry is new or has a new value. Otherwise it is gone, and Value is its last one.
	Joined bool
}

// ClosedEvent reports that the cluster or the subscription was closed. No event follows.
type ClosedEvent struct {
	// Error is the reason if the cluster closed itself, and nil if the program closed it. If Events
	// could not open a subscription, Error is the reason for that.
	Error error
}

// event converts a record to an event. It returns nil for a kind that this version does not know.
func (s *slabs) event(read *flat, record *flatEvent, node *Node) Event {
	switch EventKind(record.kind) {
	case KindBroadcast:
		return s.broadcast(read, record, node)
	case KindStatus:
		source := read.lent(record.text)
		if node != nil && source == node.StatusSource {
			source = node.StatusSource
		} else {
			source = read.text(record.text)
		}
		return place(&s.statuses, StatusEvent{node, NodeStatus(record.status), NodeStatus(record.previous), source})
	case KindMessage:
		return place(&s.messages, MessageEvent{node, read.payload(record), read.headers(record)})
	case KindLeader:
		return &LeaderEvent{node, record.number, int(record.status)}
	case KindValidity:
		return &ValidityEvent{Validity{
			State: ValidityState(record.status), Basis: ValidityBasis(record.previous),
			Needed: uint32(record.number), Seen: read.lines(record.text), Missing: read.lines(record.bytes),
		}}
	case KindNode:
		return &NodeEvent{node}
	case KindConflict:
		return &ConflictEvent{node, read.text(record.text)}
	case KindLink:
		return &LinkEvent{node, LinkDirection(record.status)}
	case KindMerged:
		return &MergedEvent{uint32(record.number)}
	case KindDatacenter:
		return &DatacenterEvent{uint8(record.number), record.status != 0}
	case KindLagged:
		return &LaggedEvent{record.number, node}
	case KindMember:
		return &MemberEvent{node, record.status != 0}
	case KindRequest:
		return &RequestEvent{node, record.number, read.payload(record), read.headers(record)}
	case KindSubjectMessage:
		return place(&s.subjectMessages, SubjectMessageEvent{node, read.text(record.text), read.payload(record), read.headers(record)})
	case KindSubjectRequest:
		return &SubjectRequestEvent{node, record.number, read.text(record.text), read.payload(record), read.headers(record)}
	case KindPresence:
		subject, key, _ := strings.Cut(strings.Clone(read.lent(record.text)), "\n")
		return &PresenceEvent{PresenceEntry{node, subject, key, bytes.Clone(read.payload(record))}, record.status != 0}
	case KindAnswer:
		return place(&s.answers, AnswerEvent{node, read.payload(record), read.failure(record), read.headers(record)})
	case KindState:
		return &StateEvent{node, record.number, record.status != 0, read.payload(record)}
	case KindWork:
		return &WorkEvent{record.number, read.lines(record.text), read.lines(record.bytes)}
	case KindClosed:
		return &ClosedEvent{read.failure(record)}
	default:
		return nil
	}
}

// failure returns the error in a record, or nil.
func (f *flat) failure(record *flatEvent) error {
	if record.number == 0 {
		return nil
	}
	return &Error{
		Code:            ErrorCode(record.number),
		Message:         f.text(record.text),
		IsMemberGone:    record.status != 0,
		ApplicationCode: record.previous,
	}
}

package seafoam

import (
	"context"
	"maps"
	"time"
)

// WithHeaders returns another handle of this membership, which adds headers to all that it sends.
//
// The headers replace those of this handle. A name has 1 to 255 of the characters that HTTP allows,
// and a value is any text without NUL. Together they have at most 16 KiB.
func (g *Group) WithHeaders(headers map[string]string) *Group {
	return &Group{g.membership, maps.Clone(headers)}
}

// target names the receivers of a message or a request.
type target struct {
	kind uintptr
	// The name of the argument, for errors.
	argument string
	name     string
	names    []string
}

var everyone = target{kind: toAll}

func member(node string) target { return target{kind: toMember, argument: "node", name: node} }
func someMembers(names []string) target {
	return target{kind: toMembers, argument: "members", names: names}
}
func subscribers(subject string) target {
	return target{kind: toSubject, argument: "subject", name: subject}
}

// submission returns the arguments of seafoam_group_submit that precede the place for the call.
func (g *Group) submission(to target, payload []byte, awaited, timeout uintptr) *arguments {
	names := to.names
	if to.kind == toMember || to.kind == toSubject {
		names = []string{to.name}
	}
	return pass().message(payload, g.headers).word(to.kind).texts(to.argument, names).word(awaited, timeout)
}

// starter returns what submits a payload. The timeout is the deadline of ctx, if it has one.
func (g *Group) starter(ctx context.Context, to target, payload []byte, awaited uintptr) starter {
	return func(call uintptr) error {
		return g.callWith(seafoamGroupSubmit, g.submission(to, payload, awaited, timeoutOf(ctx, forever)).word(call))
	}
}

func (g *Group) post(to target, payload []byte) error {
	return g.callWith(seafoamGroupSubmit, g.submission(to, payload, awaitNothing, 0).word(0))
}

func (g *Group) publish(ctx context.Context, to target, payload []byte) (*Receipt, error) {
	return await(ctx, "publish", g.starter(ctx, to, payload, awaitReceipt), finishReceipt)
}

// request sends a request, and converts the C event of its response with take.
func request[T any](ctx context.Context, g *Group, to target, payload []byte, take func(event uintptr) T) (T, error) {
	return await(ctx, "request", g.starter(ctx, to, payload, awaitAnswer), finishHandle(seafoamCallFinishEvent, take))
}

// open sends a request whose responses arrive as events, and returns the C object that has them.
func (g *Group) open(ctx context.Context, to target, payload []byte, awaited uintptr, fallback time.Duration) (uintptr, error) {
	call, err := g.get(seafoamGroupSubmit, g.submission(to, payload, awaited, timeoutOf(ctx, fallback)))
	if err != nil {
		return 0, err
	}
	defer seafoamCallFree.call(call)
	return finishHandle(seafoamCallFinishEvents, func(events uintptr) uintptr { return events })(call)
}

// takePayload copies the payload of a C event, and frees the event.
func takePayload(event uintptr) []byte {
	defer seafoamEventFree.call(event)
	return lentBytes(seafoamEventBytes, event)
}

// takeAnswer copies the C event of a response, and frees it.
func takeAnswer(event uintptr) *AnswerEvent {
	answer := &AnswerEvent{Node: readNode(seafoamEventNode.call(event))}
	for index := uintptr(0); ; index++ {
		name := seafoamEventHeaderName.call(event, index)
		if name == 0 {
			break
		}
		if answer.Headers == nil {
			answer.Headers = map[string]string{}
		}
		answer.Headers[readText(name)] = readText(seafoamEventHeaderValue.call(event, index))
	}
	answer.Bytes = takePayload(event)
	return answer
}

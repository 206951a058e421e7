package seafoam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"
	"unsafe"
)

// Handlers are the functions that Serve calls. All of them are optional.
type Handlers struct {
	// Message receives a message.
	Message func(sender *Node, payload []byte) error
	// Request returns the answer to a request. Its error becomes the error of the member that asked.
	Request func(sender *Node, payload []byte) ([]byte, error)
	// State returns the state of this program.
	State func() []byte
	// Merge merges the state of another member.
	Merge func(node *Node, state []byte) error
	// Work receives the keys on which this program works from now on, and no longer.
	Work func(added, removed []string) error
	// Member receives members that join the group, and that leave it or die.
	Member func(node *Node, joined bool) error
	// Lagged receives the number of messages that this program missed, because it did not read for too
	// long or was cut off. 0: an unknown number. Without this function, Serve logs a warning.
	Lagged func(missed uint64) error
	// StopOnError makes Serve return the first error of a function that does not handle requests.
	StopOnError bool
	// SubjectMessage receives a message to a subscribed subject.
	SubjectMessage func(sender *Node, subject string, payload []byte) error
	// SubjectRequest returns the response to a request to a subscribed subject, as Request does.
	SubjectRequest func(sender *Node, subject string, payload []byte) ([]byte, error)
	// Presence receives a watched entry that is new or has a new value (joined), or that is gone.
	Presence func(entry PresenceEntry, joined bool) error
	// AnyRequest responds to the requests for which Request or SubjectRequest is nil. Its context has the
	// values of that of Serve and the caller's deadline, and ends when the caller cancels the request. It can
	// stream with [Request.SendPart]; a result that is not empty is then the last part.
	AnyRequest func(ctx context.Context, request *Request) ([]byte, error)
	// AnyEvent receives each event that has no other function, except requests and states. It can read the
	// headers of a message, and the sender of a LaggedEvent. Its context has the values of that of Serve.
	AnyEvent func(ctx context.Context, event Event) error
}

// Serve calls functions for what arrives, until the group or the cluster ends. The functions run one
// after the other. Only requests run on goroutines of their own, and do not wait for an earlier function
// for longer than 20 ms.
//
// An error or a panic of a function costs only the event: Serve logs and counts it, and goes on. With
// Handlers.StopOnError, Serve leaves the group, passes the removal of all keys to Work, and returns the error.
//
// When ctx is done, Serve leaves the group, handles what still arrives, waits for all answers, and
// returns the error of ctx. As after Leave, open requests have work_timeout_millis, and Work has no limit
// to stop the work on exclusive keys. Serve always leaves the group before it returns. If the cluster
// closes itself, for example because its name is taken, Serve returns the reason.
func (g *Group) Serve(ctx context.Context, handlers Handlers) error {
	raw, err := g.get(seafoamFlatServeBegin, pass().word(0, 0))
	if err != nil {
		return err
	}
	defer g.Leave()
	// Like the other calls of the dispatcher, these fail only after a fork.
	end := func(err error) { _ = g.call(seafoamFlatServeEnd, truth(err != nil)) }
	defer context.AfterFunc(ctx, func() { _ = g.call(seafoamFlatServeCancel) })()
	overdue, err := newSubscription(raw)
	if err != nil {
		end(err)
		return err
	}
	defer overdue.Close()
	serving, stop := context.WithCancel(context.Background())
	defer stop()
	requests := &openRequests{parent: context.WithoutCancel(ctx), cancels: map[uint64]context.CancelFunc{}}
	defer requests.stopAll()
	s, result := &server{g, requests, handlers}, make(chan error, 1)
	go func() { // so that Serve can return although a handler hangs
		err := errGoexit
		defer func() {
			result <- err
			end(err)
		}()
		err = s.handleAll(serving)
	}()
	for event := range overdue.All(context.Background()) {
		switch event := event.(type) {
		case *RequestEvent, *SubjectRequestEvent:
			go s.handle(event)
		case *WorkEvent: // among the overdue requests, it is the notice that one was cancelled
			requests.stop(event.ID)
		}
	}
	select {
	case err = <-result:
	default:
	}
	return cmp.Or(err, ctx.Err())
}

var errGoexit = errors.New("a function has ended its goroutine")

// server calls the handlers for the events that the core's dispatcher hands out.
type server struct {
	group    *Group
	requests *openRequests
	Handlers
}

func (s *server) handleAll(serving context.Context) (failure error) {
	for event := range s.group.events.All(serving) {
		switch event := event.(type) {
		case *ClosedEvent:
			return cmp.Or(failure, event.Error)
		case *RequestEvent, *SubjectRequestEvent:
			go s.handle(event)
		default:
			if err := s.handle(event); err != nil && s.StopOnError {
				// The work must stop before its keys move, so the loop continues until the group has ended.
				failure, s = err, &server{s.group, s.requests, s.afterFailure()}
				s.group.Leave()
			}
		}
	}
	return failure
}

// afterFailure returns the functions that still run after StopOnError.
func (s *server) afterFailure() Handlers {
	work := func(ctx context.Context, event Event) error {
		if event.Kind() != KindWork || s.AnyEvent == nil {
			return nil
		}
		return s.AnyEvent(ctx, event)
	}
	return Handlers{Work: s.Work, State: s.State, Merge: s.Merge, AnyEvent: work}
}

// handle calls the handler of an event, and passes its result or its failure to the dispatcher.
func (s *server) handle(event Event) (err error) {
	origin, id := sourceOf(event)
	hasReturned := false
	defer func() {
		var stack string
		if problem := recover(); problem != nil {
			err, stack = fmt.Errorf("panic: %v", problem), "\n"+string(debug.Stack())
		} else if !hasReturned {
			err = errGoexit
		}
		if err != nil {
			s.report(event.Kind(), cmp.Or(origin, &noNode).Name, id, err, stack)
		}
	}()
	err = s.call(event, id)
	hasReturned = true
	return err
}

// sourceOf returns the member that has caused an event, if any, and the id if the event needs a reply.
func sourceOf(event Event) (origin *Node, id uint64) {
	switch event := event.(type) {
	case *MessageEvent:
		return event.Sender, 0
	case *SubjectMessageEvent:
		return event.Sender, 0
	case *RequestEvent:
		return event.Sender, event.ID
	case *SubjectRequestEvent:
		return event.Sender, event.ID
	case *StateEvent:
		return event.Node, event.ID
	case *WorkEvent:
		return nil, event.ID
	case *MemberEvent:
		return event.Node, 0
	case *PresenceEvent:
		return event.Node, 0
	default:
		return nil, 0
	}
}

// call calls the handler of an event, and sends the reply if it has succeeded and id is not 0.
func (s *server) call(event Event, id uint64) (err error) {
	var response []byte
	switch event := event.(type) {
	case *MessageEvent:
		if s.Message == nil {
			return s.callAnyEvent(event)
		}
		err = s.Message(event.Sender, event.Bytes)
	case *SubjectMessageEvent:
		if s.SubjectMessage == nil {
			return s.callAnyEvent(event)
		}
		err = s.SubjectMessage(event.Sender, event.Subject, event.Bytes)
	case *RequestEvent:
		if s.Request == nil {
			return s.callAny(&Request{event.Sender, "", event.Bytes, event.Headers, s.group, id})
		}
		response, err = s.Request(event.Sender, event.Bytes)
	case *SubjectRequestEvent:
		if s.SubjectRequest == nil {
			return s.callAny(&Request{event.Sender, event.Subject, event.Bytes, event.Headers, s.group, id})
		}
		response, err = s.SubjectRequest(event.Sender, event.Subject, event.Bytes)
	case *StateEvent:
		if event.Node != nil && s.Merge != nil {
			err = s.Merge(event.Node, event.Bytes)
		}
		if err == nil && event.Wanted && s.State != nil {
			response = s.State()
		}
	case *WorkEvent:
		if s.Work == nil {
			err = s.callAnyEvent(event)
		} else {
			err = s.Work(event.Added, event.Removed)
		}
	case *MemberEvent:
		if s.Member == nil {
			return s.callAnyEvent(event)
		}
		err = s.Member(event.Node, event.Joined)
	case *PresenceEvent:
		if s.Presence == nil {
			return s.callAnyEvent(event)
		}
		err = s.Presence(event.PresenceEntry, event.Joined)
	case *LaggedEvent:
		if s.Lagged == nil {
			return s.callAnyEvent(event)
		}
		err = s.Lagged(event.Missed)
	}
	if err != nil || id == 0 {
		return err
	}
	return s.respond(id, response)
}

// callAnyEvent handles an event that has no function of its own.
func (s *server) callAnyEvent(event Event) error {
	if lagged, ok := event.(*LaggedEvent); ok {
		_ = s.group.call(seafoamFlatServeLagged, uintptr(lagged.Missed)) // fails only after a fork
	}
	if s.AnyEvent == nil {
		return nil
	}
	return s.AnyEvent(s.requests.parent, event)
}

// callAny calls the handler AnyRequest, and reports its end unless it has failed.
func (s *server) callAny(request *Request) error {
	id := uintptr(request.id)
	if s.AnyRequest == nil {
		return s.group.call(seafoamFlatServeReject, id)
	}
	var millis float64
	_ = s.group.call(seafoamFlatServeRemaining, id, uintptr(unsafe.Pointer(&millis))) // the next call fails too
	ctx := s.requests.begin(request.id, time.Duration(millis*float64(time.Millisecond)))
	defer s.requests.stop(request.id)
	// The notice of a cancellation can arrive before the context exists.
	isCancelled, err := s.group.get(seafoamFlatServeIsCancelled, pass().word(id))
	if ctx == nil || isTrue(isCancelled) || err != nil {
		return s.group.callWith(seafoamFlatServeDecline, pass().word(id).text("reason", "the handler has not started"))
	}
	response, err := s.AnyRequest(ctx, request)
	switch {
	case err == nil:
		return s.respond(request.id, response)
	case ctx.Err() != nil: // it has stopped as it should, whichever error wraps that
		return s.group.call(seafoamFlatServeReject, id)
	default:
		return err
	}
}

func (s *server) respond(id uint64, response []byte) error {
	return s.group.callWith(seafoamFlatServeRespond, pass().word(uintptr(id)).bytes(response))
}

func (s *server) report(kind EventKind, origin string, id uint64, err error, stack string) {
	reason, code := err.Error(), int32(0)
	if failure, ok := errors.AsType[*Error](err); ok && failure.ApplicationCode != 0 {
		reason, code = failure.Message, failure.ApplicationCode
	}
	var line uintptr
	_ = s.group.call(seafoamFlatServeFail, uintptr(unsafe.Pointer(printable(kind.String()))),
		uintptr(unsafe.Pointer(printable(origin))), uintptr(id), uintptr(unsafe.Pointer(printable(reason))),
		uintptr(code), uintptr(unsafe.Pointer(&line)))
	if text := takeText(line); text != "" { // empty if the handler has passed on its cancellation, or given a code
		_ = s.group.call(seafoamFlatServeLog, uintptr(unsafe.Pointer(printable(text+": "+reason+stack))))
	}
}

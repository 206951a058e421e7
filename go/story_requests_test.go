package seafoam_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"seafoam.internal/seafoam"
)

// The steps about served groups, streams and cancellations.

// servedGroup has the handler of the stories.
type servedGroup struct {
	deadline       time.Duration
	released, over chan struct{}
	// The last state for each payload.
	states sync.Map
}

func (s *servedGroup) handle(ctx context.Context, request *seafoam.Request) ([]byte, error) {
	text := string(request.Bytes)
	s.states.Store(text, "begun")
	response, err := s.respond(ctx, request)
	if ctx.Err() != nil || errors.Is(err, seafoam.ErrClosed) {
		s.states.Store(text, "stopped")
	} else {
		s.states.Store(text, "ended")
	}
	return response, err
}

func (s *servedGroup) respond(ctx context.Context, request *seafoam.Request) (response []byte, err error) {
	pause := func(until <-chan struct{}) {
		select {
		case <-until:
		case <-s.over:
		case <-time.After(s.deadline):
		}
	}
	switch string(request.Bytes) {
	case "wait":
		pause(ctx.Done())
		return nil, ctx.Err()
	case "hold":
		pause(s.released)
		return []byte("held"), nil
	case "drip":
		err = request.SendPart([]byte("1"))
		pause(s.released)
		return nil, errors.Join(err, request.SendPart(nil), request.SendPart([]byte("3")))
	case "break":
		return nil, cmp.Or(request.SendPart([]byte("1")), errors.New("broken"))
	case "reject":
		return nil, fmt.Errorf("order 7: %w", seafoam.ApplicationError(-404, "no such order"))
	case "time":
		if deadline, _ := ctx.Deadline(); time.Until(deadline) > 50*time.Minute && time.Until(deadline) <= time.Hour+time.Second {
			return []byte("hour"), nil
		}
		return []byte("other"), nil
	case "flood":
		part := bytes.Repeat([]byte("x"), 16384)
		for sent := 0; sent < 4096 && err == nil; sent++ {
			err = request.SendPart(part)
		}
		return nil, err
	default:
		return request.Bytes, request.SetResponseHeaders(request.Headers)
	}
}

func (s *servedGroup) await(ctx context.Context, step step) error {
	for {
		state, _ := s.states.LoadOrStore(*step.Text, "none")
		if state == step.Value {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the state %s %w; it is %s", step.Value, errVain, state)
		}
		time.Sleep(time.Millisecond)
	}
}

// playedStream reads a stream one item ahead, because only a loop sends the request.
type playedStream chan answer

func playStream(parts iter.Seq2[[]byte, error], over <-chan struct{}) playedStream {
	items := make(playedStream)
	go func() {
		defer close(items)
		for part, err := range parts {
			select {
			case items <- answer{part, err}:
			case <-over:
				return
			}
		}
	}()
	return items
}

func (s playedStream) read(step step) (wrong, err error) {
	for _, entry := range step.Entries {
		item, isOpen := <-s
		got := map[bool]string{true: payloadOf(item.payload), false: "end"}[isOpen]
		if item.err != nil || got != entry {
			return fmt.Errorf("it read %s and %v, not %s", got, item.err, entry), nil
		}
	}
	if step.Error != nil {
		err = (<-s).err
	}
	return nil, err
}

// requestSteps is the state of these steps in one story.
type requestSteps struct {
	served  map[string]*servedGroup
	parts   map[string]playedStream
	cancels map[string]context.CancelFunc
	over    chan struct{}
}

func newRequestSteps() requestSteps {
	return requestSteps{map[string]*servedGroup{}, map[string]playedStream{}, map[string]context.CancelFunc{}, make(chan struct{})}
}

// outlast returns a context with the deadline of a step, which the step "cancel" ends.
func (r *requestSteps) outlast(ctx context.Context, name string) context.Context {
	until, _ := ctx.Deadline()
	ctx, r.cancels[name] = context.WithDeadline(context.Background(), until)
	return ctx
}

func (r *requestSteps) end() {
	close(r.over)
	for _, cancel := range r.cancels {
		cancel()
	}
}

func (p *play) makeAboutRequests(ctx context.Context, step step) (wrong, err error) {
	switch step.Do {
	case "serve":
		on := p.streams[step.On]
		served := &servedGroup{deadline: p.deadline, released: make(chan struct{}), over: p.over}
		p.served[step.On] = served
		serve(context.Background(), on.events.(*seafoam.Group), seafoam.Handlers{AnyRequest: served.handle})
	case "handler":
		wrong = p.served[step.On].await(ctx, step)
	case "release":
		close(p.served[step.On].released)
	case "stream":
		group := p.streams[step.On].events.(*seafoam.Group).WithHeaders(step.Headers)
		p.parts[step.As] = playStream(group.Stream(p.outlast(ctx, step.As), step.Target, step.payload()), p.over)
	case "parts":
		return p.parts[step.On].read(step)
	case "cancel":
		p.cancels[step.On]()
	}
	return wrong, nil
}

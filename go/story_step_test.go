package seafoam_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"seafoam.internal/seafoam"
)

// The steps whose fields choose between several calls.

// gathering is a cluster or a group.
type gathering interface {
	Ready(ctx context.Context, minMembers int) error
	Settled(ctx context.Context) error
}

// patient has a deadline but never ends, so a call returns the engine's own error, even if a busy
// machine delays it.
type patient struct {
	context.Context
	deadline time.Time
}

func (p patient) Deadline() (time.Time, bool) { return p.deadline, true }

func (s step) ready(ctx context.Context, members gathering) error {
	if deadline, ok := ctx.Deadline(); ok && len(s.Says) > 0 {
		ctx = patient{context.Background(), deadline}
	}
	if s.Members == nil {
		return members.Settled(ctx)
	}
	return members.Ready(ctx, *s.Members)
}

func (s step) groupOptions() (options []seafoam.GroupOption) {
	if s.SharesState {
		options = append(options, seafoam.SharesState())
	}
	if s.Weight != nil {
		options = append(options, seafoam.Weight(*s.Weight))
	}
	if s.Reads != nil && !*s.Reads {
		options = append(options, seafoam.OnlySends())
	}
	return options
}

func (s step) publish(ctx context.Context, group *seafoam.Group) (*seafoam.Receipt, error) {
	if s.Subject != nil {
		return group.PublishSubject(ctx, *s.Subject, s.payload())
	}
	if s.To != nil {
		return group.PublishTo(ctx, *s.To, s.payload())
	}
	return group.Publish(ctx, s.payload())
}

func (s step) post(group *seafoam.Group) error {
	if s.Subject != nil {
		return group.PostSubject(*s.Subject, s.payload())
	}
	if s.To != nil {
		return group.PostTo(*s.To, s.payload())
	}
	return group.Post(s.payload())
}

func (s step) request(ctx context.Context, group *seafoam.Group) ([]byte, error) {
	if s.Headers != nil {
		call, to := group.RequestEvent, s.Target
		if s.Subject != nil {
			call, to = group.RequestSubjectEvent, *s.Subject
		}
		event, err := call(ctx, to, s.payload())
		if err != nil {
			return nil, err
		}
		return append(event.Bytes, endingOf(event)...), nil
	}
	if s.Subject != nil {
		return group.RequestSubject(ctx, *s.Subject, s.payload())
	}
	return group.Request(ctx, s.Target, s.payload())
}

func (s step) ask(ctx context.Context, group *seafoam.Group) (iter.Seq[*seafoam.AnswerEvent], error) {
	if s.Subject != nil {
		return group.AskSubject(ctx, *s.Subject, s.payload())
	}
	return group.Ask(ctx, s.payload())
}

func (s step) makeWithSubject(ctx context.Context, group *seafoam.Group) (wrong, err error) {
	switch s.Do {
	case "subscribe_subject":
		return nil, group.Subscribe(ctx, *s.Subject)
	case "unsubscribe_subject":
		return nil, group.Unsubscribe(*s.Subject)
	case "announce":
		return nil, group.Announce(ctx, *s.Subject, s.Key, s.payload())
	case "withdraw":
		return nil, group.Withdraw(*s.Subject, s.Key)
	case "watch_presence":
		return nil, group.WatchPresence(*s.Subject)
	case "unwatch_presence":
		return nil, group.UnwatchPresence(*s.Subject)
	case "presence":
		entries, err := group.Presence(ctx, *s.Subject)
		if err == nil && !slices.EqualFunc(entries, s.Entries, func(entry seafoam.PresenceEntry, line string) bool {
			return entryOf(entry) == line
		}) {
			wrong = fmt.Errorf("the entries are %v", entries)
		}
		return wrong, err
	default:
		return fmt.Errorf("no step of a group is called %q", s.Do), nil
	}
}

func (s step) groupOwners(group *seafoam.Group) (wrong, err error) {
	owners, err := group.Owners(s.Key, *s.Members, s.NearestFirst)
	if names := namesOf(owners); err == nil && !slices.Equal(names, s.Names) {
		wrong = fmt.Errorf("the owners of %q are %v", s.Key, names)
	}
	return wrong, err
}

func (s step) owner(group *seafoam.Group) (wrong, err error) {
	owner, err := group.Owner(s.Key)
	if errors.Is(err, seafoam.ErrNotFound) {
		owner, err = &seafoam.Node{}, nil
	}
	if err == nil && owner.Name != s.Target {
		wrong = fmt.Errorf("the owner of %q is %q, not %q", s.Key, owner.Name, s.Target)
	}
	return wrong, err
}

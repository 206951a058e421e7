package seafoam

import (
	"context"
	"iter"
)

func passSubject(subject string) *arguments { return pass().text("subject", subject) }

// Subscribe subscribes to the messages and requests that other members send to a subject.
//
// A subject has 1 to 16 tokens separated by dots, such as "room.42", with at most 255 bytes and no
// whitespace. The wildcard token "*" matches one token, and ">" as the last token matches one or
// more tokens. A message arrives once, as a SubjectMessageEvent, even if several subscriptions
// match it. Subscribing twice changes nothing.
//
// Once the call has completed, this node receives the matching messages that any healthy member
// sends afterwards. A new process must first wait for [Group.Ready] to get this guarantee. The call
// does not wait for a member that has been suspected for 1 s or has acknowledged nothing for 5 s.
// If this node may have missed a message from such a member as a result, it receives a LaggedEvent.
//
// Note: If ctx ends during the wait, the subscription stays.
//
// Errors: ErrInvalidConfig for an invalid subject; ErrConflict if this application has joined the
// group only to send; ErrBusy if there would be more than 1,000,000 subscriptions, or more than 64
// different arrangements of wildcards ("a.*" and "b.*" have the same arrangement); ErrClosed, the
// context's error.
func (g *Group) Subscribe(ctx context.Context, subject string) error {
	_, err := awaitWithGrace(ctx, "subscribe", 0, func(call uintptr) error {
		return g.callWith(seafoamGroupSubscribeAsync, passSubject(subject).word(call))
	}, finishNothing)
	return err
}

// Unsubscribe removes the subscription that was made with exactly this subject, if there is one.
//
// Events that are already queued still arrive.
//
// Errors: ErrInvalidConfig for an invalid subject; ErrClosed.
func (g *Group) Unsubscribe(subject string) error {
	return g.callWith(seafoamGroupUnsubscribe, passSubject(subject))
}

// PublishSubject sends a message as [Group.Publish] does, but only to the other members that have
// subscribed to a subject.
//
// It is not an error if the subject has no subscribers. Besides the subscribers, the receipt can
// list members whose subscriptions this node did not know yet.
//
// Errors: ErrInvalidConfig for an invalid subject, or one with a wildcard; those of
// [Group.Publish].
func (g *Group) PublishSubject(ctx context.Context, subject string, payload []byte) (*Receipt, error) {
	return g.publish(ctx, subscribers(subject), payload)
}

// PostSubject sends a message as [Group.PublishSubject] does, without waiting.
//
// Errors: the same as [Group.PublishSubject].
func (g *Group) PostSubject(subject string, payload []byte) error {
	return g.post(subscribers(subject), payload)
}

// RequestSubject sends a request to one other subscriber of a subject, and returns its response.
//
// The request goes to the healthy subscriber that has the fewest unanswered requests from this
// node, and arrives there as a SubjectRequestEvent. A request that fails is not retried.
//
// Note: The timeout is the deadline of ctx.
//
// Errors: ErrNotAvailable, immediately, if there is no subscriber; ErrNotAvailable if the
// subscriber rejected the request; ErrTimeout if the subscriber has died or did not respond in
// time; ErrInvalidConfig for an invalid subject, or one with a wildcard; ErrPayloadTooLarge,
// ErrBusy, ErrClosed, the context's error.
func (g *Group) RequestSubject(ctx context.Context, subject string, payload []byte) ([]byte, error) {
	return request(ctx, g, subscribers(subject), payload, takePayload)
}

// RequestSubjectEvent sends a request as [Group.RequestSubject] does, and returns the whole
// AnswerEvent.
//
// Errors: the same as [Group.RequestSubject].
func (g *Group) RequestSubjectEvent(ctx context.Context, subject string, payload []byte) (*AnswerEvent, error) {
	return request(ctx, g, subscribers(subject), payload, takeAnswer)
}

// AskSubject sends a request as [Group.Ask] does, but only to the other members that have
// subscribed to a subject.
//
// It is not an error if the subject has no subscribers. A member whose subscriptions do not arrive
// in time is asked too.
//
// Errors: ErrInvalidConfig for an invalid subject, or one with a wildcard; those of [Group.Ask].
func (g *Group) AskSubject(ctx context.Context, subject string, payload []byte) (iter.Seq[*AnswerEvent], error) {
	return g.ask(ctx, subscribers(subject), payload)
}

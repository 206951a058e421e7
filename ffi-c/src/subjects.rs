//! Subjects: messages and requests for the members of a group that have subscribed.

use std::time::Duration;

use seafoam_core::{Group, Result};

use crate::abi::{MaybeOut, Out};
use crate::event::seafoam_event;
use crate::receipt::{give_receipt, seafoam_receipt};

/// Subscribes to the messages and requests that other members send to a subject.
///
/// A subject has 1 to 16 tokens separated by dots, such as `room.42`, with at most 255 bytes and no
/// whitespace. The wildcard token `*` matches one token, and `>` as the last token matches one or
/// more tokens. A message arrives once, as a `SEAFOAM_EVENT_SUBJECT_MESSAGE` event, even if several
/// subscriptions match it. Subscribing twice changes nothing.
///
/// Once the call has completed, this node receives the matching messages that any healthy member
/// sends afterwards. A new process must first wait for `seafoam_group_ready` to get this guarantee.
/// The call does not wait for a member that has been suspected for 1 s or has acknowledged nothing
/// for 5 s. If this node may have missed a message from such a member as a result, it receives a
/// `SEAFOAM_EVENT_LAGGED` event.
///
/// Ownership: the subject is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CONFLICT` if this application
/// has joined the group only to send; `SEAFOAM_BUSY` if there would be more than 1,000,000
/// subscriptions, or more than 64 different arrangements of wildcards (`a.*` and `b.*` have the
/// same arrangement); `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_subscribe(group: &Group, subject: &str) -> Result<()> {
    let call = group.subscribe(subject);
    call.wait()
}

/// Removes the subscription that was made with exactly this subject, if there is one.
///
/// Events that are already queued still arrive.
///
/// Ownership: the subject is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_unsubscribe(group: &Group, subject: &str) -> Result<()> {
    group.unsubscribe(subject)
}

/// Sends a message as `seafoam_group_publish` does, but only to the other members that have
/// subscribed to a subject.
///
/// It is not an error if the subject has no subscribers. Besides the subscribers, the receipt can
/// list members whose subscriptions this node did not know yet.
///
/// Ownership: the arguments are copied. `receipt` can be NULL. Otherwise, free `*receipt` with
/// `seafoam_receipt_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject, or one with a wildcard; those of
/// `seafoam_group_publish`.
pub(crate) fn seafoam_group_publish_subject(
    group: &Group,
    subject: &str,
    bytes: &[u8],
    receipt: MaybeOut<*mut seafoam_receipt>,
) -> Result<()> {
    let call = group.publish_subject(subject, bytes, None);
    give_receipt(receipt, call)
}

/// Sends a message as `seafoam_group_publish_subject` does, but waits for the subscribers as
/// `seafoam_group_publish_within` does.
///
/// Ownership: that of `seafoam_group_publish_subject`.
/// Threads: any.
/// Errors: those of `seafoam_group_publish_subject`.
pub(crate) fn seafoam_group_publish_subject_within(
    group: &Group,
    subject: &str,
    bytes: &[u8],
    timeout: Duration,
    receipt: MaybeOut<*mut seafoam_receipt>,
) -> Result<()> {
    let call = group.publish_subject(subject, bytes, Some(timeout));
    give_receipt(receipt, call)
}

/// Sends a message as `seafoam_group_publish_subject` does, without waiting.
///
/// Ownership: the arguments are copied.
/// Threads: any.
///
/// Errors: the same as `seafoam_group_publish_subject`.
pub(crate) fn seafoam_group_post_subject(group: &Group, subject: &str, bytes: &[u8]) -> Result<()> {
    group.post_subject(subject, bytes)
}

/// Sends a request to one other subscriber of a subject, and returns its response.
///
/// The request goes to the healthy subscriber that has the fewest unanswered requests from this
/// node, and arrives there as a `SEAFOAM_EVENT_SUBJECT_REQUEST` event. A request that fails is not
/// retried.
///
/// A negative `timeout_millis` waits without limit.
///
/// Note: `*answer` is a `SEAFOAM_EVENT_ANSWER` with the payload and the member that responded.
///
/// Ownership: the arguments are copied. Free `*answer` with `seafoam_event_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_NOT_AVAILABLE`, immediately, if there is no subscriber; `SEAFOAM_NOT_AVAILABLE`
/// if the subscriber rejected the request; `SEAFOAM_TIMEOUT` if the subscriber has died or did not
/// respond in time; `SEAFOAM_INVALID_CONFIG` for an invalid subject, or one with a wildcard;
/// `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_request_subject(
    group: &Group,
    subject: &str,
    bytes: &[u8],
    timeout: Duration,
    answer: Out<*mut seafoam_event>,
) -> Result<()> {
    let call = group.request_subject_event(subject, bytes, timeout);
    answer.give(seafoam_event::owned(call.wait()?));
    Ok(())
}

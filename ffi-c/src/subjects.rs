//! Subjects: messages and requests for the members of a group that have subscribed.

use std::time::Duration;

use seafoam_core::{Group, Result};

use crate::abi::{MaybeOut, Out};
use crate::event::seafoam_event;
use crate::receipt::{give_receipt, seafoam_receipt};

/// Subscribes to the messages and requests that other members send to a subject.
///
/// A subject has 1 to 16 tokens separated by dots, such as `room.42`, with at most 255 bytes and no
/// whitespace. The wildcard token `*` matches one token, and a last token `>` matches one or more.
/// A message arrives once, as a `SEAFOAM_EVENT_SUBJECT_MESSAGE` event, however many subscriptions
/// match. Subscribing twice changes nothing.
///
/// When the call has completed, later messages of every healthy member arrive; a new process first
/// waits for `seafoam_group_ready`. The call does not wait for a member that has been suspected for
/// 1 s or has acknowledged nothing for 5 s. A `SEAFOAM_EVENT_LAGGED` event follows if that can have
/// lost a message.
///
/// Ownership: the subject is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CONFLICT` if this application
/// only sends; `SEAFOAM_BUSY` beyond 1,000,000 subscriptions, or 64 arrangements of wildcards;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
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
/// It is no error if there are none. The receipt can also name members whose subscriptions were not
/// known yet.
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
/// It goes to the healthy subscriber that owes this node the fewest responses, and arrives as a
/// `SEAFOAM_EVENT_SUBJECT_REQUEST` event. A request that fails is not retried.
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

//! The one value and the one call for all that is sent in a group.

use std::ffi::{c_char, c_void};
use std::time::Duration;

use seafoam_core::unstable::{Response, Target};
use seafoam_core::{Events, Group, GroupEvent, Headers, Pending, Result, limits};

use crate::abi::{MaybeOut, Out, Texts, bad_argument, read_bytes, read_texts};
use crate::call::seafoam_call;
use crate::events::seafoam_events;
use crate::group::MOST_NAMES;

/// A target: all other members. It takes no name.
pub const SEAFOAM_TO_ALL: i32 = 0;
/// A target: the one member with this name or address.
pub const SEAFOAM_TO_MEMBER: i32 = 1;
/// A target: those of the names or addresses that belong to other members of the group.
pub const SEAFOAM_TO_MEMBERS: i32 = 2;
/// A target: the subscribers of the one name, which is a subject.
pub const SEAFOAM_TO_SUBJECT: i32 = 3;

/// The call waits for nothing, as `seafoam_group_post` does.
pub const SEAFOAM_AWAIT_NOTHING: i32 = 0;
/// The call waits for the nodes of the members to confirm the message. For `SEAFOAM_TO_MEMBER`, it
/// ends as `seafoam_group_send` does, in `seafoam_call_finish`. Otherwise it ends as
/// `seafoam_group_publish` does, in `seafoam_call_finish_receipt`.
pub const SEAFOAM_AWAIT_RECEIPT: i32 = 1;
/// The call waits for the response of the member or of one subscriber, as `seafoam_group_request`
/// does. `seafoam_call_finish_event` gets it.
pub const SEAFOAM_AWAIT_ANSWER: i32 = 2;
/// Each member of the target responds, as to `seafoam_group_ask`. `seafoam_call_finish_events` gets
/// the responses.
pub const SEAFOAM_AWAIT_ANSWERS: i32 = 3;
/// The member responds in parts, as to `seafoam_group_stream`. `seafoam_call_finish_events` gets them.
pub const SEAFOAM_AWAIT_PARTS: i32 = 4;

/// What is sent in a group. Set `size`, and leave the fields that you do not need at 0:
///
/// `seafoam_message message = {.size = sizeof message, .bytes = "hello", .length = 5};`
#[repr(C)]
#[derive(Clone, Copy)]
pub struct seafoam_message {
    /// Size of this struct, to whose end later versions can add fields.
    pub size: usize,
    /// The payload.
    pub bytes: *const c_void,
    pub length: usize,
    /// The name and then the value of each header, so twice `header_count` strings.
    pub headers: *const *const c_char,
    pub header_count: usize,
}

impl seafoam_message {
    /// Returns the payload and the headers.
    ///
    /// # Safety
    /// The pointers are those that the header describes.
    pub(crate) unsafe fn read(&self) -> Result<(&[u8], Headers)> {
        let size = size_of::<Self>();
        // A larger struct has options that this version would ignore.
        if self.size != size {
            let what = format!("has the size {}, but this library takes {size}", self.size);
            return Err(bad_argument("message", &what));
        }
        // SAFETY: the caller's contract.
        let bytes = unsafe { read_bytes(self.bytes, self.length, "bytes") }?;
        // SAFETY: the caller's contract.
        Ok((bytes, unsafe { read_headers(self.headers, self.header_count) }?))
    }
}

/// # Safety
/// `headers` is NULL, or an array of twice `count` strings.
pub(crate) unsafe fn read_headers(headers: *const *const c_char, count: usize) -> Result<Headers> {
    if count == 0 {
        return Ok(Headers::NONE);
    }
    // More headers exceed the limit anyway, which the core then reports.
    let length = 2 * count.min(limits::HEADERS_BYTES);
    // SAFETY: the caller's contract.
    let texts = unsafe { read_texts(headers, length, length, "headers") }?;
    Headers::new(texts.as_chunks().0.iter().map(|[name, value]| (name, value)))
}

fn target_of<'a>(target: i32, names: &'a [&'a str]) -> Result<Target<'a>> {
    match (target, names) {
        (SEAFOAM_TO_ALL, []) => Ok(Target::All),
        (SEAFOAM_TO_MEMBER, [name]) => Ok(Target::Member((*name).into())),
        (SEAFOAM_TO_MEMBERS, _) => Ok(Target::members(names)),
        (SEAFOAM_TO_SUBJECT, [subject]) => Ok(Target::Subject((*subject).into())),
        _ => {
            let count = names.len();
            let what = format!(
                "= {target} is rejected with {count} names: SEAFOAM_TO_ALL takes none, SEAFOAM_TO_MEMBER and \
                 SEAFOAM_TO_SUBJECT take one, and SEAFOAM_TO_MEMBERS takes any number"
            );
            Err(bad_argument("target", &what))
        }
    }
}

/// Sends a message or a request, which can have headers. The other functions that send in a group are
/// shorter forms of this one, and describe the guarantees and the errors.
///
/// `target` is one of `SEAFOAM_TO_...`, and takes the `count` strings in `names`. `awaited` is one of
/// `SEAFOAM_AWAIT_...`, and determines which function finishes `*call`. With a negative
/// `timeout_millis`, a request has no limit, and a message waits only briefly for a member that does
/// not read.
///
/// Ownership: the arguments are copied. With `SEAFOAM_AWAIT_NOTHING`, there is no call, and `call`
/// can be NULL. Otherwise, free `*call` with `seafoam_call_free`.
/// Threads: any. Does not wait.
/// Errors: `SEAFOAM_INVALID_CONFIG` for a header, or a combination of arguments, that is not
/// accepted; `SEAFOAM_PAYLOAD_TOO_LARGE`. Other errors can also arrive with the result.
pub(crate) unsafe fn seafoam_group_submit(
    group: &Group,
    message: &seafoam_message,
    target: i32,
    names: &Texts<'_, MOST_NAMES>,
    awaited: i32,
    timeout_millis: i64,
    call: MaybeOut<*mut seafoam_call>,
) -> Result<()> {
    // SAFETY: the caller passes the pointers that the header describes.
    let (bytes, headers) = unsafe { message.read() }?;
    let (sender, target) = (group.sender().with_headers(&headers), target_of(target, names)?);
    if awaited == SEAFOAM_AWAIT_NOTHING {
        return sender.post(target, bytes);
    }
    let out = call.required("call")?;
    let limit = u64::try_from(timeout_millis).ok().map(Duration::from_millis);
    let timeout = limit.unwrap_or(limits::WAIT);
    let events = |target, response| {
        let answers = sender.answers(target, bytes, response, timeout);
        answers.map(|answers| seafoam_call::new(Pending::ready(Ok(answers))))
    };
    out.give(match (awaited, target) {
        (SEAFOAM_AWAIT_RECEIPT, Target::Member(node)) => {
            seafoam_call::new(sender.send(&node, bytes, limit))
        }
        (SEAFOAM_AWAIT_RECEIPT, target) => seafoam_call::new(sender.publish(target, bytes, limit)),
        (SEAFOAM_AWAIT_ANSWER, target @ (Target::Member(_) | Target::Subject(_))) => {
            seafoam_call::new(sender.request_event(target, bytes, timeout))
        }
        (SEAFOAM_AWAIT_ANSWERS, target) => events(target, Response::Each)?,
        (SEAFOAM_AWAIT_PARTS, target) => events(target, Response::Parts)?,
        _ => {
            let what = format!(
                "= {awaited} is rejected: it takes one of SEAFOAM_AWAIT_..., and SEAFOAM_AWAIT_ANSWER needs one \
                 member or a subject"
            );
            return Err(bad_argument("awaited", &what));
        }
    });
    Ok(())
}

/// Gets the responses or the parts of a call that `seafoam_group_submit` has started. It does not wait
/// for them.
///
/// Ownership: free `*events` with `seafoam_events_free`, which cancels the request. The call can be
/// freed before.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_events(
    call: &seafoam_call,
    events: Out<*mut seafoam_events>,
) -> Result<()> {
    events.give(seafoam_events::new(call.finish::<Events<GroupEvent>>()?));
    Ok(())
}

/// Replies as `seafoam_group_reply` does, with a message that can have headers.
///
/// Ownership: the message is copied.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` for a header that is not accepted; those of `seafoam_group_reply`.
pub(crate) unsafe fn seafoam_group_reply_message(
    group: &Group,
    id: u64,
    message: &seafoam_message,
) -> Result<()> {
    // SAFETY: the caller passes the pointers that the header describes.
    let (bytes, headers) = unsafe { message.read() }?;
    group.sender().with_headers(&headers).reply(id, bytes)
}

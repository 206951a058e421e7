//! When the sender of a request sends its [`Feedback`], and on which path.

use super::datagram::first_copy;
use super::extension::Extension;
use super::feedback::{Feedback, KEEPALIVE};
use super::{Channel, Transport};
use crate::context::Context;
use crate::time::Time;
use crate::timers::MessagingTimer;

/// Stops expecting the response to a request, and informs the member. A request that is still queued never starts.
pub(crate) fn release(
    channel: &mut Channel,
    transport: &mut Transport,
    ctx: &mut Context,
    now: Time,
    request: u64,
) {
    let resend = first_copy(ctx, now, channel.peer.member).starting_at(now);
    if channel.sending.withdraw(request, resend) {
        let release = Extension::Release { request }.encode();
        channel.send(transport, ctx, now, Extension::KIND, &[release], None);
        hurry_feedback(channel, ctx, now);
    }
}

/// Reports that the application has read `read` parts of the response to a request.
pub(crate) fn report_read(
    channel: &mut Channel,
    transport: &mut Transport,
    ctx: &mut Context,
    now: Time,
    request: u64,
    read: u64,
) {
    let resend = first_copy(ctx, now, channel.peer.member);
    let resend =
        if channel.sending.full_since().is_some() { resend.starting_at(now) } else { resend };
    channel.sending.note_read(request, read, resend);
    channel.advance(transport, ctx, now);
    copy_by(channel, ctx, resend.deadline());
}

/// Returns the numbers of the requests whose stream has not ended.
pub(crate) fn streams(channel: &Channel) -> impl Iterator<Item = u64> {
    channel.sending.asked.iter().filter(|(_, asked)| asked.is_stream).map(|(number, _)| *number)
}

/// Writes a frame that the member acknowledges on the connection, so that both ends notice if that is dead.
pub(crate) fn keep_alive(
    channel: &mut Channel,
    transport: &mut Transport,
    ctx: &mut Context,
    now: Time,
) {
    channel.sending.unreported.insert(KEEPALIVE);
    channel.advance(transport, ctx, now);
}

/// Sends feedback as a datagram if the connection is held.
pub(crate) fn hurry_feedback(channel: &mut Channel, ctx: &mut Context, now: Time) {
    if channel.sending.full_since().is_some() && channel.sending.has_releases() {
        copy_by(channel, ctx, now);
    }
}

/// Sends the releases of all requests as datagrams, because the connection closes with the channel.
pub(crate) fn release_by_datagram(channel: &Channel, ctx: &mut Context) {
    let frames: Vec<_> =
        channel.sending.unreleased().map(|request| Feedback::Release.frame(request)).collect();
    let Some(first) = frames.first() else { return };
    let most = channel.capacity_for_copies(ctx) / (first.head().len() + first.payload.len());
    frames.chunks(most.max(1)).for_each(|frames| channel.send_copy(ctx, frames));
}

/// Makes sure that the timer for copies fires by `at`.
fn copy_by(channel: &mut Channel, ctx: &mut Context, at: Time) {
    if channel.sending.copies_at.is_none_or(|armed| at < armed) {
        channel.sending.copies_at = Some(at);
        ctx.timers.arm(at, MessagingTimer::GroupCopies(channel.peer));
    }
}

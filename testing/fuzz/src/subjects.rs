//! Calls and frames about subjects and presence, for the target `groups`.

use std::time::Duration;

use seafoam_proto::unstable::{GroupCall, GroupMessage, Response, SubjectCall, Target};

use crate::packets;
use crate::source::Source;
use crate::world::World;

/// Changes of an update: a subscription with an impossible shape and an entry, each added and removed.
const CHANGES: [&[u8]; 4] = [
    b"\x0112345678\xff\xff\xff\xff",
    b"\x0212345678\xff\xff\xff\xff",
    b"\x03\x03\0a.b\x01\0k\x01\0v",
    b"\x04\x03\0a.b\x01\0k",
];

/// Returns the payload of a message, a request or an update, which may be damaged.
pub(crate) fn payload(source: &mut Source<'_>) -> Vec<u8> {
    let mut bytes = vec![source.pick(&[3, 1, 3, 2])];
    if bytes == [3] {
        bytes.push(source.below(32) as u8);
        (0..source.below(4)).for_each(|_| bytes.extend(source.pick(&CHANGES)));
    } else {
        bytes.extend(b"\x03a.bhello");
    }
    packets::damaged(source, bytes)
}

pub(crate) fn call(source: &mut Source<'_>, world: &mut World) {
    let (group, ticket, pattern) =
        (world.group, world.next_ticket(), source.pick(&[">", "a.b", "*.b", ""]));
    let (subject, key, bytes, timeout) = ("a.b", "k", &b"v"[..], Duration::from_secs(1));
    let call = source.pick(&[
        SubjectCall::Subscribe { pattern, ticket },
        SubjectCall::Watch { pattern },
        SubjectCall::List { pattern, ticket },
        SubjectCall::Announce { subject, key, value: bytes, ticket },
        SubjectCall::Withdraw { subject, key },
        SubjectCall::Unsubscribe { pattern },
        SubjectCall::Unwatch { pattern },
    ]);
    let sent = [(Response::None, None), (Response::Whole, Some(timeout))];
    let sent = source.once_in(3).then(|| source.pick(&sent));
    world.command(|engine, now| {
        let Some((response, timeout)) = sent else { return engine.subject_call(now, group, call) };
        let message = GroupMessage::new(Target::Subject(subject.into()), bytes, response)?;
        engine.send_in_group(now, group, &message, Some(GroupCall { ticket, timeout }))
    });
}

//! Each kind of call in a group, with each fault, at each moment. No call has a timeout, and each must end once.

#![allow(clippy::expect_used)] // in helpers of tests

use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, Response, Target};
use seafoam_proto::{Error, ErrorCode, GroupEvent, Notice};
use seafoam_sim::Sending;

use crate::steps::Steps;
use crate::subjects::{Chat, LONG, MOMENT};
use crate::support::{millis, name_of, seconds};

const CALLER: usize = 0;
const CALLEE: usize = 1;
const TICKET: u64 = 1000;
/// The time after a fault in which a call must end, if its handler responds when it still can.
const PATIENCE: Duration = Duration::from_secs(45);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Kind {
    Send,
    Publish,
    Request,
    SubjectRequest,
    Ask,
    Stream,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Moment {
    InFlight,
    Handling,
    AfterFirstPart,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    None,
    Cut(Duration),
    CutFrom(usize, Duration),
    Pause(usize, Duration),
    Kill,
    Vanish,
    Restart,
    LeaveGroup(usize),
    LeaveCluster(usize),
}

fn faults() -> Vec<Fault> {
    let mut faults = vec![Fault::None, Fault::Kill, Fault::Vanish, Fault::Restart];
    for node in [CALLER, CALLEE] {
        faults.extend([Fault::LeaveGroup(node), Fault::LeaveCluster(node)]);
    }
    // They end before, around and after the time in which a member is declared dead.
    for span in [500, 1500, 2000, 3000, 6000, 20_000].map(millis) {
        faults.push(Fault::Cut(span));
        for node in [CALLER, CALLEE] {
            faults.extend([Fault::CutFrom(node, span), Fault::Pause(node, span)]);
        }
    }
    faults
}

impl Chat {
    fn begin_call(&mut self, kind: Kind) {
        let (group, name) = (self.groups[CALLER], name_of(CALLEE));
        let (target, response) = match kind {
            Kind::Send => (Target::of(Some(&name)), Response::None),
            Kind::Publish => (Target::All, Response::None),
            Kind::Request => (Target::of(Some(&name)), Response::Whole),
            Kind::SubjectRequest => (Target::Subject("work".into()), Response::Whole),
            Kind::Ask => (Target::All, Response::Whole),
            Kind::Stream => (Target::of(Some(&name)), Response::Parts),
        };
        let message = GroupMessage::new(target, b"call", response);
        self.world
            .call(CALLER, |it, now| it.send_message(now, group, message, Some((TICKET, None))));
    }

    fn suffer(&mut self, fault: Fault) {
        let world = &mut self.world;
        match fault {
            Fault::None => {}
            Fault::Cut(_) => world.network.partition(&[CALLER], &[CALLEE]),
            Fault::CutFrom(node, _) => world.network.cut_one_way(node, 1 - node),
            Fault::Pause(node, span) => world.pause(node, span),
            Fault::Kill => world.crash(CALLEE),
            Fault::Vanish => world.vanish(CALLEE),
            Fault::Restart => world.restart(CALLEE, &[CALLER]),
            Fault::LeaveGroup(node) => world.leave_group(node, self.groups[node]),
            Fault::LeaveCluster(node) => world.leave(node),
        }
        if let Fault::Cut(span) | Fault::CutFrom(_, span) | Fault::Pause(_, span) = fault {
            world.run(span);
            world.network.heal();
        }
    }

    /// Returns the ids of the requests that the callee has received.
    fn requests(&self) -> Vec<u64> {
        let ids = self.world.seen_in_groups.iter().filter_map(|seen| match seen.event {
            GroupEvent::Request { id, .. } | GroupEvent::SubjectRequest { id, .. } => Some(id),
            _ => None,
        });
        ids.collect()
    }

    /// Returns the payloads that the caller has received, and each end of its call.
    fn results(&self) -> (Vec<u8>, Vec<Result<(), Error>>) {
        let (mut payloads, mut ends) = (Vec::new(), Vec::new());
        for (_, notice) in self.world.notices.iter().filter(|(node, _)| *node == CALLER) {
            match notice {
                Notice::GroupSent { ticket: TICKET, missing, .. } => {
                    ends.push(missing.first().map_or(Ok(()), |_| Err(Error::member_gone(""))));
                }
                Notice::GroupAnswer { ticket: TICKET, event: Some(event), is_last } => {
                    assert_eq!(ends, [], "{event:?} follows the end");
                    payloads.extend(event.payload().into_iter().flatten());
                    let (GroupEvent::Answer { error, .. } | GroupEvent::Closed { error }) = event
                    else {
                        panic!("{event:?}")
                    };
                    ends.extend(is_last.then(|| error.as_deref().cloned().map_or(Ok(()), Err)));
                }
                _ => {}
            }
        }
        (payloads, ends)
    }
}

/// Returns what is wrong with one cell.
fn play(kind: Kind, moment: Moment, fault: Fault) -> Result<(), String> {
    let mut chat = Chat::served(2);
    assert!(chat.subscribe(CALLEE, "work", LONG));
    chat.begin_call(kind);
    if moment != Moment::InFlight {
        chat.world.run(MOMENT);
    }
    let mut whole = Vec::new();
    if moment == Moment::AfterFirstPart {
        let id = chat.requests()[0];
        chat.world.call(CALLEE, |engine, now| engine.reply_parts(now, id, &[[1].into()]));
        chat.world.run(MOMENT);
        whole.push(1);
    }
    chat.suffer(fault);
    chat.world.run(seconds(5));
    let requests = chat.requests();
    for id in requests.iter().filter(|_| fault != Fault::Restart) {
        chat.world.command(CALLEE, |engine, now| engine.reply(now, *id, Ok([2].into())));
    }
    whole.extend((!matches!(kind, Kind::Send | Kind::Publish)).then_some(2));
    chat.world.run_until(PATIENCE, |world| world.notices.iter().any(|(_, notice)| is_end(notice)));
    chat.world.run(seconds(2));

    let (payloads, ends) = chat.results();
    let is_right = match ends.as_slice() {
        [Ok(())] => payloads == whole,
        [Err(_)] if fault == Fault::None => false,
        // This code promises that another member can safely get the request.
        [Err(error)] if error.code() == ErrorCode::UnknownNode => requests.is_empty(),
        [Err(error)] if error.code() == ErrorCode::Closed => {
            matches!(fault, Fault::LeaveGroup(CALLER) | Fault::LeaveCluster(CALLER))
        }
        [Err(error)] => error.is_member_gone(),
        _ => false,
    };
    match is_right && requests.len() <= 1 {
        true => Ok(()),
        false => Err(format!("{kind:?} {moment:?} {fault:?}: {requests:?} {payloads:?} {ends:?}")),
    }
}

const fn is_end(notice: &Notice) -> bool {
    matches!(
        notice,
        Notice::GroupSent { ticket: TICKET, .. }
            | Notice::GroupAnswer { ticket: TICKET, is_last: true, .. }
    )
}

#[test]
fn each_call_ends_once_with_its_whole_result_or_a_true_error() {
    let requests = [Kind::Request, Kind::SubjectRequest, Kind::Ask, Kind::Stream];
    let mut calls = vec![(Kind::Send, Moment::InFlight), (Kind::Publish, Moment::InFlight)];
    calls.extend(
        requests.into_iter().flat_map(|it| [(it, Moment::InFlight), (it, Moment::Handling)]),
    );
    calls.push((Kind::Stream, Moment::AfterFirstPart));
    let cells = faults().into_iter().flat_map(|fault| calls.iter().map(move |call| (*call, fault)));
    let wrong: Vec<_> =
        cells.filter_map(|((kind, moment), fault)| play(kind, moment, fault).err()).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

//! Creates well-formed election messages.

use std::time::Duration;

use seafoam_proto::election::rules::{
    Accept, Accepted, Answer, Ballot, HighestTerm, Owner, Prepare, Promise, Verdict,
};
use seafoam_proto::hash;
use seafoam_proto::wire::{ElectionMessage, Identity};

use crate::source::Source;

fn owner(source: &mut Source<'_>, of: &Identity) -> Owner {
    if source.once_in(4) {
        return Owner { generation: source.any(), instance: source.any(), name: source.any() };
    }
    Owner { generation: of.generation, instance: of.instance, name: hash::elector(&of.name) }
}

fn ballot(source: &mut Source<'_>, of: &Identity) -> Ballot {
    Ballot { counter: u32::from(source.any::<u8>()), owner: owner(source, of) }
}

fn answer(source: &mut Source<'_>, of: &Identity) -> Answer {
    match source.below(4) {
        0 => Answer::Free { own: None },
        1 => Answer::Free { own: Some(source.any()) },
        2 => Answer::Held {
            owner: owner(source, of),
            remaining: Duration::from_millis(u64::from(source.any::<u32>())),
        },
        _ => Answer::Rejected { promised: source.any() },
    }
}

/// Creates an election message of any kind, usually with the given sender as the owner.
pub fn word(source: &mut Source<'_>, of: &Identity) -> ElectionMessage {
    let (ballot, place) = (ballot(source, of), source.pick(&[0, 1, 2, 15, 255]));
    let term = source.pick(&[0, 1, u64::MAX]);
    match source.below(14) {
        0 => ElectionMessage::Prepare(Prepare { ballot, pre_vote: source.any() }),
        1 => {
            let (pre_vote, term_is_yours) = (source.any(), source.any());
            let answer = answer(source, of);
            ElectionMessage::Promise {
                place,
                vote: Promise { ballot, pre_vote, answer, term, term_is_yours },
            }
        }
        2 => ElectionMessage::Accept(Accept { ballot, term }),
        3 => {
            let refused = Verdict::Refused { promised: source.any(), term };
            let verdict = if source.any() { Verdict::Granted } else { refused };
            ElectionMessage::Accepted {
                place,
                grant: Accepted { ballot, verdict },
                durable: source.any(),
            }
        }
        4 => ElectionMessage::Release { ballot, successor: source.any() },
        5 => ElectionMessage::Released { place, ballot },
        6 => ElectionMessage::Free(ballot),
        7 => ElectionMessage::Handoff(ballot),
        8 => ElectionMessage::TermAsk(ballot),
        9 => {
            let owner = source.any::<bool>().then_some(ballot.owner);
            let floor = source.any::<bool>().then_some(HighestTerm { term, owner });
            ElectionMessage::TermTell { place, ballot, floor }
        }
        10 => ElectionMessage::ListAsk(ballot),
        11 => ElectionMessage::ListSet { ballot, term },
        12 => {
            let (durable, written) = (source.any(), source.any());
            ElectionMessage::ListTell { place, ballot, durable, written, term }
        }
        _ => ElectionMessage::ListNews { ballot, version: source.pick(&[0, 1, 2, u32::MAX]) },
    }
}

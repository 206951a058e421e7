//! The messages about claims: their cases and their JSON form.

use std::time::Duration;

use seafoam_proto::hash;
use seafoam_proto::wire::{Bid, ClaimAnswer, ClaimMessage, Message, RowId};
use serde_json::{Value, json};

use super::cases::Case;
use super::json::hex;

pub fn cases() -> Vec<Case> {
    let (key, day) = (hash::claim("send invoices 2026-12"), Duration::from_secs(86_400));
    let (bid, voters, sent) = (Bid { caller: 1 << 60 | 5, attempt: 2 }, 0xfeed, 1 << 41);
    let (nonce, start) = (1 << 50 | 3, RowId { key, caller: RowId::TAKEN });
    let vote = |answer| ClaimMessage::Vote { bid, sent, answer };
    let page = |next, blank| ClaimMessage::Page { nonce, rows: 0, next, blank, founder: !blank };
    let messages = [
        ("claim_ask", ClaimMessage::Ask { key, bid, voters, sent, remember: day }),
        ("claim_vote granted", vote(ClaimAnswer::Granted)),
        ("claim_vote held", vote(ClaimAnswer::Held(Bid { caller: 7, attempt: 1 }))),
        ("claim_vote taken", vote(ClaimAnswer::Taken(day))),
        ("claim_vote full", vote(ClaimAnswer::Full)),
        ("claim_vote copying", vote(ClaimAnswer::Copying)),
        ("claim_vote other voters", vote(ClaimAnswer::OtherVoters)),
        ("claim_vote ended", vote(ClaimAnswer::Ended)),
        ("claim_end", ClaimMessage::End { key, bid, taken: day, won: true }),
        ("claim_offer", ClaimMessage::Offer { voters, round: 4 }),
        ("claim_pull", ClaimMessage::Pull { voters, round: 4, nonce, start }),
        ("claim_page", page(Some(start), false)),
        ("claim_page, the last", page(None, true)),
    ];
    messages.map(|(name, message)| (name, Message::Claim { from: 1, message }, vec![])).to_vec()
}

pub fn json(from: u32, message: &ClaimMessage) -> Value {
    let row = |id: RowId| json!({ "key": hex(&id.key), "caller": id.caller.to_string() });
    match *message {
        ClaimMessage::Ask { key, bid: own, voters, sent, remember } => json!({
            "kind": "claim_ask", "from": from, "key": hex(&key), "bid": bid(own),
            "voters": voters.to_string(), "sent": sent.to_string(), "remember": millis(remember),
        }),
        ClaimMessage::Vote { bid: own, sent, answer: given } => json!({
            "kind": "claim_vote", "from": from, "bid": bid(own), "sent": sent.to_string(),
            "answer": answer(given),
        }),
        ClaimMessage::End { key, bid: own, taken, won } => json!({
            "kind": "claim_end", "from": from, "key": hex(&key), "bid": bid(own),
            "taken": millis(taken), "won": won,
        }),
        ClaimMessage::Offer { voters, round } => json!({
            "kind": "claim_offer", "from": from, "voters": voters.to_string(), "round": round,
        }),
        ClaimMessage::Pull { voters, round, nonce, start } => json!({
            "kind": "claim_pull", "from": from, "voters": voters.to_string(), "round": round,
            "nonce": nonce.to_string(), "start": row(start),
        }),
        ClaimMessage::Page { nonce, rows, next, blank, founder } => json!({
            "kind": "claim_page", "from": from, "nonce": nonce.to_string(), "rows": rows,
            "next": next.map(row), "blank": blank, "founder": founder,
        }),
    }
}

fn bid(bid: Bid) -> Value {
    json!({ "caller": bid.caller.to_string(), "attempt": bid.attempt })
}

fn millis(span: Duration) -> String {
    span.as_millis().to_string()
}

fn answer(answer: ClaimAnswer) -> Value {
    match answer {
        ClaimAnswer::Granted => json!("granted"),
        ClaimAnswer::Held(other) => json!({ "held": bid(other) }),
        ClaimAnswer::Taken(remaining) => json!({ "taken": millis(remaining) }),
        ClaimAnswer::Full => json!("full"),
        ClaimAnswer::Copying => json!("copying"),
        ClaimAnswer::NoDisk => json!("no_disk"),
        ClaimAnswer::OtherVoters => json!("other_voters"),
        ClaimAnswer::Ended => json!("ended"),
    }
}

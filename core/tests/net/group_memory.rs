//! Large messages of groups: how their receiver shares its memory between the senders.

use std::sync::Arc;

use seafoam::{GroupEvent, limits};

use crate::by_hand::ByHand;
use crate::net_support::{LONG, cluster_name, config, join, start, wait_for};

/// More than the window of a stream, so the receiver has begun to read the message.
const BEGUN_BYTES: usize = 16 << 20;

#[test]
fn members_that_stop_within_large_messages_do_not_delay_others() {
    let name = cluster_name();
    let receiver = start(config(&name));
    let inbox = receiver.group("files").unwrap();
    let announced: Arc<[u8]> = vec![0; limits::GROUP_MESSAGE_BYTES].into();
    let silent: Vec<_> = (0..4).map(|_| ByHand::join(&name, &receiver, "files")).collect();
    let _begun: Vec<_> =
        silent.iter().map(|it| it.begin(&receiver, &announced, BEGUN_BYTES)).collect();
    let healthy = join(&name, &receiver);
    let group = healthy.group("files").unwrap();
    group.ready(2, LONG).wait().unwrap();
    let to = receiver.local_node().unwrap().name.clone();
    let sent = group.send(&to, &vec![7; 3 << 20]);
    let is_message = |event: &GroupEvent| matches!(event, GroupEvent::Message { .. });
    let (event, _) = wait_for(inbox.events(), "message", is_message);
    assert_eq!(event.payload().map(<[u8]>::len), Some(3 << 20));
    sent.wait().unwrap();
}

#[test]
fn a_stream_closes_if_a_partial_message_stalls() {
    let name = cluster_name();
    let receiver = start(config(&name));
    let _inbox = receiver.group("files").unwrap();
    let silent = ByHand::join(&name, &receiver, "files");
    let announced: Arc<[u8]> = vec![0; 100_000].into();
    silent.begin(&receiver, &announced, 1).await_close();
}

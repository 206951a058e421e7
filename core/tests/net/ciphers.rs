//! The choice of a cipher for the connections of groups.

use std::sync::mpsc;

use seafoam::{GroupEvent, LogLevel, flush_log, generate_key, set_log_level, set_logger};

use crate::net_support::{
    LONG, address, cluster_name, config, ran_in_own_process, start, wait_for,
};

fn has_aes() -> bool {
    #[cfg(target_arch = "x86_64")]
    return is_x86_feature_detected!("aes") && is_x86_feature_detected!("pclmulqdq");
    #[cfg(all(target_arch = "aarch64", target_endian = "little"))]
    return std::arch::is_aarch64_feature_detected!("aes");
    #[allow(unreachable_code, reason = "for the other architectures")]
    false
}

#[test]
fn both_ends_use_aes_if_the_processor_has_it() {
    if ran_in_own_process() {
        return;
    }
    let (sender, lines) = mpsc::channel();
    set_logger(Some(Box::new(move |_, text| drop(sender.send(text.to_owned())))));
    set_log_level(LogLevel::Debug);
    let (name, key) = (cluster_name(), generate_key().unwrap());
    let first = start(config(&name).keys(key.as_str()));
    let second = start(config(&name).keys(key.as_str()).initial_hosts(vec![address(&first)]));
    let [writer, reader] = [&first, &second].map(|cluster| cluster.group("files").unwrap());
    writer.ready(2, LONG).wait().unwrap();
    // Lengths around a read, a write and a frame of each cipher.
    for length in [65_536_usize, 131_072, 262_144, 393_216, 1 << 20] {
        for length in length - 34..=length + 1 {
            let payload: Vec<_> = (0..=250).collect::<Vec<u8>>().repeat(length / 251 + 1);
            let sent = writer.publish_within(&payload[..length], LONG);
            let is_message = |event: &GroupEvent| matches!(event, GroupEvent::Message { .. });
            let (event, _) = wait_for(reader.events(), "message", is_message);
            assert!(event.payload() == Some(&payload[..length]), "{length} bytes");
            assert!(sent.wait().unwrap().is_complete());
        }
    }
    flush_log(LONG);
    let chosen: Vec<_> = lines.try_iter().filter(|line| line.contains(" encrypts with ")).collect();
    let expected = if has_aes() { "AES-256-GCM" } else { "TLS 1.3, ChaCha20-Poly1305" };
    // A connection that broke would be opened again.
    assert!(chosen.len() == 2 && chosen.iter().all(|line| line.ends_with(expected)), "{chosen:?}");
}

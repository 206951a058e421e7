//! Lets a running node ping other members, which tests UDP with its own port, keys and cluster name.

use std::net::SocketAddr;

use super::finding::Finding;
use super::subject::Running;
use crate::client::{Client, Member, Node, Pong, Request, encoded};
use crate::incident::KEY_FIX;
use crate::outcome::{NO, Outcome};
use crate::show::verb_of;

/// Number of pings without an answer that count as a failure.
const ATTEMPTS: usize = 2;

/// Tests addresses. Each comes with the result of a TCP connection from this host, if there was one.
pub async fn check(node: &Running, targets: &[(SocketAddr, Option<bool>)]) -> Vec<Finding> {
    let port = node.subject.port();
    let may_use_tcp = node.subject.get("udp") == "false"
        || node.table.problems.iter().any(|problem| problem.check == "links");
    let probe = if may_use_tcp { "pings" } else { "UDP" };
    let start = |&(at, accepts): &(SocketAddr, Option<bool>)| {
        let there = node.table.members.iter().filter(|member| member.socket() == Some(at));
        // Several processes can have had this address. Prefer the one that may still run.
        let member = there.max_by_key(|member| (member.is_healthy(), member.is_silent()));
        tokio::spawn(examine(node.client.clone(), member.cloned(), (at, accepts), port, probe))
    };
    let mut findings = Vec::new();
    for task in targets.iter().map(start).collect::<Vec<_>>() {
        findings.extend(task.await.ok().flatten());
    }
    findings
}

async fn examine(
    client: Client,
    member: Option<Node>,
    (at, accepts): (SocketAddr, Option<bool>),
    port: u16,
    probe: &str,
) -> Option<Finding> {
    let Some(Node { name, status, .. }) = member.filter(|member| member.status != "unknown") else {
        let text = format!("{at} is not in the member table of the node");
        let cure = "give both the same cluster_name and the same keys (or none), and list one in \
                    initial_hosts of the other; or it is another program";
        // A failed TCP connection has its own finding already.
        return (accepts != Some(false)).then(|| Finding::problem("membership", text, cure));
    };
    let shown = if name == at.to_string() { name.clone() } else { format!("{name} ({at})") };
    let verb = verb_of(&status);
    let silence = format!("{shown} {verb} {status}, and does not answer {probe} from port {port}");
    Some(match ping(&client, &name).await {
        Ok(Some(millis)) => {
            let text = format!("{shown} answers {probe} from port {port}, in {millis:.1} ms");
            Finding::ok("udp", text)
        }
        Ok(None) => {
            let member = client.read(Request::member(&name)).await.ok();
            explain(silence, member.as_ref(), accepts, (port, at.port()))
        }
        Err(failure) => {
            let text = format!("the node cannot ping {name}: {failure}");
            Finding::problem("udp", text, "set SEAFOAM_KEYS if it needs a key, or read its log")
        }
    })
}

/// Returns the finding for a member that does not respond to pings. It suggests `forget` only for
/// a process that is known to have exited, because silence can be a partition.
fn explain(
    silence: String,
    member: Option<&Member>,
    accepts: Option<bool>,
    (port, other_port): (u16, u16),
) -> Finding {
    if let Some(keys) = member.and_then(Member::blocking_key) {
        return Finding::problem("keys", format!("{silence}: {keys}"), KEY_FIX);
    }
    if accepts == Some(true) {
        let text = format!("{silence}, although it accepts TCP connections");
        let cure = format!(
            "open UDP port {port} here and {other_port} there, in both directions; or its process is paused"
        );
        return Finding::problem("udp", text, cure);
    }
    let has_exited = |member: &&Member| {
        member.node.status == "left"
            || member.why.as_ref().is_some_and(|why| why.verdict() == "gone")
    };
    let cure = match member.filter(has_exited) {
        Some(member) => format!("if it will not return: seafoam forget {}", member.node.name),
        None => "check that its host runs, and the network of both hosts".to_owned(),
    };
    Finding::problem("udp", silence, cure)
}

/// Returns the round-trip time, or `None` without an answer.
async fn ping(client: &Client, name: &str) -> Outcome<Option<f64>> {
    for _ in 0..ATTEMPTS {
        match client.read::<Pong>(Request::post(format!("/members/{}/ping", encoded(name)))).await {
            Ok(pong) => return Ok(Some(pong.millis)),
            Err(failure) if failure.exit == NO => {}
            Err(failure) => return Err(failure),
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cure(fields: &str) -> String {
        let member = format!(r#"{{"name": "b", "status": "dead", "stuck_groups": [], {fields}}}"#);
        let member = serde_json::from_str(&member).expect("a member");
        explain(String::new(), Some(&member), Some(false), (1, 2)).cure.expect("a cure")
    }

    #[test]
    fn forget_is_suggested_only_for_a_process_that_has_exited() {
        assert!(cure(r#""why": {"own_hint": "gone"}"#).ends_with("seafoam forget b"));
        assert!(!cure(r#""why": {"own_hint": "silent"}"#).contains("forget"));
        assert!(!cure(r#""why": null"#).contains("forget"));
        assert_eq!(cure(r#""key_mismatch": "key 1a2b""#), KEY_FIX);
    }
}

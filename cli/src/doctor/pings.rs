//! Lets a running node ping other members, which tests UDP with its own port, keys and cluster name.

use std::net::SocketAddr;

use super::finding::Finding;
use super::subject::Running;
use crate::client::{Client, Node, Pong, Request, encoded};
use crate::outcome::{NO, Outcome};

/// Number of pings without an answer that count as a failure.
const ATTEMPTS: usize = 2;

/// Tests addresses. Each comes with the result of a TCP connection from this host, if there was one.
pub async fn check(node: &Running, targets: &[(SocketAddr, Option<bool>)]) -> Vec<Finding> {
    let port = node.subject.port();
    let start = |&(at, accepts): &(SocketAddr, Option<bool>)| {
        let there = node.table.members.iter().filter(|member| member.socket() == Some(at));
        let member = there.max_by_key(|member| (member.is_healthy(), member.is_silent()));
        tokio::spawn(examine(node.client.clone(), member.cloned(), (at, accepts), port))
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
) -> Option<Finding> {
    let Some(Node { name, status, .. }) = member.filter(|member| member.status != "unknown") else {
        let text = format!("{at} is not in the member table of the node");
        let cure = "give both the same cluster_name and the same keys (or none), and list one in \
                    initial_hosts of the other; or it is another program";
        return (accepts != Some(false)).then(|| Finding::problem("membership", text, cure));
    };
    let shown = if name == at.to_string() { name.clone() } else { format!("{name} ({at})") };
    let silence = format!("{shown} is {status}, and does not answer UDP from port {port}");
    Some(match (ping(&client, &name).await, accepts) {
        (Ok(Some(millis)), _) => {
            let text = format!("{shown} answers UDP from port {port}, in {millis:.1} ms");
            Finding::ok("udp", text)
        }
        (Ok(None), Some(true)) => Finding::problem(
            "udp",
            format!("{silence}, although it accepts TCP connections"),
            format!(
                "open UDP port {port} here and {} there, in both directions; or its process is paused",
                at.port()
            ),
        ),
        (Ok(None), _) => {
            let cure = format!("if it will not return: seafoam forget {name}");
            Finding::problem("udp", silence, cure)
        }
        (Err(failure), _) => {
            let text = format!("the node cannot ping {name}: {failure}");
            Finding::problem("udp", text, "read the log of the node")
        }
    })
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

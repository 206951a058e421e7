//! One run of a program on an event.

use std::io;
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use seafoam::{Cluster, Event, event_json};
use tokio::io::AsyncWriteExt;

use crate::child::{Child, spawn};
use crate::client::{ADDRESS_VARIABLE, AGENT_ADDRESS_VARIABLE, AGENT_TOKEN_VARIABLE};
use crate::show::printable_json;
use crate::tripwire::Tripwire;

/// Time between SIGTERM and SIGKILL.
const GRACE: Duration = Duration::from_secs(2);

/// A running program, in a process group of its own.
pub struct Program {
    child: Child,
    input: String,
    tripwire: Tripwire,
}

impl Program {
    pub fn start(words: &[String], event: &Event, agent: &Cluster, name: &str) -> io::Result<Self> {
        let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let word = if let Event::Status { status, .. } = event {
            status.word()
        } else {
            event.kind().word()
        };
        let mut command = Command::new(program);
        command.args(arguments).stdin(Stdio::piped()).env("SEAFOAM_EVENT", word);
        set_variable(&mut command, "SEAFOAM_NODE", event.node().map(|node| &*node.name));
        command.env("SEAFOAM_AGENT_NAME", name);
        pass_endpoint(&mut command, agent);
        seafoam_os::start_group(&mut command);
        let tripwire = Tripwire::attach(&mut command)?;
        let input = printable_json(&event_json(event)) + "\n";
        Ok(Self { child: spawn(command)?, input, tripwire })
    }

    pub fn id(&self) -> u32 {
        self.child.id().unwrap_or(0)
    }

    /// Waits for the program to end, or ends it when `cancelled` completes with a reason.
    ///
    /// # Errors
    /// Returns why the program was not successful.
    pub async fn finish(self, cancelled: impl Future<Output = String>) -> Result<(), String> {
        let Self { mut child, input, tripwire } = self;
        let stdin = child.stdin.take();
        let work = async {
            if let Some(mut stdin) = stdin {
                let _ = stdin.write_all(input.as_bytes()).await; // it need not read its input
            }
            child.wait().await
        };
        tokio::select! {
            status = work => {
                tripwire.release(); // a service that the program has started may outlive the agent
                status.map_err(|error| error.to_string()).and_then(check_status)
            }
            why = cancelled => {
                terminate(&mut child).await;
                Err(format!("was ended, because {why}"))
            }
        }
    }
}

/// Makes the command `seafoam` in a program ask this agent, and no other node of the machine. The
/// variables are not settings, because those would also apply to a node that the program starts.
fn pass_endpoint(command: &mut Command, agent: &Cluster) {
    let address = agent.settings().ok().and_then(|settings| settings.admin_address);
    command.env(AGENT_ADDRESS_VARIABLE, address.as_deref().unwrap_or("none"));
    set_variable(command, AGENT_TOKEN_VARIABLE, agent.endpoint_token().as_deref());
    if std::env::var_os(ADDRESS_VARIABLE).is_some() {
        // It takes precedence, and can name a range of ports, or the endpoint of another node.
        set_variable(command, ADDRESS_VARIABLE, address.as_deref());
    }
}

/// Sets a variable, or removes the value that the program would inherit.
fn set_variable(command: &mut Command, name: &str, value: Option<&str>) {
    match value {
        Some(value) => command.env(name, value),
        None => command.env_remove(name),
    };
}

fn check_status(status: ExitStatus) -> Result<(), String> {
    match status.code() {
        Some(0) => Ok(()),
        Some(code) => Err(format!("failed with exit code {code}")),
        None => Err(format!("failed: {status}")),
    }
}

/// Asks the process group of a program to exit, and kills it after [`GRACE`].
async fn terminate(child: &mut Child) {
    let Some(group) = child.id() else { return };
    if seafoam_os::end_group(group, false) {
        let _ = tokio::time::timeout(GRACE, child.wait()).await;
        seafoam_os::end_group(group, true);
    }
    // A program that has changed its user cannot be killed, so the wait has a limit.
    let _ = tokio::time::timeout(GRACE, child.kill()).await;
}

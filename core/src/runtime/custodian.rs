//! This node as a custodian: it keeps the wills of other members on its host, and executes each when
//! its process has ended.

use std::sync::Arc;
use std::time::Duration;

use seafoam_os::will::{Listener, Receiver};
use seafoam_proto::will::{Deposit, FRAME_BYTES, Will};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::slots::{Counted, has_spare_descriptors};
use crate::limits;
use crate::log::LogLimiter;
use crate::shared::Shared;

/// Time in which a new connection must bring a will.
const FIRST_FRAME: Duration = Duration::from_secs(2);
/// Time from the end of a connection in which its process must end. A process that lives longer has
/// called exec, or has closed a descriptor that it does not own.
const PROCESS_END: Duration = Duration::from_secs(2);
/// Time for which a custodian waits for the children of a process.
const CHILDREN_END: Duration = Duration::from_secs(60);
/// Pause after a failed `accept`, which would otherwise fail again immediately.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Accepts connections while the cluster runs.
pub(super) async fn listen(shared: Arc<Shared>, listener: Listener) {
    let permits = Arc::new(Semaphore::new(limits::WILLS));
    let failing = LogLimiter::default();
    loop {
        let connection = match listener.accept().await {
            Ok(connection) => connection,
            Err(error) => {
                failing.warn(format_args!(
                    "the last will of a member on this host cannot be accepted, so its work would \
                     wait for its lease after a crash: {error}"
                ));
                sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        // A will stays for long, so it must not take the descriptors that other members need.
        let permit =
            Arc::clone(&permits).try_acquire_owned().ok().filter(|_| has_spare_descriptors());
        let Some(permit) = permit else {
            shared.counters.wills_refused.one();
            continue;
        };
        let counted = Counted::new();
        let task_shared = Arc::clone(&shared);
        super::spawn(&shared, async move {
            if let Some(will) = keep(&task_shared, connection).await {
                task_shared.feed(|engine, now| engine.execute_will(now, will));
            }
            drop((permit, counted));
        });
    }
}

/// Stores the will of one connection, and returns it when its process has exited, and also its
/// children if the will awaits them. Returns `None` after a revocation, an error or a timeout: the
/// will then moves no work.
async fn keep(shared: &Shared, mut connection: Receiver) -> Option<Will> {
    let (mut deposit, mut buffer) = (Deposit::default(), vec![0; FRAME_BYTES]);
    let mut length = timeout(FIRST_FRAME, connection.receive(&mut buffer)).await.ok()?.ok()?;
    while length > 0 {
        let frame = buffer.get(..length)?;
        deposit.apply(shared.feed(|engine, _| engine.read_will(frame))??);
        deposit.will()?; // a revocation ends the connection
        length = connection.receive(&mut buffer).await.ok()?;
    }
    // A closed connection does not prove an exit (see `PROCESS_END`). Executing the will of a
    // running process would give its work to a second one. Without a pidfd, the close must suffice.
    let will = deposit.will()?.clone();
    timeout(PROCESS_END, connection.process_ended()).await.ok()?.ok()?;
    timeout(CHILDREN_END, connection.children_ended()).await.ok()?.ok()?;
    Some(will)
}

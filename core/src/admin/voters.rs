//! The requests that list and change the voters.

use std::time::{Duration, Instant};

use seafoam_proto::unstable::{VoterChange, VoterReport, VoterStatus};
use tokio::time::sleep;

use super::answer::{Failure, Outcome, respond};
use super::asked::Asked;
use super::model::{Progress, Vote};
use crate::Result;
use crate::api::lighthouses::LighthouseEntry;
use crate::cluster::Cluster;

/// Interval at which a request checks for responses of members.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// Maximum delay of a response while voters report their state.
const SURVEY_TIME: Duration = Duration::from_secs(1);

/// Returns the voters as this node sees them, or `None` if it has no voter list.
pub(super) fn report(cluster: &Cluster) -> Result<Option<VoterReport>> {
    cluster.shared.with_engine(|engine, now| Ok(engine.voter_report(now)))
}

/// Asks the voters for their state, and waits briefly for them.
pub(super) async fn survey(cluster: &Cluster) -> Result<()> {
    let began = Instant::now();
    cluster.shared.with_engine(|engine, now| {
        engine.survey_voters(now);
        Ok(())
    })?;
    while cluster.shared.with_engine(|engine, _| Ok(engine.awaits_voters()))?
        && began.elapsed() < SURVEY_TIME
    {
        sleep(CHECK_INTERVAL).await;
    }
    Ok(())
}

pub(super) async fn states(asked: Asked) -> Outcome {
    let cluster = asked.cluster()?;
    survey(cluster).await?;
    let voters = report(cluster)?.map(|report| report.voters).unwrap_or_default();
    let describe = |VoterStatus { name, state, .. }: &VoterStatus| Vote {
        name: name.to_string(),
        state: state.word().to_owned(),
        can_vote: state.can_vote(),
        reason: state.reason().to_owned(),
    };
    respond(voters.iter().map(describe).collect::<Vec<_>>())
}

pub(super) async fn add(asked: Asked) -> Outcome {
    let (cluster, entry) = (asked.cluster()?, asked.text()?);
    let Some(entry) = LighthouseEntry::parse(entry) else {
        let shown: String = entry.chars().take(80).collect();
        let text = format!("{shown:?} is not a voter: accepted are name=host:port and ip:port");
        return Err(Failure::bad_request(text));
    };
    change(cluster, &VoterChange::Add(entry)).await
}

pub(super) async fn remove(asked: Asked) -> Outcome {
    change(asked.cluster()?, &VoterChange::Remove(asked.segment.clone())).await
}

/// Asks the leader once to change the voter list, and responds with the progress. The loop ends
/// because the engine has a time limit for the leader's response.
async fn change(cluster: &Cluster, change: &VoterChange) -> Outcome {
    let shared = &cluster.shared;
    let token = shared.with_engine(|engine, now| engine.request_voter_change(now, change))?;
    loop {
        if let Some(progress) = shared.with_engine(|engine, _| engine.take_voter_progress(token))? {
            return respond(Progress {
                complete: progress.is_complete,
                message: progress.message.to_string(),
            });
        }
        sleep(CHECK_INTERVAL).await;
    }
}

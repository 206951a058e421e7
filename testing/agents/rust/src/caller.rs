//! The role `caller`.

use std::time::Duration;

use seafoam::{Cluster, Config, Group, GroupEvent, limits};

use crate::{Outcome, argument};

fn call(group: &Group, call: &str, payload: &[u8]) -> seafoam::Result<()> {
    group.ready(2, Duration::from_secs(30)).wait()?;
    match call {
        "request" => group.request("callee", payload, limits::WAIT).wait().map(drop),
        "stream" => {
            let mut parts = group.stream("callee", payload, limits::WAIT)?;
            parts.iter().try_for_each(|part| part.map(|_| println!("part")))
        }
        _ => {
            let answers = group.ask(payload, limits::WAIT)?;
            while let Some(event) = answers.next_timeout(limits::WAIT)? {
                if let GroupEvent::Answer { error: Some(error), .. }
                | GroupEvent::Closed { error: Some(error) } = &*event
                {
                    return Err(seafoam::Error::clone(error));
                }
                if matches!(*event, GroupEvent::Closed { .. }) {
                    break;
                }
            }
            Ok(())
        }
    }
}

pub(crate) fn run() -> Outcome {
    let cluster = Cluster::start(Config::from_env()?).wait()?;
    match call(&cluster.group(&argument(2)?)?, &argument(3)?, argument(4)?.as_bytes()) {
        Ok(()) => println!("end ok"),
        Err(error) => println!("end {} {}", error.code(), u8::from(error.is_member_gone())),
    }
    Ok(())
}

//! The long run of the models, for `make model`. It prints one line for each model, and fails if a
//! result is not the expected one.

use std::process::ExitCode;

use seafoam_model::{
    Arbiter, ArbiterFault, Incident, Wills, Work, broken, broken_at_length, explore, rules,
    rules_at_length,
};

#[expect(clippy::print_stdout, reason = "its output is its purpose")]
fn main() -> ExitCode {
    let only: Vec<String> = std::env::args().skip(1).collect();
    let mut failed = 0_u32;
    let cases = [rules(), broken(), rules_at_length(), broken_at_length()].concat();
    for case in cases {
        let name = case.bounds.name;
        if !only.is_empty() && !only.iter().any(|word| name.contains(word.as_str())) {
            continue;
        }
        println!("model: {name} ...");
        let found = explore(&case.bounds);
        let right = case.is_met_by(&found);
        failed += u32::from(!right);
        println!("model: {name}: {}{found}", if right { "" } else { "NOT AS EXPECTED: " });
    }
    let is_chosen = only.is_empty() || only.iter().any(|it| "exclusive work".contains(it.as_str()));
    let incidents = [
        Incident::Crash,
        Incident::Handover,
        Incident::RecordedNote,
        Incident::Drop,
        Incident::DifferentLists,
        Incident::Pause,
    ];
    for incident in incidents.into_iter().filter(|_| is_chosen) {
        let name = format!("exclusive work, {incident:?}");
        println!("model: {name} ...");
        let (states, violated) = Work { ticks: 4, asks: 4, incident, broken: None }.explore();
        failed += u32::from(!violated.is_empty());
        println!("model: {name}: {violated:?} of the properties fail in {states} states");
    }
    let wills = Wills { ticks: 4, permits: 2, custodians: 2, broken: None };
    if only.is_empty() || only.iter().any(|word| "last wills".contains(word.as_str())) {
        println!("model: last wills ...");
        let (states, violated) = wills.explore(None);
        failed += u32::from(!violated.is_empty());
        println!("model: last wills: {violated:?} of the properties fail in {states} states");
    }
    // These take as long as all the others together, so they run only on request.
    let is_chosen = only.iter().any(|word| word == "arbiter");
    for model in arbiters().into_iter().filter(|_| is_chosen) {
        let Arbiter { nodes, requests, faults, .. } = &model;
        let name = format!("arbiter, {nodes} nodes, {requests} requests, {faults:?}");
        println!("model: {name} ...");
        let (states, violated) = model.explore();
        failed += u32::from(!violated.is_empty());
        println!("model: {name}: {violated:?} of the properties fail in {states} states");
    }
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns each fault in a longer run and with three nodes, and each pair of them.
fn arbiters() -> Vec<Arbiter> {
    use ArbiterFault::{Deletion, Failover, Release, Timeout, Will};
    let (all, mut models) = ([Timeout, Release, Deletion, Failover, Will], Vec::new());
    let model =
        |nodes, ticks, requests, faults| Arbiter { nodes, ticks, requests, faults, broken: None };
    for (index, first) in all.into_iter().enumerate() {
        models.extend([model(2, 5, 6, vec![first]), model(3, 4, 5, vec![first])]);
        let seconds = all[index..].iter().filter(|second| (first, **second) != (Will, Will));
        models.extend(seconds.map(|second| model(2, 4, 5, vec![first, *second])));
    }
    models
}

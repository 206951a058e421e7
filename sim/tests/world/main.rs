//! Clusters in virtual time, one file for each subject. All files are one program, because linking
//! a program takes time and one program keeps both cores busy until the end.
#![allow(clippy::unwrap_used, missing_docs)]
#![allow(clippy::wildcard_enum_match_arm)] // a test looks for one kind

mod support;
mod task_calls;

mod absence;
mod arbiter;
mod broadcasts;
mod claims;
mod cluster;
mod datacenters;
mod deployments;
mod detection;
mod exclusive;
mod facade;
mod first_terms;
mod flaps;
mod group_state;
mod group_work;
mod groups;
mod heartbeats;
mod hints;
mod instances;
mod isolated;
mod job_leases;
mod joining;
mod large_tables;
mod leaders;
mod leaving;
mod links;
mod locks;
mod many_groups;
mod matrix;
mod members;
mod messages;
mod mixed_settings;
mod moving;
mod operator;
mod ordering;
mod reachability;
mod relist;
mod requests;
mod scenarios;
mod sealed;
mod store_budget;
mod store_identity;
mod store_load;
mod subject_faults;
mod subjects;
mod swarm;
mod tasks;
mod validity;
mod watches;
mod wills;
mod work_report;

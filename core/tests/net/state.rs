//! Files in `state_dir`, over real sockets.

use std::path::PathBuf;

use crate::net_support::{
    address, cluster_name, config, crash, free_ports, join, leave, ready, start, temp_dir,
};
use seafoam::{Cluster, Config, ErrorCode, REMEMBER_FOREVER};

/// A folder for one test, which is removed when the test ends.
pub struct Folder(pub PathBuf);

impl Folder {
    pub fn new(name: &str) -> Self {
        let unique = format!("seafoam-{name}-{}", std::process::id());
        Self(temp_dir().join(unique).join("state"))
    }

    pub fn text(&self) -> &str {
        self.0.to_str().unwrap()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _gone = std::fs::remove_dir_all(self.0.parent().unwrap());
    }
}

#[test]
fn a_node_rejoins_its_cluster_without_a_seed() {
    let (name, folder) = (cluster_name(), Folder::new("peers"));
    let first = start(config(&name));
    let second = join(&name, &first);
    let kept = || config(&name).state_dir(folder.text());
    let third = start(kept().initial_hosts([address(&first).as_str()]));
    ready(&[&first, &second, &third], 3);
    leave(&third);
    // The seed is gone, so the third node finds the second one only through its file.
    crash(first);
    let third = start(kept());
    ready(&[&third, &second], 2);
    crash(third);
    // The file of another cluster is ignored.
    let alone = start(config(&cluster_name()).state_dir(folder.text()));
    assert_eq!(alone.all_nodes().unwrap().len(), 1);
    crash(alone);
    crash(second);
}

#[test]
fn nodes_that_ran_at_different_times_form_one_cluster_again() {
    let name = cluster_name();
    let ports = free_ports(4);
    let folders = ["a", "b", "c", "d"].map(Folder::new);
    let node = |at: usize| config(&name).listen_port(ports[at]).state_dir(folders[at].text());
    let seed = format!("127.0.0.1:{}", ports[0]);
    let all: Vec<_> = (0..4).map(|at| start(node(at).initial_hosts([seed.as_str()]))).collect();
    ready(&all.iter().collect::<Vec<_>>(), 4);
    all.into_iter().for_each(crash);
    // Nobody has a seed from here on. Two nodes run alone, and then the other two.
    for pair in [[0, 1], [2, 3]] {
        let [one, other] = pair.map(|at| start(node(at)));
        ready(&[&one, &other], 2);
        crash(one);
        crash(other);
    }
    let all: Vec<_> = (0..4).map(|at| start(node(at))).collect();
    ready(&all.iter().collect::<Vec<_>>(), 4);
    all.into_iter().for_each(crash);
}

#[test]
fn a_folder_belongs_to_one_node() {
    let (name, folder) = (cluster_name(), Folder::new("lock"));
    let kept = || config(&name).state_dir(folder.text());
    let first = start(kept());
    let error = Cluster::start(kept()).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::InvalidConfig);
    assert!(error.message().contains("it is in use"), "{error}");
    crash(first);
    crash(start(kept()));
    let below_a_file = folder.0.join("lock").join("nowhere");
    let below_a_file = config(&name).state_dir(below_a_file.to_str().unwrap());
    let error = Cluster::start(below_a_file).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::InvalidConfig);
    assert!(error.message().starts_with("state_dir = "), "{error}");
    assert!(error.message().contains("nowhere\": it cannot be created"), "{error}");
}

#[test]
fn a_damaged_file_is_ignored() {
    let (name, folder) = (cluster_name(), Folder::new("damaged"));
    std::fs::create_dir_all(&folder.0).unwrap();
    for bytes in [&b""[..], b"seafoam peers 1\n", &[0xff, 0xfe], b"end \nend 0000000000000000"] {
        std::fs::write(folder.0.join("peers"), bytes).unwrap();
        let node = start(config(&name).state_dir(folder.text()));
        assert_eq!(node.all_nodes().unwrap().len(), 1);
        crash(node);
    }
}

/// Returns the configuration of the sole voter "a", which has no `state_dir`, and a second port.
fn voter_in(folder: &Folder) -> (Config, u16) {
    let ports = free_ports(2);
    let voter = config(&cluster_name()).name("a").store_dir(folder.text());
    let voter = voter.lighthouses(vec![format!("a=127.0.0.1:{}", ports[0])]);
    (voter.listen_port(ports[0]), ports[1])
}

#[test]
fn a_voter_without_a_state_dir_remembers_its_claims_in_private_files() {
    let folder = Folder::new("default");
    let (voter, _) = voter_in(&folder);
    for wins in [true, false] {
        let node = start(voter.clone());
        assert_eq!(node.claim("invoices", REMEMBER_FOREVER).wait(), Ok(wins));
        let claims = PathBuf::from(node.get("state_dir").unwrap()).join("claims");
        assert!(claims.starts_with(&folder.0), "{claims:?}");
        crash(node);
        #[cfg(unix)]
        if wins {
            use std::os::unix::fs::PermissionsExt;
            assert_eq!(claims.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        }
    }
}

#[test]
fn a_voter_does_not_start_empty_beside_its_earlier_claims() {
    let (folder, added) = (Folder::new("earlier"), Folder::new("added"));
    let (voter, other_port) = voter_in(&folder);
    let node = start(voter.clone());
    assert_eq!(node.claim("invoices", REMEMBER_FOREVER).wait(), Ok(true));
    let earlier = node.get("state_dir").unwrap();
    let at_other_port = |name: &str| {
        let list = vec![format!("{name}=127.0.0.1:{other_port}")];
        voter.clone().name(name).lighthouses(list).listen_port(other_port)
    };
    let refusal = |config: Config| {
        let error = Cluster::start(config).wait().expect_err("it does not start");
        assert_eq!(error.code(), ErrorCode::InvalidConfig, "{error}");
        assert!(error.message().contains(&earlier), "{error}");
        error.message().to_owned()
    };
    assert!(refusal(at_other_port("a")).contains("its own cluster_name"));
    crash(node);
    let beyond_loopback = at_other_port("renamed").listen_ip("0.0.0.0").insecure(true);
    refusal(beyond_loopback.advertise_address(format!("127.0.0.1:{other_port}").as_str()));
    refusal(voter.clone().state_dir(added.text()));

    std::fs::rename(PathBuf::from(&earlier).join("claims"), added.0.join("claims")).unwrap();
    let node = start(voter.clone().state_dir(added.text()));
    assert_eq!(node.claim("invoices", REMEMBER_FOREVER).wait(), Ok(false));
}

#[test]
fn the_successor_of_a_voter_takes_its_directory_over() {
    let folder = Folder::new("successor");
    let (voter, other_port) = voter_in(&folder);
    let old = start(voter.clone());
    assert_eq!(old.claim("before", REMEMBER_FOREVER).wait(), Ok(true));
    let successor = voter.listen_port(other_port).wait_for_name(true);
    let new = start(successor.clone());
    assert_eq!(old.claim("during", REMEMBER_FOREVER).wait(), Ok(true));
    leave(&old);
    let wins = |node: &Cluster| {
        ["before", "during", "after"].map(|name| node.claim(name, REMEMBER_FOREVER).wait())
    };
    assert_eq!(wins(&new), [Ok(false), Ok(false), Ok(true)]);
    crash(new);
    let last = start(successor);
    assert_eq!(wins(&last), [Ok(false), Ok(false), Ok(false)]);
    crash(last);
}

#[test]
fn a_node_without_voters_leaves_the_file_of_claims_alone() {
    let (name, folder) = (cluster_name(), Folder::new("unread"));
    std::fs::create_dir_all(&folder.0).unwrap();
    std::fs::write(folder.0.join("claims"), "for a later voter").unwrap();
    let node = start(config(&name).fallback(true).state_dir(folder.text()));
    assert_eq!(
        node.claim("invoices", REMEMBER_FOREVER).wait().unwrap_err().code(),
        ErrorCode::NotValid
    );
    leave(&node);
    assert_eq!(std::fs::read_to_string(folder.0.join("claims")).unwrap(), "for a later voter");
}

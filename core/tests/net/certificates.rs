//! Members with certificates: who joins, what a handler learns, and what happens when the files change.

use std::io::Write;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, SanType,
};
use seafoam::{Cluster, Config, ErrorCode, Event, Group, GroupEvent, NodeStatus, generate_key};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, events, eventually, leave, ready, start, temp_dir,
    wait_for, wait_status,
};

const MEMBERS: &str = "spiffe://example.org/shop/*";
const DAY: Duration = Duration::from_hours(24);

type Authority = CertifiedIssuer<'static, KeyPair>;
type Change = fn(&mut CertificateParams);
type Cut<'a> = &'a (dyn Fn(&[Files; 2], &Cluster) + Sync);

fn authority_params(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

fn authority(name: &str) -> Authority {
    CertifiedIssuer::self_signed(authority_params(name), KeyPair::generate().unwrap()).unwrap()
}

fn identity(name: &str) -> String {
    format!("spiffe://example.org/{name}")
}

fn params(name: &str, lifetime: Duration) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.subject_alt_names = vec![SanType::URI(identity(name).try_into().unwrap())];
    params.not_after = (SystemTime::now() + lifetime).into();
    params
}

/// The files of one node.
struct Files(PathBuf);

impl Files {
    fn new(name: &str, issuer: &Authority) -> Self {
        let files = Self(temp_dir().join(cluster_name()));
        std::fs::create_dir(&files.0).unwrap();
        files.issue(&params(name, DAY), issuer);
        files.write("ca", issuer.pem());
        files.write("members", MEMBERS);
        files
    }

    fn path(&self, name: &str) -> String {
        self.0.join(name).to_str().unwrap().to_owned()
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let new = self.0.join("new");
        seafoam_os::disk::create_file(&new).unwrap().write_all(content.as_ref()).unwrap();
        std::fs::rename(new, self.0.join(name)).unwrap();
    }

    fn issue(&self, params: &CertificateParams, issuer: &Authority) {
        let key = KeyPair::generate().unwrap();
        self.write("cert", params.signed_by(&key, issuer).unwrap().pem());
        self.write("key", key.serialize_pem());
    }

    fn add_to(&self, config: Config) -> Config {
        let config = config.tls_cert_file(self.path("cert")).tls_key_file(self.path("key"));
        config
            .tls_ca_file(self.path("ca"))
            .tls_members(vec![format!("file:{}", self.path("members"))])
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

fn seeded(config: Config, seed: &Cluster) -> Config {
    config.initial_hosts(vec![address(seed)])
}

/// Starts two nodes that a loaded machine does not separate.
fn pair(files: &[Files; 2]) -> [Cluster; 2] {
    let config = config(&cluster_name()).profile("patient");
    let first = start(files[0].add_to(config.clone()));
    let second = start(seeded(files[1].add_to(config), &first));
    ready(&[&first, &second], 2);
    [first, second]
}

fn two_files(issuer: &Authority) -> [Files; 2] {
    ["shop/a", "shop/b"].map(|name| Files::new(name, issuer))
}

fn groups(nodes: [&Cluster; 2]) -> [Group; 2] {
    let groups = nodes.map(|node| node.group("orders").unwrap());
    groups.iter().for_each(|group| group.ready(2, LONG).wait().unwrap());
    groups
}

/// Sends a message, and returns the identity that its receiver gets.
fn identity_seen(from: &Group, to: &Group, length: usize) -> Option<String> {
    from.post(&vec![7; length]).unwrap();
    let (event, _) = wait_for(to.events(), "message", |event| event.payload().is_some());
    let GroupEvent::Message { sender, .. } = &*event else { panic!("{event:?}") };
    assert_eq!(sender.own_tags().count(), 0);
    sender.tls_identity().map(str::to_owned)
}

fn expiry(node: &Cluster) -> u64 {
    node.stats().unwrap().certificate_expiry_timestamp_seconds
}

fn seconds(params: &CertificateParams) -> u64 {
    params.not_after.unix_timestamp().try_into().unwrap()
}

#[test]
fn only_events_of_a_direct_connection_have_an_identity() {
    let files = two_files(&authority("root"));
    let [first, second] = pair(&files);
    let [a, b] = groups([&first, &second]);
    // The first message travels through the tunnel, and the long one on the connection of the groups.
    for length in [1, 100_000] {
        assert_eq!(identity_seen(&a, &b, length), Some(identity("shop/a")));
        assert_eq!(identity_seen(&b, &a, length), Some(identity("shop/b")));
    }
    let _call = a.request(&address(&first), b"", LONG);
    let (event, _) = wait_for(a.events(), "request", |event| event.payload().is_some());
    let GroupEvent::Request { sender, .. } = &*event else { panic!("{event:?}") };
    assert_eq!(sender.tls_identity(), Some(&*identity("shop/a")));
    let received = events(&first);
    second.broadcast(b"x").unwrap();
    let (event, _) = wait_for(&received, "broadcast", |it| matches!(it, Event::Broadcast { .. }));
    assert!(!format!("{event:?} {:?}", first.all_nodes()).contains("spiffe"));
    [first, second].into_iter().for_each(crash);
}

#[test]
fn a_stranger_joins_in_neither_direction() {
    let (root, other) = (authority("root"), authority("root"));
    let (own, foreign) = (Files::new("shop/a", &root), Files::new("shop/b", &other));
    let unlisted = Files::new("billing/b", &root);
    // The strangers accept the member, so that only its checks can fail.
    foreign.write("ca", other.pem() + &root.pem());
    unlisted.write("members", "spiffe://example.org/*/*");
    let strangers: [&dyn Fn(Config) -> Config; 4] = [
        &|config| foreign.add_to(config),
        &|config| unlisted.add_to(config),
        &|config| config.keys(generate_key().unwrap()),
        &|config| config.insecure(true),
    ];
    for stranger in strangers {
        let name = cluster_name();
        let (member, stranger) = (start(own.add_to(config(&name))), start(stranger(config(&name))));
        member.set_seeds(&[address(&stranger)]).unwrap();
        stranger.set_seeds(&[address(&member)]).unwrap();
        eventually("both have tried", || {
            let [of_member, of_stranger] = [&member, &stranger].map(|node| node.stats().unwrap());
            of_member.certificate_failures > 0 && of_stranger.streams_accepted > 0
        });
        for node in [member, stranger] {
            assert_eq!(node.healthy_nodes().unwrap().len(), 1);
            crash(node);
        }
    }
}

#[test]
fn a_member_is_cut_off_with_its_identity_its_authority_or_its_expiry() {
    let (root, other) = (authority("root"), authority("other"));
    let cuts: [Cut<'_>; 4] = [
        &|files, _| files[0].write("members", identity("shop/a")),
        &|_, first| first.set("tls_members", &identity("shop/a")).unwrap(),
        &|files, _| files[0].write("ca", root.pem()),
        &|_, _| (),
    ];
    let run = |index: usize| {
        let files = [Files::new("shop/a", &root), Files::new("shop/b", &other)];
        files.iter().for_each(|files| files.write("ca", root.pem() + &other.pem()));
        if index == 3 {
            files[1].issue(&params("shop/b", Duration::from_secs(15)), &other);
        }
        let [first, second] = pair(&files);
        let (observed, [a, b]) = (events(&first), groups([&first, &second]));
        assert_eq!(identity_seen(&b, &a, 100_000), Some(identity("shop/b")));
        cuts[index](&files, &first);
        wait_status(&observed, &address(&second), NodeStatus::Dead);
        assert!(first.stats().unwrap().certificate_failures > 0);
        // It returns without a restart.
        files[1].issue(&params("shop/b", DAY), &root);
        first.set("tls_members", MEMBERS).unwrap();
        wait_status(&observed, &address(&second), NodeStatus::Alive);
        [first, second].into_iter().for_each(crash);
    };
    std::thread::scope(|scope| {
        (0..cuts.len()).for_each(|index| drop(scope.spawn(move || run(index))));
    });
}

#[test]
fn no_message_is_lost_while_the_authority_is_replaced() {
    let (old, new) = (authority("old"), authority("new"));
    let files = two_files(&old);
    let nodes = pair(&files);
    let ([a, b], is_done) = (groups(nodes.each_ref()), AtomicBool::new(false));
    let send = || {
        let mut count = 0_u32;
        while !is_done.load(Ordering::Relaxed) {
            a.post(&count.to_le_bytes().repeat(500)).unwrap();
            count += 1;
            std::thread::park_timeout(Duration::from_millis(5));
        }
        a.post(b"").unwrap();
        count
    };
    let sent = std::thread::scope(|scope| {
        let sender = scope.spawn(send);
        let renew = |issuer: &Authority, days: u32| {
            for (index, name) in ["shop/a", "shop/b"].into_iter().enumerate() {
                let params = params(name, days * DAY);
                files[index].issue(&params, issuer);
                eventually("the renewal", || expiry(&nodes[index]) == seconds(&params));
            }
        };
        files.iter().for_each(|files| files.write("ca", old.pem() + &new.pem()));
        renew(&old, 2);
        renew(&new, 3);
        let opened = || nodes.iter().map(|node| node.stats().unwrap().streams_opened).sum::<u64>();
        let before = opened();
        files.iter().for_each(|files| files.write("ca", new.pem()));
        renew(&new, 4);
        eventually("new connections", || opened() >= before + 2);
        is_done.store(true, Ordering::Relaxed);
        sender.join().unwrap()
    });
    let mut received = 0_u32;
    wait_for(b.events(), "the last message", |event| {
        let Some(bytes) = event.payload().filter(|bytes| !bytes.is_empty()) else {
            return event.payload().is_some();
        };
        assert_eq!(bytes[..4], received.to_le_bytes());
        received += 1;
        false
    });
    assert_eq!(received, sent);
    nodes.into_iter().for_each(crash);
}

#[test]
fn a_wrong_renewal_changes_nothing_and_is_reported() {
    let root = authority("root");
    let files = Files::new("shop/a", &root);
    let node = start(files.add_to(config(&cluster_name())));
    let (before, failing) = (expiry(&node), || node.stats().unwrap().certificate_files_failing);
    files.issue(&params("shop/b", 2 * DAY), &root);
    eventually("the report", || failing() == 1);
    assert_eq!(expiry(&node), before);
    files.issue(&params("shop/a", 2 * DAY), &root);
    eventually("the renewal", || failing() == 0 && expiry(&node) > before);
    crash(node);
}

#[test]
fn a_cluster_moves_from_a_key_to_certificates() {
    let files = two_files(&authority("root"));
    let plain = config(&cluster_name()).profile("patient");
    let with_key = plain.clone().keys(generate_key().unwrap());
    let mut older = start(with_key.clone());
    let steps = [
        (files[0].add_to(with_key.clone()), [None, None]),
        (files[1].add_to(with_key), [None, None]),
        (files[0].add_to(plain.clone()), [Some(identity("shop/b")), None]),
        (files[1].add_to(plain), [Some(identity("shop/a")), Some(identity("shop/b"))]),
    ];
    for (config, expected) in steps {
        let newer = start(seeded(config, &older));
        let [a, b] = groups([&older, &newer]);
        assert_eq!([identity_seen(&a, &b, 100_000), identity_seen(&b, &a, 100_000)], expected);
        // Such a message opens a connection of its own.
        older.send(&address(&newer), &[1; 60_000]).wait().unwrap();
        newer.send(&address(&older), &[1; 60_000]).wait().unwrap();
        drop((a, b));
        leave(&std::mem::replace(&mut older, newer));
    }
    crash(older);
}

#[test]
fn usual_forms_of_the_files_work() {
    let (root, key) = (authority("root"), KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap());
    let mut limited = authority_params("intermediate");
    limited.not_after = (SystemTime::now() + DAY).into();
    let intermediate =
        CertifiedIssuer::signed_by(limited.clone(), KeyPair::generate().unwrap(), &root).unwrap();
    let mut named = CertificateParams::new(["A.Shop.svc".to_owned(), "other".to_owned()]).unwrap();
    named.not_after = (SystemTime::now() + 2 * DAY).into();
    let (own, files) = (named.signed_by(&key, &intermediate).unwrap(), Files::new("shop/a", &root));
    files.write("members", "\u{feff}# the shop\r\n\r\n *.shop.svc \r\n");
    let chain = own.pem() + &intermediate.pem();
    let all = format!("Bag Attributes\n{}{chain}", key.serialize_pem());
    let windows = |text: &str| {
        let text = format!("\u{feff}{}", text.replace("\r\n", "\n").replace('\n', "\r\n"));
        text.encode_utf16().flat_map(u16::to_le_bytes).collect()
    };
    let forms: [[Vec<u8>; 3]; 3] = [
        [all.clone().into(), all.into(), root.pem().into()],
        [windows(&chain), windows(&key.serialize_pem()), windows(&root.pem())],
        [own.der().to_vec(), key.serialize_der(), intermediate.der().to_vec()],
    ];
    for form in forms {
        ["cert", "key", "ca"].iter().zip(form).for_each(|(name, bytes)| files.write(name, bytes));
        let node = start(files.add_to(config(&cluster_name())));
        assert_eq!(expiry(&node), seconds(&limited));
        crash(node);
    }
}

fn assert_rejected(config: Config, cause: &str) {
    let error = Cluster::start(config).wait().expect_err(cause);
    assert_eq!(error.code(), ErrorCode::InvalidConfig, "{error}");
    assert!(error.message().contains(cause), "{cause}: {error}");
    assert!(!error.message().contains("PRIVATE KEY"), "{error}");
}

#[test]
fn a_wrong_file_fails_the_start_with_its_cause() {
    let root = authority("root");
    let certificates: [(Change, &str); 6] = [
        (|it| it.not_after = (SystemTime::now() - DAY).into(), "has expired"),
        (|it| it.not_before = (SystemTime::now() + DAY / 2).into(), "is not valid before"),
        (|it| it.subject_alt_names.clear(), "has no identity"),
        (|it| it.is_ca = IsCa::Ca(BasicConstraints::Unconstrained), "CA:TRUE"),
        (|it| it.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth], "clientAuth"),
        (|it| *it = params("billing/a", DAY), "example.org/billing/a, which is not in tls_members"),
    ];
    for (change, cause) in certificates {
        let (files, mut params) = (Files::new("shop/a", &root), params("shop/a", DAY));
        change(&mut params);
        files.issue(&params, &root);
        assert_rejected(files.add_to(config("shop")), cause);
    }
    let mut expired = authority_params("root");
    expired.not_after = (SystemTime::now() - DAY).into();
    for (name, content, cause) in [
        (
            "key",
            KeyPair::generate().unwrap().serialize_pem(),
            "not the key of the first certificate",
        ),
        ("key", "-----BEGIN ENCRYPTED PRIVATE KEY-----".to_owned(), "has a password"),
        ("key", root.pem(), "no private key"),
        ("cert", String::new(), "it is empty"),
        ("cert", root.pem()[..100].to_owned(), "damaged or incomplete"),
        ("cert", r#"{"certificate": ""}"#.to_owned(), "JSON"),
        ("ca", authority("other").pem(), "not signed by an authority in tls_ca_file"),
        ("ca", expired.self_signed(root.key()).unwrap().pem(), "has expired"),
        ("members", "# nobody".to_owned(), "list no identity"),
        ("members", "a.svc\nCN=shop".to_owned(), "line 2 is \"CN=shop\""),
    ] {
        let files = Files::new("shop/a", &root);
        files.write(name, content);
        assert_rejected(files.add_to(config("shop")), cause);
    }
}

#[test]
fn settings_that_would_weaken_certificates_are_rejected() {
    let files = Files::new("shop/a", &authority("root"));
    let complete = || files.add_to(config("shop"));
    assert_rejected(complete().tls_members(""), "also needs tls_members");
    assert_rejected(complete().tls_cert_file(""), "also needs tls_cert_file");
    assert_rejected(config("shop").tls_admins("ops.example.org"), "also needs tls_cert_file");
    assert_rejected(complete().tls_members("*"), "a URI such as");
    assert_rejected(complete().udp(true), "remove udp");
    assert_rejected(complete().last_will(true), "remove last_will");
    assert_rejected(files.add_to(Config::new().without_env()), "needs cluster_name");
    assert_rejected(
        complete().tls_key_file(KeyPair::generate().unwrap().serialize_pem()),
        "not a path",
    );
    let node = start(complete());
    assert!(node.set("tls_members", "").is_err());
    crash(node);
}

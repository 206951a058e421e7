use std::collections::BTreeSet;
use std::sync::Barrier;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

use seafoam_proto::secure::Key;

use super::*;
use crate::Config;
use crate::arbiter::{Record, check_store};

/// A directory that is deleted at the end of the test.
struct Scratch(PathBuf);

impl Scratch {
    fn new() -> Self {
        let path = std::env::temp_dir().join(format!("seafoam-test-{:x}", random().unwrap()));
        fs::create_dir(&path).unwrap();
        Self(path)
    }

    fn settings(&self) -> Settings {
        settings_in(&self.0)
    }

    fn open(&self) -> Directory {
        Directory::open(&self.settings()).unwrap()
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn settings_in(root: &Path) -> Settings {
    let mut settings = Config::new().resolve().unwrap();
    settings.store_dir = Some(root.to_str().unwrap().to_owned());
    settings
}

#[tokio::test]
async fn it_keeps_the_contract_of_a_store() {
    let root = Scratch::new();
    let (one, other) = (root.open(), root.open());
    assert_eq!(one.id(), other.id());
    assert_eq!(one.read("leader").await.unwrap().record.unwrap().value, first_record(0).1);
    check_store(&one, &other).await.unwrap();
}

/// Returns the sorted names in a directory.
fn names(directory: &Path) -> Vec<String> {
    let name = |entry: io::Result<fs::DirEntry>| entry.unwrap().file_name().into_string().unwrap();
    let mut names: Vec<_> = fs::read_dir(directory).unwrap().map(name).collect();
    names.sort();
    names
}

/// Replaces the value of a record.
fn put(files: &RecordFiles, value: &str, must_last: bool) -> String {
    let version = files.read().unwrap().map(|record| record.version);
    files.write(version.as_deref(), value, must_last).unwrap().unwrap()
}

/// Increments the number in a record, and returns the new one. Every eighth write is synced.
fn increment(files: &RecordFiles) -> u64 {
    loop {
        let record = files.read().unwrap();
        let next = record.as_ref().map_or(0, |record| record.value.parse::<u64>().unwrap()) + 1;
        let expected = record.as_ref().map(|record| &*record.version);
        if files.write(expected, &next.to_string(), next.is_multiple_of(8)).unwrap().is_some() {
            return next;
        }
    }
}

fn in_threads<T: Send>(count: usize, work: impl Fn() -> T + Sync) -> Vec<T> {
    let start = Barrier::new(count);
    let begin = || {
        start.wait();
        work()
    };
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..count).map(|_| scope.spawn(begin)).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

#[test]
fn racing_writers_lose_and_repeat_no_increment() {
    let root = Scratch::new();
    let files = RecordFiles(root.0.join("counter"));
    let mut all =
        in_threads(6, || (0..100).map(|_| increment(&files)).collect::<Vec<_>>()).concat();
    all.sort_unstable();
    assert_eq!(all, (1..=600).collect::<Vec<_>>());
    put(&files, "synced", true);
    put(&files, "last", false);
    assert_eq!(names(&files.0), ["601.synced", "602", "written"]);
}

#[test]
fn concurrent_creators_get_one_store() {
    for _ in 0..10 {
        let root = Scratch::new();
        let mut settings = settings_in(&root.0.join("missing").join("root"));
        settings.keys = keys(&[1]);
        let ids = in_threads(6, || Directory::open(&settings).unwrap().id());
        let store = Directory::open(&settings).unwrap();
        assert_eq!(ids, [store.id(); 6]);
        assert_eq!(names(store.path()), [format!("{:016x}", store.id()), ID.to_owned()]);
    }
}

#[test]
fn a_torn_value_is_replaced_by_the_last_synced_one() {
    let root = Scratch::new();
    let files = RecordFiles(root.0.join("record"));
    let versions = [put(&files, "synced", true), put(&files, "a", false), put(&files, "b", false)];
    let whole = fs::read(files.0.join("3")).unwrap();
    let cut = (0..whole.len()).map(|length| whole[..length].to_vec());
    for torn in cut.chain([vec![0; whole.len()], vec![0xff; whole.len()]]) {
        fs::write(files.0.join("3"), torn).unwrap();
        let record = files.read().unwrap().unwrap();
        assert!(record.value == "synced" && record.may_be_stale, "{record:?}");
        assert!(!versions.contains(&record.version));
    }
    let version = put(&files, "c", false);
    assert_eq!(files.read().unwrap(), Some(Record::new(version, "c".into())));
}

#[test]
fn a_torn_record_that_was_never_synced_is_missing() {
    let root = Scratch::new();
    let files = RecordFiles(root.0.join("record"));
    put(&files, "a", false);
    fs::write(files.0.join("1"), "").unwrap();
    assert_eq!(files.read().unwrap(), None);
    assert!(files.write(None, "b", false).unwrap().is_some());
}

#[test]
fn a_damaged_lost_or_unknown_synced_value_is_an_error() {
    let root = Scratch::new();
    let files = RecordFiles(root.0.join("record"));
    put(&files, "a", true);
    put(&files, "b", true);
    let assert_fails = |why: &str| {
        for error in [files.read().unwrap_err(), files.write(None, "c", true).unwrap_err()] {
            assert!(error.to_string().contains(why), "{error}");
        }
    };
    let whole = fs::read(files.0.join("2")).unwrap();
    for at in 0..whole.len() {
        let mut damaged = whole.clone();
        damaged[at] ^= 1;
        fs::write(files.0.join("2"), damaged).unwrap();
        assert_fails("2.synced is damaged");
    }
    fs::write(files.0.join("2"), with_checksum("seafoam record 2\n2-0 1\nb\n")).unwrap();
    assert_fails("has a format that this version of seafoam does not know");
    for name in ["2", "2.synced"] {
        fs::remove_file(files.0.join(name)).unwrap();
        assert_fails("has lost its value");
    }
}

fn with_checksum(body: &str) -> String {
    format!("{body}end {:016x}\n", checksum(body.as_bytes()))
}

#[test]
fn a_reader_completes_the_sync_of_a_killed_writer() {
    let root = Scratch::new();
    let files = RecordFiles(root.0.join("record"));
    let version = put(&files, "a", true);
    fs::rename(files.0.join("1.synced"), files.0.join(format!("{version}.new"))).unwrap();
    put(&files, "b", false);
    assert_eq!(names(&files.0), ["1.synced", "2", "written"]);
}

#[tokio::test]
async fn format_1_opens() {
    let root = Scratch::new();
    let store = root.0.join("store-seafoam-e0d4ff4b86a2ba43");
    for (path, text) in [
        (
            "id/1",
            "seafoam record 1\n1-0000000000000001 1\n00000000000000ab\nend 553f7f8845907af5\n",
        ),
        (
            "00000000000000ab/claims-00/7",
            "seafoam record 1\n7-0000000000000002 1\nv\nend d155cb6d5761c336\n",
        ),
        ("00000000000000ab/processes/0000000000000003-00000004", ""),
    ] {
        fs::create_dir_all(store.join(path).parent().unwrap()).unwrap();
        fs::write(store.join(path), text).unwrap();
    }
    let store = root.open();
    assert_eq!((store.id(), store.exited()), (0xab, vec![(3, 4)]));
    let record = store.read("claims-00").await.unwrap().record;
    assert_eq!(record, Some(Record::new("7-0000000000000002".into(), "v".into())));
    let keyed = open_with_keys(&root, &[1]).unwrap();
    assert_eq!(keyed.path(), root.0.join("store-key-5c9bebc8ba771f1dcb147f920ca0d969"));
}

#[tokio::test]
async fn a_deleted_store_fails_its_users_and_is_created_again() {
    let root = Scratch::new();
    let parts: [fn(&Directory) -> PathBuf; 4] = [
        |store| store.0.root.path.clone(),
        |store| store.path().to_owned(),
        |store| store.path().join(ID),
        Directory::records,
    ];
    for part in parts {
        let old = root.open();
        fs::remove_dir_all(part(&old)).unwrap();
        let write = RecordWrite::new(None, "a".into(), None);
        for _ in ["before a new store exists", "afterwards"] {
            let read = old.read("claims-00").await.unwrap_err();
            for error in [read, old.write("claims-00", &write).await.unwrap_err()] {
                assert!(error.contains("was deleted") && error.contains("restart"), "{error}");
            }
            let new = root.open();
            assert_ne!(new.id(), old.id());
            assert_eq!(new.read("claims-00").await.unwrap().record, None);
            assert_eq!(names(new.path()).len(), 2);
        }
    }
}

#[test]
fn each_name_has_its_own_store() {
    let root = Scratch::new();
    let long = "x".repeat(300);
    let clusters = ["reef", "Reef", "../reef", "...reef", "nul", "\u{e4}\n", &long, &long[1..]];
    for cluster in clusters {
        let mut settings = root.settings();
        settings.cluster_name = cluster.into();
        assert_eq!(Directory::open(&settings).unwrap().path().parent(), Some(&*root.0));
    }
    let stores: BTreeSet<_> = names(&root.0).iter().map(|name| name.to_lowercase()).collect();
    assert_eq!(stores.len(), clusters.len());
}

fn keys(bytes: &[u8]) -> KeyList {
    KeyList(bytes.iter().map(|byte| Key::new([*byte; 32]).unwrap()).collect())
}

fn open_with_keys(root: &Scratch, bytes: &[u8]) -> Result<Directory, String> {
    let mut settings = root.settings();
    settings.keys = keys(bytes);
    Directory::open(&settings)
}

#[test]
fn a_store_follows_its_keys() {
    let root = Scratch::new();
    let id = |bytes: &[u8]| open_with_keys(&root, bytes).unwrap().id();
    let first = open_with_keys(&root, &[1]).unwrap();
    assert_eq!([id(&[2, 1]), id(&[2])], [first.id(); 2]);
    first.add_keys(&keys(&[3])).unwrap();
    assert_eq!(id(&[3]), first.id());
    assert_eq!(BTreeSet::from([first.id(), id(&[9])]).len(), 2);
    let both = open_with_keys(&root, &[1, 9]).err().unwrap();
    for error in [both, first.add_keys(&keys(&[9])).unwrap_err()] {
        assert!(error.contains("belong to two clusters"), "{error}");
    }
}

fn id_with_default_name(root: &Scratch, bytes: &[u8]) -> Result<u64, String> {
    let mut settings = Config::new().cluster_name("seafoam").resolve().unwrap();
    (settings.store_dir, settings.keys) = (root.settings().store_dir, keys(bytes));
    Directory::open(&settings).map(|store| store.id())
}

#[test]
fn a_cluster_that_was_given_the_default_name_keeps_its_store_with_any_keys() {
    let root = Scratch::new();
    let id = |bytes: &[u8]| id_with_default_name(&root, bytes).unwrap();
    assert_eq!([id(&[1]), id(&[2])], [id(&[]); 2]);
}

#[test]
fn a_store_that_a_key_has_selected_is_neither_forgotten_nor_taken_without_that_key() {
    let root = Scratch::new();
    let store = open_with_keys(&root, &[1]).unwrap();
    assert_eq!(id_with_default_name(&root, &[1]), Ok(store.id()));
    let named = place::store_of_name("seafoam");
    for other_keys in [&[][..], &[2]] {
        let error = id_with_default_name(&root, other_keys).unwrap_err();
        assert!(error.contains("store-key-") && error.contains(&named), "{error}");
    }
    assert_eq!(id_with_default_name(&root, &[3, 1]), Ok(store.id()));
    assert_eq!(id_with_default_name(&root, &[3]), Ok(store.id()));
    fs::rename(store.path(), root.0.join(named)).unwrap();
    for any_keys in [&[][..], &[2], &[3]] {
        assert_eq!(id_with_default_name(&root, any_keys), Ok(store.id()));
    }
}

#[test]
fn the_keys_of_a_named_cluster_select_nothing() {
    let root = Scratch::new();
    let mut settings = root.settings();
    settings.cluster_name = "reef".into();
    let plain = Directory::open(&settings).unwrap();
    settings.keys = keys(&[1, 2]);
    plain.add_keys(&settings.keys).unwrap();
    assert_eq!(Directory::open(&settings).unwrap().id(), plain.id());
    assert_eq!(names(&root.0).len(), 1);
}

#[tokio::test]
async fn a_new_store_continues_the_terms_of_state_dir() {
    let file = with_checksum("seafoam machine term 1\ncluster \"seafoam\"\n77\n");
    let foreign = with_checksum("seafoam machine term 1\ncluster \"reef\"\n77\n");
    let (crlf, damaged) = (file.replace('\n', "\r\n"), file.replacen("77", "78", 1));
    for (text, term) in [(file, 77), (crlf, 77), (damaged, 0), (foreign, 0)] {
        let root = Scratch::new();
        fs::write(root.0.join("machine-term"), text).unwrap();
        let mut settings = root.settings();
        settings.state_dir = settings.store_dir.clone();
        let read = Directory::open(&settings).unwrap().read("leader").await.unwrap();
        assert_eq!(read.record.unwrap().value, first_record(term).1);
    }
}

#[test]
fn the_root_that_0_7_0_has_chosen_for_a_state_dir_stays() {
    let root_of = |state: &Scratch| {
        let mut settings = state.settings();
        settings.state_dir = settings.store_dir.take();
        named_root(&settings).unwrap()
    };
    let state = Scratch::new();
    assert_eq!(root_of(&state), None);
    fs::write(state.0.join("stores-path"), "/var/lib/app/state").unwrap();
    assert_eq!(root_of(&state), Some("/var/lib/app/state".into()));
    let homeless = Scratch::new();
    fs::create_dir(homeless.0.join("stores")).unwrap();
    assert_eq!(root_of(&homeless), Some(homeless.0.join("stores")));
}

#[test]
fn a_store_dir_that_is_a_file_is_named_in_the_error() {
    let root = Scratch::new();
    fs::write(root.0.join("file"), "").unwrap();
    let error = Directory::open(&settings_in(&root.0.join("file"))).err().unwrap();
    assert!(error.contains("store_dir") && error.contains("file is not writable"), "{error}");
}

#[test]
fn a_node_that_runs_or_has_closed_never_counts_as_exited() {
    let root = Scratch::new();
    let store = root.open();
    let _stays = store.register(0, 0).unwrap();
    let next = AtomicU64::new(1);
    in_threads(4, || {
        for _ in 0..500 {
            let presence = store.register(next.fetch_add(1, Ordering::Relaxed), 1).unwrap();
            assert_eq!(store.exited(), []);
            drop(presence);
        }
    });
    assert_eq!(names(&store.records().join(PROCESSES)), ["0000000000000000-00000000"]);
}

#[test]
fn the_exits_that_were_noticed_last_are_remembered() {
    let root = Scratch::new();
    let store = root.open();
    let processes = store.records().join(PROCESSES);
    fs::create_dir(&processes).unwrap();
    let leave = |name: &str, time| {
        fs::File::create(processes.join(name)).unwrap().set_modified(time).unwrap();
    };
    for instance in 1..100 {
        leave(&format!("{instance:016x}-00000001"), SystemTime::now());
    }
    assert_eq!(store.exited().len(), presence::REMEMBERED_EXITS);
    std::thread::sleep(Duration::from_millis(50)); // the times of files are coarse
    leave("0000000000000100-00000002", SystemTime::UNIX_EPOCH); // a process that has run for long
    leave("0000000000000101-00000002.new", SystemTime::UNIX_EPOCH);
    for _ in 0..2 {
        assert_eq!(store.exited()[0], (0x100, 2));
        assert_eq!(names(&processes).len(), presence::REMEMBERED_EXITS);
    }
}

/// Tests with other processes, which run this program again.
#[cfg(unix)]
mod processes {
    use std::io::{BufRead, BufReader, Write};
    use std::os::unix::fs::{MetadataExt, chown};
    use std::process::{Child, Command, Stdio};

    use seafoam_os::disk::Medium;

    use super::*;

    /// The variable that passes the test's directory to a child.
    const DIRECTORY: &str = "DIRECTORY_OF_THE_TEST";

    /// Returns the test's directory if this process is a child.
    fn directory_of_parent() -> Option<PathBuf> {
        std::env::var_os(DIRECTORY).map(PathBuf::from)
    }

    /// Returns a command that runs the present test in a child, as the last arguments of `wrapper`.
    fn child(wrapper: &[&str], directory: &Path) -> Command {
        let mut command = Command::new("env");
        command.args(wrapper).arg(std::env::current_exe().unwrap());
        command.args([std::thread::current().name().unwrap(), "--exact", "--nocapture"]);
        command.env(DIRECTORY, directory).stdin(Stdio::piped()).stdout(Stdio::piped());
        command
    }

    struct Running(Child);

    impl Running {
        /// Starts the present test in a child, and waits until it prints "ready".
        fn start(command: &mut Command) -> Self {
            let mut running = Self(command.spawn().unwrap());
            let mut lines = BufReader::new(running.0.stdout.as_mut().unwrap()).lines();
            assert!(lines.any(|line| line.unwrap().ends_with("ready")));
            running
        }

        fn signal(&self, signal: &str) {
            let command = format!("kill -{signal} {}", self.0.id());
            assert!(Command::new("sh").args(["-c", &command]).status().unwrap().success());
        }
    }

    impl Drop for Running {
        fn drop(&mut self) {
            let _ = self.0.kill();
            let _ = self.0.wait();
        }
    }

    fn say_ready() {
        writeln!(io::stdout(), "ready").unwrap();
    }

    #[test]
    fn suspended_and_killed_writers_block_nobody_and_lose_no_increment() {
        const ROUNDS: usize = 30;
        let note = |directory: &Path, number: u64| {
            let log = fs::File::options().append(true).create(true).open(directory.join("log"));
            log.unwrap().write_all(format!("{number:07}\n").as_bytes()).unwrap();
        };
        if let Some(directory) = directory_of_parent() {
            say_ready();
            loop {
                note(&directory, increment(&RecordFiles(directory.join("counter"))));
            }
        }
        let root = Scratch::new();
        let files = RecordFiles(root.0.join("counter"));
        let start = || Running::start(&mut child(&[], &root.0));
        let mut writers = [start(), start(), start()];
        for round in 0..ROUNDS {
            writers.iter().for_each(|writer| writer.signal("STOP"));
            // The numbers that the suspended writers want are taken, and then deleted.
            (0..3).for_each(|_| note(&root.0, increment(&files)));
            writers.iter().for_each(|writer| writer.signal("CONT"));
            assert!(writers.iter_mut().all(|writer| writer.0.try_wait().unwrap().is_none()));
            writers[round % 3] = start();
        }
        drop(writers);
        let last = increment(&files);
        let log = fs::read_to_string(root.0.join("log")).unwrap();
        let numbers: BTreeSet<u64> = log.lines().map(|line| line.parse().unwrap()).collect();
        assert_eq!(numbers.len(), log.lines().count(), "two writers got the same number");
        assert!(numbers.last() < Some(&last) && numbers.len() > 4 * ROUNDS);
        // Each killed writer may have written one number that it has not logged.
        assert!(last - 1 - numbers.len() as u64 <= ROUNDS as u64 + 3);
        put(&files, "last", true);
        let last = last + 1;
        assert_eq!(
            names(&files.0),
            [format!("{last}"), format!("{last}.synced"), "written".into()]
        );
    }

    #[test]
    fn a_killed_process_has_exited_and_a_suspended_one_has_not() {
        if let Some(directory) = directory_of_parent() {
            let store = Directory::open(&settings_in(&directory)).unwrap();
            let _nodes = [store.register(1, 2).unwrap(), store.register(3, 4).unwrap()];
            drop(store.register(5, 6).unwrap());
            say_ready();
            io::stdin().read_line(&mut String::new()).unwrap();
            return;
        }
        let root = Scratch::new();
        let (store, process) = (root.open(), Running::start(&mut child(&[], &root.0)));
        process.signal("STOP");
        assert_eq!(store.exited(), []);
        drop(process);
        for exits in in_threads(4, || store.exited()) {
            assert_eq!(BTreeSet::from_iter(exits), [(1, 2), (3, 4)].into());
        }
    }

    #[test]
    fn only_the_user_has_access() {
        fn assert_private(path: &Path) {
            let mode = fs::metadata(path).unwrap().mode() & 0o777;
            assert_eq!(mode, if path.is_dir() { 0o700 } else { 0o600 }, "{}", path.display());
            fs::read_dir(path)
                .into_iter()
                .flatten()
                .for_each(|it| assert_private(&it.unwrap().path()));
        }
        let root = Scratch::new();
        let mut settings = settings_in(&root.0.join("root"));
        settings.keys = keys(&[1]);
        let store = Directory::open(&settings).unwrap();
        put(&RecordFiles(store.records().join("leader")), "a", false);
        let _presence = store.register(1, 1).unwrap();
        assert_private(&root.0.join("root"));
    }

    /// Runs the present test again as root with mounts of its own, and returns the test's directory in that child. Returns
    /// `None` in the parent. The test is skipped where the system does not allow this.
    fn with_own_mounts(home: &str) -> Option<PathBuf> {
        if let Some(directory) = directory_of_parent() {
            return Some(directory);
        }
        if !Command::new("unshare")
            .args(["-m", "true"])
            .output()
            .is_ok_and(|it| it.status.success())
        {
            writeln!(io::stderr(), "skipped: this test needs the right to mount").unwrap();
            return None;
        }
        let root = Scratch::new();
        let mut command = child(&["unshare", "-m"], &root.0);
        command.env("XDG_STATE_HOME", root.0.join(home)).env("HOME", root.0.join(home));
        let output = command.env("TEST_SEAFOAM_OWN_MACHINE", "1").output().unwrap();
        let text = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap()).concat();
        assert!(output.status.success() && text.contains("1 passed"), "{text}");
        None
    }

    fn mount(options: &str, path: &Path) {
        fs::create_dir_all(path).unwrap();
        assert!(
            Command::new("mount").args(options.split(' ')).arg(path).status().unwrap().success()
        );
    }

    #[tokio::test]
    async fn a_full_or_read_only_disk_fails_writes_and_keeps_the_records() {
        let Some(root) = with_own_mounts("home") else { return };
        mount("-t tmpfs -o size=64k tmpfs", &root);
        let store = Directory::open(&settings_in(&root)).unwrap();
        let before = store.read("leader").await.unwrap().record.unwrap();
        let write = RecordWrite::new(Some(before.version.clone()), "a".into(), None);
        let assert_fails = async |why: &str| {
            let mut other = settings_in(&root);
            other.cluster_name = "other".into();
            let open = Directory::open(&other).err().unwrap();
            for error in [open, store.write("leader", &write).await.unwrap_err()] {
                let parts = [why, root.to_str().unwrap(), "store_dir"];
                assert!(parts.iter().all(|part| error.contains(part)), "{error}");
            }
            assert_eq!(store.read("leader").await.unwrap().record.as_ref(), Some(&before));
            assert_eq!(names(&store.records().join("leader")), ["1"]);
            assert_eq!(names(&root.join(place::store_of_name("other"))), [""; 0]);
        };
        fs::write(root.join("filler"), vec![1; 64 << 10]).unwrap_err();
        assert_fails("No space left").await;
        fs::remove_file(root.join("filler")).unwrap();
        mount("-o remount,ro", &root);
        assert_fails("Read-only").await;
        mount("-o remount,rw", &root);
        assert!(store.write("leader", &write).await.unwrap().is_some());
    }

    #[test]
    fn a_home_that_does_not_last_leads_to_a_temporary_directory() {
        let Some(root) = with_own_mounts("home") else { return };
        let home = root.join("home");
        let mut settings = settings_in(&root);
        settings.store_dir = None;
        let assert_reason = |why: &str| {
            let error = user_dir::lasting().unwrap_err();
            assert!(error.contains(why) && error.contains(home.to_str().unwrap()), "{error}");
        };
        if matches!(user_dir::medium(&root), Ok(Medium::Disk | Medium::RootDisk)) {
            let store = Directory::open(&settings).unwrap();
            assert_eq!(store.path().parent(), Some(&*home.join("seafoam")));
            assert_eq!(store.why_temporary(), None);
            mount(&format!("--bind -o ro {}", home.display()), &home);
            assert_reason("is not writable");
        }
        mount("-t tmpfs tmpfs", &home);
        assert_reason("is in memory");
        assert_eq!(names(&home), [""; 0]);
        if fs::read_to_string("/proc/filesystems").unwrap().contains("overlay") {
            let [a, b] = ["a", "b"].map(|name| root.join(name));
            [&a, &b].map(fs::create_dir).into_iter().for_each(Result::unwrap);
            mount(&format!("-t overlay -o lowerdir={}:{} none", a.display(), b.display()), &home);
            assert_reason("is on the container's own file system");
        }
        // The home is in memory again, even if the next mounts hide it.
        mount("-t tmpfs tmpfs", &home);
        for place in ["/tmp", "/var/tmp"] {
            mount("-t tmpfs tmpfs", Path::new(place));
        }
        let root_of_store = || {
            let store = Directory::open(&settings).unwrap();
            assert!(store.why_temporary().is_some());
            store.path().parent().unwrap().to_owned()
        };
        assert_eq!(root_of_store(), Path::new("/tmp/seafoam-0"));
        chown("/tmp/seafoam-0", Some(1), None).unwrap();
        assert_eq!(root_of_store(), Path::new("/var/tmp/seafoam-0"));
        chown("/tmp/seafoam-0", Some(0), None).unwrap();
        mount("-o remount,ro", Path::new("/tmp"));
        assert_eq!(root_of_store(), Path::new("/var/tmp/seafoam-0"));
    }

    #[test]
    fn in_a_container_only_a_volume_lasts() {
        let name = format!("/var/lib/seafoam-test-{}", std::process::id());
        let Some(root) = with_own_mounts(&name) else { return };
        if !crate::system::container::is_inside() {
            mount("-t tmpfs tmpfs", Path::new("/run"));
            fs::write("/run/.containerenv", "").unwrap();
        }
        if user_dir::medium(Path::new("/var/lib")) != Ok(Medium::RootDisk)
            || user_dir::medium(&root) == Ok(Medium::Memory)
        {
            return writeln!(io::stderr(), "skipped: this test needs a root on a disk").unwrap();
        }
        let error = user_dir::lasting().unwrap_err();
        assert!(error.contains("is on the container's own file system"), "{error}");
        // As with the storage driver `vfs`, the volume can be on the same device as the root.
        mount(&format!("--bind {}", root.display()), Path::new("/var/lib"));
        assert!(user_dir::lasting().unwrap().starts_with("/var/lib"));
    }

    #[test]
    fn root_creates_nothing_in_the_directory_of_another_user() {
        let Some(root) = with_own_mounts("service") else { return };
        let service = root.join("service");
        fs::create_dir(&service).unwrap();
        chown(&service, Some(1), None).unwrap();
        for path in [&service, &service.join("missing")] {
            let error = Directory::open(&settings_in(path)).err().unwrap();
            assert!(error.contains("another user (1)"), "{error}");
        }
        let store = Directory::open(&settings_in(&root)).unwrap();
        chown(store.path(), Some(1), None).unwrap();
        assert!(Directory::open(&settings_in(&root)).err().unwrap().contains("another user (1)"));
        // With the environment of the service, root gets the home that the password database names.
        fs::write(root.join("passwd"), format!("root:x:0:0::{}:/bin/sh\n", root.display()))
            .unwrap();
        let mut bind = Command::new("mount");
        assert!(
            bind.arg("--bind")
                .arg(root.join("passwd"))
                .arg("/etc/passwd")
                .status()
                .unwrap()
                .success()
        );
        let own = root.join(".local/state/seafoam");
        assert_eq!(disk::registered_state_home().as_deref(), own.parent());
        let found = user_dir::lasting().map_or_else(|why| why, |path| path.display().to_string());
        assert!(found.starts_with(own.to_str().unwrap()), "{found}");
        assert_eq!(names(&service), [""; 0]);
    }
}

//! Tests with other processes, which run this program again.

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
    assert_eq!(names(&files.0), [format!("{last}"), format!("{last}.synced"), "written".into()]);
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
        fs::read_dir(path).into_iter().flatten().for_each(|it| assert_private(&it.unwrap().path()));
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
    if !Command::new("unshare").args(["-m", "true"]).output().is_ok_and(|it| it.status.success()) {
        writeln!(io::stderr(), "skipped: this test needs the right to mount").unwrap();
        return None;
    }
    let root = Scratch::new();
    let mut command = child(&["unshare", "-m"], &root.0);
    let output = command.env("XDG_STATE_HOME", root.0.join(home)).output().unwrap();
    let text = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap()).concat();
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
    None
}

fn mount(options: &str, path: &Path) {
    fs::create_dir_all(path).unwrap();
    assert!(Command::new("mount").args(options.split(' ')).arg(path).status().unwrap().success());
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
    if user_dir::medium(&root) == Ok(Medium::Disk) {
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
fn root_creates_nothing_in_the_directory_of_another_user() {
    let Some(root) = with_own_mounts("service") else { return };
    let service = root.join("service");
    fs::create_dir(&service).unwrap();
    chown(&service, Some(1), None).unwrap();
    for path in [&service, &service.join("missing")] {
        let error = Directory::open(&settings_in(path)).err().unwrap();
        assert!(error.contains("store_dir") && error.contains("another user (1)"), "{error}");
    }
    let store = Directory::open(&settings_in(&root)).unwrap();
    chown(store.path(), Some(1), None).unwrap();
    assert!(Directory::open(&settings_in(&root)).err().unwrap().contains("another user (1)"));
    // With the environment of the service, root gets the home that the password database names.
    fs::write(root.join("passwd"), format!("root:x:0:0::{}:/bin/sh\n", root.display())).unwrap();
    let mut bind = Command::new("mount");
    assert!(
        bind.arg("--bind").arg(root.join("passwd")).arg("/etc/passwd").status().unwrap().success()
    );
    let own = root.join(".local/state/seafoam");
    assert_eq!(disk::state_homes().nth(1).as_deref(), own.parent());
    let found = user_dir::lasting().map_or_else(|why| why, |path| path.display().to_string());
    assert!(found.starts_with(own.to_str().unwrap()), "{found}");
    assert_eq!(names(&service), [""; 0]);
}

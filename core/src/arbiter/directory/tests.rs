use super::*;
use crate::Config;
use crate::arbiter::check_store;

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
    fs::remove_dir_all(one.records().join("leader")).unwrap(); // the test needs an empty store
    check_store(&one, &other).await.unwrap();
}

//! The type of `orphans.rs` for Windows, which has no zombies.

pub struct Orphans;

impl Orphans {
    pub const fn watch() -> crate::outcome::Outcome<Self> {
        Ok(Self)
    }

    pub async fn changed(&mut self) {
        std::future::pending().await
    }

    pub const fn reap(_: &[u32]) {}
}

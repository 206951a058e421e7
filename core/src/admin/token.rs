//! A token of the admin endpoint, which follows its file.

use std::sync::Arc;
use std::time::Duration;

use zeroize::Zeroizing;

use crate::api::text::shown_path;
use crate::log::logged;
use crate::sync::Mutex;
use crate::system::executor::waiting_for_disk;
use crate::{Error, Result};

/// Shortest token, in bytes.
const TOKEN_BYTES: usize = 16;
const READ_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Token {
    setting: &'static str,
    path: String,
    value: Mutex<Zeroizing<Vec<u8>>>,
}

impl Token {
    /// # Errors
    /// `invalid_config` if the file cannot be read, or if the token is too short.
    pub(super) fn read(setting: &'static str, path: &str) -> Result<Arc<Self>> {
        let value = Mutex::new(read_token(setting, path)?);
        Ok(Arc::new(Self { setting, path: path.to_owned(), value }))
    }

    #[cfg(test)]
    pub(super) fn fixed(value: &[u8]) -> Arc<Self> {
        Arc::new(Self {
            setting: "",
            path: String::new(),
            value: Mutex::new(Zeroizing::new(value.to_vec())),
        })
    }

    pub(super) fn value(&self) -> Zeroizing<Vec<u8>> {
        self.value.lock().clone()
    }

    /// Reads the file repeatedly, so that a leaked token can be replaced without a restart. While the file is wrong,
    /// the previous token stays in use.
    pub(super) async fn follow(self: Arc<Self>) {
        let mut was_wrong = false;
        loop {
            tokio::time::sleep(READ_INTERVAL).await;
            let own = Arc::clone(&self);
            let read = waiting_for_disk(move || {
                read_token(own.setting, &own.path).map_err(std::io::Error::other)
            })
            .await;
            let is_wrong = read.is_err();
            match read {
                Ok(new) if new != self.value() => {
                    *self.value.lock() = new;
                    logged!(Info, "admin: {} has a new token", self.setting);
                }
                Err(error) if !was_wrong => {
                    logged!(Warn, "admin: {error}. The previous token stays in use");
                }
                Ok(_) | Err(_) => {}
            }
            was_wrong = is_wrong;
        }
    }
}

/// Reads and validates the token in the file of a setting.
fn read_token(setting: &str, path: &str) -> Result<Zeroizing<Vec<u8>>> {
    let what = format!("{setting} = {}", shown_path(path));
    let bytes = crate::runtime::read_secret(path, &what)?;
    let text = crate::api::text::decoded(&bytes);
    let text = crate::api::text::trimmed(&text).as_bytes();
    if text.len() < TOKEN_BYTES || !text.iter().all(u8::is_ascii_graphic) {
        return Err(Error::invalid(format!(
            "{what}: it must contain one token of at least {TOKEN_BYTES} printable ASCII characters \
                 without spaces, such as `openssl rand -hex 32` prints"
        )));
    }
    Ok(Zeroizing::new(text.to_vec()))
}

#[cfg(test)]
mod tests {
    #[test]
    #[cfg(unix)]
    fn a_token_can_be_saved_in_utf_16() {
        use std::os::unix::fs::OpenOptionsExt;

        let path = std::env::temp_dir().join(format!("seafoam-token-{}", std::process::id()));
        let private = std::fs::File::options().write(true).create_new(true).mode(0o600).open(&path);
        private.expect("a temporary file");
        for order in [u16::to_le_bytes, u16::to_be_bytes] {
            let read = |text: &str| {
                std::fs::write(&path, text.encode_utf16().flat_map(order).collect::<Vec<_>>())
                    .expect("a temporary file");
                super::read_token("admin_token_file", path.to_str().expect("a path in UTF-8"))
                    .map(|token| token.to_vec())
                    .ok()
            };
            assert_eq!(read("\u{feff}0123456789abcdef\r\n"), Some(b"0123456789abcdef".to_vec()));
            assert_eq!(read("\u{feff}0123456789abcdef\u{4142}"), None);
        }
        std::fs::remove_file(path).expect("the file exists");
    }
}

//! Internals that the command `seafoam` and the bindings need. **Any release can change or remove them.**

pub use crate::admin::key_access::{KeySource, Realm};
pub use crate::serve::{Concurrency, Dispatcher, Handled, serve_on_threads};
pub use crate::wakeups::wake_soon;

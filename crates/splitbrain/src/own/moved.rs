//! Messages that cannot be cloned.

use std::fmt::{self, Debug};
use std::sync::{Arc, Mutex};

/// Wraps a message that is not `Clone`. If the network duplicates it, only the first delivery
/// carries the value.
pub struct Moved<T>(Arc<(Mutex<Option<T>>, String)>);

impl<T: Debug> Moved<T> {
    /// Wraps a message, capturing its `Debug` output for failure timelines.
    pub fn new(message: T) -> Self {
        let text = format!("{message:?}");
        Self(Arc::new((Mutex::new(Some(message)), text)))
    }

    /// Takes the message, or returns `None` if it was already taken from a duplicate.
    pub fn take(self) -> Option<T> {
        self.0.0.lock().ok()?.take()
    }
}

impl<T> Clone for Moved<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Debug for Moved<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.1)
    }
}

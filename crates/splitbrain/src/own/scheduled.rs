//! Timers for libraries that schedule their own events and expect every one to fire.

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::time::Duration;

use splitbrain_core::Context;
use splitbrain_core::opaque::OpaqueNode;

/// A timer that carries any value. It never replaces another timer, and cannot be cancelled.
#[derive(Clone)]
pub struct Scheduled<T> {
    /// A random number, which stands for the timer.
    id: [u32; 2],
    value: T,
}

impl<T: Clone + Debug + 'static> Scheduled<T> {
    /// Passes `value` to `on_timer` after the given delay, unless the node crashes first.
    pub fn set<N: OpaqueNode<Timer = Self>>(cx: &mut Context<N>, value: T, after: Duration) {
        let id = [cx.choose(u32::MAX), cx.choose(u32::MAX)];
        cx.set_timer(Self { id, value }, after);
    }

    /// Returns the value that the timer carries.
    pub fn into_inner(self) -> T {
        self.value
    }
}

impl<T: Debug> Debug for Scheduled<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

impl<T> PartialEq for Scheduled<T> {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl<T> Eq for Scheduled<T> {}

impl<T> Ord for Scheduled<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.id.cmp(&other.id)
    }
}

impl<T> PartialOrd for Scheduled<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Hash for Scheduled<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.id.hash(state);
    }
}

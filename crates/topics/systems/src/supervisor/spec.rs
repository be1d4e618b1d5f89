//! A supervisor's configuration, and the reasons why a process can exit.

/// A supervisor's configuration.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub struct Spec {
    /// Which children are restarted together.
    pub strategy: Strategy,
    /// Each child's restart policy, in start order. Children are identified by their index.
    pub children: Vec<Restart>,
    /// The maximum number of restarts within `period`.
    pub intensity: usize,
    /// The window for counting restarts, in seconds. A restart that is exactly this old still
    /// counts.
    pub period: u64,
}

/// Which children to restart when one exits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Strategy {
    /// Restart only the child that exited.
    OneForOne,
    /// Restart all children.
    OneForAll,
    /// Restart the child that exited and all children after it.
    RestForOne,
}

/// A child's restart policy.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Restart {
    /// Always restart the child.
    Permanent,
    /// Restart the child if it crashes, but not if it exits cleanly.
    Transient,
    /// Never restart the child, even when its siblings are restarted.
    Temporary,
}

/// Why a process exited.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reason {
    /// The process finished its work.
    Normal,
    /// The process deliberately stopped early.
    Shutdown,
    /// The process failed.
    Crash,
}

impl Strategy {
    pub(super) const ALL: [Self; 3] = [Self::OneForOne, Self::OneForAll, Self::RestForOne];
}

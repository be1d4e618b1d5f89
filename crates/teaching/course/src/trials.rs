//! The tables `[[trial]]` of a step that is graded with real servers.

use serde::Deserialize;

/// One test of real servers. It runs once for each seed of its medal.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Trial {
    /// What it tests, in half a line.
    pub(crate) says: String,
    /// Whether it decides the last medal, and not the first.
    #[serde(default)]
    pub(crate) last: bool,
    pub(crate) run: Run,
}

/// What a trial does: see `commands/real/`.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Run {
    /// `splitbrain chaos`, with these options.
    Chaos(Vec<String>),
    Ping,
    SetAndGet,
    Syncs,
    PlainCommands,
    Commands,
    SplitCommands,
    Pipeline,
    Restart,
    LateAndDeadPeers,
    NoMajority,
    AbsurdInput,
    DeafClient,
    DeafPeer,
}

//! What an operator can do to the built-in server.

use std::fmt;
use std::str::FromStr;

use splitbrain_core::NodeId;

/// What an operator does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Action {
    /// Copies a server's folder, and later puts the copy back.
    Restore,
    /// Starts a server whose log has lost its end.
    CutLog,
    /// Deletes a server's folder.
    Delete,
    /// Starts a server with the folder of another cluster, and later with its own.
    WrongFolder,
    /// Begins a new cluster with a copy of a folder, beside the running one.
    TryBackup,
    /// Restarts a server with nothing but its name and its folder.
    FewerOptions,
    /// Removes a server, and adds another one at its address.
    Replace,
}

impl Action {
    /// All actions.
    pub const ALL: &[Self] = &[
        Self::Restore,
        Self::CutLog,
        Self::Delete,
        Self::WrongFolder,
        Self::TryBackup,
        Self::FewerOptions,
        Self::Replace,
    ];

    /// The name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Restore => "restore",
            Self::CutLog => "cut-log",
            Self::Delete => "delete",
            Self::WrongFolder => "wrong-folder",
            Self::TryBackup => "try-backup",
            Self::FewerOptions => "fewer-options",
            Self::Replace => "replace",
        }
    }

    pub(super) fn sentence(self, server: NodeId) -> String {
        match self {
            Self::Restore => format!("{server} is restored from an old copy of its directory"),
            Self::CutLog => format!("{server}'s log is truncated"),
            Self::Delete => format!("{server}'s directory is deleted"),
            Self::WrongFolder => format!("{server} gets another cluster's directory"),
            Self::TryBackup => format!("a copy of {server} starts a new cluster"),
            Self::FewerOptions => format!("{server} restarts without its addresses"),
            Self::Replace => format!("{server} is removed, and a new server joins"),
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Action {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let names: Vec<&str> = Self::ALL.iter().map(|action| action.name()).collect();
        let known = Self::ALL.iter().find(|action| action.name() == name);
        known.copied().ok_or_else(|| format!("expected one of {}", names.join(", ")))
    }
}

//! The moments for which a crash or a power cut can wait.
//!
//! A storage bug often needs a crash within the half millisecond between a write and its sync, and
//! a fault at a fixed time almost never lands there.

use std::fmt;
use std::num::NonZeroU16;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The nth time that one of a fault's targets does something.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Moment {
    pub action: Action,
    pub nth: NonZeroU16,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// It changes a file or a directory on its disk.
    Write,
    /// It truncates, renames or removes a file.
    Replace,
    /// It sends data, after it has changed its disk.
    Send,
    /// It responds successfully to a call that writes.
    Ack,
}

impl Action {
    const ALL: [Self; 4] = [Self::Write, Self::Replace, Self::Send, Self::Ack];

    const fn name(self) -> &'static str {
        match self {
            Self::Write => "write",
            Self::Replace => "replace",
            Self::Send => "send",
            Self::Ack => "ack",
        }
    }
}

impl FromStr for Moment {
    type Err = String;

    /// Parses a value such as `ack` or `write:3`.
    fn from_str(text: &str) -> Result<Self, String> {
        let (name, count) = text.split_once(':').unwrap_or((text, "1"));
        let action = Action::ALL.into_iter().find(|action| action.name() == name);

        match action.zip(count.parse().ok()) {
            Some((action, nth)) => Ok(Self { action, nth }),
            None => Err(format!(
                "invalid on={text}; expected write, replace, send or ack, optionally with a count \
                 as in write:3"
            )),
        }
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.nth.get() {
            1 => f.write_str(self.action.name()),
            nth => write!(f, "{}:{nth}", self.action.name()),
        }
    }
}

//! The messages that hooks write to their descriptor, as lines of JSON.

use std::net::{IpAddr, SocketAddr};

use serde::Deserialize;

use crate::hooks::StackFrame;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(super) enum Message {
    Send(Write),
    /// Replaces the process's last message with this ID, or removes it if there are no frames.
    Waiting {
        id: serde_json::Value,
        frames: Vec<StackFrame>,
        #[serde(default)]
        is_request: bool,
    },
    /// Makes the thread's calls free until `Thaw`. Time still passes while one of them blocks.
    Freeze,
    Thaw,
    Print {
        text: String,
    },
    /// The user has quit the debugger.
    Quit,
    /// The process handles the signals in `python.rs`.
    Python {
        has_tasks: bool,
    },
    /// It no longer does.
    Detach,
    /// A Python function named `marker` runs on behalf of these frames.
    Callers {
        marker: String,
        frames: Vec<StackFrame>,
    },
    Application {
        directory: String,
    },
}

/// Announces some bytes of the outgoing connection with this local port.
#[derive(Deserialize)]
pub(super) struct Write {
    pub(super) port: u16,
    pub(super) offset: u64,
    pub(super) length: u64,
    #[serde(default)]
    pub(super) is_plaintext: bool,
    pub(super) frames: Vec<StackFrame>,
    /// The remote address and port of the request that the program is handling.
    request: Option<(Option<String>, Option<u16>)>,
}

impl Write {
    pub(super) fn client(&self) -> Option<SocketAddr> {
        let (Some(address), Some(port)) = self.request.as_ref()? else { return None };
        Some(SocketAddr::new(address.parse::<IpAddr>().ok()?.to_canonical(), *port))
    }
}

/// Skips invalid lines, because a hook must never make its program fail.
pub(super) fn parse(bytes: &[u8]) -> impl Iterator<Item = Message> {
    bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok())
}

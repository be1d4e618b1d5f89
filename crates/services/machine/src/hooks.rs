//! What the simulator exchanges with hooks: scripts that it loads into a program to observe it.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// Where a machine's programs find [`Hooks::files`].
pub const DIRECTORY: &str = "/dev/shm/.splitbrain";

#[derive(Serialize, Deserialize, Clone)]
pub struct Hooks {
    /// The relative path and contents of each file.
    pub files: Vec<(String, String)>,
    /// Whether the simulator responds to a [`TerminalRequest`].
    pub has_terminal: bool,
}

/// In a list of frames, the innermost comes first.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub struct StackFrame {
    /// An absolute path.
    pub file: String,
    pub line: u32,
    #[serde(default)]
    pub function: String,
}

/// A connection's client machine, and that machine's number for it.
pub type ConnectionKey = (u16, u32);

/// The code that is about to write some bytes of a connection. A write can be cut short,
/// so this replaces all earlier origins from its first byte on.
#[derive(Serialize, Deserialize)]
pub struct Origin {
    pub bytes: Range<u64>,
    /// Whether `bytes` counts the data before TLS has encrypted it.
    pub is_plaintext: bool,
    pub frames: Vec<StackFrame>,
}

/// A thread, task or request that is blocked.
#[derive(Serialize, Deserialize, Clone)]
pub struct Waiting {
    pub is_request: bool,
    pub frames: Vec<StackFrame>,
}

#[derive(Serialize, Deserialize)]
pub enum Observation {
    /// `request` is the incoming connection on whose behalf the program writes.
    Write { connection: ConnectionKey, origin: Origin, request: Option<ConnectionKey> },
    /// A Rust program is about to write to an incoming connection.
    Response { connection: ConnectionKey, origin: Origin },
    /// A Rust program is printing the message of a panic in this code.
    Panic(Vec<StackFrame>),
    /// Most of the application is in the installed package with this directory.
    Application(String),
}

/// Interrupts an order. The simulator responds with a string, which is empty except for a line.
#[derive(Serialize, Deserialize)]
pub enum TerminalRequest {
    Print(String),
    ReadLine,
    /// The user has quit the debugger, so there will be no more lines.
    Close,
}

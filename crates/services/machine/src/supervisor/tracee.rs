//! The traced threads of a machine: ptrace, memory access and thread lifecycle.
//!
//! READ NEXT   tracee/thread.rs → threads.rs → vdso.rs, watchdog.rs

mod error;
mod file_watcher;
mod memory;
mod named_pipe;
mod native;
pub(super) mod procfs;
pub(super) mod ptrace;
mod thread;
mod threads;
mod vdso;
mod watchdog;

pub(super) use error::{Error, IfMapped};
pub(super) use file_watcher::FileWatcher;
pub(super) use memory::Memory;
pub(super) use native::Native;
pub(super) use thread::{Call, Credentials, Freeze, Hook, Ids, JobChange, State, Thread};
pub(super) use threads::{Observer, Stop, Threads};

/// A thread ID in the machine's PID namespace. A process has the ID of its main thread.
pub(super) type Tid = i32;

//! Runs unmodified programs deterministically: the same seed gives the same run.
//!
//! An ordinary program's failures are hard to reproduce, because it reads real clocks and real
//! randomness, and the kernel schedules its threads unpredictably. Here, a supervisor intercepts
//! every system call that could differ between runs, and runs one thread at a time. Once all
//! threads block, the machine has handled its input, so the simulator can treat it like any other
//! node. Most of the kernel is not emulated: descriptors, epoll, pipes, files and signals are real.
//!
//! A machine's network reaches only other machines, real time is used only to detect a stuck
//! thread, and no process outlives splitbrain.
//!
//! This crate requires Linux on x86-64 or aarch64, and is neither a sandbox nor a public API.
//! Read `wire.rs`, `machine.rs` and `supervisor.rs` first, then `subject.rs` and `cluster.rs`.

#![expect(missing_docs, reason = "only splitbrain uses this crate, and most names need no comment")]
#![expect(
    clippy::disallowed_methods,
    reason = "this crate works with real processes, threads and environment variables"
)]

mod cluster;
pub mod confinement;
pub mod container;
pub mod damage;
pub mod folders;
pub mod hooks;
pub mod inputs;
mod machine;
pub mod network_view;
mod preflight;
pub mod pyc;
mod saved_by;
pub mod shared_files;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub mod sqlite;
mod stage;
pub mod storage;
mod subject;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod supervisor;
#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
#[path = "unsupported.rs"]
mod supervisor;
pub mod wire;

pub use cluster::{CALL, Notes, SPIN};
pub use machine::{Machine, SYSCALL_LOG};
pub use preflight::Unavailable;
pub use saved_by::SavedBy;
pub use stage::{PROGRAM, VARIABLES};
pub use subject::Simulated;
pub use supervisor::Core;

/// Runs this process as part of a simulated machine, if it was started as one. An executable that
/// simulates machines must call this first, because each machine runs copies of it.
pub fn serve_if_asked() -> Option<std::process::ExitCode> {
    let mut args = std::env::args_os().skip(1);
    (args.next()? == stage::FLAG).then(|| {
        let stage = args.next().unwrap_or_default();
        supervisor::main(&stage.to_string_lossy(), &args.collect::<Vec<_>>())
    })
}

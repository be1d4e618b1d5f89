//! The helper processes that this crate starts. Each is a copy of the current executable, called
//! with [`FLAG`] and the name of a stage.

#![cfg_attr(
    not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
    expect(dead_code, reason = "only the supervisor starts the later stages")
)]

use std::io;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

pub(crate) const FLAG: &str = "--simulated-machine";
const OWN_EXECUTABLE: &str = "/proc/self/exe";

// The stages of a machine.
pub(crate) const UNSHARE: &str = "unshare";
pub(crate) const SUPERVISE: &str = "supervise";
pub(crate) const LAUNCH: &str = "launch";

/// The process that holds the [shared storage](crate::storage).
pub(crate) const STORE: &str = "store";

// The counterparts of a machine's stages in the preflight check.
pub(crate) const PROBE_UNSHARE: &str = "probe-unshare";
pub(crate) const PROBE_SUPERVISE: &str = "probe-supervise";
pub(crate) const PROBE_LAUNCH: &str = "probe-launch";

/// The environment variables that programs inherit. Everything a program reads is an input, so
/// passing others would make a replay depend on the user's shell.
pub const VARIABLES: [&str; 14] = [
    "BUNDLE_GEMFILE",
    "CLASSPATH",
    "DOTNET_ROOT",
    "GEM_HOME",
    "GEM_PATH",
    "HOME",
    "JAVA_HOME",
    "LANG",
    "LC_ALL",
    "LD_LIBRARY_PATH",
    "NODE_PATH",
    "PATH",
    "PYTHONPATH",
    "VIRTUAL_ENV",
];

/// The executable to start instead of the current one. Tests set it.
pub static PROGRAM: OnceLock<PathBuf> = OnceLock::new();

pub(crate) fn executable() -> io::Result<PathBuf> {
    PROGRAM.get().cloned().map_or_else(std::env::current_exe, Ok)
}

/// The command with which the simulator starts a first stage.
pub(crate) fn first(stage: &str) -> io::Result<Command> {
    // An upgrade may replace the executable's file during a long test.
    let is_own = PROGRAM.get().is_none() && cfg!(target_os = "linux");
    let mut command = Command::new(if is_own { OWN_EXECUTABLE.into() } else { executable()? });
    command.args([FLAG, stage]).env_clear();
    command.envs(VARIABLES.iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
    // Only splitbrain itself should receive Ctrl-C.
    command.process_group(0);
    Ok(command)
}

/// The command with which one stage starts the next. A mount may hide the executable's own path.
pub(crate) fn next(stage: &str) -> Command {
    let mut command = Command::new(OWN_EXECUTABLE);
    command.args([FLAG, stage]);
    command
}

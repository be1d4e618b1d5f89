//! Runs an untrusted program in a sandbox.
//!
//! `splitbrain grade` and `splitbrain verify` compile and run other people's code, which could
//! otherwise read, delete or upload the grader's files. This launcher permanently drops its
//! privileges and then executes the program. It does not need root.
//!
//! The program is not started if a protection listed in `--need` is unavailable. With no program,
//! the launcher prints the protections that the system supports.
//!
//! `docs/course/grading.md` describes what a sandboxed program can still do. The implementation is
//! in `linux.rs`.

#[cfg(all(target_os = "linux", target_pointer_width = "64", target_endian = "little"))]
mod linux;

use std::ffi::OsString;
use std::io::{Write as _, stderr, stdout};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, bail, ensure};

#[cfg(all(target_os = "linux", target_pointer_width = "64", target_endian = "little"))]
use linux::give_up;

/// What the other program may do.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Rights {
    /// The other program; `None` for a trial, which changes nothing outside of this process.
    program: Option<OsString>,
    /// `--folder`: the folder that it may change.
    folder: PathBuf,
    /// `--read`: files and folders that it may read, besides the programs and libraries of the
    /// system.
    reads: Vec<PathBuf>,
    /// `--programs`: it may start other programs, as a compiler does.
    programs: bool,
    /// `--memory`: the maximum memory, in bytes.
    memory: u64,
    /// `--file-size`: the maximum size of a file that it writes, in bytes.
    file_size: u64,
    /// `--processor`: the maximum processor time, in seconds.
    processor_s: u64,
}

/// It reads and changes only the files that its rights name.
const FILES: &str = "files";
/// It has no network, and does not reach the other programs of its user.
const NETWORK: &str = "network";

fn main() -> ExitCode {
    match run(std::env::args_os().skip(1)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            let _ = writeln!(stderr(), "error: {why:#}");
            ExitCode::from(3)
        }
    }
}

fn run(mut arguments: impl Iterator<Item = OsString>) -> Result<()> {
    let mut rights = Rights {
        program: None,
        folder: PathBuf::new(),
        reads: Vec::new(),
        programs: false,
        memory: u64::MAX,
        file_size: u64::MAX,
        processor_s: u64::MAX,
    };
    let mut needs = Vec::new();
    while let Some(word) = arguments.next() {
        let mut value =
            || arguments.next().with_context(|| format!("{} needs a value", word.display()));
        let number = |value: OsString| -> Result<u64> {
            let text = value.to_str().context("expected a number")?;
            text.parse().with_context(|| format!("{text:?} is not a number"))
        };
        match word.to_str() {
            Some("--folder") => rights.folder = value()?.into(),
            Some("--read") => rights.reads.push(value()?.into()),
            Some("--programs") => rights.programs = true,
            Some("--memory") => rights.memory = number(value()?)?,
            Some("--file-size") => rights.file_size = number(value()?)?,
            Some("--processor") => rights.processor_s = number(value()?)?,
            Some("--need") => needs.push(value()?),
            Some(option) if option.starts_with("--") => bail!("unknown option {option}"),
            _ => {
                rights.program = Some(word);
                break;
            }
        }
    }
    let set_up = give_up(&rights)?;
    let Some(program) = rights.program else {
        return Ok(stdout().write_all(set_up.join("\n").as_bytes())?);
    };
    for need in needs {
        ensure!(
            set_up.iter().any(|one| need == **one),
            "sandbox feature not available on this system: {}",
            need.display()
        );
    }
    Err(Command::new(&program).args(arguments).exec())
        .with_context(|| format!("failed to start {}", program.display()))
}

/// On this system, a process cannot give up rights.
#[cfg(not(all(target_os = "linux", target_pointer_width = "64", target_endian = "little")))]
fn give_up(_: &Rights) -> Result<Vec<&'static str>> {
    Ok(Vec::new())
}

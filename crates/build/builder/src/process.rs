//! Runs a child process within limits, and passes on its output line by line.

use std::io::{BufRead, BufReader, Read};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use splitbrain_process::Group;

/// How a child process has ended.
#[derive(Debug)]
pub struct Ended {
    /// The exit status; `None` if we killed the process.
    pub status: Option<ExitStatus>,
    /// The limit that it exceeded; `None` if it exceeded none.
    pub excess: Option<Excess>,
    /// The end of what it wrote to standard error.
    pub errors: String,
}

/// A limit that a child process may exceed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Excess {
    /// It printed nothing for too long.
    Silence,
    /// It took more memory than [`MEMORY_MAX`].
    Memory,
    /// It ran for too long.
    Time,
}

/// How long we wait for a child process. By default, we wait for ever.
#[derive(Clone, Copy, Default, Debug)]
pub struct Patience {
    /// The longest silence, until the child begins a long step. A child with this limit is one of
    /// our own programs, so its memory is limited, too. A compiler may take what it needs.
    pub silence: Option<Duration>,
    /// The maximum time from start to end.
    pub whole: Option<Duration>,
}

/// The maximum memory of a child process: far more than any cluster needs, but not enough to make a
/// laptop unusable.
pub const MEMORY_MAX: u64 = 2 << 30;
/// The number of bytes of standard error that are kept.
const ERRORS_MAX: usize = 64 << 10;
/// The maximum length of a line, in bytes. Longer lines are cut.
const LINE_MAX: u64 = 4 << 20;
/// How often we check whether the child has ended, or must be ended.
const PACE: Duration = Duration::from_millis(5);

/// The receivers of a child's output, line by line.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "functions have nothing to show")]
pub struct Lines<'a> {
    /// Gets each line of standard output. It returns true if the line begins a long step. After
    /// that, the child may be silent for any time.
    pub out: &'a (dyn Fn(&str) -> bool + Sync),
    /// Gets each line of standard error. Each new state of a progress bar counts as a line.
    pub errors: &'a (dyn Fn(&str) + Sync),
}

impl Patience {
    /// The limit that the process exceeds, if it has run and been silent for these times.
    fn excess(&self, process: u32, time: Duration, silence: Duration) -> Option<Excess> {
        match self.silence {
            _ if self.whole.is_some_and(|whole| time > whole) => Some(Excess::Time),
            Some(_) if memory(process).is_some_and(|bytes| bytes > MEMORY_MAX) => {
                Some(Excess::Memory)
            }
            Some(longest) if silence > longest => Some(Excess::Silence),
            _ => None,
        }
    }
}

/// Ignores all output.
pub const UNHEARD: Lines<'_> = Lines { out: &|_| false, errors: &|_| () };

/// Runs a command until it ends or exceeds a limit.
#[expect(clippy::disallowed_methods, reason = "a child runs in real time")]
pub fn run(
    command: &mut Command,
    stop: &AtomicBool,
    patience: Patience,
    lines: Lines<'_>,
) -> Result<Ended> {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let program = command.get_program().display().to_string();
    let mut group = Group::spawn(command).with_context(|| format!("failed to start {program}"))?;
    let (output, errors) = (group.child.stdout.take(), group.child.stderr.take());
    let begun = Instant::now();
    let heard = Mutex::new(begun);
    let patient = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut reader = BufReader::new(output?);
            loop {
                let mut bytes = Vec::new();
                let read = reader.by_ref().take(LINE_MAX).read_until(b'\n', &mut bytes).ok()?;
                if read == 0 {
                    return Some(());
                }
                let text = String::from_utf8_lossy(&bytes);
                if (lines.out)(text.trim_end_matches('\n')) {
                    patient.store(true, Ordering::Relaxed);
                }
                *heard.lock().ok()? = Instant::now();
            }
        });
        let errors = scope.spawn(|| last_of(errors?, lines.errors));
        let mut excess = None;
        let status = loop {
            if let Some(status) = group.ended() {
                break Some(status);
            }
            let silent = heard.lock().map_or(Duration::ZERO, |heard| heard.elapsed());
            let silent = if patient.load(Ordering::Relaxed) { Duration::ZERO } else { silent };
            excess = patience.excess(group.child.id(), begun.elapsed(), silent);
            if excess.is_some() || stop.load(Ordering::Relaxed) {
                group.kill();
                break None;
            }
            std::thread::sleep(PACE);
        };
        let errors = errors.join().ok().flatten().unwrap_or_default();
        Ok(Ended { status, excess, errors })
    })
}

/// The memory of a process, if the system reports it.
fn memory(process: u32) -> Option<u64> {
    let text = std::fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.trim().strip_suffix(" kB")?.parse::<u64>().ok()?.checked_mul(1 << 10)
}

/// Reads everything, and passes it to `hear` line by line. Returns the end of the text.
fn last_of(mut from: impl Read, hear: &dyn Fn(&str)) -> Option<String> {
    let (mut kept, mut piece, mut line) = (Vec::new(), [0; 8 << 10], Vec::new());
    loop {
        let read = from.read(&mut piece).ok()?;
        if read == 0 {
            hear(&String::from_utf8_lossy(&line));
            return Some(String::from_utf8_lossy(&kept).into_owned());
        }
        for byte in &piece[..read] {
            if matches!(byte, b'\n' | b'\r') || line.len() as u64 == LINE_MAX {
                hear(&String::from_utf8_lossy(&line));
                line.clear();
            } else {
                line.push(*byte);
            }
        }
        kept.extend_from_slice(&piece[..read]);
        if kept.len() > ERRORS_MAX {
            kept.drain(..kept.len() - ERRORS_MAX);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command
    }

    #[test]
    fn lines_errors_and_status_come_back() {
        let (out, errors) = (Mutex::new(Vec::new()), Mutex::new(Vec::new()));
        let hear_out = |line: &str| {
            out.lock().unwrap().push(line.to_owned());
            false
        };
        let hear_errors = |line: &str| errors.lock().unwrap().push(line.to_owned());
        let lines = Lines { out: &hear_out, errors: &hear_errors };
        let stop = AtomicBool::new(false);
        let mut command = shell("echo a; echo b; printf 'c\\rd\\n' >&2; exit 3");
        let ended = run(&mut command, &stop, Patience::default(), lines).unwrap();
        assert_eq!(*out.lock().unwrap(), ["a", "b"]);
        assert_eq!(*errors.lock().unwrap(), ["c", "d", ""]);
        assert_eq!((ended.errors.as_str(), ended.excess), ("c\rd\n", None));
        assert_eq!(ended.status.and_then(|status| status.code()), Some(3));
    }

    #[test]
    fn a_child_is_ended_with_its_children() {
        let stop = AtomicBool::new(true);
        let mut command = shell("sleep 100 & sleep 100");
        let ended = run(&mut command, &stop, Patience::default(), UNHEARD).unwrap();
        assert!(ended.status.is_none() && ended.excess.is_none());
    }

    #[test]
    fn silence_is_not_waited_for_without_end() {
        let stop = AtomicBool::new(false);
        let silence = Some(Duration::from_millis(200));
        let patience = Patience { silence, whole: None };
        let ended = run(&mut shell("echo a; sleep 100"), &stop, patience, UNHEARD).unwrap();
        assert_eq!((ended.status, ended.excess), (None, Some(Excess::Silence)));
    }

    #[test]
    fn a_child_that_talks_for_ever_is_ended() {
        let whole = Some(Duration::from_millis(200));
        let patience = Patience { silence: None, whole };
        let (stop, mut command) = (AtomicBool::new(false), shell("while :; do echo a; done"));
        let ended = run(&mut command, &stop, patience, UNHEARD).unwrap();
        assert_eq!((ended.status, ended.excess), (None, Some(Excess::Time)));
    }
}

//! Repeats runs in a second process.
//!
//! Hash seeds and memory addresses can differ between processes. Code that depends on them looks
//! deterministic within one test, but its saved recipes do not replay.
//!
//! To detect this, the program runs the same test in a second process, which prints its runs'
//! digests and exits when it reaches the same call. If a digest differs, a third process writes
//! that run's trace. Any test code before the call also runs in these processes.

#![expect(clippy::disallowed_methods, reason = "it finds its own test, and starts it again")]

use std::cell::Cell;
use std::fmt;
use std::io::{self, Write as _};
use std::process::{Child, Command, Stdio};

use splitbrain_core::Trace;
use splitbrain_search::{Plan, first_difference};
use splitbrain_sim::{Detail, Run, Subject, run};
use splitbrain_term::text::{count, plural, wrapped};

use super::isolation::{likely_source, likely_source_of_process};

/// The variable for the second process: the number of the call, and a seed if a trace is wanted.
const VARIABLE: &str = "SPLITBRAIN_REPEAT";
/// The line after which the second process writes its result.
const MARK: &str = "\nsplitbrain repeats:\n";
/// How often a run that has differed is repeated, to see the difference again.
const ATTEMPTS: usize = 5;

thread_local!(static CALLS: Cell<u32> = const { Cell::new(0) });

/// The result of a determinism check across two processes. Print it to see the verdict.
#[derive(Clone, Debug)]
pub struct Repeated {
    name: String,
    clusters: u64,
    equal: u64,
    /// The first seed whose runs differ, how they differ, and the likely source.
    difference: Option<(u64, String, &'static str)>,
}

impl Repeated {
    /// Returns whether every run was identical in both processes.
    pub const fn is_valid(&self) -> bool {
        self.difference.is_none()
    }

    /// Fails the test unless the result is valid.
    ///
    /// # Panics
    /// If a run differs. The message names the first event that differs, and the likely source.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.is_valid(), "\n{self}");
    }
}

impl fmt::Display for Repeated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (equal, all) = (count(self.equal), plural(self.clusters, "run"));
        let Some((seed, how, source)) = &self.difference else {
            return writeln!(f, "✓ {}  {equal} of {all} reproduced in a second process", self.name);
        };
        writeln!(
            f,
            "✗ {}  NODE-NONDET  {equal} of {all} reproduced in a second process",
            self.name
        )?;
        let texts = [format!("seed {seed}: {how}"), format!("likely source: {source}")];
        let mut lines = texts.iter().flat_map(|text| wrapped(text, 78, 8));
        lines.try_for_each(|line| writeln!(f, "  {line}"))
    }
}

/// Runs the clusters of a plan here and in a second process.
///
/// # Errors
/// When the clusters cannot run, or the second process does not reach this call.
pub(crate) fn repeat(subject: &dyn Subject, plan: &Plan) -> io::Result<Repeated> {
    let call = CALLS.replace(CALLS.get() + 1);
    let once = |seed, detail| {
        let recipe = plan.recipe(subject, seed).with_health_check();
        run(subject, &recipe, detail).map_err(io::Error::other)
    };
    let digests = |seeds: &mut dyn Iterator<Item = u64>| -> io::Result<Vec<String>> {
        seeds.map(|seed| Ok(once(seed, Detail::Verdict)?.digest.to_string())).collect()
    };
    let asked = std::env::var(VARIABLE).unwrap_or_default();
    if let Some(seed) = asked.strip_prefix(&format!("{call} ")) {
        let mut result = MARK.as_bytes().to_vec();
        match seed.parse() {
            Ok(seed) => {
                trace(once(seed, Detail::Full)?).write(serde_json::Value::Null, &mut result)?;
            }
            // In the same order, a static that counts would have the same values in both processes.
            Err(_) => result.extend(digests(&mut plan.seeds.clone().rev())?.join("\n").bytes()),
        }
        io::stdout().write_all(&result).and_then(|()| io::stdout().flush())?;
        std::process::exit(0);
    }
    let second = start(&format!("{call} all"))?;
    let (here, there) = (digests(&mut plan.seeds.clone()), result(second));
    let (here, there) = (here?, there?);
    let mut there = there.lines().rev();
    let pairs = plan.seeds.clone().zip(&here);
    let differ: Vec<u64> =
        pairs.filter(|(_, here)| there.next() != Some(here)).map(|(seed, _)| seed).collect();
    let explained = |&seed: &u64| {
        let there = || {
            Trace::read(result(start(&format!("{call} {seed}"))?)?.as_bytes())
                .map(|(trace, _)| trace)
                .map_err(io::Error::other)
        };
        explain(&|| once(seed, Detail::Full).map(trace), &there).map(|(how, why)| (seed, how, why))
    };
    let (clusters, difference) = (here.len() as u64, differ.first().map(explained).transpose()?);
    let equal = clusters - differ.len() as u64;
    Ok(Repeated { name: subject.name().into(), clusters, equal, difference })
}

/// The first difference between the traces of two processes, and its likely source.
fn explain(
    here: &dyn Fn() -> io::Result<Trace>,
    there: &dyn Fn() -> io::Result<Trace>,
) -> io::Result<(String, &'static str)> {
    let first = here()?;
    for _ in 0..ATTEMPTS {
        let again = here()?;
        if again.digest != first.digest {
            let how = first_difference(&first, &again);
            return Ok((how.clone(), likely_source(&how)));
        }
        let other = there()?;
        if other.digest != first.digest {
            let how = first_difference(&first, &other);
            return Ok((how.clone(), likely_source_of_process(&how)));
        }
    }
    Ok((
        format!("the runs differed once, but matched in {ATTEMPTS} further attempts"),
        likely_source(""),
    ))
}

fn trace(run: Run) -> Trace {
    run.trace.unwrap_or_default()
}

/// Starts this program again. A test runs on a thread that has its name.
fn start(asked: &str) -> io::Result<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    match std::thread::current().name() {
        Some("main") => command.args(std::env::args_os().skip(1)),
        Some(test) => command.args([test, "--exact", "--include-ignored"]),
        None => {
            return Err(io::Error::other("call this from the test's thread or the main thread"));
        }
    };
    command.env(VARIABLE, asked).stdin(Stdio::null()).stderr(Stdio::null());
    command.stdout(Stdio::piped()).spawn()
}

fn result(child: Child) -> io::Result<String> {
    let output = child.wait_with_output()?;
    let (text, status) = (String::from_utf8_lossy(&output.stdout), output.status);
    match text.split_once(MARK).filter(|_| status.success()) {
        Some((_, result)) => Ok(result.into()),
        None => Err(io::Error::other(format!(
            "the second process exited before reaching this call: {status}"
        ))),
    }
}

//! A live run of `splitbrain sim`, which is controlled with lines of JSON.
//!
//! It is a child process because a learner's build lacks the simulator, and compiles it on demand.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow, bail};
use serde_json::{Value, json};
use splitbrain_process::Group;

use super::progress_line::Progress;
use super::workspace::Workspace;
use crate::commands::grading::foreign::printable;
use crate::commands::lab::paths;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long the simulator may take to remove its temporary files.
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);
/// The start of the simulator's last suggestion, which does not apply to shifts.
const CHAOS_ADVICE: &str = "\n  'splitbrain chaos";

pub(super) struct Simulation {
    process: Group,
    responses: Receiver<String>,
    /// The file with its standard error.
    log: PathBuf,
    pub(super) now_us: u64,
}

impl Simulation {
    pub(super) fn start(
        workspace: &Workspace<'_>,
        system: &Path,
        faults: &[Value],
        progress: &Progress,
    ) -> Result<Self> {
        let [scenario, log] = ["json", "log"].map(|it| workspace.directory.with_extension(it));
        let settings = json!({ "seed": workspace.scenario.seed, "faults": faults, "live": true });
        paths::write(&scenario, settings.to_string())?;
        let mut command = Command::new(std::env::current_exe()?);
        command.current_dir(workspace.root).arg("sim").arg(system);
        command.args(["--json", "--scenario"]).arg(&scenario);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&log)?);
        let mut process = Group::spawn(&mut command).context("failed to start the simulator")?;
        let output = process.child.stdout.take().context("the simulator has no output")?;
        let (sender, responses) = channel();
        #[expect(clippy::disallowed_methods, reason = "a blocking read would ignore Ctrl-C")]
        std::thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).try_for_each(|it| sender.send(it))
        });
        let simulation = Self { process, responses, log, now_us: 0 };
        let started = simulation.await_greeting(workspace, progress);
        // The shell could read these files, and both would give away the cause.
        fs::remove_file(system)?;
        fs::remove_file(scenario)?;
        started.map(|()| simulation)
    }

    pub(super) fn request(&mut self, request: &Value) -> Result<Value> {
        if let Some(input) = &mut self.process.child.stdin {
            // If the simulator has exited, its log explains more than a broken pipe does.
            _ = input.write_all(format!("{request}\n").as_bytes());
        }
        let line = self.responses.recv().map_err(|_| self.failure())?;
        let response: Value = serde_json::from_str(&line).map_err(|_| self.failure())?;
        self.now_us = response["now_us"].as_u64().ok_or_else(|| self.failure())?;
        Ok(response)
    }

    fn await_greeting(&self, workspace: &Workspace<'_>, progress: &Progress) -> Result<()> {
        let mut output = String::new();
        loop {
            workspace.check_interrupt()?;
            match self.responses.recv_timeout(POLL_INTERVAL) {
                Ok(line) if parse(&line)["now_us"].is_u64() => return Ok(()),
                Ok(line) => output += &line,
                Err(RecvTimeoutError::Timeout) => {
                    if fs::read_to_string(&self.log).is_ok_and(|it| it.starts_with("Compiling")) {
                        progress.show("compiling the simulator (once; a few minutes)");
                    }
                }
                Err(_) if parse(&output)["simulation"] == false => bail!(
                    "shifts need simulation, which is not available here:\n{}\n\n\
                     A shift cannot run in real time, but the shop's incidents can:\n  \
                     splitbrain watch shop-errors",
                    self.failure().to_string().split(CHAOS_ADVICE).next().unwrap_or_default()
                ),
                Err(_) => return Err(self.failure().context("failed to start the shop")),
            }
        }
    }

    fn failure(&self) -> Error {
        let log = printable(&fs::read_to_string(&self.log).unwrap_or_default());
        match log.split_once("error: ").map_or(&*log, |it| it.1).trim() {
            "" => anyhow!("the simulator stopped; run the same command again to continue"),
            message => anyhow!("{message}"),
        }
    }
}

impl Drop for Simulation {
    fn drop(&mut self) {
        drop(self.process.child.stdin.take());
        _ = self.responses.recv_timeout(EXIT_TIMEOUT);
    }
}

fn parse(json: &str) -> Value {
    serde_json::from_str(json).unwrap_or_default()
}

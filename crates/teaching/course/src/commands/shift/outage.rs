//! The running shop, and the effect of each action on it.
//!
//! The prompt and replays share this code, so that they send the simulator the same requests. The
//! times below are therefore part of the journal's format.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use anyhow::{Result, bail, ensure};
use serde_json::{Value, json};
use splitbrain_term::text::listed;

use super::audit::Audit;
use super::cause::embedded;
use super::code::Code;
use super::compiler::Rejection;
use super::diagnosis::{clues_in, looks_at_the_shop};
use super::journal::{Action, Entry};
use super::progress_line::{Progress, clock};
use super::simulation::Simulation;
use super::workspace::{Trial, Workspace};
use crate::commands::grading::foreign::printable;
use crate::commands::lab::shop_files::SYSTEM;
use crate::commands::shop::Monitor;

/// The time that passes before a shell command, restart, deploy, rollback or failover.
const ACTION_COST_MS: u64 = 500;
/// Ctrl-C takes effect between slices of this length.
const SLICE_MS: u64 = 500;
const COMMAND_TIMEOUT_MS: u64 = 10_000;
/// The customers and their audit are done long before this.
const DEADLINE_MS: u64 = 180_000;

const CUSTOMER: &str = "customer";
const HANDOVER: &str = "curl -sX POST partner:8080/handover";

/// Decides whether to stop an action after this many slices.
pub(super) type ShouldStop<'a> = &'a mut dyn FnMut(u32) -> bool;

pub(super) struct Outage<'a> {
    workspace: &'a Workspace<'a>,
    simulation: Simulation,
    pub(super) monitor: Monitor,
    pub(super) audit: Audit,
    /// The pages and complaints that have not been shown yet.
    pub(super) alerts: Vec<String>,
    /// The latest version of the learner's files.
    pub(super) files: Code,
    /// The name of the program that is waiting for input, if any.
    pub(super) reader: Option<String>,
    /// The clues in the output of each action so far.
    clues: Vec<BTreeSet<String>>,
    /// Whether the output of the latest shell command can contain clues.
    is_shell_evidence: bool,
    /// The code that the shop started with.
    original: Code,
    /// The deploys that can be rolled back, oldest first.
    releases: Vec<Code>,
    /// The number of copies of the code that were written, and the one that the shell uses.
    copies: usize,
    shell_directory: String,
    /// The directory of the latest shell command, and the learner's files in it.
    used_directory: Option<(String, Code)>,
    has_customers: bool,
}

impl<'a> Outage<'a> {
    /// Runs the shop until the pager fires.
    pub(super) fn start(workspace: &'a Workspace<'a>, progress: &Progress) -> Result<Self> {
        let scenario = &workspace.scenario;
        let code = scenario.starter()?;
        let mut outage = Self::launch(workspace, Trial::Shift, &scenario.faults(), code, progress)?;
        if let Some(decoy) = &scenario.decoy {
            let message = format!("Today's release is live. It {}.", decoy.note);
            outage.monitor.alert(0, "deploy", &message);
        }
        outage.run_until("page: ", |it| it.page.is_some(), progress)?;
        let last = outage.monitor.lines_of(CUSTOMER).last().map_or("", |it| it.1);
        ensure!(outage.audit.page.is_some(), "the pager never fired; last output: {last:?}");
        outage.alerts.clear();
        Ok(outage)
    }

    pub(super) fn launch(
        workspace: &'a Workspace<'a>,
        trial: Trial,
        faults: &[Value],
        files: Code,
        progress: &Progress,
    ) -> Result<Self> {
        let system = workspace.prepare(embedded(SYSTEM)?, trial, &files)?;
        let shell_directory = String::from("copies/0");
        files.write(&workspace.directory.join(&shell_directory))?;
        Ok(Self {
            workspace,
            simulation: Simulation::start(workspace, &system, faults, progress)?,
            monitor: Monitor::new(&format!("Shift {}", workspace.scenario.seed)),
            audit: Audit::default(),
            alerts: Vec::new(),
            clues: Vec::new(),
            is_shell_evidence: false,
            original: files.clone(),
            files,
            reader: None,
            releases: Vec::new(),
            copies: 0,
            shell_directory,
            used_directory: None,
            has_customers: true,
        })
    }

    pub(super) const fn now_ms(&self) -> u64 {
        self.simulation.now_us / 1_000
    }

    /// Whether it is too late to change anything.
    pub(super) const fn is_over(&self) -> bool {
        self.audit.is_closed || !self.has_customers || self.now_ms() >= DEADLINE_MS
    }

    pub(super) fn replay_all(&mut self, entries: &[Entry], progress: &Progress) -> Result<()> {
        for entry in entries {
            self.replay(entry)?;
            progress.show(&clock(self.now_ms()));
        }
        self.alerts.clear();
        Ok(())
    }

    pub(super) fn replay(&mut self, entry: &Entry) -> Result<String> {
        self.audit.has_diverged |= entry.at_ms != self.now_ms();
        let workspace = self.workspace;
        let should_stop =
            &mut |slices| entry.interrupted_after == Some(slices) || workspace.is_interrupted();
        let output = self.apply(&entry.action, should_stop)?;
        workspace.check_interrupt().map(|()| output)
    }

    /// Returns the action's output. An action that the shop rejects is not an error.
    pub(super) fn apply(&mut self, action: &Action, should_stop: ShouldStop<'_>) -> Result<String> {
        let output = self.perform(action, should_stop)?;
        let is_evidence = match action {
            Action::Shell { command } => {
                self.is_shell_evidence = looks_at_the_shop(command);
                self.is_shell_evidence
            }
            Action::Input { .. } | Action::CloseInput | Action::Interrupt => self.is_shell_evidence,
            _ => true,
        };
        let evidence = if is_evidence { output.as_str() } else { "" };
        self.clues.push(clues_in(&self.workspace.scenario, evidence));
        if let Action::End { diagnosis: Some(diagnosis), .. } = action {
            let evidence = diagnosis.evidence.iter().filter_map(|at| self.clues.get(*at));
            self.audit.clues = evidence.flatten().cloned().collect();
        }
        Ok(output)
    }

    fn perform(&mut self, action: &Action, should_stop: ShouldStop<'_>) -> Result<String> {
        if action.takes_time() && self.is_over() {
            self.reader = None;
            return Ok("It is too late for that.\n".into());
        }
        if action.is_intervention() {
            self.advance(ACTION_COST_MS)?;
        }
        if action.is_intervention() || matches!(action, Action::Input { .. }) {
            self.monitor.action(self.simulation.now_us, action.label().unwrap_or_default().trim());
        }
        let output = match action {
            Action::Status => self.monitor.status(),
            Action::Logs { words, count } => self.monitor.logs(&borrowed(words), *count),
            Action::Traces { words, count } => self.monitor.traces(&borrowed(words), *count),
            Action::Hint { .. } | Action::Note { .. } | Action::End { .. } => String::new(),
            Action::Wait { ms } => self.wait(*ms, should_stop)?,
            Action::Files { files } => self.update_files(files).map(|()| String::new())?,
            Action::Shell { command } => self.shell(command, should_stop)?,
            Action::Input { text } => {
                self.follow(json!({ "op": "resume", "stdin": format!("{text}\n") }), should_stop)?
            }
            Action::CloseInput => {
                self.follow(json!({ "op": "resume", "eof": true }), should_stop)?
            }
            Action::Interrupt => self.follow(json!({ "op": "interrupt" }), should_stop)?,
            Action::Restart { machine } => {
                self.operate(&json!({ "op": "restart", "machine": machine }))?
            }
            Action::Deploy => self.deploy()?,
            Action::Rollback => self.roll_back()?,
            Action::Failover => self.operate(&json!({ "op": "failover", "machine": "db" }))?,
        };
        self.refresh().map(|()| output)
    }

    /// Leaves the shop alone until the customers are done.
    pub(super) fn hand_over(mut self, progress: &Progress) -> Result<(Audit, Monitor)> {
        self.simulation.request(&json!({ "op": "run", "command": HANDOVER }))?;
        self.finish(progress)
    }

    pub(super) fn finish(mut self, progress: &Progress) -> Result<(Audit, Monitor)> {
        self.run_until("finished", |it| it.is_finished, progress)?;
        let response = self.simulation.request(&json!({ "op": "finish", "timeout_ms": 1_000 }))?;
        self.audit.digest = response["digest"].as_str().unwrap_or_default().into();
        self.audit.tampering = self.workspace.tampering();
        self.monitor.end();
        Ok((self.audit, self.monitor))
    }

    /// The code that is running now.
    pub(super) fn release(&self) -> Code {
        self.releases.last().unwrap_or(&self.original).clone()
    }

    fn run_until(
        &mut self,
        line: &str,
        is_done: fn(&Audit) -> bool,
        progress: &Progress,
    ) -> Result<()> {
        let until = json!({ "host": CUSTOMER, "prefix": line });
        while !is_done(&self.audit) && self.has_customers && self.now_ms() < DEADLINE_MS {
            self.workspace.check_interrupt()?;
            self.step(&json!({ "op": "advance", "ms": 4 * SLICE_MS, "until": until }))?;
            self.refresh()?;
            progress.show(&clock(self.now_ms()));
        }
        Ok(())
    }

    fn advance(&mut self, ms: u64) -> Result<()> {
        self.step(&json!({ "op": "advance", "ms": ms }))
    }

    fn step(&mut self, request: &Value) -> Result<()> {
        match self.simulation.request(request)?["error"].as_str() {
            Some(why) => bail!("the simulation cannot continue: {}", printable(why)),
            None => Ok(()),
        }
    }

    fn wait(&mut self, ms: u64, should_stop: ShouldStop<'_>) -> Result<String> {
        let (start_ms, harmed) = (self.now_ms(), self.audit.harmed_so_far);
        let mut remaining = ms;
        for slices in 1.. {
            self.advance(remaining.min(SLICE_MS))?;
            self.refresh()?;
            remaining = remaining.saturating_sub(SLICE_MS);
            if remaining == 0 || self.is_over() || should_stop(slices) {
                break;
            }
        }
        Ok(format!(
            "Waited {}. Customers harmed in that time: {}. Type 'status' for charts.\n",
            clock(self.now_ms() - start_ms),
            self.audit.harmed_so_far.saturating_sub(harmed)
        ))
    }

    fn shell(&mut self, command: &str, should_stop: ShouldStop<'_>) -> Result<String> {
        self.reader = command.split_whitespace().next().map(String::from);
        let carry_over = self.carry_over()?;
        let request = json!({
            "op": "run",
            "command": format!("cd {} || exit; {carry_over}{command}", self.shell_directory),
            "interactive": true,
            "timeout_ms": COMMAND_TIMEOUT_MS,
            "yield_ms": SLICE_MS,
        });
        self.follow(request, should_stop)
    }

    /// A script that copies the files that earlier commands created into a new shell directory.
    /// They only exist on the simulated machine.
    fn carry_over(&mut self) -> Result<String> {
        let current = (self.shell_directory.clone(), self.files.clone());
        let previous = self.used_directory.replace(current);
        let Some((old, files)) = previous.filter(|(old, _)| *old != self.shell_directory) else {
            return Ok(String::new());
        };

        // A file that the learner has deleted must not come back. No file is named `/`.
        let mut skipped = String::from("/");
        for name in files.0.keys().filter(|name| !self.files.0.contains_key(*name)) {
            write!(skipped, "|{}", shlex::try_quote(name)?)?;
        }

        Ok(format!(
            r#"(for it in ../../{old}/* ../../{old}/.*; do name=${{it##*/}}; case $name in {skipped}) continue;; esac; [ -f "$it" ] && [ ! -e "$name" ] && cp -p "$it" .; done) 2>/dev/null; "#
        ))
    }

    /// Runs a shell command until it ends or needs input.
    fn follow(&mut self, mut request: Value, should_stop: ShouldStop<'_>) -> Result<String> {
        let (mut output, mut slices) = (String::new(), 0);
        let response = loop {
            let response = self.simulation.request(&request)?;
            output += response["output"].as_str().unwrap_or_default();
            if response["state"] != "running" {
                break response;
            }
            slices += 1;
            request = json!({ "op": if should_stop(slices) { "interrupt" } else { "resume" } });
        };
        self.reader.take_if(|_| response["state"] != "input");
        let lines = output.lines().map(|it| printable(&it.replace('\t', "    ")) + "\n");
        Ok(lines.chain(ending(&response)).collect())
    }

    fn deploy(&mut self) -> Result<String> {
        let files = self.files.clone();
        let changed = files.changed_since(&self.release());
        let mut text = String::new();
        if !changed.is_empty() {
            _ = writeln!(text, "Changed: {}.", listed(&changed));
        }
        if changed.contains(&"schema.sql") {
            text += "A deploy does not run schema.sql. Use psql to change the live database.\n";
        }
        Ok(text + &self.switch_to(files)?)
    }

    fn roll_back(&mut self) -> Result<String> {
        let previous = self.workspace.scenario.previous()?;
        match &self.releases[..] {
            [] => Ok(format!("Going back to the previous release.\n{}", self.switch_to(previous)?)),
            [only] if *only == previous => {
                Ok("There is no older release. Type 'deploy' to return to your files.\n".into())
            }
            _ => {
                self.releases.pop();
                self.operate(&json!({ "op": "rollback" }))
            }
        }
    }

    fn switch_to(&mut self, code: Code) -> Result<String> {
        let machines = ["app", "worker"];
        let directory = self.new_directory();
        let path = self.workspace.directory.join(&directory);
        if let Some(Rejection(errors)) = self.workspace.release(&code, &path)? {
            return Ok(format!("error: the release doesn't compile:\n{errors}\n"));
        }
        self.releases.push(code);
        self.operate(&json!({ "op": "deploy", "machines": machines, "directory": directory }))
    }

    /// Gives the shell the learner's latest files.
    fn update_files(&mut self, files: &Code) -> Result<()> {
        let directory = self.new_directory();
        files.write(&self.workspace.directory.join(&directory))?;
        (self.shell_directory, self.files) = (directory, files.clone());
        Ok(())
    }

    /// The simulator requires that files don't change under it, so every copy is a new directory.
    fn new_directory(&mut self) -> String {
        self.copies += 1;
        format!("copies/{}", self.copies)
    }

    fn operate(&mut self, request: &Value) -> Result<String> {
        let response = self.simulation.request(request)?;
        let message = response["message"].as_str().unwrap_or_default();
        Ok(printable(&match response["error"].as_str() {
            Some(why) if request["op"] == "deploy" => {
                format!("error: {why}\nType 'logs' to see why, or 'rollback' to undo the deploy.\n")
            }
            Some(why) => format!("error: {why}\n"),
            None => format!("{message}\nType 'wait 3s' to see whether that helped.\n"),
        }))
    }

    /// Fetches the new telemetry, which does not affect the run.
    fn refresh(&mut self) -> Result<()> {
        let telemetry = self.simulation.request(&json!({ "op": "telemetry" }))?;
        let clients = telemetry["clients"].as_array();
        self.has_customers = clients.is_some_and(|all| all.iter().any(|it| it == CUSTOMER));
        if let Some(logs) = telemetry["logs"].as_array() {
            for line in logs.iter().filter(|it| it["host"] == CUSTOMER) {
                let at_us = line["at_us"].as_u64().unwrap_or_default();
                let text = printable(line["text"].as_str().unwrap_or_default());
                self.audit.read(at_us / 1_000, &text);
                if let Some((kind @ ("page" | "support" | "problem"), rest)) = text.split_once(": ")
                {
                    self.monitor.alert(at_us, kind, rest);
                    self.alerts.push(text);
                }
            }
        }
        self.monitor.update(telemetry)
    }
}

/// A line on how a shell command ended, unless it succeeded or is still running.
fn ending(response: &Value) -> Option<String> {
    if let Some(why) = response["error"].as_str() {
        return Some(format!("error: {}\n", printable(why)));
    }
    Some(match (response["state"].as_str()?, response["status"].as_i64()) {
        ("timed-out", _) => format!("(timed out after {})\n", clock(COMMAND_TIMEOUT_MS)),
        ("stopped", _) => "(stopped: too much output, or a busy loop)\n".into(),
        ("interrupted", _) => "(interrupted)\n".into(),
        (_, None | Some(0)) => return None,
        (_, Some(127)) => "Type 'help' to see what you can do here.\n".into(),
        (_, Some(status)) => format!("(exit code {status})\n"),
    })
}

fn borrowed(words: &[String]) -> Vec<&str> {
    words.iter().map(String::as_str).collect()
}

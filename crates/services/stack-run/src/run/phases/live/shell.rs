//! Runs the operator's commands while the rest of the system keeps working.
//!
//! Timeouts use simulated time, and an interrupt is a request like any other, so both replay.

use serde_json::{Value, json};

use super::request::{Millis, Response, ShellCommand, fail};
use crate::run::coordinator::Run;
use crate::run::result::Halt;
use crate::run::world::CommandEvent;

/// The exit statuses that `timeout` and shells use.
const TIMED_OUT: u8 = 124;
const INTERRUPTED: u8 = 130;
const KILLED: u8 = 137;
const OUTPUT_MAX: usize = 1 << 20;
const COMMAND_MAX: usize = 1 << 16;
/// Without a terminal, curl would print a progress meter.
const PRELUDE: &str = "curl() { command curl -sS \"$@\"; }; ";

/// The limits of the open command.
#[derive(Default)]
pub(super) struct Shell {
    timeout: u64,
    deadline: u64,
    slice: u64,
    printed: usize,
    accepts_input: bool,
}

#[derive(Default)]
struct Output {
    both: Vec<u8>,
    stdout: Vec<u8>,
}

impl Shell {
    pub(super) fn start(&mut self, run: &mut Run<'_>, request: ShellCommand) -> Response {
        if request.command.len() > COMMAND_MAX || request.command.contains('\0') {
            return fail("a command is limited to 64 KiB, and cannot contain a null byte");
        }
        let timeout = request.timeout_ms.nanos();
        // A promotion runs on the same host.
        if !run.until(timeout, |run| !run.failovers.is_promoting())? {
            return fail("a standby is being promoted; wait and try again");
        }
        let slice = request.yield_ms.map_or(u64::MAX, Millis::nanos).max(1);
        let deadline = run.world.after(timeout);
        *self = Self { timeout, deadline, slice, printed: 0, accepts_input: true };
        run.world.start_command(&format!("{PRELUDE}{}", request.command), request.terminal);
        self.resume(run, request.stdin, !request.interactive)
    }

    pub(super) fn resume(&mut self, run: &mut Run<'_>, stdin: String, is_last: bool) -> Response {
        if !run.world.has_command() {
            return fail("no command is running");
        }
        if self.accepts_input && !stdin.is_empty() {
            (self.deadline, self.printed) = (run.world.after(self.timeout), 0);
            run.world.send_input(Some(stdin.into()));
        }
        if is_last && std::mem::take(&mut self.accepts_input) {
            run.world.send_input(None);
        }
        let (end, mut output) = (self.deadline.min(run.world.after(self.slice)), Output::default());
        let (state, status) = loop {
            match run.world.poll_command() {
                Some(CommandEvent::Output { mut bytes, is_error }) => {
                    bytes.truncate(OUTPUT_MAX - self.printed);
                    self.printed += bytes.len();
                    output.stdout.extend_from_slice(if is_error { &[] } else { &bytes });
                    output.both.append(&mut bytes);
                    if self.printed == OUTPUT_MAX {
                        break ("stopped", Some(KILLED));
                    }
                }
                Some(CommandEvent::Exited(status)) => break ("exited", Some(status)),
                _ if has_ended(run) => break ("stopped", Some(KILLED)),
                Some(CommandEvent::AwaitsInput) => break ("input", None),
                None if run.world.now() >= self.deadline => break ("timed-out", Some(TIMED_OUT)),
                None if run.world.now() >= end => break ("running", None),
                None => _ = run.until(end - run.world.now(), |it| it.world.has_command_event())?,
            }
        };
        if status.is_some() {
            close(run)?;
        }
        Ok(output.response(state, status))
    }
}

impl Output {
    fn response(&self, state: &str, status: Option<u8>) -> Value {
        let [both, stdout] = [&self.both, &self.stdout].map(|it| String::from_utf8_lossy(it));
        json!({ "state": state, "status": status, "output": both, "stdout": stdout })
    }
}

/// Kills the open command, if there is one.
pub(super) fn close(run: &mut Run<'_>) -> Result<(), Halt> {
    if run.world.has_command() && !has_ended(run) {
        run.world.stop_operator();
        // Output that is still queued must not be mistaken for the next command's.
        run.advance(1)?;
    }
    run.world.end_command();
    Ok(())
}

pub(super) fn interrupted() -> Value {
    Output::default().response("interrupted", Some(INTERRUPTED))
}

fn has_ended(run: &Run<'_>) -> bool {
    !run.world.hosts[run.world.operator()].is_running
}

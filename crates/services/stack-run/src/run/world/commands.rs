//! Runs the user's shell commands on the operator's host.
//!
//! Nothing here lets time pass, so the caller decides what the other hosts do in the meantime.

use nix::sys::signal::Signal;
use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::shell_command;
use splitbrain_stack_model::ids::HostId;

use super::World;
use super::output::Stream;

pub enum CommandEvent {
    Output {
        bytes: Vec<u8>,
        is_error: bool,
    },
    /// It is blocked until `World::send_input` is called.
    AwaitsInput,
    Exited(u8),
}

impl World<'_> {
    pub(crate) fn operator(&self) -> HostId {
        self.system.operator.expect("a file that was read has an operator")
    }

    /// Replaces whatever the operator is running. `is_for_terminal` selects readable output.
    pub(crate) fn start_command(&mut self, line: &str, is_for_terminal: bool) {
        let host = self.operator();
        self.stop_operator();
        self.hosts[host].is_interactive = true;
        self.boot(host, Some(&shell_command(self.system, line, is_for_terminal)));
        self.output[host].captured = Some([].into());
    }

    /// Whether a command has been started, and [`World::end_command`] has not been called since.
    pub(crate) fn has_command(&self) -> bool {
        self.output[self.operator()].captured.is_some()
    }

    pub(crate) fn end_command(&mut self) {
        let host = self.operator();
        self.output[host].captured = None;
    }

    pub(crate) fn stop_operator(&mut self) {
        if self.hosts[self.operator()].is_running {
            self.kill(self.operator(), DiskLoss::KeepAll);
        }
    }

    /// Whether the command has printed something, needs input, or is gone.
    pub(crate) fn has_command_event(&self) -> bool {
        let host = self.operator();
        self.output[host].captured.as_ref().is_some_and(|it| !it.is_empty())
            || !self.hosts[host].is_running
            || self.backend.awaits_input(host)
    }

    /// Returns `None` if the command needs more time.
    pub(crate) fn poll_command(&mut self) -> Option<CommandEvent> {
        let host = self.operator();
        if let Some((stream, bytes)) = self.output[host].captured.as_mut()?.pop_front() {
            return Some(CommandEvent::Output { bytes, is_error: stream == Stream::Stderr });
        }
        match &self.hosts[host].exit {
            Some(exit) => Some(CommandEvent::Exited(exit_code(&exit.status))),
            None => self.backend.awaits_input(host).then_some(CommandEvent::AwaitsInput),
        }
    }

    /// `None` ends the command's input.
    pub(crate) fn send_input(&mut self, input: Option<Vec<u8>>) {
        match input {
            Some(bytes) => self.backend.write_stdin(self.operator(), bytes),
            None => self.backend.close_stdin(self.operator()),
        }
    }
}

/// What a shell would report for `status 3` or `the signal SIGKILL`.
fn exit_code(status: &str) -> u8 {
    let word = status.rsplit(' ').next().unwrap_or("");
    word.parse().or_else(|_| word.parse::<Signal>().map(|it| 128 + it as u8)).unwrap_or(1)
}

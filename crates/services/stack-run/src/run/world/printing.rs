//! Handles what programs print: log lines, readiness, and the operations of clients.

use splitbrain_machine::wire::DEFAULT_DATE;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::HostId;
use splitbrain_term::text::shown;

use super::World;
use super::launch::READY;
use super::output::{Stream, strip_ansi};
use crate::record::EntryKind;
use crate::run::result::{Halt, Warning};

const STDOUT_MAX: usize = 64 << 20;
/// The width of a log line in the timeline.
const COLUMNS: usize = 400;

impl World<'_> {
    /// Completes the last lines of a program that has exited.
    pub(super) fn flush_output(&mut self, host: HostId) {
        for stream in [Stream::Stdout, Stream::Stderr] {
            if self.output[host].is_mid_line(stream) {
                self.on_output(host, stream, b"\n");
            }
        }
    }

    pub(super) fn on_output(&mut self, host: HostId, stream: Stream, bytes: &[u8]) {
        if let Some(captured) = &mut self.output[host].captured {
            return captured.push_back((stream, bytes.into()));
        }
        let role = self.system.role(host);
        if (role, stream) == (Role::Check, Stream::Stdout) {
            self.output[host].stdout.extend_from_slice(bytes);
        }
        // The results of splitbrain's own queries don't belong in a log.
        let is_result = (Some(host), stream) == (self.system.operator, Stream::Stdout);
        for line in self.output[host].split(stream, if is_result { &[] } else { bytes }) {
            let text = strip_ansi(&line);
            if (role, stream) == (Role::Client, Stream::Stdout) {
                self.client_output.extend(line);
                if self.on_operation(host, text.trim_start_matches('\u{feff}')) {
                    continue;
                }
            }
            self.on_log_line(host, text);
        }
        if self.client_output.len().max(self.output[host].stdout.len()) > STDOUT_MAX {
            let (name, limit) = (self.system.name(host), STDOUT_MAX >> 20);
            self.halt(Halt::error(format!("{name} printed more than {limit} MiB")));
        }
    }

    fn on_log_line(&mut self, host: HostId, mut text: String) {
        let (program, state) = (self.system.program(host), &mut self.hosts[host]);
        // An image's entrypoint first runs a temporary server, which does not listen.
        let has_own_check = program.container.as_ref().is_none_or(|it| it.health_check.is_some());
        let preset = program
            .preset
            .filter(|_| state.has_listened && !has_own_check && program.ready_run.is_none());
        let ready =
            program.ready_log.as_ref().or(preset.map(|it| &it.ready)).map_or(READY, |it| it);
        if text.contains(ready) && state.is_running && !state.may_exit {
            (state.is_ready, state.crashes) = (true, 0);
        }
        if text.trim().is_empty() || text.ends_with(READY) {
            return;
        }
        self.record.secrets.learn(&text);
        self.record.secrets.hide(&mut text);
        let log = self.record.logs.entry(host).or_default();
        log.push(&text);
        if program.role == Role::Machine {
            log.note_election(&text, self.record.now, self.record.entries.len());
        }
        self.warn_about_date(host, &text);
        let (text, now) = (shown(&text, COLUMNS), self.now());
        self.output[host].push(now, text.clone());
        if self.record.has_begun
            && let Some(text) = self.output[host].for_timeline(text)
        {
            self.record.log(host, EntryKind::Log(text, self.calls.current_request(now, host)));
        }
    }

    /// A certificate that is valid today is usually not valid on the simulated date.
    fn warn_about_date(&mut self, host: HostId, line: &str) {
        const REJECTIONS: [&str; 7] = [
            "yet valid",
            "yet_valid",
            "notyetvalid",
            "valid yet",
            "validyet",
            "expired",
            "bad certificate",
        ];
        let line = line.to_ascii_lowercase();
        if self.settings.is_real
            || !line.contains("cert")
            || !REJECTIONS.iter().any(|it| line.contains(it))
        {
            return;
        }
        let seconds = self.system.date.map_or(DEFAULT_DATE, u64::from);
        let date =
            (time::OffsetDateTime::UNIX_EPOCH + std::time::Duration::from_secs(seconds)).date();
        let name = self.system.name(host);
        let text = format!(
            "{name} logged a certificate error, and the simulated date is {date}. To use today's \
             date, set date = \"now\" under [test]"
        );
        self.warn(Warning::Certificate, text);
    }

    /// Returns whether a client's line is an operation.
    fn on_operation(&mut self, host: HostId, text: &str) -> bool {
        let name = self.system.name(host);
        match text.starts_with('{').then(|| serde_json::from_str(text)) {
            Some(Ok(line)) => {
                if !self.calls.on_operation(&mut self.record, host, line) {
                    let fix = "give each thread its own \"process\"";
                    self.warn(
                        Warning::BadOperation,
                        format!("{name} has two operations in flight at once: {fix}"),
                    );
                }
                return true;
            }
            Some(Err(why)) if text.contains("\"f\"") || text.contains("'f'") => {
                let text = shown(text, COLUMNS);
                self.warn(
                    Warning::BadOperation,
                    format!("{name} printed {text}, which is not a valid operation: {why}"),
                );
            }
            _ => {}
        }
        false
    }
}

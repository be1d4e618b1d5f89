//! `--record`: collects the proxy's exchanges into a visit, and reports them as they happen.

use std::ops::ControlFlow;
use std::path::Path;

use splitbrain_stack_lists::document::wrap;
use splitbrain_stack_lists::exchange::{Exchange, REQUESTS_MAX, Visit};
use splitbrain_stack_run::output::write_out;
use splitbrain_term::text::shown;

use super::journal::Journal;
use super::proxy::Event;
use super::summary;
use crate::project::shell::quote;

pub(super) struct Recording {
    pub(super) visit: Visit,
    pub(super) journal: Option<Journal>,
    pub(super) has_server_error: bool,
}

impl Recording {
    /// Starts a journal in `directory`, and mentions the ones that are already there.
    pub(super) fn start(directory: &Path, system_file: &Path) -> Self {
        if let Some(journal) = Journal::unfinished(directory).last() {
            let command = import_command(system_file, journal);
            _ = write_out(&format!(
                "An earlier visit was not saved. To import it, run:\n  {command}\n"
            ));
        }
        let journal = Journal::create(directory).inspect_err(warn_about_journal).ok();
        Self { visit: Visit::default(), journal, has_server_error: false }
    }

    pub(super) fn on_event(&mut self, event: Event<'_>) -> ControlFlow<()> {
        match event {
            Event::Opened(exchange) => _ = write_out(&summary::live_line(exchange)),
            Event::Finished(exchange) => self.add(*exchange),
            Event::Unanswered(exchange) => {
                let name = shown(&exchange.name(), 60);
                self.visit.omissions.insert(format!(
                    "The list lacks {name}, because you stopped before it got its response."
                ));
            }
            Event::Foreign(site) => {
                _ = write_out(&format!("  403 refused a request from {}\n", shown(&site, 48)));
            }
            Event::Idle => {}
            Event::TooLarge => {
                _ = write_out("  400 refused a request of more than 16 MiB\n");
                self.visit.add_oversized_request();
            }
        }
        if self.visit.exchanges.len() < REQUESTS_MAX {
            return ControlFlow::Continue(());
        }
        ControlFlow::Break(())
    }

    /// Orders the requests by the start of their responses, so that a stream keeps its place.
    pub(super) fn finish(&mut self) {
        self.visit.exchanges.sort_by_key(|exchange| exchange.answered);
        if self.visit.exchanges.len() >= REQUESTS_MAX {
            self.visit.omissions.insert(format!(
                "The recording stopped at the limit of {REQUESTS_MAX} requests, so the rest of your visit is missing."
            ));
        }
    }

    fn add(&mut self, exchange: Exchange) {
        self.has_server_error |= exchange.response.status >= 500;
        if !exchange.is_asset() {
            if exchange.live_connection().is_none() {
                _ = write_out(&summary::exchange_line(&exchange));
            }
            if let Some(journal) = &mut self.journal {
                _ = journal.append(&exchange).inspect_err(warn_about_journal);
            }
        }
        self.visit.add(exchange);
    }
}

pub(super) fn import_command(system_file: &Path, journal: &Path) -> String {
    let [system_file, journal] = [system_file, journal].map(|path| quote(&path.to_string_lossy()));
    format!("splitbrain init {system_file} --har {journal}")
}

fn warn_about_journal(error: &std::io::Error) {
    let warning = format!("warning: cannot keep a backup of this visit: {error}");
    _ = write_out(&wrap("", &warning));
}

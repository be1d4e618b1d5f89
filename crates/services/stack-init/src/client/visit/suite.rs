//! `splitbrain init system.toml --record -- COMMAND`: keeps a list in step with a test suite.
//!
//! The test `runner` runs against the recorder, and its `traffic` is cut into sessions. The
//! `saved` sessions stay as they are for as long as they work, so `update` only replays them and
//! adds what they lack. `text` puts the result into the user's file, and `outcome` describes it.

mod outcome;
mod runner;
mod saved;
mod text;
mod traffic;
mod update;

use std::ffi::OsString;
use std::sync::atomic::AtomicBool;

use anyhow::{Result, anyhow, ensure};
use outcome::Outcome;
pub use runner::{Tests, Urls};
pub(super) use saved::{SavedList, renew_checksums};
use splitbrain_stack::commands::progress::Heartbeat;
use splitbrain_stack_lists::suite::Suite;
use splitbrain_stack_model::config::read_limited;
use splitbrain_stack_run::output::write_out;
use traffic::Traffic;
use update::Update;

use super::bench::Bench;
use super::{description, edit};
use crate::client::client_files::save_files;
use crate::files::Changes;

pub struct SuiteOptions {
    pub command: Vec<OsString>,
    pub port: Option<u16>,
    /// The OpenAPI description to compare with, if it cannot be found.
    pub openapi: Option<String>,
    /// Whether to fail instead of changing the list.
    pub only_checks: bool,
}

impl Bench<'_> {
    pub(super) fn add_suite(
        &self,
        options: &SuiteOptions,
        secret_fields: &[String],
        stop: &AtomicBool,
    ) -> Result<u8> {
        let named =
            options.openapi.as_deref().map(|path| description::named(self, path)).transpose()?;
        let traffic = Traffic::record(self, options, stop)?;

        let heartbeat = Heartbeat::start("splitting the requests into sessions");
        let load = &|position| traffic.load(position);
        let suite = Suite::new(traffic.len(), load, stop).map_err(|_| anyhow!("interrupted"))?;
        drop(heartbeat);

        ensure!(!suite.write_routes().is_empty(), "{}", outcome::no_writes(&suite, &traffic));
        write_out("Replaying the sessions on a fresh system...\n")?;

        // The user may have edited the file while the tests were running.
        let system = self.runner.system;
        let text = edit::read_config(&system.file)?;
        let text = self.destination.without_replaced_clients(&text);
        let saved = SavedList::read(&text, &self.destination.client)?;

        let update = Update::find(self, &suite, &saved, secret_fields, stop)?;
        let outcome = Outcome::new(
            self,
            &suite,
            &traffic,
            &update,
            named.as_ref().or(traffic.described.as_ref()),
        );

        if options.only_checks {
            let (status, text) = outcome.check();
            write_out(&text)?;
            return Ok(status);
        }

        let has_sessions = !update.added.is_empty() || !saved.sessions.is_empty();
        if has_sessions {
            self.save_suite(&update, &update.text(&outcome.gaps())?.text)?;
        }
        write_out(&outcome.summary(has_sessions))?;
        Ok(if outcome.is_complete() { 0 } else { 2 })
    }

    fn save_suite(&self, update: &Update<'_>, text: &str) -> Result<()> {
        let (system, client) = (self.runner.system, &self.destination.client);
        let text = self.destination.as_saved(&system.file, text)?;

        let mut changes = Changes::default();
        save_files(&update.files(), &mut changes, &system.directory, client)?;
        if text != read_limited(&system.file)? {
            changes.write(&system.file, text.as_bytes())?;
        }
        changes.commit()?;
        self.is_saved.set(true);
        Ok(())
    }
}

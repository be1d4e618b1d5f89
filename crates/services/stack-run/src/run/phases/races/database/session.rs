//! Sends SQL to the servers, through a database client that stays open between queries.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Dialect, session_command};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::protocol::Outcome;

use crate::races::tables::Location;
use crate::races::tables::statements::{connect, session_settings};
use crate::record::Call;
use crate::run::coordinator::Run;
use crate::run::result::Halt;

const END: &str = "splitbrain: end of result";

#[derive(Default)]
pub(super) struct Session {
    /// The database that the client is connected to.
    location: Option<Location>,
}

impl Session {
    pub(super) fn is_at(&self, location: &Location) -> bool {
        self.location.as_ref() == Some(location)
    }

    /// What a query prints, or the server's error.
    pub(super) fn query(
        &mut self,
        run: &mut Run<'_>,
        location: &Location,
        sql: &str,
    ) -> Result<Result<String, String>, Halt> {
        let system = run.system;
        let dialect = system.program(location.host).dialect();
        let Some((host, dialect)) = system.operator.zip(dialect) else {
            return Ok(Err("it is not a database".into()));
        };
        let script = self.move_to(run, host, location, dialect);
        let script = format!("{script}{sql}\n;\nselect '{END}';\n");

        let (earlier, end) = (run.world.calls.made_by(host).len(), format!("{END}\n"));
        run.world.backend.write_stdin(host, script.into());
        run.until(system.recovery, |run| {
            run.world.output[host].stdout.ends_with(end.as_bytes())
                || !run.world.hosts[host].is_running
        })?;

        let printed = std::mem::take(&mut run.world.output[host].stdout);
        let Some(printed) = printed.strip_suffix(end.as_bytes()) else {
            self.location = None;
            let reason = run.world.output[host].reason();
            return Ok(Err(format!("its client did not finish{reason}")));
        };
        let mut calls =
            run.world.calls.made_by(host)[earlier..].iter().map(|it| &run.world.record.calls[*it]);
        // MySQL's client sends `select $$` when it starts, and expects an error.
        let has_failed = |call: &&Call| {
            let is_error = matches!(call.outcome(), Some(Outcome::Rejected | Outcome::Failed));
            is_error && !call.text.contains("select $$")
        };
        Ok(match calls.find(has_failed) {
            Some(failed) => Err(failed.result_text().into()),
            None => Ok(String::from_utf8_lossy(printed).into()),
        })
    }

    /// Like `query`, but an error ends the trials.
    pub(super) fn require(
        &mut self,
        run: &mut Run<'_>,
        location: &Location,
        sql: &str,
    ) -> Result<String, Halt> {
        let name = &run.system.program(location.host).name;
        self.query(run, location, sql)?
            .map_err(|why| Halt::error(format!("a query on {name} failed: {why}")))
    }

    /// Starts a client if necessary. Returns the commands that it needs before a query.
    fn move_to(
        &mut self,
        run: &mut Run<'_>,
        host: HostId,
        location: &Location,
        dialect: Dialect,
    ) -> String {
        let is_running = run.world.hosts[host].is_running;
        let previous = self.location.replace(location.clone()).filter(|_| is_running);
        let mut current = previous.clone().filter(|previous| previous.host == location.host);
        if previous.as_ref() == Some(location) {
            return String::new();
        }

        if current.is_none() {
            if is_running {
                run.world.kill(host, DiskLoss::KeepAll);
            }
            let server = run.system.hosts[location.host].program;
            run.world.hosts[host].is_interactive = true;
            run.world.boot(host, Some(&session_command(run.system, server)));
            current = Some(Location::of_login(run.system, server));
        }

        let database = location.database.as_deref().filter(|_| current.as_ref() != Some(location));
        format!("{}{};\n", database.map(connect).unwrap_or_default(), session_settings(dialect))
    }
}

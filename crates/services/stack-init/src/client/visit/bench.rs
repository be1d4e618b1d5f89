//! A system that has been set up, for recording a list and replaying it.

use std::cell::Cell;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::time::SystemTime;

use anyhow::{Result, anyhow};
use splitbrain_search::Session;
use splitbrain_stack::commands::progress::Heartbeat;
use splitbrain_stack::commands::test::halted;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_run::output::write_out;
use splitbrain_stack_run::run::{Halt, LiveSystem};
use splitbrain_stack_run::runner::{NoSimulation, Runner};

use super::destination::Destination;
use super::proxy::Proxy;

pub(super) struct Bench<'a> {
    pub(super) runner: Runner<'a>,
    pub(super) destination: &'a Destination,
    /// The host of the list's client, which stays idle.
    pub(super) client: HostId,
    is_real: bool,
    /// Whether the list is in the user's file.
    pub(super) is_saved: Cell<bool>,
}

impl<'a> Bench<'a> {
    pub(super) fn set_up(
        system: &'a System,
        destination: &'a Destination,
        is_real: bool,
        stop: &'a AtomicBool,
    ) -> Result<Self> {
        let mut runner = Runner::new(system, is_real, stop).map_err(|why| {
            match why.is::<NoSimulation>() && !system.has_containers() {
                true => anyhow!("{why}\n  To do the same here, add --real-time"),
                false => why,
            }
        })?;

        write_out("Running the setup and starting your system...\n")?;
        let _heartbeat = Heartbeat::start("running the setup");
        runner.set_up().map_err(|halt| error(halt, system))?;

        let mut clients = system.hosts_in(Role::Client);
        let client = clients.find(|it| system.program(*it).name == destination.client);
        let client = client.expect("the client was added");
        Ok(Self { runner, destination, client, is_real, is_saved: Cell::new(false) })
    }

    pub(super) fn proxy(&self, port: Option<u16>) -> Result<Proxy> {
        // In real time, the service needs its own port for itself.
        let port = port.or(self.is_real.then_some(0));
        Proxy::bind(self.runner.system, &self.destination.machines, port)
    }

    /// Starts the system for a client outside the simulation.
    pub(super) fn serve<T>(
        &self,
        work: impl FnOnce(&mut LiveSystem<'_, '_>) -> Result<T, Halt>,
    ) -> Result<T, Halt> {
        // On the simulated date, a browser would find that cookies and tokens have expired.
        let today = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_secs());
        let default_shift = today.saturating_sub(splitbrain_machine::wire::DEFAULT_DATE);
        let shift = self.runner.system.date.map_or(default_shift, |_| 0);

        let heartbeat = Heartbeat::start("starting your system");
        self.runner.interact(shift.cast_signed() * 1_000, |live| {
            drop(heartbeat);
            work(live)
        })
    }
}

pub(super) fn log_directory() -> PathBuf {
    Session::here(false).runs.with_file_name("logs")
}

pub(super) fn error(halt: Halt, system: &System) -> anyhow::Error {
    halted(halt, system, &Session::here(false)).err().unwrap_or_else(|| anyhow!("interrupted"))
}

//! Ends a run just after one of its steps, and lets the caller run commands on what is left.
//!
//! The user's programs are suspended, and no packet is delivered except on the operator's
//! connections. The presets keep running, so they still hold every open transaction and lock.

use std::cell::{Cell, RefCell};

use splitbrain_stack_model::config::{Role, client_scripts};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::protocol::Flow;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::time::MS;
use splitbrain_term::text::{plural, shown};

use super::{new_run, races, run_phases};
use crate::backend::Backend;
use crate::record::EntryKind;
use crate::run::coordinator::Environment;
use crate::run::result::Halt;
use crate::run::startup_errors::with_logs;
use crate::run::world::{CommandEvent, Wakeup, World, WorldEvent};

/// How long a server gets to execute the step. A call that takes longer is probably blocked.
const EXECUTION_MAX: u64 = 250 * MS;
/// How far time may run ahead before we notice that a command is waiting for input.
const POLL_INTERVAL: u64 = MS;
const TEXT_MAX: usize = 120;

pub struct PausedSystem<'w, 'a> {
    world: &'w mut World<'a>,
    pub step: usize,
    /// The step's log entry.
    entry: usize,
    /// The number of later steps that happened at the same moment, as in a pipeline.
    overshoot: usize,
}

pub(crate) type OnPause<'a> = &'a dyn Fn(&mut PausedSystem<'_, '_>) -> Result<u8, Halt>;

/// Steps count from 1, within the part of the run that `Mode::focus` selects.
pub fn pause(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    recipe: &Recipe,
    step: usize,
    on_pause: OnPause<'_>,
) -> Result<u8, Halt> {
    let (scanned, steps, outcome) = (Cell::new(0), RefCell::new(Vec::new()), RefCell::new(None));
    let watch = |world: &mut World<'_>, first: usize| {
        let (record, mut steps, mut outcome) =
            (&world.record, steps.borrow_mut(), outcome.borrow_mut());
        let new = scanned.replace(record.entries.len()).max(first)..record.entries.len();
        steps.extend(new.filter(|it| record.is_step(world.system, &record.entries[*it])));
        if let Some(&entry) = steps.get(step.wrapping_sub(1)).filter(|_| outcome.is_none()) {
            let mut paused = PausedSystem { world, step, entry, overshoot: steps.len() - step };
            *outcome = Some(paused.freeze().and_then(|()| on_pause(&mut paused)));
        }
        if outcome.is_some() { Err(Halt::Cancelled) } else { Ok(()) }
    };
    let mut run = new_run(environment, backend, recipe);
    run.watcher = Some(&watch);
    let end = if recipe.races.has_trials() {
        races::run_trials(&mut run).map(drop)
    } else {
        run_phases(&mut run, &mut Vec::new())
    };
    outcome.take().unwrap_or_else(|| match end {
        Ok(()) | Err(Halt::Failed(_)) => {
            let count = plural(steps.borrow().len() as u64, "step");
            Err(Halt::error(format!(
                "there is no step {step}; with your current code, this run has {count}"
            )))
        }
        Err(halt) => Err(with_logs(&run.world, halt)),
    })
}

impl PausedSystem<'_, '_> {
    /// What the step was, followed by anything that could make its state surprising.
    pub fn description(&self) -> Vec<String> {
        let (system, mut record) = (self.world.system, self.world.record.clone());
        record.secrets.extend(&system.secrets);
        record.hide_secrets();
        let entry = &record.entries[self.entry];
        let of_call = entry.kind.call().map(|call| {
            let call = &record.calls[call];
            let (arrow, text) = match (&entry.kind, &call.response) {
                (EntryKind::ResponseSent(_), Some(response)) => ('←', &response.text),
                _ => ('→', &call.text),
            };
            let [from, to] = [call.from, call.to].map(|it| system.name(it));
            format!("{from} {arrow} {to} {}", shown(text, TEXT_MAX))
        });
        let what = of_call.or_else(|| entry.describe(system)).unwrap_or_default();
        let mut lines = vec![format!("Paused after step {}: {what}", self.step)];
        if self.overshoot > 0 {
            let last = self.step + self.overshoot;
            lines.push(format!(
                "Everything up to step {last} happened at the same moment, and is included."
            ));
        }
        if self.unfinished_call().is_some() {
            lines.push("This call has not finished. It may be waiting for a lock.".into());
        }
        let down = system
            .hosts_in(Role::Machine)
            .filter(|it| self.is_preset(*it) && !self.world.hosts[*it].is_healthy());
        lines.extend(down.map(|it| format!("{} is unavailable at this step.", system.name(it))));
        lines
    }

    /// The database clients that need no arguments.
    pub fn clients(&self) -> Vec<&'static str> {
        client_scripts(self.world.system, false).into_keys().collect()
    }

    pub fn now(&self) -> u64 {
        self.world.now()
    }

    pub fn start(&mut self, line: &str, is_for_terminal: bool) {
        self.world.start_command(line, is_for_terminal);
    }

    pub fn send_input(&mut self, input: Option<Vec<u8>>) {
        self.world.send_input(input);
    }

    /// Lets a little time pass if the command has nothing to report.
    pub fn next_event(&mut self) -> Result<Option<CommandEvent>, Halt> {
        let (event, operator) = (self.world.poll_command(), self.world.operator());
        if event.is_none() {
            self.advance(&|_, [caller, _]| caller == operator)?;
        }
        Ok(event)
    }

    fn freeze(&mut self) -> Result<(), Halt> {
        // The step may be the very one that ends the run with a finding.
        _ = self.world.take_halt();
        for host in self.world.system.hosts.keys() {
            let state = &self.world.hosts[host];
            if !self.is_preset(host) && state.is_running && state.paused_until.is_none() {
                self.world.suspend(host);
            }
        }
        let deadline = self.world.after(EXECUTION_MAX);
        // A commit may have to reach a synchronous replica.
        let is_replication =
            &|this: &Self, hosts: [HostId; 2]| hosts.iter().all(|it| this.is_preset(*it));
        self.advance(is_replication)?;
        while self.unfinished_call().is_some() && self.now() < deadline {
            self.advance(is_replication)?;
        }
        Ok(())
    }

    /// The step's call, if a preset has yet to respond to it.
    fn unfinished_call(&self) -> Option<CallId> {
        let record = &self.world.record;
        record.entries[self.entry].kind.call().filter(|it| {
            let call = &record.calls[*it];
            self.is_preset(call.to)
                && call.response.is_none()
                && call.flow != Flow::OneWay
                && !call.is_blocking
        })
    }

    fn is_preset(&self, host: HostId) -> bool {
        self.world.system.program(host).preset.is_some()
    }

    /// Runs for one interval. Packets are held for good, unless their connection `is_allowed`.
    fn advance(&mut self, is_allowed: &dyn Fn(&Self, [HostId; 2]) -> bool) -> Result<(), Halt> {
        let deadline = self.world.after(POLL_INTERVAL);
        loop {
            self.world.take_halt()?;
            match self.world.wait(deadline) {
                Wakeup::Event(event) => match self.world.handle(event) {
                    Some(WorldEvent::Sending(outgoing)) => _ = self.world.transmit(outgoing),
                    Some(WorldEvent::Failed(_, _, why)) => return Err(Halt::error(why)),
                    _ => {}
                },
                Wakeup::Arrival(to) if is_allowed(self, self.world.network.hosts(to.0)) => {
                    _ = self.world.deliver(to);
                }
                Wakeup::Arrival(to) => _ = self.world.network.held.insert(to),
                Wakeup::Deadline => return Ok(()),
            }
        }
    }
}

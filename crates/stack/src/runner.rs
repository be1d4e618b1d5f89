//! Sets up a system once, and then runs recipes on the simulated or the real backend.

use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use anyhow::Result;
use splitbrain_machine::Machine;

use crate::backend::{Backend, Disks, PortMap, Real, Simulated};
use crate::builtin::{BuiltinHosts, Certificates, ensure_reachable_in_real_time};
use crate::config::{Installed, System};
use crate::fault::Recipe;
use crate::pair::RaceRun;
use crate::run::{self, Environment, Halt, Mode, RunResult, SetupResult};

/// The error on a machine that cannot simulate programs.
#[derive(Debug)]
pub(crate) struct NoSimulation(String);

impl fmt::Display for NoSimulation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

pub(crate) struct Runner<'a> {
    pub(crate) system: &'a System,

    installed: Installed,
    disks: Disks,
    certificates: Option<Certificates>,
    /// In real time: the ports.
    ports: Option<PortMap>,
    stop: &'a AtomicBool,
    /// The number of faults that all runs have injected.
    pub(crate) faults: AtomicU64,
    pub(crate) trials: AtomicU64,
}

impl<'a> Runner<'a> {
    pub(crate) fn new(system: &'a System, is_real: bool, stop: &'a AtomicBool) -> Result<Self> {
        if !is_real && let Err(why) = Machine::try_one() {
            let file = system.file.display();
            let text =
                format!("{why}\n  'splitbrain chaos {file}' runs your programs in real time");
            return Err(anyhow::Error::msg(NoSimulation(text)));
        }
        if let Some(program) = system.programs.iter().find(|it| is_real && it.publish.is_some()) {
            anyhow::bail!(
                "{0} uses `publish`, which only works in sim. In chaos, your programs would reach the real localhost. Pass {{{0}.host}} and {{{0}.port}} to them instead",
                program.name
            );
        }
        if is_real {
            ensure_reachable_in_real_time(system)?;
        }
        let ports = is_real.then(|| PortMap::reserve(system)).transpose()?;
        Ok(Self {
            system,
            installed: Installed::find(system)?,
            disks: Disks::new()?,
            certificates: if is_real { None } else { Certificates::new(system)? },
            ports,
            stop,
            faults: 0.into(),
            trials: 0.into(),
        })
    }

    pub(crate) fn set_up(&mut self) -> Result<SetupResult, Halt> {
        let result = self.with(false, Mode::default(), &|| false, |environment, backend| {
            backend.is_setup = true;
            run::set_up(environment, backend, &self.disks)
        })?;
        self.disks.age = result.duration;
        Ok(result)
    }

    pub(crate) fn run(
        &self,
        recipe: &Recipe,
        mode: Mode,
        is_obsolete: &dyn Fn() -> bool,
    ) -> Result<RunResult, Halt> {
        self.with(recipe.stalls, mode, is_obsolete, |environment, backend| {
            let result = run::run(environment, backend, recipe)?;
            // Race trials have a result even if they are cancelled.
            if recipe.races == RaceRun::AllPairs && self.stop.load(Relaxed) {
                Err(Halt::Cancelled)
            } else {
                Ok(result)
            }
        })
    }

    fn with<T>(
        &self,
        stalls: bool,
        mode: Mode,
        is_obsolete: &dyn Fn() -> bool,
        work: impl FnOnce(Environment<'_>, &mut BuiltinHosts<'_>) -> Result<T, Halt>,
    ) -> Result<T, Halt> {
        let Self { system, installed, disks, .. } = self;
        let is_cancelled = &|| self.stop.load(Relaxed) || is_obsolete();
        let on_fault = &|| _ = self.faults.fetch_add(1, Relaxed);
        let environment = Environment {
            system,
            installed,
            is_real: self.ports.is_some(),
            mode,
            is_cancelled,
            on_fault,
            on_trial: &|| _ = self.trials.fetch_add(1, Relaxed),
        };
        let certificates = self.certificates.as_ref();
        let work = |backend: &mut dyn Backend| {
            work(environment, &mut BuiltinHosts::new(backend, system, certificates))
        };
        let Some(ports) = &self.ports else {
            let root = certificates.map(|it| &*it.root);
            return work(&mut Simulated::new(system, disks, root, stalls));
        };
        let failed = |why| Halt::error(format!("failed to start the proxy: {why}"));
        work(&mut Real::new(system, disks, ports).map_err(failed)?)
    }
}

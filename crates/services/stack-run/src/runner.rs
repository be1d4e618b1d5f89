//! Sets up a system once, and then runs recipes on the simulated or the real backend.

mod setup_cache;
mod test_cache;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use anyhow::Result;
use splitbrain_machine::inputs::FileInput;
use splitbrain_machine::{Machine, Unavailable};
use splitbrain_stack_model::config::{Installed, System, ensure_no_outside_servers};
use splitbrain_stack_model::recipe::fault::Recipe;

use crate::backend::{Backend, Disks, Observations, PortMap, Real, Simulated};
use crate::builtin::{BuiltinHosts, Certificates, ensure_reachable_in_real_time};
use crate::run::{self, Environment, Focus, Halt, Mode, Monitor, OnPause, RunResult, SetupResult};
use setup_cache::{SetupCache, Stage, StageInputs};
pub use test_cache::{Inputs, TestCache};

/// The error on a machine that cannot simulate programs.
#[derive(Debug)]
pub struct NoSimulation(String);

impl NoSimulation {
    fn new(system: &System, why: &Unavailable) -> Self {
        let file = system.file.display();
        Self(match system.has_containers() {
            true => format!(
                "{why}\n  If Docker or Podman is running, 'splitbrain sim' uses a container instead"
            ),
            false => format!("{why}\n  'splitbrain chaos {file}' runs your programs in real time"),
        })
    }
}

impl fmt::Display for NoSimulation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

pub struct Runner<'a> {
    pub system: &'a System,

    installed: Installed,
    disks: Disks,
    /// Set while a part of the setup runs that may be cached, and after [`Runner::watch_files`].
    observations: Option<Mutex<Observations>>,
    /// The files that the setup has used, unless it could not be cached.
    setup_inputs: Option<BTreeSet<FileInput>>,
    certificates: Option<Certificates>,
    /// In real time: the ports.
    ports: Option<PortMap>,
    stop: &'a AtomicBool,
    /// The number of faults that all runs have injected.
    pub faults: AtomicU64,
}

impl<'a> Runner<'a> {
    pub fn new(system: &'a System, is_real: bool, stop: &'a AtomicBool) -> Result<Self> {
        crate::output::conceal(&system.secrets, &system.file);
        anyhow::ensure!(
            !(is_real && system.has_containers()),
            "containers only run in a simulation; use 'splitbrain sim', or draft host programs with 'splitbrain init system.toml --host'"
        );
        if !is_real && let Err(why) = Machine::try_one() {
            return Err(anyhow::Error::msg(NoSimulation::new(system, &why)));
        }
        if let Some(program) = system.programs.iter().find(|it| is_real && it.publish.is_some()) {
            anyhow::bail!(
                "{0} uses `publish`, which only works in sim. In chaos, your programs would reach the real localhost. Pass {{{0}.host}} and {{{0}.port}} to them instead",
                program.name
            );
        }
        if is_real {
            ensure_reachable_in_real_time(system)?;
            ensure_no_outside_servers(system)?;
        }
        let ports = is_real.then(|| PortMap::reserve(system)).transpose()?;
        Ok(Self {
            system,
            installed: Installed::find(system)?,
            disks: Disks::new()?,
            observations: None,
            setup_inputs: Some(BTreeSet::new()),
            certificates: if is_real { None } else { Certificates::new(system)? },
            ports,
            stop,
            faults: 0.into(),
        })
    }

    pub fn set_up(&mut self) -> Result<SetupResult, Halt> {
        let is_simulated = self.ports.is_none();
        let (result, inputs) = self.run_stage(is_simulated.then_some(Stage::Steps), run::set_up)?;
        self.disks.age = result.duration;
        self.disks.first_starts.clone_from(&result.first_starts);
        if is_simulated {
            let stage = inputs.map(|steps| Stage::WarmUp { steps });
            self.run_stage(stage, |environment, backend, _| {
                run::warm_up(environment, backend).map(|()| SetupResult::default())
            })?;
        }
        self.disks.is_complete = true;
        Ok(result)
    }

    /// Takes over a costly setup from before the user's last edit, if there is one. Runs then show
    /// how the current code behaves on the old data, so no verdict may rely on them.
    pub fn set_up_as_before(&mut self) -> bool {
        let open = |stage| SetupCache::open(self.system, &self.installed, stage);
        let Some(result) = open(Stage::Steps).and_then(|it| it.restore_outdated(&self.disks))
        else {
            return false;
        };
        if let Some(warm_up) = open(Stage::WarmUp { steps: 0 }) {
            warm_up.restore_unchecked(&self.disks);
        }

        self.disks.age = result.duration;
        self.disks.first_starts = result.first_starts;
        self.disks.is_complete = true;
        true
    }

    /// Makes all later runs report the files that they use, for [`Runner::inputs`].
    pub fn watch_files(&mut self) {
        self.observations = Some(Mutex::default());
    }

    /// What the setup and the runs so far depend on. Returns `None` if that is not fully known.
    pub fn inputs(&self) -> Option<Inputs> {
        let observations = self.observations.as_ref()?.lock().ok()?.clone();
        let mut files = observations.host_files(&self.disks)?;
        files.extend(self.setup_inputs.clone()?);
        Some(Inputs::new(self.system, &self.installed, files))
    }

    pub fn run(
        &self,
        recipe: &Recipe,
        mode: Mode,
        monitor: &dyn Monitor,
    ) -> Result<RunResult, Halt> {
        self.with(recipe.stalls, mode, monitor, |environment, backend| {
            let mut result = run::run(environment, backend, recipe)?;
            // Race trials have a result even if they are cancelled.
            result.trials.is_interrupted = self.stop.load(Relaxed);
            Ok(result)
        })
    }

    /// Runs a recipe up to a step, and returns what `on_pause` returns.
    pub fn pause(
        &self,
        recipe: &Recipe,
        focus: Focus,
        step: usize,
        on_pause: OnPause<'_>,
    ) -> Result<u8, Halt> {
        self.with(
            recipe.stalls,
            Mode { focus, ..Mode::default() },
            &|| false,
            |environment, backend| run::pause(environment, backend, recipe, step, on_pause),
        )
    }

    /// Starts a recipe, and lets `drive` decide what happens next.
    pub fn live(
        &self,
        recipe: &Recipe,
        drive: impl FnOnce(&mut run::LiveRun<'_>) -> Result<(), Halt>,
    ) -> Result<(), Halt> {
        self.with(recipe.stalls, Mode::default(), &|| false, |environment, backend| {
            run::run_live(environment, backend, recipe, drive)
        })
    }

    /// Starts the machines without the clients, for a caller that sends its own requests.
    pub fn interact<T>(
        &self,
        clock_shift_ms: i64,
        work: impl FnOnce(&mut run::LiveSystem<'_, '_>) -> Result<T, Halt>,
    ) -> Result<T, Halt> {
        self.with(false, Mode::default(), &|| false, |environment, backend| {
            run::interact(environment, backend, clock_shift_ms, work)
        })
    }

    /// Restores a part of the setup from the cache, or else runs it. Also returns the hash of its
    /// inputs if it can be cached.
    fn run_stage(
        &mut self,
        cached_as: Option<Stage>,
        work: impl FnOnce(Environment<'_>, &mut dyn Backend, &Disks) -> Result<SetupResult, Halt>,
    ) -> Result<(SetupResult, Option<u64>), Halt> {
        let cache = cached_as.and_then(|it| SetupCache::open(self.system, &self.installed, it));
        let failed = |why| Halt::error(format!("failed to restore the cached setup: {why}"));
        if let Some(cache) = &cache
            && let Some((result, inputs)) = cache.restore(&self.disks).map_err(failed)?
        {
            return Ok((result, self.add_setup_inputs(Some(inputs))));
        }
        self.observations = cache.is_some().then(Mutex::default);
        let result = self.with(false, Mode::default(), &|| false, |environment, backend| {
            backend.is_setup = true;
            work(environment, backend, &self.disks)
        })?;
        let observations = self.observations.take().and_then(|it| it.into_inner().ok());
        let inputs = cache.and_then(|cache| cache.store(&self.disks, observations?, &result));
        Ok((result, self.add_setup_inputs(inputs)))
    }

    /// Returns their hash.
    fn add_setup_inputs(&mut self, inputs: Option<StageInputs>) -> Option<u64> {
        let Some(StageInputs { hash, files }) = inputs else {
            self.setup_inputs = None;
            return None;
        };
        if let Some(all) = &mut self.setup_inputs {
            all.extend(files);
        }
        Some(hash)
    }

    fn with<T>(
        &self,
        stalls: bool,
        mode: Mode,
        monitor: &dyn Monitor,
        work: impl FnOnce(Environment<'_>, &mut BuiltinHosts<'_>) -> Result<T, Halt>,
    ) -> Result<T, Halt> {
        let Self { system, installed, disks, .. } = self;
        let is_cancelled = &|| self.stop.load(Relaxed) || monitor.is_cancelled();
        let on_fault = &|| _ = self.faults.fetch_add(1, Relaxed);
        let environment = Environment {
            system,
            installed,
            is_real: self.ports.is_some(),
            mode,
            is_cancelled,
            on_fault,
            on_trials: &|news| monitor.on_trials(news),
            time_used: &|| monitor.time_used(),
        };
        let certificates = self.certificates.as_ref();
        let work = |backend: &mut dyn Backend| {
            work(environment, &mut BuiltinHosts::new(backend, system, certificates))
        };
        let Some(ports) = &self.ports else {
            let root = certificates.map(|it| &*it.root);
            let observations = self.observations.as_ref();
            return work(&mut Simulated::new(system, disks, root, stalls, observations));
        };
        let failed = |why| Halt::error(format!("failed to start the proxy: {why}"));
        work(&mut Real::new(system, disks, ports).map_err(failed)?)
    }
}

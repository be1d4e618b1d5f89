//! `explore`: every run of a node within bounds.

mod around;
mod options;
mod report;
mod schedule;

use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use splitbrain_core::account::Account;
use splitbrain_explore::{Bounds, Case, Control, Plan, Progress, Strategy};
use splitbrain_search::runs;
use splitbrain_sim::Recipe;
use splitbrain_term::{clear_status, show_status};

use crate::clusters::cores;
use crate::error::{Result, bail};
use crate::input_files::read_recipe;
use crate::options::Given;
use crate::program::{Program, expect_workload};
use around::Run;
use report::{Report, looked};

pub use options::USAGE;
pub use schedule::node_of;
pub(crate) use schedule::{SCHEDULE, Schedule, replay};

/// What the user has asked for.
#[derive(Debug)]
pub struct Explore {
    /// The options. The bounds among them change those of the node, which are known only later.
    given: Given,
    plan: Plan,
    /// The seed of the run around which the explorer searches.
    pub around_seed: Option<u64>,
    threads: Option<usize>,
}

impl Explore {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        options::bounds(given, Bounds::calm())?;
        Ok(Self {
            given: given.clone(),
            plan: options::plan(given)?,
            around_seed: given.number("around-seed", 0..=u64::MAX)?,
            threads: given.number("threads", 0..=usize::MAX)?,
        })
    }

    /// The recipe of the saved run around which the explorer searches, if there is one.
    ///
    /// # Errors
    /// When there is no such run, or it has no recipe.
    pub fn around(&self) -> Result<Option<Recipe>> {
        let Some(wanted) = self.given.text("around") else { return Ok(None) };
        let found = runs::find(Path::new(runs::RUNS), &wanted)?;
        let file = if found.is_dir() { found.join("recipe.json") } else { found };
        if !file.exists() {
            bail!("{} is missing: only simulated runs have a recipe", file.display());
        }
        read_recipe(&file).map(Some)
    }

    #[expect(clippy::disallowed_methods, reason = "the clock only measures the elapsed time")]
    pub(crate) fn run(&self, program: &Program) -> Result<u8> {
        let session = program.session(self.given.has("json"));
        let run = match self.around_seed {
            Some(seed) => Some(Run::draw(seed, program)?),
            None => self.around()?.map(|recipe| Run::of(recipe, program)).transpose()?,
        };
        let case = run.as_ref().map_or(program.case(), |run| Ok(&*run.case))?;
        expect_workload(case.name(), case.workload(), self.given.text("workload").as_deref())?;
        let bounds = options::bounds(&self.given, case.bounds())?;
        let begun = Instant::now();
        let shown = Mutex::new(begun);
        let progress = |progress: Progress| {
            if let (true, Ok(mut shown)) = (session.progress, shown.lock())
                && shown.elapsed() > Duration::from_millis(200)
            {
                *shown = Instant::now();
                show_status(&format!("{} ...", looked(&progress, begun.elapsed())));
            }
        };
        let threads = self.threads.unwrap_or_else(cores);
        let control = Control { progress: &progress, stop: (program.stop)()?, threads };
        let explored = match &run {
            Some(run) => case.around(&run.trace, &bounds, &self.plan, control)?,
            None => case.explore(&bounds, &self.plan, control)?,
        };
        if session.progress {
            clear_status();
        }
        let is_pass = explored.holds() && run.is_none();
        let account =
            if is_pass { self.account(case, &bounds, control)? } else { Account::default() };
        let report = Report {
            account,
            case,
            bounds: &bounds,
            explored: &explored,
            elapsed: begun.elapsed(),
            around: run.as_ref().map(|run| &run.recipe),
            program,
        };
        report.tell(&session, self.given.has("as-test"))?;
        Ok(report.validity().exit_status())
    }

    /// Names each option that allows no step: random runs are then the same without it.
    fn account(&self, case: &dyn Case, bounds: &Bounds, control: Control<'_>) -> Result<Account> {
        const WALKS: u64 = 500;
        let plan =
            Plan { strategy: Strategy::Walks { walks: WALKS, seed: 0 }, ..self.plan.clone() };
        let control = Control { progress: &|_| (), threads: 1, ..control };
        let seen = |bounds: &Bounds| {
            let Progress { states, unique, .. } = case.explore(bounds, &plan, control)?.progress;
            Result::<_>::Ok((states, unique))
        };
        let mut account = Account::default();
        for name in USAGE.options().map(|option| option.name).filter(|it| self.given.has(it)) {
            if let Some(fewer) = options::without(name, bounds)
                && seen(&fewer)? == seen(bounds)?
            {
                account.pass_over(
                    &format!("--{name}"),
                    &format!("it had no effect in {WALKS} random runs"),
                );
            }
        }
        Ok(account)
    }
}

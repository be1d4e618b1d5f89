//! Runs race trials in place of the clients. The crate's `races` module explains the terms.
//!
//! `database`, `redis`, `activity` and `checks` watch the system, and `driver` acts as its users.
//! `survey` learns what each step does, `trial` runs one trial, and `rewind` makes the next one
//! cheap. `pairs` decides which trials a pair needs. `explorer` goes through many pairs, and
//! `confirmation` through one.
//!
//! `users` and `scarcity` set up two users who want the same last place. `burst` and `days` are
//! trials without references, and `restarts` repairs what such trials break.

mod activity;
mod burst;
mod checks;
mod confirmation;
mod database;
mod days;
mod driver;
mod explorer;
mod pairs;
mod redis;
mod restarts;
mod rewind;
mod scarcity;
mod survey;
mod trial;
mod users;

use driver::Driver;
use splitbrain_stack_model::recipe::pair::RaceRun;

use crate::races::trial::Trials;
use crate::run::coordinator::Run;
use crate::run::result::Halt;

pub(super) fn run_trials(run: &mut Run<'_>) -> Result<Trials, Halt> {
    let recipe = run.recipe;
    let mut driver = Driver::new(run);
    let outcome = match &recipe.races {
        RaceRun::OnePair(suspect) => confirmation::reproduce(&mut driver, suspect),
        _ => explorer::explore(&mut driver),
    };
    match outcome {
        Ok(()) => {}
        Err(Halt::Cancelled) if recipe.races != RaceRun::AllPairs => return Err(Halt::Cancelled),
        Err(Halt::Cancelled) => driver.totals.is_cancelled = true,
        Err(Halt::Error(why, _)) => driver.totals.break_off(&why),
        Err(Halt::Failed(failure)) => driver.totals.break_off(&failure.finding.sentence),
    }
    Ok(driver.totals)
}

//! Runs race trials in place of the clients. The crate's `races` module explains the terms.
//!
//! `database`, `redis`, `activity` and `checks` watch the system, and `driver` acts as its users.
//! `survey` learns what each step does, `trial` runs one trial, and `rewind` makes the next one
//! cheap. `pairs` decides which trials a pair needs, and `settling` whether a difference
//! lasts. `explorer` goes through many pairs, and `confirmation` through one.
//!
//! `users` and `scarcity` set up two users who want the same last place. `burst` and `days` are
//! trials without references, and `restarts` repairs what such trials break. `usage` only
//! uses the system as people do.

mod activity;
mod burst;
mod checks;
mod confirmation;
mod database;
mod days;
mod driver;
mod explorer;
mod files;
mod operations;
mod pairs;
mod redis;
mod restarts;
mod rewind;
mod scarcity;
mod settling;
mod survey;
mod trial;
mod usage;
mod users;

use driver::Driver;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::recipe::pair::RaceRun;

use crate::races::effects::is_side_effect;
use crate::races::gaps::Gap;
use crate::races::trial::Trials;
use crate::record::Call;
use crate::run::coordinator::Run;
use crate::run::result::Halt;

pub(super) fn run_trials(run: &mut Run<'_>) -> Result<Trials, Halt> {
    let recipe = run.recipe;
    let mut driver = Driver::new(run);
    let outcome = match &recipe.races {
        RaceRun::Usage => {
            driver.totals.outline = usage::use_system(&mut driver)?;
            return Ok(driver.totals);
        }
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
    note_stub_calls(&mut driver);
    driver.activity.note_gaps(driver.run, &mut driver.totals);
    Ok(driver.totals)
}

/// The trials last much longer than a run, so they also see the calls of slow jobs.
fn note_stub_calls(driver: &mut Driver<'_, '_>) {
    let (system, record) = (driver.run.system, &driver.run.world.record);
    driver.totals.called_stubs.extend(record.called_stubs(system));
    if driver.run.recipe.races != RaceRun::AllPairs || !driver.totals.days.is_empty() {
        return;
    }
    let facts = driver.steps.iter().flat_map(|step| step.facts.iter().flatten());
    let expected = set_of(facts.map(|fact| &fact.subject.1));
    let is_late = |call: &&Call| call.parent.is_none() && system.program(call.from).is_service();
    let effects = record.calls.iter().filter(is_late).filter(|call| is_side_effect(system, call));
    for name in set_of(effects.map(|call| call.kind.signature.to_string())) {
        driver.totals.gaps.note(Gap::LateWork, &name, expected.contains(&name));
    }
}

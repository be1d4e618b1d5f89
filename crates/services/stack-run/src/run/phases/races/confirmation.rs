//! Tries one suspect on a freshly started system. Its trials never rewind the data.

use splitbrain_stack_model::recipe::pair::{Limit, LimitPlace, Pair, PairKind, Start, Suspect};
use splitbrain_stack_model::time::SECOND;

use super::driver::Driver;
use super::pairs::{Found, NO_WRITES_TO, PairTest, ROWS_IN, Verdict};
use super::trial::TrialRun;
use super::{burst, checks, days, survey};
use crate::races::compare::Difference;
use crate::races::explain;
use crate::races::facts::FactKind;
use crate::races::script::{self, Source};
use crate::races::trial::{A, B, Schedule};
use crate::run::result::Halt;

/// Tries every schedule of one pair, and keeps only the failing trial in the log.
pub(super) fn reproduce(driver: &mut Driver<'_, '_>, suspect: &Suspect) -> Result<(), Halt> {
    let Suspect { requests, schedule, .. } = suspect;
    survey::start(driver)?;
    if !survey::send_needed(driver, suspect)? {
        survey::send_all(driver)?;
    }
    let Some(pair) = &locate(driver, suspect) else { return Ok(()) };
    // A worker cannot tell when to resume, because it gets no request.
    let has_workers = pair.steps.iter().any(|step| driver.steps[*step].background.is_some());
    if has_workers {
        driver.switch_hooks(true);
        driver.pauses_hooks = false;
    }
    let result = match try_alone(driver, pair) {
        Some(found) => {
            // Days on which no job ran say nothing about a fix.
            let is_days = matches!(pair.kind, PairKind::Days(_));
            driver.totals.pairs += u64::from(!is_days || !driver.totals.days.is_empty());
            found?
        }
        None if *schedule == Suspect::IN_SEQUENCE => try_in_sequence(driver, pair)?,
        None => try_schedules(driver, pair, *schedule)?,
    };
    let Some((found, check)) = result else { return Ok(()) };
    let Found { trial, difference, digest, .. } = found;
    driver.totals.reported = Some(trial.number);
    let is_extra = |table: &str| difference.surplus.contains(&(FactKind::Inserted, table.into()));
    driver.totals.serial.retain(|it, _| it.strip_prefix(ROWS_IN).is_none_or(is_extra));
    let is_affected = |table: &str| difference.subjects.iter().any(|(_, name)| name == table);
    driver.totals.serial.retain(|it, _| it.strip_prefix(NO_WRITES_TO).is_none_or(is_affected));

    let mut failure =
        explain::failure(&driver.run.world.record, pair, requests, &trial, &difference);
    if let Some(race) = &mut failure.race {
        let source = script_source(driver, pair);
        race.script = script::write(&source, &failure.finding.sentence, &trial, &difference);
    }

    let (system, record) = (driver.run.system, &mut driver.run.world.record);
    if let Some(check) = check {
        failure = explain::failed_check(
            check,
            failure,
            pair,
            (requests, &trial),
            *schedule == Suspect::IN_SEQUENCE,
        );
    }
    record.digest = digest;
    record.seal(system);
    record.keep_only(system, trial.entries);
    driver.run.checks.failures.push(failure);
    Ok(())
}

fn script_source<'a>(driver: &'a Driver<'_, '_>, pair: &'a Pair) -> Source<'a> {
    let edits = driver.database.edits_for(&pair.start, &driver.steps);
    let work = pair.steps.iter().filter_map(|step| driver.steps.get(*step)?.background.as_ref());

    Source {
        system: driver.run.system,
        pair,
        tables: &driver.database.tables,
        edits: edits.into_iter().map(|(_, statement)| statement).collect(),
        wait: work.map(|work| work.quiet.div_ceil(SECOND)).max().unwrap_or(0),
    }
}

/// Runs the only trial of a pair that needs no references. Returns `None` for the other pairs.
pub(super) fn try_alone(
    driver: &mut Driver<'_, '_>,
    pair: &Pair,
) -> Option<Result<Option<Verdict>, Halt>> {
    match &pair.kind {
        PairKind::Burst => Some(burst::try_burst(driver, pair)),
        PairKind::Days(change) => Some(days::try_days(driver, pair, change)),
        _ => None,
    }
}

/// Looks for a check that one request leaves intact, but that a second one breaks.
fn try_in_sequence(driver: &mut Driver<'_, '_>, pair: &Pair) -> Result<Option<Verdict>, Halt> {
    let once = TrialRun::prepare(driver, pair, false)?.run(&Schedule::ONCE)?.trial;
    let before = checks::results(driver)?;

    // A change that makes a single request fail is not a fix.
    driver.totals.pairs += u64::from(once.has_succeeded(A));

    let trial = TrialRun::prepare(driver, pair, false)?.run_observed(&Schedule::Serial(A))?.trial;
    let found = Found { schedule: 0, trial, difference: Difference::default(), digest: None };
    Ok(checks::new_failure(driver, &before)?.map(|failure| (found, Some(failure))))
}

fn try_schedules(
    driver: &mut Driver<'_, '_>,
    pair: &Pair,
    first: usize,
) -> Result<Option<Verdict>, Halt> {
    let mut test = PairTest::new(driver, pair);
    if !test.run_references(driver)? {
        return Ok(None);
    }
    driver.totals.pairs += 1;
    driver.totals.serial = test.serial_symptoms(driver)?;
    test.start_with(first);
    test.run_with_checks(driver)
}

/// The suspect's pair, which moves whenever an earlier request is added to a client or removed.
fn locate(driver: &Driver<'_, '_>, Suspect { pair, requests, .. }: &Suspect) -> Option<Pair> {
    if matches!(pair.kind, PairKind::Days(_)) {
        return Some(pair.clone());
    }

    // Several sessions may have the same request. Within one, only its position tells them apart.
    let candidates = |side: usize| {
        let named = (0..driver.steps.len()).filter(|it| driver.steps[*it].name == requests[side]);
        let named = Vec::from_iter(named);
        let is_only_one = |step: &usize| {
            let session = driver.steps[*step].session;
            named.iter().all(|other| other == step || driver.steps[*other].session != session)
        };
        let saved = named.iter().filter(|step| **step == pair.steps[side]);
        Vec::from_iter(saved.chain(named.iter().filter(|step| is_only_one(step))).copied())
    };
    let is_possible = |[a, b]: &[usize; 2]| {
        let is_same_user = driver.steps[*a].session == driver.steps[*b].session;
        a.cmp(b) == pair.steps[A].cmp(&pair.steps[B]) && (pair.kind.has_two_users() || is_same_user)
    };
    let seconds = candidates(B);
    let mut all = candidates(A).into_iter().flat_map(|a| seconds.iter().map(move |b| [a, *b]));
    let steps = all.find(is_possible)?;

    // The step that creates an object or sets its limit has probably moved just as far.
    let moved = |step: &mut usize| {
        *step = (*step + steps[A]).checked_sub(pair.steps[A]).filter(|it| *it < steps[A])?;
        Some(())
    };
    let mut pair = Pair { steps, ..pair.clone() };
    if let PairKind::SharedObject(earlier) | PairKind::StalePage(earlier) = &mut pair.kind {
        moved(earlier)?;
    }
    if let Start::Lowered(Limit { place: LimitPlace::Field { step, .. }, .. }) = &mut pair.start {
        moved(step)?;
    }
    Some(pair)
}

//! Goes through the pairs of one shard, and reports each suspect as soon as it is seen.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_model::recipe::pair::{Pair, PairKind, RaceRun, Selection, Start, Suspect};

use super::confirmation::try_alone;
use super::driver::Driver;
use super::pairs::{Found, PairTest, Round, accepted_data};
use super::{days, survey};
use crate::check::CHECK;
use crate::check::race::{Harm, RACE_BURST, RACE_ERROR};
use crate::races::shards::{self, Shard};
use crate::races::tables::Table;
use crate::races::trial::{A, PairOutcome, PairResult, Sighting};
use crate::races::{explain, plan};
use crate::run::monitor::TrialNews;
use crate::run::result::{Halt, RunResult};

/// How many schedules each pair gets before any pair gets more.
const FIRST_ROUND: usize = 4;
/// Each suspect costs another run.
const SUSPECTS_MAX: usize = 8;
/// In percent of the trials' time, if that is limited.
const TIME_FOR_OVERLAPS: u128 = 60;

#[derive(Default)]
struct Explorer {
    queue: VecDeque<Pair>,
    started: Vec<Pair>,
    unfinished: VecDeque<PairTest>,
    /// The pair whose trials are running.
    current: Option<Pair>,
    /// Every suspect so far, including those that a worse one has replaced.
    known: Vec<Sighting>,
}

pub(super) fn explore(driver: &mut Driver<'_, '_>) -> Result<(), Halt> {
    survey::start(driver)?;
    survey::send_all(driver)?;
    let shard = own_shard(driver);
    driver.max_requests = shard.max_requests;
    // A retest of certain requests is the fallback for when a rewind has misled the trials.
    // A stub cannot be rewound, so a check of what it has received would see the same IDs again.
    let system = driver.run.system;
    let mut check_hosts = system.checks.iter().filter_map(|check| check.host);
    driver.rewinds.is_enabled = driver.run.recipe.selection.requests.is_empty()
        && driver.database.data_disks.is_empty()
        && check_hosts.all(|host| system.program(host).builtin.is_none());
    let double_clicks = shard.pairs.iter().filter(|pair| pair.kind == PairKind::Twice);
    let planned = set_of(double_clicks.flat_map(|pair| pair.steps));
    for pair in &shard.pairs {
        note_outcome(driver, pair, PairOutcome::Passed);
    }

    // A lost connection or a burst may break a service for good, so those come last. They get a
    // budget of their own, or a large system would never reach them.
    let (disruptive, overlaps): (VecDeque<_>, _) =
        shard.pairs.into_iter().partition(|pair| pair.kind.is_disruptive());
    let mut explorer = Explorer::default();
    let mut outcome = Ok(());
    for (pairs, time) in [(overlaps, TIME_FOR_OVERLAPS), (disruptive, 100)] {
        (explorer.queue, driver.max_time_used) = (pairs, time);
        outcome = outcome.and_then(|()| explorer.try_pairs(driver));
        explorer.note_remaining(driver, outcome.is_ok());
        explorer.unfinished.clear();
        driver.max_requests = driver.max_requests.max(driver.requests) + shard.max_requests / 4;
    }
    for (position, step) in driver.steps.iter().enumerate() {
        if step.writes && planned.contains(&position) {
            let was_tried = driver.tried.contains(&position);
            *driver.totals.tried.entry(step.name.clone()).or_default() |= was_tried;
        }
    }
    survey::note_unshared_files(driver);
    outcome
}

/// Plans all pairs, and returns those that the recipe selects.
fn own_shard(driver: &mut Driver<'_, '_>) -> Shard {
    let mut pairs = plan::pairs(driver.run.system, &driver.steps);
    pairs.extend(days::plan(driver));
    let Driver { run, steps, totals, .. } = driver;
    let Selection { shard, requests, known, skips_bursts } = &run.recipe.selection;
    if *skips_bursts {
        totals.has_skipped_bursts = pairs.iter().any(|pair| pair.kind == PairKind::Burst);
        pairs.retain(|pair| pair.kind != PairKind::Burst);
    }
    if !requests.is_empty() {
        pairs.retain(|pair| plan::names(steps, pair).iter().any(|name| requests.contains(name)));
    }
    pairs.retain(|pair| {
        let fingerprint = plan::fingerprint(run.system, steps, pair);
        let is_known = known.contains(&fingerprint);
        totals.reused.extend(is_known.then_some(fingerprint));
        !is_known
    });
    let max_requests = run.system.races.max_requests;
    let Some(position) = *shard else { return Shard { pairs, max_requests } };
    let all = shards::divide(steps, &pairs, max_requests);
    let sizes = all.iter().map(|shard| shard.pairs.len()).collect();
    (run.environment.on_trials)(TrialNews::Planned(sizes));
    totals.is_empty_part = position > 0 && position >= all.len();
    all.into_iter().nth(position).unwrap_or_default()
}

impl Explorer {
    fn try_pairs(&mut self, driver: &mut Driver<'_, '_>) -> Result<(), Halt> {
        while driver.totals.suspects.len() < SUSPECTS_MAX {
            let left = self.queue.len() + self.unfinished.len();
            (driver.run.environment.on_trials)(TrialNews::PairsLeft(left));
            // Days send hardly any requests, and leave the clocks far ahead.
            let is_days = |pair: &Pair| matches!(pair.kind, PairKind::Days(_));
            let (has_budget, has_time) = (driver.has_budget(), driver.has_time());
            let is_due = |pair: &Pair| match is_days(pair) {
                true => has_time && (!has_budget || self.unfinished.is_empty()),
                false => has_budget || is_first_of_its_write(driver, pair),
            };
            if let Some(pair) =
                self.queue.iter().position(is_due).and_then(|it| self.queue.remove(it))
            {
                self.current = Some(pair.clone());
                self.start(driver, &pair)?;
            } else if let Some(test) = self.unfinished.pop_front_if(|_| has_budget) {
                self.current = Some(test.pair.clone());
                self.resume(driver, test)?;
            } else {
                break;
            }
            self.current = None;
        }
        Ok(())
    }

    /// Accounts for the pairs that did not get all of their trials.
    fn note_remaining(&self, driver: &mut Driver<'_, '_>, has_ended_normally: bool) {
        let unfinished = self.unfinished.iter().map(|test| &test.pair);
        let is_out_of_budget = has_ended_normally && !driver.has_budget();
        let is_out_of_time = has_ended_normally && !driver.has_time();
        for pair in self.queue.iter().chain(unfinished).chain(&self.current) {
            if is_settled(driver, pair) {
                continue;
            }
            driver.totals.unfinished += u64::from(has_ended_normally);
            driver.totals.has_many_suspects |= has_ended_normally && !is_out_of_budget;
            driver.totals.is_out_of_time |= is_out_of_time;

            // The next `--changed` has new time, and goes on with these.
            let would_recur = is_out_of_budget && !is_out_of_time;
            let outcome = if would_recur { PairOutcome::Unfinished } else { PairOutcome::Unknown };
            note_outcome(driver, pair, outcome);
        }
    }

    fn start(&mut self, driver: &mut Driver<'_, '_>, pair: &Pair) -> Result<(), Halt> {
        if self.started.contains(pair) || is_settled(driver, pair) {
            return Ok(());
        }
        self.started.push(pair.clone());
        if let Some(found) = try_alone(driver, pair) {
            let round = match found? {
                Some((_, Some(_))) => Round { has_broken_check: true, ..Round::default() },
                found => Round { found: Vec::from_iter(found.map(|it| it.0)), ..Round::default() },
            };
            self.report(driver, pair, round);
            return Ok(());
        }
        driver.totals.has_started = true;
        let mut test = PairTest::new(driver, pair);
        let has_references = test.run_references(driver)?;
        if test.is_remembered {
            self.start_over(driver, pair);
            return Ok(());
        }
        if !has_references {
            self.retry_from_setup(driver, pair);
            return Ok(());
        }
        driver.totals.pairs += 1;
        if test.breaks_check_in_sequence {
            report_check(driver, pair, Suspect::IN_SEQUENCE);
        }
        self.resume(driver, test)
    }

    fn resume(&mut self, driver: &mut Driver<'_, '_>, mut test: PairTest) -> Result<(), Halt> {
        if is_settled(driver, &test.pair) {
            return Ok(());
        }
        let mut round = Round::default();
        // What a round has found still counts if the rest of it is cancelled.
        let outcome = test.run(driver, FIRST_ROUND, &mut round);
        if !matches!(outcome, Ok(()) | Err(Halt::Cancelled)) {
            return outcome;
        }
        if test.is_remembered {
            driver.totals.pairs -= 1;
            self.start_over(driver, &test.pair);
            return outcome;
        }
        let needs_only_check = round.found.is_empty() && round.has_broken_check;
        self.report(driver, &test.pair, round);
        outcome?;
        self.add_scarce_starts(driver, &mut test)?;
        if needs_only_check {
            return Ok(());
        }
        if test.is_spoiled {
            self.retry_from_setup(driver, &test.pair);
        } else if !test.is_finished() {
            self.unfinished.push_back(test);
        }
        Ok(())
    }

    fn add_scarce_starts(
        &mut self,
        driver: &mut Driver<'_, '_>,
        test: &mut PairTest,
    ) -> Result<(), Halt> {
        if is_settled(driver, &test.pair) {
            return Ok(());
        }
        for start in test.take_scarce_starts(driver)? {
            // A double click on the last place may be harmless, although two users can both get it.
            let is_lowered = matches!(start, Start::Lowered(_));
            let is_same = |pair: &Pair| {
                let users = |kind: &PairKind| (kind.has_two_users(), kind.shares_object());
                let has_same_users = users(&pair.kind) == users(&test.pair.kind);
                let is_same_start = pair.steps == test.pair.steps && pair.start == start;
                is_same_start && (has_same_users || !is_lowered)
            };
            if !self.started.iter().chain(&self.queue).any(is_same) {
                self.queue.push_back(Pair { start, ..test.pair.clone() });
            }
        }
        Ok(())
    }

    fn report(&mut self, driver: &mut Driver<'_, '_>, pair: &Pair, round: Round) {
        let Round { found, has_broken_check } = round;
        if has_broken_check && found.is_empty() {
            report_check(driver, pair, 0);
        } else if has_broken_check {
            note_outcome(driver, pair, PairOutcome::Unknown);
        }
        for found in &found {
            let sighting = sighting(driver, pair, found, has_broken_check);
            let original = self.known.iter().find(|earlier| sighting.repeats(earlier));
            note_outcome(driver, pair, original.unwrap_or(&sighting).outcome());
            if original.is_some() {
                continue;
            }
            let suspects = &mut driver.totals.suspects;
            if sighting.accepted_data.is_none() {
                suspects.retain(|old| old.suspect.pair != *pair || old.stands_alone);
            }
            suspects.push(sighting.clone());
            self.known.push(sighting.clone());
            let run = unconfirmed_run(driver, &sighting.suspect, found);
            (driver.run.environment.on_trials)(TrialNews::Seen(sighting.into(), Some(run.into())));
        }
    }

    /// The service has remembered something from before a rewind, so each trial needs new users.
    fn start_over(&mut self, driver: &mut Driver<'_, '_>, pair: &Pair) {
        driver.rewinds.forbid(pair);
        self.started.retain(|started| started != pair);
        self.queue.push_front(pair.clone());
    }

    /// Earlier trials may have used up the stock, or a race may have damaged a shared row.
    fn retry_from_setup(&mut self, driver: &mut Driver<'_, '_>, pair: &Pair) {
        if matches!(pair.start, Start::Current | Start::Repeated(_)) {
            self.queue.push_front(Pair { start: Start::Initial, ..pair.clone() });
        } else if pair.start == Start::Initial && !pair.kind.is_guess() {
            let name = &driver.steps[pair.steps[A]].name;
            let gap = format!("some races of {name}, which stopped succeeding");
            driver.totals.not_tested.insert(gap);
        }
    }
}

/// Only a confirmation can tell which of the pair's trials has broken the check.
fn report_check(driver: &mut Driver<'_, '_>, pair: &Pair, schedule: usize) {
    note_outcome(driver, pair, PairOutcome::Unknown);
    let sighting = Sighting {
        suspect: suspect(driver, pair, schedule),
        id: CHECK,
        difference: None,
        subjects: BTreeSet::new(),
        data: BTreeSet::new(),
        accepted_data: None,
        harm: Harm::FailedCheck,
        stands_alone: false,
        is_rewound: false,
    };

    driver.totals.suspects.push(sighting.clone());
    (driver.run.environment.on_trials)(TrialNews::Seen(sighting.into(), None));
}

/// The budget decides how thoroughly a write is tested, but never whether it is tested.
fn is_first_of_its_write(driver: &Driver<'_, '_>, pair: &Pair) -> bool {
    let step = &driver.steps[pair.steps[A]];
    let was_tried = driver.tried.iter().any(|other| driver.steps[*other].name == step.name);
    pair.kind == PairKind::Twice && step.writes && !was_tried
}

fn suspect(driver: &Driver<'_, '_>, pair: &Pair, schedule: usize) -> Suspect {
    let steps = plan::steps_under_test(driver.run.system, &driver.steps, pair);

    // Whether a file or such a table only keeps the books depends on the whole visit.
    let is_in_question = |table: &Table| {
        let mut reads = driver.steps.iter().filter(|step| step.is_read);
        let is_written_by_read = reads.any(|step| step.stores.contains(&table.name));
        is_written_by_read || table.grows_when_idle
    };
    let needs_all = driver.database.tables.iter().any(is_in_question)
        || driver.database.files.are_written()
        || matches!(pair.kind, PairKind::Days(_));

    Suspect {
        pair: pair.clone(),
        requests: driver.names(pair),
        schedule,
        serial: BTreeMap::new(),
        steps_needed: steps.iter().max().filter(|_| !needs_all).map(|last| last + 1),
    }
}

fn sighting(
    driver: &Driver<'_, '_>,
    pair: &Pair,
    found: &Found,
    has_broken_check: bool,
) -> Sighting {
    let Found { schedule, trial, difference, .. } = found;
    let record = &driver.run.world.record;
    let is_error = difference.id == RACE_ERROR;
    let subjects = match explain::conflict(record, trial) {
        Some(call) if is_error => [call.kind.signature.to_string()].into(),
        _ if is_error || difference.id == RACE_BURST => [difference.id.into()].into(),
        _ => set_of(difference.subjects.iter().map(|(_, name)| name.clone())),
    };
    Sighting {
        suspect: suspect(driver, pair, *schedule),
        id: difference.id,
        difference: (!has_broken_check).then(|| difference.fingerprint(trial)),
        subjects,
        data: explain::damaged_data(record, trial, difference),
        accepted_data: accepted_data(driver, pair, trial, difference).filter(|_| !has_broken_check),
        harm: explain::harm(record, pair, trial, difference),
        stands_alone: explain::stands_alone(record, trial, difference),
        is_rewound: trial.is_rewound && !is_error,
    }
}

/// The trial on its own, with the recipe that would confirm it.
fn unconfirmed_run(driver: &Driver<'_, '_>, suspect: &Suspect, found: &Found) -> RunResult {
    let Found { trial, difference, .. } = found;
    let system = driver.run.system;
    let mut record = driver.run.world.record.clone();
    let failure = explain::failure(&record, &suspect.pair, &suspect.requests, trial, difference);
    record.keep_only(system, trial.entries.clone());
    record.secrets.extend(&system.secrets);
    // `replay --at` would stop in the confirming run, whose steps may differ.
    record.hides_steps = true;
    let recipe = Recipe {
        races: RaceRun::OnePair(suspect.clone().into()),
        selection: Selection::default(),
        observers: Observers::ALL,
        ..driver.run.recipe.clone()
    };
    RunResult { recipe, record, failure: Some(failure), ..RunResult::default() }
}

/// Keeps the worst outcome of a pair's variants.
fn note_outcome(driver: &mut Driver<'_, '_>, pair: &Pair, outcome: PairOutcome) {
    let Driver { run, steps, totals, .. } = driver;
    let fingerprint = plan::fingerprint(run.system, steps, pair);
    let result = totals.results.entry(fingerprint).or_insert_with(|| {
        let tested = plan::steps_under_test(run.system, steps, pair).into_iter();
        let requests = tested.map(|step| steps[step].name.clone()).collect();
        PairResult { requests, outcome: PairOutcome::Passed }
    });
    let has_two_races = matches!(
        (&result.outcome, &outcome),
        (PairOutcome::Race(..), PairOutcome::Race(..)) if result.outcome != outcome
    );
    result.outcome =
        if has_two_races { PairOutcome::Unknown } else { outcome.max(result.outcome.clone()) };
}

/// Whether these requests are already known to get an error. If so, that is also their outcome.
fn is_settled(driver: &mut Driver<'_, '_>, pair: &Pair) -> bool {
    let error = driver.totals.suspects.iter().find(|sighting| sighting.settles(pair));
    let Some(outcome) = error.map(Sighting::outcome) else { return false };
    note_outcome(driver, pair, outcome);
    true
}

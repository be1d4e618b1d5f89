//! Tests one pair: its references, its other schedules, and the trials that confirm a difference.

use std::collections::{BTreeMap, VecDeque};

use splitbrain_stack_model::collect::map_of;
use splitbrain_stack_model::config::Damage;
use splitbrain_stack_model::ids::CheckId;
use splitbrain_stack_model::recipe::fault::FindingKind;
use splitbrain_stack_model::recipe::pair::{Pair, PairKind, RaceRun, Start, Suspect};

use super::driver::Driver;
use super::settling::{ATTEMPTS, Suspicion};
use super::trial::{OVER_A_SECOND, TrialRun};
use super::{checks, rewind, scarcity};
use crate::check::Failure;
use crate::check::race::RACE_ERROR;
use crate::races::compare::{Difference, References};
use crate::races::cuts::{cuts, is_survived};
use crate::races::explain::{damaged_data, stands_alone};
use crate::races::facts::{Fact, FactKind, shape};
use crate::races::gaps::Gap;
use crate::races::plan::{shared_tables, used_tables};
use crate::races::points::Cut;
use crate::races::sharing::shares_data;
use crate::races::trial::{A, B, Schedule, Trial};
use crate::record::Call;
use crate::record::footprint::target;
use crate::run::coordinator::Experiment;
use crate::run::monitor::TrialNews;
use crate::run::result::Halt;

pub(super) const NO_WRITES_TO: &str = "no writes to ";
pub(super) const ROWS_IN: &str = "extra rows in ";

pub(super) struct PairTest {
    pub(super) pair: Pair,
    references: References,
    /// The schedules that are left, each with its original position.
    schedules: VecDeque<(usize, Schedule)>,
    /// The checks that the serial orders do not affect.
    checks: Vec<CheckId>,
    /// Once the data has differed, only an error is news.
    has_differed: bool,
    /// The `data` of the entries in `[accepted]` whose races it has already shown.
    accepted: Vec<Vec<String>>,
    /// Whether the serial orders have stopped giving their original responses.
    pub(super) is_spoiled: bool,
    rewinds: bool,
    /// Whether the service has behaved differently after a rewind, which voids the trials.
    pub(super) is_remembered: bool,
    /// What the checks reported after the references.
    usual_checks: Vec<Option<String>>,
    /// Whether it has yet to be tried with room for only one more request.
    may_be_scarce: bool,
    pub(super) breaks_check_in_sequence: bool,
}

pub(super) struct Found {
    pub(super) schedule: usize,
    pub(super) trial: Trial,
    pub(super) difference: Difference,
    /// The run's digest just after the trial, if whatever follows must not count.
    pub(super) digest: Option<u64>,
}

/// A trial to report, and the failure of the check that it has broken, if any.
pub(super) type Verdict = (Found, Option<Failure>);

/// What a few schedules have shown.
#[derive(Default)]
pub(super) struct Round {
    /// The worst difference, after any that stands alone.
    pub(super) found: Vec<Found>,
    pub(super) has_broken_check: bool,
}

/// If the file accepts a difference only as long as it damages certain data, that data. Further
/// trials then look for other damage.
pub(super) fn accepted_data(
    driver: &Driver<'_, '_>,
    pair: &Pair,
    trial: &Trial,
    difference: &Difference,
) -> Option<Vec<String>> {
    let kind = FindingKind { id: difference.id.into(), check: None };
    let data = damaged_data(&driver.run.world.record, trial, difference);
    let [request, _] = driver.names(pair);

    let damage = Damage { data: &data, may_be_partial: !pair.kind.has_two_users() };
    let entry = driver.run.system.acceptance(&kind, Some(&request), Some(damage))?;
    (!entry.data.is_empty()).then(|| entry.data.clone())
}

impl PairTest {
    pub(super) fn new(driver: &Driver<'_, '_>, pair: &Pair) -> Self {
        Self {
            pair: pair.clone(),
            references: References {
                kind: pair.kind.clone(),
                request: driver.steps[pair.steps[A]].name.clone(),
                used_tables: used_tables(&driver.steps, pair),
                shared_tables: shared_tables(&driver.steps),
                trials: Vec::new(),
            },
            schedules: VecDeque::new(),
            checks: Vec::new(),
            has_differed: false,
            accepted: Vec::new(),
            is_spoiled: false,
            rewinds: rewind::is_possible(driver, pair),
            is_remembered: false,
            usual_checks: Vec::new(),
            may_be_scarce: true,
            breaks_check_in_sequence: false,
        }
    }

    /// Runs the references, and lists the other schedules. Returns whether the references work from
    /// this pair's start.
    pub(super) fn run_references(&mut self, driver: &mut Driver<'_, '_>) -> Result<bool, Halt> {
        let pair = &self.pair.clone();
        let (serial, before) = (Schedule::references(&pair.kind), checks::results(driver)?);
        let leader = if serial[0] == Schedule::Serial(B) { B } else { A };
        for _ in 0..2 {
            let trial = self.add_reference(driver, &serial[0])?;
            if !trial.has_succeeded(leader) {
                let may_be_rejected = pair.kind.is_guess() && !trial.is_throttled();
                self.is_remembered |= trial.is_rewound && !may_be_rejected;
                note_references(driver, pair, false);
                return Ok(false);
            }
        }
        let [one, other] = [0, 1].map(|position| {
            let (_, trial) = &self.references.trials[position];
            shape(&trial.facts)
        });
        let has_drifted = pair.start == Start::Current && (one != other || self.is_spoiled);
        if self.is_remembered || has_drifted {
            return Ok(false);
        }
        note_references(driver, pair, true);
        self.note_disagreement(driver);
        if pair.kind == PairKind::Retry {
            self.plan_cuts(driver);
        } else {
            self.plan_overlaps(driver)?;
        }

        let after = checks::results(driver)?;
        let is_unaffected = |id: &CheckId| after[id.0].is_none() || after[id.0] == before[id.0];
        self.checks = driver.run.system.checks.keys().filter(is_unaffected).collect();

        // The other pairs have made-up requests or data, which a rule need not allow for.
        let is_ordinary = matches!(pair.kind, PairKind::Twice | PairKind::Users)
            && matches!(pair.start, Start::Current | Start::Initial);
        self.breaks_check_in_sequence = is_ordinary
            && before.iter().zip(&after).any(|(old, new)| old.is_none() && new.is_some());
        self.usual_checks = after;
        Ok(true)
    }

    fn plan_overlaps(&mut self, driver: &mut Driver<'_, '_>) -> Result<(), Halt> {
        let pair = &self.pair.clone();
        let serial = Schedule::references(&pair.kind);
        let is_independent = self.is_independent(driver);
        let needs_both_orders = pair.kind != PairKind::Twice && !is_independent;
        if let Some(reversed) = serial.get(1).filter(|_| needs_both_orders) {
            self.add_reference(driver, reversed)?;
        }
        let record = &driver.run.world.record;
        let candidates = Schedule::candidates(record, pair, &self.references.trials);
        self.schedules = candidates.into_iter().enumerate().collect();
        if is_independent {
            self.schedules.truncate(1);
            self.may_be_scarce = false;
        }
        Ok(())
    }

    fn plan_cuts(&mut self, driver: &mut Driver<'_, '_>) {
        let step = &driver.steps[self.pair.steps[A]];
        let (_, undisturbed) = &self.references.trials[1];
        let mut cuts =
            cuts(driver.run.system, &driver.run.world.record, &step.request, undisturbed);

        cuts.retain(|cut| {
            let is_allowed = is_survived(driver.run.system, cut);
            if !is_allowed {
                let gap = if cut.is_crash { Gap::Crash } else { Gap::Cut };
                driver.totals.gaps.note(gap, &step.name, false);
            }
            is_allowed
        });
        self.schedules =
            cuts.into_iter().map(|cut| Schedule::Fail(cut.into())).enumerate().collect();
    }

    /// A job that doesn't always get its work done is not a standard of what is correct.
    fn note_disagreement(&self, driver: &mut Driver<'_, '_>) {
        let step = &driver.steps[self.pair.steps[A]];
        let is_alone = matches!(self.pair.kind, PairKind::Background | PairKind::Retry);
        let has_one_worker = !step.has_rivals(driver.run.system);

        if !is_alone || step.background.is_none() || !driver.totals.suspects.is_empty() {
            return;
        }

        let (name, (_, reference)) = (&step.name, &self.references.trials[0]);
        let last = reference.calls_of(None).pop().map(|id| &driver.run.world.record.calls[id]);
        let disagreement = self.references.disagreement(&step.facts.concat());

        let races = &driver.run.system.races;
        let is_unexpected = |call: &&Call| {
            let names = [call.kind.signature.to_string(), target(call).into()];
            call.is_error() && !names.iter().any(|name| races.ignores(name))
        };

        if let Some(call) = last.filter(is_unexpected) {
            let mut error = call.result_text().to_owned();
            driver.run.world.record.secrets.hide(&mut error);

            let statement = call.kind.signature.to_string();
            driver.totals.note_uncompared(format!(
                "the job of {name}, which ends with a failed {statement} even without a \
                 disturbance ({error}). If that is intended, add {statement:?} to `ignore` under \
                 [races]"
            ));
        } else if let Some(disagreement) = disagreement.filter(|_| has_one_worker) {
            driver.totals.note_uncompared(format!(
                "the job of {name}, whose result varies even without a disturbance: \
                 {disagreement}. If that is intended, add it to `ignore` under [races]"
            ));
        }
    }

    /// Whether two users only work on their own data, so that one overlap is enough.
    fn is_independent(&self, driver: &Driver<'_, '_>) -> bool {
        let Pair { kind, steps, start } = &self.pair;
        let (_, serial) = &self.references.trials[1];
        let run = &*driver.run;
        run.recipe.races == RaceRun::AllPairs
            && *kind == PairKind::Users
            && steps[A] == steps[B]
            && matches!(start, Start::Current | Start::Initial)
            && serial.has_succeeded(B)
            && !shares_data(run.system, &run.world.record, &driver.steps[steps[A]], serial)
    }

    pub(super) fn is_finished(&self) -> bool {
        self.schedules.is_empty()
    }

    /// Counts the errors, failed checks, and extra or missing writes of the references.
    pub(super) fn serial_symptoms(
        &self,
        driver: &mut Driver<'_, '_>,
    ) -> Result<BTreeMap<String, usize>, Halt> {
        let trials = &self.references.trials;
        let replies =
            trials.iter().flat_map(|(_, it)| it.replies.iter().flatten().chain(it.reads.values()));
        let mut all = map_of([
            ("a server error".into(), replies.clone().filter(|it| it.is_error()).count()),
            (Suspect::REJECTION.into(), replies.filter(|it| !it.is_success()).count()),
        ]);
        for (check, result) in driver.run.system.checks.iter().zip(checks::results(driver)?) {
            all.insert(format!("a failure of the check {}", check.name), result.is_some().into());
        }
        for fact in trials[0].1.facts.iter().filter(|it| it.subject.0 == FactKind::Inserted) {
            *all.entry(format!("{ROWS_IN}{}", fact.subject.1)).or_default() += 1;
        }
        for table in &driver.database.tables {
            let is_written = trials[0].1.facts.iter().any(|it| it.subject.1 == table.name);
            all.insert(
                format!("{NO_WRITES_TO}{}", table.name),
                (table.is_compared && !is_written).into(),
            );
        }
        Ok(all)
    }

    pub(super) fn start_with(&mut self, position: usize) {
        for schedule in vec![self.schedules.remove(position); ATTEMPTS].into_iter().flatten() {
            self.schedules.push_front(schedule);
        }
    }

    /// Tries some schedules, and adds their results to `round`.
    pub(super) fn run(
        &mut self,
        driver: &mut Driver<'_, '_>,
        count: usize,
        round: &mut Round,
    ) -> Result<(), Halt> {
        let is_known = self.rewinds || self.checks.is_empty();
        let before = if is_known { self.usual_checks.clone() } else { checks::results(driver)? };
        for _ in 0..count {
            let Some((position, schedule)) = self.schedules.pop_front() else { break };
            let trial = self.try_schedule(driver, &schedule)?;
            // The next restore or rewind would remove the evidence.
            let is_temporary = self.pair.start.restores() || self.rewinds;
            round.has_broken_check |= is_temporary && self.broken_check(driver, &before)?.is_some();
            if is_suspicious(&schedule, &trial) {
                self.add_reference(driver, &Schedule::references(&self.pair.kind)[0])?;
            }
            self.skip_needless_crash(&trial);
            if let Some(found) = self.confirm(driver, position, &schedule, &trial)? {
                let record = &driver.run.world.record;
                if accepted_data(driver, &self.pair, &trial, &found.difference).is_none() {
                    round.found.retain(|old| stands_alone(record, &old.trial, &old.difference));
                }
                round.found.push(found);
            }
            if self.is_remembered {
                return Ok(());
            }
        }
        // A race in the background also makes the serial runs of other pairs differ.
        let unstable = self.references.unstable().filter(|_| driver.totals.suspects.is_empty());
        driver.totals.not_tested.extend(
            unstable
                .map(|it| format!("some races in {it}, which differs even between serial runs")),
        );
        let name = &driver.steps[self.pair.steps[A]].name;
        let has_no_findings = driver.totals.suspects.is_empty() && round.found.is_empty();
        let is_required =
            self.pair.kind == PairKind::Twice && !driver.run.system.races.ignores(name);
        if is_required && has_no_findings && self.references.is_all_unstable() {
            driver.totals.note_uncompared(format!(
                "what {name} writes: all of it differs even between serial runs. Make it \
                 repeatable, or add the request to `ignore` under [races]"
            ));
        }
        if !round.has_broken_check && !self.rewinds {
            round.has_broken_check = self.broken_check(driver, &before)?.is_some();
        }
        Ok(())
    }

    /// A restart is expensive, and leaves the same data as a failed call that nothing reacts to.
    fn skip_needless_crash(&mut self, trial: &Trial) {
        if let Some(cut) = &trial.cut
            && !trial.has_reacted
            && !trial.has_background_fault()
        {
            let crash = Cut { is_crash: true, leaves_doubt: true, ..cut.clone() };
            self.schedules
                .retain(|(_, schedule)| *schedule != Schedule::Fail(crash.clone().into()));
        }
    }

    /// Tries all schedules, and runs the checks after each. Returns the worst result.
    pub(super) fn run_with_checks(
        &mut self,
        driver: &mut Driver<'_, '_>,
    ) -> Result<Option<Verdict>, Halt> {
        let (before, mut found) = (checks::results(driver)?, None);
        self.checks.retain(|it| before[it.0].is_none());
        let has_checks = self.checks.iter().any(|id| checks::takes_part(driver, *id));
        while let Some((position, schedule)) = self
            .schedules
            .pop_front()
            .filter(|_| found.is_none() || has_checks && driver.has_budget())
        {
            let trial = self.try_schedule(driver, &schedule)?;
            if let Some(id) = self.broken_check(driver, &before)?
                && let Some(failure) = checks::lasting_failure(driver, id)?
            {
                if self.breaks_check_again(driver, &schedule, id)? {
                    let difference = self.references.compare(&trial).unwrap_or_default();
                    let found = Found { schedule: position, trial, difference, digest: None };
                    return Ok(Some((found, Some(failure))));
                }
                self.checks.retain(|it| *it != id);
            }
            if !has_checks && let Some(difference) = self.verified_difference(driver, &trial) {
                let found = Found { schedule: position, trial, difference, digest: None };
                return Ok(Some((found, None)));
            }
            found = self.confirm(driver, position, &schedule, &trial)?.or(found);
        }
        Ok(found.map(|it| (it, None)))
    }

    /// The trial's difference, if other trials have already ruled out every other explanation.
    fn verified_difference(&self, driver: &Driver<'_, '_>, trial: &Trial) -> Option<Difference> {
        let Experiment::Confirm(verified) = driver.run.environment.mode.experiment else {
            return None;
        };
        self.difference(trial).filter(|difference| difference.fingerprint(trial) == verified)
    }

    /// The starts from which only one of the two requests should succeed. They are returned once.
    pub(super) fn take_scarce_starts(
        &mut self,
        driver: &mut Driver<'_, '_>,
    ) -> Result<Vec<Start>, Halt> {
        if !std::mem::take(&mut self.may_be_scarce) {
            return Ok(Vec::new());
        }
        let (Pair { kind, steps, start }, (_, serial)) = (&self.pair, &self.references.trials[1]);
        let has_room = kind.has_two_orders()
            && steps[A] == steps[B]
            && matches!(start, Start::Current | Start::Initial)
            && serial.has_succeeded(A)
            && serial.has_succeeded(B);
        if has_room { scarcity::starts(driver, &self.pair, serial) } else { Ok(Vec::new()) }
    }

    fn try_schedule(
        &self,
        driver: &mut Driver<'_, '_>,
        schedule: &Schedule,
    ) -> Result<Trial, Halt> {
        let run = TrialRun::prepare(driver, &self.pair, self.rewinds)?;
        let mut run = run.run_observed(schedule)?;
        run.await_job(&|trial| self.references.compare(trial).is_none())?;

        let trial = run.trial;
        driver.totals.schedules += 1;
        driver.tried.extend(self.pair.steps);
        (driver.run.environment.on_trials)(TrialNews::TrialFinished);
        Ok(trial)
    }

    fn add_reference(
        &mut self,
        driver: &mut Driver<'_, '_>,
        schedule: &Schedule,
    ) -> Result<&Trial, Halt> {
        let trial = TrialRun::prepare(driver, &self.pair, self.rewinds)?.run(schedule)?.trial;
        let trials = &mut self.references.trials;
        if let Some((_, first)) = trials.iter().find(|(earlier, _)| earlier == schedule) {
            let record = &driver.run.world.record;
            self.is_remembered |=
                trial.is_rewound && !References::is_repetition(record, first, &trial);
        }
        self.is_spoiled |=
            trials.iter().any(|it| it.0 == *schedule && it.1.statuses() != trial.statuses());
        // Both requests are rejected once the earlier trials have used up a shared limit.
        self.is_spoiled |= self.pair.start == Start::Current
            && self.pair.steps[A] == self.pair.steps[B]
            && matches!(schedule, Schedule::Serial(_))
            && ![A, B].iter().any(|side| trial.has_succeeded(*side));
        trials.push((schedule.clone(), trial));
        Ok(&trials[trials.len() - 1].1)
    }

    /// A difference counts if further references don't explain it, if it happens again, and if it
    /// is still there much later.
    fn confirm(
        &mut self,
        driver: &mut Driver<'_, '_>,
        position: usize,
        schedule: &Schedule,
        trial: &Trial,
    ) -> Result<Option<Found>, Halt> {
        let Some(original) = self.difference(trial) else {
            self.note_oddities(driver, trial);
            return Ok(None);
        };
        // A replay only shows an accepted race on the schedule that it is about.
        let suspect = driver.run.recipe.races.suspect();
        let is_detour = suspect.is_some_and(|suspect| suspect.schedule != position);
        let accepted = accepted_data(driver, &self.pair, trial, &original);
        if accepted.is_some_and(|data| is_detour || self.accepted.contains(&data)) {
            return Ok(None);
        }

        let is_confirmation = driver.run.recipe.races != RaceRun::AllPairs;
        let digest =
            is_confirmation.then(|| driver.run.world.record.digest_so_far(driver.run.system));
        for reference in self.further_references(driver, schedule, trial) {
            if self.difference(trial).is_some() && !self.is_remembered {
                driver.run.advance(OVER_A_SECOND)?;
                self.add_reference(driver, &reference)?;
            }
        }
        let Some(first) = self.difference(trial).filter(|_| !self.is_remembered) else {
            self.note_oddities(driver, trial);
            return Ok(None);
        };
        let Self { pair, rewinds, references, .. } = &*self;
        let suspicion =
            Suspicion { pair, rewinds: *rewinds, references, schedule, trial, difference: &first };
        if !suspicion.lasts(driver)? {
            return Ok(None);
        }
        if let Some(data) = accepted_data(driver, &self.pair, trial, &first) {
            self.accepted.push(data);
        } else {
            if first.id == RACE_ERROR || is_worst_retry(trial, &first) {
                self.schedules.clear();
            }
            self.has_differed = true;
        }

        // A confirmation that skips the further references must give the same report.
        let is_unchanged = original.fingerprint(trial) == first.fingerprint(trial);
        let difference = if is_unchanged { original } else { first };
        Ok(Some(Found { schedule: position, trial: trial.clone(), difference, digest }))
    }

    /// Notes what is remarkable about a trial that has no finding.
    fn note_oddities(&self, driver: &mut Driver<'_, '_>, trial: &Trial) {
        if self.has_differed || self.is_remembered {
            return;
        }
        let Driver { steps, totals, .. } = driver;
        let name = &steps[self.pair.steps[A]].name;
        totals.notes.extend(self.references.warnings(trial));

        // A request that succeeds with no row to show for it may have done nothing.
        let is_bare = trial.cut.is_some()
            && trial.held.is_some()
            && trial.has_succeeded(A)
            && !trial.facts.iter().any(|fact| fact.is_row() || fact.is_file());
        if trial.is_cut_short {
            totals.gaps.note(Gap::Resume, name, false);
        } else if is_bare && !trial.is_acknowledged() {
            totals.gaps.note(Gap::Page, name, false);
        } else if is_bare
            && trial.reads.is_empty()
            && !steps[self.pair.steps[A]].uncompared.is_empty()
        {
            totals.gaps.note(Gap::ReadBack, name, false);
        }
        if trial.cut.is_some() && trial.held.is_none() {
            totals.gaps.note(Gap::MissedCall, name, false);
        }
        if self.references.both_won(trial) && !matches!(self.pair.start, Start::Lowered(_)) {
            let oddity = format!("{name} succeeds twice at once, but not twice in a row");
            if trial.facts.iter().any(Fact::is_row) {
                totals.notes.insert(format!("{oddity}. The rows are the same"));
            } else {
                totals.notes.insert(oddity);
                totals
                    .not_tested
                    .insert(format!("what two such {name} requests store: no rows were seen"));
            }
        }
    }

    fn further_references(
        &self,
        driver: &Driver<'_, '_>,
        schedule: &Schedule,
        trial: &Trial,
    ) -> Vec<Schedule> {
        let count = |schedule: &Schedule| {
            self.references.trials.iter().filter(|it| it.0 == *schedule).count()
        };
        let (serial, accepted) =
            (Schedule::references(&self.pair.kind), self.references.accepted(trial));
        let mut all = Vec::from_iter(
            accepted
                .iter()
                .chain(serial.iter().rev())
                .filter(|it| self.references.allows(trial, it))
                .flat_map(|it| vec![it.clone(); if count(it) == 0 { 2 } else { 1 }]),
        );
        if self.pair.kind.has_two_orders() {
            if let Schedule::Held(side, point) = schedule {
                all.push(Schedule::Slow(*side, point.clone()));
            }
            all.extend([A, B].map(Schedule::Spaced).into_iter().filter(|it| count(it) == 0));
        }

        // These show which fields only depend on the worker that gets the job.
        if self.pair.steps.iter().any(|step| driver.steps[*step].has_rivals(driver.run.system)) {
            let ticks = Schedule::references(&PairKind::Timers);
            all.extend(ticks.into_iter().filter(|it| count(it) == 0));
        }
        all
    }

    fn difference(&self, trial: &Trial) -> Option<Difference> {
        let is_news = |it: &Difference| {
            !self.has_differed || it.id == RACE_ERROR || is_worst_retry(trial, it)
        };
        self.references.compare(trial).filter(is_news)
    }

    fn broken_check(
        &self,
        driver: &mut Driver<'_, '_>,
        before: &[Option<String>],
    ) -> Result<Option<CheckId>, Halt> {
        if self.checks.is_empty() {
            return Ok(None);
        }
        let now = checks::results(driver)?;
        Ok(self.checks.iter().copied().find(|it| now[it.0].is_some() && now[it.0] != before[it.0]))
    }

    /// Rules out a check that a serial order also breaks, or the sheer number of trials.
    fn breaks_check_again(
        &self,
        driver: &mut Driver<'_, '_>,
        schedule: &Schedule,
        id: CheckId,
    ) -> Result<bool, Halt> {
        driver.restore()?;
        // If its data cannot be restored, the references that it passed have to be enough.
        if checks::results(driver)?[id.0].is_some() {
            return Ok(true);
        }

        // A user who retries has asked for one request, so two in a row are no excuse.
        let count = if self.pair.kind == PairKind::Retry { 1 } else { usize::MAX };
        for serial in Schedule::references(&self.pair.kind).into_iter().take(count) {
            TrialRun::prepare(driver, &self.pair, false)?.run(&serial)?;
            if checks::results(driver)?[id.0].is_some() {
                return Ok(false);
            }
        }
        self.try_schedule(driver, schedule)?;
        Ok(checks::results(driver)?[id.0].is_some())
    }
}

fn is_worst_retry(trial: &Trial, difference: &Difference) -> bool {
    trial.cut.is_some() && difference.repeated_effect().is_some()
}

/// Notes whether the first request of a pair was accepted when nothing disturbed it.
fn note_references(driver: &mut Driver<'_, '_>, pair: &Pair, is_accepted: bool) {
    let name = &driver.steps[pair.steps[A]].name;
    if pair.kind.shares_object() {
        driver.totals.gaps.note(Gap::SharedObject, name, is_accepted);
    } else if pair.kind == PairKind::Retry {
        driver.totals.gaps.note(Gap::Retry, name, is_accepted);
    }
}

/// Whether a rewound trial went so badly that the service may have remembered the earlier ones, as
/// a rate limiter does.
fn is_suspicious(schedule: &Schedule, trial: &Trial) -> bool {
    let missed_its_hold = matches!(schedule, Schedule::Held(..)) && trial.held.is_none();
    let has_winner = [A, B].iter().any(|side| trial.has_succeeded(*side));
    trial.is_rewound && (missed_its_hold || !has_winner || trial.is_throttled())
}

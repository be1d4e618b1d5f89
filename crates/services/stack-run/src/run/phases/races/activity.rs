//! Tells the work that a request causes from what the services do anyway, and waits for that work.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::time::{MS, SECOND};

use crate::races::step::{Background, Poll};
use crate::record::{Call, CallKind};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// Long enough to see a timer that fires every minute, or a job's first retry.
pub(super) const LONG_WAIT: u64 = 65 * SECOND;
/// Calls that are this close together belong to one piece of work.
pub(super) const BRIEF: u64 = 20 * MS;
/// No wait continues after this many calls, because a service may poll without a pause.
const CALLS_MAX: usize = 400;
/// The file operations of services that share storage cost much less, and are counted separately.
const FILE_OPERATIONS_MAX: usize = 20_000;
/// Reads of SQLite or of a file's status are not seen, so a worker is assumed to poll this often.
const UNSEEN_PERIOD: u64 = 10 * SECOND;

#[derive(Default)]
pub(super) struct Activity {
    /// The calls of an idle system, each with whether it finds anything.
    idle: BTreeSet<(CallKind, bool)>,
    periods: BTreeMap<Timer, u64>,
    /// The assumed period of any polls that leave no calls behind.
    unseen_period: u64,
    /// Whether a wait has ended before its time, or before the work did.
    has_given_up: bool,
}

/// A kind of periodic call. All files have the same kinds, so those of shared storage have a path.
type Timer = (CallKind, Option<String>);

/// Counts the calls during one wait.
struct Budget {
    first: usize,
    calls: Cell<usize>,
    file_operations: Cell<usize>,
}

/// The reads and writes of the user's services, from a position in the record on.
pub(super) fn service_calls<'r>(
    run: &'r Run<'_>,
    first: usize,
) -> impl DoubleEndedIterator<Item = (CallId, &'r Call)> {
    let calls = &run.world.record.calls;
    let all = (first..calls.len()).map(|it| (CallId(it), &calls.raw[it]));
    all.filter(|(_, it)| it.is_work() && run.system.program(it.from).is_service())
}

fn finds_something(call: &Call) -> bool {
    call.response.as_ref().is_some_and(|response| !response.is_empty())
}

fn uses_storage(run: &Run<'_>, call: &Call) -> bool {
    call.is_file_operation() && run.system.program(call.from).shares_storage()
}

fn timer(run: &Run<'_>, call: &Call) -> Timer {
    // Temporary files have random names, so each write would seem to have its own timer.
    let path = if call.may_write() { "" } else { call.resource.name() };
    (call.kind.clone(), uses_storage(run, call).then(|| path.into()))
}

impl Activity {
    /// Watches the system while nobody uses it.
    pub(super) fn learn(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        let (first, mut last) = (run.world.record.calls.len(), BTreeMap::new());
        self.has_given_up |= !Budget::new(run).wait(run, LONG_WAIT)?;

        let has_sqlite = run.system.programs.iter().any(|program| program.sqlite.is_some());
        let sharers =
            run.system.programs.iter().filter(|it| it.is_service() && it.shares_storage());
        if sharers.count() > 1 {
            self.unseen_period = UNSEEN_PERIOD.max(run.system.settle);
        } else if has_sqlite {
            self.unseen_period = UNSEEN_PERIOD;
        }

        for (id, call) in service_calls(run, 0) {
            let timer = timer(run, call);
            let previous = last.insert((call.from, timer.clone()), call.sent);
            let period = call.sent - previous.unwrap_or(0);
            if id.0 >= first || call.ended.is_none() {
                self.idle.insert((call.kind.clone(), finds_something(call)));
            }
            if id.0 >= first && !call.is_blocking && period > BRIEF / 4 {
                self.periods.insert(timer, period);
            }
        }
        Ok(())
    }

    pub(super) fn is_work(&self, call: &Call) -> bool {
        let key = |has_found| (call.kind.clone(), has_found);
        !call.is_listing()
            && !self.idle.contains(&key(true))
            && (finds_something(call) || !self.idle.contains(&key(false)))
    }

    pub(super) fn changes_something(&self, write: &Call) -> bool {
        self.is_work(write) && finds_something(write)
    }

    /// How long it may take for a timer to notice new work.
    pub(super) fn longest_period(&self) -> u64 {
        self.periods.values().max().map_or(0, |it| it + BRIEF).max(self.unseen_period)
    }

    pub(super) fn shortest_period(&self) -> Option<u64> {
        self.periods.values().min().copied()
    }

    /// Waits until there has been no work for this long.
    pub(super) fn settle(&mut self, run: &mut Run<'_>, quiet: u64) -> Result<(), Halt> {
        let (budget, start) = (Budget::new(run), run.world.now());
        let deadline = start + 3 * LONG_WAIT;

        loop {
            let last = service_calls(run, budget.first).rfind(|(_, call)| self.is_work(call));
            let end = last.map_or(start, |(_, call)| call.sent) + quiet;
            let now = run.world.now();
            if now >= end {
                return Ok(());
            }

            if now >= deadline || !budget.wait(run, end.min(deadline) - now)? {
                self.has_given_up = true;
                return Ok(());
            }
        }
    }

    /// What the waits so far may have missed, for the list of what was not tested.
    pub(super) fn gap(&self) -> Option<String> {
        let gap = "background work that starts late or takes long: the services are too busy to \
                   wait for it. Poll less often, or use smaller jobs";
        self.has_given_up.then(|| gap.into())
    }

    /// Describes the work that was done for a request, but not as part of it.
    pub(super) fn background(&self, run: &Run<'_>, id: CallId) -> Option<Background> {
        let (record, request) = (&run.world.record, &run.world.record.calls[id]);
        let work = Vec::from_iter(service_calls(run, id.0).filter(|(own, call)| {
            let is_part = Some(call.sent) <= request.ended
                && (call.from == request.to || record.root(*own) == id);
            !is_part && self.is_work(call)
        }));
        let &(first_id, first) = work.first()?;
        let gaps = work.windows(2).map(|it| it[1].1.sent - it[0].1.sent);
        let pause = gaps.max().unwrap_or(0) + BRIEF;
        let polls = service_calls(run, id.0).filter(|(own, call)| {
            *own <= first_id && call.from == first.from && call.sent + BRIEF >= first.sent
        });
        let polls = polls.rev().filter_map(|it| self.periods.get_key_value(&timer(run, it.1)));

        // If a file has been used many times since the request, that is not how the work is found.
        let wait = first.sent.saturating_sub(request.ended?);
        let polls = polls.filter(|((_, path), period)| path.is_none() || wait <= 2 * **period);
        let poll = polls.max_by_key(|it| it.1.next_multiple_of(4 * BRIEF));
        let delay = wait + poll.map_or(0, |it| *it.1);
        // The next poll may be further away than this one was.
        let is_polled_unseen = poll.is_none() && delay > BRIEF;
        let delay = if is_polled_unseen { delay.max(self.unseen_period) } else { delay };

        // A worker may also use a file at once, because it polls fast or inotify has woken it.
        let is_handed_over = first.is_file_operation() && first.from != request.to;
        let may_poll_storage =
            run.system.program(first.from).shares_storage() && (is_polled_unseen || is_handed_over);
        let poll = match poll {
            Some(((kind, None), _)) => Some(Poll::Call(kind.clone())),
            Some(_) => Some(Poll::Storage(first.kind.from)),
            None => may_poll_storage.then_some(Poll::Storage(first.kind.from)),
        };
        Some(Background { quiet: pause.max(delay + BRIEF), pause, poll })
    }
}

impl Budget {
    fn new(run: &Run<'_>) -> Self {
        Self { first: run.world.record.calls.len(), calls: 0.into(), file_operations: 0.into() }
    }

    /// Returns whether the budget has lasted for this long.
    fn wait(&self, run: &mut Run<'_>, time: u64) -> Result<bool, Halt> {
        let is_spent = run.until(time, |run| self.is_spent(run))?;

        if self.file_operations.get() > FILE_OPERATIONS_MAX {
            let calls = &run.world.record.calls;
            let last = calls.iter().rfind(|call| uses_storage(run, call));
            let name = &run.system.program(last.expect("they were counted").from).name;
            let why =
                format!("{name} uses its files too often to wait for its work. Poll less often");
            return Err(Halt::error(why));
        }
        Ok(!is_spent)
    }

    fn is_spent(&self, run: &Run<'_>) -> bool {
        let next = self.first + self.calls.get() + self.file_operations.get();
        for call in &run.world.record.calls.raw[next..] {
            let count = if uses_storage(run, call) { &self.file_operations } else { &self.calls };
            count.set(count.get() + 1);
        }

        self.calls.get() > CALLS_MAX || self.file_operations.get() > FILE_OPERATIONS_MAX
    }
}

//! Tells the work that a request causes from what the services do anyway, and waits for that work.

use std::cell::Cell;
use std::collections::BTreeMap;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::ids::{CallId, HostId, ProgramId};
use splitbrain_stack_model::time::{MS, SECOND};

use crate::races::idle::{IdleCalls, Scope};
use crate::races::step::{Background, Poll};
use crate::races::trial::Trials;
use crate::record::footprint::Footprint;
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
    idle: IdleCalls,
    periods: BTreeMap<Timer, u64>,
    /// The assumed period of any polls that leave no calls behind.
    unseen_period: u64,
    /// Whether a wait has ended before its time, or before the work did.
    has_given_up: bool,
    /// The service whose file operations have used up a wait.
    restless: Option<ProgramId>,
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
        let (budget, start) = (Budget::new(run), run.world.now());
        if run.until(LONG_WAIT, |run| budget.is_spent(run))? {
            self.give_up(run, &budget);
        }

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
                let scope = if uses_storage(run, call) { Scope::File } else { Scope::Kind };
                self.idle.insert(call, scope);
            }
            if id.0 >= first && !call.is_blocking && period > BRIEF / 4 {
                self.periods.insert(timer, period);
            }
        }

        // A name that never repeats is probably random, unless it only belongs to the startup.
        let mut uses = BTreeMap::<_, Vec<_>>::new();
        for (_, call) in service_calls(run, first).filter(|(_, call)| uses_storage(run, call)) {
            uses.entry((&call.kind, call.resource.name())).or_default().push(call);
        }
        for calls in uses.values() {
            if let [only] = calls[..]
                && only.sent > start.midpoint(run.world.now())
            {
                self.idle.insert(only, Scope::Directory);
            }
        }

        run.holds.idle = self.idle.clone();
        Ok(())
    }

    pub(super) fn is_work(&self, call: &Call) -> bool {
        !call.is_listing() && !self.idle.contains(call)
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
        self.settle_until(run, quiet, |_| false)
    }

    /// Like `settle`, but stops early once a condition holds.
    pub(super) fn settle_until(
        &mut self,
        run: &mut Run<'_>,
        quiet: u64,
        is_done: impl Fn(&Run<'_>) -> bool,
    ) -> Result<(), Halt> {
        let (budget, start) = (Budget::new(run), run.world.now());
        let deadline = start + 3 * LONG_WAIT;

        loop {
            let last = service_calls(run, budget.first).rfind(|(_, call)| self.is_work(call));
            let end = last.map_or(start, |(_, call)| call.sent) + quiet;
            let now = run.world.now();
            if now >= end || is_done(run) {
                return Ok(());
            }

            if now >= deadline || budget.is_spent(run) {
                self.give_up(run, &budget);
                return Ok(());
            }
            run.until(end.min(deadline) - now, |run| budget.is_spent(run) || is_done(run))?;
        }
    }

    fn give_up(&mut self, run: &Run<'_>, budget: &Budget) {
        if budget.file_operations.get() > FILE_OPERATIONS_MAX {
            let last = run.world.record.calls.iter().rfind(|call| uses_storage(run, call));
            self.restless = last.map(|call| call.kind.from);
        } else {
            self.has_given_up = true;
        }
    }

    /// Notes what the waits so far may have missed.
    pub(super) fn note_gaps(&self, run: &Run<'_>, totals: &mut Trials) {
        const LATE_WORK: &str = "background work that starts late or takes long";

        if self.has_given_up {
            totals.not_tested.insert(format!(
                "{LATE_WORK}: the services are too busy to wait for it. Poll less often, or use \
                 smaller jobs"
            ));
        }
        if let Some(service) = self.restless {
            let name = &run.system.programs[service].name;
            totals.note_uncompared(format!(
                "{LATE_WORK}: {name} uses its files too often to wait for it. Poll less often"
            ));
        }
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
        let polls =
            polls.rev().filter_map(|(_, call)| Some((call, *self.periods.get(&timer(run, call))?)));

        // If a file has been used many times since the request, that is not how the work is found.
        let wait = first.sent.saturating_sub(request.ended?);
        let polls = polls.filter(|(call, period)| !uses_storage(run, call) || wait <= 2 * period);
        let poll = polls.max_by_key(|(_, period)| period.next_multiple_of(4 * BRIEF));
        let delay = wait + poll.map_or(0, |(_, period)| period);
        // The next poll may be further away than this one was.
        let is_polled_unseen = poll.is_none() && delay > BRIEF;
        let delay = if is_polled_unseen { delay.max(self.unseen_period) } else { delay };

        // A worker may also use a file at once, because it polls fast or inotify has woken it.
        let is_handed_over = first.is_file_operation() && first.from != request.to;
        let may_poll_storage =
            run.system.program(first.from).shares_storage() && (is_polled_unseen || is_handed_over);
        let storage = |call| Poll::Storage { hosts: self.pollers(run, first.kind.from), call };
        let poll = match poll {
            Some((call, _)) if uses_storage(run, call) => Some(storage(Some(call.text.clone()))),
            Some((call, _)) => Some(Poll::Call(call.kind.clone())),
            None => may_poll_storage.then(|| storage(None)),
        };

        let footprint = Footprint::of(work.iter().map(|(_, call)| *call));
        Some(Background { quiet: pause.max(delay + BRIEF), pause, poll, footprint })
    }

    /// The instances of a worker, and of the other services that may poll the same storage.
    fn pollers(&self, run: &Run<'_>, worker: ProgramId) -> Vec<HostId> {
        let programs = &run.system.programs;
        let mut pollers = Vec::new();

        for (id, program) in programs.iter_enumerated().filter(|(_, it)| it.is_service()) {
            let host = program.hosts[0];
            let has_timer =
                self.periods.keys().any(|(kind, path)| kind.from == id && path.is_some());
            let may_poll =
                run.world.hosts[host].is_running && (has_timer || !run.world.listens(host));

            if id == worker || may_poll && program.shares_storage_with(&programs[worker]) {
                let hosts = program.hosts.iter().enumerate();
                pollers.extend(hosts.map(|(instance, host)| (instance, id != worker, *host)));
            }
        }

        // Only the first two ever go first, so those should run different code.
        pollers.shared_sort();
        pollers.into_iter().map(|(_, _, host)| host).collect()
    }
}

impl Budget {
    fn new(run: &Run<'_>) -> Self {
        Self { first: run.world.record.calls.len(), calls: 0.into(), file_operations: 0.into() }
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

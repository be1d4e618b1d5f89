//! Tells the work that a request causes from what the services do anyway, and waits for that work.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::time::{MS, SECOND};

use crate::races::step::Background;
use crate::record::{Call, CallKind};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// Long enough to see a timer that fires every minute, or a job's first retry.
pub(super) const LONG_WAIT: u64 = 65 * SECOND;
/// Calls that are this close together belong to one piece of work.
pub(super) const BRIEF: u64 = 20 * MS;
/// No wait continues after this many calls, because a service may poll without a pause.
const CALLS_MAX: usize = 400;
/// Reads of SQLite or of a file's status are not seen, so a worker is assumed to poll this often.
const UNSEEN_PERIOD: u64 = 10 * SECOND;

#[derive(Default)]
pub(super) struct Activity {
    /// The calls of an idle system, each with whether it finds anything.
    idle: BTreeSet<(CallKind, bool)>,
    periods: BTreeMap<CallKind, u64>,
    /// The assumed period of any polls that leave no calls behind.
    unseen_period: u64,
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

impl Activity {
    /// Watches the system while nobody uses it.
    pub(super) fn learn(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        let (first, mut last) = (run.world.record.calls.len(), BTreeMap::new());
        run.until(LONG_WAIT, |run| run.world.record.calls.len() > first + CALLS_MAX)?;
        let has_sqlite = run.system.programs.iter().any(|program| program.sqlite.is_some());
        let sharers =
            run.system.programs.iter().filter(|it| it.is_service() && it.shares_storage());
        if has_sqlite || sharers.count() > 1 {
            self.unseen_period = UNSEEN_PERIOD;
        }
        for (id, call) in service_calls(run, 0) {
            let period = call.sent - last.insert((call.from, &call.kind), call.sent).unwrap_or(0);
            if id.0 >= first || call.ended.is_none() {
                self.idle.insert((call.kind.clone(), finds_something(call)));
            }
            if id.0 >= first && !call.is_blocking && period > BRIEF / 4 {
                self.periods.insert(call.kind.clone(), period);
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
    pub(super) fn settle(&self, run: &mut Run<'_>, quiet: u64) -> Result<(), Halt> {
        let (first, start) = (run.world.record.calls.len(), run.world.now());
        let is_busy = |run: &Run<'_>| run.world.record.calls.len() > first + CALLS_MAX;
        loop {
            let last = service_calls(run, first).rfind(|it| self.is_work(it.1));
            let end = (last.map_or(start, |it| it.1.sent) + quiet).min(start + 3 * LONG_WAIT);
            if run.world.now() >= end || run.until(end - run.world.now(), is_busy)? {
                return Ok(());
            }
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
        let polls = polls.rev().filter_map(|it| self.periods.get_key_value(&it.1.kind));
        let poll = polls.max_by_key(|it| it.1.next_multiple_of(4 * BRIEF));
        let delay = first.sent.saturating_sub(request.ended?) + poll.map_or(0, |it| *it.1);
        // The next poll may be further away than this one was.
        let is_polled_unseen = poll.is_none() && delay > BRIEF;
        let delay = if is_polled_unseen { delay.max(self.unseen_period) } else { delay };
        Some(Background {
            quiet: pause.max(delay + BRIEF),
            pause,
            poll: poll.map(|it| it.0.clone()),
        })
    }
}

//! The schedules on which a pair can run, and the result of one trial.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::Request;
use splitbrain_stack_model::ids::{CallId, ConnectionId, ProgramId};
use splitbrain_stack_model::recipe::pair::{Pair, PairKind, Suspect};

use super::effects::Effect;
use super::facts::Fact;
use super::gaps::Gaps;
use super::outline::Outline;
use super::points::{self, Cut, Point, Stage};
use crate::check::race::{Harm, RACE_ERROR};
use crate::record::Record;
use crate::record::footprint::Footprint;

pub const A: usize = 0;
pub const B: usize = 1;

/// A request that a trial has sent.
#[derive(Clone)]
pub(crate) struct Sent {
    pub(crate) connection: ConnectionId,
    /// Is the same for the users who share a session.
    pub(crate) user: u64,
    /// A webhook has none.
    pub(crate) request: Option<Request>,
    pub(crate) values: BTreeMap<String, Value>,
    pub(crate) captured: BTreeMap<String, Value>,
    pub(crate) is_rejected: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Schedule {
    /// This side, and then the other.
    Serial(usize),
    /// The same with over a second in between, since signed values embed the time.
    Spaced(usize),
    /// Only these sides, for comparison with a trial that rejected the others.
    Only([bool; 2]),
    /// A, and only then does B load its page.
    InTurn,
    /// A, with the workers held back until it has responded.
    WorkersWait,
    /// This side is held while the other runs.
    Held(usize, Point),
    /// This side is held for just as long, but the other one waits its turn.
    Slow(usize, Point),
    Together,
    /// Two instances run each tick of a timer. This one is held at the point, or finishes first.
    Ticks(usize, Option<Point>),
    Lagging,
    /// A and all later steps. A is repeated before the step with this offset, or at the end.
    Redelivered(Option<usize>),
    /// One of the calls of A fails. A is retried if it gets an error.
    Fail(Box<Cut>),
}

#[derive(Clone, Default)]
pub struct Reply {
    pub call: Option<CallId>,
    /// 0 if there was no response.
    pub status: u16,
    /// What tells a success from a failure if the status doesn't, such as a redirect's target.
    pub shape: String,
    pub content: Option<Fact>,
    /// Whether the request's `expect` allows the status.
    pub is_allowed: bool,
    /// Whether its body is HTML.
    pub is_page: bool,
}

#[derive(Clone, Default)]
pub struct Trial {
    /// The last response to each side.
    pub(crate) replies: [Option<Reply>; 2],
    /// The responses to the later reads, by step and user.
    pub reads: BTreeMap<(usize, usize), Reply>,
    pub facts: Vec<Fact>,
    /// The requests of both sides, including retries.
    pub requests: Vec<(CallId, usize)>,
    /// The calls that services made for them, each with its side unless it is background work.
    pub calls: Vec<(CallId, Option<usize>)>,
    /// The side and call that were held or cut, and when.
    pub(crate) held: Option<(usize, CallId, Range<u64>)>,
    pub(crate) cut: Option<Cut>,
    /// Whether the service went on to write something in the attempt that the fault has hit.
    pub(crate) has_reacted: bool,
    /// The words in the services' writes, or in those after the fault if there is one.
    pub(crate) written_words: BTreeSet<String>,
    /// What each call to a stub does, by its name.
    pub(crate) effects: BTreeMap<String, Effect>,
    /// Whether the services were too busy to wait for its background work.
    pub(crate) is_cut_short: bool,
    /// In a confirmation, all that its users have sent, and how much of it came before the pair.
    pub(crate) sent: Vec<Sent>,
    pub(crate) lead_up: usize,
    pub entries: Range<usize>,
    /// Its position among all trials of the run.
    pub number: u64,
    /// Whether it started from rewound data, instead of from new users.
    pub(crate) is_rewound: bool,
}

/// A suspect, as the trials have seen it.
#[derive(Clone)]
pub struct Sighting {
    pub suspect: Suspect,
    pub id: &'static str,
    /// The fingerprint of its difference, unless a check has noticed something too.
    pub difference: Option<u64>,
    /// The tables or the statement that it is about.
    pub subjects: BTreeSet<String>,
    /// See [`Race::data`](crate::check::race::Race::data).
    pub data: BTreeSet<String>,
    /// If the file accepts it only as long as it damages certain data, that data.
    pub accepted_data: Option<Vec<String>>,
    pub harm: Harm,
    /// Whether it is still worth reporting if its requests also get an error.
    pub stands_alone: bool,
    /// Whether its trial started from rewound data, which the service may not have agreed with.
    pub is_rewound: bool,
}

/// What became of a pair, including its variants with other starts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum PairOutcome {
    Passed,
    /// The budget ran out before its last trial.
    Unfinished,
    /// It runs into the race with this finding ID, at this request.
    Race(String, String),
    /// It was cut short, or has found something that only another run can decide.
    Unknown,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PairResult {
    /// The names of the requests that its trials test.
    pub requests: BTreeSet<String>,
    pub outcome: PairOutcome,
}

/// What all the trials of a run came to.
#[derive(Clone, Default)]
pub struct Trials {
    pub pairs: u64,
    /// The trials other than the references.
    pub schedules: u64,
    pub bursts: u64,
    pub has_skipped_bursts: bool,
    /// The dates and zones around which daily jobs were watched, and the stubs that got calls.
    pub days: BTreeSet<String>,
    pub called_stubs: BTreeSet<ProgramId>,
    /// Whether any trial had rows, calls to stubs or later reads to compare.
    pub has_compared_data: bool,
    pub gaps: Gaps,
    pub suspects: Vec<Sighting>,
    /// The result of each pair, by its fingerprint.
    pub results: BTreeMap<u64, PairResult>,
    /// The fingerprints of the pairs that were skipped because their results are known.
    pub reused: BTreeSet<u64>,
    /// How many pairs were left unfinished, and whether suspects or time were the reason.
    pub unfinished: u64,
    pub has_many_suspects: bool,
    pub is_out_of_time: bool,
    /// The writes with a double click, and whether a trial other than a reference has sent each.
    pub tried: BTreeMap<String, bool>,
    /// Whether each service has ever worked on one request while another was held.
    pub overlapped: BTreeMap<ProgramId, bool>,
    /// The names of the requests that succeeded for a new user, once all have been tried.
    pub repeated: Option<BTreeSet<String>>,
    /// For a single pair, see [`Suspect::serial`].
    pub serial: BTreeMap<String, usize>,
    /// For a single pair, the number of the trial that the report shows.
    pub reported: Option<u64>,
    /// The suspects that Ctrl-C kept from being confirmed.
    pub unconfirmed: Vec<String>,
    /// What ordinary use writes, if the run was about that.
    pub outline: Outline,
    pub notes: BTreeSet<String>,
    pub not_tested: BTreeSet<String>,
    /// The writes that no trial could compare. They make the test inconclusive.
    pub uncompared: BTreeSet<String>,
    /// Why the trials broke off.
    pub broke_off: BTreeSet<String>,
    /// Whether there are pairs, but all of them belong to other shards.
    pub is_empty_part: bool,
    /// Whether any pair was started, even if its references failed.
    pub has_started: bool,
    /// Whether the trials broke off, or could not repeat any of the writes.
    pub is_inconclusive: bool,
    /// Whether a time limit or Ctrl-C stopped them, and whether it was Ctrl-C.
    pub is_cancelled: bool,
    pub is_interrupted: bool,
}

impl Sighting {
    pub(crate) fn outcome(&self) -> PairOutcome {
        PairOutcome::Race(self.id.into(), self.suspect.requests[A].clone())
    }

    /// Whether an earlier suspect is the same bug. Many pairs run into each one.
    pub fn repeats(&self, earlier: &Self) -> bool {
        let is_same_request = self.suspect.requests.contains(&earlier.suspect.requests[A]);
        let is_same_data = !self.subjects.is_disjoint(&earlier.subjects);
        let is_beyond_entry =
            earlier.accepted_data.is_some() && self.accepted_data != earlier.accepted_data;
        self.difference.is_some() && is_same_request && is_same_data && !is_beyond_entry
    }

    /// Whether this pair's requests are known to get an error, so that it needs no further trials.
    pub(crate) fn settles(&self, pair: &Pair) -> bool {
        let is_about_request = !matches!(pair.kind, PairKind::Days(_));
        let is_open_error = self.id == RACE_ERROR && self.accepted_data.is_none();
        is_open_error && self.suspect.pair.steps == pair.steps && is_about_request
    }

    /// Whether it adds nothing to a suspect from an earlier shard.
    pub fn is_covered_by(&self, earlier: &Self) -> bool {
        let is_settled = earlier.settles(&self.suspect.pair) && !self.stands_alone;
        is_settled || self.repeats(earlier)
    }
}

impl Trials {
    pub fn break_off(&mut self, why: &str) {
        self.is_inconclusive = true;
        self.broke_off.insert(why.into());
    }

    pub fn note_uncompared(&mut self, what: String) {
        self.is_inconclusive = true;
        self.not_tested.insert(what.clone());
        self.uncompared.insert(what);
    }

    /// Whether any pair was tried, in this test or in one whose results are reused.
    pub fn has_pairs(&self) -> bool {
        self.pairs > 0 || !self.reused.is_empty()
    }

    /// Makes a later test repeat the pairs that have run into this suspect.
    pub fn forget_outcome(&mut self, sighting: &Sighting) {
        let outcome = sighting.outcome();
        for result in self.results.values_mut().filter(|result| result.outcome == outcome) {
            result.outcome = PairOutcome::Unknown;
        }
    }

    /// Adds the results of the next shard.
    pub fn merge(&mut self, shard: Self) {
        self.pairs += shard.pairs;
        self.schedules += shard.schedules;
        self.unfinished += shard.unfinished;
        self.bursts += shard.bursts;
        self.has_skipped_bursts |= shard.has_skipped_bursts;
        self.days.extend(shard.days);
        self.called_stubs.extend(shard.called_stubs);
        self.has_compared_data |= shard.has_compared_data;
        self.gaps.merge(shard.gaps);
        let mut suspects = shard.suspects;
        suspects.retain(|new| !self.suspects.iter().any(|earlier| new.is_covered_by(earlier)));
        self.suspects.extend(suspects);
        self.results.extend(shard.results);
        self.reused.extend(shard.reused);
        for (request, was_tried) in shard.tried {
            *self.tried.entry(request).or_default() |= was_tried;
        }
        for (service, has_overlapped) in shard.overlapped {
            *self.overlapped.entry(service).or_default() |= has_overlapped;
        }
        self.repeated = self.repeated.take().or(shard.repeated);
        self.notes.extend(shard.notes);
        self.not_tested.extend(shard.not_tested);
        self.uncompared.extend(shard.uncompared);
        self.broke_off.extend(shard.broke_off);
        self.has_many_suspects |= shard.has_many_suspects;
        self.is_out_of_time |= shard.is_out_of_time;
        self.is_empty_part |= shard.is_empty_part;
        self.has_started |= shard.has_started;
        self.is_inconclusive |= shard.is_inconclusive;
        self.is_cancelled |= shard.is_cancelled;
        self.is_interrupted |= shard.is_interrupted;
    }
}

impl Reply {
    pub fn is_success(&self) -> bool {
        (200..400).contains(&self.status)
    }

    /// A 503 is deliberate.
    pub const fn is_error(&self) -> bool {
        self.status == 0 || self.status >= 500 && self.status != 503
    }
}

impl Trial {
    pub fn has_succeeded(&self, side: usize) -> bool {
        self.replies[side].as_ref().is_some_and(Reply::is_success)
    }

    /// Whether the last attempt has clearly succeeded. A page or a redirect may show an error.
    pub(crate) fn is_acknowledged(&self) -> bool {
        let last = self.replies.iter().flatten().next_back();
        last.is_some_and(|reply| (200..300).contains(&reply.status) && !reply.is_page)
    }

    pub(crate) fn has_background_fault(&self) -> bool {
        self.cut.as_ref().is_some_and(|cut| cut.stage == Stage::Background)
    }

    pub(crate) fn is_throttled(&self) -> bool {
        self.statuses().contains(&429)
    }

    pub fn statuses(&self) -> Vec<u16> {
        self.replies.iter().flatten().chain(self.reads.values()).map(|it| it.status).collect()
    }

    pub(crate) fn calls_of(&self, side: Option<usize>) -> Vec<CallId> {
        self.calls.iter().filter(|it| it.1 == side).map(|it| it.0).collect()
    }

    /// The side that made a call. The record's guess is needed only if both could have.
    pub(crate) fn side_of(&self, record: &Record, id: CallId) -> Option<usize> {
        let (call, root) = (&record.calls[id], record.root(id));
        let is_held = |side| {
            self.held
                .as_ref()
                .is_some_and(|it| it.0 == side && it.1 < id && it.2.contains(&call.sent))
        };
        let active = Vec::from_iter(self.requests.iter().filter(|&&(request, side)| {
            let it = &record.calls[request];
            (it.to == call.from || request == root)
                && (it.sent..=it.ended.unwrap_or(u64::MAX)).contains(&call.sent)
                && !is_held(side)
        }));
        let previous =
            || self.calls.iter().rfind(|it| record.calls[it.0].connection == call.connection);
        match active[..] {
            [] => None,
            [only] => Some(only.1),
            _ => active.iter().find(|it| it.0 == root).map(|it| it.1).or_else(|| previous()?.1),
        }
    }

    /// The calls of the side that went first, including its background work.
    fn first_calls(&self) -> Vec<CallId> {
        let second = self.requests.get(1).map(|it| it.0);
        self.calls
            .iter()
            .map(|it| it.0)
            .filter(|it| second.is_none_or(|second| *it < second))
            .collect()
    }
}

impl Schedule {
    pub(crate) const ONCE: Self = Self::Only([true, false]);

    /// The schedules whose results are correct by definition.
    pub(crate) fn references(kind: &PairKind) -> Vec<Self> {
        match kind {
            PairKind::Timers => vec![Self::Ticks(A, None), Self::Ticks(B, None)],
            PairKind::Background => vec![Self::WorkersWait],
            PairKind::Callback | PairKind::Lag => vec![Self::Serial(A)],
            PairKind::Redelivery => vec![Self::Redelivered(None)],
            PairKind::Retry => vec![Self::ONCE, Self::Serial(A)],
            PairKind::Reload => vec![Self::ONCE],
            PairKind::StalePage(_) => vec![Self::InTurn],
            // If the service rejects a made-up request, one trial is enough to find out.
            kind if kind.is_guess() => vec![Self::Serial(B), Self::Serial(A)],
            _ => vec![Self::Serial(A), Self::Serial(B)],
        }
    }

    /// The schedules to compare with the references, starting with the most promising.
    pub(crate) fn candidates(
        record: &Record,
        pair: &Pair,
        references: &[(Self, Trial)],
    ) -> Vec<Self> {
        let own = references.last().map(|it| it.1.calls_of(Some(A))).unwrap_or_default();
        let everywhere = || points::holds(record, &own, None).into_iter();
        match pair.kind {
            PairKind::Timers => Self::ticks(record, references),
            PairKind::Background | PairKind::Callback => {
                everywhere().map(|it| Self::Held(A, it)).collect()
            }
            PairKind::Reload | PairKind::StalePage(_) => vec![Self::Serial(A)],
            PairKind::Lag => vec![Self::Lagging],
            PairKind::Redelivery => [1, usize::MAX].map(Some).map(Self::Redelivered).into(),
            _ => Self::overlaps(record, pair, references),
        }
    }

    /// B is only held too if it picks up the work with other code than A.
    fn ticks(record: &Record, references: &[(Self, Trial)]) -> Vec<Self> {
        let (mut all, mut held_program) = (Vec::new(), None);

        for side in [A, B] {
            let reference = references.iter().rfind(|(it, _)| *it == Self::Ticks(side, None));
            let Some((_, trial)) = reference else { continue };
            let own = trial.calls_of(Some(side));
            let Some(first) = own.first() else { continue };

            let program = Some(record.calls[*first].kind.from);
            let is_next_stage = trial.calls_of(Some(A)).first().is_some_and(|call| call < first);
            if program == held_program || is_next_stage {
                continue;
            }
            held_program = program;

            let points = points::holds(record, &own, None).into_iter().filter(|it| it.skip == 0);
            all.extend(points.map(|point| Self::Ticks(side, Some(point))));
        }
        all
    }

    fn overlaps(record: &Record, pair: &Pair, references: &[(Self, Trial)]) -> Vec<Self> {
        let mut ranked = vec![(1, Self::Together)];
        for side in if pair.steps[A] == pair.steps[B] { A..B } else { A..B + 1 } {
            let Some((_, first)) = references.iter().rfind(|it| it.0 == Self::Serial(side)) else {
                continue;
            };
            let calls = references.iter().flat_map(|it| &it.1.calls);
            let other = calls.filter(|it| it.1 != Some(side) || pair.steps[A] == pair.steps[B]);
            let other = Footprint::of(other.map(|it| &record.calls[it.0]));
            let holds = points::holds(record, &first.first_calls(), Some(&other));
            ranked.extend(holds.into_iter().map(|it| Self::Held(side, it)).enumerate());
        }
        // A hold is easier to read and to repeat, so the best two come before a simultaneous start.
        ranked.shared_sort_by_key(|(rank, it)| (*rank, *it == Self::Together));
        ranked.into_iter().map(|it| it.1).collect()
    }
}

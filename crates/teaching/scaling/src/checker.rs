//! Checks what the users saw, and what the databases kept. It knows nothing about the design.
//!
//! Requests may fail or be slow just after a crash, but a wrong response is never excused. A write
//! that a failover has lost counts as lost, and not once more for each reader who misses it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::request::{Error, Request};
use crate::scenario::{DURATION, FRESHNESS_TARGET, Kind, MS, READ_TARGET};

/// The resolution of the charts.
pub(crate) const INTERVAL: u64 = 200 * MS;
const SAMPLE_SIZE: usize = 600;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Analysis {
    /// The spans of time that the goals are about.
    pub(crate) phases: Vec<Period>,
    pub(crate) intervals: Vec<Period>,
    /// A user sees their own write.
    pub(crate) own_writes: Rule,
    /// Other users see a write in time.
    pub(crate) freshness: Rule,
    /// Each sale is for a different ticket.
    pub(crate) sales: Rule,
    /// A confirmed write is still there at the end.
    pub(crate) durability: Rule,
    /// A write is saved at most once.
    pub(crate) single_writes: Rule,
    pub(crate) sample: Vec<(Request, Outcome)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Outcome {
    Ok,
    Slow,
    Failed,
    Wrong,
}

/// The pages that ordinary users asked for in a span of time. A photo only counts if it is missing,
/// because anything else that holds up photos holds up pages too.
#[derive(Serialize, Deserialize)]
pub(crate) struct Period {
    pub(crate) span: Range<u64>,
    pub(crate) total: u64,
    pub(crate) slow: u64,
    pub(crate) failed: u64,
    pub(crate) wrong: u64,
    pub(crate) retries: u64,
    /// Of the reads that got a response.
    pub(crate) p99: u64,
    /// An early request that failed or was slow. Later ones often suffer from the retries instead.
    pub(crate) example: Option<(Request, Outcome)>,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Rule {
    pub(crate) checked: u64,
    pub(crate) broken: u64,
    /// The first request that broke it.
    pub(crate) example: Option<Request>,
}

/// What the checker needs to know to judge a response.
struct Evidence<'a> {
    phases: &'a [Range<u64>],
    /// How often each request's write is in the databases at the end.
    saved: &'a BTreeMap<u64, usize>,
    /// The confirmed writes that are still there, by key.
    writes: BTreeMap<u64, Vec<&'a Request>>,
    sold: BTreeSet<u64>,
}

impl Rule {
    fn check(&mut self, request: &Request, holds: bool) -> bool {
        self.checked += 1;
        if !holds {
            self.broken += 1;
            self.example.get_or_insert_with(|| request.clone());
        }
        holds
    }
}

impl Period {
    fn new(span: Range<u64>, all: &[(&Request, Outcome)]) -> Self {
        let position = |time| all.partition_point(|(request, _)| request.sent < time);
        let in_span = all[position(span.start)..position(span.end)].iter().copied();
        let requests = Vec::from_iter(in_span.filter(|(request, _)| match request.kind {
            Kind::Delivery => false,
            Kind::Photo => request.first_error() == Some(Error::MissingPhoto),
            _ => true,
        }));
        let count = |wanted| requests.iter().filter(|(_, outcome)| *outcome == wanted).count();
        let reads = requests
            .iter()
            .filter(|(request, _)| request.error.is_none() && request.kind.target() == READ_TARGET);
        let mut latencies = Vec::from_iter(reads.map(|(request, _)| request.latency()));
        latencies.sort_unstable();
        Self {
            span,
            total: requests.len() as u64,
            slow: count(Outcome::Slow) as u64,
            failed: count(Outcome::Failed) as u64,
            wrong: count(Outcome::Wrong) as u64,
            retries: requests.iter().map(|(request, _)| u64::from(request.retries)).sum(),
            p99: latencies.get(latencies.len() * 99 / 100).copied().unwrap_or(0),
            example: example(&requests),
        }
    }

    pub(crate) const fn on_time(&self) -> u64 {
        self.total - self.slow - self.failed
    }

    pub(crate) const fn is_healthy(&self) -> bool {
        self.total > 0
            && self.failed == 0
            && self.slow * 100 <= self.total
            && self.p99 <= READ_TARGET
    }
}

fn example(requests: &[(&Request, Outcome)]) -> Option<(Request, Outcome)> {
    let unhappy = requests.iter().filter(|(request, outcome)| {
        matches!(outcome, Outcome::Slow | Outcome::Failed) && !request.path().is_empty()
    });
    let unhappy = Vec::from_iter(unhappy);
    // The first few may just have been unlucky.
    let rest = &unhappy[unhappy.len() / 20..];
    let failed = rest.iter().find(|(_, outcome)| *outcome == Outcome::Failed);

    // The retries of rejected requests can fill a queue, but a full queue causes no rejections.
    let is_rejected =
        |request: &Request| request.first_error().is_some_and(|it| !it.is_from_waiting());
    let rejected =
        rest.iter().find(|(request, outcome)| *outcome == Outcome::Failed && is_rejected(request));

    let (request, outcome) = rejected.or(failed).or_else(|| rest.first())?;
    Some(((*request).clone(), *outcome))
}

/// `saved` says how often each request's write is in the databases at the end.
pub(crate) fn analyze(
    mut requests: Vec<&Request>,
    saved: &BTreeMap<u64, usize>,
    phases: &[Range<u64>],
) -> Analysis {
    requests.retain(|request| !request.is_hot);
    requests.sort_by_key(|request| request.sent);
    let mut evidence = Evidence { phases, saved, writes: BTreeMap::new(), sold: BTreeSet::new() };
    for write in requests.iter().filter(|request| request.kind.is_write()) {
        if write.is_confirmed() && saved.contains_key(&write.id) {
            evidence.writes.entry(write.key).or_default().push(write);
        }
    }
    let mut analysis = Analysis::default();
    let all = Vec::from_iter(requests.into_iter().map(|request| {
        let is_correct = analysis.check(request, &mut evidence);
        let outcome = match request.error {
            Some(_) => Outcome::Failed,
            None if request.latency() > request.kind.target() => Outcome::Slow,
            None if !is_correct => Outcome::Wrong,
            None => Outcome::Ok,
        };
        (request, outcome)
    }));
    let interval = |number| {
        let span = number * INTERVAL..(number + 1) * INTERVAL;
        Period { example: None, ..Period::new(span, &all) }
    };
    analysis.intervals = (0..DURATION / INTERVAL).map(interval).collect();
    analysis.phases = phases.iter().map(|span| Period::new(span.clone(), &all)).collect();
    analysis.sample = sample(&all);
    analysis
}

fn sample(all: &[(&Request, Outcome)]) -> Vec<(Request, Outcome)> {
    // A fixed step could fall in time with the traffic mix, and always pick the same kind.
    let chunks = all.chunks(all.len().div_ceil(SAMPLE_SIZE).max(1)).enumerate();
    let picked = chunks.map(|(number, chunk)| chunk[number % chunk.len()]);
    let traced = picked.filter(|(request, _)| !request.path().is_empty());
    let mut sample = Vec::from_iter(traced.map(|(request, outcome)| (request.clone(), outcome)));
    sample.sort_by_key(|(request, _)| request.start);
    sample
}

impl Analysis {
    /// Adds up one of the counts over the whole run.
    pub(crate) fn sum(&self, count: fn(&Period) -> u64) -> u64 {
        self.intervals.iter().map(count).sum()
    }

    /// Applies the rules to a request, and returns whether its result was correct.
    fn check(&mut self, request: &Request, evidence: &mut Evidence<'_>) -> bool {
        let is_current = request.version >= request.expected;
        let is_saved = evidence.saved.contains_key(&request.id);
        match request.kind {
            Kind::Post | Kind::Purchase => self.check_write(request, evidence),
            Kind::Delivery if is_saved => {
                let is_due = evidence.phases.iter().any(|phase| phase.contains(&request.sent));
                let is_on_time = request.error.is_none() && request.latency() <= FRESHNESS_TARGET;
                !is_due || self.freshness.check(request, is_on_time && is_current)
            }
            _ if request.error.is_some() => true,
            Kind::Reload if is_saved => self.own_writes.check(request, is_current),
            Kind::Profile | Kind::Poll => {
                let earlier = evidence.writes.get(&request.key).into_iter().flatten();
                let due = earlier.filter(|write| write.end + FRESHNESS_TARGET <= request.start);
                let newest = due.map(|write| write.version).max();
                newest.is_none_or(|newest| self.freshness.check(request, request.version >= newest))
            }
            _ => true,
        }
    }

    fn check_write(&mut self, write: &Request, evidence: &mut Evidence<'_>) -> bool {
        let copies = evidence.saved.get(&write.id).copied().unwrap_or(0);
        let is_single = copies == 0 || self.single_writes.check(write, copies == 1);
        if !write.is_confirmed() {
            return is_single;
        }
        let is_kept = self.durability.check(write, copies > 0);
        let is_unique =
            write.ticket.is_none_or(|ticket| self.sales.check(write, evidence.sold.insert(ticket)));
        is_single && is_kept && is_unique
    }
}

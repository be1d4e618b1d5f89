//! Finds what the services do every day, and the days on which they do it twice or not at all.
//!
//! The intervals decide, so a job that is scheduled in UTC passes as well as one in local time.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::DataEffect;
use splitbrain_stack_model::time::SECOND;

use super::effects::is_side_effect;
use crate::record::footprint::target;
use crate::record::{Call, Record};

pub(crate) const HOUR: u64 = 3_600 * SECOND;
/// Calls that are this close together belong to one run of a job.
const SAME_RUN: u64 = HOUR / 6;
const ONE_DAY: std::ops::RangeInclusive<u64> = 22 * HOUR..=26 * HOUR;
const DOUBLED_WITHIN: u64 = 3 * HOUR;
const SKIPPED_AFTER: u64 = 36 * HOUR;
/// How far from a clock change its effects can be.
const NEAR: u64 = 26 * HOUR;

/// One kind of write that happens about once a day.
pub(crate) struct Job {
    /// The name of its calls, and for an email also its subject without numbers.
    pub(crate) key: (String, String),
    pub(crate) is_side_effect: bool,
    pub(crate) runs: Vec<JobRun>,
}

pub(crate) struct JobRun {
    pub(crate) start: u64,
    pub(crate) calls: Vec<CallId>,
}

/// Each holds the position of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Anomaly {
    /// Several instances made the same call.
    OnEachInstance(usize),
    /// It made its calls several times, or came soon after the previous run.
    Doubled(usize),
    /// The run after it is missing.
    Skipped(usize),
}

/// The daily jobs among the calls from a position on. A job's own bookkeeping may repeat without
/// harm, so each job is represented by its most visible writes.
pub(crate) fn jobs(system: &System, record: &Record, first: usize) -> Vec<Job> {
    let mut all = BTreeMap::<_, Vec<JobRun>>::new();
    for (id, call) in record.calls.iter_enumerated().skip(first) {
        let Some(rank) = visibility(system, record, id) else { continue };
        let subject = call.text.split_once(" \"").filter(|_| call.is_mail());
        let subject = subject.map_or("", |(_, subject)| subject).replace(char::is_numeric, "");
        let runs = all.entry((rank, call.kind.signature.to_string(), subject)).or_default();
        let previous = |run: &JobRun| run.calls.last().map_or(0, |id| record.calls[*id].sent);
        match runs.last_mut().filter(|run| call.sent < previous(run) + SAME_RUN) {
            Some(run) => run.calls.push(id),
            None => runs.push(JobRun { start: call.sent, calls: vec![id] }),
        }
    }

    let mut jobs = Vec::<(u8, Job)>::new();
    let series = all.into_iter().flat_map(|(key, runs)| {
        by_time_of_day(runs).into_iter().map(move |runs| (key.clone(), runs))
    });
    for ((rank, name, subject), runs) in series {
        let is_daily =
            runs.windows(2).any(|pair| ONE_DAY.contains(&(pair[1].start - pair[0].start)));
        let is_covered = jobs.iter().any(|(other_rank, job)| {
            let mut others = job.runs.iter();
            *other_rank < rank && others.any(|run| run.start.abs_diff(runs[0].start) < SAME_RUN)
        });
        if is_daily && !is_covered {
            jobs.push((rank, Job { key: (name, subject), is_side_effect: rank == 0, runs }));
        }
    }
    jobs.into_iter().map(|(_, job)| job).collect()
}

/// Separates the runs of jobs that make the same kind of call at different times of the day.
fn by_time_of_day(runs: Vec<JobRun>) -> Vec<Vec<JobRun>> {
    let mut groups = Vec::<Vec<JobRun>>::new();
    for run in runs {
        let is_close = |other: &JobRun| are_at_similar_times(other.start, run.start);
        let close = groups.extract_if(.., |group| group.iter().any(is_close));
        let mut merged = Vec::from_iter(close.flatten());
        merged.push(run);
        merged.shared_sort_by_key(|run| run.start);
        groups.push(merged);
    }
    groups
}

fn are_at_similar_times(one: u64, other: u64) -> bool {
    let distance = one.abs_diff(other) % (24 * HOUR);
    distance.min(24 * HOUR - distance) < DOUBLED_WITHIN
}

/// 0 for a side effect, 1 for a new row, and 2 for any other change.
fn visibility(system: &System, record: &Record, id: CallId) -> Option<u8> {
    let call = &record.calls[id];
    let has_changed = call.effect() == DataEffect::Changed && !record.replayed.contains(&id);
    if !has_changed || call.is_commit() || !system.program(call.from).is_service() {
        return None;
    }
    if is_side_effect(system, call) {
        return Some(0);
    }
    let is_ignored = system.races.ignores(target(call));
    let is_row = system.program(call.to).dialect().is_some() && !call.kind.signature.is_http();
    match call.kind.signature.verb.as_str() {
        _ if is_ignored || !is_row => None,
        "INSERT" => Some(1),
        "DELETE" => None,
        _ => Some(2),
    }
}

impl Job {
    /// Whether both are parts of the same scheduled work.
    pub(crate) fn runs_with(&self, other: &Self) -> bool {
        other.runs.iter().any(|run| run.start.abs_diff(self.runs[0].start) < SAME_RUN)
    }

    /// When the extra run happened, or the missing one was due.
    pub(crate) fn time_of(&self, anomaly: Anomaly) -> u64 {
        match anomaly {
            Anomaly::OnEachInstance(run) | Anomaly::Doubled(run) => self.runs[run].start,
            Anomaly::Skipped(previous) => self.runs[previous].start + 24 * HOUR,
        }
    }

    /// Whether this is a job that was also seen in another week. Each comes with the time of its
    /// clock change.
    pub(crate) fn is_same(&self, change: u64, other: &Self, other_change: u64) -> bool {
        let own_start = self.runs[0].start + other_change;
        self.key == other.key && are_at_similar_times(own_start, other.runs[0].start + change)
    }

    /// `change` is when the clocks changed, and `end` when the observation did.
    pub(crate) fn anomaly(&self, record: &Record, change: u64, end: u64) -> Option<Anomaly> {
        let counts = self.own_calls(record);
        let fewest = counts.iter().copied().filter(|count| *count > 0).min()?;
        let busy = counts.iter().filter(|count| **count > fewest).count();
        for (position, run) in self.runs.iter().enumerate() {
            let next = self.runs.get(position + 1).map(|next| next.start);
            let is_near = run.start.abs_diff(change) < NEAR;
            let follows_closely = position > 0
                && run.start - self.runs[position - 1].start < DOUBLED_WITHIN
                && counts[position - 1].min(counts[position]) > 0;
            let is_repeated = busy == 1 && counts[position] >= 2 * fewest;
            let is_missed = (run.start + 24 * HOUR).abs_diff(change) < NEAR
                && next.unwrap_or(end) - run.start > SKIPPED_AFTER;
            if self.is_side_effect && has_twins(record, run) {
                return Some(Anomaly::OnEachInstance(position));
            } else if is_near && (follows_closely || is_repeated) {
                return Some(Anomaly::Doubled(position));
            } else if is_missed {
                return Some(Anomaly::Skipped(position));
            }
        }
        None
    }

    /// How many calls each run has. If the job says much the same every day, a call that says
    /// something else belongs to another job, such as a monthly one.
    fn own_calls(&self, record: &Record) -> Vec<usize> {
        let wording = |id: &CallId| record.calls[*id].text.replace(char::is_numeric, "");
        let mut runs_with = BTreeMap::<String, usize>::new();
        for run in &self.runs {
            for text in BTreeSet::from_iter(run.calls.iter().map(wording)) {
                *runs_with.entry(text).or_default() += 1;
            }
        }
        let has_usual_wording = runs_with.values().any(|runs| 2 * runs > self.runs.len());
        let is_own = |id: &&CallId| !has_usual_wording || runs_with[&wording(id)] > 1;
        self.runs.iter().map(|run| run.calls.iter().filter(is_own).count()).collect()
    }
}

/// Whether two hosts made the same call.
fn has_twins(record: &Record, run: &JobRun) -> bool {
    let calls = || run.calls.iter().map(|id| &record.calls[*id]);
    let texts = BTreeSet::from_iter(calls().map(|call: &Call| &call.text));
    let senders = BTreeSet::from_iter(calls().map(|call| (&call.text, call.from)));
    senders.len() > texts.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{record, system};

    /// The clocks change at hour 72, and the observation ends at hour 120.
    fn anomalies(series: &[(&str, &[u64])]) -> Vec<Option<Anomaly>> {
        let system = system("");
        let lines = series.iter().map(|(call, hours)| {
            let times = hours.iter().map(|hour| format!("@{} ok", hour * 3_600_000));
            format!("app db {call}: {}", Vec::from_iter(times).join(" "))
        });
        let record = record(&system, 0, &Vec::from_iter(lines).join(";"));
        let jobs = jobs(&system, &record, 0).into_iter();
        jobs.map(|job| job.anomaly(&record, 72 * HOUR, 120 * HOUR)).collect()
    }

    #[test]
    fn a_day_may_be_an_hour_longer_or_shorter() {
        for (hours, expected) in [
            (&[9, 33, 57, 81, 105][..], None),
            (&[9, 33, 57, 80, 104], None),
            (&[9, 33, 57, 82, 106], None),
            (&[9, 33, 57, 81, 82, 106], Some(Anomaly::Doubled(4))),
            (&[9, 33, 57, 81, 81, 105], Some(Anomaly::Doubled(3))),
            (&[9, 33, 57, 104], Some(Anomaly::Skipped(2))),
            (&[9, 33, 57], Some(Anomaly::Skipped(2))),
        ] {
            assert_eq!(anomalies(&[("INSERT reports", hours)]), [expected], "{hours:?}");
        }
    }

    #[test]
    fn a_job_at_another_time_of_day_does_not_hide_one_that_is_skipped() {
        let both = ("INSERT reports", &[2, 14, 26, 38, 50, 62, 86, 97, 109][..]);
        assert_eq!(anomalies(&[both]), [Some(Anomaly::Skipped(2)), None]);
    }

    #[test]
    fn hourly_jobs_and_bookkeeping_are_not_judged() {
        assert_eq!(anomalies(&[("INSERT ticks", &Vec::from_iter(0..120))]), []);
        let reports = ("INSERT reports", &[9, 33, 57, 81, 106][..]);
        assert_eq!(anomalies(&[reports, ("UPDATE jobs", &[9, 33, 57, 81, 82, 106])]), [None]);
    }
}

//! Writes `calls.json`, from which the viewer draws a run's requests.
//!
//! The file includes the source lines that it refers to, so the viewer never has to open a path
//! that a run names. Its field names are documented in docs/internals/formats/runs.md.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Value, json};
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::CallClass;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::record::{EntryKind, Frame, Record, RowChange, TrialEvent};

use super::check_output::CheckOutput;
use super::cluster::ClusterReport;
use super::code::Code;
use super::operations;
use super::rows::{Formatter, Item, Row};
use super::telemetry::{Span, Spans, micros};
use super::verdict::Verdict;

pub(super) const FILE: &str = "calls.json";
const VERSION: u32 = 1;
/// How many lines are saved on each side of a frame's line.
const CONTEXT_LINES: u32 = 6;

#[derive(Serialize)]
pub(super) struct CallsFile<'a> {
    version: u32,
    finding: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<Value>,
    decisive: Option<usize>,
    calls: Vec<SavedCall<'a>>,
    events: Vec<Value>,
    logs: Vec<Value>,
    waiting: Vec<Value>,
    sources: BTreeMap<&'a str, BTreeMap<u32, String>>,
}

#[derive(Serialize)]
struct SavedCall<'a> {
    #[serde(flatten)]
    span: Span<'a>,
    step: Option<usize>,
    /// Its position in the run's log, which orders things that happen at the same time.
    order: usize,
    /// What the server sent, even if the caller never received it.
    reply: Option<Reply<'a>>,
    is_request: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_cluster_traffic: bool,
    in_report: bool,
    side: Option<char>,
    frames: &'a [Frame],
    source: Option<&'a Frame>,
    changes: &'a [RowChange],
    /// For a write in a transaction, the call that has the transaction's changes.
    commit: Option<usize>,
}

#[derive(Serialize)]
struct Reply<'a> {
    step: Option<usize>,
    order: usize,
    at_us: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    undelivered: Option<&'a str>,
}

impl<'a> CallsFile<'a> {
    /// `timeline` holds the rows that explain the failure.
    pub(super) fn new(
        verdict: &Verdict<'_>,
        formatter: &'a Formatter<'a>,
        timeline: &[Row],
    ) -> Self {
        let failure = formatter.result.failure.as_ref();
        let code = failure.map(|it| Code::new(formatter, it));
        let calls = calls(formatter, timeline);
        let waiters = formatter.result.record.waiting.iter().flat_map(|it| &it.frames);
        Self {
            version: VERSION,
            finding: failure.zip(code.as_ref()).map(|it| finding(verdict, formatter, it.0, it.1)),
            cluster: formatter.cluster.as_ref().map(ClusterReport::json),
            decisive: code.and_then(|it| it.call).map(|it| it.0),
            events: events(formatter, timeline),
            logs: logs(formatter),
            waiting: waiting(formatter),
            sources: sources(formatter, calls.iter().flat_map(|it| it.frames).chain(waiters)),
            calls,
        }
    }
}

fn finding(
    verdict: &Verdict<'_>,
    formatter: &Formatter<'_>,
    failure: &Failure,
    code: &Code<'_>,
) -> Value {
    let race = failure.race.as_ref().map(|race| {
        let pattern = race.pattern;
        json!({ "pattern": pattern.name, "fix": pattern.fix, "differences": race.differences })
    });
    json!({
        "id": failure.id(),
        "message": failure.finding.sentence,
        "is_warning": verdict.is_warning,
        "notes": failure.notes,
        "check": CheckOutput::new(formatter.system, &formatter.result.record, failure),
        "race": race,
        "operations": operations::json(formatter, failure),
        "waiting": code.json()["waiting"],
    })
}

fn calls<'a>(formatter: &Formatter<'a>, timeline: &[Row]) -> Vec<SavedCall<'a>> {
    let (system, record) = (formatter.system, &formatter.result.record);
    let (spans, steps) = (Spans::new(system, record), record.steps(system));
    let race = formatter.result.failure.as_ref().and_then(|it| it.race.as_ref());
    let commits = commits(record);
    let reported = set_of(timeline.iter().filter_map(|it| it.call));
    let hit = set_of((0..record.entries.len()).filter_map(|at| hit_call(formatter, at)));
    let saved = formatter.entries.iter().filter_map(|(&id, &[sent, arrived, responded])| {
        let (call, in_report) = (&record.calls[id], reported.contains(&id));
        let matters = (Span::matters(call) || !call.is_served())
            && system.role(record.calls[record.root(id)].from) != Role::Check;
        if !(matters || in_report || hit.contains(&id)) {
            return None;
        }
        let caller = system.program(call.from);
        let reply = responded.map(|order| Reply {
            step: steps.get(&order).copied(),
            order,
            at_us: micros(record, record.entries[order].at),
            undelivered: call.response.as_ref().filter(|_| !call.is_delivered).map(|it| &*it.text),
        });
        Some(SavedCall {
            span: spans.of(id),
            step: [arrived, sent].iter().flatten().find_map(|it| steps.get(it)).copied(),
            order: arrived.or(sent).or(responded)?,
            reply,
            is_request: caller.role == Role::Client || caller.builtin.is_some(),
            is_cluster_traffic: formatter.is_background(id) && !in_report && !hit.contains(&id),
            in_report,
            side: race.and_then(|it| ('A'..).nth(*it.sides.get(&id)?)),
            frames: &call.frames,
            source: formatter.sources.frame_of(id),
            changes: &call.changes,
            commit: commits.get(&id).map(|it| it.0),
        })
    });
    saved.collect()
}

/// The commit that followed each uncommitted write, unless a rollback may have come first.
fn commits(record: &Record) -> BTreeMap<CallId, CallId> {
    let (mut next, mut all) = (BTreeMap::new(), BTreeMap::new());
    for (id, call) in record.calls.iter_enumerated().rev() {
        match call.class {
            _ if !call.changes.is_empty() => _ = next.insert(call.connection, id),
            CallClass::UncommittedWrite if call.has_succeeded() => {
                all.extend(next.get(&call.connection).map(|it| (id, *it)));
            }
            CallClass::Read | CallClass::Housekeeping => {}
            _ => _ = next.remove(&call.connection),
        }
    }
    all
}

/// The call that the fault in this log entry hit.
fn hit_call(formatter: &Formatter<'_>, at: usize) -> Option<CallId> {
    let entries = &formatter.result.record.entries;
    match entries[at].kind {
        EntryKind::Fault { call, .. } => call,
        EntryKind::Trial(TrialEvent::Cut | TrialEvent::Crash) => {
            entries[..at].iter().rev().find_map(|entry| match entry.kind {
                EntryKind::RequestSent(call) if entry.host == entries[at].host => Some(call),
                _ => None,
            })
        }
        _ => None,
    }
}

/// Faults, restarts and deploy steps, and the outcomes of the operations that the report shows.
fn events(formatter: &Formatter<'_>, timeline: &[Row]) -> Vec<Value> {
    let (system, record) = (formatter.system, &formatter.result.record);
    let events = record.entries.iter().enumerate().filter_map(|(at, entry)| {
        let in_report = timeline.iter().any(|it| it.entry == at && !it.is_election());
        let is_event = match entry.kind {
            EntryKind::Log(..) => false,
            EntryKind::Completed(_) => in_report,
            ref kind => kind.call().is_none() && !formatter.repeats_fault(at),
        };
        let row = is_event.then(|| formatter.rows([Item::Entry(at)]))?.pop()?;
        let is_outcome = matches!(entry.kind, EntryKind::Completed(_));
        Some(json!({
            "step": row.step.filter(|_| !is_outcome),
            "order": at,
            "at_us": micros(record, entry.at),
            "host": system.name(entry.host),
            "text": if is_outcome { format!("{} ⇒ {}", row.text, row.response) } else { row.text },
            "is_fault": matches!(entry.kind, EntryKind::Fault { .. } | EntryKind::Trial(_)),
            "in_report": in_report,
            "call": hit_call(formatter, at).map(|it| it.0),
        }))
    });
    events.collect()
}

fn logs(formatter: &Formatter<'_>) -> Vec<Value> {
    let (system, record) = (formatter.system, &formatter.result.record);
    let entries = record.entries.iter().filter(|it| system.role(it.host) != Role::Check);
    let lines = entries.filter_map(|entry| {
        let EntryKind::Log(text, call) = &entry.kind else { return None };
        let (at_us, host) = (micros(record, entry.at), system.name(entry.host));
        Some(json!({ "at_us": at_us, "host": host, "text": text, "call": call.map(|it| it.0) }))
    });
    lines.collect()
}

fn waiting(formatter: &Formatter<'_>) -> Vec<Value> {
    let mut counts = BTreeMap::<_, u64>::new();
    for waiter in &formatter.result.record.waiting {
        let host = formatter.system.name(waiter.host);
        *counts.entry((host, waiter.is_request, &waiter.frames)).or_default() += 1;
    }
    let groups = counts.into_iter().map(|((host, is_request, frames), count)| {
        json!({ "host": host, "count": count, "is_request": is_request, "frames": frames })
    });
    groups.collect()
}

fn sources<'a>(
    formatter: &Formatter<'_>,
    frames: impl Iterator<Item = &'a Frame>,
) -> BTreeMap<&'a str, BTreeMap<u32, String>> {
    let mut files = BTreeMap::<&str, BTreeMap<_, _>>::new();
    for frame in frames {
        files.entry(&frame.file).or_default().insert((frame.path.as_os_str(), frame.line), frame);
    }
    // Two versions of a package share their file names, and a wrong line is worse than none.
    files.retain(|_, frames| set_of(frames.keys().map(|it| it.0)).len() == 1);
    let excerpt = |frame| formatter.sources.excerpt(frame, CONTEXT_LINES, CONTEXT_LINES);
    files
        .into_iter()
        .map(|(file, it)| (file, it.into_values().flat_map(excerpt).collect()))
        .collect()
}

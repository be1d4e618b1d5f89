//! Points a report at the user's code: the decisive call, a server's responses and panics, and the
//! lines at which a hang waits.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde_json::{Value, json};
use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::{Role, Rule};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::check::race::Pattern;
use splitbrain_stack_run::record::{EntryKind, Frame, PowerCut};
use splitbrain_term::text::{plural, shown, width};

use super::rows::{Formatter, Row, RowKind};
use super::server_lines::ServerLines;
use super::timeline::timeline;
use crate::report::source::{Sources, is_control};

/// The decisive call is among this many rows, which even the shortest timeline has.
pub(super) const KEY_ROWS: usize = 10;
const GROUPS_MAX: usize = 2;

pub(super) struct Code<'a> {
    formatter: &'a Formatter<'a>,
    rows: Vec<Row>,
    pub(super) call: Option<CallId>,
    server: ServerLines<'a>,
    waiting: Vec<Group<'a>>,
}

/// The requests, or the other tasks, that wait at the same line.
struct Group<'a> {
    count: u64,
    is_request: bool,
    frames: &'a [Frame],
}

impl<'a> Code<'a> {
    pub(super) fn new(formatter: &'a Formatter<'a>, failure: &Failure) -> Self {
        let rows = timeline(formatter, failure, KEY_ROWS);
        let call = decisive_call(formatter, failure, &rows);
        let callee = failure.calls.first().map(|it| formatter.result.record.calls[*it].to);
        let waiting = groups(formatter, failure.host.or(callee));
        let mut code =
            Self { formatter, rows, call, server: ServerLines::new(formatter, failure), waiting };

        // If a service's own call has had the wrong effect, its response only passes that on.
        let rule = failure.check.map(|id| &formatter.system.checks[id].rule);
        if call.is_some() && !code.is_clients_call() && !matches!(rule, Some(Rule::Model(_))) {
            code.server.forget_responses();
        }
        code
    }

    /// For a run that has no finding, but may have hung without any fault.
    pub(super) fn of_hang(formatter: &'a Formatter<'a>) -> Self {
        let mut calls = formatter.result.record.calls.iter();
        let stuck =
            calls.rfind(|it| it.is_client_request(formatter.system) && it.response.is_none());
        let waiting = groups(formatter, stuck.map(|it| it.to));
        Self { formatter, rows: Vec::new(), call: None, server: ServerLines::default(), waiting }
    }

    /// The one line to look at first.
    pub(super) fn frame(&self) -> Option<&'a Frame> {
        let places = self.server.places(self.formatter);
        let in_server = places.first().and_then(|(_, stack)| stack.first());
        let in_call = self.quoted_stack().first();
        in_server.or(in_call).or_else(|| self.waiting.first()?.frames.first())
    }

    fn is_clients_call(&self) -> bool {
        let (system, calls) = (self.formatter.system, &self.formatter.result.record.calls);
        self.call.is_some_and(|id| system.role(calls[id].from) == Role::Client)
    }

    /// A client's line is only worth quoting if the report has none of a server.
    fn quoted_stack(&self) -> &'a [Frame] {
        let has_server_line = !self.server.places(self.formatter).is_empty()
            || self.formatter.result.record.power_cuts.iter().any(PowerCut::has_source_lines);
        if has_server_line && self.is_clients_call() { &[] } else { self.stack() }
    }

    fn stack(&self) -> &'a [Frame] {
        self.call.map_or(&[], |it| self.formatter.sources.stack_of(it))
    }

    fn step(&self) -> Option<usize> {
        // A call that never arrives is followed by the step that stops it.
        let is_own = |it: &Row| it.call.is_some() && it.call == self.call && it.frame.is_some();
        let row = self.rows.iter().position(is_own)?;
        let fault = self.rows.get(row + 1).filter(|it| it.kind == RowKind::Fault);
        self.rows[row].step.or_else(|| fault?.step)
    }

    /// The text for a report, which quotes at most `height` lines at the decisive call.
    pub(super) fn lines(&self, height: u32, columns: usize) -> Vec<String> {
        let mut all = Vec::new();
        let places = self.server.places(self.formatter);
        let quotes = places.len() + usize::from(!self.quoted_stack().is_empty());
        let height = if quotes > 1 { height.div_ceil(4) } else { height };

        for (subject, stack) in places {
            let [frame, callers @ ..] = stack else { continue };
            all.push(with_callers(format!("{subject} {}", place(frame)), frame, callers, columns));
            all.extend(self.quote(frame, height, columns));
        }
        if let [frame, callers @ ..] = self.quoted_stack() {
            let step = self.step().map_or("the call".into(), |it| format!("step {it}"));
            all.push(with_callers(format!("{step} is {}", place(frame)), frame, callers, columns));
            let height = if self.waiting.is_empty() { height } else { height.div_ceil(2) };
            all.extend(self.quote(frame, height, columns));
        }
        for Group { count, is_request, frames } in self.waiting.iter().take(GROUPS_MAX) {
            let who = plural(*count, if *is_request { "request" } else { "task" });
            let verb = if *count == 1 { "waits" } else { "wait" };
            let heading = format!("{who} {verb} {}", place(&frames[0]));
            all.push(with_callers(heading, &frames[0], &frames[1..], columns));
            all.extend(self.quote(&frames[0], 1, columns));
        }
        all
    }

    /// Prefers the lines that lead up to the frame, if the timeline has a call from one of them.
    fn quote(&self, frame: &Frame, height: u32, columns: usize) -> Vec<String> {
        let others = self.rows.iter().filter_map(|it| it.frame.as_ref());
        let distances = others
            .filter(|it| it.file == frame.file)
            .filter_map(|it| frame.line.checked_sub(it.line).filter(|it| *it < height));
        let before = distances.max().unwrap_or(0).max((height - 1) / 2);
        numbered(self.formatter.sources.excerpt(frame, before, height - 1 - before), frame, columns)
    }

    pub(super) fn json(&self) -> Value {
        let waiting = self.waiting.iter().map(
            |it| json!({ "count": it.count, "is_request": it.is_request, "stack": it.frames }),
        );
        let waiting = Vec::from_iter(waiting);

        let mut json = json!({ "step": self.step(), "stack": self.stack(), "waiting": waiting });
        self.server.add_json(self.formatter, &mut json);
        json
    }
}

/// Names the innermost frame after a verb such as `written`, and quotes its line.
pub(super) fn citation(
    sources: &Sources<'_>,
    verb: &str,
    stack: &[Frame],
    columns: usize,
) -> Vec<String> {
    let [frame, callers @ ..] = stack else { return Vec::new() };

    let mut all = vec![with_callers(format!("{verb} {}", place(frame)), frame, callers, columns)];
    all.extend(numbered(sources.excerpt(frame, 0, 0), frame, columns));
    all
}

/// Lines of code after their numbers, with a mark on the frame's line.
fn numbered(mut lines: Vec<(u32, String)>, frame: &Frame, columns: usize) -> Vec<String> {
    lines.retain(|it| !it.1.trim().is_empty());
    let indent = |text: &str| text.len() - text.trim_start_matches(' ').len();
    let shared = lines.iter().map(|it| indent(&it.1)).min().unwrap_or(0);
    let digits = lines.last().map_or(0, |it| it.0.to_string().len());
    let line = |(number, text): &(u32, String)| {
        let mark = if *number == frame.line { '>' } else { ' ' };
        shown(&format!("{mark} {number:>digits$}  {}", &text[shared..]), columns)
    };
    lines.iter().map(line).collect()
}

fn place(frame: &Frame) -> String {
    let function = Some(&frame.function).filter(|it| !it.is_empty());
    format!("at {frame}{}", function.map(|it| format!(" in {it}")).unwrap_or_default())
}

/// Adds as many callers as fit.
fn with_callers(mut text: String, frame: &Frame, callers: &[Frame], columns: usize) -> String {
    let mut separator = ", called from";
    for caller in callers.iter().filter(|it| (&it.file, it.line) != (&frame.file, frame.line)) {
        let name = caller.file.rsplit('/').next().unwrap_or_default();
        let short = format!("{text}{separator} {name}:{}", caller.line);
        let long = (!caller.function.is_empty()).then(|| format!("{short} in {}", caller.function));
        let Some(longer) = long.into_iter().chain([short]).find(|it| width(it) <= columns) else {
            break;
        };
        (text, separator) = (longer, ",");
    }
    shown(&text, columns)
}

/// The call whose code is most likely to need the fix. Later calls win a tie, because they are the
/// ones that repeat or overwrite something.
fn decisive_call(formatter: &Formatter<'_>, failure: &Failure, rows: &[Row]) -> Option<CallId> {
    let (system, record) = (formatter.system, &formatter.result.record);
    // A client only witnesses what a cluster or a database's isolation level got wrong.
    let has_outage = formatter.cluster.as_ref().is_some_and(|it| it.incident.outage.is_some());
    let is_witness = |it: &CallId| {
        system.role(record.calls[*it].from) == Role::Client
            && (has_outage && failure.check.is_some() || !failure.transactions.is_empty())
    };
    let calls =
        rows.iter().filter(|it| !matches!(record.entries[it.entry].kind, EntryKind::Completed(_)));
    let calls = calls.filter_map(|it| it.call).filter(|it| !is_witness(it));
    let calls = Vec::from_iter(calls.filter(|it| !record.calls[*it].frames.is_empty()));
    // A race lists its calls by importance.
    let mut ranked = failure.race.iter().flat_map(|it| &it.calls);
    let contested = ranked.find(|it| {
        let call = &record.calls[**it];
        calls.contains(it)
            && record.calls[**it].may_write()
            && !is_control(call)
            && !call.is_client_request(system)
    });
    // These bugs are at the call that starts the other side too early.
    let early = [Pattern::JOB_BEFORE_COMMIT, Pattern::EARLY_WEBHOOK];
    let trigger = failure.race.as_ref().filter(|it| early.contains(&it.pattern)).and_then(|race| {
        let before = calls.iter().take_while(|it| race.sides.get(it) == Some(&0));
        before.filter(|it| record.calls[**it].is_durable_write()).last()
    });
    let mentioned = failure.mentioned(system, record);
    calls.iter().copied().max_by_key(|&id| {
        let call = &record.calls[id];
        let is_hit = rows.iter().any(|row| {
            row.call == Some(id)
                && matches!(record.entries[row.entry].kind, EntryKind::Fault { .. })
        });
        (
            system.role(call.from) != Role::Client,
            trigger == Some(&id),
            call.is_error() && !call.kind.signature.is_http(),
            contested.is_some_and(|it| record.calls[*it].kind == call.kind),
            is_hit,
            !is_control(call),
            record.calls[id].may_write(),
            failure.checks_target_of(system, call),
            calls.iter().any(|it| {
                !record.calls[*it].may_write() && record.calls[*it].resource == call.resource
            }),
            mentioned.contains(&id),
        )
    })
}

/// Idle threads always wait somewhere, so they only count if the finding is about their program.
fn groups<'a>(formatter: &Formatter<'a>, stuck: Option<HostId>) -> Vec<Group<'a>> {
    let (system, waiters) = (formatter.system, &formatter.result.record.waiting);
    let has_requests = waiters.iter().any(|it| it.is_request);
    let stuck = stuck.map(|it| system.hosts[it].program);
    let mut all = BTreeMap::new();
    for waiter in waiters
        .iter()
        .filter(|it| it.is_request || !has_requests && stuck == Some(system.hosts[it.host].program))
    {
        let Some(frame) = waiter.frames.first() else { continue };
        let group = Group { count: 0, is_request: waiter.is_request, frames: &waiter.frames };
        all.entry(frame).or_insert(group).count += 1;
    }
    let mut groups = Vec::from_iter(all.into_values());
    groups.shared_sort_by_key(|it| Reverse(it.count));
    groups
}

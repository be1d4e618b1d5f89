//! The calls, faults and logs of a record as rows of text.
//!
//! A call is listed when its server receives it. A slow response, or one to a client, gets its own
//! row if anything is listed in between.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, SharedSort};
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, Rule, System};
use splitbrain_stack_model::ids::{CallId, ConnectionId, FaultId, HostId, OperationId};
use splitbrain_stack_model::protocol::Flow;
use splitbrain_stack_model::recipe::fault::{FaultTarget, Trigger};
use splitbrain_stack_model::text::bare;
use splitbrain_stack_model::time::{MS, SECOND, duration};
use splitbrain_stack_run::check::race::Race;
use splitbrain_stack_run::record::{ChangeKind, EntryKind, Frame, Operation};
use splitbrain_stack_run::run::RunResult;
use splitbrain_term::text::{shown, width};

use super::cluster::ClusterReport;
use super::shorten::{Context, shortened, shortened_fault, telling_values};
use super::{changes, connections};
use crate::report::source::Sources;

/// Identical rows that are further apart are separate runs of a scheduled job.
const MERGED_WITHIN: u64 = 30 * 60 * SECOND;

/// A call or another log entry that a report can show.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Item {
    Call(CallId),
    Entry(usize),
    /// One of the log lines that a cluster's report quotes.
    Election(usize),
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) entry: usize,
    pub(super) at: u64,
    pub(super) step: Option<usize>,
    /// The call that it shows or that its fault hit, and the line that made that call.
    pub(super) call: Option<CallId>,
    pub(super) frame: Option<Frame>,
    pub(super) kind: RowKind,
    pub(super) parties: String,
    pub(super) text: String,
    /// For a fault that names the request it hit, the start of `text` up to that request.
    lead: Option<String>,
    pub(super) response: String,
    /// Whether even a plain `OK` is shown, because the finding is about it.
    is_evidence: bool,
    /// The letter of the request that it belongs to, if the rows involve several.
    pub(super) label: Option<char>,
    /// The finding's name for the transaction that it belongs to.
    pub(super) transaction: Option<String>,
    /// For a statement, the request that issued it.
    request: Option<CallId>,
    /// The columns that the finding is about.
    columns: Vec<String>,
    times: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RowKind {
    Call,
    Fault,
    Deploy,
    Log,
    /// This member's log line. It may have no entry of its own, and then borrows the next one.
    Election(HostId),
}

/// The part of a call that a row shows.
#[derive(Clone, Copy)]
enum Part {
    Request,
    Response,
    Both,
}

pub(super) struct Formatter<'a> {
    pub(super) system: &'a System,
    pub(super) result: &'a RunResult,
    /// For each call, the log entries for sending it, receiving it and responding to it.
    pub(super) entries: BTreeMap<CallId, [Option<usize>; 3]>,
    pub(super) connections: BTreeMap<ConnectionId, usize>,
    pub(super) sources: Sources<'a>,
    pub(super) cluster: Option<ClusterReport<'a>>,
    steps: BTreeMap<usize, usize>,
}

impl<'a> Formatter<'a> {
    pub(super) fn new(system: &'a System, result: &'a RunResult) -> Self {
        let mut entries = BTreeMap::<CallId, [Option<usize>; 3]>::new();
        for (at, entry) in result.record.entries.iter().enumerate() {
            let (call, step) = match entry.kind {
                EntryKind::RequestSent(call) => (call, 0),
                EntryKind::RequestReceived(call) => (call, 1),
                EntryKind::ResponseSent(call) => (call, 2),
                _ => continue,
            };
            entries.entry(call).or_default()[step] = Some(at);
        }
        let record = &result.record;
        let (sources, steps) = (Sources::new(system, record), record.steps(system));
        let (connections, cluster) =
            (connections::numbers(record), ClusterReport::new(system, result));
        Self { system, result, entries, connections, sources, cluster, steps }
    }

    /// Whether a call is routine traffic between the members of a cluster.
    pub(super) fn is_background(&self, call: CallId) -> bool {
        self.cluster.as_ref().is_some_and(|it| it.is_background(call))
    }

    /// Whether the finding is that a lone server's responses fit no model.
    pub(super) fn is_about_one_server(&self) -> bool {
        let check = self.result.failure.as_ref().and_then(|failure| failure.check);
        let is_model =
            check.is_some_and(|id| matches!(self.system.checks[id].rule, Rule::Model(_)));
        is_model && self.cluster.is_none()
    }

    /// If an operation on such a server was a single Redis command, its row says all about it.
    pub(super) fn sole_command(&self, id: OperationId) -> Option<CallId> {
        let (calls, operation) = (&self.result.record.calls, &self.result.record.operations[id]);
        let mut work = operation.calls.iter().filter(|call| calls[**call].is_work());
        let (Some(&only), None) = (work.next(), work.next()) else { return None };

        let is_redis = calls[only].protocol.is_some_and(|protocol| protocol.name == "redis");
        let has_succeeded = operation.end() == End::Ok && calls[only].has_succeeded();
        (is_redis && has_succeeded && self.is_about_one_server()).then_some(only)
    }

    pub(super) fn rows(&self, items: impl IntoIterator<Item = Item>) -> Vec<Row> {
        let (mut places, mut elections) = (BTreeMap::new(), Vec::new());
        for item in items {
            match item {
                Item::Entry(at) => _ = places.insert(at, None),
                Item::Call(call) => places.extend(self.places(call)),
                Item::Election(at) => elections.extend(self.of_election(at)),
            }
        }
        let listed = set_of(places.values().flatten().map(|it| it.0));
        let (mut rows, mut last) = (Vec::<Row>::new(), None);
        for (at, place) in places {
            match (place, rows.last_mut()) {
                (Some((call, Part::Response)), Some(row)) if last == Some(call) => {
                    row.response = self.response(call);
                }
                (Some((call, part)), _) => rows.push(self.of_call(at, call, part)),
                (None, _) => rows.extend(self.of_entry(at, &listed)),
            }
            last = place.map(|it| it.0);
        }
        rows.dedup_by(|next, row| {
            let Row { entry, at, step, call, times, .. } = *row;
            let is_same = *row == Row { entry, at, step, call, times, ..next.clone() }
                && next.at < at + MERGED_WITHIN;
            row.times += u64::from(is_same);
            is_same
        });
        if rows.iter().all(|it| it.transaction.is_none()) {
            self.add_labels(&mut rows);
        }
        rows.splice(0..0, elections);
        rows.shared_sort_by_key(|it| (it.entry, it.at));
        rows
    }

    fn of_election(&self, at: usize) -> Option<Row> {
        let (quote, record) = (&self.cluster.as_ref()?.leaders.quotes[at], &self.result.record);
        let entry = quote.line.entry.min(record.entries.len().checked_sub(1)?);
        let parties = format!("  {} logs", self.system.name(quote.host));
        let row =
            self.row(entry, RowKind::Election(quote.host), parties, quote.line.message.clone());
        Some(Row { at: quote.line.at.saturating_sub(record.begin), step: None, ..row })
    }

    /// An operation's outcome. It stands for the call to a cluster, unless that is `listed` too.
    fn of_operation(&self, entry: usize, id: OperationId, listed: &BTreeSet<CallId>) -> Row {
        let (record, operation) = (&self.result.record, &self.result.record.operations[id]);
        let client = self.system.name(operation.host);
        let name = self.result.failure.as_ref().and_then(|it| it.transaction_name(id));
        let text = name.map_or_else(|| operation.text(), |_| operation.invocation.f.clone());
        let row = Row {
            response: outcome(operation, name),
            transaction: name.map(String::from),
            ..self.row(entry, RowKind::Log, format!("{client}:"), text)
        };
        let call = self
            .cluster
            .as_ref()
            .and_then(|it| it.final_call(id))
            .filter(|it| !listed.contains(it));
        let Some(call) = call.filter(|it| record.calls[*it].from == operation.host) else {
            return row;
        };
        let entries = self.entries.get(&call).into_iter().flatten().flatten();
        Row {
            kind: RowKind::Call,
            parties: format!("{client} → {}", self.system.name(record.calls[call].to)),
            step: entries
                .filter(|it| **it < entry)
                .filter_map(|it| self.steps.get(it))
                .max()
                .copied(),
            call: Some(call),
            ..row
        }
    }

    /// The finding's name for the transaction that led to a call. If a client had several
    /// operations in flight, the call could belong to any of them.
    fn transaction_of(&self, call: CallId) -> Option<String> {
        let record = &self.result.record;
        let has_call = |it: &Operation| it.calls.contains(&record.root(call));
        let mut named = self.result.failure.as_ref()?.transactions.iter();
        let (_, name) = named.find(|it| has_call(&record.operations[it.0]))?;
        (record.operations.iter().filter(|it| has_call(it)).count() == 1).then(|| name.clone())
    }

    /// A race has the sides A and B. In any other run, requests get letters as they appear.
    fn add_labels(&self, rows: &mut [Row]) {
        let (record, mut positions) = (&self.result.record, BTreeMap::new());
        let has_statements = rows.iter().any(|it| it.request.is_some());
        for row in rows.iter_mut() {
            let Some(call) = record.entries[row.entry].kind.call() else { continue };
            let next = positions.len();
            let position = match self.race() {
                Some(race) => race.sides.get(&call).copied(),
                None => self.request_of(call).map(|it| *positions.entry(it).or_insert(next)),
            };
            row.label = position.and_then(|it| ('A'..='Z').nth(it % 26));
        }
        if self.race().is_none() && (positions.len() < 2 || !has_statements) {
            rows.iter_mut().for_each(|it| it.label = None);
        }
    }

    fn race(&self) -> Option<&Race> {
        self.result.failure.as_ref()?.race.as_deref()
    }

    /// The client request or webhook that led to a call.
    fn request_of(&self, call: CallId) -> Option<CallId> {
        let record = &self.result.record;
        let caller = self.system.program(record.calls[record.root(call)].from);
        (caller.role == Role::Client || caller.builtin.is_some()).then(|| record.root(call))
    }

    fn row(&self, entry: usize, kind: RowKind, parties: String, text: String) -> Row {
        let at = self.result.record.entries[entry].at - self.result.record.begin;
        Row {
            entry,
            at,
            step: self.steps.get(&entry).copied(),
            call: None,
            frame: None,
            kind,
            parties,
            text,
            lead: None,
            response: String::new(),
            is_evidence: false,
            label: None,
            transaction: None,
            request: None,
            columns: self.race().iter().flat_map(|race| &race.columns).cloned().collect(),
            times: 1,
        }
    }

    fn response(&self, call: CallId) -> String {
        let (record, responded) = (&self.result.record, self.entries[&call][2]);
        let (call, at) = (&record.calls[call], responded.map(|it| record.entries[it].at));
        let is_late =
            !call.is_delivered && call.ended.zip(at).is_some_and(|(ended, at)| ended < at);
        let text = call.response.as_ref().map(|it| it.text.as_str()).unwrap_or_default();
        let finding = self.result.failure.as_ref().map_or("", |it| &it.finding.sentence);
        let is_insert = call.text.get(..6).is_some_and(|it| it.eq_ignore_ascii_case("insert"));
        let text = match &call.changes[..] {
            [] => text.into(),
            // The statement already shows this row, and its response may have the new ID.
            [row] if row.kind == ChangeKind::Insert && is_insert => text.into(),
            changes => changes::summary(changes, finding),
        };
        if is_late { format!("{text}, too late") } else { text }
    }

    /// The log entries at which a call's request and response are shown.
    fn places(&self, call: CallId) -> Vec<(usize, Option<(CallId, Part)>)> {
        const AT_ONCE: u64 = 20 * MS;
        let record = &self.result.record;
        let [sent, arrived, responded] = self.entries.get(&call).copied().unwrap_or_default();
        // If a fault stopped the request, the fault's row already mentions it.
        let next = sent.and_then(|at| record.entries.get(at + 1));
        let is_in_fault_row =
            next.is_some_and(|it| matches!(it.kind, EntryKind::Fault { call: Some(_), .. }));
        let request = arrived.or(sent.filter(|_| !is_in_fault_row));
        let time = |at: Option<usize>| Some(record.entries[at?].at);
        let is_quick =
            |from, to| time(from).zip(time(to)).is_some_and(|(from, to)| to <= from + AT_ONCE);
        let is_statement =
            !record.calls[call].kind.signature.is_http() && self.transaction_of(call).is_some();
        let parts = match is_quick(request, responded)
            && (is_statement
                || self.system.role(record.calls[call].from) != Role::Client
                    && self.request_of(call) != Some(call))
        {
            // An acknowledgement must come before whatever its sender did next.
            _ if record.calls[call].flow == Flow::OneWay && is_quick(sent, arrived) => {
                vec![(sent, Part::Request)]
            }
            true => vec![(request, Part::Both)],
            false => vec![(request, Part::Request), (responded, Part::Response)],
        };
        parts.into_iter().filter_map(|(at, part)| Some((at?, Some((call, part))))).collect()
    }

    fn of_call(&self, entry: usize, at: CallId, part: Part) -> Row {
        let call = &self.result.record.calls[at];
        let [from, to] = [call.from, call.to].map(|host| self.system.name(host));
        let to = if call.is_file_operation() { "disk" } else { to };
        let connection =
            self.connections.get(&call.connection).map(|it| format!("#{it}")).unwrap_or_default();
        let indent = if self.system.role(call.from) == Role::Machine { "  " } else { "" };
        let sent = self.entries[&at][0].filter(|_| !matches!(part, Part::Response));
        let between = sent.map_or(&[][..], |sent| &self.result.record.entries[sent..entry]);
        let is_late = between.iter().any(|it| match it.kind {
            EntryKind::Exited(..) | EntryKind::Paused => it.host == call.from,
            EntryKind::Fault { call, .. } => call == Some(at),
            _ => false,
        });
        let request = if is_late { format!("(late) {}", call.text) } else { call.text.clone() };
        let (arrow, text, response) = match part {
            Part::Response => ('←', self.response(at), String::new()),
            Part::Both => ('→', request, self.response(at)),
            Part::Request => ('→', request, String::new()),
        };
        let parties = format!("{indent}{from} {arrow} {to}{connection}");
        let request = self.request_of(at).filter(|it| *it != at);
        // Rows with different labels are never merged.
        let label = self.race().and_then(|it| ('A'..).nth(*it.sides.get(&at)?));
        let frame = self.sources.frame_of(at).filter(|_| arrow == '→').cloned();
        let mut operations = self.result.failure.iter().flat_map(|failure| &failure.operations);
        Row {
            response,
            is_evidence: operations.any(|id| self.sole_command(*id) == Some(at)),
            label,
            transaction: self.transaction_of(at),
            request,
            call: Some(at),
            frame,
            ..self.row(entry, RowKind::Call, parties, text)
        }
    }

    /// Whether a log entry is an exit that a fault's row already describes.
    pub(super) fn repeats_fault(&self, at: usize) -> bool {
        let (entries, exit) = (&self.result.record.entries, &self.result.record.entries[at]);
        let mut at_once = entries[..at].iter().rev().take_while(|it| it.at == exit.at);
        matches!(exit.kind, EntryKind::Exited(_))
            && at_once.any(|it| it.host == exit.host && matches!(it.kind, EntryKind::Fault { .. }))
    }

    /// How many faults like this one fired before it, and how many after it.
    pub(super) fn repeats(&self, id: FaultId) -> (usize, usize) {
        let RunResult { recipe, fired, .. } = self.result;
        let is_like =
            |it: &&FaultId| recipe.is_long() && recipe.fault(**it).is_like(recipe.fault(id));
        (
            fired.range(..id).filter(is_like).count(),
            fired.range(id..).skip(1).filter(is_like).count(),
        )
    }

    fn fault_text(&self, id: FaultId, text: &str) -> String {
        let fault = self.result.recipe.fault(id);
        let count = match self.repeats(id) {
            (0, 0) => String::new(),
            (before, after) => format!("({} of {}) ", before + 1, before + 1 + after),
        };
        let is_outage = fault.kind.is_kill() && fault.episode > 0 && fault.duration() >= SECOND;
        let length = if is_outage && matches!(fault.target, FaultTarget::Group(_)) {
            format!(", for {}", duration(fault.duration()))
        } else if is_outage {
            format!(" and stays down for {}", duration(fault.duration()))
        } else {
            String::new()
        };
        format!("{count}{text}{length}")
    }

    fn of_entry(&self, at: usize, listed: &BTreeSet<CallId>) -> Option<Row> {
        let entry = &self.result.record.entries[at];
        let name = self.system.name(entry.host);
        let text = match &entry.kind {
            EntryKind::Log(text, _) => {
                let parties = format!("  {name} prints");
                return Some(self.row(at, RowKind::Log, parties, text.trim().into()));
            }
            EntryKind::Deploy(_) => {
                let text = entry.describe(self.system)?;
                return Some(self.row(at, RowKind::Deploy, String::new(), text));
            }
            EntryKind::Completed(operation) => {
                return Some(self.of_operation(at, *operation, listed));
            }
            EntryKind::Fault { fault, call, .. } => return self.of_fault(at, *fault, *call),
            _ => entry.describe(self.system)?,
        };
        Some(self.row(at, RowKind::Fault, String::new(), text))
    }

    fn of_fault(&self, at: usize, id: FaultId, call: Option<CallId>) -> Option<Row> {
        let record = &self.result.record;
        let entry = &record.entries[at];
        let fault = self.result.recipe.fault(id);
        let effect = self.fault_text(id, &entry.describe(self.system)?);
        // A request that never arrived has no row of its own.
        let lost = call.filter(|it| self.entries.get(it).is_some_and(|it| it[1].is_none()));
        let frame = lost.and_then(|it| self.sources.frame_of(it)).cloned();
        let row = Row { call, frame, ..self.row(at, RowKind::Fault, String::new(), effect) };
        let (Some(call), Trigger::Request { .. }) = (call, &fault.trigger) else {
            return Some(row);
        };
        let lead = match fault.target {
            FaultTarget::Link => format!("{}: {}'s ", row.text, self.system.name(entry.host)),
            _ => format!("{}, just before ", row.text),
        };
        Some(Row { text: format!("{lead}{}", record.calls[call].text), lead: Some(lead), ..row })
    }
}

/// How an operation ended. `transaction` is its name, if the finding gives it one.
pub(super) fn outcome(operation: &Operation, transaction: Option<&str>) -> String {
    let is_read = ["read", "get"].contains(&&*operation.invocation.f);
    match operation.end() {
        End::Ok if transaction.is_some() => "committed".into(),
        End::Ok if is_read && operation.completion.iter().all(|it| it.value.is_null()) => {
            "null".into()
        }
        End::Ok => returned_value(operation).unwrap_or("acknowledged".into()),
        // A read has no effect, so clients also report a timeout as a definite failure.
        End::Failed if is_read => "failed".into(),
        End::Failed => "rejected".into(),
        End::Unknown => "unknown".into(),
    }
}

/// The value that an operation completed with, unless it only repeats the argument.
pub(super) fn returned_value(operation: &Operation) -> Option<String> {
    let value = &operation.completion.as_ref()?.value;
    (*value != operation.invocation.value).then(|| bare(value))
}

impl Row {
    /// Its transaction's name, or its request's letter.
    pub(super) fn tag(&self) -> Option<String> {
        self.transaction.clone().or_else(|| self.label.map(String::from))
    }

    pub(super) const fn is_election(&self) -> bool {
        matches!(self.kind, RowKind::Election(_))
    }

    /// Like `words`, but followed by the tag.
    pub(super) fn labelled_words(&self, columns: usize) -> String {
        // A label cannot wrap, but may grow for a condition.
        let words = shown(&self.words(&[], columns), 3 * columns);
        words + &self.tag().map(|it| format!(" ({it})")).unwrap_or_default()
    }

    /// The row's request and response, shortened to this width. What differs from the similar
    /// statements among `neighbors` is kept.
    pub(super) fn words(&self, neighbors: &[Self], columns: usize) -> String {
        let (request, response) = self.halves(neighbors, columns);
        request + &response
    }

    /// The two parts of `words`. They exceed the width if the request has a long condition.
    pub(super) fn halves(&self, neighbors: &[Self], columns: usize) -> (String, String) {
        let times = if self.times > 1 { format!(" ({} times)", self.times) } else { String::new() };
        if let Some(lead) = &self.lead
            && let Some(request) = self.text.strip_prefix(lead)
        {
            return (shortened_fault(lead, request, columns.saturating_sub(times.len())), times);
        }
        let is_routine = self.response.eq_ignore_ascii_case("ok") && !self.is_evidence;
        let is_needless = is_routine || self.response.is_empty();
        let spare = columns.saturating_sub(width(&self.text) + times.len() + 3);
        let room = spare.max(columns / 4);
        let response = match is_needless {
            true => times,
            false if width(&self.response) <= room => {
                format!(" ⇒ {}{times}", shown(&self.response, room))
            }
            false => format!(" ⇒ {}{times}", shown(&telling_values(&self.response), room)),
        };
        let others = Vec::from_iter(neighbors.iter().map(|row| row.text.as_str()));
        let context = Context { others, columns: &self.columns };
        (shortened(&self.text, &context, columns.saturating_sub(width(&response))), response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_fault_keeps_its_count_at_any_width() {
        let lead = "the request is lost; the connection is reset: app's ";
        let row = Row {
            entry: 0,
            at: 0,
            step: None,
            call: None,
            frame: None,
            kind: RowKind::Fault,
            parties: String::new(),
            text: format!("{lead}POST /charge"),
            lead: Some(lead.into()),
            response: String::new(),
            is_evidence: false,
            label: None,
            transaction: None,
            request: None,
            columns: Vec::new(),
            times: 2,
        };
        assert_eq!(row.words(&[], 80), format!("{lead}POST /charge (2 times)"));
        assert_eq!(row.words(&[], 60), "the request is lost: app's POST /charge (2 times)");
    }
}

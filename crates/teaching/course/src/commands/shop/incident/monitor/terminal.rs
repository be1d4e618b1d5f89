//! The output of a shift's `status`, `logs` and `traces` commands.

use std::cmp::Reverse;

use splitbrain_runner::columns::COLUMNS;
use splitbrain_term::text::{plural, shown, width, wrapped};
use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};

use super::{Machine, Monitor};
use crate::commands::shop::incident::evidence::seconds;
use crate::commands::shop::incident::telemetry::Call;
use crate::commands::shop::incident::traces::Trace;

/// This leaves one row of a small terminal for the prompt.
const ROWS: usize = 23;
const RECENT_SECONDS: u64 = 5;
const SLOW_US: u64 = 500_000;
const CALLS_SHOWN: usize = 10;
/// The word that turns off the shortening of traces.
const FULL: &str = "full";
/// The status for a declined card, which is part of an ordinary day.
const DECLINED: &str = "402";
/// The width of the column with the time.
const MARGIN: usize = 9;

impl Monitor {
    /// The machines, the charts, and as many of the latest alerts as fit on the screen.
    pub(crate) fn status(&self) -> String {
        let since = self.now_us.saturating_sub(RECENT_SECONDS * 1_000_000);
        let [failed, all] = [&self.metrics.failures, &self.metrics.requests]
            .map(|it| it.between(since, self.now_us + 1).sum::<u64>());
        let mut lines = vec![format!(
            "{} at {} s: {failed} of {} failed in the last {RECENT_SECONDS} s, {} in flight",
            self.title,
            self.now_us / 1_000_000,
            plural(all, "request"),
            self.requests_in_flight
        )];
        lines.extend(self.machine_rows());
        lines.push(String::new());
        lines.extend(self.overview().sparklines().lines().map(String::from));
        lines.push(format!("Alerts and complaints ({})", self.alerts.len()));
        let first_alert = lines.len();
        for alert in self.alerts.iter().rev() {
            let rows = timed(alert.at_us, &alert.message, 2);
            if lines.len() + rows.len() > ROWS {
                break;
            }
            lines.splice(first_alert..first_alert, rows);
        }
        lines.iter().map(|it| shown(it, COLUMNS) + "\n").collect()
    }

    /// The last log lines that contain all of these words.
    pub(crate) fn logs(&self, words: &[&str], count: usize) -> String {
        let matches = self.visible_logs(0).rev().filter_map(|line| {
            let text = format!("{}: {}", line.host, line.text);
            words
                .iter()
                .all(|it| self.matches(&line.host, &text, it))
                .then(|| timed(line.at_us, &text, 6))
        });
        listing(matches, count, "log lines")
    }

    /// The last traces that contain all of these words. `failed` and `slow` select by outcome.
    pub(crate) fn traces(&self, words: &[&str], count: usize) -> String {
        let has = |trace: &Trace, call: &Call, word: &str| match word {
            FULL => true,
            "failed" => has_failed(call) && !was_retried_successfully(trace, call),
            "slow" => is_slow(call),
            _ => [&call.from, &call.to, &call.request, &call.response]
                .iter()
                .any(|it| contains(it, word)),
        };
        let matches =
            self.traces.all.iter().rev().filter(|trace| {
                words.iter().all(|word| trace.spans().any(|it| has(trace, it, word)))
            });
        let text = listing(matches.map(|trace| trace_rows(trace, words)), count, "traces");
        if text.contains('…') && !words.contains(&FULL) {
            return format!("{text}Add '{FULL}' to see every call and field.\n");
        }
        text
    }

    fn machine_rows(&self) -> Vec<String> {
        let mut rows = Vec::<String>::new();
        for text in self.machines.iter().map(Machine::summary) {
            match rows.last_mut().filter(|row| width(row) + 3 + width(&text) <= COLUMNS) {
                Some(row) => row.extend([" · ", text.as_str()]),
                None => rows.push(format!("  {text}")),
            }
        }
        rows
    }

    /// A machine's name selects its own lines, rather than those that mention it.
    fn matches(&self, host: &str, text: &str, word: &str) -> bool {
        let is_named = |name: &str| name == word || name.split('-').next() == Some(word);
        if self.machines.iter().any(|it| is_named(&it.name)) {
            is_named(host)
        } else {
            contains(text, word)
        }
    }
}

impl Machine {
    /// Such as `app-1 up (release 2, 3 restarts)`.
    fn summary(&self) -> String {
        let Self { name, state, restarts, release, role } = self;
        let mut notes = Vec::from_iter(role.clone().filter(|it| it != name));
        notes.extend((*release > 0).then(|| format!("release {release}")));
        notes.extend((*restarts > 0).then(|| plural(*restarts, "restart")));
        if notes.is_empty() {
            format!("{name} {state}")
        } else {
            format!("{name} {state} ({})", notes.join(", "))
        }
    }
}

/// Ignores case. A number must match in full, so that `order-1` doesn't find `order-12`.
fn contains(text: &str, word: &str) -> bool {
    let (text, word) = (text.to_lowercase(), word.to_lowercase());
    let splits_number = |left: &str, right: &str| {
        left.ends_with(char::is_numeric) && right.starts_with(char::is_numeric)
    };
    text.match_indices(word.as_str()).any(|(at, _)| {
        !splits_number(&text[..at], &word) && !splits_number(&word, &text[at + word.len()..])
    })
}

/// Lists the first of these items in reverse, so that the newest is next to the prompt.
fn listing(mut items: impl Iterator<Item = Vec<String>>, count: usize, noun: &str) -> String {
    let mut listed = Vec::from_iter(items.by_ref().take(count));
    if items.next().is_some() {
        listed.push(vec![format!("Showing the last {count}. Add words to filter the {noun}.")]);
    } else if listed.is_empty() {
        return format!("No {noun} match.\n");
    }
    listed.into_iter().rev().flatten().map(|it| it + "\n").collect()
}

/// A long trace is reduced to the calls that failed, contain one of the words, or took longest.
fn trace_rows(trace: &Trace, words: &[&str]) -> Vec<String> {
    let is_full = words.contains(&FULL);
    let is_wanted = |call: &Call| {
        words.iter().any(|word| contains(&call.request, word) || contains(&call.response, word))
    };
    let Some(first) = trace.spans().next() else { return Vec::new() };
    let time = format!("{:>MARGIN$}", seconds(first.active_since_us()) + "  ");
    let mut rows = match &trace.request {
        Some(request) => call_rows(&time, request, true),
        None => vec![format!("{time}{}: background work", first.from)],
    };
    let mut calls = Vec::from_iter(&trace.calls);
    calls.sort_by_key(|it| Reverse((has_failed(it), is_slow(it), is_wanted(it), busy_us(it))));
    calls.truncate(if is_full { usize::MAX } else { CALLS_SHOWN });
    calls.sort_by_key(|it| it.id);
    for (index, call) in calls.iter().enumerate() {
        let is_retry = calls[..index]
            .iter()
            .any(|it| it.request == call.request && it.response == call.response);
        let is_notable = has_failed(call) || is_slow(call) || is_wanted(call);
        rows.extend(call_rows(&" ".repeat(MARGIN), call, is_full || (is_notable && !is_retry)));
    }
    if trace.calls.len() > calls.len() {
        let others = plural((trace.calls.len() - calls.len()) as u64, "other call");
        rows.push(format!("{:MARGIN$}… and {others}", ""));
    }
    rows
}

/// Unless it is shown in full, a call is shortened to one row.
fn call_rows(margin: &str, call: &Call, is_full: bool) -> Vec<String> {
    let millis = call.duration_us().div_ceil(1_000);
    let mut label = format!("{margin}{:<7} {millis:>5} ms  ", call.to);
    let (indent, Call { request, response, .. }) = (width(&label), call);
    let room = COLUMNS.saturating_sub(indent).max(20);
    let (whole, result) = (format!("{request} → {response}"), format!("→ {response}"));
    let lines = if width(&whole) <= room {
        vec![shown(&whole, room)]
    } else if is_full {
        [folded(request, room), folded(&result, room)].concat()
    } else {
        let result = shown(&result, room.saturating_sub(width(request) + 1).max(12));
        vec![format!("{} {result}", shown(request, room - width(&result) - 1))]
    };
    lines.iter().map(|it| format!("{:indent$}{it}", std::mem::take(&mut label))).collect()
}

/// Wraps without losing anything. JSON has few spaces, so a row can also end after a comma.
fn folded(text: &str, columns: usize) -> Vec<String> {
    let words =
        WordSeparator::Custom(|line| Box::new(line.split_inclusive([' ', ',']).map(Word::from)));
    let options = Options::new(columns)
        .wrap_algorithm(WrapAlgorithm::FirstFit)
        .word_separator(words)
        .word_splitter(WordSplitter::NoHyphenation);

    textwrap::wrap(&shown(text, usize::MAX), options).into_iter().map(String::from).collect()
}

const fn is_slow(call: &Call) -> bool {
    busy_us(call) > SLOW_US
}

fn has_failed(call: &Call) -> bool {
    !call.succeeded && !call.pending && !call.response.starts_with(DECLINED)
}

fn was_retried_successfully(trace: &Trace, failed: &Call) -> bool {
    let is_retry = |call: &Call| call.id > failed.id && call.request == failed.request;
    trace.calls.iter().any(|call| is_retry(call) && call.succeeded)
}

const fn busy_us(call: &Call) -> u64 {
    call.end_us.saturating_sub(call.active_since_us())
}

/// Wraps a text to at most this many rows, next to its time.
fn timed(at_us: u64, text: &str, rows: usize) -> Vec<String> {
    let mut time = seconds(at_us) + "  ";
    let lines = wrapped(text, COLUMNS - MARGIN, rows).into_iter();
    lines.map(|it| format!("{:>MARGIN$}{it}", std::mem::take(&mut time))).collect()
}

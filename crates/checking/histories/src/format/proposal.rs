//! Proposes the options with which all of a file is read.
//!
//! IDEA        Read its first operations, add the likeliest entry for something that was not
//!             understood, and read them again, until nothing is left.
//! RULES       A proposal is a guess from names and values. It never decides a verdict: the user
//!             has to accept it.
//! READ NEXT   candidates.rs

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::SharedSort;

use super::candidates::{meanings, next};
use super::fields::{Fields, Raw, has_any, letters};
use super::functions::READS;
use super::mapping::{Mapped, Meaning};
use super::operations::Operations;
use super::options::ReadOptions;
use super::usage::Usage;
use super::{functions, times};
use crate::Value;
use crate::record::Record;
use crate::spec::Text;

/// Options that a user may add.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Proposal {
    /// The entries for `--map`.
    pub mapping: Vec<Mapped>,
    /// The entries for `--rename`.
    pub renamed: Vec<(String, String)>,
}

impl Proposal {
    /// The options as a shell takes them; empty if there are none.
    pub fn options(&self) -> String {
        let mapping: Vec<_> = self.mapping.iter().map(Mapped::to_string).collect();
        let renamed: Vec<_> =
            self.renamed.iter().map(|(old, new)| format!("{old}={new}")).collect();
        let option = |(name, entries): (&str, Vec<String>)| {
            let text = entries.join(",");
            let is_plain =
                text.chars().all(|it| it.is_ascii_alphanumeric() || "=,.:_-".contains(it));
            let text = if is_plain { text } else { format!("'{}'", text.replace('\'', "'\\''")) };
            (!entries.is_empty()).then(|| format!("--{name} {text}"))
        };
        let both = [("map", mapping), ("rename", renamed)].into_iter().filter_map(option);
        both.collect::<Vec<_>>().join(" ")
    }
}

/// The proposal for a file with these operations.
pub(super) fn of(sample: &[Raw], options: &ReadOptions, phase: Option<&str>) -> Proposal {
    let (mut options, mut proposal) = (options.clone(), Proposal::default());
    for _ in 0..24 {
        let mut mapping = frame(sample, &options, phase);
        if mapping.is_empty() {
            let (usage, read) = trial(sample, &options, phase);
            let renamed = renamed(sample, &options, phase, read.len() < sample.len());
            if !renamed.is_empty() {
                options = renamed.iter().fold(options, |all, (old, new)| all.rename(old, new));
                proposal.renamed.extend(renamed);
                continue;
            }
            let values = read.iter().flat_map(|it| [&it.asked, &it.answered]).collect();
            // The reads of a key find what was written to this key.
            let is_sound = |mapped: &Mapped| {
                mapped.meaning != Meaning::Key || {
                    let (with, _) =
                        phantoms(&trial(sample, &options.clone().map(mapped.clone()), phase).1);
                    let (without, reads) = phantoms(&read);
                    with <= without + reads / 10
                }
            };
            mapping = next(&usage, &values, &is_sound);
        }
        mapping.retain(|mapped| !options.mapping.contains(mapped));
        if mapping.is_empty() {
            break;
        }
        options.mapping.extend(mapping.iter().cloned());
        proposal.mapping.extend(mapping);
    }
    proposal
}

/// The operations that can be read with these options.
fn trial(sample: &[Raw], options: &ReadOptions, phase: Option<&str>) -> (Usage, Vec<Record>) {
    let mut reader = Operations::of(sample, options, phase);
    let read = sample.iter().filter_map(|raw| reader.read(raw, options).ok());
    let read = read.map(|timed| timed.record).collect();
    (reader.usage, read)
}

/// The number of reads with a value that nobody writes to their key, and of all with a value.
fn phantoms(records: &[Record]) -> (usize, usize) {
    let (reads, writes): (Vec<&Record>, Vec<_>) =
        records.iter().partition(|it| READS.contains(&&*it.function));
    let written = writes
        .iter()
        .map(|it| (&it.key, it.asked.list().and_then(<[Value]>::last).unwrap_or(&it.asked)));
    let written: BTreeSet<_> = written.collect();
    let found = reads.iter().filter(|it| !it.answered.is_nil());
    (found.clone().filter(|it| !written.contains(&(&it.key, &it.answered))).count(), found.count())
}

/// The proposal for Jepsen's events with further fields.
pub(super) fn of_events(usage: &Usage) -> Proposal {
    let mut mapping: Vec<Mapped> = Vec::new();
    for (path, field) in usage.varying() {
        let mut all = meanings(usage, path, field, false);
        all.retain(|(score, it)| {
            *score > 0
                && matches!(it.meaning, Meaning::Key | Meaning::Value | Meaning::Result)
                && mapping.iter().all(|other| other.meaning != it.meaning)
        });
        all.shared_sort_by_key(|(score, it)| (-score, it.meaning));
        let is_key = all.first().is_some_and(|(_, it)| it.meaning == Meaning::Key);
        all.retain(|(_, it)| is_key == (it.meaning == Meaning::Key));
        mapping.extend(all.is_empty().then(|| Mapped::new(Meaning::Ignore, None, path)));
        mapping.extend(all.into_iter().map(|(_, it)| it));
    }
    Proposal { mapping, ..Proposal::default() }
}

/// The times or the function, if the operations lack them.
fn frame(sample: &[Raw], options: &ReadOptions, phase: Option<&str>) -> Vec<Mapped> {
    let all: Vec<_> = sample.iter().map(|raw| Fields::of(raw, &options.mapping)).collect();
    let stamps: Vec<_> = sample.iter().zip(&all).map(|(raw, it)| times::of(raw, it).ok()).collect();
    let has_events = phase.is_some();
    if !has_events && !stamps.iter().flatten().any(|(_, end)| end.is_some()) {
        let found = two_times(&all);
        if !found.iter().all(|it| options.mapping.contains(it)) {
            return found;
        }
    }
    if all.iter().any(|it| functions::written(it, phase).is_some()) {
        return Vec::new();
    }
    let mut named: BTreeMap<&Text, usize> = BTreeMap::new();
    for field in all.iter().flat_map(|it| &it.all).filter(|it| Some(&*it.path) != phase) {
        let value = match field.value {
            Value::Map(entries) if entries.len() == 1 => &entries[0].0,
            value => value,
        };
        let name = value.name().unwrap_or_default().to_lowercase();
        let is_one = functions::known(&name).or_else(|| functions::by_name(&name)).is_some();
        let is_flag =
            field.flag().is_some() && has_any(&field.name, &["read", "write", "put", "get"]);
        *named.entry(&field.path).or_default() += usize::from(is_one || is_flag);
    }
    let best = named.into_iter().filter(|(_, count)| *count > 0).max_by_key(|(_, count)| *count);
    best.map(|(path, _)| Mapped::new(Meaning::Function, None, path)).into_iter().collect()
}

/// The two fields of which the first is never later than the second, and which lie closest.
fn two_times(all: &[Fields<'_>]) -> Vec<Mapped> {
    const HINTS: &[&str] = &[
        "time", "ts", "ns", "ms", "us", "at", "nano", "micro", "call", "inv", "start", "sent",
        "beg", "ret", "end", "done", "fin", "comp", "recv", "resp", "ack", "t0", "t1", "tick",
        "clock",
    ];
    let mut columns: BTreeMap<&Text, BTreeMap<usize, times::Stamp>> = BTreeMap::new();
    for (at, fields) in all.iter().enumerate() {
        for field in fields.all.iter().take(64) {
            let stamp = times::stamp(field).ok().flatten().filter(|_| columns.len() < 64);
            stamp
                .into_iter()
                .for_each(|it| _ = columns.entry(&field.path).or_default().insert(at, it));
        }
    }
    let is_call = |path: &Text| {
        all[0].all.iter().any(|it| it.path == *path && it.taken.get() == Some(Meaning::Call))
    };
    let hinted =
        |path: &Text| u8::from(has_any(&letters(path), HINTS)) + 4 * u8::from(is_call(path));
    let mut best = None;
    for (first, calls) in columns.iter().filter(|(_, calls)| calls.len() + 1 >= all.len()) {
        let distinct = calls.values().map(|it| it.order).collect::<BTreeSet<_>>().len();
        for (second, ends) in
            columns.iter().filter(|(it, _)| *it != first && distinct * 4 > all.len())
        {
            let spans = calls.iter().filter_map(|(at, call)| {
                ends.get(at)
                    .filter(|end| end.is_end_of(*call))
                    .map(|end| end.order.saturating_sub(call.order))
            });
            let spans: Vec<i128> = spans.collect();
            if spans.len() * 2 >= all.len()
                && spans.iter().all(|it| *it >= 0)
                && spans.iter().any(|it| *it > 0)
            {
                // A number that merely counts is far below the times.
                let size = calls.values().map(|it| it.order).max().unwrap_or(0);
                let is_near = spans.iter().min().is_some_and(|least| *least <= size);
                best = best.max(Some((
                    is_near,
                    hinted(first) + hinted(second),
                    size,
                    *first,
                    *second,
                )));
            }
        }
    }
    let both = |(.., call, end): (_, _, _, &Text, &Text)| {
        let call = (!is_call(call)).then(|| Mapped::new(Meaning::Call, None, call));
        call.into_iter().chain([Mapped::new(Meaning::Return, None, end)]).collect()
    };
    best.map_or_else(Vec::new, both)
}

/// New names for the functions that no data type has.
fn renamed(
    sample: &[Raw],
    options: &ReadOptions,
    phase: Option<&str>,
    has_failed: bool,
) -> Vec<(String, String)> {
    let flag = options.mapping.iter().find(|it| it.meaning == Meaning::Function);
    let if_true = flag.and_then(|it| functions::by_name(&letters(&it.name)));
    let role = |(name, role): (Text, &str)| {
        let role = match (&*name, if_true) {
            _ if functions::known(&name).is_some() && name != "store" => None,
            _ if options.new_name(&name).is_some() => None,
            _ if options.is_skipped(&name) => None,
            ("true", Some(role)) => Some(role),
            ("false", Some(role)) => Some(if role == "get" { "put" } else { "get" }),
            _ if name.parse::<i64>().is_ok() || name.parse::<bool>().is_ok() => {
                has_failed.then_some(role)
            }
            _ => functions::by_name(&name),
        };
        role.map(|role| (name.to_string(), role.to_string()))
    };
    functions::roles(sample, options, phase).into_iter().filter_map(role).take(16).collect()
}

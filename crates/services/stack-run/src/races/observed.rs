//! Finds the races that happened in an ordinary fault-free run.
//!
//! Each symptom is only a suspicion until a control run, with one request at a time, lacks it.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::recipe::pair::{Pair, PairKind, Start};
use splitbrain_term::text::plural;

use super::compare::Difference;
use super::explain;
use super::facts::FactKind;
use super::trial::{A, B, Reply, Trial};
use crate::check::Failure;
use crate::check::race::{Contrast, Pattern, RACE_DATA, RACE_ERROR};
use crate::record::footprint::{Footprint, target};
use crate::record::snapshot::{Snapshot, Values};
use crate::record::{Call, Record};

/// Without a database conflict to explain them, fewer errors could be missing by chance.
const UNEXPLAINED_MIN: usize = 8;
/// How many of the following requests may overlap one.
const WINDOW: usize = 16;

/// The clients' HTTP requests, each with the calls that it caused.
pub struct Traffic<'a> {
    system: &'a System,
    record: &'a Record,
    requests: BTreeMap<CallId, Vec<CallId>>,
}

/// Two overlapping requests.
pub enum Symptom {
    /// The first got a server error.
    Error([CallId; 2]),
    /// They read the same thing from this table, and then both inserted into it.
    Inserts([CallId; 2], String),
}

fn is_server_error(call: &Call) -> bool {
    call.is_delivered && call.code().starts_with('5') && call.code() != "503"
}

impl<'a> Traffic<'a> {
    pub fn new(system: &'a System, record: &'a Record) -> Self {
        let mut requests = BTreeMap::new();
        for (id, call) in record.calls.iter_enumerated().filter(|it| it.1.is_work()) {
            if call.is_client_request(system) && call.is_http1() {
                requests.insert(id, Vec::new());
            } else if let Some(calls) = requests.get_mut(&record.root(id)) {
                calls.push(id);
            }
        }
        Self { system, record, requests }
    }

    /// The first symptom for each kind of request and each table.
    pub fn symptoms(&self) -> Vec<Symptom> {
        let (calls, mut errors, mut inserts) =
            (&self.record.calls, BTreeMap::new(), BTreeMap::new());
        for &one in self.requests.keys() {
            let later = self.requests.range(one..).skip(1).take(WINDOW).map(|it| *it.0);
            for other in later.take_while(|it| Some(calls[*it].sent) < calls[one].ended) {
                for pair @ [failed, _] in [[one, other], [other, one]] {
                    let footprints = || pair.map(|it| Footprint::of(self.calls_of(it)));
                    if is_server_error(&calls[failed])
                        && let [one, other] = footprints()
                        && (one.conflicts_with(&other) || one.touched.is_empty())
                    {
                        let key = (self.conflict(failed).is_none(), &calls[failed].kind);
                        errors.entry(key).or_insert(Symptom::Error(pair));
                    }
                }
                for (table, ..) in
                    self.checked_inserts(one).intersection(&self.checked_inserts(other))
                {
                    inserts
                        .entry(*table)
                        .or_insert_with(|| Symptom::Inserts([one, other], (*table).into()));
                }
            }
        }
        inserts.retain(|table, _| !self.system.races.ignores(table));
        errors.into_values().chain(inserts.into_values()).collect()
    }

    /// The finding, if the control run lacks the symptom. The snapshots are from the two runs.
    pub fn confirm(
        &self,
        symptom: &Symptom,
        control: &Self,
        snapshots: Option<[&Snapshot; 2]>,
    ) -> Option<Failure> {
        let (Symptom::Error(pair) | Symptom::Inserts(pair, _)) = *symptom;
        let request = &self.record.calls[pair[A]];
        let [own, serial] = [self, control].map(|traffic| {
            let ids = traffic.requests.keys().copied();
            Vec::from_iter(ids.filter(|it| traffic.record.calls[*it].kind == request.kind))
        });
        let served = serial.iter().filter(|it| control.record.calls[**it].is_delivered).count();
        let difference = match symptom {
            _ if served < own.iter().filter(|it| self.record.calls[**it].is_served()).count() => {
                return None;
            }
            Symptom::Error(_) => {
                let failures =
                    own.iter().filter(|it| is_server_error(&self.record.calls[**it])).count();
                let conflict = self.conflict(pair[A]);
                let recurs = |it: &CallId| {
                    is_server_error(&control.record.calls[*it])
                        && (conflict.is_none() || control.conflict(*it).is_some())
                };
                if serial.iter().any(recurs) || conflict.is_none() && failures < UNEXPLAINED_MIN {
                    return None;
                }
                let error = Reply {
                    call: Some(pair[A]),
                    status: request.code().parse().ok()?,
                    ..Reply::default()
                };
                let (actual, serial) =
                    (format!("{failures} of {}", own.len()), format!("0 of {served}"));
                let contrasts = vec![Contrast::new("errors".into(), actual, serial)];
                Difference {
                    id: RACE_ERROR,
                    error: Some(error),
                    contrasts,
                    ..Difference::default()
                }
            }
            Symptom::Inserts(_, table) => self.duplicates(pair, table, snapshots?)?,
        };
        let names = pair.map(|it| self.record.calls[it].kind.signature.to_string());
        let users = Pair { kind: PairKind::Users, steps: [0; 2], start: Start::Current };
        Some(explain::failure(self.record, &users, &names, &self.trial(pair), &difference))
    }

    fn calls_of(&self, request: CallId) -> impl Iterator<Item = &'a Call> + Clone {
        self.requests[&request].iter().map(|it| &self.record.calls[*it])
    }

    fn conflict(&self, request: CallId) -> Option<Pattern> {
        self.calls_of(request).find_map(|it| Pattern::of_error(it.code()))
    }

    fn inserts(&self, request: CallId) -> impl Iterator<Item = &'a Call> {
        self.calls_of(request).filter(|call| {
            call.kind.signature.verb == "INSERT"
                && call.response.as_ref().is_some_and(|it| it.rows > Some(0))
        })
    }

    /// The table, text and result of each read that a request followed with an insert.
    fn checked_inserts(&self, request: CallId) -> BTreeSet<(&'a str, &'a str, &'a str)> {
        let reads = self.calls_of(request).filter(|read| {
            !read.may_write()
                && self.inserts(request).any(|it| it.sent > read.sent && target(it) == target(read))
        });
        reads.map(|it| (target(it), &*it.text, it.result_text())).collect()
    }

    /// Looks for columns that are unique in sequence, but in which the pair inserted equal values.
    fn duplicates(
        &self,
        pair: [CallId; 2],
        table: &str,
        snapshots: [&Snapshot; 2],
    ) -> Option<Difference> {
        let [own, serial] = snapshots
            .map(|it| Some(it.0.iter().find(|it| it.0.name.eq_ignore_ascii_case(table))?.1));
        let (own, serial) = (own?, serial?);
        let is_ignored = |column: &str| self.system.races.ignores(&format!("{table}.{column}"));
        let names = own.iter().map(|it| &*it.column.name).filter(|it| !is_ignored(it));
        let repeating = Vec::from_iter(names.filter(|it| !repeated(own, &[it]).is_empty()));
        let is_inserted = |value: &&str| {
            pair.iter().all(|it| self.inserts(*it).any(|it| it.text.contains(value)))
        };
        let keys = repeating.chunks(1).chain([&repeating[..]]);
        let mut keys = keys.filter(|key| !key.is_empty() && repeated(serial, key).is_empty());
        let key =
            keys.find(|key| repeated(own, key).iter().any(|it| it.iter().any(is_inserted)))?;
        let subject = format!("{table}.{}", key.join("+"));
        let subjects = vec![(FactKind::Duplicate, subject.clone())];
        let [actual, serial] =
            [repeated(own, key).len() as u64, 0].map(|it| plural(it, "duplicate"));
        let contrasts = vec![Contrast::new(subject, actual, serial)];
        Some(Difference {
            id: RACE_DATA,
            surplus: subjects.iter().cloned().collect(),
            subjects,
            contrasts,
            ..Difference::default()
        })
    }

    fn trial(&self, pair: [CallId; 2]) -> Trial {
        let requests = vec![(pair[A].min(pair[B]), A), (pair[A].max(pair[B]), B)];
        let calls = requests
            .iter()
            .flat_map(|(id, side)| self.requests[id].iter().map(|it| (*it, Some(*side))));
        Trial { calls: calls.collect(), requests, ..Trial::default() }
    }
}

/// The values of these columns in each row that repeats an earlier one.
fn repeated<'a>(table: &'a [Values], key: &[&str]) -> Vec<Vec<&'a str>> {
    let columns = table.iter().filter(|it| key.contains(&&*it.column.name));
    let (count, mut seen) = (table.first().map_or(0, |it| it.rows.len()), BTreeSet::new());
    let rows = (0..count)
        .map(|row| Vec::from_iter(columns.clone().filter_map(|it| it.rows[row].as_deref())));
    rows.filter(|it| !seen.insert(it.clone())).collect()
}

//! Compares a trial with the references of its pair.

use std::collections::BTreeSet;

use splitbrain_core::{Fingerprint, SharedSort};
use splitbrain_stack_model::recipe::pair::PairKind;
use splitbrain_stack_model::text::secrets::{HIDDEN, Secrecy, secrecy};
use splitbrain_term::text::plural;

use super::facts::{CHANGE, Fact, FactKind, Fields, MASKED, Subject, shape, without};
use super::mask::{Mask, View, differing};
use super::trial::{A, B, Reply, Schedule, Trial};
use crate::check::race::{Contrast, RACE_DATA, RACE_ERROR, RACE_RETRY};
use crate::record::Record;

pub(crate) const RESPONSES: &str = "responses";
const ROWS_SHOWN: usize = 4;

pub(crate) struct References {
    pub kind: PairKind,
    pub trials: Vec<(Schedule, Trial)>,
}

#[derive(Clone, Default)]
pub struct Difference {
    pub id: &'static str,
    /// The response that no serial order got.
    pub error: Option<Reply>,
    pub(crate) subjects: Vec<Subject>,
    /// Those of which the trial has more facts than the most similar reference.
    pub(crate) surplus: BTreeSet<Subject>,
    pub(crate) contrasts: Vec<Contrast>,
    /// Whether the service rejected one of the requests.
    pub(crate) has_loser: bool,
    /// The finding's whole message, unless that is made from the other fields.
    pub(crate) headline: Option<String>,
    /// Whether every instance of a service has run a scheduled job.
    pub(crate) is_on_each_instance: bool,
}

impl Difference {
    /// The name of a call to a stub that was made too often.
    pub(crate) fn repeated_effect(&self) -> Option<&str> {
        let mut calls = self.surplus.iter().filter(|(kind, _)| *kind == FactKind::Called);
        calls.next().map(|(_, name)| name.as_str())
    }

    /// Is the same for another trial that differs in the same way.
    pub(crate) fn fingerprint(&self, trial: &Trial) -> u64 {
        Fingerprint::of(&(self.id, &self.subjects, &self.surplus, trial.statuses())).0
    }
}

impl References {
    /// Whether a trial repeats an earlier reference: the same calls, responses and kinds of facts.
    pub(crate) fn is_repetition(record: &Record, earlier: &Trial, trial: &Trial) -> bool {
        let kinds = |trial: &Trial| {
            let calls = trial.calls.iter().map(|(id, _)| &record.calls[*id]);
            Vec::from_iter(calls.map(|call| (&call.kind, call.effect())))
        };
        earlier.statuses() == trial.statuses()
            && shape(&earlier.facts) == shape(&trial.facts)
            && kinds(earlier) == kinds(trial)
            && changes(&earlier.facts) == changes(&trial.facts)
            && reads(&earlier.facts) == reads(&trial.facts)
    }

    pub(crate) fn compare(&self, trial: &Trial) -> Option<Difference> {
        match &trial.cut {
            Some(cut) => self.compare_cut(trial, cut),
            None => self.compare_results(trial),
        }
    }

    pub(super) fn compare_results(&self, trial: &Trial) -> Option<Difference> {
        let (mask, accepted) = (self.mask(), self.accepted(trial));
        let view = |trial: &Trial| {
            let mut view = mask.view(&trial.facts);
            // A failed attempt may leave a new file behind, which nothing refers to.
            let is_data = |kind| kind < FactKind::Duplicate || kind == FactKind::File;
            view.retain(|it, _| self.kind != PairKind::Retry || is_data(it.0));
            view
        };
        let actual = view(trial);
        let allowed = self
            .trials
            .iter()
            .filter(|it| self.is_serial(&it.0) || Some(&it.0) == accepted.as_ref());
        let views =
            allowed.filter(|_| !self.is_void(trial)).map(|it| (self.is_serial(&it.0), view(&it.1)));
        // Unless a reference matches, a complete serial run makes the clearest comparison.
        let (_, serial) = views
            .min_by_key(|(is_serial, it)| (*it != actual, !is_serial, distance(it, &actual)))?;
        let mut subjects = Vec::from_iter(differing(&actual, &serial));
        if subjects.iter().any(|it| it.0 == FactKind::Inserted) {
            subjects.retain(|it| it.0 != FactKind::Duplicate);
        }
        let is_retry = matches!(self.kind, PairKind::Retry | PairKind::Redelivery);
        let error = self.new_error(trial).filter(|_| !is_retry);
        // Two winners are harmless if they got the same response, and the order does not matter.
        let [one, other] = trial.replies.each_ref().map(|it| it.as_ref().map(|it| &it.content));
        let rows =
            |trial| Vec::from_iter(view(trial).into_iter().filter(|it| it.0.0 != FactKind::Read));
        let both_won = self.both_won(trial)
            && (one != other || self.serial().any(|it| rows(it) != rows(trial)));
        let count = |view: &View, subject| view.get(subject).map_or(0, Vec::len);
        let surplus: BTreeSet<_> =
            subjects.iter().filter(|it| count(&actual, it) > count(&serial, it)).cloned().collect();
        // A missing row is usually the result of some other difference in its table.
        subjects.shared_sort_by_key(|it| {
            (it.0.max(FactKind::Deleted), it.0 == FactKind::Inserted && !surplus.contains(it))
        });
        let responses =
            self.responses(trial).filter(|_| error.is_some() || both_won && subjects.is_empty());
        let contrasts =
            responses.into_iter().chain(subjects.iter().map(|it| contrast(it, &actual, &serial)));
        let id = match error {
            Some(_) => RACE_ERROR,
            None if subjects.is_empty() && !both_won => return None,
            None if is_retry => RACE_RETRY,
            None => RACE_DATA,
        };
        let has_loser = accepted.is_some();
        let contrasts = contrasts.collect();
        Some(Difference {
            id,
            error,
            surplus,
            contrasts,
            subjects,
            has_loser,
            ..Difference::default()
        })
    }

    /// If the trial rejected a request, the schedule with only the other one. A service may turn
    /// away a concurrent request, as long as that request has no effect.
    pub(crate) fn accepted(&self, trial: &Trial) -> Option<Schedule> {
        let is_rejected = |side: usize| {
            let is_usual = |reply: &Reply| self.replies(side).any(|it| it.shape == reply.shape);
            trial.replies[side]
                .as_ref()
                .is_some_and(|it| !it.is_error() && (!it.is_success() || !is_usual(it)))
        };
        let sides = match self.kind {
            PairKind::Retry => [trial.has_succeeded(B); 2],
            _ => [A, B].map(|side| !self.kind.has_two_orders() || !is_rejected(side)),
        };
        sides.contains(&false).then_some(Schedule::Only(sides))
    }

    /// Whether both requests succeeded, although every serial order rejects the second.
    pub(crate) fn both_won(&self, trial: &Trial) -> bool {
        let has_loser =
            |it: &Trial| it.replies.iter().flatten().any(|it| (400..500).contains(&it.status));
        self.kind.has_two_orders()
            && [A, B].iter().all(|it| trial.has_succeeded(*it))
            && self.serial().all(has_loser)
    }

    /// The tables and requests that cannot be compared.
    pub(crate) fn unstable(&self) -> impl Iterator<Item = String> {
        self.mask().unstable.into_iter().filter(|it| it.0 != FactKind::Duplicate).map(|it| it.1)
    }

    /// Whether the references have facts, but none that can be compared.
    pub(crate) fn is_all_unstable(&self) -> bool {
        let mask = self.mask();
        let mut facts = self.serial().flat_map(|trial| &trial.facts).peekable();
        facts.peek().is_some() && facts.all(|fact| mask.unstable.contains(&fact.subject))
    }

    fn is_void(&self, trial: &Trial) -> bool {
        match self.kind {
            // The service did without the lost call, or the hold made it time out.
            PairKind::Retry => trial.replies[B].is_none(),
            PairKind::Background => trial.held.is_none() || !trial.has_succeeded(A),
            PairKind::Callback => trial.held.is_none(),
            _ => false,
        }
    }

    pub(super) fn mask(&self) -> Mask {
        let twins = self.trials.iter().enumerate().filter_map(|(position, (schedule, trial))| {
            // It makes no difference which worker has done a job, even if it records its name.
            let (_, first) = self.trials[..position].iter().find(|(other, earlier)| {
                let are_ticks =
                    matches!((other, schedule), (Schedule::Ticks(..), Schedule::Ticks(..)));
                other == schedule || are_ticks && has_same_fields(earlier, trial)
            })?;
            Some([&first.facts[..], &trial.facts])
        });
        Mask::learn(&Vec::from_iter(twins))
    }

    fn is_serial(&self, schedule: &Schedule) -> bool {
        !matches!(schedule, Schedule::Only(_) | Schedule::Ticks(..))
            || Schedule::references(&self.kind).contains(schedule)
    }

    fn serial(&self) -> impl Iterator<Item = &Trial> {
        self.trials.iter().filter(|it| self.is_serial(&it.0)).map(|it| &it.1)
    }

    /// The responses that a side can get in sequence.
    fn replies(&self, side: usize) -> impl Iterator<Item = &Reply> {
        let sides = if self.kind == PairKind::Twice { A..=B } else { side..=side };
        self.serial().flat_map(move |it| it.replies[sides.clone()].iter().flatten())
    }

    fn new_error(&self, trial: &Trial) -> Option<Reply> {
        let is_new = |reply: &Reply, serial: Vec<&Reply>| {
            reply.is_error() && serial.iter().all(|it| !it.is_error())
                || !reply.is_allowed
                    && ![409, 412, 423, 429, 503].contains(&reply.status)
                    && serial.iter().all(|it| it.is_allowed)
        };
        let own = [A, B].into_iter().find_map(|side| {
            trial.replies[side].as_ref().filter(|it| is_new(it, self.replies(side).collect()))
        });
        // After a rejection, a read may fail just because there is nothing to read.
        let later = trial.reads.iter().find(|(key, reply)| {
            is_new(reply, self.trials.iter().filter_map(|it| it.1.reads.get(key)).collect())
        });
        own.or(later.map(|it| it.1)).cloned()
    }

    fn responses(&self, trial: &Trial) -> Option<Contrast> {
        let text = |trial: &Trial| {
            let replies = trial.replies.iter().zip(['A', 'B']);
            let replies = replies.filter_map(|(it, side)| {
                Some(format!("{side} got {}", status_text(it.as_ref()?.status)))
            });
            Vec::from_iter(replies).join(", ")
        };
        let (actual, serial) = (text(trial), text(self.serial().next()?));
        (actual != serial).then(|| Contrast::new(RESPONSES.into(), actual, serial))
    }
}

fn has_same_fields(one: &Trial, other: &Trial) -> bool {
    let [one, other] = [one, other].map(|trial| {
        let facts = trial.facts.iter();
        Vec::from_iter(facts.map(|fact| (&fact.subject, Vec::from_iter(fact.fields.keys()))))
    });
    one == other
}

/// By how much each number has changed.
fn changes(facts: &[Fact]) -> Vec<(&str, i128)> {
    let mut all = Vec::from_iter(facts.iter().flat_map(Fact::changes));
    all.shared_sort();
    all
}

/// How many values each later read has returned, which grows if a service keeps a list in memory.
fn reads(facts: &[Fact]) -> Vec<usize> {
    let reads = facts.iter().filter(|fact| matches!(fact.subject, (FactKind::Read, _)));
    reads.map(|fact| fact.fields.values().map(Vec::len).sum()).collect()
}

pub(super) fn status_text(status: u16) -> String {
    if status == 0 { "no response".into() } else { status.to_string() }
}

/// Orders views by similarity. Matching rows count most, because a read depends on them.
fn distance(one: &View, other: &View) -> (usize, usize) {
    let subjects = differing(one, other);
    (subjects.iter().filter(|it| it.0 != FactKind::Read).count(), subjects.len())
}

pub(super) fn contrast(subject: &Subject, actual: &View, serial: &View) -> Contrast {
    let [actual, serial] = [actual, serial].map(|it| it.get(subject).map_or(&[][..], |it| it));
    let describe = |own: &[Fields], other: &[Fields]| {
        let noun = match subject.0 {
            FactKind::Inserted => "new row",
            FactKind::Updated => "changed row",
            FactKind::Deleted => "deleted row",
            FactKind::Duplicate => "duplicate value",
            FactKind::Called => "call",
            FactKind::Read => "response",
            FactKind::Key => "changed key",
            FactKind::NewFile => "new file",
            FactKind::File => "changed file",
        };
        let mut rows = Some(without(own, other)).filter(|it| !it.is_empty()).unwrap_or(own.into());
        let is_partial = rows.len() < own.len() && own.iter().any(|it| !rows.contains(it));
        let count = plural(own.len() as u64, noun) + if is_partial { ", including" } else { "" };
        rows.dedup();
        let rows = rows
            .iter()
            .take(ROWS_SHOWN)
            .map(|it| describe_row(it, other))
            .filter(|it| !it.is_empty());
        rows.fold(count, |text, row| format!("{text} ({row})"))
    };
    Contrast::new(subject.1.clone(), describe(actual, serial), describe(serial, actual))
}

/// Starts with the fields in which a row differs from the others.
fn describe_row(row: &Fields, others: &[Fields]) -> String {
    let is_common = |field| others.iter().all(|it| it.get(field) == row.get(field));
    let is_blank = |values: &[String]| {
        values.iter().all(|it| it.ends_with(MASKED)) || values == [""] || values == ["null"]
    };
    let mut fields = Vec::from_iter(row.iter().filter(|(field, values)| {
        let has_value =
            field.1.strip_suffix(CHANGE).and_then(|it| row.get(&(field.0.clone(), it.into())));
        !(is_common(field) && is_blank(values)) && has_value.is_none_or(|it| is_blank(it))
    }));
    fields.shared_sort_by_key(|it| is_common(it.0));
    let texts = fields.into_iter().map(|(field @ (column, path), values)| {
        let name = format!("{column}{path}");
        let value = match secrecy(&name) {
            Secrecy::None => values.join(" "),
            _ if is_common(field) => HIDDEN.into(),
            _ => format!("{HIDDEN} (differs)"),
        };
        match name.strip_suffix(CHANGE) {
            Some(name) => {
                format!("{name} {}{value}", if value.starts_with('-') { "" } else { "+" })
            }
            None => format!("{name}={value}"),
        }
    });
    Vec::from_iter(texts).join(", ")
}

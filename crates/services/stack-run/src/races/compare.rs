//! Applies the one rule: a trial must end like one of the undisturbed histories that fit what its
//! client was told.

use std::collections::BTreeSet;

use splitbrain_core::{Fingerprint, SharedSort};
use splitbrain_stack_model::recipe::pair::PairKind;
use splitbrain_stack_model::text::secrets::{HIDDEN, Secrecy, secrecy};
use splitbrain_term::text::plural;

use super::exceptions::{Comparison, overshoots};
use super::facts::{
    CHANGE, Fact, FactKind, Field, Fields, MASKED, Subject, is_word, shape, without,
};
use super::mask::{Mask, View, differing};
use super::trial::{A, B, Reply, Schedule, Trial};
use crate::check::race::{Contrast, RACE_DATA, RACE_ERROR, RACE_RETRY, RACE_SUCCESS};
use crate::record::Record;

pub(crate) const RESPONSES: &str = "responses";
const ROWS_SHOWN: usize = 4;

#[derive(Clone)]
pub(crate) struct References {
    pub kind: PairKind,
    /// The name of request A.
    pub request: String,
    /// The tables that the other requests of the visit read.
    pub used_tables: BTreeSet<String>,
    /// The tables to which one user's visit adds several rows.
    pub shared_tables: BTreeSet<String>,
    pub trials: Vec<(Schedule, Trial)>,
}

/// A trial and its most similar reference, without the differences that are excused.
struct Nearest {
    actual: View,
    expected: View,
    warnings: Vec<String>,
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
    /// A field that has another value than in the reference, such as a job's status.
    pub(crate) wrong_value: Option<String>,
    /// The tables and columns in which the new or changed rows differ.
    pub(crate) wrong_columns: BTreeSet<(String, String)>,
    /// The last parts of the paths at which the later reads differ.
    pub(crate) wrong_fields: BTreeSet<String>,
    /// See [`References::shared_tables`].
    pub(crate) shared_tables: BTreeSet<String>,
    /// Whether the service rejected one of the requests.
    pub(crate) has_loser: bool,
    /// Whether both succeeded, with statuses or redirects that no serial order has.
    pub(crate) has_unusual_successes: bool,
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

    /// Whether the right number of rows were inserted, but with other values.
    pub(crate) fn has_only_wrong_new_rows(&self) -> bool {
        !self.wrong_columns.is_empty()
            && self.surplus.is_empty()
            && self.subjects.iter().all(|(kind, _)| *kind == FactKind::Inserted)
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
        let Nearest { actual, expected, .. } = self.nearest(trial)?;
        let mut subjects = Vec::from_iter(differing(&actual, &expected));
        if subjects.iter().any(|it| it.0 == FactKind::Inserted) {
            subjects.retain(|it| it.0 != FactKind::Duplicate);
        }
        let count = |view: &View, subject| view.get(subject).map_or(0, Vec::len);
        let surplus: BTreeSet<_> = subjects
            .iter()
            .filter(|it| count(&actual, it) > count(&expected, it))
            .cloned()
            .collect();
        // A missing row is usually the result of some other difference in its table.
        subjects.shared_sort_by_key(|it| {
            (it.0.max(FactKind::Deleted), it.0 == FactKind::Inserted && !surplus.contains(it))
        });

        let is_repeat =
            matches!(self.kind, PairKind::Retry | PairKind::Redelivery | PairKind::Reload);
        let error = self.new_error(trial).filter(|_| !is_repeat);
        let has_two_winners = self.has_two_winners(trial);
        let is_unretried = trial.cut.is_some() && trial.replies[B].is_none();
        let is_overdone = !surplus.is_empty()
            || subjects.iter().any(|subject| {
                let mut rows = actual.get(subject).into_iter().flatten();
                rows.any(|row| overshoots(row, expected.get(subject)))
            });
        let id = match error {
            Some(_) => RACE_ERROR,
            None if subjects.is_empty() && !has_two_winners => return None,
            None if is_unretried && !is_overdone => RACE_SUCCESS,
            None if is_repeat => RACE_RETRY,
            None => RACE_DATA,
        };

        let responses = self.responses(trial).filter(|_| error.is_some() || subjects.is_empty());
        let data = subjects.iter().map(|it| contrast(it, &actual, &expected));
        let mut contrasts = Vec::from_iter(responses.into_iter().chain(data));
        if matches!(self.kind, PairKind::Retry | PairKind::Reload) {
            contrasts.iter_mut().for_each(|contrast| contrast.label = "undisturbed");
        }

        Some(Difference {
            id,
            error,
            surplus,
            contrasts,
            wrong_value: subjects.iter().find_map(|it| wrong_value(it, &actual, &expected)),
            wrong_columns: wrong_columns(&subjects, &actual, &expected),
            wrong_fields: wrong_fields(&subjects, &actual, &expected),
            subjects,
            shared_tables: self.shared_tables.clone(),
            has_loser: self.accepted(trial).is_some(),
            has_unusual_successes: [A, B].iter().all(|side| trial.has_succeeded(*side))
                && self.serial().all(|serial| destinations(serial) != destinations(trial)),
            ..Difference::default()
        })
    }

    /// What the exceptions have excused in a trial.
    pub(crate) fn warnings(&self, trial: &Trial) -> Vec<String> {
        self.nearest(trial).map(|nearest| nearest.warnings).unwrap_or_default()
    }

    /// Whether a trial may end like the references on a schedule.
    pub(crate) fn allows(&self, trial: &Trial, schedule: &Schedule) -> bool {
        let is_one_request =
            trial.cut.as_ref().is_some_and(|cut| cut.has_key || trial.replies[B].is_none());

        match schedule {
            Schedule::Serial(_) if is_one_request => false,
            _ => self.is_serial(schedule) || self.accepted(trial).as_ref() == Some(schedule),
        }
    }

    /// Whether two trials have the same facts, apart from those that vary anyway.
    pub(crate) fn are_alike(&self, one: &Trial, other: &Trial) -> bool {
        let mask = self.mask();
        mask.view(&one.facts) == mask.view(&other.facts)
    }

    fn nearest(&self, trial: &Trial) -> Option<Nearest> {
        if self.is_void(trial) {
            return None;
        }

        let mask = self.mask();
        let (first, first_trial) = self.trials.first()?;
        let undisturbed = self.trials.iter().filter(|(schedule, _)| schedule == first);
        let undisturbed = &Vec::from_iter(undisturbed.map(|(_, reference)| reference));
        let (once, actual) = (&mask.view(&first_trial.facts), mask.view(&trial.facts));

        let allowed = self.trials.iter().filter(|(schedule, _)| self.allows(trial, schedule));
        let candidates = allowed.map(|(schedule, reference)| {
            let mut comparison = Comparison {
                trial,
                undisturbed,
                once,
                used_tables: &self.used_tables,
                actual: actual.clone(),
                expected: mask.view(&reference.facts),
                warnings: Vec::new(),
            };

            comparison.allow_harmless_calls();
            if self.kind == PairKind::Timers || !trial.calls_of(None).is_empty() {
                comparison.allow_other_workers();
            }
            if let Some(cut) = &trial.cut {
                comparison.allow_aftermath(cut, &self.request);
            } else if self.kind == PairKind::Reload {
                comparison.allow_statistics(&self.request);
            }

            let Comparison { actual, expected, warnings, .. } = comparison;
            (self.is_serial(schedule), Nearest { actual, expected, warnings })
        });

        // Unless a reference matches, a complete serial run makes the clearest comparison.
        let nearest =
            candidates.min_by_key(|(is_serial, Nearest { actual, expected, warnings })| {
                (actual != expected, !is_serial, distance(actual, expected), warnings.len())
            });
        nearest.map(|(_, nearest)| nearest)
    }

    /// Two winners are harmless if they got the same response, and the order does not matter.
    fn has_two_winners(&self, trial: &Trial) -> bool {
        let [one, other] = trial.replies.each_ref().map(|it| it.as_ref().map(|it| &it.content));
        let data = |trial: &Trial| {
            let mut view = self.mask().view(&trial.facts);
            view.retain(|(kind, _), _| *kind != FactKind::Read);
            view
        };
        self.both_won(trial) && (one != other || self.serial().any(|it| data(it) != data(trial)))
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
            PairKind::Retry => [trial.is_acknowledged(); 2],
            // B may find that A has already done what it wanted.
            PairKind::StalePage(_) => [true, false],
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

    /// What differs between the first two references, unless it may be a generated value. That is
    /// the number of rows or calls, or a word that `earlier` facts have too, such as a status.
    pub(crate) fn disagreement(&self, earlier: &[Fact]) -> Option<String> {
        let [(_, one), (_, other), ..] = &self.trials[..] else { return None };
        let outline = |trial: &Trial| {
            let mut view = View::new();
            for Fact { subject, fields, .. } in
                trial.facts.iter().filter(|it| it.subject.0 <= FactKind::Called)
            {
                let is_known = |word: &str| earlier.iter().any(|fact| fact.mentions(word));
                let words =
                    fields.iter().filter(|(_, values)| is_word(values) && is_known(&values[0]));
                view.entry(subject.clone()).or_default().push(Fields::from_iter(
                    words.map(|(field, word)| (field.clone(), word.clone())),
                ));
            }
            view.values_mut().for_each(|rows| rows.shared_sort());
            view
        };

        let (one, other) = (outline(one), outline(other));
        let Contrast { subject, actual, serial, .. } =
            contrast(differing(&one, &other).first()?, &one, &other);
        Some(format!("{subject} gets {actual} or {serial}"))
    }

    /// Whether the references have facts, but none that can be compared.
    pub(crate) fn is_all_unstable(&self) -> bool {
        let mask = self.mask();
        let mut facts = self.serial().flat_map(|trial| &trial.facts).peekable();
        facts.peek().is_some() && facts.all(|fact| mask.unstable.contains(&fact.subject))
    }

    fn is_void(&self, trial: &Trial) -> bool {
        match self.kind {
            // The call never came, or the hold made the service time out.
            PairKind::Background => trial.held.is_none() || !trial.has_succeeded(A),
            PairKind::Callback | PairKind::Retry => trial.held.is_none(),
            _ => false,
        }
    }

    fn mask(&self) -> Mask {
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

/// The statuses of a pair's responses, each with the start of its redirect.
fn destinations(trial: &Trial) -> BTreeSet<Vec<&str>> {
    let replies = trial.replies.iter().flatten();
    replies.map(|reply| reply.shape.split(' ').take(2).collect()).collect()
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

/// Such as `jobs.status is running instead of done`.
fn wrong_value(subject: &Subject, actual: &View, expected: &View) -> Option<String> {
    let ([row], [usual]) = (&actual.get(subject)?[..], &expected.get(subject)?[..]) else {
        return None;
    };

    row.iter().filter(|_| subject.0 <= FactKind::Updated).find_map(|(field, values)| {
        let (name, usual) = (format!("{}.{}{}", subject.1, field.0, field.1), usual.get(field)?);
        let is_telling = values != usual && is_word(values) && is_word(usual);
        (is_telling && secrecy(&field.0) == Secrecy::None)
            .then(|| format!("{name} is {} instead of {}", values[0], usual[0]))
    })
}

fn wrong_columns(
    subjects: &[Subject],
    actual: &View,
    expected: &View,
) -> BTreeSet<(String, String)> {
    let mut columns = BTreeSet::new();
    let count = |view: &View, subject: &Subject| view.get(subject).map(Vec::len);
    let has_wrong_values = |subject: &&Subject| match subject.0 {
        FactKind::Inserted => count(actual, subject) == count(expected, subject),
        kind => kind == FactKind::Updated,
    };

    for subject in subjects.iter().filter(has_wrong_values) {
        let fields = differing_fields(subject, actual, expected).into_iter();
        columns.extend(fields.map(|(column, _)| (subject.1.clone(), column.clone())));
    }
    columns
}

fn wrong_fields(subjects: &[Subject], actual: &View, expected: &View) -> BTreeSet<String> {
    let reads = subjects.iter().filter(|(kind, _)| *kind == FactKind::Read);
    let fields = reads.flat_map(|subject| differing_fields(subject, actual, expected));
    let paths = fields.map(|(column, path)| format!("{column}{path}").replace("[]", ""));
    paths.filter_map(|path| Some(path.rsplit('.').next()?.to_owned())).collect()
}

fn differing_fields<'v>(subject: &Subject, one: &'v View, other: &'v View) -> Vec<&'v Field> {
    let [one, other] = [one, other]
        .map(|view| BTreeSet::from_iter(view.get(subject).into_iter().flatten().flatten()));
    one.symmetric_difference(&other).map(|(field, _)| *field).collect()
}

fn contrast(subject: &Subject, actual: &View, serial: &View) -> Contrast {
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

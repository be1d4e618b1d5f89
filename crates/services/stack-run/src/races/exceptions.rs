//! The differences from an undisturbed history that are not bugs.
//!
//! Each exception changes a trial's view to agree with the reference, and most leave a warning.
//! None depends on the name of a route or a table.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::text::words;

use super::effects::{Effect, EffectKind, repetition};
use super::facts::{CHANGE, Fact, FactKind, Field, Fields, Subject, millionths};
use super::mask::{View, differing};
use super::points::{Cut, Stage};
use super::trial::{A, B, Trial};

/// The stems of the columns and values that record a failure.
const FAILURES: [&str; 9] =
    ["abort", "cancel", "declin", "error", "fail", "reject", "timeout", "uncertain", "unknown"];
/// The stems of the columns that count attempts.
const ATTEMPTS: [&str; 4] = ["attempt", "execution", "retr", "tries"];
pub(super) const BLANKS: [&str; 4] = ["", "0", "false", "null"];

/// A trial beside one of its references.
pub(super) struct Comparison<'a> {
    pub(super) trial: &'a Trial,
    /// The references in which the request was sent once, and the view of the first.
    pub(super) undisturbed: &'a [&'a Trial],
    pub(super) once: &'a View,
    /// The tables that the other requests of the visit read.
    pub(super) used_tables: &'a BTreeSet<String>,
    pub(super) actual: View,
    pub(super) expected: View,
    pub(super) warnings: Vec<String>,
}

impl Comparison<'_> {
    /// A lookup has no effect, and an idempotent call only has one the first time.
    pub(super) fn allow_harmless_calls(&mut self) {
        for subject in differing(&self.actual, &self.expected) {
            match self.effect(&subject).map(|effect| effect.kind) {
                Some(EffectKind::Lookup) => {
                    let (actual, expected) = self.count(&subject);
                    let warning =
                        format!("{} can be repeated, and seems to be a lookup", subject.1);
                    self.warnings.extend((actual > expected.max(1)).then_some(warning));
                    self.agree(&subject);
                }
                Some(EffectKind::Idempotent) => {
                    self.actual.entry(subject.clone()).and_modify(Vec::dedup);
                    self.expected.entry(subject).and_modify(Vec::dedup);
                }
                _ => {}
            }
        }
    }

    /// Jobs that record their worker share that value if one worker happens to do them all.
    pub(super) fn allow_other_workers(&mut self) {
        for subject in differing(&self.actual, &self.expected) {
            let (actual, expected) = self.count(&subject);
            if subject.0 == FactKind::Duplicate && actual < expected {
                self.agree(&subject);
            }
        }
    }

    /// A page may count how often it is loaded, and keep a numbered row for each time.
    pub(super) fn allow_statistics(&mut self, request: &str) {
        for subject in differing(&self.actual, &self.expected) {
            let rows = self.actual.get(&subject).into_iter().flatten();
            let mut changes = rows.flatten().filter(|((_, path), _)| path.ends_with(CHANGE));
            let has_numbers = changes.clone().next().is_some();

            // Two loads have added one each.
            let is_counter = has_numbers && changes.all(|(_, by)| by == &["2"]);
            if is_counter || !has_numbers && self.is_unused(&subject) || self.is_numbered(&subject)
            {
                self.warnings.push(format!("each reload of {request} writes to {}", subject.1));
                self.agree(&subject);
            }
        }
        self.leave_out(|kind| matches!(kind, FactKind::Read | FactKind::Duplicate));
    }

    pub(super) fn allow_aftermath(&mut self, cut: &Cut, request: &str) {
        // The client only knows what to expect if its last attempt has clearly succeeded. A crash
        // may also have ended its session.
        let is_denied = |status| cut.is_crash && [401, 403].contains(&status);
        let can_read = self.trial.is_acknowledged()
            && !self.trial.reads.values().any(|reply| is_denied(reply.status));
        self.leave_out(|kind| kind == FactKind::Duplicate || kind == FactKind::Read && !can_read);

        self.leave_out_attempts();
        self.allow_recorded_failure(request);
        self.allow_calls_in_doubt(cut, request);
        self.allow_leftovers(cut, request);
    }

    fn leave_out_attempts(&mut self) {
        for view in [&mut self.actual, &mut self.expected] {
            for rows in view.values_mut() {
                for row in rows.iter_mut() {
                    row.retain(|(column, path), _| {
                        !has_stem(&format!("{column}{path}"), &ATTEMPTS)
                    });
                }
                rows.shared_sort();
            }
        }
    }

    /// A service may give up on the work if it says so, but must not do too much of it.
    fn allow_recorded_failure(&mut self, request: &str) {
        let mut has_given_up = self.has_unusual_response();
        let is_redone = self.trial.replies[B].is_some() && self.trial.is_acknowledged();

        for subject in differing(&self.actual, &self.expected) {
            let Some(mut rows) = self.actual.get(&subject).cloned() else { continue };
            let count = rows.len();
            rows.retain(|row| {
                !self.records_failure(&subject, row) || overshoots(row, self.expected.get(&subject))
            });
            if rows.len() == count || matches!(subject.0, FactKind::Called | FactKind::Read) {
                continue;
            }

            // The failed attempt may keep a row of its own, beside those of a successful retry.
            let is_beside = subject.0 == FactKind::Inserted && rows.len() >= self.count(&subject).1;
            if !(is_redone && is_beside) {
                let table = &subject.1;
                self.warnings.push(format!("{request} can fail for good, which {table} records"));
                has_given_up = true;
            }

            if rows.is_empty() {
                self.actual.remove(&subject);
            } else {
                self.actual.insert(subject, rows);
            }
            self.leave_out(|kind| kind == FactKind::Read);
        }

        for subject in differing(&self.actual, &self.expected).iter().filter(|_| has_given_up) {
            let (actual, expected) = self.count(subject);
            let mut rows = self.actual.get(subject).into_iter().flatten();
            if actual <= expected && !rows.any(|row| overshoots(row, self.expected.get(subject))) {
                self.agree(subject);
            }
        }
    }

    /// No service can prevent both the loss and the repetition of a message, unless its provider
    /// has idempotency keys. A payment gets no such excuse.
    fn allow_calls_in_doubt(&mut self, cut: &Cut, request: &str) {
        let calls = self.actual.keys().chain(self.expected.keys()).cloned();
        for subject in BTreeSet::from_iter(calls) {
            let Some(effect) = self.effect(&subject) else { continue };
            let (name, once) = (&subject.1, self.once.get(&subject));

            // Two requests may well pay twice, but a user who retries has asked for only one.
            if let Some(once) = once.filter(|_| effect.must_not_repeat()) {
                self.expected.entry(subject.clone()).and_modify(|calls| calls.clone_from(once));
            }

            let (actual, expected) = self.count(&subject);
            let is_payment = effect.kind == EffectKind::Payment;
            let is_in_doubt = cut.leaves_doubt && !effect.has_keys && !is_payment;

            if once.is_none() {
                self.agree(&subject);
            } else if actual > expected && self.is_undone(effect) {
                let warning = format!("{request} can repeat its {name}, and then seems to undo it");
                self.warnings.push(warning);
                self.agree(&subject);
            } else if actual < expected && !is_payment {
                self.warnings.push(format!("a fault can lose the {name} of {request}"));
                self.agree(&subject);
            } else if actual > 1 && (actual == expected || actual > expected && is_in_doubt) {
                let is_repeated = once.is_some_and(|once| actual > once.len());
                let warning = format!("{} if {request} is retried", repetition(name));
                self.warnings.extend(is_repeated.then_some(warning));
                self.agree(&subject);
            }
        }
    }

    /// A request may leave a file that nothing refers to, or do without a row that nothing uses.
    fn allow_leftovers(&mut self, cut: &Cut, request: &str) {
        let has_rows = self.trial.facts.iter().any(Fact::is_row);
        let is_at_once = self.trial.replies[B].is_none() && cut.stage != Stage::Background;

        for subject in differing(&self.actual, &self.expected) {
            let (actual, expected) = self.count(&subject);

            if subject.0 == FactKind::NewFile && actual > expected {
                self.agree(&subject);
            } else if has_rows && is_at_once && actual < expected && self.is_unused(&subject) {
                let table = &subject.1;
                self.warnings.push(format!("{request} can succeed without its write to {table}"));
                self.agree(&subject);
            }
        }
    }

    /// Whether the first attempt has succeeded, but told the client that something went wrong.
    fn has_unusual_response(&self) -> bool {
        let Some(reply) = self.trial.replies[A].as_ref().filter(|it| it.is_success()) else {
            return false;
        };
        let usual = Vec::from_iter(self.undisturbed.iter().filter_map(|it| it.replies[A].as_ref()));
        let usual_contents = || usual.iter().filter_map(|reply| reply.content.as_ref());

        let mut fields = reply.content.iter().flat_map(|content| &content.fields);
        let has_failure = fields.any(|(field, values)| {
            is_failure(field, values)
                && usual_contents().all(|it| it.fields.get(field) != Some(values))
        });
        has_failure || usual.iter().all(|usual| usual.shape != reply.shape)
    }

    /// Whether a row has a value that no undisturbed row has, and that is about a failure. A word
    /// that the service has only ever written after the fault must be.
    fn records_failure(&self, subject: &Subject, row: &Fields) -> bool {
        let usual_rows = || self.once.get(subject).into_iter().flatten();
        let is_reaction = |value: &String| {
            self.trial.written_words.contains(value)
                && self.undisturbed.iter().all(|usual| !usual.written_words.contains(value))
        };

        row.iter().any(|(field, values)| {
            let is_unusual = usual_rows().all(|usual| usual.get(field) != Some(values));
            is_unusual && (is_failure(field, values) || values.iter().any(is_reaction))
        })
    }

    /// Whether the provider has accepted a call that it never gets otherwise, such as a refund.
    fn is_undone(&self, effect: Effect) -> bool {
        self.trial.effects.iter().any(|(name, other)| {
            let is_accepted = self.trial.facts.iter().any(|fact| fact.subject.1 == *name);
            let is_usual = self.undisturbed.iter().any(|usual| usual.effects.contains_key(name));
            other.stub == effect.stub
                && other.kind != EffectKind::Lookup
                && is_accepted
                && !is_usual
        })
    }

    /// Whether a new row has, apart from its ID, the number that a counter of loads has reached.
    fn is_numbered(&self, subject: &Subject) -> bool {
        let facts = &self.trial.facts;
        let mut counts = facts.iter().flat_map(|fact| {
            let counters =
                fact.fields.iter().filter(|((_, path), by)| path == CHANGE && **by == ["2"]);
            counters
                .filter_map(|((column, _), _)| fact.fields.get(&(column.clone(), String::new())))
        });

        let rows = facts.iter().filter(|fact| fact.subject == *subject);
        let cells =
            rows.flat_map(|row| &row.fields).filter(|((column, _), _)| !column.ends_with("id"));
        subject.0 == FactKind::Inserted
            && counts.any(|count| cells.clone().filter(|(_, value)| *value == count).count() == 1)
    }

    fn is_unused(&self, (kind, table): &Subject) -> bool {
        let reads_differ =
            differing(&self.actual, &self.expected).iter().any(|it| it.0 == FactKind::Read);
        *kind <= FactKind::Deleted && !self.used_tables.contains(table) && !reads_differ
    }

    fn effect(&self, (kind, name): &Subject) -> Option<Effect> {
        let mut trials = self.undisturbed.iter().chain([&self.trial]);
        trials
            .find_map(|trial| trial.effects.get(name).copied())
            .filter(|_| *kind == FactKind::Called)
    }

    /// How many facts the trial and the reference have about a subject.
    fn count(&self, subject: &Subject) -> (usize, usize) {
        let count = |view: &View| view.get(subject).map_or(0, Vec::len);
        (count(&self.actual), count(&self.expected))
    }

    fn agree(&mut self, subject: &Subject) {
        self.actual.remove(subject);
        self.expected.remove(subject);
    }

    fn leave_out(&mut self, is_left_out: impl Fn(FactKind) -> bool) {
        self.actual.retain(|(kind, _), _| !is_left_out(*kind));
        self.expected.retain(|(kind, _), _| !is_left_out(*kind));
    }
}

/// Whether a number in a row has moved further than it does in any of the reference's rows.
pub(super) fn overshoots(row: &Fields, usual: Option<&Vec<Fields>>) -> bool {
    let size = |values: &Vec<String>| Some(millionths(values.first()?)?.abs());
    let mut changes = row.iter().filter(|((_, path), _)| path.ends_with(CHANGE));

    changes.any(|(field, values)| {
        let largest = usual.into_iter().flatten().filter_map(|it| size(it.get(field)?)).max();
        largest.is_some() && size(values) > largest
    })
}

/// Whether a field has a value such as `failed`, or a name such as `last_error` and any value.
fn is_failure((column, path): &Field, values: &[String]) -> bool {
    let is_named = has_stem(column, &FAILURES) || has_stem(path, &FAILURES);
    let mut values = values.iter().filter(|value| !BLANKS.contains(&value.as_str()));
    values.any(|value| is_named || has_stem(value, &FAILURES) || value.eq_ignore_ascii_case("dead"))
}

fn has_stem(text: &str, stems: &[&str]) -> bool {
    words(text).iter().any(|word| stems.iter().any(|stem| word.starts_with(stem)))
}

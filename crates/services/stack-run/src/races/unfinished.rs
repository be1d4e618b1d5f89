//! Finds the jobs that seem to leave their work undone even without a disturbance.
//!
//! Such a job is no standard of what is correct. Only the owner knows whether `running` is the end
//! of the work, so the test is inconclusive until one of their checks says so.

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::text::words;

use super::exceptions::BLANKS;
use super::facts::{Fact, FactKind, Field, is_word};
use super::step::Step;
use super::tables::Table;

/// It is the only state that speaks of a job even if none has been seen.
const QUEUED: &str = "queued";
const OPEN_STATES: [&str; 7] =
    ["error", "failed", "in_progress", "processing", QUEUED, "running", "started"];
/// An order or a subscription rightly stays like this until its customer pays.
const WAITING_STATES: [&str; 2] = ["pending", "trialing"];

/// A row that has a value such as `running` after a step and its job.
struct OpenRow<'a> {
    table: &'a Table,
    row: &'a Fact,
    field: &'a Field,
    state: &'a str,
}

/// Says what cannot be tested because of each such job.
pub(crate) fn jobs(system: &System, tables: &[Table], steps: &[Step]) -> Vec<String> {
    let mut sentences = Vec::new();

    for (position, step) in steps.iter().enumerate() {
        let lasting_row = |user: usize| {
            let rest = steps[position..].iter().flat_map(|later| &later.facts[user]);
            let mut rows = step.facts[user].iter().flat_map(|row| open_rows(tables, row));

            rows.find(|open| {
                let moves_on = rest.clone().any(|other| open.is_followed_by(other));
                open.is_work_of(step) && !moves_on && !open.is_checked(system)
            })
        };

        // If the two users disagree, the trials' references say so.
        let is_usual = step.facts[1].is_empty() || lasting_row(1).is_some();
        let is_reported = is_usual && !system.races.ignores(&step.name);
        sentences.extend(lasting_row(0).filter(|_| is_reported).map(|open| open.describe(step)));
    }
    sentences
}

/// A status inside a JSON column is usually a copy of some provider's response.
fn open_rows<'a>(tables: &'a [Table], row: &'a Fact) -> impl Iterator<Item = OpenRow<'a>> {
    let (kind, name) = &row.subject;
    let table = tables.iter().find(|table| table.name == *name && *kind <= FactKind::Updated);

    row.fields.iter().filter_map(move |(field @ (column, path), values)| {
        let [state] = &values[..] else { return None };
        let is_open = path.is_empty() && is_open(column, state);
        is_open.then_some(OpenRow { table: table?, row, field, state })
    })
}

fn is_open(column: &str, value: &str) -> bool {
    // A place such as Wyoming has letters of both cases.
    let is_activity = is_word(&[value.into()]) && value.to_lowercase().ends_with("ing");
    let value = value.to_lowercase();

    let is_open_here = match words(column).last().map(String::as_str) {
        Some("status" | "state") => is_activity && !WAITING_STATES.contains(&value.as_str()),
        Some("error") => !BLANKS.contains(&value.as_str()),
        _ => false,
    };
    is_open_here || OPEN_STATES.contains(&value.as_str())
}

impl OpenRow<'_> {
    /// Nothing shows which of SQLite's tables a job reads.
    fn is_work_of(&self, step: &Step) -> bool {
        let is_used = step.background.as_ref().is_some_and(|job| {
            self.table.is_sqlite() || job.footprint.touched.contains(&self.table.name)
        });
        is_used || self.state.eq_ignore_ascii_case(QUEUED)
    }

    /// Whether another write deletes the row, changes its state, or is the next row of a history.
    fn is_followed_by(&self, other: &Fact) -> bool {
        let fields = || self.row.fields.keys().filter(|field| *field != self.field);
        let is_key = |(column, _): &Field| self.table.is_key(column);
        let is_same = |field: &Field| self.row.fields.get(field) == other.fields.get(field);

        let is_alike = fields().filter(|field| !is_key(field)).all(is_same);
        let has_key = fields().any(is_key);
        let is_same_row = fields().filter(|field| is_key(field)).all(is_same);
        let is_new = self.row.subject.0 == FactKind::Inserted;

        let state = other.fields.get(self.field).and_then(|values| values.first());
        let (column, _) = self.field;

        match other.subject.0 {
            _ if other.subject.1 != self.table.name => false,
            FactKind::Deleted => is_same_row && (has_key || is_alike),
            FactKind::Updated => is_same_row && state.is_some_and(|state| state != self.state),
            FactKind::Inserted => {
                is_new && is_alike && state.is_some_and(|state| !is_open(column, state))
            }
            _ => false,
        }
    }

    /// A check that passes, and names this very value, allows it.
    fn is_checked(&self, system: &System) -> bool {
        let (column, _) = self.field;

        system.checks.iter().any(|check| {
            let names = || check.source.split(|it: char| !it.is_alphanumeric() && it != '_');
            let mentions = |name: &str| names().any(|other| other.eq_ignore_ascii_case(name));
            mentions(&self.table.name) && mentions(column) && mentions(self.state)
        })
    }

    fn describe(&self, step: &Step) -> String {
        let Self { table, field: (column, _), state, .. } = self;
        let name = format!("{}.{column}", table.name);

        // An error's text may be long, and have secrets.
        let is_status = state.chars().all(|letter| letter.is_alphabetic() || letter == '_');
        let (state, check) =
            if is_status { (*state, "allow it in a `sql` check, or ") } else { ("set", "") };

        format!(
            "the background work of {}: {name} stays {state} even without a disturbance. Fix the \
             job, or raise `settle` under [test] if it is only slow. If that value is final, \
             {check}add \"{name}\" to `ignore` under [races]",
            step.name
        )
    }
}

//! Finds the jobs that seem to leave their work undone even without a disturbance.
//!
//! Such a job is no standard of what is correct. Only the owner knows whether `running` is the end
//! of the work, so the test is inconclusive until one of their checks says so.

use splitbrain_stack_model::config::System;

use super::facts::{Fact, FactKind, Field, is_word};
use super::step::Step;

const OPEN_STATES: [&str; 7] =
    ["error", "failed", "in_progress", "processing", "queued", "running", "started"];

/// A column in which a job leaves a value such as `running`.
struct OpenState<'a> {
    table: &'a str,
    field: &'a Field,
    value: &'a str,
}

/// Says what cannot be tested because of each such job.
pub(crate) fn jobs(system: &System, steps: &[Step]) -> Vec<String> {
    let mut sentences = Vec::new();

    for (position, step) in steps.iter().enumerate() {
        if step.background.is_none() || system.races.ignores(&step.name) {
            continue;
        }

        let later = steps[position + 1..].iter().take_while(|later| later.session == step.session);
        let updates = later.flat_map(facts).filter(|fact| fact.subject.0 == FactKind::Updated);
        let writes = Vec::from_iter(facts(step).chain(updates));

        let mut states = facts(step).flat_map(open_states);
        let lasting = states.find(|state| !state.moves_on(&writes) && !state.is_checked(system));

        if let Some(OpenState { table, field: (column, _), value }) = lasting {
            sentences.push(format!(
                "the job of {}, which leaves {table}.{column} as {value} even without a \
                 disturbance. If that is intended, add a check that says what {table}.{column} \
                 may end as",
                step.name
            ));
        }
    }
    sentences
}

/// What a step has added or changed.
fn facts(step: &Step) -> impl Iterator<Item = &Fact> {
    step.facts.iter().flatten().filter(|fact| fact.subject.0 <= FactKind::Updated)
}

/// A status inside a JSON column is usually a copy of some provider's response.
fn open_states(fact: &Fact) -> impl Iterator<Item = OpenState<'_>> {
    let (_, table) = &fact.subject;

    fact.fields.iter().filter_map(move |(field @ (_, path), values)| {
        let [value] = &values[..] else { return None };
        (path.is_empty() && is_open(value)).then_some(OpenState { table, field, value })
    })
}

fn is_open(value: &str) -> bool {
    OPEN_STATES.contains(&value.to_lowercase().as_str())
}

impl OpenState<'_> {
    /// Whether the column also gets a final value, in a later request or in a row of a history.
    fn moves_on(&self, writes: &[&Fact]) -> bool {
        let rows = writes.iter().filter(|fact| fact.subject.1 == self.table);
        let mut values = rows.filter_map(|fact| fact.fields.get(self.field));
        values.any(|values| is_word(values) && !is_open(&values[0]))
    }

    fn is_checked(&self, system: &System) -> bool {
        let (column, _) = self.field;

        system.checks.iter().any(|check| {
            let names = || check.source.split(|it: char| !it.is_alphanumeric() && it != '_');
            let mentions = |name: &str| names().any(|other| other.eq_ignore_ascii_case(name));
            mentions(self.table) && mentions(column)
        })
    }
}

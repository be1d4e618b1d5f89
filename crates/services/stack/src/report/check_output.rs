//! A failed check with its redacted output, as a table if it returned rows.

use serde::Serialize;
use splitbrain_stack_model::config::{Rule, System};
use splitbrain_stack_model::text::bare;
use splitbrain_stack_model::text::secrets::{HIDDEN, Secrets};
use splitbrain_stack_run::check::{CHECK, Failure};
use splitbrain_stack_run::record::{Record, hide_column};
use splitbrain_term::text::shown;

const ROWS_MAX: usize = 100;
const VALUE_MAX: usize = 1_000;

#[derive(Serialize)]
pub(super) struct CheckOutput {
    name: String,
    /// Its query or command.
    source: String,
    /// If set, `rows` has only the effects of the operation with this ID.
    id: Option<String>,
    #[serde(flatten)]
    table: Table,
}

/// Plain output has no columns, and each of its lines is a row.
#[derive(Serialize)]
struct Table {
    columns: Vec<String>,
    rows: Vec<Vec<String>>,
    /// The number of rows, including those that were left out.
    count: usize,
}

impl CheckOutput {
    pub(super) fn new(system: &System, record: &Record, failure: &Failure) -> Option<Self> {
        let (check, output) = (&system.checks[failure.check?], &failure.output);
        let mut secrets = record.secrets.clone();
        secrets.extend(&system.secrets);
        secrets.learn(&check.source);
        secrets.learn(output);
        let counts_effects = matches!(check.rule, Rule::Once { .. }) && failure.id() != CHECK;
        let operation = failure.operations.first().filter(|_| counts_effects);
        let id = operation.map(|it| bare(&record.operations[*it].invocation.value));
        // Redacted IDs all look alike, so their rows cannot be told apart.
        let id = id.filter(|it| !it.contains(HIDDEN));
        let has_columns = check.is_query && matches!(check.rule, Rule::Passes);
        let table = has_columns.then(|| Table::of_rows(output, &secrets)).flatten();
        let table = table.unwrap_or_else(|| Table::of_lines(output, id.as_deref(), &secrets));
        Some(Self {
            name: check.name.clone(),
            source: redacted(&check.source, &secrets),
            id,
            table,
        })
    }
}

impl Table {
    /// Parses `column=value` lines, unless a line break in a value makes them ambiguous.
    fn of_rows(output: &str, secrets: &Secrets) -> Option<Self> {
        let blocks = output.split("\n\n").map(str::trim).filter(|it| !it.is_empty());
        let (mut columns, mut rows) = (None, Vec::new());
        for block in blocks.clone().take(ROWS_MAX) {
            let fields: Vec<_> =
                block.lines().map(|it| it.split_once('=')).collect::<Option<_>>()?;
            let names = Vec::from_iter(fields.iter().map(|it| redacted(it.0, secrets)));
            if *columns.get_or_insert_with(|| names.clone()) != names {
                return None;
            }
            rows.push(Vec::from_iter(fields.into_iter().map(|(name, value)| {
                let mut value = value.to_owned();
                hide_column(secrets, name, &mut value);
                shown(&value, VALUE_MAX)
            })));
        }
        Some(Self { columns: columns?, rows, count: blocks.count() })
    }

    fn of_lines(output: &str, id: Option<&str>, secrets: &Secrets) -> Self {
        let output = redacted(output.trim_end(), secrets);
        let lines = output.lines().filter(|line| id.is_none_or(|it| it.trim() == line.trim()));
        let rows = lines.clone().take(ROWS_MAX).map(|it| vec![shown(it, VALUE_MAX)]);
        Self { columns: Vec::new(), rows: rows.collect(), count: lines.count() }
    }
}

fn redacted(text: &str, secrets: &Secrets) -> String {
    let mut text = text.to_owned();
    secrets.hide(&mut text);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unambiguous_rows_become_a_table() {
        let parse = |output: &str| Table::of_rows(output, &Secrets::default());
        let table = parse(&"a=x=1\npassword=two words\n\n".repeat(150)).unwrap();
        assert_eq!(table.columns, ["a", "password"]);
        assert_eq!(table.rows[0], ["x=1", HIDDEN]);
        assert_eq!((table.rows.len(), table.count), (ROWS_MAX, 150));
        for output in ["", "a=first line\nsecond line", "a=1\n\nb=2"] {
            assert!(parse(output).is_none(), "{output}");
        }
    }
}

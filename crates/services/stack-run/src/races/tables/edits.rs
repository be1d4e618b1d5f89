//! Finds a table's counters and limits, and writes the statements that leave room for one request.

use std::collections::BTreeSet;

use splitbrain_stack_model::config::Dialect;
use splitbrain_stack_model::recipe::pair::Counter;
use splitbrain_stack_model::text::{bare, words};

use super::{Column, Table};
use crate::races::facts::{Row, decimal, millionths};

/// A column with one of these words in its name may be the limit of a counter.
const LIMITS: [&str; 8] =
    ["capacity", "limit", "max", "maximum", "quota", "seats", "stock", "total"];
const KEY_LENGTH_MAX: usize = 200;

impl Table {
    /// Leaves room for one more change of a counter. `used` are the values that the visit uses.
    pub(crate) fn exhaust(&self, counter: &Counter, used: &BTreeSet<&str>) -> Option<String> {
        let column = self.column_sql(&counter.column)?;
        let limit = counter.limit.as_deref().map_or(Some("0"), |name| self.column_sql(name))?;
        let change = decimal(counter.change.into());
        let rows = self.rows_to_edit(used)?;
        Some(format!(
            "update {} set {column} = {limit} - ({change}) where {limit} is not null{rows}",
            self.sql
        ))
    }

    /// Sets a limit in the rows that have one.
    pub(crate) fn lower(&self, column: &str, limit: u64, used: &BTreeSet<&str>) -> Option<String> {
        let (column, rows) = (self.column_sql(column)?, self.rows_to_edit(used)?);
        Some(format!("update {} set {column} = {limit} where {column} is not null{rows}", self.sql))
    }

    /// The columns in which its last row has a whole number.
    pub(in crate::races) fn numeric_columns(&self) -> Vec<String> {
        let row = self.example(self.rows.added.last());
        let numbers = row.into_iter().filter(|(_, value)| bare(value).parse::<u64>().is_ok());
        numbers.map(|(name, _)| name).collect()
    }

    /// A numeric column that looks like the upper limit of this one.
    pub(crate) fn limit_of(&self, counter: &str) -> Option<String> {
        let mut fields = self.example(self.rows.added.first()).into_iter();
        let limit = fields.find(|(name, value)| {
            name != counter
                && words(name).iter().any(|it| LIMITS.contains(&&**it))
                && millionths(&bare(value)).is_some()
        });
        limit.map(|(name, _)| name)
    }

    fn example(&self, line: Option<&String>) -> Row {
        line.or(self.sample.as_ref()).map(|line| self.row(line)).unwrap_or_default()
    }

    fn column_sql(&self, name: &str) -> Option<&str> {
        Some(&self.columns.iter().find(|column| column.name == name)?.sql)
    }

    /// A small table is edited throughout. In a large one, a further condition selects the rows
    /// that have changed, and those whose key the visit uses.
    fn rows_to_edit(&self, used: &BTreeSet<&str>) -> Option<String> {
        if !self.is_large {
            return Some(String::new());
        }
        let key = self.columns.iter().find(|column| column.is_key)?;
        let key_of = |line: &String| self.row(line).get(&key.name).map(bare);
        let example = key_of(self.sample.as_ref()?)?;

        let changed = self.rows.added.iter().filter_map(key_of);
        let values = BTreeSet::from_iter(used.iter().map(ToString::to_string).chain(changed));
        let literals = values.iter().filter_map(|value| self.literal(key, &example, value));
        let literals = Vec::from_iter(literals).join(", ");
        (!literals.is_empty()).then(|| format!(" and {} in ({literals})", key.sql))
    }

    /// A value in SQL, unless the key could not have it.
    fn literal(&self, key: &Column, example: &str, value: &str) -> Option<String> {
        let is_text = ["char", "text"].iter().any(|kind| key.kind.contains(kind));
        if !is_text && example.parse::<i64>().is_ok() {
            return value.parse::<i64>().ok().map(|number| number.to_string());
        }

        // PostgreSQL rejects a string that doesn't fit the column's type, such as that of a UUID.
        let shape = |text: &str| text.replace(|it: char| it.is_ascii_hexdigit(), "0");
        let fits = is_text || self.dialect != Dialect::Postgres || shape(value) == shape(example);
        let is_plain = value.len() <= KEY_LENGTH_MAX && !value.contains(['\\', '\0']);
        (fits && is_plain).then(|| format!("'{}'", value.replace('\'', "''")))
    }
}

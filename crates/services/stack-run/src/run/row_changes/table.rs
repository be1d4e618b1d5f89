//! Works out the old and new values of a change to a table.
//!
//! A table that was created during the run does not log its old rows. They are taken from its
//! earlier changes instead.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use splitbrain_stack_model::protocol::display_postgres_text;
use splitbrain_stack_model::text::secrets::{HIDDEN, Secrecy, field_secrecy, secrecy};

use super::parse::{Change, Field, NULL, UNCHANGED, unquote};
use crate::record::{ChangeKind, ColumnChange, RowChange};

/// The known values of a row, by column.
type Row<'a> = BTreeMap<&'a str, &'a str>;

#[derive(Default, Deserialize)]
pub(super) struct Schema {
    pub(super) name: String,
    pub(super) key: BTreeSet<String>,
    /// Whether the log holds the whole old row, rather than at most its key.
    pub(super) has_old_rows: bool,
    /// The last transaction that altered its columns, which can change values without a trace.
    pub(super) altered_by: u64,
}

#[derive(Default)]
pub(super) struct Table<'a> {
    schema: Option<&'a Schema>,
    rows: BTreeMap<Vec<&'a str>, Row<'a>>,
}

impl<'a> Table<'a> {
    pub(super) fn new(schema: &'a Schema) -> Self {
        Self { schema: Some(schema), ..Self::default() }
    }

    pub(super) fn forget_rows(&mut self) {
        self.rows.clear();
    }

    pub(super) fn apply(&mut self, name: &str, change: &Change<'a>, xid: u64) -> RowChange {
        let Change { kind, .. } = *change;
        let old = self.take_old_row(change);
        let new = Row::from_iter(change.new.iter().filter_map(|it| {
            Some((it.name, if it.value == UNCHANGED { *old.get(it.name)? } else { it.value }))
        }));
        let table = unquote(name.strip_prefix("public.").unwrap_or(name), '"');
        // In a settings table, a password's name is a value.
        let values = old.values().chain(new.values());
        let of_row =
            values.map(|it| field_secrecy(it.trim_matches('\''))).fold(secrecy(&table), Ord::max);
        let deleted = change.old.iter().flatten().filter(|_| kind == ChangeKind::Delete);
        let columns = Vec::from_iter(change.new.iter().chain(deleted).filter_map(|field| {
            let (is_key, values) = (self.is_key(field), [&old, &new].map(|it| it.get(field.name)));
            (is_key || values[0] != values[1]).then(|| {
                let [old, new] = values.map(|it| Some(display(it?, field, of_row)));
                ColumnChange { name: unquote(field.name, '"'), is_key, old, new }
            })
        }));
        if self.schema.is_some_and(|it| !it.has_old_rows && xid >= it.altered_by) {
            self.rows.extend(self.key_of(&new).map(|key| (key, new)));
        }
        RowChange { table, kind, columns }
    }

    fn take_old_row(&mut self, change: &Change<'a>) -> Row<'a> {
        let entry = |it: &Field<'a>| (it.name, it.value);
        let logged: Row<'a> = match (change.kind, &change.old) {
            (ChangeKind::Insert | ChangeKind::Truncate, _) => return Row::new(),
            (_, Some(old)) if self.schema.is_some_and(|it| it.has_old_rows) => {
                let nulls = change.new.iter().map(|it| (it.name, NULL));
                nulls.chain(old.iter().map(entry)).collect()
            }
            (_, Some(old)) => old.iter().map(entry).collect(),
            // The old key is only logged if it has changed.
            (_, None) => change.new.iter().filter(|it| self.is_key(it)).map(entry).collect(),
        };
        let earlier = self.key_of(&logged).and_then(|key| self.rows.remove(&key));
        earlier.into_iter().flatten().chain(logged).filter(|it| it.1 != UNCHANGED).collect()
    }

    fn is_key(&self, field: &Field<'_>) -> bool {
        self.schema.is_some_and(|it| it.key.contains(field.name))
    }

    fn key_of(&self, row: &Row<'a>) -> Option<Vec<&'a str>> {
        let schema = self.schema.filter(|it| !it.key.is_empty())?;
        schema.key.iter().map(|it| row.get(&**it).copied()).collect()
    }
}

fn display(value: &str, field: &Field<'_>, of_row: Secrecy) -> String {
    // A bit string looks like `B'101'`.
    let text = unquote(value.strip_prefix('B').unwrap_or(value), '\'');
    match value {
        NULL => "NULL".into(),
        "true" | "false" => text,
        _ if of_row.max(secrecy(field.name)).covers(&text) => HIDDEN.into(),
        _ if text == "NULL" => value.into(),
        _ => display_postgres_text(&text, field.is_bytea),
    }
}

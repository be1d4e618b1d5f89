//! The rows that may call for a side effect, and the query that selects them.

use std::collections::BTreeSet;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_run::record::snapshot::{Column, ColumnType, Snapshot, Table};

use super::invariant::equal;
use super::learn::{KEY_WORDS, TIME_WORDS, ends_with_any, may_refer};

const STATES_MAX: usize = 4;

/// One value for each row of a table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Source {
    pub(super) column: Column,
    /// If the column is in a parent table, the reference to that table and its key.
    pub(super) join: Option<[Column; 2]>,
    pub(super) status: Option<Column>,
    /// The status that a row must have, and those that it must not have.
    pub(super) state: Option<String>,
    pub(super) excluded_states: BTreeSet<String>,
}

fn columns<'a>(snapshot: &'a Snapshot, table: &Table) -> impl Iterator<Item = &'a Column> {
    let all = snapshot.0[table].iter().map(|it| &it.column);
    all.filter(|it| match it.kind {
        ColumnType::Number => ends_with_any(it, &KEY_WORDS),
        _ => !ends_with_any(it, &TIME_WORDS),
    })
}

/// Whether a value looks like a status. Such a value also needs no escaping in SQL.
pub(super) fn is_state(value: &str) -> bool {
    (1..40).contains(&value.len())
        && value.chars().all(|it| it.is_ascii_alphabetic() || "_- ".contains(it))
}

impl Source {
    /// The table's own columns and those of its parents, for all rows and for each status.
    pub(super) fn all(snapshot: &Snapshot, table: &Table, parents: &[&Table]) -> Vec<Self> {
        let own = || columns(snapshot, table);
        let status = own().find(|it| ends_with_any(it, &["state", "status"]));
        let mut origins =
            Vec::from_iter(own().filter(|it| Some(*it) != status).map(|it| (it, None)));
        for parent in parents.iter().filter(|it| **it != table && it.database == table.database) {
            let Some(key) = columns(snapshot, parent).find(|it| it.name == "id") else { continue };
            for reference in own().filter(|it| ends_with_any(it, &["id"]) && may_refer(it, key)) {
                let join = Some([reference.clone(), key.clone()]);
                let texts = columns(snapshot, parent).filter(|it| it.kind != ColumnType::Number);
                origins.extend(texts.map(|it| (it, join.clone())));
            }
        }
        let states = status.and_then(|it| snapshot.get(it)).into_iter().flatten().flatten();
        let states = set_of(states.filter(|it| is_state(it)));
        let states = [None].into_iter().chain(states.into_iter().take(STATES_MAX).map(Some));
        let sources = states.flat_map(|state| {
            origins.iter().map(move |(column, join)| Self {
                column: (*column).clone(),
                join: join.clone(),
                status: status.cloned(),
                state: state.cloned(),
                excluded_states: BTreeSet::new(),
            })
        });
        sources.collect()
    }

    /// The column that is read from the rows themselves.
    fn own_column(&self) -> &Column {
        self.join.as_ref().map_or(&self.column, |[reference, _]| reference)
    }

    pub(super) fn table(&self) -> &Table {
        &self.own_column().table
    }

    pub(super) fn new_values<'a>(
        &self,
        before: &Snapshot,
        after: &'a Snapshot,
    ) -> BTreeSet<&'a str> {
        let old = self.values(before);
        self.values(after).into_iter().filter(|it| !old.contains(it)).collect()
    }

    fn values<'a>(&self, snapshot: &'a Snapshot) -> BTreeSet<&'a str> {
        let rows = |column| snapshot.get(column).unwrap_or_default();
        let states = self.status.as_ref().map(rows).unwrap_or_default();
        let own = rows(self.own_column()).iter().enumerate().filter(|(row, _)| {
            let state = states.get(*row).and_then(Option::as_ref);
            self.state.as_ref().is_none_or(|it| state == Some(it))
                && state.is_none_or(|it| !self.excluded_states.contains(it))
        });
        let mut values = set_of(own.map(|it| it.1));
        if let Some([_, key]) = &self.join {
            let parents = rows(key).iter().zip(rows(&self.column));
            values = parents.filter(|it| values.contains(it.0)).map(|it| it.1).collect();
        }
        values.into_iter().flatten().map(|it| it.trim()).filter(|it| !it.is_empty()).collect()
    }

    pub(super) fn sql(&self) -> String {
        let (Column { sql: column, table: parent, .. }, table) = (&self.column, &self.table().sql);
        let (select, alias) = match &self.join {
            Some([reference, key]) => {
                let (parent, on) = (&parent.sql, equal(reference, key));
                (format!("select b.{column} from {table} a join {parent} b on {on}"), "a.")
            }
            None => (format!("select {column} from {table}"), ""),
        };
        let excluded = Vec::from_iter(self.excluded_states.iter().map(String::as_str)).join("', '");
        match (self.status.as_ref().map(|it| format!("{alias}{}", it.sql)), &self.state) {
            (Some(status), Some(state)) => format!("{select} where {status} = '{state}'"),
            (Some(status), None) if !excluded.is_empty() => {
                format!("{select} where coalesce({status}, '') not in ('{excluded}')")
            }
            _ => select,
        }
    }
}

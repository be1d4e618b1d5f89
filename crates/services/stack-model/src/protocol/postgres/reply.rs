//! Summarizes the rows, command tags and errors of a response.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use fallible_iterator::FallibleIterator;
use postgres_protocol::message::backend::{DataRowBody, ErrorResponseBody, RowDescriptionBody};

use super::values;
use crate::protocol::decoder::{Outcome, ProtocolEvent, Response, text_of};
use crate::protocol::effect::DataEffect;
use crate::protocol::sql::{Column, Effect, Query, Rows, Statement};
use crate::text::secrets::Secrecy;

/// The SQLSTATE classes for connection, resource, operator, system and internal errors.
const FAILURES: [&str; 5] = ["08", "53", "57", "58", "XX"];

/// A statement, and what is known about its types.
pub(super) struct Prepared {
    pub(super) query: Query,
    pub(super) parameters: RefCell<Vec<u32>>,
    /// Each column's type OID and format.
    pub(super) columns: RefCell<Vec<Column<(u32, u16)>>>,
}

/// A statement with bound parameters.
pub(super) struct Portal {
    pub(super) statement: Rc<Prepared>,
    pub(super) text: String,
    pub(super) payload: Option<String>,
    /// The result formats from `Bind`. Empty for a simple query.
    pub(super) formats: Vec<u16>,
    pub(super) secrecy: Secrecy,
}

#[derive(Default)]
pub(super) struct Reply {
    rows: Rows,
    /// The last command tag, and the sum of the row counts in all tags.
    tag: String,
    counted: Option<u64>,
    /// What the write that the call is named after did.
    first_write: Option<DataEffect>,
    is_commit_rejected: bool,
    error: Option<Response>,
}

impl Prepared {
    pub(super) fn new(sql: &[u8]) -> Self {
        Self { query: Query::new(sql), parameters: RefCell::default(), columns: RefCell::default() }
    }

    pub(super) fn describe(&self, body: &RowDescriptionBody) -> io::Result<()> {
        let columns = body
            .fields()
            .map(|it| Ok(Column::new((it.type_oid(), it.format().cast_unsigned()), &[it.name()])));
        self.columns.replace(columns.collect()?);
        Ok(())
    }
}

impl Portal {
    pub(super) fn new(
        statement: Rc<Prepared>,
        values: &[Option<String>],
        secrecy: Secrecy,
    ) -> Self {
        Self {
            text: statement.query.display(values, secrecy),
            payload: statement.query.payload(values),
            statement,
            formats: Vec::new(),
            secrecy,
        }
    }
}

fn row_count(tag: &str) -> Option<u64> {
    tag.rsplit_once(' ')?.1.parse().ok()
}

/// The tag of a statement whose write is in a CTE only counts the rows of the outer query.
fn write_effect(write: &Statement, tag: &str) -> DataEffect {
    let verb = write.signature.verb.as_str();
    let is_in_cte =
        ["INSERT", "UPDATE", "DELETE", "MERGE"].contains(&verb) && !tag.starts_with(verb);
    match row_count(tag) {
        _ if is_in_cte => DataEffect::Unknown,
        Some(0) => DataEffect::Unchanged,
        _ => DataEffect::Changed,
    }
}

impl Reply {
    pub(super) fn on_row(
        &mut self,
        portal: &Portal,
        row: &DataRowBody,
        events: &mut Vec<ProtocolEvent>,
    ) -> io::Result<()> {
        let columns = portal.statement.columns.borrow();
        if !self.rows.add(&columns) {
            return Ok(());
        }
        let ranges: Vec<_> = row.ranges().collect()?;
        let value = |index: usize| {
            let bytes = row.buffer().get(ranges.get(index)?.clone()?)?;
            let (oid, format) = columns.get(index).map_or((0, 0), |it| it.kind);
            let format = values::format_at(&portal.formats, index).unwrap_or(format);
            Some(values::display(bytes, oid, format))
        };
        self.rows.inspect(&columns, ranges.len(), value, portal.secrecy, events);
        Ok(())
    }

    pub(super) fn on_complete(&mut self, statement: Option<&Statement>, tag: &str) {
        let effect = statement.map(|statement| statement.effect);
        if let Some(write) = statement.filter(|_| effect == Some(Effect::Write)) {
            self.first_write.get_or_insert_with(|| write_effect(write, tag));
        }
        self.is_commit_rejected |=
            matches!(effect, Some(Effect::Commit { .. })) && tag == "ROLLBACK";
        self.counted = self.counted.into_iter().chain(row_count(tag)).reduce(u64::saturating_add);
        tag.clone_into(&mut self.tag);
    }

    /// Returns whether the error ends the connection.
    pub(super) fn on_error(&mut self, body: &ErrorResponseBody) -> io::Result<bool> {
        let fields: BTreeMap<u8, String> =
            body.fields().map(|it| Ok((it.type_(), text_of(it.value_bytes())))).collect()?;
        let field = |tag| fields.get(&tag).map_or("", String::as_str);
        let has_failed = FAILURES.iter().any(|it| field(b'C').starts_with(it));
        self.error = Some(Response::error(field(b'M'), fields.get(&b'C').cloned(), has_failed));
        // Poolers send only the localized severity, and may hang up after a connection error.
        Ok(field(b'V') != "ERROR" && (field(b'S') != "ERROR" || field(b'C').starts_with("08")))
    }

    /// An error is kept, because it also applies to the rest of its batch.
    pub(super) fn take_response(&mut self) -> Response {
        if let Some(error) = &self.error {
            return error.clone();
        }
        let Self { rows, tag, counted, first_write, is_commit_rejected, .. } = std::mem::take(self);
        if is_commit_rejected {
            return Response::new("rolled back".into(), Outcome::Rejected);
        }
        let count = counted.or((rows.count > 0).then_some(rows.count));
        let is_rollback = rows.count == 0 && tag == "ROLLBACK";
        let text = if is_rollback { "rolled back".into() } else { rows.summary(row_count(&tag)) };
        let mut response = Response::with_rows(&text, count);
        // The count also includes the rows of other statements.
        if first_write.is_some_and(|effect| effect != response.effect) {
            response.effect = DataEffect::Unknown;
        }
        response
    }
}

//! Follows the server's packets for one MySQL command, and summarizes them as a response.

use std::cell::RefCell;
use std::rc::Rc;

use bytes::Buf;
use litemap::LiteMap;

use super::values::{Type, length, string};
use crate::protocol::decoder::{Outcome, ProtocolEvent, Response, take, text_of};
use crate::protocol::sql::{Column, Query, Rows};
use crate::text::secrets::Secrecy;

/// Capabilities.
const DEPRECATE_EOF: u64 = 1 << 24;
const OPTIONAL_METADATA: u64 = 1 << 25;
const EXTENDED_METADATA: u64 = 1 << 35;
const CACHE_METADATA: u64 = 1 << 36;

/// Server status flags.
const MORE_RESULTS: u16 = 8;
const CURSOR_EXISTS: u16 = 64;

/// The errors for a full disk or table, a storage failure, too little memory, too many
/// connections, a shutdown, an interrupted query and a killed connection.
const FAILURES: [u16; 9] = [1021, 1114, 1030, 1037, 1041, 1040, 1053, 1317, 1927];

/// A statement, and what is known about its types.
pub(super) struct Prepared {
    pub(super) query: Query,
    pub(super) parameter_count: u64,
    pub(super) types: RefCell<Vec<Type>>,
    /// The size of each parameter that was sent ahead of the next execution.
    pub(super) long_data: RefCell<LiteMap<usize, usize>>,
    columns: RefCell<Vec<Column<Type>>>,
}

/// The form of a command's response.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Expected {
    Login,
    /// A single packet.
    Status,
    Prepare,
    /// Any number of results, with rows in the text or the binary format.
    Text,
    Binary,
    /// Binary rows without a header.
    Fetch,
}

#[derive(Clone, Copy)]
enum State {
    Header,
    /// The numbers of parameter and column packets that remain, including EOF packets.
    Definitions(u64, u64),
    Rows,
}

pub(super) struct Reply {
    pub(super) statement: Rc<Prepared>,
    pub(super) statement_id: Option<u32>,
    pub(super) status: Option<u16>,
    /// Whether the client is sending a file for `LOAD DATA LOCAL`.
    pub(super) awaits_file: bool,
    expected: Expected,
    state: State,
    secrecy: Secrecy,
    /// `None` unless the response has a result set.
    rows: Option<Rows>,
    affected: u64,
    insert_id: Option<u64>,
    error: Option<Response>,
}

impl Prepared {
    pub(super) fn new(sql: &[u8]) -> Self {
        let (query, parameter_count) = Query::mysql(sql);
        let (types, long_data, columns) = Default::default();
        Self { query, parameter_count, types, long_data, columns }
    }
}

impl Reply {
    pub(super) fn new(expected: Expected) -> Self {
        Self::to(Rc::new(Prepared::new(b"")), expected, Secrecy::None)
    }

    pub(super) fn to(statement: Rc<Prepared>, expected: Expected, secrecy: Secrecy) -> Self {
        let state = if expected == Expected::Fetch { State::Rows } else { State::Header };
        Self {
            statement,
            statement_id: None,
            status: None,
            awaits_file: false,
            expected,
            state,
            secrecy,
            rows: None,
            affected: 0,
            insert_id: None,
            error: None,
        }
    }

    /// Returns whether the response is complete, or `None` if the packet is malformed.
    pub(super) fn on_packet(
        &mut self,
        body: &[u8],
        capabilities: u64,
        events: &mut Vec<ProtocolEvent>,
    ) -> Option<bool> {
        match (self.state, body) {
            // MariaDB reports progress as error 65535.
            (_, [0xff, 0xff, 0xff, ..]) => Some(false),
            (_, [0xff, ..]) => {
                self.error = Some(error(body)?);
                Some(true)
            }
            (State::Header, _) => self.on_header(body, capabilities),
            (State::Definitions(0, left), [0xfe, _, _, low, high]) => {
                let has_cursor = u16::from_le_bytes([*low, *high]) & CURSOR_EXISTS != 0;
                Some(self.expect_definitions(0, left - 1) || has_cursor)
            }
            (State::Definitions(0, left), _) => {
                self.statement.columns.borrow_mut().push(column(body, capabilities)?);
                Some(self.expect_definitions(0, left - 1))
            }
            (State::Definitions(left, columns), _) => {
                Some(self.expect_definitions(left - 1, columns))
            }
            (State::Rows, [0xfe, _, _, low, high]) => {
                Some(self.end_result(u16::from_le_bytes([*low, *high])))
            }
            (State::Rows, [0xfe, rest @ ..]) => self.on_ok(rest),
            (State::Rows, _) => {
                self.on_row(body, events);
                Some(false)
            }
        }
    }

    pub(super) fn into_response(self) -> Response {
        if let Some(mut error) = self.error {
            if self.expected == Expected::Login {
                error.set_outcome(Outcome::Failed);
            }
            return error;
        }
        let mut verbs = self.statement.query.statements.iter().map(|it| &*it.signature.verb);
        let counts_rows = self.expected != Expected::Prepare
            && verbs.any(|it| ["INSERT", "UPDATE", "DELETE", "REPLACE"].contains(&it));
        let rows = self.rows.as_ref().map(|it| it.count).or(counts_rows.then_some(self.affected));
        let text = self.rows.unwrap_or_default().summary(rows);
        Response { insert_id: self.insert_id, ..Response::with_rows(&text, rows) }
    }

    fn on_header(&mut self, mut body: &[u8], capabilities: u64) -> Option<bool> {
        let eof = u64::from(capabilities & DEPRECATE_EOF == 0);
        match (self.expected, body) {
            (Expected::Prepare, _) => {
                let mut fields = body.get(1..9)?;
                self.statement_id = Some(fields.get_u32_le());
                let counts = [fields.get_u16_le(), fields.get_u16_le()].map(u64::from);
                let [columns, parameters] = counts.map(|it| it + eof.min(it));
                let is_bare = capabilities & OPTIONAL_METADATA != 0 && body.get(12) == Some(&0);
                Some(is_bare || self.expect_definitions(parameters, columns))
            }
            (_, [0, rest @ ..]) => self.on_ok(rest),
            (Expected::Login, _) => Some(false),
            (Expected::Status, _) => Some(true),
            (_, [0xfb, ..]) => {
                self.awaits_file = true;
                Some(false)
            }
            _ => {
                let count = length(&mut body)?;
                self.rows.get_or_insert_default();
                if capabilities & (CACHE_METADATA | OPTIONAL_METADATA) != 0 && body == [0] {
                    return Some(self.expect_definitions(0, eof));
                }
                self.statement.columns.take();
                Some(self.expect_definitions(0, count.checked_add(eof)?))
            }
        }
    }

    /// Returns whether the response is complete.
    fn expect_definitions(&mut self, parameters: u64, columns: u64) -> bool {
        let is_done = (parameters, columns) == (0, 0);
        self.state = if is_done { State::Rows } else { State::Definitions(parameters, columns) };
        is_done && self.expected == Expected::Prepare
    }

    fn on_ok(&mut self, mut body: &[u8]) -> Option<bool> {
        let (affected, insert_id) = (length(&mut body)?, length(&mut body)?);
        self.insert_id = self.insert_id.or((insert_id > 0).then_some(insert_id));
        self.affected = self.affected.saturating_add(affected);
        Some(self.end_result(body.try_get_u16_le().ok()?))
    }

    const fn end_result(&mut self, status: u16) -> bool {
        (self.status, self.state) = (Some(status), State::Header);
        status & MORE_RESULTS == 0
    }

    fn on_row(&mut self, body: &[u8], events: &mut Vec<ProtocolEvent>) {
        let (rows, columns) = (self.rows.get_or_insert_default(), self.statement.columns.borrow());
        if rows.add(&columns) {
            let read = if self.expected == Expected::Text { text_row } else { binary_row };
            let values = read(body, &columns).unwrap_or_default();
            let value = |index: usize| values.get(index)?.clone();
            rows.inspect(&columns, values.len(), value, self.secrecy, events);
        }
    }
}

/// Decodes an error packet.
pub(super) fn error(body: &[u8]) -> Option<Response> {
    let mut body = body.get(1..)?;
    let code = body.try_get_u16_le().ok()?;
    let sqlstate = if body.starts_with(b"#") { take(&mut body, 6)? } else { b"" };
    let has_failed = FAILURES.contains(&code) || sqlstate.starts_with(b"#08");
    Some(Response::error(&text_of(body), Some(code.to_string()), has_failed))
}

fn column(mut body: &[u8], capabilities: u64) -> Option<Column<Type>> {
    const UNSIGNED: u8 = 32;
    let [_catalog, _schema, _table_alias, _table, alias, name] =
        [(); 6].map(|()| string(&mut body));
    if capabilities & EXTENDED_METADATA != 0 {
        string(&mut body)?;
    }
    let fields = string(&mut body)?.get(..8)?;
    let kind = Type { code: fields[6], is_unsigned: fields[7] & UNSIGNED != 0 };
    Some(Column::new(kind, &[&String::from_utf8_lossy(alias?), &String::from_utf8_lossy(name?)]))
}

fn text_row(mut body: &[u8], columns: &[Column<Type>]) -> Option<Vec<Option<String>>> {
    let values = columns.iter().map(|_| match body {
        [0xfb, ..] => take(&mut body, 1).map(|_| None),
        _ => string(&mut body).map(|it| Some(text_of(it))),
    });
    values.collect()
}

/// The NULL bitmap follows a zero byte, and its first two bits are unused.
fn binary_row(body: &[u8], columns: &[Column<Type>]) -> Option<Vec<Option<String>>> {
    let (nulls, mut body) = body.get(1..)?.split_at_checked((columns.len() + 2).div_ceil(8))?;
    (2..).zip(columns).map(|(bit, it)| it.kind.read_nullable(&mut body, nulls, bit)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_have_outcomes() {
        for (code, rest, expected) in [
            (1021_u16, "#HY000disk full", Outcome::Failed),
            (1040, "too many connections", Outcome::Failed),
            (1062, "#23000duplicate entry", Outcome::Rejected),
            (1158, "#08S01read error", Outcome::Failed),
            (1205, "#HY000lock wait timeout", Outcome::Rejected),
            (1213, "#40001deadlock", Outcome::Rejected),
            (1317, "#70100interrupted", Outcome::Failed),
        ] {
            let packet = [&[0xff][..], &code.to_le_bytes(), rest.as_bytes()].concat();
            assert_eq!(error(&packet).unwrap().outcome, expected, "{rest}");
        }
    }
}

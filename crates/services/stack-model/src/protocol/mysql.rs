//! The client/server protocol of MySQL and MariaDB.
//!
//! The server speaks first, and then responds to commands in order. The layout of most packets
//! depends on the capabilities that both sides announce during login. This file decodes the
//! client's packets, and `reply` decodes the server's.
//!
//! We don't use `mysql_common`, because it depends on about twenty crates, including ones for
//! cryptography and big numbers, and would still leave the connection's state to us.

mod reply;
mod values;

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use bytes::Buf;
use reply::{Expected, Prepared, Reply};
use values::{Type, length, string};

use super::decoder::{
    CallClass, Consumed, DecodeError, Decoder, Protocol, ProtocolEvent, Request, c_string,
    report_passwords, take,
};
use super::signature::Signature;
use super::sql::Transaction;
use crate::ids::Side;
use crate::text::secrets::Secrecy;

pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "mysql",
    detect: |from, bytes| {
        matches!((from, bytes), (Side::Callee, [_, 0, 0, 0, 10, b'0'..=b'9', ..]))
    },
    decoder: || Box::<Mysql>::default(),
};

/// Capabilities. MariaDB clears `CLIENT_MYSQL`, and adds 32 bits of its own.
const CLIENT_MYSQL: u64 = 1;
const COMPRESS: u64 = 1 << 5;
const PROTOCOL_41: u64 = 1 << 9;
const SSL: u64 = 1 << 11;
const ZSTD: u64 = 1 << 26;
const QUERY_ATTRIBUTES: u64 = 1 << 27;

/// Server status flags.
const IN_TRANSACTION: u16 = 1;
const AUTOCOMMIT: u16 = 2;

const COM_QUIT: u8 = 0x01;
const COM_INIT_DB: u8 = 0x02;
const COM_QUERY: u8 = 0x03;
const COM_FIELD_LIST: u8 = 0x04;
const COM_STATISTICS: u8 = 0x09;
const COM_PROCESS_KILL: u8 = 0x0c;
const COM_PING: u8 = 0x0e;
const COM_CHANGE_USER: u8 = 0x11;
const COM_STMT_PREPARE: u8 = 0x16;
const COM_STMT_EXECUTE: u8 = 0x17;
const COM_STMT_SEND_LONG_DATA: u8 = 0x18;
const COM_STMT_CLOSE: u8 = 0x19;
const COM_STMT_RESET: u8 = 0x1a;
const COM_SET_OPTION: u8 = 0x1b;
const COM_STMT_FETCH: u8 = 0x1c;
const COM_RESET_CONNECTION: u8 = 0x1f;
const COM_STMT_BULK_EXECUTE: u8 = 0xfa;

/// MariaDB clients use this ID to execute a statement without waiting for it to be prepared.
const LAST_PREPARED: u32 = u32::MAX;
/// The number of prepared statements that are remembered. Others count as writes.
const STATEMENTS_MAX: usize = 10_000;

#[derive(Default)]
struct Mysql {
    phase: Phase,
    capabilities: u64,
    statements: BTreeMap<u32, Rc<Prepared>>,
    pending: VecDeque<Reply>,
    transaction: Transaction,
    /// Whether autocommit is off, so that transactions start without `BEGIN`.
    needs_commit: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Phase {
    #[default]
    Greeting,
    Login,
    Commands,
}

impl Decoder for Mysql {
    fn request(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let Some((sequence, body)) = packet(bytes) else { return Ok(0) };
        let decoded = match (self.phase, self.pending.front_mut()) {
            (Phase::Greeting, _) => None,
            (Phase::Login, _) => self.on_login(body, events),
            (_, Some(reply)) if reply.awaits_file => {
                reply.awaits_file = !body.is_empty();
                Some(())
            }
            _ if sequence == 0 => self.on_command(body, events),
            // The rest of a login, which is never recorded.
            _ => Some(()),
        };
        decoded.map(|()| 4 + body.len()).ok_or(DecodeError)
    }

    fn response(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let Some((_, body)) = packet(bytes) else { return Ok(0) };
        let decoded = match body {
            // The server explains why it is about to hang up.
            [0xff, ..] if self.pending.is_empty() => {
                reply::error(body).map(|it| events.push(ProtocolEvent::Push(it.text)))
            }
            _ if self.phase == Phase::Greeting => self.on_greeting(body),
            _ => self.on_reply(body, events),
        };
        decoded.map(|()| 4 + body.len()).ok_or(DecodeError)
    }
}

impl Mysql {
    fn on_greeting(&mut self, mut body: &[u8]) -> Option<()> {
        c_string(&mut body)?;
        let fields = take(&mut body, 31)?;
        let bits = [13, 14, 18, 19, 27, 28, 29, 30].map(|at| fields[at]);
        (self.capabilities, self.phase) = (capabilities(bits), Phase::Login);
        Some(())
    }

    fn on_login(&mut self, body: &[u8], events: &mut Vec<ProtocolEvent>) -> Option<()> {
        let fields = body.get(..32)?;
        self.capabilities &= capabilities([0, 1, 2, 3, 28, 29, 30, 31].map(|at| fields[at]));
        if self.capabilities & (PROTOCOL_41 | SSL | COMPRESS | ZSTD) != PROTOCOL_41 {
            return None;
        }
        self.phase = Phase::Commands;
        self.pending.push_back(Reply::new(Expected::Login));
        events.push(ProtocolEvent::Request(Request::housekeeping("log in")));
        Some(())
    }

    fn on_command(&mut self, mut body: &[u8], events: &mut Vec<ProtocolEvent>) -> Option<()> {
        let simple = |name, expected| (Request::housekeeping(name), Reply::new(expected));
        let has_attributes = self.capabilities & QUERY_ATTRIBUTES != 0;
        let (request, reply) = match body.try_get_u8().ok()? {
            COM_QUERY => {
                if has_attributes {
                    let (count, _sets) = (length(&mut body)?, length(&mut body)?);
                    parameters(&mut body, &Prepared::new(b""), count, has_attributes)?;
                }
                self.execute(Expected::Text, Rc::new(Prepared::new(body)), &[], events)
            }
            COM_STMT_PREPARE => {
                let statement = Rc::new(Prepared::new(body));
                self.statements.insert(LAST_PREPARED, Rc::clone(&statement));
                let reply = Reply::to(statement, Expected::Prepare, Secrecy::None);
                (Request::housekeeping("prepare"), reply)
            }
            command @ (COM_STMT_EXECUTE | COM_STMT_BULK_EXECUTE) => {
                let statement = self.statement(&mut body)?;
                let values = match command {
                    COM_STMT_EXECUTE => arguments(body, &statement, has_attributes),
                    _ => first_bulk_row(body, &statement),
                };
                self.execute(Expected::Binary, statement, &values.unwrap_or_default(), events)
            }
            COM_STMT_FETCH => {
                let statement = self.statement(&mut body)?;
                let secrecy = statement.query.secrecy;
                let request =
                    Request::new(Signature::verb("FETCH"), "FETCH".into(), CallClass::Read);
                (request, Reply::to(statement, Expected::Fetch, secrecy))
            }
            COM_STMT_SEND_LONG_DATA => {
                let (statement, index) = (self.statement(&mut body)?, body.try_get_u16_le().ok()?);
                *statement.long_data.borrow_mut().entry(index.into()).or_default() += body.len();
                return Some(());
            }
            COM_STMT_CLOSE => {
                self.statements.remove(&body.try_get_u32_le().ok()?);
                return Some(());
            }
            COM_QUIT => return Some(()),
            COM_CHANGE_USER => simple("log in", Expected::Login),
            COM_PING => simple("ping", Expected::Status),
            COM_INIT_DB => simple("USE", Expected::Status),
            COM_STMT_RESET | COM_RESET_CONNECTION => simple("reset", Expected::Status),
            COM_SET_OPTION => simple("set option", Expected::Status),
            COM_STATISTICS => simple("statistics", Expected::Status),
            COM_PROCESS_KILL => simple("KILL", Expected::Status),
            COM_FIELD_LIST => simple("list columns", Expected::Fetch),
            _ => return None,
        };
        self.pending.push_back(reply);
        events.push(ProtocolEvent::Request(request));
        Some(())
    }

    fn statement(&self, body: &mut &[u8]) -> Option<Rc<Prepared>> {
        let known = self.statements.get(&body.try_get_u32_le().ok()?);
        Some(known.map_or_else(|| Rc::new(Prepared::new(b"EXECUTE")), Rc::clone))
    }

    fn execute(
        &mut self,
        expected: Expected,
        statement: Rc<Prepared>,
        values: &[Option<String>],
        events: &mut Vec<ProtocolEvent>,
    ) -> (Request, Reply) {
        let query = &statement.query;
        let secrecy = query.secrecy_with(values);
        if secrecy == Secrecy::All {
            report_passwords(&query.unredacted(values).replace('`', ""), events);
        }
        if self.needs_commit {
            self.transaction.begin();
        }
        let (signature, class) = self.transaction.execute(&query.statements);
        self.transaction.end_batch();
        let request = Request {
            payload: Vec::from_iter(query.payload(values)),
            steps: query.steps.clone(),
            ..Request::new(signature, query.display(values, secrecy), class)
        };
        (request, Reply::to(statement, expected, secrecy))
    }

    fn on_reply(&mut self, body: &[u8], events: &mut Vec<ProtocolEvent>) -> Option<()> {
        if !self.pending.front_mut()?.on_packet(body, self.capabilities, events)? {
            return Some(());
        }
        let reply = self.pending.pop_front()?;
        if let Some(id) = reply.statement_id {
            if self.statements.len() >= STATEMENTS_MAX {
                self.statements.pop_first();
            }
            self.statements.insert(id, Rc::clone(&reply.statement));
        }
        // The server knows best, because DDL commits implicitly and a deadlock rolls back.
        if let Some(status) = reply.status.filter(|_| self.pending.is_empty()) {
            self.needs_commit = status & AUTOCOMMIT == 0;
            match status & IN_TRANSACTION {
                0 => self.transaction = Transaction::default(),
                _ => self.transaction.begin(),
            }
        }
        events.push(ProtocolEvent::Response(reply.into_response()));
        Some(())
    }
}

/// The sequence number and body of the first packet, if it is complete.
fn packet(mut bytes: &[u8]) -> Option<(u8, &[u8])> {
    let (length, sequence) = (bytes.try_get_uint_le(3).ok()?, bytes.try_get_u8().ok()?);
    Some((sequence, take(&mut bytes, length)?))
}

const fn capabilities(bytes: [u8; 8]) -> u64 {
    let bits = u64::from_le_bytes(bytes);
    if bits & CLIENT_MYSQL == 0 { bits } else { bits & 0xffff_ffff }
}

/// The values in `COM_STMT_EXECUTE`, which may be followed by query attributes.
fn arguments(
    mut body: &[u8],
    statement: &Prepared,
    has_attributes: bool,
) -> Option<Vec<Option<String>>> {
    let _flags_and_iterations = take(&mut body, 5)?;
    let count = if has_attributes { length(&mut body)? } else { statement.parameter_count };
    parameters(&mut body, statement, count, has_attributes)
}

/// Reads a NULL bitmap, the types unless they are the same as last time, and the values.
fn parameters(
    body: &mut &[u8],
    statement: &Prepared,
    count: u64,
    has_names: bool,
) -> Option<Vec<Option<String>>> {
    if count == 0 {
        return Some(Vec::new());
    }
    let (nulls, long_data) = (take(body, count.div_ceil(8))?, statement.long_data.take());
    if body.try_get_u8().ok()? == 1 {
        let types = (0..count)
            .map(|_| Type::of_parameter(body).filter(|_| !has_names || string(body).is_some()));
        statement.types.replace(types.collect::<Option<_>>()?);
    }
    let types = statement.types.borrow();
    let values = types.iter().enumerate().map(|(index, it)| match long_data.get(&index) {
        Some(size) => Some(Some(format!("({size} bytes)"))),
        None => it.read_nullable(body, nulls, index),
    });
    values.collect()
}

/// In MariaDB's bulk format, a nonzero byte before a value stands for `NULL` or `DEFAULT`.
fn first_bulk_row(mut body: &[u8], statement: &Prepared) -> Option<Vec<Option<String>>> {
    const SENDS_TYPES: u16 = 128;
    if body.try_get_u16_le().ok()? & SENDS_TYPES != 0 {
        let types = (0..statement.parameter_count).map(|_| Type::of_parameter(&mut body));
        statement.types.replace(types.collect::<Option<_>>()?);
    }
    let types = statement.types.borrow();
    let values = types.iter().map(|it| match body.try_get_u8().ok()? {
        0 => it.read(&mut body).map(Some),
        _ => Some(None),
    });
    values.collect()
}

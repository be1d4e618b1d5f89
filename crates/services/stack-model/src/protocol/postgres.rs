//! The PostgreSQL protocol, version 3.
//!
//! A request is a simple query, or a batch of messages ending in `Sync` or `Flush`. This file
//! decodes the client's messages, for which the library has no parser. `pipeline` matches the
//! server's messages to them, and `reply` summarizes each response.

mod pipeline;
mod reply;
mod values;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::{Buf, BytesMut};
use pipeline::{Awaited, Pipeline};
use postgres_protocol::message::backend::{Header, Message};
use reply::{Portal, Prepared};
pub use values::display_text;

use super::decoder::{
    CallClass, Consumed, DecodeError, Decoder, Protocol, ProtocolEvent, Request, c_string,
    report_passwords, text_of,
};
use super::sql::Transaction;
use crate::ids::Side;
use crate::text::secrets::Secrecy;

pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "postgres",
    detect: |from, bytes| matches!((from, bytes), (Side::Caller, [0, 0, ..])),
    decoder: || Box::<Postgres>::default(),
};

/// `CancelRequest`, which has its own connection and gets no response.
const CANCEL: u32 = 80_877_102;
/// `SSLRequest` and `GSSENCRequest`, which get a one-byte response.
const ENCRYPTION: [u32; 2] = [80_877_103, 80_877_104];
/// The number of statements, and of portals, that are remembered. Others count as writes.
const NAMES_MAX: usize = 10_000;

#[derive(Default)]
struct Postgres {
    has_started: bool,
    awaits_encryption: bool,
    statements: BTreeMap<Vec<u8>, Rc<Prepared>>,
    portals: BTreeMap<Vec<u8>, Rc<Portal>>,
    /// What the client has executed since its last request ended.
    batch: Option<Request>,
    /// Whether it has executed anything since the last `Sync`.
    is_mid_batch: bool,
    transaction: Transaction,
    pipeline: Pipeline,
}

fn list<'a, T>(bytes: &mut &'a [u8], item: impl Fn(&mut &'a [u8]) -> Option<T>) -> Option<Vec<T>> {
    (0..bytes.try_get_u16().ok()?).map(|_| item(bytes)).collect()
}

fn remember<T>(map: &mut BTreeMap<Vec<u8>, Rc<T>>, name: &[u8], value: T) {
    if map.len() >= NAMES_MAX {
        map.pop_last();
    }
    map.insert(name.into(), Rc::new(value));
}

impl Postgres {
    fn startup(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let mut head = bytes;
        let (Ok(length), Ok(code)) = (head.try_get_u32(), head.try_get_u32()) else { return Ok(0) };
        let length = usize::try_from(length).ok().filter(|it| *it >= 8).ok_or(DecodeError)?;
        if code != CANCEL && !ENCRYPTION.contains(&code) && code >> 16 != 3 {
            return Err(DecodeError);
        }
        if bytes.len() < length {
            return Ok(0);
        }
        self.awaits_encryption = ENCRYPTION.contains(&code);
        self.has_started = code >> 16 == 3;
        if self.has_started {
            self.pipeline.push(Awaited::Login);
            self.pipeline.end_request();
            events.push(ProtocolEvent::Request(Request::housekeeping("log in")));
        }
        Ok(length)
    }

    fn message(&mut self, tag: u8, mut body: &[u8], events: &mut Vec<ProtocolEvent>) -> Option<()> {
        let body = &mut body;
        match tag {
            b'Q' | b'F' => {
                // `FunctionCall` identifies its function only by OID.
                let sql = if tag == b'Q' { c_string(body)? } else { b"CALL" };
                let portal = self.open_portal(Rc::new(Prepared::new(sql)), &[], events);
                self.execute(&portal);
                self.end_batch(Awaited::Query(Rc::new(portal)), events);
            }
            b'P' => {
                let (name, statement) = (c_string(body)?, Prepared::new(c_string(body)?));
                let parameters = RefCell::new(list(body, |it| it.try_get_u32().ok())?);
                remember(&mut self.statements, name, Prepared { parameters, ..statement });
            }
            b'B' => self.bind(body, events)?,
            b'D' => self.pipeline.push(Awaited::Describe(match body.try_get_u8().ok()? {
                b'S' => self.statement(c_string(body)?),
                _ => Rc::clone(&self.portal(c_string(body)?).statement),
            })),
            b'E' => {
                let portal = self.portal(c_string(body)?);
                self.execute(&portal);
                self.pipeline.push(Awaited::Execute(portal));
            }
            b'C' => match body.try_get_u8().ok()? {
                b'S' => drop(self.statements.remove(c_string(body)?)),
                _ => drop(self.portals.remove(c_string(body)?)),
            },
            b'S' if !self.pipeline.is_copying() => self.end_batch(Awaited::Sync, events),
            b'H' if !self.pipeline.is_copying() => self.flush(events),
            b'd' => self.pipeline.on_copy_data(),
            b'c' | b'f' => self.pipeline.on_copy_end(),
            b'p' => {
                // SASL messages have the same tag, but are not a single string.
                let password = c_string(body).filter(|_| body.is_empty());
                events.extend(password.map(|it| ProtocolEvent::Secret(text_of(it))));
            }
            _ => {}
        }
        Some(())
    }

    /// A statement is unknown if it was created in SQL, with `PREPARE`.
    fn statement(&self, name: &[u8]) -> Rc<Prepared> {
        let unknown = || Rc::new(Prepared::new(&[b"EXECUTE ", name].concat()));
        self.statements.get(name).map_or_else(unknown, Rc::clone)
    }

    /// A portal is unknown if it was created in SQL, with `DECLARE`.
    fn portal(&self, name: &[u8]) -> Rc<Portal> {
        let unknown =
            || Rc::new(Portal::new(Rc::new(Prepared::new(b"EXECUTE")), &[], Secrecy::None));
        self.portals.get(name).map_or_else(unknown, Rc::clone)
    }

    fn bind(&mut self, body: &mut &[u8], events: &mut Vec<ProtocolEvent>) -> Option<()> {
        let (name, statement) = (c_string(body)?, self.statement(c_string(body)?));
        let formats = list(body, |it| it.try_get_u16().ok())?;
        let text = |(index, value): (usize, Option<&[u8]>)| {
            let oid = statement.parameters.borrow().get(index).copied().unwrap_or(0);
            Some(values::display(value?, oid, values::format_at(&formats, index).unwrap_or(0)))
        };
        let values =
            Vec::from_iter(list(body, values::nullable)?.into_iter().enumerate().map(text));
        let formats = list(body, |it| it.try_get_u16().ok())?;
        let formats = if formats.is_empty() { vec![0] } else { formats };
        let portal = Portal { formats, ..self.open_portal(statement, &values, events) };
        remember(&mut self.portals, name, portal);
        Some(())
    }

    fn open_portal(
        &mut self,
        statement: Rc<Prepared>,
        values: &[Option<String>],
        events: &mut Vec<ProtocolEvent>,
    ) -> Portal {
        let query = &statement.query;
        let secrecy = query.secrecy_with(values);
        if secrecy == Secrecy::All {
            report_passwords(&query.unredacted(values), events);
        }
        Portal::new(statement, values, secrecy)
    }

    /// Adds a query to the batch, which is named after the last of its most important queries.
    fn execute(&mut self, portal: &Portal) {
        let (signature, class) = self.transaction.execute(&portal.statement.query.statements);
        let is_blocking = ["LISTEN", "START_REPLICATION"].contains(&&*signature.verb);
        let mut request =
            Request { is_blocking, ..Request::new(signature, portal.text.clone(), class) };
        if let Some(mut earlier) = self.batch.take() {
            let text = text_of(format!("{}; {}", earlier.text, request.text).as_bytes());
            let payload = std::mem::take(&mut earlier.payload);
            let steps = std::mem::take(&mut earlier.steps);
            let named =
                if earlier.class.importance() > class.importance() { earlier } else { request };
            request = Request { text, payload, steps, ..named };
        }
        request.payload.extend(portal.payload.clone());
        request.steps.extend_from_slice(&portal.statement.query.steps);
        (self.batch, self.is_mid_batch) = (Some(request), true);
    }

    /// `Flush` asks for the results so far, but does not commit an implicit transaction.
    fn flush(&mut self, events: &mut Vec<ProtocolEvent>) {
        let Some(mut request) = self.batch.take_if(|_| self.pipeline.can_flush()) else { return };
        if request.signature.commit.is_none() && request.class == CallClass::Write {
            request.class = CallClass::UncommittedWrite;
        }
        self.pipeline.end_request();
        events.push(ProtocolEvent::Request(request));
    }

    fn end_batch(&mut self, last: Awaited, events: &mut Vec<ProtocolEvent>) {
        let ends_copy = self.pipeline.has_deferred_request();
        self.pipeline.push(last);
        let has_executed = std::mem::take(&mut self.is_mid_batch);
        let request = match (self.batch.take(), self.transaction.end_batch()) {
            (batch, Some(write))
                if batch.as_ref().is_none_or(|it| it.class != CallClass::Write) =>
            {
                let text = batch.map_or_else(|| "sync".into(), |it| it.text);
                Request::new(write.committed_by("SYNC"), text, CallClass::Write)
            }
            (Some(batch), _) => batch,
            (None, _) if ends_copy => return,
            (None, _) => Request::housekeeping(if has_executed { "sync" } else { "prepare" }),
        };
        self.pipeline.end_request();
        events.push(ProtocolEvent::Request(request));
    }
}

/// The length of the first message, if it is complete.
fn frame_length(bytes: &[u8]) -> Result<Option<usize>, DecodeError> {
    let header = Header::parse(bytes).map_err(|_| DecodeError)?;
    let length = header.and_then(|it| usize::try_from(it.len()).ok()).map(|it| it + 1);
    Ok(length.filter(|it| *it <= bytes.len()))
}

impl Decoder for Postgres {
    fn request(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        if !self.has_started {
            return self.startup(bytes, events);
        }
        let Some(length) = frame_length(bytes)? else { return Ok(0) };
        // A `Flush` right before a `Sync` is redundant.
        if (bytes[0], bytes.get(length)) != (b'H', Some(&b'S')) {
            self.message(bytes[0], &bytes[5..length], events).ok_or(DecodeError)?;
        }
        Ok(length)
    }

    fn response(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        if std::mem::take(&mut self.awaits_encryption) {
            return if bytes[0] == b'N' { Ok(1) } else { Err(DecodeError) };
        }
        let Some(length) = frame_length(bytes)? else { return Ok(0) };
        // The library rejects a few valid messages, such as `CopyBothResponse`.
        let Ok(Some(message)) = Message::parse(&mut BytesMut::from(&bytes[..length])) else {
            return Ok(length);
        };
        self.pipeline.on_message(&message, events).map_err(|_| DecodeError)?;
        if let Message::ReadyForQuery(body) = message
            && self.pipeline.is_empty()
        {
            self.transaction.set_status(body.status());
        }
        Ok(length)
    }
}

//! Turns the methods and messages on one AMQP channel into calls.
//!
//! A publish is a one-way message unless publisher confirms are on, in which case the confirm is
//! its response. An acknowledgement only carries a delivery tag, so we remember each delivery in
//! order to show which message was acknowledged.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;

use litemap::LiteMap;

use super::method::{Envelope, Header, Method, Source};
use crate::ids::Side;
use crate::protocol::decoder::{
    CallClass, Excerpt, Flow, Outcome, ProtocolEvent, Request, Response, StreamId, report_secret,
};
use crate::protocol::effect::DataEffect;
use crate::protocol::signature::{Resource, Signature};

/// The number of unacknowledged deliveries that are remembered.
const DELIVERIES_MAX: usize = 10_000;

#[derive(Default)]
pub(super) struct Channel {
    number: u16,
    /// The number of synchronous methods without a response.
    pending: usize,
    mode: Mode,
    unconfirmed: BTreeSet<u64>,
    /// The sources of the `basic.consume` and `basic.get` methods without a response.
    requested: VecDeque<Source>,
    consumers: LiteMap<String, Source>,
    /// The queue and text of each unacknowledged delivery.
    deliveries: BTreeMap<u64, (String, String)>,
    /// The incomplete message from each side.
    messages: [Option<(Envelope, Header, Excerpt)>; 2],
}

#[derive(Default)]
enum Mode {
    #[default]
    Plain,
    Confirm {
        published: u64,
    },
    Transaction {
        last_write: Option<Signature>,
    },
}

impl Channel {
    pub(super) fn new(number: u16) -> Self {
        Self { number, ..Self::default() }
    }

    pub(super) fn call(&mut self, request: Request, events: &mut Vec<ProtocolEvent>) {
        self.pending += 1;
        events.push(ProtocolEvent::Request(Request { stream: self.stream(0), ..request }));
    }

    /// Responds to every pending request with an error.
    pub(super) fn fail(&mut self, error: &Response, events: &mut Vec<ProtocolEvent>) {
        let streams = self.take_pending().into_iter();
        events.extend(
            streams.map(|stream| ProtocolEvent::Response(Response { stream, ..error.clone() })),
        );
    }

    pub(super) fn on_method(
        &mut self,
        from: Side,
        method: Method,
        events: &mut Vec<ProtocolEvent>,
    ) {
        match (from, method) {
            (_, Method::Content(envelope)) => {
                self.messages[from] = Some((envelope, Header::default(), Excerpt::default()));
            }
            (_, Method::CloseOk) => {
                if from == Side::Callee {
                    self.respond("ok", events);
                }
                events.extend(self.take_pending().into_iter().map(ProtocolEvent::Cancelled));
                *self = Self::new(self.number);
            }
            (Side::Caller, method) => self.on_request(method, events),
            (Side::Callee, method) => self.on_response(method, events),
        }
    }

    pub(super) fn on_header(
        &mut self,
        from: Side,
        payload: &[u8],
        events: &mut Vec<ProtocolEvent>,
    ) -> Option<()> {
        if let Some((_, header, _)) = &mut self.messages[from] {
            *header = Header::parse(payload)?;
        }
        self.on_body(from, &[], events)
    }

    pub(super) fn on_body(
        &mut self,
        from: Side,
        bytes: &[u8],
        events: &mut Vec<ProtocolEvent>,
    ) -> Option<()> {
        self.messages[from].as_mut()?.2.push(bytes);
        let complete = self.messages[from].take_if(|(_, header, body)| body.size >= header.size);
        let Some((envelope, header, body)) = complete else { return Some(()) };
        body.report_passwords(events);
        let text =
            body.text() + &header.message_id.map(|id| format!(" [{id}]")).unwrap_or_default();
        match (from, envelope) {
            (Side::Caller, Envelope::Publish { route }) => {
                let text = if header.is_persistent { text } else { format!("(transient) {text}") };
                let publish = request("PUBLISH", &route, &text, CallClass::Write);
                self.on_publish(Request { payload: body.payload(), ..publish }, events);
            }
            (Side::Callee, Envelope::Return { reason, route }) => {
                events.push(ProtocolEvent::Push(format!("RETURN {route} ({reason}) {text}")));
            }
            (Side::Callee, Envelope::Deliver { consumer, tag, is_redelivered }) => {
                let text = if is_redelivered { format!("(redelivered) {text}") } else { text };
                self.on_delivery(consumer.as_deref(), tag, text, events);
            }
            _ => return None,
        }
        Some(())
    }

    fn on_request(&mut self, method: Method, events: &mut Vec<ProtocolEvent>) {
        let (request, no_wait) = match method {
            Method::StartOk { password: Some(password) } => {
                return report_secret(&password, events);
            }
            Method::Settle { tag, multiple, verb } => {
                return self.on_ack(verb, tags(tag, multiple), events);
            }
            Method::Close(_) => (Request::housekeeping("close"), false),
            Method::Command { verb, name, class, no_wait } => {
                (request(verb, &name, "", class), no_wait)
            }
            Method::ConfirmSelect { no_wait } => {
                self.select(Mode::Confirm { published: 0 });
                (Request::housekeeping("enable confirms"), no_wait)
            }
            Method::TxSelect => {
                self.select(Mode::Transaction { last_write: None });
                (Request::housekeeping("enable transactions"), false)
            }
            Method::TxCommit => match self.end_transaction() {
                Some(write) => (
                    Request::new(write.committed_by("COMMIT"), "COMMIT".into(), CallClass::Write),
                    false,
                ),
                None => (request("COMMIT", "", "", CallClass::Control), false),
            },
            Method::TxRollback => {
                self.end_transaction();
                (request("ROLLBACK", "", "", CallClass::Control), false)
            }
            Method::Consume { source, consumer, no_wait } => {
                let request = request("CONSUME", &source.queue, "", CallClass::Read);
                match no_wait {
                    true => _ = self.consumers.insert(consumer, source),
                    false => self.requested.push_back(source),
                }
                (request, no_wait)
            }
            Method::Cancel { consumer, no_wait } => (self.cancel(&consumer), no_wait),
            Method::Get(source) => {
                let class = if source.auto_ack { CallClass::Write } else { CallClass::Read };
                let request = request("GET", &source.queue, "", class);
                self.requested.push_back(source);
                (request, false)
            }
            _ => return,
        };
        match no_wait {
            true => events.push(ProtocolEvent::Request(Request { flow: Flow::OneWay, ..request })),
            false => self.call(request, events),
        }
    }

    fn on_response(&mut self, method: Method, events: &mut Vec<ProtocolEvent>) {
        match method {
            Method::Ok => self.respond("ok", events),
            Method::Notice(text) => events.push(ProtocolEvent::Push(text)),
            Method::Cancel { consumer, .. } => {
                events.push(ProtocolEvent::Push(self.cancel(&consumer).text));
            }
            Method::ConsumeOk { consumer } => {
                self.consumers.insert(consumer, self.requested.pop_front().unwrap_or_default());
                self.respond("ok", events);
            }
            Method::GetEmpty => {
                self.requested.pop_front();
                self.respond("empty", events);
                if let Some(ProtocolEvent::Response(response)) = events.last_mut() {
                    response.effect = DataEffect::Unchanged;
                }
            }
            Method::Settle { tag, multiple, verb } => {
                let (text, outcome) = match verb {
                    "ACK" => ("confirmed", Outcome::Success),
                    _ => ("nacked", Outcome::Rejected),
                };
                let settled = self.unconfirmed.extract_if(tags(tag, multiple), |_| true);
                for tag in Vec::from_iter(settled) {
                    events.push(self.response(tag, text, outcome));
                }
            }
            _ => {}
        }
    }

    fn on_publish(&mut self, request: Request, events: &mut Vec<ProtocolEvent>) {
        let Mode::Confirm { published } = self.mode else { return self.write(request, events) };
        let tag = published + 1;
        self.mode = Mode::Confirm { published: tag };
        self.unconfirmed.insert(tag);
        events.push(ProtocolEvent::Request(Request { stream: self.stream(tag), ..request }));
    }

    fn on_delivery(
        &mut self,
        consumer: Option<&str>,
        tag: u64,
        mut text: String,
        events: &mut Vec<ProtocolEvent>,
    ) {
        let source = match consumer {
            Some(consumer) => self.consumers.get(consumer).cloned(),
            None => self.requested.pop_front(),
        };
        let Source { queue, auto_ack } = source.unwrap_or_default();
        if auto_ack {
            text.insert_str(0, "(auto-ack) ");
        } else if self.deliveries.len() < DELIVERIES_MAX {
            self.deliveries.insert(tag, (queue.clone(), text.clone()));
        }
        if consumer.is_none() {
            return self.respond(&text, events);
        }
        let request = request("DELIVER", &queue, &text, CallClass::Read);
        events.push(ProtocolEvent::Request(Request { flow: Flow::Delivery, ..request }));
    }

    fn on_ack(&mut self, verb: &str, tags: RangeInclusive<u64>, events: &mut Vec<ProtocolEvent>) {
        let unknown = (String::new(), format!("(unknown delivery tag {})", tags.end()));
        let mut settled = Vec::from_iter(self.deliveries.extract_if(tags, |_, _| true));
        let (queue, mut text) = settled.pop().map_or(unknown, |it| it.1);
        if !settled.is_empty() {
            text = format!("({} messages) {text}", settled.len() + 1);
        }
        self.write(request(verb, &queue, &text, CallClass::Write), events);
    }

    /// Emits a write that gets no response.
    fn write(&mut self, mut request: Request, events: &mut Vec<ProtocolEvent>) {
        if let Mode::Transaction { last_write } = &mut self.mode {
            *last_write = Some(request.signature.clone());
            request.class = CallClass::UncommittedWrite;
        }
        events.push(ProtocolEvent::Request(Request { flow: Flow::OneWay, ..request }));
    }

    fn respond(&mut self, text: &str, events: &mut Vec<ProtocolEvent>) {
        let Some(pending) = self.pending.checked_sub(1) else { return };
        self.pending = pending;
        events.push(self.response(0, text, Outcome::Success));
    }

    fn response(&self, tag: u64, text: &str, outcome: Outcome) -> ProtocolEvent {
        let stream = self.stream(tag);
        ProtocolEvent::Response(Response { stream, ..Response::new(text.into(), outcome) })
    }

    fn cancel(&self, consumer: &str) -> Request {
        let queue = self.consumers.get(consumer).map_or("", |it| &it.queue);
        request("CANCEL", queue, "", CallClass::Control)
    }

    /// Selecting the same mode again does not reset it.
    fn select(&mut self, mode: Mode) {
        if matches!(self.mode, Mode::Plain) {
            self.mode = mode;
        }
    }

    const fn end_transaction(&mut self) -> Option<Signature> {
        if let Mode::Transaction { last_write } = &mut self.mode { last_write.take() } else { None }
    }

    fn take_pending(&mut self) -> Vec<StreamId> {
        let methods = std::iter::repeat_n(0, std::mem::take(&mut self.pending));
        methods.chain(std::mem::take(&mut self.unconfirmed)).map(|it| self.stream(it)).collect()
    }

    /// Confirms may arrive in any order, so each publish has its own stream. Methods use tag 0.
    fn stream(&self, tag: u64) -> StreamId {
        StreamId(tag << 16 | u64::from(self.number))
    }
}

fn request(verb: &str, name: &str, message: &str, class: CallClass) -> Request {
    let resource = if name.is_empty() { Resource::None } else { Resource::Key(name.into()) };
    let signature = Signature::new(verb, resource);
    let text = format!("{signature} {message}").trim_end().into();
    Request::new(signature, text, class)
}

/// The tags that an acknowledgement covers.
const fn tags(tag: u64, multiple: bool) -> RangeInclusive<u64> {
    match (multiple, tag) {
        (false, _) => tag..=tag,
        (true, 0) => 0..=u64::MAX,
        (true, _) => 0..=tag,
    }
}

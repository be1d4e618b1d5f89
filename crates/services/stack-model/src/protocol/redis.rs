//! The Redis protocol, RESP2 and RESP3.
//!
//! RULES       Each command gets one reply, in order, with these exceptions:
//!             1. Subscribing and unsubscribing are confirmed once for each channel.
//!             2. Published messages, invalidations and `MONITOR` output arrive at any time.
//!             3. `CLIENT REPLY` can turn replies off.

mod commands;
mod effects;
mod frame;
mod redact;

use std::collections::{BTreeSet, VecDeque};

use commands::Command;
use effects::Reply;
use frame::Frame;
use redact::Rule;

use super::decoder::{
    BODY_MAX, CallClass, Consumed, DecodeError, Decoder, Outcome, Protocol, ProtocolEvent, Request,
    Response, StreamId, text_of,
};
use super::signature::{Resource, Signature};
use crate::ids::Side;

pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "redis",
    detect: |from, bytes| matches!((from, bytes), (Side::Caller, [b'*', ..])),
    decoder: || Box::<Redis>::default(),
};

const ARGS_SHOWN: usize = 47;
/// The errors that mean that the server is unavailable.
const FAILURES: [&str; 6] = ["BUSY", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "MISCONF", "READONLY"];
/// The stream for commands that get no reply.
const NO_REPLY: StreamId = StreamId(1);

#[derive(Default)]
struct Redis {
    pending: VecDeque<Pending>,
    transaction: Option<Transaction>,
    replies: Replies,
    /// Each channel or pattern, after the command that subscribed to it.
    subscriptions: BTreeSet<(String, String)>,
    /// Whether they were confirmed in RESP2, where a published message is an ordinary array.
    is_resp2: bool,
    /// The number of confirmations still to come for a command that already has its response.
    confirmations: usize,
    is_monitoring: bool,
    is_replica: bool,
}

struct Pending {
    name: String,
    arg_count: usize,
    rule: Rule,
    reply: Reply,
    /// For `EXEC`, the replies of the queued commands.
    queued: Vec<Option<Reply>>,
}

#[derive(Default)]
struct Transaction {
    last_write: Signature,
    /// How to redact the result of each queued command.
    rules: Vec<Rule>,
    /// How to read the result of each queued command, if it is a write.
    replies: Vec<Option<Reply>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Replies {
    #[default]
    On,
    Off,
    SkipNext,
}

fn signature(verb: &str, key: &str) -> Signature {
    Signature::new(verb, Resource::Key(key.into()))
}

impl Redis {
    fn command(&mut self, mut command: Command, bytes: &[u8], events: &mut Vec<ProtocolEvent>) {
        let (arg_count, gets_reply) = (command.args.len(), self.gets_reply(&command));
        let reply = Reply::of(&command);
        let mut queued = Vec::new();
        let verb = command.abbreviate();
        let (mut args, mut rule) = redact::command(&command, events);
        // Whatever `abbreviate` has removed counts toward the limit.
        args.truncate(ARGS_SHOWN.saturating_sub(arg_count - command.args.len()).max(2));
        let text = text_of(format!("{verb} {}", args.join(" ")).as_bytes());
        let signature = match command.target() {
            (Some(subcommand), key) => signature(&format!("{verb} {subcommand}"), key),
            (None, key) => signature(&verb, key),
        };
        let mut request = Request::new(signature, text, command.class());
        if request.class == CallClass::Write {
            request.payload = payload(bytes);
        }
        request.is_blocking = command.is_blocking() && self.transaction.is_none();
        match (&*command.name, &mut self.transaction) {
            ("MULTI", None) => self.transaction = Some(Transaction::default()),
            ("MULTI" | "WATCH", _) | (_, None) => {}
            ("DISCARD" | "RESET", _) => self.transaction = None,
            ("EXEC", Some(transaction)) => {
                request.signature = transaction.last_write.committed_by("EXEC");
                rule = Rule::Items(std::mem::take(&mut transaction.rules));
                queued = std::mem::take(&mut transaction.replies);
                self.transaction = None;
            }
            (_, Some(transaction)) => {
                transaction.replies.push((request.class == CallClass::Write).then_some(reply));
                transaction.rules.push(std::mem::replace(&mut rule, Rule::Plain));
                if request.class == CallClass::Write {
                    transaction.last_write.clone_from(&request.signature);
                    request.class = CallClass::UncommittedWrite;
                }
            }
        }
        if gets_reply {
            self.pending.push_back(Pending { name: command.name, arg_count, rule, reply, queued });
        } else if request.class == CallClass::Housekeeping {
            return;
        } else {
            // Marked as blocking so that the missing reply is not mistaken for a hang.
            (request.stream, request.is_blocking) = (NO_REPLY, true);
        }
        events.push(ProtocolEvent::Request(request));
    }

    fn gets_reply(&mut self, command: &Command) -> bool {
        let sets = |mode| {
            command.name == "CLIENT" && command.has_arg(0, "REPLY") && command.has_arg(1, mode)
        };
        let (next, gets_reply) = match self.replies {
            _ if sets("ON") || command.name == "RESET" => (Replies::On, true),
            current if current == Replies::Off || sets("OFF") => (Replies::Off, false),
            _ if sets("SKIP") => (Replies::SkipNext, false),
            current => (Replies::On, current == Replies::On),
        };
        self.replies = next;
        gets_reply && !(command.name == "REPLCONF" && command.has_arg(0, "ACK"))
    }

    /// Tracks subscriptions, and returns whether a frame replies to the oldest pending command.
    fn is_reply(&mut self, frame: &Frame<'_>) -> bool {
        let (tag, items) = match frame {
            Frame::Scalar([b'+', b'0'..=b'9', ..]) => return !self.is_monitoring,
            Frame::Aggregate(tag @ (b'*' | b'>'), items) => (*tag, items),
            _ => return true,
        };
        let command = self.pending.front().filter(|it| it.name.ends_with("SUBSCRIBE"));
        let is_subscribed =
            self.is_resp2 && !self.subscriptions.is_empty() || self.confirmations > 0;
        if tag == b'*' && !is_subscribed && command.is_none() {
            return true;
        }
        let item = |index: usize| items.get(index).map(Frame::text).unwrap_or_default();
        let kind = item(0).to_uppercase();
        if !kind.ends_with("SUBSCRIBE") {
            return tag == b'*' && !kind.ends_with("MESSAGE");
        }
        let family = kind.replace("UN", "");
        let command = command.filter(|it| it.name == kind && self.confirmations == 0);
        let expected = match command.map(|it| it.arg_count) {
            Some(0) => self.subscriptions.iter().filter(|it| it.0 == family).count(),
            Some(channels) => channels,
            None => self.confirmations,
        };
        (self.confirmations, self.is_resp2) = (expected.saturating_sub(1), tag == b'*');
        if family == kind {
            self.subscriptions.insert((family, item(1)));
        } else {
            self.subscriptions.remove(&(family, item(1)));
        }
        command.is_some()
    }
}

/// The words of the first command and its length, if it is complete.
fn words(bytes: &[u8]) -> Result<Option<(Vec<String>, usize)>, DecodeError> {
    // An inline command is a line of text, as health checks send it.
    if bytes[0].is_ascii_alphabetic() || bytes[0].is_ascii_whitespace() {
        let split = |line| text_of(line).split_whitespace().map(String::from).collect();
        return Ok(bytes
            .iter()
            .position(|it| *it == b'\n')
            .map(|end| (split(&bytes[..end]), end + 1)));
    }
    match frame::parse(bytes)? {
        Some((Frame::Aggregate(b'*', items), length)) => {
            Ok(Some((items.iter().map(Frame::text).collect(), length)))
        }
        Some(_) => Err(DecodeError),
        None => Ok(None),
    }
}

/// The arguments of the first command, after its key or script.
fn payload(bytes: &[u8]) -> Vec<String> {
    let Ok(Some((Frame::Aggregate(_, items), _))) = frame::parse(bytes) else { return Vec::new() };
    let text = |item: &Frame<'_>| match item {
        Frame::Bulk(it) => String::from_utf8_lossy(&it[..it.len().min(BODY_MAX)]).into(),
        other => other.text(),
    };
    items.iter().skip(2).map(text).collect()
}

impl Decoder for Redis {
    fn is_upgraded(&self) -> bool {
        self.is_replica
    }

    fn request(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let Some((mut args, length)) = words(bytes)? else { return Ok(0) };
        if args.is_empty() {
            return Ok(length);
        }
        let name = args.remove(0).to_uppercase();
        // A replica goes on to receive a snapshot in another format.
        self.is_replica = ["PSYNC", "SYNC"].contains(&&*name);
        if self.is_replica {
            return Err(DecodeError);
        }
        self.command(Command { name, args }, bytes, events);
        Ok(length)
    }

    fn response(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let Some((mut frame, length)) = frame::parse(bytes)? else { return Ok(0) };
        let is_reply = self.is_reply(&frame);
        let Some(pending) = self.pending.pop_front_if(|_| is_reply) else {
            events.push(ProtocolEvent::Push(text_of(frame.text().as_bytes())));
            return Ok(length);
        };
        let Pending { name, rule, reply, queued, .. } = pending;
        let effect = reply.effect(&frame);
        let queued_effects = effects::of_transaction(&queued, &frame);
        redact::reply(&mut frame, &rule, events);
        let text = text_of(frame.text().as_bytes());
        let code = text.split(' ').next().filter(|_| frame.is_error()).map(String::from);
        let outcome = match code.as_deref() {
            Some(code) if FAILURES.contains(&code) => Outcome::Failed,
            Some(_) => Outcome::Rejected,
            // A watched key has changed.
            None if name == "EXEC" && matches!(frame, Frame::Null) => Outcome::Rejected,
            None => Outcome::Success,
        };
        match (&*name, outcome) {
            ("MONITOR", Outcome::Success) => self.is_monitoring = true,
            ("RESET", Outcome::Success) => {
                (self.is_monitoring, self.subscriptions) = (false, BTreeSet::new());
            }
            _ => {}
        }
        let response = Response { effect, queued_effects, code, ..Response::new(text, outcome) };
        events.push(ProtocolEvent::Response(response));
        Ok(length)
    }
}

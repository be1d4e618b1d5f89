//! The events of a replay, in the form that all runs have.
//!
//! CAVEATS     A recording contains one server only. So in these events, its messages to other
//!             servers never arrive, and their messages are sent at the moment at which they
//!             arrive.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Write as _};

use splitbrain_core::{
    Effect, Event, EventId, EventKind, Fingerprint, Lane, LaneKind, MessageId, MessageText, NodeId,
    Time, Trace,
};

use super::Input;
use crate::store::{Message, Store};

/// The events of one node. The lanes of clients have numbers from [`CLIENTS`] on, until
/// [`Self::finish`] changes them.
pub(super) struct Story {
    me: NodeId,
    trace: Trace,
    /// The lanes of the clients' connections.
    clients: BTreeMap<u32, u16>,
    /// The last input, which is the cause of effects.
    cause: Option<EventId>,
    /// Whether messages and timers become events, too.
    is_close: bool,
    /// Whether the node was asked to end. The server repeats this input until the node is ready to
    /// end.
    is_leaving: bool,
}

/// The first lane of a client. There are never as many servers.
pub(super) const CLIENTS: u16 = 10_000;
/// The number of clients with a lane of their own. The others share the last one.
const CLIENTS_MAX: u16 = 1_000;
/// The number of inputs before the end whose messages become events. A recording may have millions.
const CLOSE: u64 = 20_000;
/// The maximum length of a message's text.
const TEXT_MAX: usize = 2_000;

impl Story {
    pub(super) fn new(me: NodeId) -> Self {
        let (trace, clients) = (Trace::default(), BTreeMap::new());
        Self { me, trace, clients, cause: None, is_close: true, is_leaving: false }
    }

    pub(super) fn start(&mut self) {
        self.cause = Some(self.event(Time::ZERO, self.me.0, None, EventKind::Start));
    }

    /// The node gets this input. `own` is its oldest message to itself, and `left` the number of
    /// inputs after this one.
    pub(super) fn input(&mut self, at: Time, input: &Input, own: Option<&Message>, left: u64) {
        self.is_close = left < CLOSE;
        let is_repeated = self.is_leaving && matches!(input, Input::HandOver);
        if !self.is_close || is_repeated {
            return;
        }
        self.is_leaving |= matches!(input, Input::HandOver);
        let me = self.me.0;
        let arrival = match input {
            Input::Message(from, message) => Some((from.0, text(message))),
            Input::Own => own.map(|message| (me, text(message))),
            Input::Request(id, request) => Some((self.client(id.client), text(request))),
            Input::Timer(_) | Input::Lost(_) | Input::HandOver => None,
        };
        let (cause, kind) = match (arrival, input) {
            (Some((from, text)), _) => {
                let message = self.message(text);
                let sent = EventKind::Send { to: me, message, source: None };
                let sent = self.event(at, from, None, sent);
                (Some(sent), EventKind::Deliver { from, message })
            }
            (None, Input::Timer(timer)) => {
                (None, EventKind::TimerFire { timer: self.text(format!("{timer:?}")) })
            }
            (None, Input::Lost(peer)) => (
                None,
                EventKind::Note { text: self.text(format!("{peer} has closed a connection")) },
            ),
            (None, _) => (None, EventKind::Note { text: self.text("shutdown requested".into()) }),
        };
        self.cause = Some(self.event(at, me, cause, kind));
    }

    /// The node does this.
    pub(super) fn effect(&mut self, at: Time, effect: &Effect<Store>) {
        let me = self.me;
        let kind = match effect {
            Effect::Note(note) => {
                EventKind::Note { text: self.text(crate::wording::for_display(note)) }
            }
            Effect::Role(name) => EventKind::Role { text: self.text((*name).into()) },
            Effect::Violated(name) => EventKind::Violated { text: self.text((*name).into()) },
            _ if !self.is_close => return,
            Effect::Send { to, message, .. } if *to != me => {
                let message = self.message(text(message));
                EventKind::Send { to: to.0, message, source: None }
            }
            Effect::Reply { request, answer, .. } => {
                let answer = match answer {
                    Ok(answer) => text(answer),
                    Err((code, why)) => MessageText { label: code.to_string(), body: why.clone() },
                };
                let (to, message) = (self.client(request.client), self.message(answer));
                let sent = EventKind::Send { to, message, source: None };
                let sent = self.event(at, me.0, self.cause, sent);
                self.event(at, to, Some(sent), EventKind::Deliver { from: me.0, message });
                return;
            }
            Effect::Sync { writes } => EventKind::Sync { writes: *writes },
            _ => return,
        };
        self.event(at, me.0, self.cause, kind);
    }

    pub(super) fn crash(&mut self, at: Time, why: &str) {
        let why = self.text(why.into());
        self.event(at, self.me.0, self.cause, EventKind::Crash { why, lost: 0 });
    }

    /// The events, with lanes for the servers first.
    pub(super) fn finish(self) -> Trace {
        let Self { me, mut trace, clients, .. } = self;
        let mut nodes = me.0 + 1;
        let mut see = |lane: u16| nodes = if lane < CLIENTS { nodes.max(lane + 1) } else { nodes };
        for event in &trace.events {
            see(event.lane);
            if let EventKind::Send { to, .. } = event.kind {
                see(to);
            }
        }
        let place = |lane: &mut u16| {
            if *lane >= CLIENTS {
                *lane = *lane - CLIENTS + nodes;
            }
        };
        for event in &mut trace.events {
            place(&mut event.lane);
            match &mut event.kind {
                EventKind::Send { to: other, .. } | EventKind::Deliver { from: other, .. } => {
                    place(other);
                }
                _ => {}
            }
        }
        let lane = |name, kind| Lane { name, kind };
        trace.lanes = NodeId::all(nodes).map(|it| lane(it.to_string(), LaneKind::Node)).collect();
        let clients = clients.values().max().map_or(0, |last| last + 1 - CLIENTS);
        trace.lanes.extend((1..=clients).map(|it| lane(format!("c{it}"), LaneKind::Client)));
        trace.digest = Fingerprint::of(&trace.events).0;
        trace
    }

    /// The lane of a client, by its connection.
    fn client(&mut self, connection: u32) -> u16 {
        let next = u16::try_from(self.clients.len()).unwrap_or(u16::MAX).min(CLIENTS_MAX - 1);
        *self.clients.entry(connection).or_insert(CLIENTS + next)
    }

    fn event(&mut self, at: Time, lane: u16, cause: Option<EventId>, kind: EventKind) -> EventId {
        self.trace.events.push(Event { at, lane, cause, kind });
        EventId(u32::try_from(self.trace.events.len() - 1).unwrap_or(u32::MAX))
    }

    fn message(&mut self, text: MessageText) -> MessageId {
        self.trace.messages.push(text);
        MessageId(u32::try_from(self.trace.messages.len() - 1).unwrap_or(u32::MAX))
    }

    fn text(&mut self, text: String) -> u32 {
        let known = self.trace.texts.iter().rposition(|known| *known == text);
        let place = known.unwrap_or_else(|| {
            self.trace.texts.push(text);
            self.trace.texts.len() - 1
        });
        u32::try_from(place).unwrap_or(u32::MAX)
    }
}

/// The text of a message, and its type: the innermost name in front of fields. What contains only
/// this name is left out: `Raft(Vote(Vote { term: 1 }))` becomes `Vote { term: 1 }`.
fn text(message: &impl Debug) -> MessageText {
    let mut body = Short(String::new());
    _ = write!(body, "{message:?}"); // the end of a long text is left out
    let mut body = body.0.as_str();
    while let Some((name, inner)) = body.split_once('(')
        && name.chars().all(char::is_alphanumeric)
        && inner.starts_with(char::is_uppercase)
    {
        body = inner.strip_suffix(')').unwrap_or(inner);
    }
    let label = body.split(|letter: char| !letter.is_alphanumeric()).next().unwrap_or_default();
    MessageText { label: label.into(), body: body.into() }
}

/// A text with a limited length.
struct Short(String);

impl fmt::Write for Short {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if self.0.len() + text.len() > TEXT_MAX {
            self.0.push('…');
            return Err(fmt::Error);
        }
        self.0.push_str(text);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_begins_with_what_it_is() {
        let check = |text: MessageText, label: &str, body: &str| {
            assert_eq!((&*text.label, &*text.body), (label, body));
        };
        check(text(&Some(Some(EventKind::Start))), "Start", "Start");
        check(text(&Some(EventKind::Sync { writes: 1 })), "Sync", "Sync { writes: 1 }");
        check(text(&Some(7)), "Some", "Some(7)");
        let long = text(&vec!["abc"; 5_000]).body;
        assert!(long.len() < TEXT_MAX + 4 && long.ends_with('…'));
    }
}

//! The connections of nodes in Rust whose links are [`Delivery::Tcp`](crate::Delivery::Tcp).
//!
//! IDEA        A cluster around another one, as a kernel is around a program. It puts messages into
//!             segments, shakes hands, and tells a node when a connection begins or ends.
//! RULES       1. Two nodes have one connection. Each end gives it a number, and a segment with
//!                other numbers belongs to a connection that is gone.
//!             2. If both dial at once, the two attempts become one connection.
//!             3. A peer that dials again has lost the old connection. The new one replaces it.
//! CAVEATS     A send never waits: there is no flow control.
//! READ NEXT   world/tcp.rs

use std::collections::BTreeMap;

use splitbrain_core::place::Meters;
use splitbrain_core::{DiskLoss, Lie, MessageText, NodeId, Printed};

use crate::Assumptions;
use crate::run::cluster::{Act, Clocks, Cluster, Failure, Input, Operations, Signal, Slot};
use crate::run::slab::Slab;

/// The beginnings of the notes by which a node dials and closes. The peer's name follows.
pub const DIALS: &str = "opens a connection to ";
/// See [`DIALS`].
pub const CLOSES: &str = "closes its connection to ";

/// A cluster whose nodes talk over connections.
pub(crate) struct Sockets {
    nodes: Box<dyn Cluster>,
    /// The end that a node has of its connection to a peer.
    ends: BTreeMap<(NodeId, NodeId), End>,
    segments: Slab<Segment>,
    numbers: u32,
}

struct End {
    own: u32,
    /// The peer's number; `None` during the handshake.
    theirs: Option<u32>,
    /// The messages that wait for the handshake.
    waiting: Vec<Act>,
}

#[derive(Clone, Copy)]
struct Segment {
    /// The numbers that the sender and the receiver have given the connection.
    from: u32,
    to: Option<u32>,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Syn,
    SynAck,
    Data(Slot),
    Fin,
    Reset,
}

/// The handler that is running, and the effects so far.
struct Turn<'a> {
    node: NodeId,
    clocks: Clocks,
    acts: &'a mut Vec<Act>,
}

impl Sockets {
    pub(crate) fn around(nodes: Box<dyn Cluster>) -> Self {
        Self { nodes, ends: BTreeMap::new(), segments: Slab::default(), numbers: 0 }
    }

    /// Runs a handler of the node, and turns its messages into segments.
    fn run(&mut self, turn: &mut Turn<'_>, input: Input) -> Result<(), Failure> {
        let mut own = Vec::new();
        let outcome = self.nodes.handle(turn.node, input, turn.clocks, &mut own);
        for act in own {
            let peer = |note: &str, begin| note.strip_prefix(begin)?.parse::<NodeId>().ok();
            match &act {
                Act::Send { to, .. } => self.send(turn, *to, act),
                Act::Note(note) => {
                    let (dialled, closed) = (peer(note, DIALS), peer(note, CLOSES));
                    turn.acts.push(act);
                    dialled.into_iter().for_each(|peer| self.dial(turn, peer));
                    turn.acts.extend(closed.and_then(|peer| self.close(turn.node, peer)));
                }
                _ => turn.acts.push(act),
            }
        }
        outcome
    }

    fn dial(&mut self, turn: &mut Turn<'_>, peer: NodeId) {
        if peer != turn.node && !self.ends.contains_key(&(turn.node, peer)) {
            let own = self.number();
            self.ends.insert((turn.node, peer), End { own, theirs: None, waiting: Vec::new() });
            turn.acts.push(self.control(peer, Segment { from: own, to: None, kind: Kind::Syn }));
        }
    }

    fn send(&mut self, turn: &mut Turn<'_>, peer: NodeId, mut act: Act) {
        self.dial(turn, peer);
        let (from, to) = match self.ends.get_mut(&(turn.node, peer)) {
            Some(End { theirs: None, waiting, .. }) => return waiting.push(act),
            Some(end) => (end.own, end.theirs),
            None => (0, None), // to the node itself
        };
        if let Act::Send { message, .. } = &mut act {
            *message = self.segments.insert(Segment { from, to, kind: Kind::Data(*message) });
        }
        turn.acts.push(act);
    }

    /// Removes an end, and returns the segment that tells the peer.
    fn close(&mut self, node: NodeId, peer: NodeId) -> Option<Act> {
        let End { own, theirs, .. } = self.remove(node, peer)?;
        Some(self.control(peer, Segment { from: own, to: theirs, kind: Kind::Fin }))
    }

    fn remove(&mut self, node: NodeId, peer: NodeId) -> Option<End> {
        let end = self.ends.remove(&(node, peer))?;
        for act in &end.waiting {
            if let Act::Send { message, .. } = act {
                self.nodes.forget(*message);
            }
        }
        Some(end)
    }

    fn receive(
        &mut self,
        turn: &mut Turn<'_>,
        peer: NodeId,
        segment: Segment,
        keep: bool,
    ) -> Result<(), Failure> {
        let Segment { from, to, kind } = segment;
        let end = self.ends.get(&(turn.node, peer)).map(|end| (end.own, end.theirs));
        let dialling = end.filter(|(_, theirs)| theirs.is_none()).map(|(own, _)| own);
        let is_open = end.is_some_and(|(own, theirs)| {
            theirs == Some(from) && to.is_none_or(|to| to == own) // rule 1
        });
        let is_for_us = to.is_some() && to == end.map(|(own, _)| own);
        match kind {
            Kind::Syn | Kind::SynAck if is_open => Ok(()),
            Kind::Syn => {
                let own = dialling.unwrap_or_else(|| self.number()); // rules 2 and 3
                let answer = Segment { from: own, to: Some(from), kind: Kind::SynAck };
                turn.acts.push(self.control(peer, answer));
                self.open(turn, peer, own, from)
            }

            Kind::SynAck if is_for_us && dialling.is_some() => {
                self.open(turn, peer, dialling.unwrap_or(0), from)
            }
            Kind::Data(message) if is_open || peer == turn.node => {
                self.run(turn, Input::Message { from: peer, message, keep })
            }
            Kind::Fin | Kind::Reset if is_open || is_for_us => {
                self.remove(turn.node, peer);
                self.tell(turn, Signal::Disconnected(peer))
            }
            _ => {
                if let (Kind::Data(message), false) = (kind, keep) {
                    self.nodes.forget(message);
                }
                turn.acts.extend(self.refuse(peer, segment));
                Ok(())
            }
        }
    }

    fn open(
        &mut self,
        turn: &mut Turn<'_>,
        peer: NodeId,
        own: u32,
        theirs: u32,
    ) -> Result<(), Failure> {
        let end = End { own, theirs: Some(theirs), waiting: Vec::new() };
        let old = self.ends.insert((turn.node, peer), end);
        for act in old.into_iter().flat_map(|old| old.waiting) {
            self.send(turn, peer, act);
        }
        self.tell(turn, Signal::Reconnected(peer))
    }

    fn tell(&mut self, turn: &mut Turn<'_>, signal: Signal) -> Result<(), Failure> {
        let timer = self.nodes.signal(turn.node, signal);
        timer.map_or(Ok(()), |timer| self.run(turn, Input::Timer(timer)))
    }

    /// The answer to a segment of a connection that does not exist.
    fn refuse(&mut self, peer: NodeId, Segment { from, to, kind }: Segment) -> Option<Act> {
        let reset = Segment { from: to.unwrap_or(0), to: Some(from), kind: Kind::Reset };
        (!matches!(kind, Kind::Fin | Kind::Reset)).then(|| self.control(peer, reset))
    }

    fn control(&mut self, to: NodeId, segment: Segment) -> Act {
        let hash = u64::from(segment.from) << 32 | u64::from(segment.to.unwrap_or(0));
        Act::Send { to, message: self.segments.insert(segment), hash, bytes: 0, source: None }
    }

    const fn number(&mut self) -> u32 {
        self.numbers += 1;
        self.numbers
    }

    fn peers(&self, node: NodeId) -> Vec<NodeId> {
        self.ends.keys().filter(|(own, _)| *own == node).map(|(_, peer)| *peer).collect()
    }
}

/// Methods that only the cluster inside can answer.
macro_rules! inside {
    (&self: $(fn $name:ident($($value:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $name(&self, $($value: $kind),*) -> $result { self.nodes.$name($($value),*) })*
    };
    (&mut self: $(fn $name:ident($($value:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $name(&mut self, $($value: $kind),*) -> $result { self.nodes.$name($($value),*) })*
    };
}

impl Cluster for Sockets {
    fn handle(
        &mut self,
        node: NodeId,
        input: Input,
        clocks: Clocks,
        acts: &mut Vec<Act>,
    ) -> Result<(), Failure> {
        let turn = &mut Turn { node, clocks, acts };
        match input {
            Input::Message { from, message, keep } => {
                let segments = &mut self.segments;
                let it =
                    if keep { segments.get(message).copied() } else { segments.remove(message) };
                it.map_or(Ok(()), |segment| self.receive(turn, from, segment, keep))
            }
            Input::Start => {
                self.peers(node).into_iter().for_each(|peer| _ = self.remove(node, peer));
                self.run(turn, input)
            }
            _ => self.run(turn, input),
        }
    }

    fn closings(&mut self, node: NodeId) -> Vec<Act> {
        self.peers(node).into_iter().filter_map(|peer| self.close(node, peer)).collect()
    }

    fn dials_to(&mut self, node: NodeId) -> Vec<(NodeId, Act)> {
        let dialling =
            self.ends.iter().filter(|((_, to), end)| *to == node && end.theirs.is_none());
        let dialling: Vec<_> = dialling.map(|((peer, _), end)| (*peer, end.own)).collect();
        let syn = |from| Segment { from, to: None, kind: Kind::Syn };
        dialling.into_iter().map(|(peer, own)| (peer, self.control(node, syn(own)))).collect()
    }

    fn reset(&mut self, from: NodeId, message: Slot) -> Option<Act> {
        self.refuse(from, *self.segments.get(message)?)
    }

    fn copy(&mut self, message: Slot) -> Slot {
        let Some(mut segment) = self.segments.get(message).copied() else { return message };
        if let Kind::Data(message) = &mut segment.kind {
            *message = self.nodes.copy(*message);
        }
        self.segments.insert(segment)
    }

    fn forget(&mut self, message: Slot) {
        if let Some(Segment { kind: Kind::Data(message), .. }) = self.segments.remove(message) {
            self.nodes.forget(message);
        }
    }

    fn message(&self, message: Slot) -> MessageText {
        let name = match self.segments.get(message).map(|segment| segment.kind) {
            Some(Kind::Data(message)) => return self.nodes.message(message),
            Some(Kind::Syn) => "SYN",
            Some(Kind::SynAck) => "SYNACK",
            Some(Kind::Fin) => "FIN",
            Some(Kind::Reset) | None => "RST",
        };
        MessageText { label: name.into(), body: name.into() }
    }

    inside! { &self:
        fn is_over() -> bool;
        fn has_setup() -> bool;
        fn unanswered_setup(node: NodeId) -> Option<String>;
        fn assumptions() -> Assumptions;
        fn is_opaque() -> bool;
        fn has_rules() -> bool;
        fn open_work() -> Vec<(NodeId, String)>;
        fn forged() -> u64;
        fn timer(node: NodeId, timer: Slot) -> String;
        fn state(node: NodeId) -> Option<Printed>;
        fn shapes(node: NodeId, printed: Printed) -> Option<Printed>;
        fn sizes(node: NodeId) -> (u64, u64);
        fn operations() -> &dyn Operations;
    }

    inside! { &mut self:
        fn trust_handlers() -> ();
        fn omit_remarks() -> ();
        fn synced(node: NodeId, writes: u32) -> ();
        fn sync_in_background(node: NodeId, writes: u32) -> bool;
        fn signal(node: NodeId, signal: Signal) -> Option<Slot>;
        fn broken_rule(is_busy: &dyn Fn(NodeId) -> bool) -> Option<(&'static str, String)>;
        fn missed_goal() -> Option<(&'static str, String)>;
        fn kinds() -> crate::Kinds;
        fn crash(node: NodeId, undone: u32, loss: DiskLoss) -> u32;
        fn rot(node: NodeId, pick: u64) -> ();
        fn lie(node: NodeId, lie: Option<Lie>) -> ();
        fn set_majority(majority: u16) -> ();
        fn set_slowdown(node: NodeId, factor: u32) -> ();
        fn meters(node: NodeId) -> Option<&mut Meters>;
        fn operations_mut() -> &mut dyn Operations;
    }
}

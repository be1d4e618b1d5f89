//! Writes a trace, event by event.

use std::collections::{BTreeMap, VecDeque};
use std::panic::Location;
use std::time::Duration;

use splitbrain_core::{
    Cut, CutMode, DiskLoss, DropReason, Event, EventId, EventKind, Fault, Injection, Lane,
    LaneKind, MessageId, MessageText, Moment, NodeId, ProcessId, Stamp, Target, Time, Trace,
    file_of,
};

use crate::bounds::link;
use crate::state::Crash;

/// The duration of a step in a trace.
pub(super) const STEP: Duration = Duration::from_millis(1);

/// A trace that is being written.
pub(super) struct TraceWriter {
    nodes: u16,
    trace: Trace,
    pub(super) now: Time,
    texts: BTreeMap<String, u32>,
    lanes: BTreeMap<ProcessId, u16>,
    /// The messages and answers under way, by their numbers: the event that sent each, and its
    /// text.
    under_way: BTreeMap<u32, VecDeque<(EventId, MessageId)>>,
    order: u32,
    faults: Vec<Injection>,
    /// For each node, the crash that has not ended yet. The last entry is the partition of the
    /// network.
    lasting: Vec<Option<(u32, EventId)>>,
    cut: u64,
}

impl TraceWriter {
    pub(super) fn new(nodes: u16) -> Self {
        let lane = |node: NodeId| Lane { name: node.to_string(), kind: LaneKind::Node };
        Self {
            nodes,
            trace: Trace { lanes: NodeId::all(nodes).map(lane).collect(), ..Trace::default() },
            now: Time::ZERO,
            texts: BTreeMap::new(),
            lanes: BTreeMap::new(),
            under_way: BTreeMap::new(),
            order: 0,
            faults: Vec::new(),
            lasting: vec![None; usize::from(nodes) + 1],
            cut: 0,
        }
    }

    /// The number of events so far.
    pub(super) const fn events(&self) -> usize {
        self.trace.events.len()
    }

    /// Writes an event.
    pub(super) fn event(&mut self, lane: u16, cause: Option<EventId>, kind: EventKind) -> EventId {
        let id = EventId(u32::try_from(self.trace.events.len()).unwrap_or(u32::MAX));
        self.trace.events.push(Event { at: self.now, lane, cause, kind });
        id
    }

    /// The index of a text in the trace.
    pub(super) fn text(&mut self, text: &str) -> u32 {
        let next = u32::try_from(self.trace.texts.len()).unwrap_or(u32::MAX);
        *self.texts.entry(text.into()).or_insert_with(|| {
            self.trace.texts.push(text.into());
            next
        })
    }

    /// The index of the text of a line of code.
    pub(super) fn source(&mut self, at: &'static Location<'static>) -> u32 {
        self.text(&format!("{}:{}", file_of(at), at.line()))
    }

    /// Writes the text of a message.
    pub(super) fn message(&mut self, label: String, body: String) -> MessageId {
        self.trace.messages.push(MessageText { label, body });
        MessageId(u32::try_from(self.trace.messages.len() - 1).unwrap_or(u32::MAX))
    }

    /// Removes a message or answer from those under way. Returns its send event and the id of its
    /// text.
    pub(super) fn take(&mut self, number: u32) -> Option<(EventId, MessageId)> {
        self.under_way.get_mut(&number)?.pop_front()
    }

    /// The text of the message that this event sent.
    pub(super) fn message_of(&self, send: EventId) -> MessageId {
        match self.trace.events[send.index()].kind {
            EventKind::Send { message, .. } => message,
            _ => MessageId(0),
        }
    }

    /// Puts a message between nodes under way. It is lost at once if its link is cut, or if it has
    /// no number because its receiver does not exist.
    pub(super) fn send(
        &mut self,
        from: NodeId,
        to: NodeId,
        number: Option<u32>,
        sent: EventId,
        message: MessageId,
    ) {
        let lost = match number {
            None => Some(DropReason::NoSuchNode),
            Some(_) if self.cut & link(from.0, to.0, self.nodes) != 0 => {
                Some(DropReason::Partition)
            }
            Some(number) => {
                self.put_under_way(number, sent, message);
                None
            }
        };
        if let Some(reason) = lost {
            self.event(from.0, Some(sent), EventKind::Drop { to: to.0, message, reason });
        }
    }

    /// The lane of a client.
    pub(super) fn client_lane(&mut self, process: ProcessId) -> u16 {
        *self.lanes.entry(process).or_insert_with(|| {
            self.trace.lanes.push(Lane { name: process.to_string(), kind: LaneKind::Client });
            u16::try_from(self.trace.lanes.len() - 1).unwrap_or(u16::MAX)
        })
    }

    /// The next moment of an invocation or a completion.
    pub(super) fn stamp(&mut self) -> Stamp {
        self.order += 1;
        Stamp { order: self.order - 1, at: self.now }
    }

    /// Begins a fault that a later step ends. `place` is the index of the node. For a fault of the
    /// network, it is the number of nodes.
    fn begin_fault(&mut self, place: usize, lane: u16, fault: Fault) -> EventId {
        let injection = u32::try_from(self.faults.len()).unwrap_or(u32::MAX);
        let text = self.text(&fault.to_string());
        self.faults.push(Injection { at: self.now, lasts: Duration::ZERO, fault });
        let event = self.event(lane, None, EventKind::FaultBegin { injection, text });
        self.lasting[place] = Some((injection, event));
        event
    }

    /// Ends the fault of a node or of the network, if there is one.
    pub(super) fn end_fault(&mut self, place: usize) -> Option<EventId> {
        let (injection, begun) = self.lasting[place].take()?;
        let fault = &mut self.faults[injection as usize];
        fault.lasts = self.now.since(fault.at);
        let lane = self.trace.events[begun.index()].lane;
        Some(self.event(lane, Some(begun), EventKind::FaultEnd { injection }))
    }

    /// Ends the partition.
    pub(super) fn heal(&mut self) {
        self.cut = 0;
        self.end_fault(usize::from(self.nodes));
    }

    /// Writes a crash, during a handler or between two handlers.
    pub(super) fn crash(&mut self, node: NodeId, crash: Crash, in_handler: bool) {
        let disk = match (crash.torn, crash.kept) {
            (true, kept) => DiskLoss::Torn(kept),
            (false, kept) if kept == crash.unsynced => DiskLoss::KeepAll,
            (false, 0) => DiskLoss::LoseAll,
            (false, kept) => DiskLoss::KeepPrefix(kept),
        };
        let effects = u32::try_from(crash.after_effects).unwrap_or(u32::MAX);
        let moment = if in_handler { Moment::AfterEffects(effects) } else { Moment::Now };
        let fault = Fault::Crash { target: Target::Node(node), moment, disk };
        let begun = self.begin_fault(node.index(), node.0, fault);
        let why = match crash.kept {
            0 => self.text("killed"),
            1 => self.text("1 unsynced write survives"),
            kept => self.text(&format!("{kept} unsynced writes survive")),
        };
        let lost = crash.unsynced - crash.kept;
        self.event(node.0, Some(begun), EventKind::Crash { why, lost });
    }

    /// Begins a partition that cuts these links.
    pub(super) fn partition(&mut self, links: u64) {
        let nodes = self.nodes;
        self.cut = links;
        let is_cut = |from: NodeId, to: NodeId| self.cut & link(from.0, to.0, nodes) != 0;
        // The nodes from which a link is cut. If all links between the two sides are cut in both
        // directions, these are all nodes. If messages are lost in one direction only, these are
        // the nodes of the sending side.
        let first: Vec<NodeId> = NodeId::all(nodes)
            .filter(|from| NodeId::all(nodes).any(|to| is_cut(*from, to)))
            .collect();
        let cut = if first.len() == usize::from(nodes) {
            let side = |node: &NodeId| *node == NodeId(0) || !is_cut(NodeId(0), *node);
            let (one, other) = NodeId::all(nodes).partition(side);
            Cut::Groups(vec![one, other])
        } else {
            let to = NodeId::all(nodes).filter(|node| !first.contains(node)).collect();
            Cut::OneWay { from: first, to }
        };
        let fault = Fault::Partition { cut, mode: CutMode::Drop };
        self.begin_fault(usize::from(nodes), 0, fault);
    }

    /// Puts a message or answer under way.
    pub(super) fn put_under_way(&mut self, number: u32, sent: EventId, message: MessageId) {
        self.under_way.entry(number).or_default().push_back((sent, message));
    }

    /// Finishes the trace. Faults that have not ended yet end with it.
    pub(super) fn finish(mut self) -> (Trace, Vec<Injection>) {
        for injection in &mut self.faults {
            if injection.lasts.is_zero() {
                injection.lasts = self.now.since(injection.at) + STEP;
            }
        }
        (self.trace, self.faults)
    }
}

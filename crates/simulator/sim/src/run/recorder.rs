//! The recorder of a run. It always computes the digest, and records every event if requested.

use std::collections::BTreeMap;
use std::hash::Hasher;
use std::panic::Location;

use splitbrain_core::{
    Event, EventId, EventKind, Fingerprint, Lane, LaneKind, MessageId, NodeId, OperationId,
    ProcessId, Time, Trace, file_of,
};

use crate::run::cluster::{Cluster, Slot};

/// The event that is the cause of an event; [`NO_EVENT`] if there is no cause, or if events are not
/// recorded.
pub(crate) type Cause = u32;
pub(crate) const NO_EVENT: Cause = u32::MAX;

/// The id of an event for a finding; `None` if there is no event or events are not recorded.
pub(crate) fn event_id(event: Cause) -> Option<EventId> {
    (event != NO_EVENT).then_some(EventId(event))
}

/// A step of a run, as a number for the digest. These numbers never change.
#[derive(Clone, Copy)]
pub(crate) enum Mark {
    Start = 1,
    Setup = 2,
    Request = 3,
    Message = 4,
    Timer = 5,
    Synced = 6,
    Send = 7,
    Reply = 8,
    Crash = 9,
    FaultBegin = 10,
    FaultEnd = 11,
}

/// The source of a message's content in the trace.
#[derive(Clone, Copy)]
enum Content {
    Message(Slot),
    Request(OperationId),
    Answer(Slot),
}

/// Records one run, with as much detail as requested.
pub(crate) struct Recorder {
    digest: Fingerprint,
    detail: Detail,
    /// Whether starts, roles and faults are recorded, although other events are not.
    is_sparse: bool,
    trace: Trace,
    contents: Vec<Content>,
    /// For each slot, the number that its current message has in the trace.
    message_ids: Vec<u32>,
    request_ids: BTreeMap<OperationId, u32>,
    processes: BTreeMap<ProcessId, u16>,
    texts: BTreeMap<String, u32>,
    /// The texts for lines of code. There are few lines, and they are used again and again.
    sources: Vec<(&'static Location<'static>, u32)>,
}

impl Recorder {
    pub(crate) fn new(nodes: u16, detail: Detail) -> Self {
        let lanes = NodeId::all(nodes)
            .map(|node| Lane { name: node.to_string(), kind: LaneKind::Node })
            .collect();
        Self {
            digest: Fingerprint::default(),
            detail,
            is_sparse: false,
            trace: Trace { lanes, ..Trace::default() },
            contents: Vec::new(),
            message_ids: Vec::new(),
            request_ids: BTreeMap::new(),
            processes: BTreeMap::new(),
            texts: BTreeMap::new(),
            sources: Vec::new(),
        }
    }

    /// Records starts, roles and faults, whatever the detail.
    pub(crate) const fn keep_rare_events(&mut self) {
        self.is_sparse = true;
    }

    /// Whether events are recorded.
    #[inline]
    pub(crate) const fn is_tracing(&self) -> bool {
        !matches!(self.detail, Detail::Verdict)
    }

    /// Whether messages must stay readable until the end of the run.
    #[inline]
    pub(crate) const fn keeps_messages(&self) -> bool {
        matches!(self.detail, Detail::Full)
    }

    /// Adds a step of the run to the digest: its time, its kind and node, and a detail.
    #[inline]
    pub(crate) const fn mark(&mut self, at: u64, mark: Mark, node: NodeId, detail: u64) {
        self.digest.word(at);
        self.digest.word((mark as u64) << 16 | node.0 as u64);
        self.digest.word(detail);
    }

    /// Records an event, if events are recorded.
    #[inline]
    pub(crate) fn event(&mut self, at: u64, lane: u16, cause: Cause, kind: EventKind) -> Cause {
        use EventKind::{Crash, FaultBegin, FaultEnd, Pause, Resume, Role, Start};
        let is_rare = matches!(kind, Start | Crash { .. } | Pause | Resume | Role { .. })
            || matches!(kind, FaultBegin { .. } | FaultEnd { .. });
        if self.is_tracing() || (is_rare && self.is_sparse) {
            return self.push(at, lane, cause, kind);
        }
        NO_EVENT
    }

    /// Records an event in any case.
    pub(crate) fn push(&mut self, at: u64, lane: u16, cause: Cause, kind: EventKind) -> Cause {
        let id = u32::try_from(self.trace.events.len()).unwrap_or(NO_EVENT - 1);
        let cause = (cause != NO_EVENT).then_some(EventId(cause));
        self.trace.events.push(Event { at: Time::from_nanos(at), lane, cause, kind });
        id
    }

    /// Returns the trace's number for a message that a node is about to send.
    #[inline]
    pub(crate) fn new_message(&mut self, slot: Slot) -> MessageId {
        if !self.is_tracing() {
            return MessageId(0);
        }
        let id = self.add_content(Content::Message(slot));
        self.set_message_id(slot, id);
        MessageId(id)
    }

    /// Returns the trace's number for the message in a slot.
    #[inline]
    pub(crate) fn message(&self, slot: Slot) -> MessageId {
        MessageId(self.message_ids.get(slot as usize).copied().unwrap_or(0))
    }

    /// Gives the copy of a message the same number as the original.
    pub(crate) fn copied(&mut self, slot: Slot, copy: Slot) {
        if self.is_tracing() {
            let MessageId(id) = self.message(slot);
            self.set_message_id(copy, id);
        }
    }

    fn set_message_id(&mut self, slot: Slot, id: u32) {
        let at = slot as usize;
        if self.message_ids.len() <= at {
            self.message_ids.resize(at + 1, NO_EVENT);
        }
        self.message_ids[at] = id;
    }

    /// Returns the trace's number for the request of an operation.
    pub(crate) fn request(&mut self, operation: OperationId) -> MessageId {
        if !self.is_tracing() {
            return MessageId(0);
        }
        if let Some(id) = self.request_ids.get(&operation) {
            return MessageId(*id);
        }
        let id = self.add_content(Content::Request(operation));
        self.request_ids.insert(operation, id);
        MessageId(id)
    }

    /// Returns the trace's number for an answer.
    pub(crate) fn answer(&mut self, slot: Slot) -> MessageId {
        MessageId(if self.is_tracing() { self.add_content(Content::Answer(slot)) } else { 0 })
    }

    fn add_content(&mut self, content: Content) -> u32 {
        self.contents.push(content);
        u32::try_from(self.contents.len() - 1).unwrap_or(NO_EVENT)
    }

    /// Returns the lane of a client process, and creates it if necessary.
    pub(crate) fn lane(&mut self, process: ProcessId) -> u16 {
        if !self.is_tracing() {
            return 0;
        }
        *self.processes.entry(process).or_insert_with(|| {
            let lane = Lane { name: process.to_string(), kind: LaneKind::Client };
            self.trace.lanes.push(lane);
            u16::try_from(self.trace.lanes.len() - 1).unwrap_or(u16::MAX)
        })
    }

    /// Returns the lane that all users of a load share.
    #[inline]
    pub(crate) fn lane_of_users(&mut self) -> u16 {
        if !self.is_tracing() {
            return 0;
        }
        let lane = self.lane(ProcessId(u32::MAX));
        "users".clone_into(&mut self.trace.lanes[usize::from(lane)].name);
        lane
    }

    /// Returns the trace's number for a text.
    pub(crate) fn text(&mut self, text: &str) -> u32 {
        if !self.is_tracing() && !self.is_sparse {
            return 0;
        }
        if let Some(id) = self.texts.get(text) {
            return *id;
        }
        self.trace.texts.push(text.into());
        let id = u32::try_from(self.trace.texts.len() - 1).unwrap_or(u32::MAX);
        self.texts.insert(text.into(), id);
        id
    }

    /// Returns the trace's number for the text of a fact that a node reports.
    pub(crate) fn fact(&mut self, subject: u64, value: u64) -> u32 {
        if self.is_tracing() { self.text(&format!("{subject} {value}")) } else { 0 }
    }

    /// Returns the number of the text `file:line`.
    #[inline]
    pub(crate) fn source(&mut self, at: Option<&'static Location<'static>>) -> Option<u32> {
        if self.is_tracing() { at.map(|at| self.line(at)) } else { None }
    }

    fn line(&mut self, at: &'static Location<'static>) -> u32 {
        let known = self.sources.iter().find(|(known, _)| std::ptr::eq(*known, at));
        if let Some((_, id)) = known {
            return *id;
        }
        let id = self.text(&format!("{}:{}", file_of(at), at.line()));
        self.sources.push((at, id));
        id
    }

    /// The digest so far.
    pub(crate) fn digest(&self) -> u64 {
        self.digest.finish()
    }

    /// Returns the trace. With [`Detail::Full`] it contains the content of all messages.
    pub(crate) fn finish(mut self, cluster: &dyn Cluster, operations: u32) -> Option<Trace> {
        self.trace.digest = self.digest();
        if !self.is_tracing() {
            return self.is_sparse.then_some(self.trace);
        }
        self.trace.operations =
            (0..operations).map(|id| cluster.operations().describe(OperationId(id))).collect();
        if !self.keeps_messages() {
            return Some(self.trace);
        }
        self.trace.add_facts((0..operations).map(|id| cluster.operations().facts(OperationId(id))));
        self.trace.messages = self
            .contents
            .iter()
            .map(|content| match content {
                Content::Message(slot) => cluster.message(*slot),
                Content::Answer(slot) => cluster.operations().answer(*slot),
                Content::Request(operation) => {
                    let request = cluster.operations().describe(*operation).request;
                    let word = request.split(' ').next().unwrap_or("").to_string();
                    splitbrain_core::MessageText { label: word, body: request }
                }
            })
            .collect();
        Some(self.trace)
    }
}

/// How much of a run to keep.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Detail {
    /// The verdict, the metrics and the digest.
    Verdict,
    /// Also every event, but not the content of messages. This is fast, and enough for most
    /// diagrams.
    Events,
    /// Also the content of every message, and the text of the history file. If the run fails, also
    /// the changes of the nodes' states.
    Full,
}

//! Gives each call the stacks of the writes that completed its request and its response.
//!
//! One packet can hold the writes of several requests, so they are matched by byte offset.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

use litemap::LiteMap;
use splitbrain_machine::hooks::{StackFrame, Waiting};
use splitbrain_stack_model::config::{Container, System};
use splitbrain_stack_model::ids::{CallId, ConnectionId, HostId, Side};

use super::calls::CallTracker;
use crate::backend::HookEvent;
use crate::backend::hooks::OwnCode;
use crate::record::{Frame, Panic, Record, Waiter};

pub(crate) struct Origins<'a> {
    own_code: OwnCode<'a>,
    /// For each side, the writes that may still complete a request or response, in order.
    writes: LiteMap<ConnectionId, [VecDeque<Write>; 2]>,
    /// The connections on which splitbrain has responded, so that the server's offsets are off.
    shifted: BTreeSet<ConnectionId>,
    /// The calls whose parent a hook has named.
    parents: Vec<(CallId, CallId)>,
}

struct Write {
    bytes: Range<u64>,
    frames: Vec<Frame>,
    parent: Option<CallId>,
}

impl<'a> Origins<'a> {
    pub(super) const fn new(system: &'a System) -> Self {
        Self {
            own_code: OwnCode::new(system),
            writes: LiteMap::new(),
            shifted: BTreeSet::new(),
            parents: Vec::new(),
        }
    }

    pub(super) fn on_event(
        &mut self,
        record: &mut Record,
        calls: &CallTracker<'_>,
        container: Option<&Container>,
        event: HookEvent,
        now: u64,
    ) {
        match event {
            // The decoder only sees this connection's ciphertext.
            HookEvent::Write { origin, .. } if origin.is_plaintext => {}
            HookEvent::Write { connection, origin, request, .. } => {
                let frames = self.own_code.origin(container, &origin.frames);
                let parent = request.and_then(|it| calls.only_pending(it));
                self.add(connection, Side::Caller, Write { bytes: origin.bytes, frames, parent });
            }
            HookEvent::Response { connection, origin, .. } => {
                let frames = self.own_code.filter(container, &origin.frames);
                let write = Write { bytes: origin.bytes, frames, parent: None };
                self.add(connection, Side::Callee, write);
            }
            HookEvent::Panic { host, frames } => {
                let frames = self.own_code.filter(container, &frames);
                if record.has_begun && !frames.is_empty() {
                    record.panics.push(Panic { at: now, host, frames });
                }
            }
            HookEvent::Application(directory) => self.own_code.add_application(directory),
            HookEvent::Prompted => record.breakpoints += 1,
        }
    }

    fn add(&mut self, connection: ConnectionId, side: Side, write: Write) {
        let writes = &mut self.writes.entry(connection).or_default()[side];
        let start = write.bytes.start;

        writes.truncate(writes.partition_point(|it| it.bytes.start < start));
        if let Some(last) = writes.back_mut() {
            last.bytes.end = last.bytes.end.min(start);
        }
        writes.push_back(write);
    }

    pub(super) fn on_foreign_response(&mut self, connection: ConnectionId) {
        self.shifted.insert(connection);
    }

    /// `last_byte` is the offset of the byte that completed this side's request or response.
    pub(super) fn on_call(&mut self, record: &mut Record, id: CallId, side: Side, last_byte: u64) {
        let call = &mut record.calls[id];
        let Some(sides) = self.writes.get_mut(&call.connection) else { return };

        let writes = &mut sides[side];
        writes.drain(..writes.partition_point(|it| it.bytes.end <= last_byte));
        let Some(write) = writes.front().filter(|it| it.bytes.contains(&last_byte)) else { return };

        if side == Side::Caller {
            call.frames.clone_from(&write.frames);
            self.parents.extend(write.parent.map(|parent| (id, parent)));
        } else if !self.shifted.contains(&call.connection) {
            call.response_frames.clone_from(&write.frames);
        }
    }

    pub(super) fn own_frames(
        &mut self,
        container: Option<&Container>,
        frames: &[StackFrame],
    ) -> Vec<Frame> {
        self.own_code.origin(container, frames)
    }

    pub(super) fn waiter(
        &mut self,
        host: HostId,
        container: Option<&Container>,
        waiting: &Waiting,
    ) -> Option<Waiter> {
        let frames = self.own_code.filter(container, &waiting.frames);
        (!frames.is_empty()).then_some(Waiter { host, is_request: waiting.is_request, frames })
    }

    /// Only the report may see these, or an observed run could get a different verdict.
    pub(crate) fn correct_parents(self, record: &mut Record) {
        for (call, parent) in self.parents {
            record.calls[call].parent = Some(parent);
        }
    }
}

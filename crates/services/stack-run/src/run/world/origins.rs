//! Gives each call the stack of the write that completed its request.
//!
//! One packet can hold the writes of several requests, so they are matched by byte offset.

use std::collections::VecDeque;
use std::ops::Range;

use litemap::LiteMap;
use splitbrain_machine::hooks::{StackFrame, Waiting};
use splitbrain_stack_model::config::{Container, System};
use splitbrain_stack_model::ids::{CallId, ConnectionId, HostId};

use super::calls::CallTracker;
use crate::backend::HookEvent;
use crate::backend::hooks::OwnCode;
use crate::record::{Frame, Record, Waiter};

pub(crate) struct Origins<'a> {
    own_code: OwnCode<'a>,
    /// The writes that may still complete a request, in order.
    writes: LiteMap<ConnectionId, VecDeque<Write>>,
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
        Self { own_code: OwnCode::new(system), writes: LiteMap::new(), parents: Vec::new() }
    }

    pub(super) fn on_event(
        &mut self,
        record: &mut Record,
        calls: &CallTracker<'_>,
        container: Option<&Container>,
        event: HookEvent,
    ) {
        match event {
            // The decoder only sees this connection's ciphertext.
            HookEvent::Write { origin, .. } if origin.is_plaintext => {}
            HookEvent::Write { connection, origin, request, .. } => {
                let (writes, bytes) = (self.writes.entry(connection).or_default(), origin.bytes);
                writes.truncate(writes.partition_point(|it| it.bytes.start < bytes.start));
                if let Some(last) = writes.back_mut() {
                    last.bytes.end = last.bytes.end.min(bytes.start);
                }
                let parent = request.and_then(|it| calls.only_pending(it));
                writes.push_back(Write {
                    bytes,
                    frames: self.own_code.origin(container, &origin.frames),
                    parent,
                });
            }
            HookEvent::Application(directory) => self.own_code.add_application(directory),
            HookEvent::Prompted => record.breakpoints += 1,
        }
    }

    /// `last_byte` is the offset of the byte that completed the request.
    pub(super) fn on_call(&mut self, record: &mut Record, id: CallId, last_byte: u64) {
        let call = &mut record.calls[id];
        let Some(writes) = self.writes.get_mut(&call.connection) else { return };
        writes.drain(..writes.partition_point(|it| it.bytes.end <= last_byte));
        if let Some(write) = writes.front().filter(|it| it.bytes.contains(&last_byte)) {
            call.frames.clone_from(&write.frames);
            self.parents.extend(write.parent.map(|parent| (id, parent)));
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

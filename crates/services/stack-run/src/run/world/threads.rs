//! Tracks which thread of a server handles which request.

use std::collections::BTreeMap;

use splitbrain_stack_model::ids::CallId;

#[derive(Default)]
pub(super) struct Threads {
    /// The thread that read each request in progress.
    readers: BTreeMap<CallId, i32>,
    /// Whether two threads have ever had a request each at the same time.
    is_parallel: bool,
    /// Whether one thread has ever had two.
    is_async: bool,
}

impl Threads {
    pub(super) fn on_read(&mut self, request: CallId, thread: i32) {
        self.readers.insert(request, thread);
        self.is_parallel |= self.readers.values().any(|it| *it != thread);
        self.is_async |= self.readers.iter().any(|it| *it.0 != request && *it.1 == thread);
    }

    pub(super) fn on_response(&mut self, request: CallId) {
        self.readers.remove(&request);
    }

    /// The request that a thread is working on. An event loop's thread could be working on any.
    pub(super) fn request_of(&self, thread: i32) -> Option<CallId> {
        let own = self.readers.iter().find(|it| *it.1 == thread);
        own.filter(|_| self.is_parallel && !self.is_async).map(|it| *it.0)
    }
}

//! Follows requests through the drivers that write from a separate task.
//!
//! tokio-postgres and redis encode a request in the caller's task, and queue it for a connection
//! task. A breakpoint at that point records the bytes and the stack. A later write gets that stack
//! only if it has exactly those bytes, so a change in a driver or in Rust's unstable calling
//! convention leads to missing lines instead of wrong ones.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::rc::Rc;

use super::symbol::{Symbol, demangle};
use crate::hooks::{ConnectionKey, StackFrame};
use crate::supervisor::abi::size;
use crate::supervisor::arch::Registers;
use crate::supervisor::tracee::memory::Memory;

const REQUEST_BYTES_MAX: u64 = 1 << 20;
/// Requests accumulate if their connections close before they are written.
const QUEUED_MAX: usize = 4_096;

#[derive(Clone, Copy)]
pub(super) enum Driver {
    Postgres,
    Redis,
}

/// The requests that a process has queued on any connection, but not yet written.
#[derive(Clone, Default)]
pub(super) struct Queue {
    requests: VecDeque<Request>,
    /// For each connection, the offsets that have been matched since its last write began.
    matched: BTreeMap<ConnectionKey, Range<u64>>,
}

#[derive(Clone)]
struct Request {
    bytes: Vec<u8>,
    count: usize,
    frames: Vec<StackFrame>,
}

pub(super) fn is_connection_task(stack: &[Rc<Symbol>]) -> bool {
    let mut libraries = stack.iter().take_while(|it| !it.is_own());
    libraries.any(|it| it.is_in(&["tokio", "mio"]))
        && libraries.any(|it| it.is_in(&["tokio_postgres", "redis"]))
}

impl Driver {
    /// The driver that queues its requests with this function, if any.
    pub(super) fn of(mangled: &str) -> Option<Self> {
        // Demangling every symbol would be slow.
        let name = mangled.contains("send").then(|| demangle(mangled))?;
        match &*name.replace(['<', '>'], "") {
            "tokio_postgres::client::InnerClient::send" => Some(Self::Postgres),
            "redis::aio::multiplexed_connection::Pipeline::send_recv" => Some(Self::Redis),
            _ => None,
        }
    }

    /// The encoded request, for a thread at the start of that function.
    pub(super) fn request(self, registers: &Registers, memory: Memory) -> Option<Vec<u8>> {
        // The argument is an enum around `Bytes`, or a `Vec`. Both contain a pointer and a length.
        let count = match self {
            Self::Postgres => 5,
            Self::Redis => 3,
        };
        let words = memory.load_array::<u64>(registers.second_argument(), count).ok()?;
        let slices = words.windows(2).filter(|it| (1..=REQUEST_BYTES_MAX).contains(&it[1]));
        slices.filter_map(|it| memory.bytes(it[0], size(it[1])).ok()).find(|it| self.is_request(it))
    }

    fn is_request(self, bytes: &[u8]) -> bool {
        match self {
            Self::Postgres => {
                bytes.ends_with(b"S\0\0\0\x04")
                    || bytes.starts_with(b"Q\0") && bytes.ends_with(b"\0")
            }
            Self::Redis => bytes.starts_with(b"*") && bytes.ends_with(b"\r\n"),
        }
    }
}

impl Queue {
    pub(super) fn push(&mut self, bytes: Vec<u8>, frames: Vec<StackFrame>) {
        // Equal requests cannot be told apart, so they keep only the frames that they share.
        if let Some(equal) = self.requests.iter_mut().find(|it| it.bytes == bytes) {
            let shared = equal.frames.iter().zip(&frames).take_while(|(old, new)| old == new);
            equal.frames.truncate(shared.count());
            equal.count += 1;
            return;
        }
        if self.requests.len() == QUEUED_MAX {
            self.requests.pop_front();
        }
        self.requests.push_back(Request { bytes, count: 1, frames });
    }

    /// Removes the requests that a write consists of, and returns their offsets and frames.
    pub(super) fn take(
        &mut self,
        connection: ConnectionKey,
        offset: u64,
        bytes: &[u8],
    ) -> Vec<(Range<u64>, Vec<StackFrame>)> {
        // After a partial write, the remaining bytes are offered again.
        let earlier = self.matched.get(&connection).filter(|it| it.contains(&offset));
        let (mut end, mut found) = (earlier.map_or(offset, |it| it.end), Vec::new());
        while let Some((length, frames)) =
            bytes.get(size(end - offset)..).and_then(|it| self.pop(it))
        {
            found.push((end..end + length, frames));
            end += length;
        }
        self.matched.insert(connection, offset..end);
        found
    }

    fn pop(&mut self, bytes: &[u8]) -> Option<(u64, Vec<StackFrame>)> {
        let requests = self.requests.iter_mut().enumerate();
        let mut matches = requests.filter(|it| bytes.starts_with(&it.1.bytes));
        // A pipeline can start with the same command as a shorter request.
        let (Some((index, request)), None) = (matches.next(), matches.next()) else { return None };
        let found = (request.bytes.len() as u64, request.frames.clone());
        request.count -= 1;
        if request.count == 0 {
            self.requests.remove(index);
        }
        Some(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(lines: &[u32]) -> Vec<StackFrame> {
        let frame = |&line| StackFrame { file: "/a.rs".into(), line, function: String::new() };
        lines.iter().map(frame).collect()
    }

    #[test]
    fn ambiguous_requests_keep_only_what_is_certain() {
        let mut queue = Queue::default();
        queue.push(b"a".into(), at(&[1, 2]));
        queue.push(b"a".into(), at(&[1, 3]));
        assert_eq!(queue.take((0, 1), 0, b"aaa"), [(0..1, at(&[1])), (1..2, at(&[1]))]);
        queue.push(b"a".into(), at(&[4]));
        queue.push(b"ab".into(), at(&[5]));
        assert_eq!(queue.take((0, 2), 0, b"ab"), []);
    }

    #[test]
    fn a_repeated_write_does_not_take_another_request() {
        let mut queue = Queue::default();
        queue.push(b"ab".into(), at(&[1]));
        assert_eq!(queue.take((0, 1), 10, b"ab"), [(10..12, at(&[1]))]);
        queue.push(b"ab".into(), at(&[2]));
        assert_eq!(queue.take((0, 1), 10, b"ab"), []);
        assert_eq!(queue.take((0, 1), 11, b"bab"), [(12..14, at(&[2]))]);
    }
}

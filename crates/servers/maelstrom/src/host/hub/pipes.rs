//! Reads from and writes to the pipes of the nodes, and waits until a pipe is ready.

use std::io::{self, Read};
use std::os::fd::AsFd;
use std::time::Duration;

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use splitbrain_core::workload::Workload;
use splitbrain_core::{NodeId, Time};

use super::{Hub, LOOK_EVERY};
use crate::host::machine::Machine;
use crate::host::{HostError, Report};

/// The maximum length of a line, in bytes.
const LINE_MAX: usize = 16 << 20;
/// If more bytes than this of a node's messages are in flight, the host stops reading from the
/// node.
const IN_FLIGHT_SOFT: usize = 16 << 20;
/// The host starts to read again after this time, because two nodes may be waiting for each other.
const HELD_BACK_MAX: Duration = Duration::from_secs(1);

/// A pipe that is ready.
#[derive(Clone, Copy)]
enum Pipe {
    Stdin,
    Stdout,
    Stderr,
}

impl<W: Workload> Hub<'_, W> {
    pub(super) fn poll(&mut self, timeout: Duration) {
        let mut fds = Vec::with_capacity(self.machines.len() * 3);
        let mut pipes = Vec::with_capacity(self.machines.len() * 3);
        let now = self.now;
        for (node, machine) in self.nodes().zip(&mut self.machines) {
            let listening = machine.listening(now);
            let Some(process) = &machine.process else { continue };
            let mut add = |fd, flags, pipe| {
                fds.push(PollFd::new(fd, flags));
                pipes.push((node, pipe));
            };
            if let Some(pipe) = process.stdout.as_ref().filter(|_| listening) {
                add(pipe.as_fd(), PollFlags::POLLIN, Pipe::Stdout);
            }
            if let Some(pipe) = &process.stderr {
                add(pipe.as_fd(), PollFlags::POLLIN, Pipe::Stderr);
            }
            if let Some(pipe) = process.stdin.as_ref().filter(|_| !machine.outbox.is_empty()) {
                add(pipe.as_fd(), PollFlags::POLLOUT, Pipe::Stdin);
            }
        }
        // Rounded up: otherwise the loop would spin until a timer that is due in half a
        // millisecond.
        let millis = timeout.min(LOOK_EVERY).as_micros().div_ceil(1_000);
        let timeout = PollTimeout::from(u16::try_from(millis).unwrap_or(u16::MAX));
        // An error means that a signal has arrived. The loop checks the flag that the signal sets.
        poll(&mut fds, timeout).ok();
        let ready: Vec<(NodeId, Pipe)> = fds
            .iter()
            .zip(&pipes)
            .filter(|(fd, _)| fd.any().unwrap_or(false))
            .map(|(_, pipe)| *pipe)
            .collect();
        self.now = self.clock();
        for (node, pipe) in ready {
            match pipe {
                Pipe::Stdin => self.write(node),
                Pipe::Stdout => self.read(node),
                Pipe::Stderr => self.read_stderr(node),
            }
        }
    }

    /// Writes the queued messages to a node, as far as it reads them.
    pub(super) fn write(&mut self, node: NodeId) {
        let machine = &mut self.machines[node.index()];
        let Some(process) = machine.process.as_mut().filter(|_| !machine.outbox.is_empty()) else {
            return;
        };
        let gone = match &mut process.stdin {
            Some(pipe) => machine.outbox.write(pipe).is_err(),
            None => true,
        };
        if gone {
            // The node has closed its stdin. Either it is about to end, which is detected
            // elsewhere, or it only sends messages.
            process.stdin = None;
            for (owner, bytes) in machine.outbox.clear() {
                self.release(owner, bytes);
            }
            return;
        }
        while let Some((owner, bytes)) = self.machines[node.index()].outbox.pop_written() {
            self.release(owner, bytes);
        }
    }

    /// Reads a few chunks of a node's output.
    pub(super) fn read(&mut self, node: NodeId) {
        let mut chunk = std::mem::take(&mut self.chunk);
        for _ in 0..4 {
            let machine = &mut self.machines[node.index()];
            let Some(process) = &mut machine.process else { break };
            let Some(pipe) = &mut process.stdout else { break };
            match pipe.read(&mut chunk) {
                Ok(0) => {
                    process.stdout = None;
                    machine.silent_since = Some(self.now);
                    break;
                }
                Ok(length) => {
                    self.hear_chunk(node, &chunk[..length]);
                    if length < chunk.len() {
                        break;
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(_) => break,
            }
        }
        self.chunk = chunk;
    }

    /// Splits a chunk into lines. Only a line that continues in the next chunk is copied.
    fn hear_chunk(&mut self, node: NodeId, chunk: &[u8]) {
        let mut rest = chunk;
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
            let (line, after) = (&rest[..end], &rest[end + 1..]);
            let mut begun = std::mem::take(&mut self.machines[node.index()].input);
            if begun.is_empty() {
                self.hear(node, line);
            } else {
                begun.extend_from_slice(line);
                self.hear(node, &begun);
                begun.clear();
            }
            if let Some(machine) = self.machines.get_mut(node.index()) {
                machine.input = begun;
            }
            rest = after;
        }
        let machine = &mut self.machines[node.index()];
        machine.input.extend_from_slice(rest);
        machine.heard = self.now;
        if machine.input.len() > LINE_MAX {
            machine.input = Vec::new();
            if let Some(process) = &mut machine.process {
                process.stdout = None;
            }
            let error = HostError::HugeLine { node: self.names.of(node).into(), limit: LINE_MAX };
            self.findings.add("PROTO-MALFORMED", node, || error.to_string(), None);
            self.stopped.get_or_insert(error);
        }
    }

    pub(super) fn read_stderr(&mut self, node: NodeId) {
        let (machine, watch) = (&mut self.machines[node.index()], &mut *self.watch);
        let log = self.options.log.stderr;
        let node = self.names.of(node);
        machine.read_stderr(|line| {
            if log {
                watch(Report::Stderr { node, line });
            }
        });
        if machine.words.has_traceback() {
            machine.traceback_at.get_or_insert(self.now);
        }
    }
}

impl Machine {
    /// Whether the host reads from the node now.
    pub(super) fn listening(&mut self, now: Time) -> bool {
        if self.in_flight <= IN_FLIGHT_SOFT {
            self.held_back = None;
            return true;
        }
        now - *self.held_back.get_or_insert(now) > HELD_BACK_MAX
    }
}

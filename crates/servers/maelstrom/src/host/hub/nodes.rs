//! The lifecycle of nodes: their start, their first messages, faults, and their end.

use std::time::Duration;

use nix::sys::signal::Signal;
use splitbrain_core::workload::Workload;
use splitbrain_core::{Fault, NodeId, Target};

use super::{Flight, Hub};
use crate::host::HostError;
use crate::host::journal::{Peer, What};
use crate::host::machine::Awaiting;
use crate::host::process::{Process, stop_all};
use crate::protocol::{Envelope, Head, Init, shown, with_field};

/// How long a program may keep running after it has closed its stdout.
const EXIT_GRACE: Duration = Duration::from_millis(300);
/// How long programs may take to end after the test.
const STOP_GRACE: Duration = Duration::from_millis(500);

impl<W: Workload> Hub<'_, W> {
    /// Starts a node's program and sends it `init`.
    pub(super) fn start(&mut self, node: NodeId, fault: Option<u32>) -> Result<(), HostError> {
        let process = Process::spawn(&self.program)?;
        let machine = &mut self.machines[node.index()];
        machine.process = Some(process);
        machine.input.clear();
        machine.words.restart();
        machine.silent_since = None;
        self.journal.note(self.now, Peer::Node(node), What::Start { fault });
        self.next_msg_id += 1;
        let msg_id = self.next_msg_id;
        let node_ids = self.names.all().to_vec();
        let node_id = self.names.of(node).into();
        let init = Init { msg_id, node_id, node_ids, lockstep: false, seed: None };
        let body = serde_json::to_string(&init).unwrap_or_default();
        self.send_await(node, "init".into(), msg_id, &body);
        Ok(())
    }

    /// Sends the first message of the workload, if it has one.
    pub(super) fn set_up(&mut self, node: NodeId) {
        let Some(request) = W::setup(node, self.options.node_count, self.options.topology) else {
            return;
        };
        self.next_msg_id += 1;
        let msg_id = self.next_msg_id;
        let body = self.names.spelled(serde_json::to_string(&request).unwrap_or_default());
        let body = with_field(body, "msg_id", msg_id);
        let kind = Head::parse(&body).map_or_else(|_| String::new(), |head| head.kind.into_owned());
        self.send_await(node, kind, msg_id, &body);
    }

    fn send_await(&mut self, node: NodeId, to: String, msg_id: u64, body: &str) {
        let deadline = self.now + self.options.init_limit;
        self.machines[node.index()].awaiting = Some(Awaiting { msg_id, to, deadline });
        self.send_body(Peer::Host, Peer::Node(node), body, None);
    }

    /// Looks for programs that have ended, closed their stdout, or not answered in time.
    pub(super) fn look(&mut self) {
        self.evidence.look_for_survivors();
        for node in self.nodes() {
            let machine = &mut self.machines[node.index()];
            let Some(process) = &mut machine.process else { continue };
            if let Some(how) = process.ended() {
                self.note_exit(node, &how);
                continue;
            }
            if machine.silent_since.is_some_and(|since| self.now - since > EXIT_GRACE) {
                machine.silent_since = None;
                let error = HostError::ClosedOutput { node: self.names.of(node).into() };
                self.findings.add("PROTO-EXIT", node, || error.to_string(), None);
                self.stopped.get_or_insert(error);
                continue;
            }
            if machine.paused == 0
                && let Some(awaiting) = machine.awaiting.take_if(|it| self.now > it.deadline)
            {
                let unended = Envelope::unended(&machine.input).map(|_| shown(&machine.input));
                let error = HostError::NoAnswer {
                    node: self.names.of(node).into(),
                    to: awaiting.to,
                    waited: self.options.init_limit,
                    unended,
                    last_words: machine.words.last(),
                };
                self.unready(node, "PROTO-NO-INIT", error);
            }
        }
    }

    /// Handles a program that has ended by itself.
    fn note_exit(&mut self, node: NodeId, how: &str) {
        // Its last output may still be in the pipes.
        self.read(node);
        self.read_stderr(node);
        let words = &self.machines[node.index()].words;
        let (last_words, in_brief) = (words.last(), words.in_brief());
        self.remove_process(node);
        let crash = What::Crash { why: format!("exited with {how}"), fault: None };
        self.journal.note(self.now, Peer::Node(node), crash);
        if self.ready {
            self.died = true;
            let sentence = || format!("it exited unexpectedly with {how}; {in_brief}");
            self.findings.add("PROTO-EXIT", node, sentence, None);
        } else {
            let (node, how) = (self.names.of(node).into(), how.into());
            self.stopped.get_or_insert(HostError::ExitedAtOnce { node, how, last_words });
        }
    }

    /// Removes the process of a node, and the messages that were not yet written to it.
    fn remove_process(&mut self, node: NodeId) {
        let machine = &mut self.machines[node.index()];
        if let Some(mut process) = machine.process.take() {
            process.kill();
        }
        self.evidence.tally.end_pauses(node, self.now);
        machine.awaiting = None;
        machine.input.clear();
        let early = std::mem::take(&mut self.early);
        let (dropped, kept) = early.into_iter().partition(|it| it.to == Peer::Node(node));
        self.early = kept;
        let dropped: Vec<Flight> = dropped;
        // The process is gone, so the delivery records these messages as dropped.
        dropped.iter().for_each(|flight| self.arrive(flight));
        let machine = &mut self.machines[node.index()];
        for (owner, bytes) in machine.outbox.clear() {
            self.release(owner, bytes);
        }
    }

    pub(super) fn turn_faults(&mut self) {
        while let Some(((at, fault), ())) = self.active.first_key_value().map(|(k, v)| (*k, *v))
            && at <= self.now
        {
            self.active.remove(&(at, fault));
            self.end_fault(fault);
        }
        while let Some(injection) = self.faults.get(self.next_fault)
            && injection.at <= self.now
        {
            let ends = injection.ends();
            self.begin_fault(self.next_fault);
            self.active.insert((ends, self.next_fault), ());
            self.next_fault += 1;
        }
    }

    fn begin_fault(&mut self, at: usize) {
        let fault = self.faults[at].fault.clone();
        let id = u32::try_from(at).unwrap_or(u32::MAX);
        let text = self.names.told(&fault).to_string();
        let lane = Peer::Node(target(&fault).unwrap_or(NodeId(0)));
        self.journal.note(self.now, lane, What::FaultBegin { injection: id, text });
        self.network.begin(id, &fault, |target| match target {
            Target::Node(node) => Some(*node),
            Target::Role(_) => None,
        });
        self.note_begin(at, target(&fault));
        let Some(node) = target(&fault) else { return };
        let machine = &mut self.machines[node.index()];
        match fault {
            Fault::Crash { .. } => {
                machine.down += 1;
                if let Some(process) = &mut machine.process {
                    process.kill();
                    self.read(node);
                    self.read_stderr(node);
                    self.note_kill(at, node);
                    self.remove_process(node);
                    let crash = What::Crash { why: "killed".into(), fault: Some(id) };
                    self.journal.note(self.now, Peer::Node(node), crash);
                }
            }
            Fault::Pause { .. } => {
                machine.paused += 1;
                if let Some(process) = &machine.process {
                    process.signal(Signal::SIGSTOP);
                    self.journal.note(self.now, Peer::Node(node), What::Pause { fault: id });
                }
            }
            _ => {}
        }
    }

    pub(super) fn end_fault(&mut self, at: usize) {
        let fault = self.faults[at].fault.clone();
        let id = u32::try_from(at).unwrap_or(u32::MAX);
        self.network.end(id);
        self.note_end(at);
        // A majority may have taken the only copies of a write with it.
        let down = self.machines.iter().filter(|machine| machine.down > 0).count();
        if matches!(fault, Fault::Crash { .. }) && 2 * down > self.machines.len() {
            self.clients.begin_audit();
        }
        for Flight { from, to, line, message, owner, .. } in std::mem::take(&mut self.held) {
            self.release(owner, line.len());
            self.transmit(from, to, &line, message, owner);
        }
        let lane = Peer::Node(target(&fault).unwrap_or(NodeId(0)));
        self.journal.note(self.now, lane, What::FaultEnd { injection: id });
        let Some(node) = target(&fault) else { return };
        let machine = &mut self.machines[node.index()];
        match fault {
            Fault::Crash { .. } => {
                machine.down -= 1;
                if machine.down == 0
                    && machine.process.is_none()
                    && !self.died
                    && let Err(error) = self.start(node, Some(id))
                {
                    self.stopped.get_or_insert(error);
                }
            }
            Fault::Pause { .. } => {
                machine.paused -= 1;
                if machine.paused == 0
                    && let Some(process) = &machine.process
                {
                    process.signal(Signal::SIGCONT);
                    machine.heard = self.now;
                    self.journal.note(self.now, Peer::Node(node), What::Resume { fault: id });
                    if let Some(awaiting) = &mut machine.awaiting {
                        awaiting.deadline = self.now + self.options.init_limit;
                    }
                }
            }
            _ => {}
        }
    }

    /// Ends all programs. Returns the nodes that had to be killed.
    pub(crate) fn stop(&mut self) -> Vec<NodeId> {
        let mut processes: Vec<(usize, Process)> = Vec::new();
        for (at, machine) in self.machines.iter_mut().enumerate() {
            processes.extend(machine.process.take().map(|process| (at, process)));
        }
        let stubborn = stop_all(&mut processes, STOP_GRACE);
        for (at, process) in processes {
            self.machines[at].process = Some(process);
            let node = NodeId(u16::try_from(at).unwrap_or(u16::MAX));
            self.read_stderr(node);
            self.machines[at].process = None;
        }
        stubborn.into_iter().map(|at| NodeId(u16::try_from(at).unwrap_or(u16::MAX))).collect()
    }
}

/// The node that a crash or a pause hits; `None` for other faults.
fn target(fault: &Fault) -> Option<NodeId> {
    match fault {
        Fault::Crash { target: Target::Node(node), .. }
        | Fault::Pause { target: Target::Node(node) } => Some(*node),
        _ => None,
    }
}

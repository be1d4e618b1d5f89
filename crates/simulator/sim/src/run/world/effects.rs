//! The effects of handlers, and their consequences in the cluster.

use splitbrain_core::{EventKind, Finding, NodeId, Time, broken_rule, rule_name};

use super::World;
use super::adversary::Event;
use super::messages::Envelope;
use crate::run::cluster::Act;
use crate::run::recorder::{Cause, Mark, NO_EVENT, event_id};

/// The first value that a node reported with `agree`. All other nodes must report the same value.
#[derive(Clone, Copy)]
pub(super) struct Fact {
    value: u64,
    by: NodeId,
    at: Time,
    cause: Cause,
}

impl World<'_> {
    /// Performs one effect. Returns whether the next effect may follow immediately.
    #[inline]
    pub(super) fn perform(&mut self, node: NodeId, act: Act, cause: Cause) -> bool {
        match act {
            Act::Send { to, message, hash, bytes, source } => {
                self.recorder.mark(self.now, Mark::Send, node, hash);
                let source = self.recorder.source(source);
                let id = self.recorder.new_message(message);
                let kind = EventKind::Send { to: to.0, message: id, source };
                let event = self.recorder.event(self.now, node.0, cause, kind);
                if to != node {
                    self.count_message(node, bytes);
                }
                self.transmit(Envelope { from: node, to, message, bytes, cause: event });
            }
            Act::Reply { operation, answer, kind, hash, source } => {
                self.recorder.mark(self.now, Mark::Reply, node, hash);
                match operation {
                    Some(operation) => self.reply(node, operation, answer, kind, source, cause),
                    None => self.report_unknown_reply(node, source),
                }
                if self.users.is_some() && !self.recorder.keeps_messages() {
                    self.cluster.operations_mut().forget_answer(answer);
                }
            }
            Act::SetTimer { timer, low, high } => self.set_timer(node, timer, low, high, cause),
            Act::CancelTimer(timer) => self.hosts[node.index()].timers.cancel(timer),
            Act::Write { writes } => self.note_writes(node, writes),
            Act::Sync { writes } => return self.sync(node, writes, cause),
            Act::Note(text) => {
                self.watch(node, Event::Report);
                let text = self.recorder.text(&text);
                self.recorder.event(self.now, node.0, cause, EventKind::Note { text });
            }
            Act::Role(name) => {
                if self.hosts[node.index()].role.replace(name) != Some(name) {
                    self.watch(node, Event::Role(name));
                    self.check_leader(node, name);
                    let text = self.recorder.text(name);
                    self.recorder.event(self.now, node.0, cause, EventKind::Role { text });
                }
            }
            Act::Violated(name) => self.report_violation(node, cause, name, "", NO_EVENT),
            Act::Agree { name, subject, value } => {
                if self.recorder.is_tracing() {
                    let rule = self.recorder.text(rule_name(name));
                    let fact = self.recorder.fact(subject, value);
                    self.recorder.event(self.now, node.0, cause, EventKind::Agree { rule, fact });
                }
                let fact = Fact { value, by: node, at: self.time(), cause };
                self.compare_fact(name, subject, fact);
            }
            Act::Reached(name) => {
                self.watch(node, Event::Report);
                *self.metrics.reached.entry(name.into()).or_default() += 1;
                let text = self.recorder.text(name);
                self.recorder.event(self.now, node.0, cause, EventKind::Reached { text });
            }
        }
        true
    }

    #[inline]
    fn note_writes(&mut self, node: NodeId, writes: u32) {
        self.hosts[node.index()].has_unsynced = true;
        self.count(node, |counted| counted.disk_writes += u64::from(writes));
    }

    /// Counts a message from this node to another one.
    #[inline]
    fn count_message(&mut self, node: NodeId, bytes: u64) {
        self.count(node, |it| (it.messages, it.bytes) = (it.messages + 1, it.bytes + bytes));
        let working = self.now <= self.duration;
        self.metrics.messages += u64::from(working);
        self.metrics.bytes += if working { bytes } else { 0 };
        if let Some(timeline) = &mut self.timeline {
            timeline.on_message(self.now);
        }
        let idle = self.now >= self.idle_from && self.now < self.last_at;
        self.metrics.idle_messages += u64::from(idle);
    }

    /// Compares a reported value with the first one for the same subject.
    fn compare_fact(&mut self, name: &'static str, subject: u64, fact: Fact) {
        let Fact { value, by: node, cause, .. } = fact;
        let first = *self.facts.entry((subject, name)).or_insert(fact);
        if first.value != value {
            let Fact { value: other, by, at, cause: before } = first;
            let mut how = format!(": {} at {at}", broken_rule(name, subject, value, by, other));
            if by == node {
                // Without this, the sentence sounds as if there were two nodes.
                how = how.replacen(&format!("but {by} had"), "but it had", 1);
            }
            self.report_violation(node, cause, rule_name(name), &how, before);
        }
    }

    /// Checks the assertions over the whole cluster, after this event of a node.
    #[cold]
    pub(super) fn check_rules(&mut self, node: NodeId, cause: Cause) {
        while let Some((name, why)) = self.cluster.broken_rule(&|it| self.hosts[it.index()].busy) {
            self.report_violation(node, cause, name, &format!(": {why}"), NO_EVENT);
        }
    }

    /// Reports a failed assertion of a node. If the assertion contradicts an earlier one, `before`
    /// is the event of the earlier one.
    fn report_violation(
        &mut self,
        node: NodeId,
        cause: Cause,
        name: &'static str,
        how: &str,
        before: Cause,
    ) {
        let text = self.recorder.text(name);
        let event = self.recorder.event(self.now, node.0, cause, EventKind::Violated { text });
        let sentence = format!("{node} breaks {name:?} at {}{how}", self.time());
        let events = [before, event].into_iter().filter_map(event_id);
        self.report(Finding::new("ALWAYS-VIOLATED", sentence).events(events));
    }
}

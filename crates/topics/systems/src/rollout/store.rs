//! The true state of a rollout, and the bounds that each write must keep.

use std::collections::BTreeMap;
use std::fmt;

use splitbrain_core::NodeId;

use super::view::{Pod, Verb, View, Write};

pub(super) const SURGE: &str = "at most replicas + 1 pods";
pub(super) const AVAILABLE: &str = "at least replicas - 1 ready pods";

/// What an API server has on its disk. At first, three pods of version 1 are ready.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Store {
    pub(super) view: View,
    /// The newest token, and who has got it.
    pub(super) leader: Option<(u64, NodeId)>,
    /// The revision of the last change of the spec.
    specified: u64,
    /// All names that were ever used, each with the revision at which its pod became ready.
    names: BTreeMap<u64, Option<u64>>,
    /// The revisions at which ready pods were evicted.
    evictions: Vec<u64>,
}

/// The effect of a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Effect {
    Ignored,
    Applied,
    /// It was applied, and breaks this rule.
    Breaks(&'static str),
}

impl Default for Store {
    fn default() -> Self {
        let pods = (1..=3).map(|name| Pod { name, version: 1, ready: true }).collect();
        Self {
            view: View { revision: 3, replicas: 3, version: 1, pods },
            leader: None,
            specified: 3,
            names: (1..=3).map(|name| (name, Some(name))).collect(),
            evictions: Vec::new(),
        }
    }
}

impl Store {
    pub(super) fn specify(&mut self, replicas: usize, version: u64) {
        if (self.view.replicas, self.view.version) != (replicas, version) {
            (self.view.replicas, self.view.version) = (replicas, version);
            self.specified = self.next_revision();
        }
    }

    pub(super) fn evict(&mut self, position: usize) {
        let Some(at) = position.checked_rem(self.view.pods.len()) else { return };
        let revision = self.next_revision();
        if self.view.pods.remove(at).ready {
            self.evictions.push(revision);
        }
    }

    pub(super) fn make_ready(&mut self, name: u64) {
        let Some(pod) = self.view.pods.iter_mut().find(|pod| pod.name == name) else { return };
        pod.ready = true;
        let revision = self.next_revision();
        self.names.insert(name, Some(revision));
    }

    /// Returns the token of the new leader.
    pub(super) const fn elect(&mut self, node: NodeId) -> u64 {
        let token = self.next_revision();
        self.leader = Some((token, node));
        token
    }

    pub(super) fn apply(&mut self, write: Write) -> Effect {
        let effect = match write.verb {
            _ if write.seen < self.specified => Effect::Ignored,
            Verb::Create => self.create(write.name),
            Verb::Delete => self.delete(write.name, write.seen),
        };
        if effect != Effect::Ignored {
            self.next_revision();
        }
        effect
    }

    fn create(&mut self, name: u64) -> Effect {
        if self.names.contains_key(&name) {
            return Effect::Ignored;
        }
        self.names.insert(name, None);
        let View { replicas, version, pods, .. } = &mut self.view;
        pods.push(Pod { name, version: *version, ready: false });
        if pods.len() > *replicas + 1 { Effect::Breaks(SURGE) } else { Effect::Applied }
    }

    fn delete(&mut self, name: u64, seen: u64) -> Effect {
        let View { replicas, pods, .. } = &mut self.view;
        let Some(at) = pods.iter().position(|pod| pod.name == name) else { return Effect::Ignored };
        pods.remove(at);
        // No controller can know what the machines have done since its view.
        let was_ready = self.names[&name].is_some_and(|since| since <= seen);
        let excused = self.evictions.iter().filter(|revision| **revision > seen).count();
        let ready = pods.iter().filter(|pod| pod.ready).count() + excused;
        if was_ready && ready + 1 < *replicas { Effect::Breaks(AVAILABLE) } else { Effect::Applied }
    }

    const fn next_revision(&mut self) -> u64 {
        self.view.revision += 1;
        self.view.revision
    }
}

/// A verdict shows the pods as the server's state, and need not repeat them for its disk.
impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "revision {}", self.view.revision)
    }
}

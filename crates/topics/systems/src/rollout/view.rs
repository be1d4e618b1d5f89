//! A controller's view of the cluster, and the writes that it can make from that view.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::Shapes;

/// The version whose pods never become ready.
pub(super) const BROKEN: u64 = 5;

/// A snapshot of the spec and the pods.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct View {
    /// Increases with every change and every new leader.
    pub revision: u64,
    /// The desired number of pods.
    pub replicas: usize,
    /// The desired version.
    pub version: u64,
    /// The existing pods, oldest first.
    pub pods: Vec<Pod>,
}

/// A running instance of the service.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Pod {
    /// A unique name, which is never reused.
    pub name: u64,
    /// Its version, which never changes.
    pub version: u64,
    /// Whether the pod has finished starting and is serving traffic.
    pub ready: bool,
}

/// Creates or deletes a pod. It has no effect if the spec has changed since the view was taken.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Write {
    pub(super) verb: Verb,
    pub(super) name: u64,
    /// The revision of the view that this write is based on.
    pub(super) seen: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(super) enum Verb {
    Create,
    Delete,
}

impl View {
    /// Returns a write that creates a pod with the desired version, unless `name` has been used
    /// before.
    pub const fn create(&self, name: u64) -> Write {
        Write { verb: Verb::Create, name, seen: self.revision }
    }

    /// Returns a write that deletes the pod, if it still exists.
    pub const fn delete(&self, name: u64) -> Write {
        Write { verb: Verb::Delete, name, seen: self.revision }
    }

    /// Displays this view in the viewer, where it can be compared with the actual state.
    pub fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.table("pods", self.pods.iter().map(|pod| (format!("p{}", pod.name), pod.state())));
        shapes.value("spec", self.spec());
        shapes.value("revision", self.revision);
    }

    /// The minimum number of writes needed to match the spec.
    pub(super) fn distance(&self) -> usize {
        let new = self.pods.iter().filter(|pod| pod.version == self.version).count();
        self.pods.len() - new + new.abs_diff(self.replicas)
    }

    /// Whether the rollout has finished, or is blocked by a pod that runs the broken version.
    pub(super) fn is_settled(&self) -> bool {
        match self.is_starting() {
            true => self.version == BROKEN,
            false => self.distance() == 0,
        }
    }

    /// Whether a pod with the desired version is still starting.
    pub(super) fn is_starting(&self) -> bool {
        self.pods.iter().any(|pod| pod.version == self.version && !pod.ready)
    }

    pub(super) fn spec(&self) -> String {
        format!("{} × v{}", self.replicas, self.version)
    }

    /// `2 × v1, 1 × v2 starting`
    pub(super) fn census(&self) -> String {
        let mut counts = BTreeMap::new();
        for pod in &self.pods {
            *counts.entry(pod.state()).or_insert(0) += 1;
        }
        let kinds: Vec<_> =
            counts.iter().map(|(kind, count)| format!("{count} × {kind}")).collect();
        if kinds.is_empty() { "no pods".into() } else { kinds.join(", ") }
    }
}

impl Pod {
    fn state(&self) -> String {
        format!("v{}{}", self.version, if self.ready { "" } else { " starting" })
    }
}

impl fmt::Debug for Pod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "p{} {}", self.name, self.state())
    }
}

impl fmt::Debug for Write {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}(p{})", self.verb, self.name)
    }
}

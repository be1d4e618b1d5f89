//! Decides which fault points an earlier test still vouches for.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::Fingerprint;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_run::record::Record;

use super::point::FaultPoint;

#[derive(Clone, Default)]
pub(crate) struct KnownPoints {
    /// Whether each point's fault fired, by the point's fingerprint. None of them found anything.
    pub(crate) passed: BTreeMap<u64, bool>,
    /// The calls of the fault-free run that a change may affect, unless nothing has changed.
    pub(crate) changed_calls: Option<Vec<CallId>>,
    /// The seed before which the default test has ended.
    pub(crate) default_end: Option<u64>,
    /// Whether the deploy has passed with this code.
    pub(crate) has_passed_deploy: bool,
}

#[derive(Default)]
pub(super) struct ReusedPoints {
    pub(super) known: KnownPoints,
    /// The names of the changed calls.
    changed: BTreeSet<String>,
}

impl ReusedPoints {
    pub(super) fn new(known: KnownPoints) -> Self {
        Self { known, changed: BTreeSet::new() }
    }

    /// Has to be called whenever the calls of the fault-free run have been renamed.
    pub(super) fn name_calls(&mut self, system: &System, baseline: &Record) {
        let calls = self.known.changed_calls.iter().flatten();
        self.changed = calls.map(|id| baseline.calls[*id].kind.name(system)).collect();
    }

    pub(super) fn is_active(&self) -> bool {
        !self.known.passed.is_empty()
    }

    pub(super) const fn covers_deploy(&self) -> bool {
        self.known.has_passed_deploy && self.known.changed_calls.is_none()
    }

    /// Whether the point's fault has fired, if it need not be tried again.
    pub(super) fn result(&self, point: &FaultPoint) -> Option<bool> {
        if !self.is_active() {
            return None;
        }
        // A fault that hits a whole machine can hit any request.
        let is_affected =
            point.prefix.iter().chain([&point.fault]).any(|fault| match fault.call() {
                Some(call) => self.changed.contains(call),
                None => self.known.changed_calls.is_some(),
            });
        self.known.passed.get(&fingerprint(point)).copied().filter(|_| !is_affected)
    }
}

pub(super) fn fingerprint(point: &FaultPoint) -> u64 {
    Fingerprint::of(&point.key()).0
}

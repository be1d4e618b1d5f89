//! What the simulated machines did with the host's files.

use std::collections::BTreeSet;
use std::path::Path;

use splitbrain_machine::inputs::FileInput;
use splitbrain_machine::wire::{MachineEvent, Report};

use super::disks::Disks;

#[derive(Clone, Default)]
pub(crate) struct Observations {
    pub inputs: BTreeSet<FileInput>,
    /// Whether a machine failed in a way that may not repeat, such as by running out of memory.
    pub has_failed: bool,
}

impl Observations {
    /// The inputs apart from splitbrain's own disks. Returns `None` if they may be incomplete.
    pub(crate) fn host_files(mut self, disks: &Disks) -> Option<BTreeSet<FileInput>> {
        let own = disks.directory.canonicalize().ok().filter(|_| !self.has_failed)?;
        let is_own = |path: &Path| path.starts_with(&own) || path.starts_with(&disks.directory);
        self.inputs.retain(|input| !is_own(input.path.as_ref()));
        Some(self.inputs)
    }

    pub(super) fn add(&mut self, report: &mut Report) {
        self.inputs.extend(report.inputs.drain(..));
        let is_failure =
            |effect| matches!(effect, &MachineEvent::Broken(_) | &MachineEvent::Spins(_));
        self.has_failed |= report.effects.iter().any(is_failure);
    }
}

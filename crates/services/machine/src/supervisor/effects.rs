//! Collects what a machine has to tell the simulator in its next report.

use std::collections::BTreeSet;

use rustix::io::Errno;

use crate::wire::{MachineEvent, NOTICES_MAX};

#[derive(Default)]
pub(super) struct Effects {
    pending: Vec<MachineEvent>,
    warnings: Seen,
    denials: Seen,
}

#[derive(Default)]
struct Seen(BTreeSet<String>);

impl Seen {
    fn admit(&mut self, notice: &str) -> bool {
        self.0.len() < NOTICES_MAX && self.0.insert(notice.into())
    }
}

impl Effects {
    pub(super) fn take(&mut self) -> Vec<MachineEvent> {
        std::mem::take(&mut self.pending)
    }

    pub(super) fn push(&mut self, effect: MachineEvent) {
        match (self.pending.last_mut(), effect) {
            (Some(MachineEvent::Writes(count)), MachineEvent::Writes(more)) => *count += more,
            (_, effect) => self.pending.push(effect),
        }
    }

    pub(super) fn warn(&mut self, text: String) {
        if self.warnings.admit(&text) {
            self.push(MachineEvent::Remark(text));
        }
    }

    /// Records that the program is denied something that Linux provides. Returns `error`.
    pub(super) fn deny(&mut self, what: &str, error: Errno) -> Errno {
        if self.denials.admit(what) {
            let name = nix::errno::Errno::from_raw(error.raw_os_error());
            self.push(MachineEvent::Denied(format!("{what} ({name:?})")));
        }
        error
    }

    /// Reports why the machine did not get its own copy of one of the host's files.
    pub(super) fn warn_read_only(&mut self, error: &anyhow::Error) {
        self.warn(format!("{error}, so it is read-only: {}", error.root_cause()));
    }
}

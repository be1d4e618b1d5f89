//! Collects what a machine has to tell the simulator in its next report.

use std::collections::BTreeSet;
use std::path::Path;

use rustix::io::Errno;

use crate::wire::{Effect, NOTICES_MAX};

#[derive(Default)]
pub(super) struct Effects {
    pending: Vec<Effect>,
    warnings: Seen,
    denials: Seen,
    outside_files: Seen,
}

#[derive(Default)]
struct Seen(BTreeSet<String>);

impl Seen {
    fn admit(&mut self, notice: &str) -> bool {
        self.0.len() < NOTICES_MAX && self.0.insert(notice.into())
    }
}

impl Effects {
    pub(super) fn take(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.pending)
    }

    pub(super) fn push(&mut self, effect: Effect) {
        match (self.pending.last_mut(), effect) {
            (Some(Effect::Writes(count)), Effect::Writes(more)) => *count += more,
            (_, effect) => self.pending.push(effect),
        }
    }

    pub(super) fn warn(&mut self, text: String) {
        if self.warnings.admit(&text) {
            self.push(Effect::Remark(text));
        }
    }

    /// Records that the program is denied something that Linux provides. Returns `error`.
    pub(super) fn deny(&mut self, what: &str, error: Errno) -> Errno {
        if self.denials.admit(what) {
            let name = nix::errno::Errno::from_raw(error.raw_os_error());
            self.push(Effect::Denied(format!("{what} ({name:?})")));
        }
        error
    }

    pub(super) fn wrote_outside(&mut self, path: &Path) {
        // The wire format only carries UTF-8 paths.
        let path = path.to_string_lossy();
        if self.outside_files.admit(&path) {
            self.push(Effect::WroteOutside(path.into_owned().into()));
        }
    }
}

//! Opens a demo's run in the viewer.

use std::path::Path;

use anyhow::Result;
use splitbrain_term::Interrupt;

use crate::lab::LAB;

/// Compiling or playing a demo catches the first Ctrl-C, and only a second one ends the program.
/// The viewer has nothing to finish, so the first counts as already received.
pub(super) fn show(run: &Path) -> Result<u8> {
    Interrupt::on_signals()?.set();
    splitbrain_viewer::show(run, LAB)
}

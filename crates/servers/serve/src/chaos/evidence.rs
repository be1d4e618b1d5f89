//! The evidence that faults took effect.
//!
//! PROBLEM     A server must take part in some faults: it notes what it has synced, lets its disk
//!             fail, and takes the error of its clocks. Another program may do none of this, and
//!             may keep its data and send its messages elsewhere.
//! IDEA        Each fault is followed by a look at what it should have changed. The reasons below
//!             name what a program must do to be hit.
//! RULES       1. A power cut counts even if everything was synced: a correct server rarely has
//!                anything to lose.
//!             2. Disk errors and the lost folder are few, and may come at a moment without effect.
//!                So another fault of the disk stands in for them. Nothing stands in for power
//!                cuts.

use splitbrain_core::{DiskLoss, Fault};
use splitbrain_maelstrom::effect::{self, Effect, PAUSE};

const POWER_CUT: &str = "power cut";
const DISK_ERROR: &str = "disk error";
const LOST_FOLDER: &str = "lost folder";
pub(super) const RESTART: &str = "restart";

/// The reasons why a fault has no effect.
pub(super) const TOO_SHORT: &str = "no fault started before the end of the run";
pub(super) const DOWN: &str = "the target server was down; raise --for";
pub(super) const OUTLIVES: &str =
    "the server's port stayed open, probably held by a detached child process";
pub(super) const RUNS_ON: &str = "one of the server's processes did not stop";
pub(super) const ONE_SERVER: &str = "a single server cannot be partitioned";
pub(super) const NO_MESSAGE: &str =
    "no message was blocked; servers must reach one another at the addresses in --peers";
pub(super) const NO_FOREIGN_MESSAGE: &str =
    "no message was blocked; servers must reach one another at the addresses in {peers}";
pub(super) const NO_NOTES: &str =
    "data loss could not be simulated because the program does not record what it syncs";
pub(super) const NO_FAILURE: &str = "no server exited during a disk fault";
pub(super) const NO_DATA: &str = "the server's data directory (raft/ID under --data) was empty";
pub(super) const NO_CLOCK: &str = "no server confirmed that it had applied the clock fault";
pub(super) const NO_PROBES: &str = "the program does not serve /readyz on its --probes address";

/// The name under which a fault is counted.
pub(super) const fn kind(fault: &Fault) -> &'static str {
    match fault {
        Fault::Crash { disk: DiskLoss::KeepAll, .. } => "kill",
        Fault::Crash { disk: DiskLoss::Wipe, .. } => LOST_FOLDER,
        Fault::Crash { .. } => POWER_CUT,
        Fault::Pause { .. } => PAUSE,
        Fault::Disk { .. } => DISK_ERROR,
        Fault::Clock { .. } => "clock fault",
        _ => "cut",
    }
}

/// The reasons for an unknown verdict.
pub(super) fn undecided(effects: &[Effect]) -> Vec<String> {
    let is_rare = |effect: &Effect| [DISK_ERROR, LOST_FOLDER].contains(&effect.kind);
    let is_of_disk = |effect: &Effect| is_rare(effect) || effect.kind == POWER_CUT;
    let has_hit_disk = effects.iter().any(|effect| is_of_disk(effect) && effect.hit > 0);
    let has_missed_cuts = effects.iter().any(|effect| effect.kind == POWER_CUT && effect.hit == 0);
    // Rule 2. If power cuts have missed, their reason is enough.
    let is_excused = |effect: &Effect| is_rare(effect) && (has_hit_disk || has_missed_cuts);
    effect::undecided(effects.iter().filter(|effect| !is_excused(effect)))
}

#[cfg(test)]
mod tests {
    use splitbrain_core::workload::lin_kv::LinKv;
    use splitbrain_core::{History, Time};
    use splitbrain_maelstrom::effect::Tally;

    use super::*;

    fn reasons(hits: &[&'static str], misses: &[&'static str]) -> Vec<String> {
        let mut tally = Tally::default();
        for kind in hits {
            tally.begin(kind, None, Time::ZERO);
        }
        for kind in misses {
            tally.expect(kind, "missed");
        }
        undecided(&tally.finish(&History::<LinKv>::default()))
    }

    #[test]
    fn nothing_stands_in_for_power_cuts() {
        assert_eq!(reasons(&[POWER_CUT], &[DISK_ERROR, LOST_FOLDER]), [""; 0]);
        assert_eq!(reasons(&[LOST_FOLDER], &[POWER_CUT]), ["no power cut took effect: missed"]);
        assert_eq!(reasons(&["kill"], &[DISK_ERROR]), ["no disk error took effect: missed"]);
    }
}

//! Runs a command on a machine of its own, without a network and outside any run's clock.

use std::path::Path;

use splitbrain_machine::Machine;
use splitbrain_machine::wire::{Input, MachineEvent, Order, Setup, What};
use splitbrain_stack_model::time::SECOND;

use super::interface::Launch;

const TIMEOUT: u64 = 60 * SECOND;

/// A machine whose command has succeeded.
pub(super) struct Finished {
    machine: Machine,
    pub(super) stdout: Vec<u8>,
}

impl Finished {
    /// Copies the disk into a new directory. Returns whether that worked.
    pub(super) fn save(mut self, target: &Path) -> bool {
        self.machine.ask(&Order::from(What::Save(target.into()))).effects.is_empty()
    }
}

/// The machine's wall clock starts at `wall`.
pub(super) fn run(setup: &Setup, mut launch: Launch, wall: u64) -> Option<Finished> {
    let (seed, stdin) = (launch.seed, std::mem::take(&mut launch.stdin));
    let mut machine = Machine::new(setup).ok()?;
    machine.ask(&Order::from(What::Install(launch.into_program(&setup.roots).into())));
    let (mut now, mut synced, mut input) = (0, 0, Input::Boot { seed, stdin });
    let mut stdout = Vec::new();
    while now < TIMEOUT {
        let report =
            machine.ask(&Order { synced, ..What::Run { now, wall: wall + now, input }.into() });
        (synced, input) = (0, Input::Wake);
        for effect in report.effects {
            match effect {
                MachineEvent::Sync(_) => synced += 1,
                MachineEvent::Ended(is_success, _) => {
                    return is_success.then_some(Finished { machine, stdout });
                }
                MachineEvent::Stdout(bytes) => stdout.extend(bytes),
                MachineEvent::Spins(_) | MachineEvent::Unsupported(_) | MachineEvent::Broken(_) => {
                    return None;
                }
                _ => {}
            }
        }
        if synced == 0 {
            now = report.wake?;
        }
    }
    None
}

//! Reads `cluster`, which lists the members of a cluster instead of having them detected.

use super::fields::{Entry, Parsed};
use super::model::System;
use crate::ids::ProgramId;

/// Runs when only the machines have been added.
pub(super) fn read(system: &System, list: Entry<'_>) -> Parsed<Vec<ProgramId>> {
    let find = |name: &String| {
        let names = system.programs.iter().map(|it| &*it.name);
        let found = system.programs.position(|it| it.name == *name);
        found.ok_or_else(|| list.unknown("machine", name, names))
    };
    let mut machines = list.texts()?.iter().map(find).collect::<Parsed<Vec<_>>>()?;
    machines.dedup();
    match machines[..] {
        [only] if system.programs[only].hosts.len() == 1 => {
            Err(list.error("a cluster needs at least two members"))
        }
        _ => Ok(machines),
    }
}

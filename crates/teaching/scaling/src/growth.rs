//! Grows a design along with its traffic, so that the later levels are about decisions.

use crate::controls::{self, Choices};
use crate::levels::Level;
use crate::setup::Setup;

/// The design that a level starts with, given the one that has won the level before it.
pub(crate) fn carry_forward(level: &'static Level, won: &Choices) -> Result<Setup, String> {
    let (Some(previous), Some(sizes)) = (level.previous, level.sizes) else {
        return Setup::new(level, won);
    };
    let old = Setup::new(previous, won)?;
    let mut choices = won.clone();

    // The app servers keep the headroom that the reader gave them.
    let pages = |level: &Level| level.scenario.users / level.scenario.regions();
    let needed = (old.design.cores * old.design.servers * pages(level)).div_ceil(pages(previous));
    let servers_max = largest("servers");
    let mut cores = old.design.cores;
    while cores * servers_max < needed && cores < largest("cores") {
        cores *= 2;
    }
    choices.insert("cores".into(), cores.into());
    choices.insert("servers".into(), needed.div_ceil(cores).min(servers_max).into());

    // Whether to have a tier at all is a decision, so one that is missing stays missing.
    for (id, size) in controls::parse(sizes)? {
        let current = old.choices()[&id].as_u64().unwrap_or(0);
        if current > 0 && size.as_u64().is_some_and(|size| size > current) {
            choices.insert(id, size);
        }
    }
    Setup::new(level, &choices)
}

fn largest(id: &str) -> u64 {
    *controls::sizes(id).last().expect("it is a numeric control")
}

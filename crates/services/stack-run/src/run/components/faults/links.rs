//! The faults that block or slow down all traffic between groups of machines.

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::ids::FaultId;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind};

use super::{Hit, Undo};
use crate::record::{FaultEffect, Links};
use crate::run::world::{Impairment, World};

pub(super) fn hit(world: &mut World<'_>, id: FaultId, fault: &Fault, links: Links) -> Option<Hit> {
    let (system, time) = (world.system, fault.duration());
    let [from, mut to] = links.groups.each_ref().map(|names| {
        let targets = names.iter().filter_map(|name| system.target(name));
        set_of(targets.flat_map(|it| system.hosts_of(it)))
    });
    if links.groups[1].is_empty() {
        let others = system.hosts.keys().filter(|it| !from.contains(it));
        to.extend(others.filter(|it| system.program(*it).survives.contains(&fault.kind)));
    }
    let forward = from.iter().flat_map(|from| to.iter().map(|to| [*from, *to]));
    let back = forward.clone().filter(|_| links.both_ways).map(|[from, to]| [to, from]);
    let pairs = set_of(forward.chain(back));
    let (effect, impairment) = match fault.kind {
        FaultKind::Partition => (FaultEffect::Partitioned { links, time }, Impairment::Partition),
        FaultKind::Delay => {
            (FaultEffect::Slowed { links, time }, Impairment::ExtraLatency(time / 8))
        }
        _ => return None,
    };
    let host = pairs.first()?[0];
    world.network.impair(id, pairs, impairment);
    Some((host, effect, Undo::HealNetwork))
}

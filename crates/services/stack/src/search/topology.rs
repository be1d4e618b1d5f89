//! The fault points for failovers and region outages.

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, OldPrimary};
use splitbrain_stack_model::time::{MS, SECOND};

use super::fault_points::Catalog;
use super::point::{Class, FaultPoint};

/// Long enough for writes that wait for a replica to time out.
const LONG_STALL: u64 = 6 * SECOND;

/// Makes replication stall for longer before a primary dies.
pub(super) fn prolong_stalls(system: &System, faults: &mut [Fault]) {
    for fault in faults.iter_mut().filter(|it| it.point.is_some()) {
        if (fault.kind, fault.old_primary) == (FaultKind::Failover, OldPrimary::Down) {
            fault.stall_ms = LONG_STALL.min(system.fault_limit.unwrap_or(u64::MAX)) / MS;
        }
    }
}

impl Catalog<'_> {
    pub(super) fn failovers(self) -> Vec<FaultPoint> {
        let (system, mut points) = (self.system, Vec::new());
        let mut primaries = Vec::from_iter(system.programs.iter_enumerated());
        primaries.retain(|it| !system.replication.is_replica(it.1.hosts[0]));
        for &old_primary in &system.replication.old_primary {
            for &(id, program) in &primaries {
                let region = system.regions.of(program.hosts[0]);
                let is_remote = |host| region.is_some() && system.regions.of(host) != region;
                let may_take_over = |host| old_primary != OldPrimary::CutOff || is_remote(host);
                if system.replication.of(id).any(|it| may_take_over(it.host)) {
                    let fault =
                        Fault { old_primary, ..self.on(FaultKind::Failover, &program.name) };
                    points.extend(self.point(Class::Failover(old_primary), fault, &[program]));
                }
            }
        }
        points
    }

    /// A brief and a long outage of each region.
    pub(super) fn region_outages(self) -> Vec<FaultPoint> {
        let (system, mut points) = (self.system, Vec::new());
        for name in system.regions.names() {
            let hit = Vec::from_iter(system.regions.hosts(name).map(|it| system.program(it)));
            let fault = self.on(FaultKind::RegionOutage, name);
            if let Some(brief) = self.point(Class::Extra, fault, &hit) {
                let seconds = Some([20, 45]);
                points.push(FaultPoint { class: Class::Outage, seconds, ..brief.clone() });
                points.push(brief);
            }
        }
        points
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_stack_run::check::fixture::system;

    use super::*;

    #[test]
    fn a_long_stall_obeys_the_limit_and_spares_injected_faults() {
        for (settings, expected) in [("", 6_000), ("test.longest-fault = '1s'", 1_000)] {
            let injected = Fault::injected(FaultKind::Failover, "db", 0, 0);
            let mut faults = [Fault { point: Some(0.into()), ..injected.clone() }, injected];
            prolong_stalls(&system(settings), &mut faults);
            assert_eq!(faults.map(|it| it.stall_ms), [expected, 0]);
        }
    }
}

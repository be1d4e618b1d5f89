//! The faults that the user schedules with `--inject`, as faults of numbered servers.

use std::collections::BTreeSet;

use splitbrain_core::fault_spec::{FaultSpec, Targets};
use splitbrain_core::{Cut, CutMode, DiskLoss, Fault, Injection, Moment, NodeId, Target, Time};

use super::plan::Trouble;

/// Parses a fault such as `at=2 for=1.5 crash n1`, for a cluster of this size. A crash or a pause
/// becomes one fault for each server that it names.
///
/// # Errors
/// If the text is not such a fault, or if it names a server that does not exist.
pub fn parse_injection(text: &str, servers: u16) -> Result<Vec<Injection>, String> {
    let spec = FaultSpec::parse(text, &Trouble::ANY_SERVER, "n")?;

    let faults = match &spec.targets {
        Targets::One(name) => hit(spec.kind, std::slice::from_ref(name), servers)?,
        Targets::Group(names) => hit(spec.kind, names, servers)?,
        Targets::Links { from, to, both_ways } => {
            let cut = cut(group(from, servers)?, group(to, servers)?, *both_ways, servers)?;
            vec![Fault::Partition { cut, mode: CutMode::Drop }]
        }
    };

    let schedule = |fault| Injection { at: Time::ZERO + spec.at, lasts: spec.lasts, fault };
    Ok(faults.into_iter().map(schedule).collect())
}

fn hit(kind: Trouble, names: &[String], servers: u16) -> Result<Vec<Fault>, String> {
    let targets = group(names, servers)?.into_iter().map(Target::Node);
    let faults = targets.map(|target| match kind {
        Trouble::Pause => Fault::Pause { target },
        _ => Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::KeepAll },
    });

    Ok(faults.collect())
}

fn cut(from: Vec<NodeId>, to: Vec<NodeId>, both_ways: bool, servers: u16) -> Result<Cut, String> {
    if let Some(shared) = from.iter().find(|server| to.contains(server)) {
        return Err(format!("{shared} is on both sides; name two different groups"));
    }
    if !both_ways {
        return Ok(Cut::OneWay { from, to });
    }

    let is_named = |server: &NodeId| from.contains(server) || to.contains(server);
    let others = Vec::from_iter(NodeId::all(servers).filter(|server| !is_named(server)));

    match (&from[..], &to[..], &others[..]) {
        ([server], [], _) => Ok(Cut::Isolate(Target::Node(*server))),
        (_, [], []) => Err("the group contains every server; leave one out".into()),
        (_, [], _) => Ok(Cut::Groups(vec![from, others])),
        (_, _, []) => Ok(Cut::Groups(vec![from, to])),
        (_, _, [bridge]) => Ok(Cut::Bridge { left: from, bridge: *bridge, right: to }),
        _ => Err("at most one server can be in neither group; add the others to a side".into()),
    }
}

fn group(names: &[String], servers: u16) -> Result<Vec<NodeId>, String> {
    let server = |name: &String| match name.parse::<NodeId>() {
        Ok(server) if server.0 < servers => Ok(server),
        _ => Err(format!("no such server {name:?}; expected n1 to n{servers} (see --nodes)")),
    };
    let group: BTreeSet<NodeId> = names.iter().map(server).collect::<Result<_, _>>()?;

    Ok(Vec::from_iter(group))
}

#[cfg(test)]
mod tests {
    use super::super::plan::links;
    use super::*;

    fn parse(fault: &str) -> Result<Vec<Injection>, String> {
        parse_injection(&format!("at=1 for=500ms {fault}"), 4)
    }

    #[test]
    fn a_group_is_hit_at_once() {
        let faults = parse("kill n3, n1,n3").unwrap();

        let described = Vec::from_iter(faults.iter().map(|it| it.fault.to_string()));
        assert_eq!(described, ["crash n1", "crash n3"]);
        assert!(faults.iter().all(|it| it.ends() == Time::from_nanos(1_500_000_000)));
    }

    #[test]
    fn a_partition_cuts_only_the_links_that_it_names() {
        for (fault, expected) in [
            ("cut n1", "11 12 13 14 21 31 41"),
            ("partition n1,n2", "13 14 23 24 31 32 41 42"),
            ("partition between n1,n2 and n3,n4", "13 14 23 24 31 32 41 42"),
            ("partition between n1 and n2,n3", "12 13 21 31"),
            ("partition from n2 to n1,n4", "21 24"),
        ] {
            let faults = parse(fault).unwrap();
            let [Injection { fault: Fault::Partition { cut, .. }, .. }] = &faults[..] else {
                panic!("{fault}: {faults:?}");
            };

            let pairs = links(cut, 4).into_iter().map(|(from, to)| format!("{from}{to}"));
            assert_eq!(Vec::from_iter(pairs).join(" ").replace('n', ""), expected, "{fault}");
        }
    }

    #[test]
    fn mistakes_are_explained() {
        for (fault, expected) in [
            ("crash n5", "no such server \"n5\""),
            ("pause db", "expected n1 to n4"),
            ("power-cut n1", "power-cut is not supported"),
            ("cut n1,n2,n3,n4", "every server"),
            ("cut between n1 and n1,n2", "n1 is on both sides"),
            ("cut between n1 and n2", "neither group"),
            ("cut n1 n2", "between n1 and n2,n3"),
        ] {
            let error = parse(fault).unwrap_err();
            assert!(error.contains(expected), "{fault}: {error}");
        }
    }
}

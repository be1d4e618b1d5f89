//! Checks injected faults against the machines of a system.

use std::collections::BTreeSet;

use anyhow::{Result, anyhow, bail, ensure};
use splitbrain_stack_model::config::{Program, Role, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget};
use splitbrain_term::nearest;
use splitbrain_term::text::listed;

use super::syntax::{describe, start_ms};

/// The clients send requests at full speed until the last fault ends, and all are kept in memory.
const SIMULATED_MAX_MS: u64 = 3_600_000;

/// Returns the faults for a recipe, or says why one of them cannot be injected.
pub(crate) fn resolve(system: &System, faults: &[Fault], is_real: bool) -> Result<Vec<Fault>> {
    let resolved = faults.iter().enumerate().map(|(index, fault)| {
        check_end(fault, is_real)
            .and_then(|()| check_overlap(fault, &faults[..index]))
            .and_then(|()| target(system, fault))
            .map(|target| Fault { target, ..fault.clone() })
            .map_err(|why| anyhow!("invalid --inject value {:?}\n  {why}", describe(fault)))
    });
    resolved.collect()
}

/// The hosts that a fault names. The second group is empty unless the fault has two sides.
pub(crate) fn groups(system: &System, fault: &Fault) -> [BTreeSet<HostId>; 2] {
    names(fault).map(|names| {
        let targets = names.iter().filter_map(|name| system.target(name));
        targets.flat_map(|it| system.hosts_of(it)).collect()
    })
}

/// Where a fault goes beyond what the file allows, or does less than its name suggests.
pub(crate) fn caveats(system: &System, fault: &Fault) -> Vec<String> {
    let ([from, to], kind) = (groups(system, fault), fault.kind.name());
    let select = |is_named: bool, applies: &dyn Fn(&Program) -> bool| {
        let hosts = system.hosts.keys().filter(|it| applies(system.program(*it)));
        let hosts = hosts.filter(|it| (from.contains(it) || to.contains(it)) == is_named);
        Some(listed(&Vec::from_iter(hosts.map(|it| system.name(it))))).filter(|it| !it.is_empty())
    };
    let opts_out = |it: &Program| it.lists_faults && !it.survives.contains(&fault.kind);
    let hits_all_links = matches!(fault.target, FaultTarget::Between { .. }) && to.is_empty();
    let caveats = [
        select(true, &opts_out)
            .map(|it| format!("the injected {kind} overrides `survives` for {it}")),
        select(false, &|it| hits_all_links && opts_out(it)).map(|it| {
            format!("the injected {kind} skips the links to {it}, because of `survives`")
        }),
        select(true, &|it| fault.kind == FaultKind::PowerCut && !it.has_disk).map(|it| {
            let disk = if system.has_containers() { "a volume or {data}" } else { "{data}" };
            format!("a power cut only loses writes in {disk}, which is not used by {it}")
        }),
        system
            .fault_limit
            .filter(|it| fault.duration() > *it && fault.kind != FaultKind::Restart)
            .map(|_| format!("the injected {kind} lasts longer than `longest-fault`")),
    ];
    caveats.into_iter().flatten().collect()
}

fn names(fault: &Fault) -> [&[String]; 2] {
    match &fault.target {
        FaultTarget::Machine(name) => [std::slice::from_ref(name), &[]],
        FaultTarget::Group(names) => [names, &[]],
        FaultTarget::Between { from, to, .. } => [from, to],
        _ => [&[], &[]],
    }
}

const fn end_ms(fault: &Fault) -> u64 {
    start_ms(fault) + fault.duration_ms
}

fn check_end(fault: &Fault, is_real: bool) -> Result<()> {
    ensure!(
        is_real || end_ms(fault) <= SIMULATED_MAX_MS,
        "a simulated fault must end within an hour; at= and for= are in seconds"
    );

    Ok(())
}

/// A machine has one clock and one disk, so the end of one such fault would also end the other.
fn check_overlap(fault: &Fault, earlier: &[Fault]) -> Result<()> {
    let is_exclusive = matches!(fault.kind, FaultKind::DiskFull | FaultKind::ClockJump);
    let overlaps = |it: &&Fault| start_ms(it) <= end_ms(fault) && start_ms(fault) <= end_ms(it);
    match earlier.iter().filter(|it| is_exclusive && it.is_like(fault)).find(overlaps) {
        Some(other) => bail!("it overlaps {:?}; leave a gap between them", describe(other)),
        None => Ok(()),
    }
}

fn target(system: &System, fault: &Fault) -> Result<FaultTarget> {
    names(fault).into_iter().flatten().try_for_each(|name| check_name(system, fault, name))?;
    let (groups, kind) = (groups(system, fault), fault.kind.name());
    let [from, to] =
        groups.each_ref().map(|hosts| Vec::from_iter(hosts.iter().map(|it| system.name(*it))));
    if let Some(shared) = from.iter().find(|it| to.contains(it)) {
        let (small, large) = if from.len() > to.len() { (&to, &from) } else { (&from, &to) };
        let rest = Vec::from_iter(large.iter().copied().filter(|it| !small.contains(it)));
        ensure!(!rest.is_empty(), "{shared} is on both sides; name two different groups");
        bail!("{shared} is on both sides; did you mean {} for the other side?", rest.join(","));
    }
    ensure!(
        fault.kind != FaultKind::DiskFull
            || groups[0].iter().all(|it| system.program(*it).has_disk),
        "{} has no disk to fill, because it does not use {{data}}",
        fault.location()
    );
    Ok(match (&fault.target, fault.kind, &from[..]) {
        (FaultTarget::Group(_), _, [only]) => FaultTarget::Machine((*only).into()),
        (_, FaultKind::DiskFull | FaultKind::ClockJump, [first, _, ..]) => {
            bail!("{kind} takes one instance, such as {first}; repeat --inject for more")
        }
        (target, ..) => target.clone(),
    })
}

fn check_name(system: &System, fault: &Fault, name: &str) -> Result<()> {
    let is_on_network = |it: &Program| matches!(it.role, Role::Machine | Role::Client);
    let can_be_hit = |it: &&Program| match fault.target {
        FaultTarget::Between { .. } => is_on_network(it),
        _ => it.role == Role::Machine && it.builtin.is_none(),
    };
    let mut known = Vec::new();
    for program in system.programs.iter().filter(can_be_hit) {
        known.push(program.name.as_str());
        known.extend(program.hosts.iter().map(|it| system.name(*it)));
    }
    known.dedup();
    if known.contains(&name) {
        return Ok(());
    }
    let program = system.target(name).map(|it| &system.programs[system.program_of(it)]);
    if let Some(program) = program.filter(|it| is_on_network(it)) {
        let role = if program.role == Role::Client { "client" } else { "stub" };
        bail!("{name} is a {role}, so it can only be part of a partition or delay");
    }
    // In a tie, as for "db1", an instance is more likely than its machine.
    let near = nearest(name, known.iter().rev().copied());
    let hint = near.map(|it| format!("; did you mean {it}?")).unwrap_or_default();
    bail!("unknown machine {name:?}{hint}\n  expected one of {}", known.join(", "))
}

//! Converts between the faults of a recipe and the grammar of `--inject`.

use std::time::Duration;

use anyhow::{Result, anyhow};
use splitbrain_core::fault_spec::{FaultSpec, Targets};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};

/// Parses one value of `--inject`. The names in it are checked later.
pub fn parse_injection(text: &str, is_real: bool) -> Result<Fault> {
    let FaultSpec { kind, targets, at, lasts, jump_ms } =
        FaultSpec::parse(text, &FaultKind::engine(is_real), "db-")
            .map_err(|why| anyhow!("invalid --inject value {text:?}\n  {why}"))?;

    let target = match targets {
        Targets::One(region) if kind == FaultKind::RegionOutage => FaultTarget::Region(region),
        Targets::One(machine) => FaultTarget::Machine(machine),
        Targets::Group(machines) => FaultTarget::Group(machines),
        Targets::Links { from, to, both_ways } => FaultTarget::Between { from, to, both_ways },
    };

    let millis = |time: Duration| u64::try_from(time.as_millis());
    let fault = Fault::new(kind, Trigger::AtMs(millis(at)?), target);

    Ok(Fault { duration_ms: millis(lasts)?, jump_ms, ..fault })
}

/// Writes a fault in the same grammar.
pub(crate) fn describe(fault: &Fault) -> String {
    let target = match &fault.target {
        FaultTarget::Group(names) => names.join(","),
        FaultTarget::Between { from, to, .. } if to.is_empty() => from.join(","),
        FaultTarget::Between { from, to, both_ways } => {
            let [first, second] = if *both_ways { ["between", "and"] } else { ["from", "to"] };
            format!("{first} {} {second} {}", from.join(","), to.join(","))
        }
        _ => fault.location().into(),
    };
    let jump = match (fault.jump_ms.signum(), seconds(fault.jump_ms.unsigned_abs().into())) {
        (0, _) => String::new(),
        (1, size) => format!(" by={size}"),
        (_, size) => format!(" by=-{size}"),
    };
    let [at, duration] = [start_ms(fault), fault.duration_ms].map(seconds);
    format!("at={at} for={duration} {} {target}{jump}", fault.kind.name())
}

pub(super) const fn start_ms(fault: &Fault) -> u64 {
    if let Trigger::AtMs(time) = fault.trigger { time } else { 0 }
}

fn seconds(ms: u64) -> String {
    let text = format!("{}.{:03}", ms / 1_000, ms % 1_000);
    text.trim_end_matches('0').trim_end_matches('.').into()
}

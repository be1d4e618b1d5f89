//! Converts between the faults of a recipe and the grammar of `--inject`.

use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use splitbrain_core::fault_spec::{FaultSpec, Targets};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};
use splitbrain_stack_model::recipe::moment::Moment;

const ON: &str = "on=";

/// Parses one value of `--inject`. The names in it are checked later.
pub fn parse_injection(text: &str, is_real: bool) -> Result<Fault> {
    let invalid = |why: String| anyhow!("invalid --inject value {text:?}\n  {why}");

    // Only simulated machines have `on=`, so the grammar that all engines share lacks it.
    let (moments, words): (Vec<_>, Vec<_>) =
        text.split_whitespace().partition(|word| word.starts_with(ON));
    let FaultSpec { kind, targets, at, lasts, jump_ms } =
        FaultSpec::parse(&words.join(" "), &FaultKind::engine(is_real), "db-").map_err(invalid)?;
    let moment = parse_moment(&moments, kind, is_real).map_err(invalid)?;

    let target = match targets {
        Targets::One(region) if kind == FaultKind::RegionOutage => FaultTarget::Region(region),
        Targets::One(machine) => FaultTarget::Machine(machine),
        Targets::Group(machines) => FaultTarget::Group(machines),
        Targets::Links { from, to, both_ways } => FaultTarget::Between { from, to, both_ways },
    };

    let millis = |time: Duration| u64::try_from(time.as_millis());
    let fault = Fault::new(kind, Trigger::AtMs(millis(at)?), target);

    Ok(Fault { duration_ms: millis(lasts)?, jump_ms, moment, ..fault })
}

/// Parses the file of `--inject-from`. Each line is a fault, and each paragraph is a scenario.
pub fn parse_scenarios(text: &str, is_real: bool) -> Result<Vec<Vec<Fault>>> {
    let lines = Vec::from_iter((1..).zip(text.lines().map(str::trim)));
    let mut scenarios = Vec::new();

    for paragraph in lines.split(|(_, line)| line.is_empty()) {
        let faults = paragraph.iter().filter(|(_, line)| !line.starts_with('#'));
        let faults = faults.map(|(number, line)| {
            parse_injection(line, is_real).map_err(|why| anyhow!("line {number}: {why}"))
        });
        scenarios.push(faults.collect::<Result<Vec<_>>>()?);
    }

    scenarios.retain(|faults| !faults.is_empty());
    ensure!(!scenarios.is_empty(), "it has no faults; add a line such as 'at=1 for=2 crash db'");
    Ok(scenarios)
}

fn parse_moment(words: &[&str], kind: FaultKind, is_real: bool) -> Result<Option<Moment>, String> {
    match words {
        [] => Ok(None),
        [_, _, ..] => Err("on= appears twice; give each fault its own --inject".into()),
        _ if is_real => Err("on= only works in 'splitbrain sim'".into()),
        _ if !matches!(kind, FaultKind::Crash | FaultKind::PowerCut) => {
            Err("only crash and power-cut take on=".into())
        }
        [word] => word[ON.len()..].parse().map(Some),
    }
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
    let moment = fault.moment.map(|moment| format!(" {ON}{moment}")).unwrap_or_default();
    format!("at={at} for={duration}{moment} {} {target}{jump}", fault.kind.name())
}

pub(super) const fn start_ms(fault: &Fault) -> u64 {
    if let Trigger::AtMs(time) = fault.trigger { time } else { 0 }
}

fn seconds(ms: u64) -> String {
    let text = format!("{}.{:03}", ms / 1_000, ms % 1_000);
    text.trim_end_matches('0').trim_end_matches('.').into()
}

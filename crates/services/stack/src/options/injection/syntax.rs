//! The syntax of `--inject`, such as `at=1 for=4 partition between db-1 and db-2,db-3`.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Error, Result, bail, ensure};
use splitbrain_core::quantity;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};

const EXAMPLE: &str = "'at=1 for=2 crash db'";

/// Parses one value of `--inject`. The names in it are checked later.
pub fn parse_injection(text: &str) -> Result<Fault> {
    parse(text).map_err(|why| anyhow::anyhow!("invalid --inject value {text:?}\n  {why}"))
}

/// Writes a fault in the same syntax.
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

fn parse(text: &str) -> Result<Fault> {
    let text = Vec::from_iter(text.split(',').map(str::trim)).join(",");
    let (mut settings, mut words) = (BTreeMap::new(), Vec::new());
    for word in text.split_whitespace() {
        match word.split_once('=') {
            Some((key @ ("at" | "for" | "by"), value)) => ensure!(
                settings.insert(key, value).is_none(),
                "{key}= appears twice; give each fault its own --inject"
            ),
            Some((key, _)) if words.len() != 1 => {
                bail!("unknown setting {key:?}; expected a fault such as {EXAMPLE}")
            }
            _ => words.push(word),
        }
    }
    let [kind, names @ ..] = &words[..] else { bail!("expected a fault such as {EXAMPLE}") };
    let kind: FaultKind = kind.parse().map_err(Error::msg)?;
    let target = target(kind, names)?;
    let at = settings.get("at").context("add the start time in seconds, such as at=1")?;
    let duration = settings.get("for").or((kind == FaultKind::Restart).then_some(&"0"));
    let fault = Fault {
        duration_ms: millis(duration.context("add the duration in seconds, such as for=2")?)?,
        jump_ms: jump_ms(kind, settings.get("by").copied())?,
        ..Fault::new(kind, Trigger::AtMs(millis(at)?), target)
    };
    ensure!(fault.is_in_range(), "at= and for= are in seconds, and can be at most 100 hours");
    Ok(fault)
}

fn millis(text: &str) -> Result<u64> {
    let time = quantity::time(text, Duration::from_secs(1));
    time.and_then(|it| it.as_millis().try_into().ok())
        .with_context(|| format!("invalid time {text:?}; expected one such as 2, 1.5, 500ms or 2m"))
}

fn jump_ms(kind: FaultKind, text: Option<&str>) -> Result<i32> {
    if kind != FaultKind::ClockJump {
        ensure!(text.is_none(), "only clock-jump takes by=");
        return Ok(0);
    }
    let text = text.context("add the size of the jump in seconds, such as by=90 or by=-90")?;
    let size = i32::try_from(millis(text.strip_prefix(['-', '+']).unwrap_or(text))?).ok();
    let size = size.filter(|it| *it > 0).context("by= must be between 1 ms and 24 days")?;
    Ok(if text.starts_with('-') { -size } else { size })
}

fn target(kind: FaultKind, words: &[&str]) -> Result<FaultTarget> {
    use FaultKind as Kind;
    let name = kind.name();
    Ok(match (kind, words) {
        (Kind::Partition | Kind::Delay, _) => links(name, words)?,
        (Kind::RegionOutage, [region]) => FaultTarget::Region((*region).into()),
        (Kind::RegionOutage, _) => bail!("expected one region, as in '{name} eu'"),
        (Kind::Crash | Kind::PowerCut | Kind::Pause, [list]) => FaultTarget::Group(group(list)?),
        (Kind::Crash | Kind::PowerCut | Kind::Pause, _) => {
            bail!("expected machines separated by commas, as in '{name} db-1,db-2'")
        }
        (Kind::Restart | Kind::Failover | Kind::DiskFull | Kind::ClockJump, _) => match words {
            [machine] if !machine.contains(',') => FaultTarget::Machine((*machine).into()),
            _ => bail!("expected one machine, as in '{name} db'; repeat --inject for more"),
        },
        (Kind::Deploy, _) => bail!("a deploy has runs of its own; use --faults deploy"),
        (
            Kind::LostResponse
            | Kind::Reset
            | Kind::TruncatedResponse
            | Kind::IdleClose
            | Kind::Blackhole
            | Kind::Http429
            | Kind::Http503,
            _,
        ) => bail!("this fault hits one connection, not a machine; use --faults {name}"),
    })
}

fn links(kind: &str, words: &[&str]) -> Result<FaultTarget> {
    let (from, to, both_ways) = match words {
        [from] => (from, Vec::new(), true),
        ["between", from, "and", to] => (from, group(to)?, true),
        ["from", from, "to", to] => (from, group(to)?, false),
        _ => bail!(
            "expected one of these forms:\n    \
             {kind} between db-1 and db-2,db-3   both directions\n    \
             {kind} from db-1 to db-2,db-3       one direction\n    \
             {kind} db-1                         all of its links"
        ),
    };
    Ok(FaultTarget::Between { from: group(from)?, to, both_ways })
}

fn group(list: &str) -> Result<Vec<String>> {
    ensure!(!list.split(',').any(str::is_empty), "{list:?} has an extra comma");
    Ok(list.split(',').map(String::from).collect())
}

//! The options of `sim` for load and machines. They change the node's deployments, or make one.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use splitbrain_core::account::Account;
use splitbrain_core::quantity::{self, Span};
use splitbrain_core::{ms, us};
use splitbrain_sim::deployment::{Deployment, Load, Phase, Region};
use splitbrain_sim::measures::Amount;
use splitbrain_term::text::{count, shown};
use splitbrain_text_file::decode;

use crate::clusters::TIME_LIMIT;
use crate::error::{Context, Result, bail};
use crate::options::{Given, Opt};

/// The duration of a phase, unless the user chooses one.
const PHASE_MS: u64 = 10_000;
/// The further latency between two regions, unless the user chooses one.
const REGION_MS: u64 = 50;
/// The maximum size of a file with deployments.
const FILE_BYTES: u64 = 1 << 20;

const TIMEOUT: Span = Span { usual: 11..=u64::MAX, ..Span::millis(1, 3_600_000) };
const BACKOFF: Span = Span { usual: 3..=u64::MAX, ..Span::millis(0, 3_600_000) };
const HANDLER_TIME: Span =
    Span { step: us(1), usual: 10..=u64::MAX, ..Span::of(us(1), us(0), ms(60_000)) };

/// The options that only the users of a load have.
const OF_USERS: [&str; 6] = ["timeout", "tries", "backoff", "jitter", "keys", "skew"];

pub(crate) const OPTIONS: &[Opt] = &[
    Opt::value(
        "rate",
        "RATES",
        "Arrival rate in users per second (open loop), such as 160. List several rates to run \
         them as phases: 160,480,160 or calm=160,spike=480. Phases last 10 seconds each, or \
         split --time-limit evenly. Faults are off unless you pass --faults",
    ),
    Opt::value("timeout", "MILLIS", "The client timeout for each attempt [default: 1000]"),
    Opt::value("tries", "N", "Maximum number of attempts per user [default: 1]"),
    Opt::value(
        "backoff",
        "MILLIS",
        "The delay before the first retry; it doubles with each retry [default: 0]",
    ),
    Opt::flag("jitter", "Randomize each retry delay between zero and its full length"),
    Opt::value("keys", "N", "Number of keys that users request [default: set by the workload]"),
    Opt::value(
        "skew",
        "EXPONENT",
        "Zipf exponent for key popularity: with 1, the first key is requested ten times as often as the tenth [default: 0]",
    ),
    Opt::value(
        "handler-time",
        "MICROS",
        "Simulated time per handler call, in microseconds [default: 0, or 1000 with --sweep if \
         the node does not simulate its own work]",
    ),
    Opt::value(
        "backlog",
        "N",
        "Maximum number of requests and messages queued at a busy node; the rest are dropped",
    ),
    Opt::value("bandwidth", "BYTES", "Bytes per second that each machine can send and receive"),
    Opt::value("regions", "NAMES", "Regions, such as europe,asia; nodes are assigned round-robin"),
    Opt::value("region-latency", "MILLIS", "Additional latency between regions [default: 50]")
        .requiring("regions"),
    Opt::value(
        "set",
        "NAME=N",
        "Set a node parameter, or the number of nodes in one part of the deployment",
    ),
    Opt::value(
        "deployment",
        "FILE",
        "A JSON file (at most 1 MiB) with one or more deployments that replace the node's own; other options override it",
    ),
];

pub(crate) const SWEEP: Opt = Opt::flag(
    "sweep",
    "Measure capacity by showing goodput and latency at ten request rates, without faults. \
     --time-limit sets how long each rate is tested",
)
.excluding(&["rate", "runs", "seeds", "faults", "coverage", "shrink"]);

/// What the user wants of the deployments.
#[derive(Default, Debug)]
pub(crate) struct Deploying {
    /// The first option that makes a deployment, and the first that needs a load.
    first: Option<&'static str>,
    first_of_users: Option<&'static str>,
    pub(crate) is_sweep: bool,
    pub(crate) time_limit_ms: Option<u64>,
    /// The rates, each with the name of its phase if it has one.
    rates: Option<Vec<(String, u32)>>,
    timeout_ms: Option<u64>,
    tries: Option<u32>,
    backoff_ms: Option<u64>,
    jitter: bool,
    keys: Option<u32>,
    skew: Option<u32>,
    handler_us: Option<u64>,
    backlog: Option<u32>,
    bandwidth: Option<u64>,
    regions: Option<Vec<Region>>,
    pub(crate) set: Vec<(String, u64)>,
    file: Option<PathBuf>,
}

impl Deploying {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        let apart = given.millis("region-latency", &Span::millis(0, 60_000))?.unwrap_or(REGION_MS);
        let is_sweep = !given.words(|name| name == SWEEP.name).is_empty();
        let first = OPTIONS.iter().map(|option| option.name).find(|name| given.has(name));
        Ok(Self {
            first: is_sweep.then_some(SWEEP.name).or(first),
            first_of_users: OF_USERS.into_iter().find(|name| given.has(name)),
            is_sweep,
            time_limit_ms: given.millis("time-limit", &TIME_LIMIT)?,
            rates: given.list("rate", rate)?,
            timeout_ms: given.millis("timeout", &TIMEOUT)?,
            tries: given.number("tries", 1..=100)?,
            backoff_ms: given.millis("backoff", &BACKOFF)?,
            jitter: given.has("jitter"),
            keys: given.number("keys", 1..=1_000_000)?,
            skew: given.value("skew", skew)?,
            handler_us: given
                .time("handler-time", &HANDLER_TIME)?
                .and_then(|it| it.as_micros().try_into().ok()),
            backlog: given.number("backlog", 0..=u32::MAX)?,
            bandwidth: given.value("bandwidth", bandwidth)?,
            regions: given.list("regions", name)?.map(|names| regions(&names, apart)),
            set: given.list("set", setting)?.unwrap_or_default(),
            file: given.text("deployment").map(PathBuf::from),
        })
    }

    /// Whether any option changes or replaces a deployment.
    pub(crate) const fn is_given(&self) -> bool {
        self.first.is_some()
    }

    /// The node's `own` deployments as the user wants them, and the limits that this costs.
    pub(crate) fn apply(&self, own: &[Deployment]) -> Result<(Vec<Deployment>, Account)> {
        let mut all = self.file.as_deref().map_or(Ok(own.to_vec()), read_file)?;
        if all.is_empty() && self.first.is_some() {
            all.push(Deployment::default());
        }
        let mut account = Account::default();
        for deployment in &mut all {
            self.change_machines(deployment)?;
            self.change_load(deployment)?;
            // The phases of a sweep come later, and it has no limits.
            if self.rates.is_some() {
                let gone = drop_limits_without_a_phase(deployment);
                gone.iter().for_each(|it| account.pass_over(it, "--rate replaced their phases"));
            }
        }
        Ok((all, account))
    }

    fn change_machines(&self, deployment: &mut Deployment) -> Result<()> {
        let machines = &mut deployment.machines;
        machines.handler_us = self.handler_us.unwrap_or(machines.handler_us);
        machines.backlog = self.backlog.or(machines.backlog);
        machines.bandwidth = self.bandwidth.or(machines.bandwidth);
        if let Some(regions) = &self.regions {
            deployment.regions.clone_from(regions);
        }
        for (name, value) in &self.set {
            match deployment.parts.iter_mut().find(|part| part.name == *name) {
                Some(part) => match u16::try_from(*value) {
                    Ok(nodes @ 1..=1_000) => part.nodes = nodes,
                    _ => bail!("the part {name:?} must have 1 to 1000 nodes, not {value}"),
                },
                None => _ = deployment.parameters.insert(name.clone(), *value),
            }
        }
        Ok(())
    }

    fn change_load(&self, deployment: &mut Deployment) -> Result<()> {
        let before = deployment.load.as_ref().map(length_ms);
        if before.is_none() && self.rates.is_none() && !self.is_sweep {
            let Some(option) = self.first_of_users else { return Ok(()) };
            bail!("--{option} only applies to load tests: add --rate or --sweep");
        }
        let load = deployment.load.get_or_insert_with(Load::default);
        load.timeout_ms = self.timeout_ms.unwrap_or(load.timeout_ms);
        // Retries would hide the capacity.
        load.tries = self.tries.unwrap_or(if self.is_sweep { 1 } else { load.tries });
        load.backoff_ms = self.backoff_ms.unwrap_or(load.backoff_ms);
        load.jitter |= self.jitter;
        load.keys = self.keys.or(load.keys);
        load.skew = self.skew.unwrap_or(load.skew);
        if let Some(rates) = &self.rates {
            load.phases = phases(&load.phases, rates);
        }
        let Some(wanted) = self.time_limit_ms else { return Ok(()) };
        let scaled = |millis: u64, of: u64| {
            let scaled = u128::from(millis) * u128::from(wanted) / u128::from(of.max(1));
            u64::try_from(scaled).unwrap_or(u64::MAX)
        };
        let length = length_ms(load);
        load.phases.iter_mut().for_each(|phase| phase.ms = scaled(phase.ms, length).max(1));
        // Incidents and orders keep their places in the run.
        let Some(before) = before else { return Ok(()) };
        deployment.orders.iter_mut().for_each(|order| order.at_ms = scaled(order.at_ms, before));
        for incident in &mut deployment.incidents {
            incident.at_ms = scaled(incident.at_ms, before);
            let earliest = incident.at_ms.saturating_add(1);
            incident.until_ms = incident.until_ms.map(|until| scaled(until, before).max(earliest));
            if incident.every_ms.is_none() {
                incident.lasts_ms = scaled(incident.lasts_ms, before).max(1);
            }
        }
        Ok(())
    }
}

fn length_ms(load: &Load) -> u64 {
    u64::try_from(load.duration().as_millis()).unwrap_or(u64::MAX)
}

/// The phases for these rates. The `own` phases stay if the rates fit them: one rate for all, one
/// for each, or rates with their names.
fn phases(own: &[Phase], rates: &[(String, u32)]) -> Vec<Phase> {
    let is_unnamed = rates.iter().all(|(name, _)| name.is_empty());
    let is_known = |name: &String| own.iter().any(|phase| phase.name == *name);
    let mut phases = own.to_vec();
    if is_unnamed && !own.is_empty() && (rates.len() == 1 || rates.len() == own.len()) {
        phases.iter_mut().zip(rates.iter().cycle()).for_each(|(phase, it)| phase.rate = it.1);
    } else if !is_unnamed && rates.iter().all(|(name, _)| is_known(name)) {
        for phase in &mut phases {
            let named = rates.iter().rfind(|(name, _)| *name == phase.name);
            phase.rate = named.map_or(phase.rate, |(_, rate)| *rate);
        }
    } else {
        let phase = |(name, rate): &(String, u32)| {
            let mut phase = Phase::default();
            let unnamed = || format!("{}/s", count((*rate).into()));
            phase.name = if name.is_empty() { unnamed() } else { name.clone() };
            (phase.ms, phase.rate) = (PHASE_MS, *rate);
            phase
        };
        phases = rates.iter().map(phase).collect();
    }
    phases
}

/// Removes the limits whose phases are gone, and names them.
fn drop_limits_without_a_phase(deployment: &mut Deployment) -> Option<String> {
    let phases = &deployment.load.as_ref()?.phases;
    let mut gone = Vec::new();
    deployment.limits.retain(|limit| {
        let stays =
            limit.phase.as_ref().is_none_or(|name| phases.iter().any(|it| it.name == *name));
        gone.extend((!stays).then(|| shown(&limit.name, 40)));
        stays
    });
    let names = gone.join(", ");
    (!gone.is_empty()).then(|| format!("the limits {names}"))
}

fn read_file(file: &Path) -> Result<Vec<Deployment>> {
    let mut bytes = Vec::new();
    File::open(file)
        .and_then(|file| file.take(FILE_BYTES + 1).read_to_end(&mut bytes))
        .context(format_args!("failed to read {}", file.display()))?;
    deployments(bytes).context(file.display())
}

/// The deployments in the content of a file.
fn deployments(bytes: Vec<u8>) -> Result<Vec<Deployment>> {
    if bytes.len() as u64 > FILE_BYTES {
        bail!("a deployment file must be at most 1 MiB");
    }
    let text = decode(bytes)?;
    let is_list = text.trim_start().strip_prefix('[').map(str::trim_start);
    let all: Vec<Deployment> = match is_list {
        Some(rest) if rest.starts_with(['{', ']']) => serde_json::from_str(&text)?,
        _ if text.trim_start().starts_with('{') => vec![serde_json::from_str(&text)?],
        _ => bail!(
            "a deployment must be JSON, such as {{\"load\": {{\"phase\": [{{\"ms\": 5000, \"rate\": 100}}]}}}}"
        ),
    };
    if all.is_empty() {
        bail!("the list of deployments is empty");
    }
    Ok(all)
}

fn rate(text: &str) -> Result<(String, u32), String> {
    let (name, rate) = text.split_once('=').unwrap_or(("", text));
    let rate = quantity::count(rate.trim_end_matches("/s")).and_then(|it| u32::try_from(it).ok());
    let rate = rate.filter(|rate| *rate <= 10_000_000);
    let why = "expected a rate of 0 to 10000000 users per second, such as 160 or spike=480";
    Ok((name.into(), rate.ok_or(why)?))
}

fn bandwidth(text: &str) -> Result<u64, String> {
    let bytes = quantity::bytes(text, 1).filter(|bytes| (1..=1 << 40).contains(bytes));
    bytes.ok_or_else(|| {
        "expected bytes per second up to 1TiB, such as 125000, 10MB or 100Mbit".into()
    })
}

/// Sentences on the values that were probably meant otherwise.
pub(crate) fn doubts(given: &Given) -> Vec<String> {
    let times = [("timeout", TIMEOUT), ("backoff", BACKOFF), ("handler-time", HANDLER_TIME)];
    let times = times.into_iter().filter_map(|(name, span)| span.doubt(name, &given.text(name)?));
    let rates = given.texts("rate").into_iter().filter_map(|text| {
        let phases = quantity::items(&text);
        let one = quantity::count(&text).filter(|_| phases.len() == 2 && phases[0].len() < 3)?;
        Some(format!("--rate {text} is read as two phases; for a single rate, use {one}"))
    });
    times.chain(rates).collect()
}

/// The exponent in hundredths.
fn skew(text: &str) -> Result<u32, String> {
    let thousandths = text.parse().ok().map(Amount::thousandths).filter(|it| it % 10 == 0);
    let skew = thousandths.and_then(|it| u32::try_from(it / 10).ok()).filter(|skew| *skew <= 400);
    skew.ok_or_else(|| {
        "expected a number from 0 to 4 with at most two decimals, such as 0.99".into()
    })
}

fn name(text: &str) -> Result<String, String> {
    let is_name = text.starts_with(char::is_alphabetic);
    is_name.then(|| text.into()).ok_or_else(|| "expected names, such as europe,asia".into())
}

fn setting(text: &str) -> Result<(String, u64), String> {
    let (name, value) = text.split_once('=').unwrap_or_default();
    let value = quantity::count(value).filter(|_| !name.is_empty());
    Ok((name.into(), value.ok_or("expected a name and a whole number, such as cores=8")?))
}

/// Regions that are all equally far apart.
fn regions(names: &[String], apart_ms: u64) -> Vec<Region> {
    let region = |name: &String| {
        let mut region = Region::default();
        region.name.clone_from(name);
        let others = names.iter().filter(|other| *other != name);
        region.latency_ms = others.map(|other| (other.clone(), apart_ms)).collect();
        region
    };
    names.iter().map(region).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::sim::USAGE;

    const SHOP: &str = r#"{
        "part": [{"name": "gateway", "nodes": 1}, {"name": "backend", "nodes": 4}],
        "load": {"tries": 3, "phase": [{"name": "calm", "ms": 2000, "rate": 10},
                                       {"name": "spike", "ms": 6000, "rate": 30}]},
        "incident": [{"fault": "slow", "at_ms": 2000, "lasts_ms": 6000}],
        "limit": [{"name": "recovery", "measure": "goodput", "phase": "spike", "at_least": 1}]}"#;

    /// The value at `pointer` after these options have changed `own`, and the remarks.
    fn changed(own: &str, options: &str, pointer: &str) -> Result<(Value, String)> {
        let words: Vec<String> = options.split_whitespace().map(String::from).collect();
        let own = if own.is_empty() { Vec::new() } else { deployments(own.into())? };
        let (all, account) = Deploying::read(&USAGE.read(&words)?)?.apply(&own)?;
        Ok((json!(all).pointer(pointer).cloned().unwrap_or_default(), account.idle.concat()))
    }

    #[test]
    fn options_make_a_deployment_or_change_the_own_one() {
        let second = |name, ms, rate| json!({"name": name, "ms": ms, "rate": rate});
        for (own, options, pointer, expected) in [
            ("", "--time-limit 3", "", json!([])),
            ("", "--rate 1,2", "/0/load/phase/1", second("2/s", 10_000, 2)),
            ("", "--rate 1,b=2 --time-limit 3", "/0/load/phase/1", second("b", 1_500, 2)),
            ("", "--rate 10,000", "/0/load/phase/0", second("10,000/s", 10_000, 10_000)),
            (
                "",
                "--rate 1,2k --time-limit 500ms",
                "/0/load/phase/1",
                second("2,000/s", 250, 2_000),
            ),
            ("", "--rate 1 --timeout 2s", "/0/load/timeout_ms", json!(2_000)),
            ("", "--handler-time 1.5ms", "/0/machines/handler_us", json!(1_500)),
            ("", "--bandwidth 8Mbit", "/0/machines/bandwidth", json!(1_000_000)),
            ("", "--rate 1 --keys 9 --skew 0.99", "/0/load/skew", json!(99)),
            ("", "--regions a,b", "/0/region/1/latency_ms", json!({"a": 50})),
            (SHOP, "--rate 7", "/0/load/phase/1", second("spike", 6_000, 7)),
            (SHOP, "--rate 7,8", "/0/load/phase/1", second("spike", 6_000, 8)),
            (SHOP, "--rate calm=7", "/0/load/phase/1", second("spike", 6_000, 30)),
            (SHOP, "--rate spike=7 --time-limit 4", "/0/load/phase/1", second("spike", 3_000, 7)),
            (SHOP, "--time-limit 4", "/0/incident/0/at_ms", json!(1_000)),
            (SHOP, "--set backend=2,cores=8", "/0/part/1/nodes", json!(2)),
            (SHOP, "--set backend=2,cores=8", "/0/parameters", json!({"cores": 8})),
            (SHOP, "--backoff 5", "/0/load/tries", json!(3)),
            (SHOP, "--sweep", "/0/load/tries", json!(1)),
        ] {
            assert_eq!(changed(own, options, pointer), Ok((expected, String::new())), "{options}");
        }
        let (limits, remark) = changed(SHOP, "--rate 1,2,3", "/0/limit").unwrap();
        assert!(limits.is_null() && remark.starts_with("the limits recovery"), "{remark}");
    }

    #[test]
    fn an_error_names_its_cause() {
        for (own, options, why) in [
            ("", "--tries 3", "--tries only applies to load tests"),
            ("", "--rate 1,,2", "invalid value '' for '--rate <RATES>'"),
            ("", "--rate 1 --skew 0.995", "at most two decimals"),
            ("", "--set cores", "a name and a whole number"),
            (SHOP, "--set backend=0", "must have 1 to 1000 nodes, not 0"),
            ("[[part]]", "", "a deployment must be JSON"),
            ("[]", "", "the list of deployments is empty"),
            ("{\"lod\": 1}", "", "unknown field `lod`"),
            (&" ".repeat(2 << 20), "", "at most 1 MiB"),
        ] {
            let error = changed(own, options, "").unwrap_err().to_string();
            assert!(error.contains(why), "{options}: {error}");
        }
    }

    #[test]
    fn a_number_that_was_probably_meant_otherwise_is_doubted() {
        let doubts = |options: &str| {
            let words: Vec<String> = options.split_whitespace().map(String::from).collect();
            doubts(&USAGE.read(&words).unwrap()).concat()
        };
        assert_eq!(
            doubts("--rate 1,500"),
            "--rate 1,500 is read as two phases; for a single rate, use 1500"
        );
        assert_eq!(doubts("--timeout 2"), "--timeout 2 means 2ms; for 2s, use 2s");
        assert_eq!(doubts("--rate 160,480 --rate 1,000 --timeout 2ms --backoff 0"), "");
    }

    #[test]
    fn a_file_may_come_from_windows() {
        let text = format!("\u{feff}[{SHOP}]").replace('\n', "\r\n");
        let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let expected = deployments(SHOP.into()).unwrap();
        assert_eq!(
            [deployments(text.into()), deployments(utf16)],
            [Ok(expected.clone()), Ok(expected)]
        );
    }
}

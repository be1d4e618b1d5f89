//! The deployment of a figure: the headers that make it, and the sliders that change it.
//!
//! RULES       `set` and `slider` know the same names, so every number that a script can set can
//!             also have a slider.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Value, json};
use splitbrain_core::ms;
use splitbrain_sim::deployment::{Deployment, Incident, Load, Part, Phase};

use super::words::{NODES_MAX, millis, number};
use crate::error::{Result, bail};

/// The headers of a script that belong to its deployment.
pub(super) const HEADERS: [&str; 8] =
    ["deployment", "parts", "load", "incidents", "set", "change", "limits", "slider"];

/// One header.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Change {
    /// Begins with this one of the node's deployments, from 1, or with an empty one.
    Begin(Option<usize>),
    Parts(Vec<Part>),
    /// Without any phases, nothing happens by itself.
    Phases(Vec<Phase>),
    Incidents(Vec<Incident>),
    Set(Vec<(String, u64)>),
    /// These keys get the values that they have in this deployment.
    Json(Vec<String>, Box<Deployment>),
    Limits(Vec<String>),
}

/// A number of the deployment that the reader can change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(super) struct Slider {
    label: String,
    name: String,
    min: u64,
    max: u64,
    step: u64,
    /// The value in the script, and its unit. Both are known once the deployment is.
    usual: u64,
    unit: &'static str,
}

impl Change {
    /// Reads one of the [`HEADERS`], other than a slider.
    pub(super) fn parse(header: &str, value: &str) -> Result<Self> {
        Ok(match header {
            "deployment" if value == "none" => Self::Begin(None),
            "deployment" => Self::Begin(Some(number(value, 1, 99)?)),
            "parts" => Self::Parts(list(value, |words| match words {
                [name, nodes] => Ok(Part::new(name, number(nodes, 1, NODES_MAX)?)),
                _ => bail!("expected a part such as 'backend 4'"),
            })?),
            "load" => Self::Phases(list(value, phase)?),
            "incidents" => Self::Incidents(list(value, incident)?),
            "set" => Self::Set(list(value, |words| match words {
                [name, value] => Ok(((*name).into(), number(value, 0, u32::MAX.into())?)),
                _ => bail!("expected a name and a number, such as 'tries 3'"),
            })?),
            "limits" => Self::Limits(value.split(',').map(|it| it.trim().into()).collect()),
            _ => {
                let keys: Value = serde_json::from_str(value)?;
                let keys =
                    keys.as_object().ok_or("expected a change such as '{\"machines\": {...}}'")?;
                Self::Json(keys.keys().cloned().collect(), Box::new(serde_json::from_str(value)?))
            }
        })
    }
}

/// The items between the semicolons of a text, each read from its words; none for `none`.
fn list<T>(text: &str, read: fn(&[&str]) -> Result<T>) -> Result<Vec<T>> {
    let items = text.split(';').filter(|_| text != "none");
    items.map(|item| read(&item.split_whitespace().collect::<Vec<_>>())).collect()
}

fn phase(words: &[&str]) -> Result<Phase> {
    let [name, lasts, rate] = words else { bail!("expected a phase such as 'calm 4000ms 160'") };
    let mut load = Load::default().phase(name, ms(millis(lasts)?), number(rate, 0, 100_000)?);
    Ok(load.phases.remove(0))
}

fn incident(words: &[&str]) -> Result<Incident> {
    let (words, every) = match words {
        [words @ .., "every", every] => (words, Some(millis(every)?)),
        _ => (words, None),
    };
    let (fault, nodes, part, at, lasts) = match words {
        [fault, part, "at", at, "for", lasts] => (fault, None, part, at, lasts),
        [fault, nodes, part, "at", at, "for", lasts] => {
            (fault, Some(number(nodes, 1, NODES_MAX)?), part, at, lasts)
        }
        _ => bail!("expected an incident such as 'slow 1 backend at 4000ms for 3000ms'"),
    };
    let at = if *at == "0ms" { 0 } else { millis(at)? };
    let fault = serde_json::from_value(json!(fault))?;
    let mut incident = Incident::new(fault, part, ms(at), ms(millis(lasts)?));
    (incident.nodes, incident.every_ms) = (nodes, every);
    Ok(incident)
}

impl Slider {
    /// Reads `Load = rate from 40 to 240 by 20`.
    pub(super) fn parse(text: &str) -> Result<Self> {
        let (label, rest) = text.split_once('=').unwrap_or_default();
        let (name, min, max, step) = match rest.split_whitespace().collect::<Vec<_>>()[..] {
            [name, "from", min, "to", max] => (name, min, max, "1"),
            [name, "from", min, "to", max, "by", step] => (name, min, max, step),
            _ => bail!("expected a slider such as 'Load = rate from 40 to 240 by 20'"),
        };
        let min: u64 = number(min, 0, u32::MAX.into())?;
        let max = number(max, min + 1, u32::MAX.into())?;
        let (label, name, step) = (label.trim().into(), name.into(), number(step, 1, max - min)?);
        Ok(Self { label, name, min, max, step, usual: min, unit: "" })
    }
}

/// The deployment that these headers make of the node's own, if there are any.
pub(super) fn made(own: &[Deployment], changes: &[Change]) -> Result<Option<Deployment>> {
    let (mut made, mut required) = (Deployment::default(), &[][..]);
    for change in changes {
        match change {
            Change::Begin(None) => {}
            Change::Begin(Some(nth)) => match own.get(nth - 1) {
                Some(own) => made.clone_from(own),
                None => bail!("deployment {nth} does not exist; the node has only {}", own.len()),
            },
            Change::Parts(parts) => made.parts.clone_from(parts),
            Change::Phases(phases) if phases.is_empty() => {
                (made.load, made.incidents, made.orders) = (None, Vec::new(), Vec::new());
            }
            Change::Phases(phases) => made.load.get_or_insert_default().phases.clone_from(phases),
            Change::Incidents(incidents) => made.incidents.clone_from(incidents),
            Change::Set(values) => {
                for (name, value) in values {
                    set(&mut made, name, *value);
                }
            }
            Change::Json(keys, new) => keys.iter().for_each(|key| copy(key, new, &mut made)),
            Change::Limits(names) => required = names,
        }
    }
    if let Some(name) = required.iter().find(|it| made.limits.iter().all(|own| own.name != **it)) {
        bail!("the deployment has no limit {name:?}");
    }
    made.limits.retain(|limit| required.contains(&limit.name));
    made.limits.iter_mut().for_each(|limit| limit.required = true);
    Ok((!changes.is_empty()).then_some(made))
}

/// Copies the value of a key. To merge JSON would add much code to each module of the site.
fn copy(key: &str, from: &Deployment, to: &mut Deployment) {
    match key {
        "part" => to.parts.clone_from(&from.parts),
        "parameters" => to.parameters.clone_from(&from.parameters),
        "load" => to.load.clone_from(&from.load),
        "machines" => to.machines.clone_from(&from.machines),
        "region" => to.regions.clone_from(&from.regions),
        "incident" => to.incidents.clone_from(&from.incidents),
        "order" => to.orders.clone_from(&from.orders),
        "limit" => to.limits.clone_from(&from.limits),
        _ => {} // the others mean nothing on the stage
    }
}

/// Gives the deployment the reader's values. Returns the sliders with the values of the script.
pub(super) fn slide(
    deployment: &mut Deployment,
    sliders: &[Slider],
    chosen: &BTreeMap<String, u64>,
) -> Result<Vec<Slider>> {
    let (scripted, mut known) = (deployment.clone(), Vec::new());
    for slider @ Slider { name, min, max, step, .. } in sliders {
        let (Some(usual), unit) = set(&mut scripted.clone(), name, *min) else {
            bail!("the deployment does not define {name:?}; add it with a 'set' header");
        };
        if !(*min..=*max).contains(&usual) || !(usual - min).is_multiple_of(*step) {
            bail!("the slider for {name} does not include its default value, {usual}");
        }
        if let Some(value) = chosen.get(name) {
            set(deployment, name, *value.clamp(min, max));
        }
        known.push(Slider { usual, unit, ..slider.clone() });
    }
    if deployment.nodes() > Some(NODES_MAX) {
        bail!("the playground supports at most {NODES_MAX} nodes");
    }
    Ok(known)
}

/// Changes the number with this name. Returns its old value, if it had one, and its unit.
fn set(deployment: &mut Deployment, name: &str, value: u64) -> (Option<u64>, &'static str) {
    use std::mem::replace;
    let narrow = |value: u64| u32::try_from(value).unwrap_or(u32::MAX);
    let wide = |place: &mut u32| Some(u64::from(replace(place, narrow(value))));
    if let Some(load) = &mut deployment.load {
        let rate = |name: &str| load.phases.iter().find(|it| it.name == name).map(|it| it.rate);
        let first = load.phases.first().map_or(0, |phase| u64::from(phase.rate));
        match (name, rate(name)) {
            ("tries", _) => return (wide(&mut load.tries), ""),
            ("skew", _) => return (wide(&mut load.skew), ""),
            ("keys", _) => return (load.keys.replace(narrow(value)).map(u64::from), ""),
            ("timeout", _) => return (Some(replace(&mut load.timeout_ms, value)), "ms"),
            ("backoff", _) => return (Some(replace(&mut load.backoff_ms, value)), "ms"),
            ("jitter", _) => return (Some(replace(&mut load.jitter, value > 0).into()), "switch"),
            ("rate", _) => {
                for phase in &mut load.phases {
                    let scaled = (u64::from(phase.rate) * value).checked_div(first);
                    phase.rate = narrow(scaled.unwrap_or(value));
                }
                return (Some(first), "/s");
            }
            (_, Some(old)) => {
                let named = load.phases.iter_mut().filter(|phase| phase.name == name);
                named.for_each(|phase| phase.rate = narrow(value));
                return (Some(old.into()), "/s");
            }
            (_, None) => {}
        }
    }
    if name == "slowdown" {
        return (wide(&mut deployment.machines.slowdown), "×");
    }
    if let Some(part) = deployment.parts.iter_mut().find(|part| part.name == name) {
        return (Some(replace(&mut part.nodes, value.try_into().unwrap_or(u16::MAX)).into()), "");
    }
    let units = [("-ms", "ms"), ("-us", "µs"), ("-percent", " %")];
    let unit = units.iter().find(|(end, _)| name.ends_with(end)).map_or("", |(_, unit)| unit);
    (deployment.parameters.insert(name.into(), value), unit)
}

#[cfg(test)]
mod tests {
    use splitbrain_sim::measures::{Limit, Measure};

    use super::super::Script;
    use super::*;

    fn deployed(headers: &str, chosen: &[(&str, u64)]) -> Result<(Deployment, Vec<Slider>)> {
        let own = Deployment::default()
            .part(Part::new("gateway", 1))
            .part(Part::new("backend", 2))
            .under(Load::default().phase("calm", ms(1_000), 100).phase("spike", ms(1_000), 300))
            .limit(Limit::new("served", Measure::ServedPercent).at_least(95));
        let script = Script::parse(&format!("Title\n\nnode: it\ndeployment: 1\n{headers}"))?;
        let mut deployment = made(&[own], &script.changes)?.unwrap();
        let chosen = chosen.iter().map(|(name, value)| ((*name).into(), *value)).collect();
        let sliders = slide(&mut deployment, &script.sliders, &chosen)?;
        Ok((deployment, sliders))
    }

    #[test]
    fn sliders_change_their_numbers_within_their_range() {
        let headers = "set: cores 4; tries 2\nslider: Load = rate from 20 to 200 by 20\n\
                       slider: Backends = backend from 1 to 8\nslider: Cores = cores from 1 to 8";
        let chosen = [("rate", 40), ("backend", 1_000), ("tries", 9)];
        let (deployment, sliders) = deployed(headers, &chosen).unwrap();
        let load = deployment.load.as_ref().unwrap();
        assert_eq!(load.phases.iter().map(|it| it.rate).collect::<Vec<_>>(), [40, 120]);
        assert_eq!((deployment.nodes(), load.tries), (Some(9), 2));
        assert_eq!((deployment.parameters["cores"], deployment.limits.len()), (4, 0));
        assert_eq!(sliders.iter().map(|it| it.usual).collect::<Vec<_>>(), [100, 2, 4]);
    }

    #[test]
    fn headers_replace_what_the_node_has() {
        let headers = "incidents: pause 1 backend at 0ms for 5ms every 50ms\nlimits: served\n\
                       change: {\"machines\": {\"backlog\": 7}}";
        let (Deployment { incidents, limits, machines, .. }, _) = deployed(headers, &[]).unwrap();
        assert_eq!((incidents[0].nodes, incidents[0].every_ms), (Some(1), Some(50)));
        assert_eq!((limits[0].required, machines.backlog), (true, Some(7)));
        let (quiet, _) = deployed(&format!("{headers}\nload: none"), &[]).unwrap();
        assert_eq!((quiet.load, quiet.incidents.len()), (None, 0));
    }

    #[test]
    fn mistakes_are_named() {
        for (headers, why) in [
            ("slider: Cores = cores from 1 to 8", "does not define \"cores\""),
            (
                "slider: Load = rate from 30 to 200 by 20",
                "the slider for rate does not include its default value, 100",
            ),
            ("slider: rate", "line 5: expected a slider such as"),
            ("incidents: melt backend at 0ms for 5ms", "unknown fault \"melt\""),
            ("change: {\"machine\": {}}", "line 5: unknown field `machine`"),
            ("limits: recovery", "no limit \"recovery\""),
            ("set: backend 16", "at most 16 nodes"),
            ("deployment: 2", "must appear once"),
        ] {
            let error = deployed(headers, &[]).unwrap_err().to_string();
            assert!(error.contains(why), "{headers}: {error}");
        }
    }
}

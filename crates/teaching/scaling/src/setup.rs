//! A level and a design for it, which together determine a run.
//!
//! A setup is shared as a *design code*, such as `v1/tickets/cores=8,servers=4`. It reaches the
//! simulated machines as the parameters of their deployment.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::{Value, json};
use splitbrain_core::NodeId;

use crate::bad_day::{BadDay, RECOVERY};
use crate::controls::{self, CONTROLS, Choices};
use crate::design::{Design, Tier};
use crate::levels::{self, CALIBRATION, LEVELS, Level};
use crate::scenario::{DURATION, MS, Scenario};
use crate::service_times::ServiceTimes;
use crate::topology::{self, Machine};

/// The most arrivals per second that a run simulates.
const SIMULATED_RATE_MAX: u64 = 1_200;
/// A crash also hits the requests that were sent this long before it.
const IN_FLIGHT: u64 = 600 * MS;
/// In a shared code, this says how many settings follow.
const COUNT: &str = "settings";

#[derive(Clone)]
pub(crate) struct Setup {
    pub(crate) level: &'static Level,
    pub(crate) scenario: Scenario,
    pub(crate) times: ServiceTimes,
    /// The index of the chosen option for each control.
    pub(crate) selected: Vec<usize>,
    pub(crate) design: Design,
    pub(crate) machines: Vec<Machine>,
    /// Without a bad day, it is the level's usual peak.
    pub(crate) day: Option<BadDay>,
    /// The game always uses the same one, so a shared design always gets the same result.
    pub(crate) seed: u64,
}

impl Setup {
    /// Validates the choices. Controls that can't be used in this level or design are ignored.
    pub(crate) fn new(level: &'static Level, choices: &Choices) -> Result<Self, String> {
        if let Some(id) = choices.keys().find(|id| CONTROLS.iter().all(|it| it.id != *id)) {
            return Err(format!("unknown setting {id:?}"));
        }
        let mut selected = Vec::new();
        for control in &CONTROLS {
            let values = control.values();
            let value = choices.get(control.id).unwrap_or(&values[0]);
            let index = values.iter().position(|it| it == value).ok_or_else(|| {
                let expected = Vec::from_iter(values.iter().map(unquoted)).join(", ");
                format!("{} is {value}, but must be one of {expected}", control.id)
            })?;
            let is_usable = level.offers(control.id) && control.unmet_need(&selected).is_none();
            selected.push(if is_usable { index } else { 0 });
        }
        Ok(Self::from_selected(level, selected))
    }

    /// A site with these service times, whose traffic is still to be chosen.
    pub(crate) fn calibrated(choices: &Choices, times: ServiceTimes) -> Result<Self, String> {
        Ok(Self { times, ..Self::new(&CALIBRATION, choices)? })
    }

    pub(crate) fn from_code(code: &str) -> Result<Self, String> {
        match Vec::from_iter(code.trim().to_ascii_lowercase().splitn(3, '/'))[..] {
            ["v1", level, settings] => Self::new(levels::find(level)?, &parse_whole(settings)?),
            [version, _, _] if version.starts_with('v') => {
                Err(format!("design codes that start with {version:?} need a newer splitbrain"))
            }
            _ => Err("expected a design code such as v1/launch/cores=4".into()),
        }
    }

    /// The same level and day, with some choices changed.
    pub(crate) fn with(&self, changes: &Choices) -> Result<Self, String> {
        let mut choices = controls::parse(&self.settings().join(","))?;
        choices.extend(changes.clone());
        Ok(Self { day: self.day, ..Self::new(self.level, &choices)? })
    }

    pub(crate) fn code(&self) -> String {
        format!("v1/{}/{}", self.level.id, self.settings().join(","))
    }

    /// Chat programs can cut a link off at a comma, so this code starts by counting its settings.
    pub(crate) fn code_for_sharing(&self) -> String {
        let mut settings = self.settings();
        settings.insert(0, format!("{COUNT}={}", settings.len()));
        format!("v1/{}/{}", self.level.id, settings.join(","))
    }

    pub(crate) fn from_parameters(parameters: &BTreeMap<String, u64>) -> Self {
        let index = |name: &str| usize::try_from(parameters[name]).expect("it was an index");
        let level = LEVELS.get(index("level")).copied().unwrap_or(&CALIBRATION);
        Self {
            scenario: Scenario { users: parameters["users"], ..level.scenario },
            times: serde_json::from_value(json!(parameters)).expect("service times are numbers"),
            day: BadDay::ALL.get(index("day")).copied(),
            ..Self::from_selected(level, CONTROLS.iter().map(|it| index(it.id)).collect())
        }
    }

    pub(crate) fn parameters(&self) -> BTreeMap<String, u64> {
        let mut parameters: BTreeMap<String, u64> =
            serde_json::from_value(json!(self.times)).expect("service times are numbers");
        let level = LEVELS.iter().take_while(|level| level.id != self.level.id).count();
        let indexes =
            CONTROLS.iter().map(|it| it.id).zip(&self.selected).chain([("level", &level)]);
        parameters.extend(indexes.map(|(name, index)| (name.into(), *index as u64)));
        parameters.insert("users".into(), self.scenario.users);
        let day = BadDay::ALL.iter().take_while(|day| Some(**day) != self.day).count();
        parameters.insert("day".into(), day as u64);
        parameters
    }

    pub(crate) fn choices(&self) -> Value {
        choices(&self.selected)
    }

    /// The real number of arrivals per second.
    pub(crate) fn rate(&self) -> u64 {
        self.scenario.traffic(&self.design).iter().map(|(_, rate)| rate).sum()
    }

    /// How many real requests each simulated request stands for. The queues treat a request that
    /// only stands for itself as a special one, so this is at least 2.
    pub(crate) fn scale(&self) -> u64 {
        self.rate().div_ceil(SIMULATED_RATE_MAX).max(2)
    }

    /// The same design on one of its level's bad days.
    pub(crate) fn on(&self, day: BadDay) -> Result<Self, String> {
        if !self.level.bad_days.contains(&day) {
            return Err(format!("the level {:?} has no bad day {}", self.level.id, json!(day)));
        }
        Ok(Self { day: Some(day), ..self.clone() })
    }

    /// Each machine that crashes, with its time.
    pub(crate) fn crashes(&self) -> Vec<(u64, NodeId)> {
        match self.day {
            None if self.scenario.has_crashes => topology::usual_crashes(&self.machines),
            Some(BadDay::LostZone) => topology::zone_crashes(&self.machines),
            _ => Vec::new(),
        }
    }

    /// The spans of time that the goals are about. On a usual day, those are the time before the
    /// first crash, and the time after the site should have recovered from the last.
    pub(crate) fn phases(&self) -> Vec<Range<u64>> {
        if let Some(day) = self.day {
            let service = day.service().map(|(span, _)| span);
            return service.into_iter().chain(day.aftermath()).collect();
        }
        let crashes = self.crashes();
        match crashes.first().zip(crashes.last()) {
            Some(((first, _), (last, _))) => vec![0..first - IN_FLIGHT, last + RECOVERY..DURATION],
            None => std::iter::once(0..DURATION).collect(),
        }
    }

    /// The machines that take turns with this one at the load balancer, including itself.
    pub(crate) fn peers(&self, machine: NodeId) -> Vec<NodeId> {
        let place = |it: &Machine| (it.tier, it.region, it.index % self.design.cell_count());
        let own = &self.machines[machine.index()];
        if own.tier != Tier::App {
            return vec![machine];
        }
        self.machines.iter().filter(|it| place(it) == place(own)).map(|it| it.id).collect()
    }

    pub(crate) fn name(&self, machine: u16) -> String {
        self.machines[usize::from(machine)].name(&self.design)
    }

    /// The choices that differ from their defaults, such as `cores=8`.
    fn settings(&self) -> Vec<String> {
        let changed = CONTROLS.iter().zip(&self.selected).filter(|(_, index)| **index > 0);
        changed.map(|(it, index)| format!("{}={}", it.id, unquoted(&it.values()[*index]))).collect()
    }

    fn from_selected(level: &'static Level, selected: Vec<usize>) -> Self {
        let design = serde_json::from_value(choices(&selected)).expect("the controls match Design");
        let (scenario, times) = (level.scenario, ServiceTimes::default());
        let machines = topology::machines(&design, &scenario);
        Self { level, scenario, times, selected, design, machines, day: None, seed: 1 }
    }
}

/// Parses a code's settings, and rejects them if there are fewer than the code has announced.
fn parse_whole(settings: &str) -> Result<Choices, String> {
    let mut choices = controls::parse(settings)?;
    let announced = choices.remove(COUNT).and_then(|count| count.as_u64()).unwrap_or(0);
    let found = choices.len() as u64;
    if found < announced {
        return Err(format!("the code ends after {found} of its {announced} settings"));
    }
    Ok(choices)
}

fn choices(selected: &[usize]) -> Value {
    CONTROLS
        .iter()
        .zip(selected)
        .map(|(it, index)| (it.id, it.values().swap_remove(*index)))
        .collect()
}

fn unquoted(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), String::from)
}

//! Runs a design in the scaling game's model, through the same JSON interface as the game's page.

use std::ops::Range;

use anyhow::{Context, Result, anyhow};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use splitbrain_scaling::MODEL_VERSION;

/// What a report claims about a design.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(in crate::commands::portfolio) struct DesignClaim {
    pub(super) code: String,
    /// A losing design has none.
    pub(super) stars: u8,
    /// In dollars per month.
    pub(super) cost: u64,
    pub(super) measurements: Vec<[String; 2]>,
    /// The version of the game's model. Reports from the first one don't name it.
    #[serde(default = "first_model")]
    model: u32,
    /// Each bad day's title and result.
    #[serde(default)]
    pub(super) bad_days: Vec<[String; 2]>,
}

const fn first_model() -> u32 {
    1
}

impl DesignClaim {
    /// Whether an earlier model of the game made this claim.
    pub(super) const fn is_outdated(&self) -> bool {
        self.model < MODEL_VERSION
    }

    pub(super) const fn is_win(&self) -> bool {
        self.stars > 0
    }
}

/// A simulated design.
pub(super) struct Run {
    pub(super) claim: DesignClaim,
    pub(super) title: String,
    pub(super) brief: String,
    pub(super) budget: u64,
    /// The label and the chosen option of each control that applies.
    pub(super) settings: Vec<[String; 2]>,
    /// Why the design lost, if it did.
    pub(super) failure: Option<String>,
    pub(super) bad_days: Vec<BadDay>,
}

/// How a design did on one bad day. Times are in microseconds.
pub(super) struct BadDay {
    pub(super) title: String,
    /// Why the design lost, if it did.
    pub(super) failure: Option<String>,
    pub(super) duration: u64,
    pub(super) cause: Range<u64>,
    /// The percentage of requests that were served on time, in each interval of the day.
    pub(super) on_time: Vec<u64>,
}

#[derive(Deserialize)]
struct Interval {
    ok: u64,
    slow: u64,
    failed: u64,
    wrong: u64,
}

impl BadDay {
    fn new(level: &Value, report: &Value) -> Result<Self> {
        let percent =
            |Interval { ok, slow, failed, wrong }| 100 * ok / (ok + slow + failed + wrong).max(1);
        let event = &report["events"][0];
        Ok(Self {
            title: string(&find(&level["badDays"], "id", &report["day"])?["title"])?,
            failure: headline(report)?,
            duration: u64::deserialize(&report["duration"])?,
            cause: u64::deserialize(&event["at"])?..u64::deserialize(&event["until"])?,
            on_time: Vec::deserialize(&report["traffic"])?.into_iter().map(percent).collect(),
        })
    }

    pub(super) fn result(&self) -> &str {
        self.failure.as_deref().unwrap_or("Survived")
    }
}

impl Run {
    pub(super) fn simulate(code: &str) -> Result<Self> {
        let report = request(&json!({ "op": "assess", "code": code }))?;
        let (catalog, board) = (request(&json!({ "op": "catalog" }))?, &report["board"]);
        let level = find(&catalog["levels"], "id", &board["level"])?;
        let mut settings = Vec::new();
        for id in Vec::<String>::deserialize(&level["controls"])? {
            if board["disabled"].get(&id).is_none() {
                let control = find(&catalog["controls"], "id", &json!(id))?;
                let chosen = board["design"].get(&id).unwrap_or(&control["options"][0]["value"]);
                let option = find(&control["options"], "value", chosen)?;
                settings.push([string(&control["label"])?, string(&option["label"])?]);
            }
        }
        let failure = headline(&report)?;
        let days = report["badDays"].as_array().into_iter().flatten();
        let bad_days = days.map(|day| BadDay::new(level, day)).collect::<Result<Vec<_>>>()?;
        let claim = DesignClaim {
            code: string(&board["code"])?,
            stars: u8::deserialize(&report["stars"])?,
            cost: u64::deserialize(&board["cost"])?,
            measurements: Vec::deserialize(&report["measurements"])?,
            model: MODEL_VERSION,
            bad_days: bad_days.iter().map(|day| [day.title.clone(), day.result().into()]).collect(),
        };
        let title = format!("{}: {}", string(&level["title"])?, string(&level["audience"])?);
        let brief = string(&level["brief"])?;
        let budget = u64::deserialize(&level["budget"])?;
        Ok(Self { claim, title, brief, budget, settings, failure, bad_days })
    }
}

fn request(order: &Value) -> Result<Value> {
    let response = splitbrain_scaling::respond(&order.to_string()).map_err(|why| anyhow!(why))?;
    Ok(serde_json::from_str(&response)?)
}

fn find<'a>(list: &'a Value, key: &str, value: &Value) -> Result<&'a Value> {
    let found = list.as_array().into_iter().flatten().find(|item| item[key] == *value);
    found.with_context(|| format!("the game's catalog has no {value}"))
}

fn headline(report: &Value) -> Result<Option<String>> {
    report["failure"].get("headline").map(string).transpose()
}

fn string(value: &Value) -> Result<String> {
    Ok(String::deserialize(value)?)
}

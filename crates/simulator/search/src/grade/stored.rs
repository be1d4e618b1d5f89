//! The JSON of exercises and of readings, as files and the output of `--json` have it.
//!
//! RULES       The readings of costs stand under other keys than the rest, with their numbers in
//!             thousandths. An exercise that a release has written is still read.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};
use splitbrain_sim::measures::{Amount, Limit, Measure, Reading};

use super::Exercise;

#[derive(Serialize, Deserialize)]
struct Cost {
    limit: Most,
    measured: Option<u64>,
}

#[derive(Serialize, Deserialize)]
struct Most {
    measure: Measure,
    at_most: u64,
}

#[derive(Serialize, Deserialize)]
struct Named {
    limit: Limit,
    value: Option<Amount>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seed: Option<u64>,
}

fn cost(Reading { limit, value, .. }: &Reading) -> Option<Cost> {
    let at_most = limit.at_most.filter(|_| limit.is_cost())?.thousandths();
    let limit = Most { measure: limit.measure.clone(), at_most };
    Some(Cost { limit, measured: value.map(Amount::thousandths) })
}

fn named(reading: &Reading) -> Option<Named> {
    let (limit, value, seed) = (reading.limit.clone(), reading.value, reading.cluster());
    (!limit.is_cost()).then_some(Named { limit, value, seed })
}

fn of_cost(Cost { limit, measured }: Cost) -> Reading {
    let limit = Limit::on_cost(limit.measure, Amount::from_thousandths(limit.at_most));
    Reading::new(&limit, measured.map(Amount::from_thousandths))
}

fn of_named(Named { limit, value, seed }: Named) -> Reading {
    Reading::new(&limit, value).in_cluster(seed)
}

/// A list of readings, for `#[serde(flatten, with = "...")]`.
pub mod readings {
    use super::*;

    #[derive(Serialize, Deserialize)]
    struct Keys {
        limits: Vec<Cost>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        named: Vec<Named>,
    }

    /// Writes the readings.
    pub fn serialize<S: Serializer>(all: &[Reading], to: S) -> Result<S::Ok, S::Error> {
        let limits = all.iter().filter_map(cost).collect();
        Keys { limits, named: all.iter().filter_map(named).collect() }.serialize(to)
    }

    /// Reads the readings.
    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Reading>, D::Error> {
        let Keys { limits, named } = Keys::deserialize(from)?;
        Ok(limits.into_iter().map(of_cost).chain(named.into_iter().map(of_named)).collect())
    }
}

/// The reading that a proof has missed.
pub(super) mod missed {
    use super::*;

    #[derive(Serialize, Deserialize)]
    struct Keys {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        exceeded_in_proof: Option<Cost>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        missed_in_proof: Option<Named>,
    }

    pub(crate) fn serialize<S: Serializer>(it: &Option<Reading>, to: S) -> Result<S::Ok, S::Error> {
        let it = it.as_ref();
        Keys { exceeded_in_proof: it.and_then(cost), missed_in_proof: it.and_then(named) }
            .serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Option<Reading>, D::Error> {
        let Keys { exceeded_in_proof, missed_in_proof } = Keys::deserialize(from)?;
        Ok(missed_in_proof.map(of_named).or(exceeded_in_proof.map(of_cost)))
    }
}

impl Exercise {
    /// The text of the file that a learner's program reads.
    #[inline] // code for JSON takes long to compile, and few programs need this
    pub fn to_json(&self) -> String {
        json!(self).to_string()
    }

    /// Reads such a file.
    ///
    /// # Errors
    /// When the text is something else.
    pub fn from_json(text: &str) -> Result<Self, serde_json::Error> {
        let found: Value = serde_json::from_str(text)?;
        serde_json::from_value(if found["worlds"].is_null() { found } else { migrated(&found) })
    }
}

/// Releases wrote clusters as `worlds`, and their deployments apart from them, in `terms`.
fn migrated(old: &Value) -> Value {
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let terms = &old["terms"];
    let mut stages = list(&terms["stages"]).into_iter();
    let mut clusters = |worlds: &Value, costs: &Value| {
        let stage = stages.next().unwrap_or_default();
        let cost = |it: Value| {
            let most = it["at_most"].as_u64().map(Amount::from_thousandths);
            json!({ "name": it["measure"], "measure": it["measure"], "at_most": most })
        };
        let limits = list(costs).into_iter().map(cost).chain(list(&stage["limits"]));
        json!({
            "seeds": worlds["seeds"],
            "config": worlds["config"],
            "variety": worlds["variety"],
            "deployments": list(&stage["deployments"]),
            "limits": Vec::from_iter(limits),
            "ratios": stage["ratios"].as_object().cloned().unwrap_or_default(),
        })
    };
    let first = clusters(&old["worlds"], &old["limits"]);
    let proof = |proof: Value| match proof.get("worlds") {
        Some(worlds) => json!({ "clusters": clusters(worlds, &worlds["limits"]) }),
        None => proof,
    };
    let proofs = Vec::from_iter(list(&old["proofs"]).into_iter().map(proof));
    json!({
        "name": old["name"],
        "workload": old["workload"],
        "given": list(&terms["given"]),
        "duties": list(&terms["duties"]),
        "clusters": first,
        "proofs": proofs,
    })
}

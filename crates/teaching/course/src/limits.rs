//! The limits and the deployments of an `exercise.toml`, and the rules for them.

use serde::Deserialize;
use splitbrain_search::grade::Clusters;
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::measures::{Limit, Measure};

/// A table `[[limit]]`: a limit, and the reason for its value. It has a `measure` of the simulator,
/// or a `name` and a `unit` if a function's grader measures it, or if it is a `ratio`.
#[derive(Clone, PartialEq, Eq, Default, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Cap {
    pub(crate) measure: Option<Measure>,
    name: Option<String>,
    unit: Option<String>,
    /// The names of two limits of deployments, whose values are divided.
    ratio: Option<[String; 2]>,
    /// A number with at most three decimals: `"8.5"`.
    pub(crate) at_most: Option<String>,
    at_least: Option<String>,
    /// The reason for this number.
    pub(crate) why: String,
}

/// Gives clusters these limits, and checks them and those of their deployments.
pub(crate) fn limited(clusters: Clusters, caps: &[Cap]) -> Result<Clusters, String> {
    let limits = caps.iter().map(Cap::limit).collect::<Result<_, _>>()?;
    let ratios = caps.iter().filter_map(|cap| cap.name.clone().zip(cap.ratio.clone())).collect();
    let clusters = Clusters { limits, ratios, ..clusters };
    let (deployments, nodes) = (&clusters.deployments, clusters.config.nodes);
    let measured = || deployments.iter().flat_map(|deployment| &deployment.limits);
    let mut divided = clusters.ratios.values().flatten();
    if let Some(name) = divided.find(|name| measured().all(|limit| limit.name != **name)) {
        return Err(format!("a ratio refers to {name:?}, but no deployment has this limit"));
    }
    for deployment in deployments {
        let checked = deployment.check(deployment.nodes().unwrap_or(nodes));
        checked
            .and_then(|()| pairs_latencies(deployment))
            .map_err(|why| format!("the deployment {:?}: {why}", deployment.name))?;
    }
    if clusters.all_limits().any(|it| it.why.is_empty()) {
        return Err("a limit needs a `why` that explains its value".into());
    }
    // Hints and planted bugs list such names among the ids of findings.
    let is_id = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_lowercase())
            && name
                .chars()
                .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c))
    };
    if let Some(limit) = clusters.all_limits().find(|limit| !is_id(&limit.name)) {
        return Err(format!("limit names must be lowercase, with dashes: {:?}", limit.name));
    }
    Ok(clusters)
}

/// Only users who are served have a latency. So a node that refuses the slow ones would improve it.
fn pairs_latencies(deployment: &Deployment) -> Result<(), String> {
    use Measure::{MeanMs, P50Ms, P99Ms, P999Ms, ServedPercent, TryP99Ms};
    let limits = || deployment.limits.iter();
    let latency =
        limits().find(|it| matches!(it.measure, MeanMs | P50Ms | P99Ms | P999Ms | TryP99Ms));
    match latency {
        Some(limit) if !limits().any(|it| it.measure == ServedPercent && it.at_least.is_some()) => {
            Err(format!("the limit {:?} also requires a limit on `served-percent`", limit.name))
        }
        _ => Ok(()),
    }
}

impl Cap {
    fn limit(&self) -> Result<Limit, String> {
        let cost = self.measure.as_ref().and_then(Measure::cost);
        let (name, measure) = match (cost, self) {
            (Some(cost), Self { name: None, unit: None, ratio: None, at_least: None, .. }) => {
                (cost.id, cost.measure.clone())
            }
            (Some(cost), _) => {
                return Err(format!("the limit {} takes only `at_most` and `why`", cost.id));
            }
            (None, Self { measure: None, name: Some(name), unit: Some(unit), .. }) => {
                (name.as_str(), Measure::Count(unit.clone()))
            }
            _ => {
                return Err(
                    "a limit must set either `measure` to a cost, or both `name` and `unit`".into(),
                );
            }
        };
        let mut limit = Limit::new(name, measure);
        limit.at_most = self.at_most.as_deref().map(str::parse).transpose()?;
        limit.at_least = self.at_least.as_deref().map(str::parse).transpose()?;
        limit.why.clone_from(&self.why);
        if limit.at_most.or(limit.at_least).is_none() {
            return Err(format!("the limit {name:?} needs `at_least` or `at_most`"));
        }
        Ok(limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_has_a_name_a_reason_and_for_a_latency_a_partner() {
        let check = |limits: &str| {
            let deployment = toml::from_str(&format!("limit = [{limits}]")).unwrap();
            let plain = crate::folder::exercises()[0].exercise.clusters.clone();
            limited(Clusters { deployments: vec![deployment], ..plain }, &[]).map(drop)
        };
        let tail = r#"{ name = "tail", measure = "p99-ms", at_most = 9, why = "w" }"#;
        let served = r#"{ name = "served", measure = "served-percent", at_least = 9, why = "w" }"#;
        assert_eq!(check(&format!("{tail}, {served}")), Ok(()));
        for (limits, why) in [
            (tail.to_owned(), "requires a limit on `served-percent`"),
            (format!("{tail}, {}", served.replace("at_least", "at_most")), "`served-percent`"),
            (served.replace(r#", why = "w""#, ""), "needs a `why`"),
            (served.replace(r#""served""#, r#""All served""#), "lowercase"),
            (served.replace("why", r#"phase = "x", why"#), "unknown phase"),
        ] {
            assert!(check(&limits).unwrap_err().contains(why), "{limits}");
        }
    }
}

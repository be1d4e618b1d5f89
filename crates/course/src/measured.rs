//! `measured.toml`: the behaviour of a solution in the clusters of its exercise, and its costs
//! there.
//!
//! PROBLEM     It is easy to claim "the same on every machine". And a limit means little to a
//!             learner who does not know which costs are possible.
//! IDEA        The digest of all runs and their costs are recorded once, with `UPDATE=1`. Every
//!             test run compares its results with them: on any system, with one thread or two,
//!             optimised or not.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde::Deserialize;
use splitbrain_lab::grade::Graded;
use splitbrain_sim::measures::{Amount, Reading};

use crate::settings::SettingsError;

/// The behaviour and the costs of a solution.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Measured {
    /// The digest of all its runs together.
    pub(crate) digest: String,
    /// For each name of a limit, the value in the deployment that keeps it worst.
    #[serde(default)]
    pub(crate) costs: BTreeMap<String, Amount>,
}

/// The contents of `measured.toml` for a solution with this result.
pub fn recorded(graded: &Graded) -> String {
    let worst = Reading::worst_of_each(&graded.readings).into_iter();
    let costs = worst.filter_map(|it| Some((it.limit.name.clone(), it.value?))).collect();
    Measured { digest: graded.digest.clone(), costs }.to_toml()
}

impl Measured {
    /// Reads a `measured.toml`; an empty one gives `None`.
    pub(crate) fn parse(text: &str) -> Result<Option<Self>, SettingsError> {
        let read = || toml::from_str(text).map_err(|error| SettingsError(error.to_string()));
        (!text.is_empty()).then(read).transpose()
    }

    pub(crate) fn value(&self, limit: &str) -> Option<Amount> {
        self.costs.get(limit).copied()
    }

    pub(crate) fn to_toml(&self) -> String {
        let mut text = format!(
            "# What solution.rs does in its clusters. Made by the gate with UPDATE=1.\n\
             digest = {:?}\n\n[costs]\n",
            self.digest
        );
        for (name, cost) in &self.costs {
            let name = if name.contains('.') { format!("{name:?}") } else { name.clone() };
            let cost = cost.thousandths();
            _ = writeln!(text, "{name} = \"{}.{:03}\"", cost / 1_000, cost % 1_000);
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn costs_come_back_from_their_file() {
        let costs =
            ["messages-per-update", "p99.9"].map(|it| (it.into(), "8.042".parse().unwrap()));
        let measured = Measured { digest: "0a".into(), costs: costs.into() };
        assert_eq!(Measured::parse(&measured.to_toml()), Ok(Some(measured)));
        assert_eq!(Measured::parse(""), Ok(None));
        assert!(Measured::parse("digest = 1").is_err());
    }
}

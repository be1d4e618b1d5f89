//! Learns which segments of paths and keys are IDs, so that `/orders/abc` becomes `/orders/*`.
//!
//! If an ID is mistaken for a name, its call never recurs and no fault can target it. We therefore
//! compare all values seen after the same prefix. Names recur, within a run and across runs, while
//! IDs keep being replaced by new ones. Where there is too little variation to tell, a segment with
//! digits counts as an ID.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::collect::set_of;
use crate::protocol::Resource;
use crate::text::secrets::Secrets;
use crate::text::segment::is_word;

/// The number of segments that are kept.
const SEGMENTS: usize = 12;
/// This many short-lived values after one prefix are IDs.
const SHORT_LIVED_MIN: usize = 8;
/// This many values are IDs even if they recur.
const MANY: usize = 30;

/// For a server and a prefix, such as `app /orders/`, the next segments that are not IDs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Patterns(BTreeMap<String, BTreeSet<String>>);

pub struct Sample {
    pub seed: u64,
    pub server: String,
    pub resource: Resource,
}

/// Where one value occurs: the seed of each run, and its positions among that run's values.
type Uses = BTreeMap<u64, Vec<usize>>;

impl Patterns {
    /// The samples of each run must be in chronological order.
    pub fn learn(samples: &[Sample]) -> Self {
        let mut patterns = Self::default();
        for depth in 0..SEGMENTS {
            let mut values = BTreeMap::<_, Vec<_>>::new();
            for Sample { seed, server, resource } in samples {
                let Some(separator) = separator(resource) else { continue };
                let Some(value) = resource.name().split(separator).nth(depth) else { continue };
                let prefix = patterns.prefix(server, resource.name(), separator, depth);
                values.entry(prefix).or_default().push((*seed, value));
            }
            for (prefix, values) in values {
                let names = names_among(&values);
                if values.iter().any(|it| names.contains(it.1) != is_word(it.1)) {
                    patterns.0.insert(prefix, names);
                }
            }
        }
        patterns
    }

    /// Keeps the first segments, and replaces each ID with `*`.
    pub fn apply(&self, server: &str, resource: &Resource) -> Resource {
        let mut resource = resource.clone();
        if let Some((separator, name)) = separator(&resource).zip(resource.name_mut()) {
            *name = self.prefix(server, name, separator, SEGMENTS).split_off(server.len() + 1);
            name.pop();
        }
        resource
    }

    /// Like `apply`, but also redacts. The patterns know a redacted key by its label.
    pub fn apply_redacted(&self, server: &str, resource: &Resource, secrets: &Secrets) -> Resource {
        let hide = |mut resource: Resource| {
            resource.name_mut().into_iter().for_each(|it| secrets.hide_in_call_name(it));
            resource
        };
        let labeled = secrets.has_label_for(resource.name()).then(|| hide(resource.clone()));
        hide(self.apply(server, labeled.as_ref().unwrap_or(resource)))
    }

    fn prefix(&self, server: &str, name: &str, separator: char, segments: usize) -> String {
        let mut prefix = format!("{server} ");
        for segment in name.split(separator).take(segments) {
            let is_name = self.0.get(&prefix).map_or(is_word(segment), |it| it.contains(segment));
            prefix.push_str(if is_name { segment } else { "*" });
            prefix.push(separator);
        }
        prefix
    }
}

const fn separator(resource: &Resource) -> Option<char> {
    match resource {
        Resource::Path(_) => Some('/'),
        Resource::Key(_) => Some(':'),
        _ => None,
    }
}

/// Picks the names from the values after one prefix, each with the seed of its run.
fn names_among(values: &[(u64, &str)]) -> BTreeSet<String> {
    let (mut uses, mut totals) = (BTreeMap::<&str, Uses>::new(), BTreeMap::<u64, usize>::new());
    for (seed, value) in values {
        let total = totals.entry(*seed).or_default();
        uses.entry(value).or_default().entry(*seed).or_default().push(*total);
        *total += 1;
    }
    let is_short_lived =
        |uses: &Uses| uses.iter().all(|(seed, at)| (at[at.len() - 1] - at[0]) * 3 < totals[seed]);
    let exclusive = uses.values().filter(|it| it.len() == 1).flat_map(Uses::keys);
    let runs_with_new_values = set_of(exclusive).len();
    let differs_by_run = totals.len() > 1 && runs_with_new_values == totals.len();
    // A test suite visits many routes once each, but no later run adds new ones.
    let first_run = totals.keys().next().copied().unwrap_or(0);
    let may_grow = totals.len() == 1 || uses.values().any(|it| !it.contains_key(&first_run));
    let keeps_changing =
        may_grow && uses.values().filter(|it| is_short_lived(it)).count() >= SHORT_LIVED_MIN;
    let is_frequent = |own: &Uses| own.values().flatten().count() * uses.len() > 3 * values.len();
    let recurring = uses.iter().filter(|(_, own)| {
        let is_id = differs_by_run && own.len() == 1 || keeps_changing && is_short_lived(own);
        !is_id && (uses.len() < MANY || is_frequent(own))
    });
    let (words, others): (Vec<_>, Vec<_>) = recurring.partition(|it| is_word(it.0));
    // `oauth2` next to `s3` are names, but `user1` next to `user2` are IDs.
    let mut stems = BTreeMap::<String, Vec<&str>>::new();
    for (value, own) in others {
        let stem = value.replace(|it: char| it.is_ascii_digit(), "");
        if !is_short_lived(own)
            && value.len() <= stem.len() + 2
            && stem.contains(char::is_alphabetic)
        {
            stems.entry(stem).or_default().push(value);
        }
    }
    let distinct = stems.values().filter(|it| it.len() == 1 && stems.len() > 1).map(|it| it[0]);
    words.into_iter().map(|it| *it.0).chain(distinct).map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each run is a list of paths.
    fn check(runs: &[&str], path: &str, expected: &str) {
        let samples = (0..).zip(runs).flat_map(|(seed, run)| {
            run.split_whitespace().map(move |it| Sample {
                seed,
                server: "app".into(),
                resource: Resource::Path(it.into()),
            })
        });
        let patterns = Patterns::learn(&Vec::from_iter(samples));
        assert_eq!(patterns.apply("app", &Resource::Path(path.into())).name(), expected);
    }

    #[test]
    fn ids_are_recognized_by_how_they_vary() {
        let fresh = String::from_iter(('a'..'m').map(|it| format!("/carts/{it}/pay /carts/all ")));
        check(&[&fresh], "/carts/new/pay", "/carts/*/pay");
        check(&[&fresh], "/carts/all", "/carts/all");
        check(&[&fresh, &fresh], "/carts/b/pay", "/carts/b/pay");
        check(&["/u/ann /u/ann /u/me"], "/u/ann", "/u/ann");
        check(&["/u/ann /u/ann /u/me", "/u/bob /u/me"], "/u/eve", "/u/*");
        check(&["/pay /ship", "/pay /refund /ship"], "/refund", "/refund");
        check(&[&"/oauth2 /s3 ".repeat(5)], "/s3", "/s3");
        check(&[&"/user1 /user2 ".repeat(5)], "/user1", "/*");
        check(&[], "/api/v1/users/7/charge", "/api/v1/users/*/charge");
    }

    #[test]
    fn each_threshold_separates_names_from_ids() {
        let distinct = |count| {
            String::from_iter(('a'..='z').chain('A'..='Z').take(count).map(|it| format!("/{it} ")))
        };
        for (run, path, expected) in [
            // The number of short-lived values.
            (distinct(7), "/a", "/a"),
            (distinct(8), "/a", "/*"),
            // A value is short-lived if it spans less than a third of the run.
            (distinct(11).replace("/e", "/a /e"), "/a", "/a"),
            (distinct(12).replace("/e", "/a /e"), "/a", "/*"),
            // The number of recurring values.
            (distinct(29).repeat(2), "/a", "/a"),
            (distinct(30).repeat(2), "/a", "/*"),
            // Among that many, a name must be three times as frequent as the average.
            (distinct(30).repeat(2) + &"/a ".repeat(5), "/a", "/a"),
            (distinct(30).repeat(2) + &"/a ".repeat(4), "/a", "/*"),
            // The number of digits in a name.
            ("/s3 /base64 ".repeat(5), "/base64", "/base64"),
            ("/s3 /sha256 ".repeat(5), "/sha256", "/*"),
        ] {
            check(&[&run], path, expected);
        }
    }
}

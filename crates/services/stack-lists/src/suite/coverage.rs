//! Which routes some requests reach, and their [effects](crate::exchange::Exchange::effects) there.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct Route {
    /// Such as `POST /orders/*/pay`.
    pub name: String,
    pub machine: String,
}

#[derive(Clone, Default, Debug)]
pub struct Coverage(BTreeMap<Route, BTreeSet<String>>);

impl Coverage {
    pub fn add(&mut self, route: &Route, effects: impl IntoIterator<Item = String>) {
        self.0.entry(route.clone()).or_default().extend(effects);
    }

    pub fn extend(&mut self, other: &Self) {
        for (route, effects) in &other.0 {
            self.add(route, effects.iter().cloned());
        }
    }

    pub fn routes(&self) -> impl Iterator<Item = &Route> {
        self.0.keys()
    }

    /// Returns `None` if the route is not reached.
    pub fn effects(&self, route: &Route) -> Option<&BTreeSet<String>> {
        self.0.get(route)
    }

    pub fn changes_any(&self, names: &BTreeSet<String>) -> bool {
        self.0.values().any(|effects| !effects.is_disjoint(names))
    }

    pub fn covers(&self, route: &Route, effects: &BTreeSet<String>) -> bool {
        self.effects(route).is_some_and(|covered| covered.is_superset(effects))
    }
}

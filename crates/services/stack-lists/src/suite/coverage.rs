//! Which routes some requests reach, and which tables they change there.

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
    pub fn add(&mut self, route: &Route, tables: impl IntoIterator<Item = String>) {
        self.0.entry(route.clone()).or_default().extend(tables);
    }

    pub fn extend(&mut self, other: &Self) {
        for (route, tables) in &other.0 {
            self.add(route, tables.iter().cloned());
        }
    }

    pub fn routes(&self) -> impl Iterator<Item = &Route> {
        self.0.keys()
    }

    /// Returns `None` if the route is not reached.
    pub fn tables(&self, route: &Route) -> Option<&BTreeSet<String>> {
        self.0.get(route)
    }

    pub fn changes_any(&self, names: &BTreeSet<String>) -> bool {
        self.0.values().any(|tables| !tables.is_disjoint(names))
    }

    pub(super) fn covers(&self, route: &Route, tables: &BTreeSet<String>) -> bool {
        self.tables(route).is_some_and(|covered| covered.is_superset(tables))
    }
}

//! Finds the keys of a Compose file that the simulation does not follow.
//!
//! `table` has a row for every key of the specification. A key without a row counts as not
//! simulated, so a newer Compose cannot add one unnoticed.

mod table;
#[cfg(test)]
mod tests;
mod values;

use serde_json::Value;

use super::differences::Differences;
use table::{Row, SERVICE, TOP_LEVEL};

/// In a path, this stands for a name that the user chooses.
const ANY_NAME: &str = "*";
const EXTENSION_PREFIX: &str = "x-";
const UNKNOWN: &str = "this version of splitbrain does not know the key";
/// The top-level keys whose entries only matter if a service refers to them.
const DEFINITIONS: [&str; 5] = ["configs", "models", "networks", "secrets", "volumes"];

/// The rows of a table, by the path of each key.
struct Index(Vec<(Vec<String>, &'static Row)>);

/// Checks the output of Compose. `services` are those that take part in the test.
pub(super) fn check(document: &Value, services: &[&str], differences: &mut Differences) {
    let index = Index::of(SERVICE);
    for name in services {
        index.visit(&[], &document["services"][*name], &mut |path, reason| {
            differences.add(name, &path.join("."), reason);
        });
    }

    let is_used = |kind: &str, name: &str| {
        services.iter().any(|service| refers_to(&document["services"][*service][kind], name))
    };
    Index::of(TOP_LEVEL).visit(&[], document, &mut |path, reason| match path {
        [kind, name, rest @ ..] if DEFINITIONS.contains(kind) => {
            if is_used(kind, name) {
                differences.add(&format!("{kind}.{name}"), &rest.join("."), reason);
            }
        }
        _ => differences.add("", &path.join("."), reason),
    });
}

fn refers_to(references: &Value, name: &str) -> bool {
    match references {
        Value::Array(list) => list.iter().any(|reference| reference["source"] == name),
        map => map.get(name).is_some(),
    }
}

impl Index {
    fn of(table: &'static [Row]) -> Self {
        let mut entries = Vec::new();
        for row in table {
            for key in row.keys.split_whitespace().flat_map(expand) {
                entries.push((key.split('.').map(String::from).collect(), row));
            }
        }
        Self(entries)
    }

    /// Calls `report` with the path of each key that is not simulated, and the reason.
    fn visit(&self, path: &[&str], value: &Value, report: &mut dyn FnMut(&[&str], &str)) {
        let (row, has_keys_inside) = (self.row(path), self.has_keys_inside(path));
        match row {
            Some(row) if !row.support.accepts(value) => return report(path, row.note),
            None if !has_keys_inside && !values::is_empty(value) => return report(path, UNKNOWN),
            _ if !has_keys_inside => return,
            _ => {}
        }

        // The items of a list all have the path of the list.
        let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        for (key, inner) in items.iter().filter_map(Value::as_object).flatten() {
            if !key.starts_with(EXTENSION_PREFIX) {
                self.visit(&[path, &[key.as_str()]].concat(), inner, report);
            }
        }
    }

    /// A row with the key's own name takes precedence over one for any name.
    fn row(&self, path: &[&str]) -> Option<&'static Row> {
        let rows = self.0.iter().filter(|(key, _)| key.len() == path.len() && matches(key, path));
        let wildcards = |key: &[String]| key.iter().filter(|part| *part == ANY_NAME).count();
        rows.min_by_key(|(key, _)| wildcards(key)).map(|(_, row)| *row)
    }

    fn has_keys_inside(&self, path: &[&str]) -> bool {
        self.0.iter().any(|(key, _)| key.len() > path.len() && matches(key, path))
    }
}

/// Whether two paths agree as far as the shorter one goes.
fn matches(key: &[String], path: &[&str]) -> bool {
    key.iter().zip(path).all(|(expected, part)| expected == ANY_NAME || expected == part)
}

/// Turns `a.{b,c}` into `a.b` and `a.c`.
fn expand(keys: &str) -> Vec<String> {
    let parts = keys.split_once('{').and_then(|(start, rest)| Some((start, rest.split_once('}')?)));
    let Some((start, (choices, end))) = parts else { return vec![keys.into()] };

    choices.split(',').flat_map(|choice| expand(&format!("{start}{choice}{end}"))).collect()
}

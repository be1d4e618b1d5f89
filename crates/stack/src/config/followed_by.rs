//! Reads the `followed-by` and `with` keys of a check.

use std::collections::BTreeMap;

use super::fields::{Entry, Fields, Parsed};
use super::model::{Role, System};
use crate::side_effect::{Expectation, PLACEHOLDER};

const ONE_PLACEHOLDER: &str =
    "`with` needs exactly one {} for the row's value, as in with = { to = \"{}\" }";

pub(super) fn read(system: &System, entry: Entry<'_>, check: &Fields<'_>) -> Parsed<Expectation> {
    let parts = entry.text()?.split_once(": ").filter(|it| !it.1.trim().is_empty());
    let (name, call) = parts.ok_or_else(|| {
        entry.error("name a server and a call, such as \"mail: SEND\" or \"queue: LPUSH jobs\"")
    })?;
    let servers = system.programs.iter_enumerated().filter(|it| it.1.role == Role::Machine);
    let Some((server, _)) = servers.clone().find(|it| it.1.name == name) else {
        return Err(entry.unknown("machine or stub", name, servers.map(|it| &*it.1.name)));
    };
    let mut labels = BTreeMap::new();
    add_patterns(check.table("with")?, "", &mut labels)?;
    let patterns = Vec::from_iter(labels.extract_if(.., |_, it| it.contains(PLACEHOLDER)));
    if let [(field, pattern)] = &patterns[..]
        && let [prefix, suffix] = Vec::from_iter(pattern.split(PLACEHOLDER))[..]
    {
        let [call, field, prefix, suffix] = [call.trim(), field, prefix, suffix].map(String::from);
        return Ok(Expectation { server, call, field, prefix, suffix, labels });
    }
    Err(check.get("with").unwrap_or(entry).error(ONE_PLACEHOLDER))
}

/// TOML reads an unquoted `order.id` as a nested table.
fn add_patterns(table: Fields<'_>, path: &str, all: &mut BTreeMap<String, String>) -> Parsed<()> {
    for entry in table.0 {
        let name = format!("{path}{}", entry.key);
        match entry.table() {
            Ok(nested) => add_patterns(nested, &format!("{name}."), all)?,
            Err(_) => _ = all.insert(name, entry.word()?),
        }
    }
    Ok(())
}

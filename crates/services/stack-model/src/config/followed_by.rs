//! Reads the `followed-by` and `with` keys of a check.

use std::collections::BTreeMap;

use super::builtin::Builtin;
use super::fields::{Entry, Fields, Parsed};
use super::model::{Role, System};
use crate::messages::http::Route;
use crate::messages::mail::{Mail, SEND};
use crate::protocol::SMTP;
use crate::recipe::side_effect::{Expectation, PLACEHOLDER};

const ONE_PLACEHOLDER: &str =
    "`with` needs exactly one {} for the row's value, as in with = { to = \"{}\" }";

pub(super) fn read(system: &System, entry: Entry<'_>, check: &Fields<'_>) -> Parsed<Expectation> {
    let parts = entry.text()?.split_once(": ").filter(|it| !it.1.trim().is_empty());
    let (name, call) = parts.ok_or_else(|| {
        entry.error("name a server and a call, such as \"mail: SEND\" or \"queue: LPUSH jobs\"")
    })?;
    let servers = system.programs.iter_enumerated().filter(|it| it.1.role == Role::Machine);
    let Some((server, program)) = servers.clone().find(|it| it.1.name == name) else {
        return Err(entry.unknown("machine or stub", name, servers.map(|it| &*it.1.name)));
    };
    if program.protocol.is_some_and(|it| it.name == SMTP.name) {
        validate_mail(entry, call.trim(), &check.table("with")?)?;
    } else if let Some(Builtin::Stub(stub)) = &program.builtin
        && let Ok(route) = Route::parse(call.trim())
        && !stub.responses.iter().any(|it| it.route.overlaps(&route))
    {
        let routes = Vec::from_iter(stub.responses.iter().map(|it| it.route.to_string()));
        return Err(entry.unknown("route", call, routes.iter().map(String::as_str)));
    }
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

fn validate_mail(entry: Entry<'_>, call: &str, with: &Fields<'_>) -> Parsed<()> {
    if ![SEND, "*"].contains(&call) {
        return Err(entry.unknown("mail call", call, [SEND]));
    }
    let known = [&Mail::FIELDS[..], &["body"]].concat();
    for field in &with.0 {
        // A JSON body has fields of its own.
        if !known.contains(&field.key) && field.key != "*" && !field.key.starts_with("body.") {
            return Err(field.unknown("mail field", field.key, known));
        }
    }
    Ok(())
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

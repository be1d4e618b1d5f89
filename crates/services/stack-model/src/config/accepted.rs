//! Parses the `[accepted]` table, which lists known findings, and looks findings up in it.

use std::collections::BTreeSet;

use splitbrain_term::nearest;

use super::fields::{Entry, Parsed};
use super::model::{Accepted, System};
use crate::messages::http::names_call;
use crate::recipe::fault::FindingKind;

/// What a race has damaged: tables, keys, calls, and columns such as `products.stock`.
#[derive(Clone, Copy)]
pub struct Damage<'a> {
    pub data: &'a BTreeSet<String>,
    /// Whether an entry that lists more data covers it too. A double click damages more or less,
    /// depending on its timing. Two users who damage a part of the same data are another bug.
    pub may_be_partial: bool,
}

impl Damage<'_> {
    fn is_covered_by(self, listed: &[String]) -> bool {
        let covers = |entry: &str, name: &str| {
            name.strip_prefix(entry).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };

        let is_listed = |name: &String| listed.iter().any(|entry| covers(entry, name));
        let is_damaged = |entry: &String| self.data.iter().any(|name| covers(entry, name));
        self.data.iter().all(is_listed) && (self.may_be_partial || listed.iter().all(is_damaged))
    }
}

impl System {
    /// The entry that accepts a finding at this call, machine or request.
    pub fn acceptance(
        &self,
        kind: &FindingKind,
        location: Option<&str>,
        damage: Option<Damage<'_>>,
    ) -> Option<&Accepted> {
        self.accepted.iter().find(|entry| {
            let is_same_check = entry.kind.check.is_none() || entry.kind.check == kind.check;
            let is_here = |at: &String| location.is_some_and(|location| names_call(at, location));
            let is_same_place = entry.at.is_empty() || entry.at.iter().any(is_here);
            let is_same_data =
                entry.data.is_empty() || damage.is_some_and(|it| it.is_covered_by(&entry.data));

            entry.kind.id == kind.id && is_same_check && is_same_place && is_same_data
        })
    }
}

pub(super) fn read(system: &System, entry: Entry<'_>) -> Parsed<Accepted> {
    let keys = ["finding", "check", "at", "data", "reason"];
    let fields = entry.table()?.only("an accepted finding", &keys)?;
    let required = |key: &str, example: &str| {
        let why = format!("{} needs a {key}, such as {key} = {example:?}", entry.key);
        fields.read(key, Entry::text)?.ok_or_else(|| entry.error(why))
    };
    required("finding", "ONCE-DUPLICATE")?;
    let reason = required("reason", "fixed in the next release")?.into();

    let id = fields.read("finding", finding_id)?.unwrap_or_default().into();
    let check = fields.read("check", |field| {
        let (name, names) = (field.text()?, system.checks.iter().map(|it| &*it.name));
        let known = names.clone().find(|it| *it == name);
        known.map(String::from).ok_or_else(|| field.unknown("check", name, names))
    })?;
    let at = fields.read("at", |field| locations(system, field))?.unwrap_or_default();
    let data = fields.read("data", Entry::texts)?.unwrap_or_default();
    Ok(Accepted { name: entry.key.into(), kind: FindingKind { id, check }, at, data, reason })
}

/// The ID as findings spell it. Some have lowercase letters, such as `G2-item`.
fn finding_id(field: Entry<'_>) -> Parsed<&'static str> {
    let typed = field.text()?.trim();
    let known = splitbrain_histories::ids().find(|id| id.eq_ignore_ascii_case(typed));
    known.ok_or_else(|| {
        let hint = match nearest(typed, splitbrain_histories::ids()) {
            Some(near) => format!("did you mean {near}?"),
            None => "'splitbrain explain' lists all IDs".into(),
        };
        field.error(format!("unknown finding {typed:?}; {hint}"))
    })
}

/// Only a run shows which calls exist, but the programs at their ends are known already.
fn locations(system: &System, field: Entry<'_>) -> Parsed<Vec<String>> {
    let mut locations = field.texts()?;
    for location in &mut locations {
        *location = location.replacen(" -> ", " → ", 1);

        let link = location.split_once(": ").and_then(|(link, _)| link.split_once(" → "));
        let mut names = link.into_iter().flat_map(<[&str; 2]>::from);
        if let Some(name) = names.find(|name| system.target(name).is_none()) {
            let programs = system.programs.iter().map(|program| program.name.as_str());
            return Err(field.unknown("program", name, programs));
        }
    }
    Ok(migrate(locations))
}

/// Before SMTP was decoded, all of its calls were named `bytes`, and entries still say so.
fn migrate(mut locations: Vec<String>) -> Vec<String> {
    const SMTP_CALLS: [&str; 11] = [
        "AUTH", "DATA", "EHLO", "HELO", "MAIL", "NOOP", "QUIT", "RCPT", "RSET", "SEND", "STARTTLS",
    ];

    let links = locations.iter().filter_map(|location| location.strip_suffix(": bytes"));
    let calls = links.flat_map(|link| SMTP_CALLS.map(|call| format!("{link}: {call}")));
    let calls = Vec::from_iter(calls);

    locations.extend(calls);
    locations
}

#[cfg(test)]
mod tests {
    use crate::config::parse;

    fn accept(keys: &str) -> Result<String, String> {
        let text =
            format!("machines.app = 'x'\nclients.c = 'x'\naccepted.a = {{ reason = 'r', {keys} }}");
        parse(&text).map(|system| system.accepted[0].kind.id.clone())
    }

    #[test]
    fn an_id_must_exist_and_keeps_its_own_spelling() {
        assert_eq!(accept("finding = 'race-data'").unwrap(), "RACE-DATA");
        assert_eq!(accept("finding = 'G2-item'").unwrap(), "G2-item");
        assert!(accept("finding = 'ONCE-LOTS'").unwrap_err().contains("did you mean ONCE-LOST?"));
        assert!(accept("finding = 'xyz'").unwrap_err().contains("splitbrain explain"));
    }

    #[test]
    fn an_entry_with_data_accepts_no_damage_to_other_data() {
        let text = "machines.app = 'x'\nclients.c = 'x'\naccepted.a = { reason = 'r', \
                    finding = 'RACE-DATA', at = 'POST /buy', data = ['payments', 'teas.stock'] }";
        let system = parse(text).unwrap();
        let find = |damage| system.acceptance(&system.accepted[0].kind, Some("POST /buy"), damage);
        assert!(find(None).is_none());

        let accepts = |names: &str, may_be_partial| {
            let data = &names.split(' ').map(String::from).collect();
            let damage = Some(super::Damage { data, may_be_partial });
            system.acceptance(&system.accepted[0].kind, Some("POST /buy"), damage).is_some()
        };
        assert!(accepts("payments.amount", true) && accepts("payments teas.stock", false));
        assert!(!accepts("payments teas.views", true) && !accepts("payments_due", true));
        assert!(!accepts("teas.stock", false));
    }

    #[test]
    fn an_entry_for_raw_bytes_also_covers_mail() {
        let locations = super::migrate(vec!["app → mail: bytes".into(), "app".into()]);
        assert!(locations.contains(&"app → mail: SEND".into()), "{locations:?}");
        assert_eq!(locations[..2], ["app → mail: bytes", "app"]);
    }

    #[test]
    fn a_call_must_be_between_programs_of_the_file() {
        assert!(accept("finding = 'ONCE-LOST', at = 'c -> app: POST /pay'").is_ok());
        let error = accept("finding = 'ONCE-LOST', at = 'c -> apq: POST /pay'").unwrap_err();
        assert!(error.contains("did you mean app?"), "{error}");
    }
}

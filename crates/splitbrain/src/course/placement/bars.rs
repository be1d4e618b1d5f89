//! A placement as a picture: a bar for the keys of each member, before and after the change.

use splitbrain_term::text::{count, plural, shown, width};

use super::change::Change;
use super::rules::Owners;

/// The width of a member's name.
const NAME: usize = 11;

pub(super) fn lines(change: &Change, owners: Option<&Owners>, columns: usize) -> Vec<String> {
    let keys = match change.keys() {
        [key] => format!("the key {key:?}"),
        keys => plural(keys.len() as u64, "key"),
    };
    let Some(owners) = owners else {
        let (before, after) = (change.before.join(" "), change.after.join(" "));
        return vec![keys, format!("members before: {before}"), format!("members after:  {after}")];
    };
    let half = (columns.saturating_sub(NAME) / 2).max(10);
    let counts = owners.counts();
    let top = counts.iter().flatten().copied().max().unwrap_or(0).max(1);
    let cell = |keys: u64, name: &String, members: &[String]| {
        let bar =
            "█".repeat(usize::try_from((keys * (half as u64 - 9)).div_ceil(top)).unwrap_or(0));
        match change.keys() {
            _ if keys == 0 && !members.contains(name) => "no member".into(),
            _ if keys == 0 => "·".into(),
            [key] => shown(&format!("█ {key:?}"), half - 1),
            _ => format!("{bar} {}", count(keys)),
        }
    };
    let row = |name: &str, before: &str, after: &str| {
        let gap = " ".repeat(half.saturating_sub(width(before)).max(1));
        format!("{:NAME$}{before}{gap}{after}", shown(name, NAME - 1))
    };
    let mut lines = vec![match change.keys().len() {
        _ if change.before.len() == change.after.len() => row("", "one client", "another client"),
        1 => row("", "before", &format!("after {}", change.told())),
        _ => row("", &format!("{keys} before"), &format!("after {}", change.told())),
    }];
    for (name, [before, after]) in owners.names.0.iter().zip(counts) {
        lines.push(row(
            name,
            &cell(before, name, &change.before),
            &cell(after, name, &change.after),
        ));
    }
    if change.before.len() == change.after.len() {
        lines.push(row("its list", &change.before.join(" "), &change.after.join(" ")));
    }
    lines
}

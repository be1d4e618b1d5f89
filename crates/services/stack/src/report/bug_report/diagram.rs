//! The timeline as a Mermaid sequence diagram, which GitHub and GitLab render.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_run::record::{EntryKind, Record};

use crate::report::rows::{Row, RowKind};

const LABEL_COLUMNS: usize = 60;

pub(super) fn mermaid(system: &System, record: &Record, rows: &[Row]) -> String {
    let (mut hosts, mut body) = (BTreeSet::new(), String::new());
    // Names could be Mermaid keywords, so they only appear as labels.
    let mut id = |host: HostId| {
        hosts.insert((
            system.role(host) != Role::Client,
            system.program(host).preset.is_some(),
            host,
        ));
        format!("p{}", host.0)
    };
    for row in rows {
        let (entry, label) =
            (&record.entries[row.entry], escape(&row.labelled_words(LABEL_COLUMNS)));
        _ = match (&entry.kind, row.kind) {
            (_, RowKind::Election(host)) => writeln!(body, "  Note over {}: {label}", id(host)),
            (EntryKind::Completed(_), RowKind::Call) => {
                let member = row.call.map_or(entry.host, |it| record.calls[it].to);
                writeln!(body, "  {}->>{}: {label}", id(entry.host), id(member))
            }
            (EntryKind::RequestSent(call) | EntryKind::RequestReceived(call), _) => {
                let call = &record.calls[*call];
                writeln!(body, "  {}->>{}: {label}", id(call.from), id(call.to))
            }
            (EntryKind::ResponseSent(call), _) => {
                let call = &record.calls[*call];
                let arrow = if call.is_delivered { "-->>" } else { "--x" };
                writeln!(body, "  {}{arrow}{}: {label}", id(call.to), id(call.from))
            }
            (_, RowKind::Fault) => writeln!(body, "  Note over {}: ✗ {label}", id(entry.host)),
            _ => writeln!(body, "  Note over {}: {label}", id(entry.host)),
        };
    }
    let mut text = String::from("sequenceDiagram\n");
    for (.., host) in hosts {
        _ = writeln!(text, "  participant p{} as {}", host.0, escape(system.name(host)));
    }
    text + &body
}

/// Replaces everything that could be syntax in Mermaid, HTML or KaTeX with an entity code.
fn escape(text: &str) -> String {
    let escape_one = |it: char| match it.is_alphanumeric() || " '(),-./=?_…⇒".contains(it) {
        true => it.to_string(),
        false => format!("#{};", u32::from(it)),
    };
    text.chars().map(escape_one).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn labels_contain_no_syntax() {
        assert_eq!(super::escape("a;\n<b>%%$$"), "a#59;#10;#60;b#62;#37;#37;#36;#36;");
    }
}

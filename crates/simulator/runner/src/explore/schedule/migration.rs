//! Migrates the names in a saved schedule.
//!
//! A step quotes a message or a timer, and four nodes have renamed some of theirs. Version 1 may
//! have either kind of name. None of the old ones is in use again, so the new ones pass unchanged.

use super::Schedule;

/// For each node, the old and new names of its messages, timers and fields.
const RENAMED: [(&str, &[(&str, &str)]); 4] = [
    (
        "raft-snapshots",
        &[
            ("Ask", "ClientRequest"),
            ("Answer", "ClientResponse"),
            ("Elect", "RequestVote"),
            ("Append", "AppendEntries"),
            ("Have", "AppendOk"),
            ("Lack", "AppendRejected"),
            ("Install", "InstallSnapshot"),
            ("Silence", "Election"),
            ("Mark", "LogPosition"),
            ("place:", "index:"),
            ("after:", "prev:"),
        ],
    ),
    ("resharding", &[("Ask", "ClientRequest"), ("Answer", "ClientResponse")]),
    (
        "swim-piggyback",
        &[
            ("Probe", "PingReq"),
            ("Patience", "ProbeTimeout"),
            ("asker:", "origin:"),
            ("news:", "updates:"),
        ],
    ),
    ("view-change", &[("Silence", "ViewTimeout")]),
];

pub(super) fn migrate(schedule: &mut Schedule) {
    if schedule.version > 1 {
        return;
    }

    if let Some(around) = &mut schedule.around {
        splitbrain_sim::migrate_node_name(&mut around.program, &around.workload);
    }

    let node = schedule.program.split('/').next();
    if let Some((_, names)) = RENAMED.iter().find(|(renamed, _)| node == Some(renamed)) {
        for step in &mut schedule.steps {
            *step = renamed(step, names);
        }
    }
}

/// Replaces whole words. The name of a field only counts with its colon.
fn renamed(step: &str, names: &[(&str, &str)]) -> String {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let rename = |piece: &str| {
        let word = piece.trim_end_matches(is_separator);
        match names.iter().find(|(old, _)| [word, piece].contains(old)) {
            Some((old, new)) => piece.replacen(old, new, 1),
            None => piece.into(),
        }
    };

    step.split_inclusive(is_separator).map(rename).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_names_are_replaced_and_only_once() {
        let old = "deliver n1 to n2: Append { after: Mark { term: 0 } } [crash after effect 1]";
        let new = "deliver n1 to n2: AppendEntries { prev: LogPosition { term: 0 } } \
                   [crash after effect 1]";

        assert_eq!(renamed(old, RENAMED[0].1), new);
        assert_eq!(renamed(new, RENAMED[0].1), new);
        assert_eq!(renamed("Own(Ask { id })", RENAMED[1].1), "Own(ClientRequest { id })");
    }
}

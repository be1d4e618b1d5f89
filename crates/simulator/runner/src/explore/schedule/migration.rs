//! Migrates the names in a saved schedule.
//!
//! A step quotes a message or a timer, and four nodes have renamed some of theirs. None of the old
//! names is in use again, so the steps of a current schedule pass through unchanged.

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

/// Each of these names stands between spaces in the `Debug` output of its message.
fn renamed(step: &str, names: &[(&str, &str)]) -> String {
    let words = step.split(' ').map(|word| {
        let renamed = names.iter().find(|(old, _)| *old == word);
        renamed.map_or(word, |(_, new)| new)
    });

    Vec::from_iter(words).join(" ")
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
    }
}

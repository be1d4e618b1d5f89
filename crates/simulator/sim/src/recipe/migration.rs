//! Migrates the name of a built-in node in a saved file.
//!
//! Three nodes were rewritten for other workloads, and their originals got new names. A file names
//! both the node and its workload, so it is always clear which one it means.

/// A node whose name now belongs to a node with another workload.
struct Renamed {
    old: &'static str,
    workload: &'static str,
    new: &'static str,
    /// The planted bugs that it had under its old name. Anything else after a slash is part of the
    /// path of a user's program.
    bugs: &'static str,
}

const RENAMED: [Renamed; 3] = [
    Renamed {
        old: "swim",
        workload: "broadcast",
        new: "swim-broadcast",
        bugs: "ack-before-sync death-is-not-denied deaths-are-not-told does-not-object \
               equal-is-newer large-step-is-not-believed last-word-wins \
               nobody-speaks-to-the-dead objects-in-the-same-incarnation old-suspicion-kills \
               suspects-before-indirect-probe takes-its-old-self-from-a-peer \
               tells-all-but-the-accused worst-news-win",
    },
    Renamed {
        old: "or-set",
        workload: "g-set",
        new: "or-set-g-set",
        bugs: "ack-before-sync dots-again edits-in-memory keeps-the-greatest-dot \
               part-of-the-set-stands-for-all remove-wins replaces seen-too-early \
               takes-out-by-name",
    },
    Renamed {
        old: "dynamo",
        workload: "g-set",
        new: "dynamo-g-set",
        bugs: "dots-again-after-handoff every-replica-counts-a-write forgets-its-count \
               hands-over-once last-message-wins last-writer-wins no-handoff-after-a-restart \
               no-sync nothing-handed-over one-sibling reads-one-sibling",
    },
];

/// Replaces the name of a node that implemented `workload` with the name that it has today.
pub fn migrate_node_name(name: &mut String, workload: &str) {
    let (node, bug) = match name.split_once('/') {
        Some((node, bug)) => (node, Some(bug)),
        None => (name.as_str(), None),
    };
    let Some(renamed) = RENAMED.iter().find(|it| it.old == node && it.workload == workload) else {
        return;
    };

    if bug.is_none_or(|bug| renamed.bugs.split(' ').any(|known| known == bug)) {
        name.replace_range(..renamed.old.len(), renamed.new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_former_node_with_its_workload_is_renamed() {
        for (stored, workload, expected) in [
            ("swim", "broadcast", "swim-broadcast"),
            ("or-set/remove-wins", "g-set", "or-set-g-set/remove-wins"),
            ("dynamo/no-sync", "g-set", "dynamo-g-set/no-sync"),
            ("swim", "membership", "swim"),
            ("swim-broadcast", "broadcast", "swim-broadcast"),
            ("swim/main", "broadcast", "swim/main"),
        ] {
            let mut name = stored.to_owned();
            migrate_node_name(&mut name, workload);
            assert_eq!(name, expected);
        }
    }
}

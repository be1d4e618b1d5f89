//! The index of findings and a page for each family, from the texts of `splitbrain explain`.

use std::collections::BTreeMap;
use std::io;

use crate::project::{Project, invalid};

pub(crate) const INDEX: &str = "findings.md";
pub(crate) const SOURCE: &str = "crates/checking/checkers/src/explain/";

const INTRODUCTION: &str = "\
# Findings

Every finding has a stable ID. Run `splitbrain explain ID` to see what it means, what causes it, \
where it has happened in production and how to fix it. You can also follow the links below.

| id | meaning |
|---|---|
";

/// Groups of findings: the page, its title, and the beginnings of the ids. All other findings are
/// about transactions.
const FAMILIES: [(&str, &str, &[&str]); 9] = [
    (
        "findings-objects.md",
        "Findings: registers, queues and locks",
        &["LIN-", "SEQ-", "PRAM-", "LOCK-"],
    ),
    ("findings-sessions.md", "Findings: sessions and causality", &["SESSION-", "CAUSAL-", "CHAT-"]),
    (
        "findings-replicas.md",
        "Findings: sets, counters, ids, ledgers and hash tables",
        &[
            "CONTRACT-",
            "DHT-",
            "LEDGER-",
            "SPV-",
            "QUEUE-",
            "SET-",
            "COUNTER-",
            "EVENTUAL-",
            "ID-",
            "ECHO-",
        ],
    ),
    ("findings-logs.md", "Findings: logs", &["KAFKA-"]),
    (
        "findings-nodes.md",
        "Findings: nodes, protocols and progress",
        &[
            "NODE-",
            "RAFT-",
            "PROTO-",
            "MACHINE-",
            "CHECK-",
            "ONCE-",
            "DEPLOY-",
            "RACE-",
            "SERVER-",
            "LIVE-",
            "AVAILABILITY-",
            "ALWAYS-",
            "INVARIANT-",
            "CACHE-",
            "SERVICE-",
        ],
    ),
    (
        "findings-functions.md",
        "Findings: alerts, placement and storage",
        &["TASK-", "BUDGET-", "ALERT-", "OWNER-", "WAL-"],
    ),
    (
        "findings-network.md",
        "Findings: frames, packets and streams",
        &["FRAME-", "PACKET-", "STREAM-"],
    ),
    (
        "findings-members.md",
        "Findings: members, carts and decisions",
        &["MEMBER-", "CART-", "DECISION-"],
    ),
    (
        "findings-systems.md",
        "Findings: supervisors, watches, controllers and jobs",
        &["SUPERVISOR-", "WATCH-", "LEASE-", "CONTROLLER-", "JOB-", "TRAINING-"],
    ),
];
const TRANSACTIONS: (&str, &str) = ("findings-transactions.md", "Findings: transactions");

/// The text that `splitbrain explain` prints for a finding.
struct Finding {
    id: String,
    meaning: String,
    text: String,
}

/// Returns the index and the families' pages, by file name.
pub(crate) fn pages(project: &Project) -> io::Result<BTreeMap<&'static str, String>> {
    let mut index = String::from(INTRODUCTION);
    let mut pages: BTreeMap<_, _> =
        titles().map(|(page, title)| (page, format!("# {title}\n"))).collect();
    for file in project.files(SOURCE, ".md").filter(|file| !file.contains("/shared/")) {
        let Some(Finding { id, meaning, text }) = parse(&project.text(file)?) else {
            return Err(invalid(file, "the first line must be `# ID: meaning`"));
        };
        index += &format!("| [`{id}`]({}) | {meaning} |\n", section(&id));
        let (page, _) = family(&id);
        *pages.entry(page).or_default() += &format!("\n## {id}\n\n**{meaning}.** {text}");
    }
    let (transactions, _) = TRANSACTIONS;
    for (suffix, meaning) in
        [("process", "in the order of one client"), ("realtime", "in the order of real time")]
    {
        let text = project.text(&format!("{SOURCE}shared/{suffix}.md"))?;
        let (text, _) = text.split_once("\n## What it is without").unwrap_or((&text, ""));
        *pages.entry(transactions).or_default() += &format!(
            "\n## Ids that end in {suffix}\n\n**A cycle {meaning}.** {}",
            deeper(text.trim_end())
        );
    }
    pages.insert(INDEX, index);
    Ok(pages)
}

/// The file name and title of each family's page.
pub(crate) fn titles() -> impl Iterator<Item = (&'static str, &'static str)> {
    FAMILIES.into_iter().map(|(page, title, _)| (page, title)).chain([TRANSACTIONS])
}

/// The link to a finding's section. An ID such as `G0-realtime` is explained with `G0`.
pub(crate) fn section(id: &str) -> String {
    let base = id.trim_end_matches("-process").trim_end_matches("-realtime");
    let (page, _) = family(base);
    format!("{page}#{}", base.to_lowercase())
}

fn parse(explanation: &str) -> Option<Finding> {
    let (title, text) = explanation.split_once('\n')?;
    let (id, meaning) = title.strip_prefix("# ")?.split_once(": ")?;
    let mut letters = meaning.chars();
    let meaning = letters.next()?.to_uppercase().chain(letters).collect();
    Some(Finding { id: id.to_owned(), meaning, text: deeper(text.trim()) })
}

/// The text with its headings one level down.
fn deeper(text: &str) -> String {
    let mut listing = false;
    let mut out = String::new();
    for line in text.lines() {
        listing ^= line.starts_with("```");
        let heading = line.starts_with('#') && !listing;
        out += &format!("{}{line}\n", if heading { "#" } else { "" });
    }
    out
}

fn family(id: &str) -> (&'static str, &'static str) {
    let fits = |begins: &[&str]| begins.iter().any(|begin| id.starts_with(begin));
    let family = FAMILIES.iter().find(|(_, _, begins)| fits(begins));
    family.map_or(TRANSACTIONS, |(page, title, _)| (page, title))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_becomes_a_section() {
        let page =
            "# LIN-NO-ORDER: a read of it\n\nText.\n\n## How\n\n```text\n# not a heading\n```\n";
        let found = parse(page).unwrap();
        assert_eq!((found.id.as_str(), found.meaning.as_str()), ("LIN-NO-ORDER", "A read of it"));
        assert_eq!(found.text, "Text.\n\n### How\n\n```text\n# not a heading\n```\n");
        assert_eq!(section("LIN-NO-ORDER"), "findings-objects.md#lin-no-order");
        assert_eq!(section("G1a-realtime"), "findings-transactions.md#g1a");
        assert!(parse("LIN-NO-ORDER").is_none());
    }
}

//! Checks that the sections that a loss links to are about the controls that would fix it.

use serde_json::Value;

const HEADROOM: &[&str] = &["headroom", "70%", "spare"];

/// A section that teaches a control uses one of these phrases.
const PHRASES: &[(&str, &[&str])] = &[
    ("cores", HEADROOM),
    ("servers", HEADROOM),
    ("database-cores", HEADROOM),
    ("workers", HEADROOM),
    ("caches", &["headroom", "cache"]),
    ("state", &["stateless"]),
    ("database", &["its own machine"]),
    ("uplink", &["faster uplink"]),
    ("cdn", &["CDN", "bandwidth"]),
    ("admit", &["waiting room"]),
    ("checkout", &["FOR UPDATE"]),
    ("replicas", &["promote"]),
    ("replication", &["synchronous replication"]),
    ("connections", &["pooler"]),
    ("reads", &["replica"]),
    ("shards", &["shard"]),
    ("shard-key", &["shard"]),
    ("invalidation", &["delete"]),
    ("refresh", &["lease"]),
    ("feeds", &["fan-out"]),
    ("delivery", &["WebSocket"]),
    ("region", &["user's region"]),
    ("shedding", &["load shedding", "shed load"]),
    ("retries", &["retry budget"]),
    ("keys", &["idempotency key"]),
    ("cells", &["cells"]),
];

pub(crate) fn linked(report: &Value) -> Vec<&str> {
    lessons(report).iter().map(|lesson| lesson["section"].as_str().unwrap()).collect()
}

/// Whether one of the sections that this lost run links to teaches the control.
pub(crate) fn teach(report: &Value, control: &str) -> bool {
    let (_, phrases) = PHRASES.iter().find(|(id, _)| *id == control).unwrap();
    let mut texts = lessons(report).iter().map(|lesson| text(lesson).to_lowercase());
    texts.any(|text| phrases.iter().any(|phrase| text.contains(&phrase.to_lowercase())))
}

fn lessons(report: &Value) -> &[Value] {
    report["failure"]["lessons"].as_array().unwrap()
}

/// The Markdown from a lesson's heading to the next one.
fn text(lesson: &Value) -> String {
    let [page, section] = ["page", "section"].map(|key| lesson[key].as_str().unwrap());
    let path = format!("{}/../../../guide/src/{page}.md", env!("CARGO_MANIFEST_DIR"));
    let markdown = std::fs::read_to_string(path).unwrap();

    let found = markdown.split("\n##").find(|part| anchor(part) == section);
    found.unwrap_or_else(|| panic!("{page}.md has no section {section}")).to_owned()
}

fn anchor(section: &str) -> String {
    let heading = section.lines().next().unwrap_or_default().to_lowercase();
    let words = heading.replace(|c: char| !c.is_alphanumeric() && !" -".contains(c), "");
    words.trim().replace(' ', "-")
}

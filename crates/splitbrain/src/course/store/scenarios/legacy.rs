//! Translates messages for stores that use the first edition of the interface.
//!
//! Without this, such a store would look like a different design, and skip most scenarios.

use serde_json::Value;

/// The current and first-edition names of each renamed variant and field.
const RENAMED: [(&str, &str); 7] = [
    ("AppendEntries", "Append"),
    ("InstallSnapshot", "Install"),
    ("Reply", "Answer"),
    ("TimeoutNow", "TakeOver"),
    ("is_pre_vote", "is_trial"),
    ("match_index", "matched"),
    ("next_index", "next"),
];

pub(super) fn to_first_edition(message: Value) -> Value {
    rename(message, &RENAMED)
}

pub(super) fn to_current_edition(message: Value) -> Value {
    rename(message, &RENAMED.map(|(current, first)| (first, current)))
}

fn rename(value: Value, names: &[(&str, &str)]) -> Value {
    let renamed = |name: String| {
        names.iter().find(|(from, _)| *from == name).map_or(name, |(_, to)| (*to).into())
    };
    let field = |(name, value): (String, Value)| match value {
        // Scripts send a node's snapshot back to it, so the contents must not change.
        _ if name == "snapshot" => (name, value),
        // A variant without fields is serialized as a string.
        Value::String(variant) if name == "body" => (name, renamed(variant).into()),
        _ => (renamed(name), rename(value, names)),
    };
    match value {
        Value::Object(fields) => fields.into_iter().map(field).collect(),
        Value::Array(items) => items.into_iter().map(|item| rename(item, names)).collect(),
        other => other,
    }
}

//! What the observers add to a record. None of it is part of the digest.

use std::fmt;
use std::path::PathBuf;

use serde::Serialize;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::text::secrets::{HIDDEN, Secrets};

/// A line of code. The field names are part of the JSON output.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
pub struct Frame {
    /// Relative to the directory of `system.toml`, or starting with the name of its package.
    pub file: String,
    pub line: u32,
    /// Empty if the function has no name.
    pub function: String,
    /// Where the file can be read.
    #[serde(skip)]
    pub path: PathBuf,
    /// Is false for a framework's line, which stands in if none of the user's code made a call.
    #[serde(skip)]
    pub is_own: bool,
}

impl Frame {
    /// A stack is cut off after this many frames.
    pub const STACK_MAX: usize = 16;
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// A request, task or thread that was still waiting when a hang was detected.
#[derive(Clone)]
pub struct Waiter {
    pub host: HostId,
    pub is_request: bool,
    /// The innermost comes first.
    pub frames: Vec<Frame>,
}

/// A panic in a Rust program.
#[derive(Clone)]
pub struct Panic {
    pub at: u64,
    pub host: HostId,
    /// The innermost comes first.
    pub frames: Vec<Frame>,
}

/// A row that a commit changed. The field names are part of the JSON output.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct RowChange {
    pub table: String,
    pub kind: ChangeKind,
    /// For an update, only the key and the columns that changed.
    pub columns: Vec<ColumnChange>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ChangeKind {
    Insert,
    Update,
    Delete,
    Truncate,
}

/// A value is `None` if the row did not exist or the value is not known. SQL's null is `NULL`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ColumnChange {
    pub name: String,
    pub is_key: bool,
    pub old: Option<String>,
    pub new: Option<String>,
}

impl RowChange {
    /// Each value as a JSON field, which lets its column's name mark it as secret.
    pub(super) fn named_values(&mut self) -> impl Iterator<Item = (String, &mut String)> {
        self.columns.iter_mut().flat_map(|ColumnChange { name, old, new, .. }| {
            let values = old.iter_mut().chain(new).filter(|it| *it != "NULL");
            values.map(move |value| (json_field(name, value), value))
        })
    }

    pub(super) fn hide_secrets(&mut self, secrets: &Secrets) {
        for ColumnChange { name, old, new, .. } in &mut self.columns {
            old.iter_mut().chain(new).for_each(|it| hide_column(secrets, name, it));
        }
    }
}

/// Redacts a column's value, entirely if the column's name marks it as secret.
pub fn hide_column(secrets: &Secrets, name: &str, value: &mut String) {
    let mut field = json_field(name, value);
    secrets.hide(&mut field);
    secrets.hide(value);
    if value != "NULL" && field.replace('"', "").ends_with(&format!(":{HIDDEN}}}")) {
        *value = HIDDEN.into();
    }
}

fn json_field(name: &str, value: &str) -> String {
    match value.parse::<i64>() {
        Ok(number) => serde_json::json!({ name: number }).to_string(),
        Err(_) => serde_json::json!({ name: value }).to_string(),
    }
}

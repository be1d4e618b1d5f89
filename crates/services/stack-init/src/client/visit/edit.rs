//! Changes the text of a `system.toml`, and keeps the user's comments and layout.

use std::ops::Range;
use std::path::Path;

use anyhow::{Context, Result};
use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::read_limited;
use toml::de::{DeTable, DeValue};

/// The file's text, with Unix line endings.
pub(crate) fn read_config(file: &Path) -> Result<String> {
    let text = read_limited(file).with_context(|| format!("failed to read {}", file.display()))?;
    Ok(text.replace("\r\n", "\n"))
}

/// Removes a client, whether it is written inline or as tables.
pub(crate) fn without_client(text: &str, client: &str) -> String {
    let Ok(file) = DeTable::parse(text) else { return text.into() };
    // In `clients = { ... }`, other clients share its line. Adding one to that table is an error.
    let clients = file.get_ref().get("clients").filter(|it| !text[it.span()].starts_with('{'));
    let found = clients.and_then(|it| it.get_ref().get(client));
    let (mut spans, mut kept) = (Vec::new(), String::new());
    found.into_iter().for_each(|it| collect_spans(it, &mut spans));
    spans.shared_sort_by_key(|it| std::cmp::Reverse(it.start));
    let (mut end, mut removed_until, mut comments) = (0, 0, String::new());
    let mut is_inside = false;
    for line in text.split_inclusive('\n') {
        let start = end;
        end += line.len();
        while let Some(span) = spans.pop_if(|it| it.start < end) {
            removed_until = removed_until.max(span.end);
        }
        if start < removed_until {
            (is_inside, comments) = (true, String::new());
        } else if is_inside && (line.trim().is_empty() || line.trim().starts_with('#')) {
            comments += line;
        } else {
            if is_inside && kept.ends_with("\n\n") && comments.starts_with('\n') {
                kept.pop();
            }
            kept += &(std::mem::take(&mut comments) + line);
            is_inside = false;
        }
    }
    (kept + &comments).trim_end().to_owned() + "\n"
}

pub(super) fn collect_spans(value: &toml::Spanned<DeValue<'_>>, spans: &mut Vec<Range<usize>>) {
    spans.push(value.span());
    match value.get_ref() {
        DeValue::Table(table) => table.values().for_each(|it| collect_spans(it, spans)),
        DeValue::Array(items) => items.iter().for_each(|it| collect_spans(it, spans)),
        _ => {}
    }
}

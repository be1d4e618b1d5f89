//! The index that crates/viewer/web/text-search searches.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::contents::file_of;
use super::markdown::{sections, split_fragment};
use crate::guide::glossary;

/// An entry for each section of a page. `book` is "Guide" or "Manual".
pub(crate) fn entries(book: &str, file: &str, markdown: &str) -> Vec<Value> {
    let sections = sections(markdown);
    let Some((first, others)) = sections.split_first() else { return Vec::new() };
    let entry = |address: String, heading: Option<&str>, text: &str| {
        json!({
            "address": address,
            "book": book,
            "page": first.heading,
            "heading": heading,
            "text": text,
            "terms": [],
        })
    };
    let mut entries = vec![entry(file.into(), None, &first.text)];
    for section in others {
        let address = format!("{file}#{}", section.anchor);
        entries.push(entry(address, Some(&section.heading), &section.text));
    }
    entries
}

/// Gives each entry the names of the glossary terms that its section introduces.
pub(super) fn add_terms(entries: &mut [Value], glossary: &str) {
    let mut terms: BTreeMap<String, Vec<Vec<&str>>> = BTreeMap::new();
    for entry in glossary::entries(glossary) {
        let Some((page, fragment)) = entry.introduction().map(split_fragment) else { continue };
        let address = file_of(page.trim_end_matches(".md")) + fragment;
        terms.entry(address).or_default().push(entry.names());
    }

    for entry in entries {
        if let Some(names) = entry["address"].as_str().and_then(|address| terms.get(address)) {
            entry["terms"] = json!(names);
        }
    }
}

//! What only Compose knows about a project's variables: their values, and which ones are not set.
//!
//! Its output has neither, so both are added to it as extensions.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use serde_json::{Value, json};

/// The variables that secrets and configs come from. The value of one that is set starts with `=`.
const VALUES: &str = "x-splitbrain-values";
const UNSET: &str = "x-splitbrain-unset";
const UNSET_WARNING: &str = " variable is not set";

/// A further Compose file, which makes Compose print the variables that secrets and configs come
/// from. It then finds them by its own rules, in the shell or in an env file.
pub(crate) fn query_file(document: &Value) -> Option<String> {
    let kinds = ["secrets", "configs"].into_iter().filter_map(|kind| document[kind].as_object());
    let names = kinds.flatten().filter_map(|(_, definition)| definition["environment"].as_str());
    let valid = names.filter(|name| name.starts_with(is_initial) && name.chars().all(is_in_name));
    let queries =
        BTreeMap::from_iter(valid.map(|name| (name, format!("${{{name}+=}}${{{name}-}}"))));

    (!queries.is_empty()).then(|| json!({ VALUES: queries }).to_string())
}

/// The value of a variable that [`query_file`] has asked for.
pub(crate) fn value(document: &Value, name: &str) -> Option<String> {
    document[VALUES][name].as_str()?.strip_prefix('=').map(String::from)
}

/// Adds the names that Compose has warned about on stderr to its output.
pub(crate) fn with_unset(mut document: Value, warnings: &str) -> Result<String> {
    let before_phrase = warnings.lines().filter_map(|line| line.split_once(UNSET_WARNING));
    let names = before_phrase.filter_map(|(start, _)| {
        start.split(|letter| !is_in_name(letter)).rfind(|word| !word.is_empty())
    });

    if let Some(fields) = document.as_object_mut() {
        fields.insert(UNSET.into(), json!(BTreeSet::from_iter(names)));
    }
    Ok(serde_json::to_string(&document)?)
}

/// The variables that Compose has replaced with an empty string.
pub(crate) fn unset(document: &Value) -> Vec<String> {
    let names = document[UNSET].as_array().into_iter().flatten();
    names.filter_map(Value::as_str).map(String::from).collect()
}

const fn is_initial(letter: char) -> bool {
    letter.is_ascii_alphabetic() || letter == '_'
}

const fn is_in_name(letter: char) -> bool {
    is_initial(letter) || letter.is_ascii_digit()
}

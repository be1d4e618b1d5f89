//! GraphQL sends every operation to one URL, and reports errors with status 200.

use serde_json::Value;

use super::message::Message;

/// The header in which a request list tells the HTTP decoder what a request does.
pub(crate) const OPERATION_HEADER: &str = "splitbrain-operation";

/// Names the operation in a request's JSON, as in `mutation addItem`.
pub fn graphql_operation(body: &Value) -> Option<String> {
    let body = body.get(0).unwrap_or(body);
    let lines = body["query"].as_str()?.lines().filter(|it| !it.trim_start().starts_with('#'));
    let query = Vec::from_iter(lines).join(" ");
    let words = query.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    let words = Vec::from_iter(words.filter(|it| !it.is_empty()));
    let is_document = query.trim_end().ends_with('}')
        && ["{", "query", "mutation", "fragment"].iter().any(|it| query.trim().starts_with(it));
    let kind = if words.contains(&"mutation") { "mutation" } else { "query" };
    let name = words.get(words.iter().position(|it| *it == kind).map_or(0, |it| it + 1));
    let name = words.iter().find(|it| body["operationName"] == **it).or(name)?;
    is_document.then(|| format!("{kind} {name}"))
}

/// The first top-level error, or one that a mutation returns in `errors` or `userErrors`.
pub fn graphql_error(response: &Message) -> Option<String> {
    let data = response.data();
    let results = data.as_array().map_or(std::slice::from_ref(&data), Vec::as_slice);
    let payloads =
        results.iter().filter_map(|it| it["data"].as_object()).flat_map(|it| it.values());
    let mut all = results.iter().chain(payloads);
    let error = all.find_map(|it| it["errors"].get(0).or(it["userErrors"].get(0)))?;
    Some(error["message"].as_str().map_or_else(|| error.to_string(), String::from))
}

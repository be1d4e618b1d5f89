//! The resources that earlier requests created, and the placeholders that refer to them.
//!
//! A row captures every field that it can. The captures that no request uses are dropped later.

use std::collections::BTreeMap;

use openapiv3::LinkOperation;
use serde_json::Value;
use splitbrain_stack_model::messages::http::escape;
use splitbrain_stack_model::text::words;

use super::description::entries;
use super::names::{is_id, is_one_of, normalized, noun, shape, singular, split_key};
use super::operation::Operation;

const ENVELOPES: &str = "data result payload response body value record attributes";
const LINK_PARAMETERS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Rows {
    pub(super) created: Vec<Row>,
    /// The user who is logged in.
    pub(super) account: Option<Row>,
}

#[derive(Default)]
pub(super) struct Row {
    pub(super) noun: String,
    collection: String,
    /// The start of its placeholders' names.
    prefix: String,
    /// The values of its fields, by normalized name.
    pub(super) fields: BTreeMap<String, Value>,
    /// The declared links, each with a parameter's name and value.
    links: Vec<(LinkOperation, String, Value)>,
}

impl Rows {
    /// The value that a declared link gives to a parameter.
    pub(super) fn linked(&self, operation: &Operation<'_>, name: &str) -> Option<Value> {
        let mut links = self.created.iter().rev().flat_map(|it| &it.links);
        Some(links.find(|it| it.1 == name && operation.is_target_of(&it.0))?.2.clone())
    }

    /// The value for the path parameter that follows `prefix`.
    pub(super) fn in_path(
        &self,
        operation: &Operation<'_>,
        prefix: &str,
        name: &str,
    ) -> Option<Value> {
        let (collection, nouns) = (shape(prefix), [noun(prefix), split_key(name).0]);
        // The account can own resources, but must not be the target of an action such as a ban.
        let nested = operation.collection();
        let is_parent = nested != collection && singular(nested) != nested;
        let exact = self.created.iter().rfind(|it| it.collection == collection);
        let row = exact.or_else(|| nouns.iter().find_map(|it| self.named(it)));
        row.or(self.account.as_ref().filter(|it| is_parent && nouns.contains(&it.noun)))?.key(name)
    }

    /// The value for a foreign key such as `project_id`, `fromAccountId` or just `project`.
    pub(super) fn foreign_key(&self, name: &str) -> Option<Value> {
        let (target, key) = split_key(name);
        let account = self
            .account
            .as_ref()
            .filter(|_| is_one_of(&target, "user owner author creator assignee"));
        let row = self.named(&target).or(account);
        match key {
            None => row?.key("id"),
            Some(key) if !is_id(&key) => row?.fields.get(&key).cloned(),
            Some(key) => {
                let last_word = words(name).into_iter().rev().nth(1)?;
                let similar = || self.created.iter().rfind(|it| it.noun.ends_with(&target));
                row.or_else(|| self.named(&last_word)).or_else(similar)?.key(&key)
            }
        }
    }

    pub(super) fn named(&self, noun: &str) -> Option<&Row> {
        self.created.iter().rfind(|it| it.noun == noun && !it.fields.is_empty())
    }
}

impl Row {
    /// Adds the captures to the request that creates or returns the row.
    pub(super) fn new(
        operation: &Operation<'_>,
        noun: &str,
        prefix: &str,
        request: &mut Value,
    ) -> Self {
        let collection = operation.collection().into();
        let mut row =
            Self { noun: noun.into(), collection, prefix: prefix.into(), ..Self::default() };
        let fields = operation.response_fields();
        let is_wrapped = fields.iter().all(|it| it.parents.first() == fields[0].parents.first());
        let is_envelope =
            |name: &&str| is_one_of(&normalized(name), ENVELOPES) || normalized(name) == noun;
        for field in &fields {
            let name = normalized(field.name);
            if field.parents.iter().skip(is_wrapped.into()).all(is_envelope)
                && field.schema.get("writeOnly") != true
                && !row.fields.contains_key(&name)
            {
                let value = row.capture(request, &name, &field.path());
                row.fields.insert(name, value);
            }
        }
        for (name, value) in sent_fields(request) {
            row.fields.entry(normalized(&name)).or_insert(value);
        }
        if row.id().is_none()
            && let Some(source) = undeclared_id(operation)
        {
            let value = row.capture(request, "id", &source);
            row.fields.insert("id".into(), value);
        }
        for link in &operation.links {
            for (name, expression) in link.parameters.iter().take(LINK_PARAMETERS_MAX) {
                let name = name
                    .split_once('.')
                    .filter(|it| is_one_of(it.0, "path query header"))
                    .map_or(&**name, |it| it.1);
                let value = row.evaluate(request, expression);
                row.links.extend(value.map(|it| (link.operation.clone(), name.into(), it)));
            }
        }
        row
    }

    /// The field that a parameter names, or else the one that identifies the row.
    pub(super) fn key(&self, parameter: &str) -> Option<Value> {
        let name = normalized(parameter);
        let get = |name: &str| self.fields.get(name);
        let named = get(&name).or_else(|| get(name.strip_prefix(&self.noun)?));
        named.or(self.id()).or(get("slug")).or(get("key")).cloned()
    }

    pub(super) fn id(&self) -> Option<&Value> {
        ["id", &format!("{}id", self.noun), "uuid", "uid", "pk"]
            .iter()
            .find_map(|it| self.fields.get(*it))
    }

    /// Evaluates a link's constant or runtime expression.
    fn evaluate(&self, request: &mut Value, expression: &Value) -> Option<Value> {
        let Some(text) = expression.as_str() else {
            return expression.is_number().then(|| expression.clone());
        };
        let source = if let Some(pointer) = text.strip_prefix("$response.body#/") {
            pointer.replace('/', ".").replace("~1", "/").replace("~0", "~")
        } else if let Some(header) = text.strip_prefix("$response.header.") {
            format!("header.{header}")
        } else if let Some(pointer) = text.strip_prefix("$request.body#") {
            return request.get("json")?.pointer(pointer).cloned();
        } else {
            return (!text.contains('$')).then(|| escape(text).into());
        };
        Some(self.capture(request, &words(&source).join("_"), &source))
    }

    fn capture(&self, request: &mut Value, field: &str, source: &str) -> Value {
        let mut name = format!("{}_{field}", self.prefix).replace(|it: char| !it.is_ascii(), "_");
        let source = escape(source);
        while request["capture"].get(&name).is_some_and(|it| *it != source) {
            name.push('_');
        }
        request["capture"][&name] = source.into();
        format!("{{{name}}}").into()
    }
}

/// Where to find the ID if the response's schema has no field for it.
fn undeclared_id(operation: &Operation<'_>) -> Option<String> {
    if operation.returns_location {
        let slash = if operation.path.ends_with('/') { "/" } else { "" };
        let collection = operation.collection().replace("{}", "*");
        return Some(format!("location {}{collection}/{{}}{slash}", operation.base));
    }
    // Many frameworks only declare that the response is JSON. The replay tests this guess.
    let response = operation.response.as_ref()?;
    (["", "object"].contains(&response.kind()) && response.properties().is_empty())
        .then(|| "id".into())
}

/// The scalar fields in a request's body, which may be wrapped in an envelope.
pub(super) fn sent_fields(request: &Value) -> BTreeMap<String, Value> {
    let mut fields =
        Vec::from_iter(["json", "form", "multipart"].iter().flat_map(|it| entries(&request[it])));
    while let [(_, Value::Object(inner))] = fields[..]
        && request["multipart"].is_null()
    {
        fields = inner.iter().collect();
    }
    fields.retain(|it| it.1.is_string() || it.1.is_number());
    fields.into_iter().map(|(name, value)| (name.clone(), value.clone())).collect()
}

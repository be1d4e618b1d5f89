//! Generates a value for a schema, with foreign keys that refer to earlier rows.
//!
//! The values are templates, so all text from the description is escaped here.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Map, Value, json};
use splitbrain_stack_lists::is_login_password;
use splitbrain_stack_model::messages::http::escape;
use splitbrain_stack_model::text::secrets::is_secret_name;

use super::description::{entries, items};
use super::names::{
    ends_with, is_id, is_identifying, is_one_of, mentions, normalized, singular, split_key,
};
use super::rows::Rows;
use super::scalars::{self, Variant};
use super::schema::Schema;

const DEPTH_MAX: usize = 10;
const VALUES_MAX: usize = 500;
pub(super) const UPLOAD: &str = "sample.png";

/// Values to use instead of generated ones, by field name.
pub(super) type Overrides = BTreeMap<String, Value>;

/// Generates the values for one request.
pub(super) struct Generator<'a> {
    pub(super) rows: &'a Rows,
    pub(super) variant: Variant,
    overrides: &'a Overrides,
    noun: String,
    /// The fields that look like foreign keys, but match no row.
    pub(super) unlinked: BTreeSet<String>,
    pub(super) allows_files: bool,
    /// How many of the usual values to skip, because earlier items of an array have them.
    offset: u8,
    depth: usize,
    count: usize,
}

impl<'a> Generator<'a> {
    pub(super) fn new(
        rows: &'a Rows,
        noun: String,
        variant: Variant,
        overrides: &'a Overrides,
    ) -> Self {
        let unlinked = BTreeSet::new();
        Self {
            rows,
            variant,
            overrides,
            noun,
            unlinked,
            allows_files: false,
            offset: 0,
            depth: 0,
            count: 0,
        }
    }

    pub(super) fn value(
        &mut self,
        name: &str,
        schema: &Schema<'_>,
        example: &Value,
    ) -> Result<Value> {
        self.count += 1;
        ensure!(
            self.depth < DEPTH_MAX && self.count <= VALUES_MAX && schema.description.spend(1_000),
            "the body is recursive or too large"
        );
        if let Some(why) = &schema.error {
            bail!("{why}");
        } else if let Some(value) = self.known(name, schema) {
            return Ok(value);
        }
        let examples =
            [example, schema.get("example"), &schema.get("examples")[0], schema.get("default")];
        let example =
            examples.into_iter().find(|it| !it.is_null() && *it != "").unwrap_or(&Value::Null);
        let choices = items(schema.get("enum"));
        let example =
            choices.get(usize::from(self.offset)).filter(|_| self.offset > 0).unwrap_or(example);
        let allowed =
            [schema.get("const")].into_iter().chain(choices.iter().find(|it| *it == example));
        if let Some(value) = allowed.chain(choices).find(|it| !it.is_null()) {
            return Ok(literal(value));
        }
        self.depth += 1;
        let value = match (schema.kind(), example) {
            ("object", _) | ("", Value::Object(_)) => self.object(name, schema, example),
            ("array", _) | ("", Value::Array(_)) => self.array(name, schema, example),
            ("", Value::Null) if name.is_empty() => Ok(json!({})),
            _ => self
                .scalar(name, schema, example)
                .with_context(|| format!("{name:?} needs a valid example")),
        };
        self.depth -= 1;
        value.or_else(|why| if schema.is_nullable() { Ok(Value::Null) } else { Err(why) })
    }

    fn known(&self, name: &str, schema: &Schema<'_>) -> Option<Value> {
        if is_one_of(schema.kind(), "object array boolean") {
            return None;
        }
        let (target, key) = split_key(name);
        let may_be_key =
            key.is_some() || schema.kind() == "integer" || schema.text("format") == "uuid";
        let linked = || self.rows.foreign_key(name).filter(|_| may_be_key && target != self.noun);
        self.overrides.get(name).cloned().or_else(linked)
    }

    fn scalar(&mut self, name: &str, schema: &Schema<'_>, example: &Value) -> Option<Value> {
        let target = split_key(name).0;
        let is_own = target.is_empty() || target == self.noun || mentions(name, "request external");
        if is_id(name) && !is_own {
            if schema.is_nullable() {
                return Some(Value::Null);
            }
            self.unlinked.insert(name.into());
        }
        let has_room = schema.get("maximum").as_f64().is_none_or(|it| it >= 1e9);
        match (schema.kind(), example) {
            ("null", _) => Some(Value::Null),
            ("boolean", _) | ("", Value::Bool(_)) => {
                Some((example.as_bool().unwrap_or(true) != (self.offset == 1)).into())
            }
            ("integer", _) if is_own && has_room && is_id(name) => Some("{number}".into()),
            ("integer" | "number", _) | ("", Value::Number(_)) => {
                scalars::number(schema, example, self.variant, self.offset)
            }
            _ if self.allows_files && schema.is_file() => {
                Some(json!({ "file": UPLOAD, "type": "image/png" }))
            }
            _ if is_login_password(name) => Some("{env.PASSWORD}".into()),
            _ => {
                let example = example.as_str().filter(|_| !is_secret_name(name));
                scalars::string(name, schema, example, self.variant, self.offset).map(Value::from)
            }
        }
    }

    fn object(&mut self, name: &str, schema: &Schema<'_>, example: &Value) -> Result<Value> {
        let (mut properties, mut required) = (schema.properties(), schema.required());
        let shown = entries(example).map(|it| it.0.as_str()).filter(|_| properties.is_empty());
        for name in Vec::from_iter(shown) {
            properties.insert(name, Schema::new(schema.description, Vec::new()));
        }
        // A nested object such as `"category": { "id": 1 }` is a foreign key too.
        let nouns = [name, schema.name()].map(normalized);
        let row = nouns.iter().filter(|it| **it != self.noun).find_map(|it| self.rows.named(it));
        let row = row.filter(|_| self.depth > 1 && properties.contains_key("id"));
        required.extend(row.map(|_| "id"));
        properties.retain(|name, it| it.get("readOnly") != true || row.is_some() && *name == "id");
        required.retain(|it| properties.contains_key(it));
        let mut fields = Map::new();
        for (&name, property) in &properties {
            let is_envelope = properties.len() == 1 && self.depth == 1;
            let is_suggested = is_envelope
                || !example[name].is_null()
                || required.is_empty() && is_plain(name, property);
            let value = if required.contains(name) {
                let known = row.and_then(|it| it.fields.get(&normalized(name))).cloned();
                known.map_or_else(|| self.value(name, property, &example[name]), Ok)?
            } else if row.is_none()
                && (is_suggested && !is_id(name) || self.is_useful(name, property))
            {
                let Ok(value) = self.value(name, property, &example[name]) else { continue };
                value
            } else {
                continue;
            };
            ensure!(!name.contains('{'), "a field's name contains a brace");
            fields.insert(name.into(), value);
        }
        if let Some((name, value)) = schema.discriminator()
            && let Some(property) = properties.get(name).filter(|_| !name.contains('{'))
            && property.get("const").is_null()
            && items(property.get("enum")).len() != 1
        {
            fields.insert(name.into(), escape(value).into());
        }
        Ok(fields.into())
    }

    /// Whether an optional field links rows or tells them apart.
    fn is_useful(&self, name: &str, schema: &Schema<'_>) -> bool {
        match schema.kind() {
            "array" => self.known(&singular(name), &schema.item(0)).is_some(),
            "object" => schema
                .fields()
                .iter()
                .any(|it| self.overrides.contains_key(it.name) && is_login_field(it.name)),
            "string" if is_one_of(name, "name title email username") => true,
            _ => self.known(name, schema).is_some() || self.allows_files && schema.is_file(),
        }
    }

    fn array(&mut self, name: &str, schema: &Schema<'_>, example: &Value) -> Result<Value> {
        let min = schema.count("minItems").unwrap_or(0);
        let count = min.max(1).min(schema.count("maxItems").unwrap_or(usize::MAX));
        let (mut values, unlinked) = (Vec::new(), self.unlinked.clone());
        for index in 0..count {
            let item = schema.item(index);
            let example = example.get(index).unwrap_or(&item.get("enum")[index]);
            let value = self.value(&singular(name), &item, example);
            if min == 0 && (value.is_err() || self.unlinked != unlinked) {
                self.unlinked = unlinked;
                break;
            }
            let mut value = value?;
            if schema.get("uniqueItems") == true && values.contains(&value) {
                let outer = self.offset;
                self.offset = outer.saturating_add(u8::try_from(index).unwrap_or(0));
                value = self.value(&singular(name), &item, example).unwrap_or(value);
                self.offset = outer;
            }
            ensure!(
                schema.get("uniqueItems") != true || !values.contains(&value),
                "{name:?} needs an example with distinct items"
            );
            values.push(value);
        }
        Ok(values.into())
    }
}

fn is_login_field(name: &str) -> bool {
    is_login_password(name) || mentions(name, "username email login identifier identity")
}

/// Whether a field is safe to fill in when the schema doesn't say which ones are needed.
fn is_plain(name: &str, schema: &Schema<'_>) -> bool {
    let is_managed = ends_with(name, "at by version parent user owner")
        || is_secret_name(name) && !is_identifying(name);
    is_one_of(schema.kind(), "string integer number") && !is_managed && !schema.is_file()
}

fn literal(value: &Value) -> Value {
    match value {
        Value::String(text) => escape(text).into(),
        Value::Array(items) => items.iter().map(literal).collect(),
        Value::Object(fields) => fields.iter().map(|it| (escape(it.0), literal(it.1))).collect(),
        _ => value.clone(),
    }
}

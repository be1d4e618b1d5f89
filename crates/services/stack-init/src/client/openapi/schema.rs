//! A view of a JSON Schema with its references and combinators resolved.
//!
//! A draft needs only one valid value, so `oneOf` and `anyOf` stand for their first alternative
//! that is not null.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::Value;
use splitbrain_stack_model::collect::map_of;

use super::description::{Description, entries, items};

const PARTS_MAX: usize = 64;
const FIELDS_MAX: usize = 200;
const FIELD_DEPTH_MAX: usize = 6;
const NAME_MAX: usize = 200;

#[derive(Clone)]
pub(super) struct Schema<'a> {
    pub(super) description: &'a Description,
    /// The schemas that all apply to the value.
    parts: Vec<&'a Value>,
    /// Why a reference could not be resolved.
    pub(super) error: Option<String>,
}

/// A property that is not an object.
pub(super) struct Field<'a> {
    /// The names of the objects that contain it, outermost first.
    pub(super) parents: Vec<&'a str>,
    pub(super) name: &'a str,
    pub(super) schema: Schema<'a>,
}

impl Field<'_> {
    pub(super) fn path(&self) -> String {
        [&self.parents[..], &[self.name]].concat().join(".")
    }
}

impl<'a> Schema<'a> {
    pub(super) fn new(description: &'a Description, parts: Vec<&'a Value>) -> Self {
        let mut schema = Self { description, parts: Vec::new(), error: None };
        let mut queue = VecDeque::from(parts);
        while let Some(part) = queue.pop_front().filter(|_| description.spend(0)) {
            if schema.parts.len() == PARTS_MAX
                || schema.parts.iter().any(|it| std::ptr::eq(*it, part))
            {
                continue;
            }
            schema.parts.push(part);
            match part["$ref"].as_str().map(|it| description.target(it)).transpose() {
                Ok(target) => queue.extend(target),
                Err(why) => schema.error = Some(why.to_string()),
            }
            queue.extend(items(&part["allOf"]).iter().take(PARTS_MAX));
            for key in ["oneOf", "anyOf"] {
                queue.extend(items(&part[key]).iter().take(2).find(|it| it["type"] != "null"));
            }
        }
        schema
    }

    /// The value of a keyword that does not contain schemas, or null.
    pub(super) fn get(&self, keyword: &str) -> &'a Value {
        self.all(keyword).next().filter(|it| self.description.spend_on(it)).unwrap_or(&Value::Null)
    }

    pub(super) fn text(&self, keyword: &str) -> &'a str {
        self.get(keyword).as_str().unwrap_or("")
    }

    pub(super) fn count(&self, keyword: &str) -> Option<usize> {
        self.get(keyword).as_u64()?.try_into().ok()
    }

    /// The name under which the schema is defined, if any.
    pub(super) fn name(&self) -> &'a str {
        self.text("$ref").rsplit('/').next().unwrap_or("")
    }

    /// The JSON type, which is empty if any type is allowed.
    pub(super) fn kind(&self) -> &'a str {
        let declared = self.get("type");
        match items(declared).iter().find(|it| *it != "null").unwrap_or(declared).as_str() {
            Some(kind) => kind,
            None if self.all("properties").next().is_some() => "object",
            None if self.get("required").is_array() => "object",
            None if self.all("items").next().is_some() => "array",
            None => "",
        }
    }

    pub(super) fn is_file(&self) -> bool {
        self.text("format") == "binary"
            || self.kind() == "file"
            || self.get("contentMediaType").is_string()
    }

    pub(super) fn is_nullable(&self) -> bool {
        let alternatives = self.all("anyOf").chain(self.all("oneOf")).flat_map(items);
        let types = alternatives.take(PARTS_MAX).map(|it| &it["type"]);
        self.get("nullable") == true || types.chain(items(self.get("type"))).any(|it| it == "null")
    }

    pub(super) fn required(&self) -> BTreeSet<&'a str> {
        let lists = self.all("required").filter(|it| self.description.spend_on(it));
        lists.flat_map(items).filter_map(Value::as_str).collect()
    }

    pub(super) fn properties(&self) -> BTreeMap<&'a str, Self> {
        let mut parts = map_of(self.required().into_iter().map(|it| (it, Vec::new())));
        let declared = self.all("properties").flat_map(entries);
        for (name, part) in declared.take_while(|it| self.description.spend(it.0.len())) {
            parts.entry(name.as_str()).or_default().push(part);
        }
        parts.retain(|name, _| name.len() <= NAME_MAX);
        parts.into_iter().map(|(name, parts)| (name, Self::new(self.description, parts))).collect()
    }

    pub(super) fn item(&self, index: usize) -> Self {
        let positional = self.all("prefixItems").find_map(|it| it.get(index));
        Self::new(
            self.description,
            positional.map_or_else(|| self.all("items").collect(), |it| vec![it]),
        )
    }

    /// The property and value that select the alternative in use.
    pub(super) fn discriminator(&self) -> Option<(&'a str, &'a str)> {
        let discriminator = self.get("discriminator");
        let property = discriminator["propertyName"].as_str()?;
        let chosen = self.all("oneOf").chain(self.all("anyOf")).find_map(|it| it[0].get("$ref"));
        let chosen = chosen.unwrap_or(self.get("$ref")).as_str()?;
        let name = chosen.rsplit('/').next()?;
        let mapped = entries(&discriminator["mapping"]).find(|it| it.1 == chosen || it.1 == name);
        Some((property, mapped.map_or(name, |it| it.0)))
    }

    /// The fields of an object and of the objects within it, shallowest first.
    pub(super) fn fields(&self) -> Vec<Field<'a>> {
        let (mut fields, mut left) = (Vec::new(), FIELDS_MAX);
        let mut queue = VecDeque::from([(Vec::new(), self.clone())]);
        while let Some((parents, object)) = queue.pop_front().filter(|_| left > 0) {
            for (name, schema) in object.properties().into_iter().take(left) {
                left -= 1;
                if schema.kind() != "object" {
                    fields.push(Field { parents: parents.clone(), name, schema });
                } else if parents.len() + 1 < FIELD_DEPTH_MAX {
                    queue.push_back(([&parents[..], &[name]].concat(), schema));
                }
            }
        }
        fields
    }

    fn all(&self, keyword: &str) -> impl Iterator<Item = &'a Value> {
        self.parts.iter().filter_map(move |&part| part.get(keyword))
    }
}

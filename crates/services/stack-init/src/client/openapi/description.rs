//! Loads an OpenAPI description, and resolves the references within it.
//!
//! The `openapiv3` crate parses one object at a time, so that a mistake only affects the operations
//! that use it. That crate supports version 3.0, from which 3.1 mostly differs in its schemas. It
//! therefore gets a reference in place of each schema, and `schema.rs` reads both dialects.

use std::cell::Cell;

use anyhow::{Context, Result, anyhow, bail, ensure};
use openapiv3::ReferenceOr;
use percent_encoding::percent_decode_str;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use splitbrain_term::text::shown;

use super::swagger;
use crate::project::yaml;

const REFERENCE_CHAIN_MAX: usize = 16;
/// References let a small file describe a huge one, so there is a limit on the bytes visited.
const WORK_MAX: usize = 256 << 20;

pub(super) struct Description {
    pub(super) root: Value,
    work: Cell<usize>,
}

impl Description {
    pub(super) fn load(text: &str) -> Result<Self> {
        ensure!(!text.contains('\0'), "the description contains NUL bytes; save it as UTF-8");
        let mut root = match text.trim_start().chars().next() {
            Some('<') => bail!(
                "expected JSON or YAML, but found HTML; use the description that the page loads, such as /openapi.json"
            ),
            Some('{') => serde_json::from_str(text)
                .or_else(|why| yaml::to_json(text).map_err(|_| anyhow!("invalid JSON: {why}")))?,
            _ => yaml::to_json(text).map_err(|why| anyhow!("line {why}"))?,
        };
        let version = root.get("openapi").or(root.get("swagger"));
        let version =
            version.context("not an OpenAPI description: it has no `openapi` key")?.to_string();
        match version.trim_matches(['"', ' ']).split('.').next() {
            Some("2") => swagger::convert(&mut root),
            Some("3") => {}
            _ => bail!("OpenAPI {} is not supported; use 2.0, 3.0 or 3.1", shown(&version, 20)),
        }
        Ok(Self { root, work: Cell::new(0) })
    }

    /// Counts a visit to a value. Returns whether the work is still within its limit.
    pub(super) fn spend(&self, bytes: usize) -> bool {
        self.work.set(self.work.get().saturating_add(bytes + 64));
        self.work.get() <= WORK_MAX
    }

    /// Counts a visit to a value and everything in it.
    pub(super) fn spend_on(&self, value: &Value) -> bool {
        self.spend(value.as_str().map_or(0, str::len))
            && items(value).iter().all(|it| self.spend_on(it))
            && entries(value).all(|(key, it)| self.spend(key.len()) && self.spend_on(it))
    }

    pub(super) fn target(&self, reference: &str) -> Result<&Value> {
        ensure!(self.spend(reference.len()), "there are too many references");
        let pointer = reference.strip_prefix('#').with_context(|| {
            format!("{} is in another file; bundle the description into one", shown(reference, 80))
        })?;
        let target = self.root.pointer(&percent_decode_str(pointer).decode_utf8_lossy());
        target.with_context(|| format!("{} is not defined", shown(reference, 80)))
    }

    /// Returns the last reference in a chain, and its target.
    pub(super) fn follow<'a>(&'a self, mut reference: &'a str) -> Result<(&'a str, &'a Value)> {
        for _ in 0..REFERENCE_CHAIN_MAX {
            let target = self.target(reference)?;
            let Some(next) = target["$ref"].as_str() else { return Ok((reference, target)) };
            reference = next;
        }
        bail!("{} refers to itself", shown(reference, 80))
    }

    pub(super) fn parse<T: DeserializeOwned>(&self, reference: &str) -> Result<T> {
        let (reference, value) = self.follow(reference)?;
        let parsed = serde_json::from_value(self.without_schemas(reference, value));
        parsed
            .map_err(|why| anyhow!("the description is invalid: {}", shown(&why.to_string(), 100)))
    }

    pub(super) fn resolve<T: DeserializeOwned>(&self, item: ReferenceOr<T>) -> Result<T> {
        match item {
            ReferenceOr::Item(item) => Ok(item),
            ReferenceOr::Reference { reference } => self.parse(&reference),
        }
    }

    /// Also drops the parts that a draft doesn't need, where mistakes are common.
    fn without_schemas(&self, at: &str, value: &Value) -> Value {
        let field = |(key, value): (&String, &Value)| {
            let copy = match key.as_str() {
                _ if !self.spend(at.len() + key.len()) || value.is_null() => return None,
                "encoding" | "headers" | "style" => return None,
                "schema" => json!({ "$ref": child(at, key) }),
                "example" | "value" => self.spend_on(value).then(|| value.clone())?,
                _ => self.without_schemas(&child(at, key), value),
            };
            Some((key.clone(), copy))
        };
        match value {
            Value::Object(fields) => Map::from_iter(fields.iter().filter_map(field)).into(),
            _ if self.spend_on(value) => value.clone(),
            _ => Value::Null,
        }
    }
}

/// The reference to a field of the object at `parent`.
pub(super) fn child(parent: &str, key: &str) -> String {
    format!("{parent}/{}", key.replace('~', "~0").replace('/', "~1").replace('%', "%25"))
}

pub(super) fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

//! `unique-ids`: nodes generate globally unique IDs.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::value::RawValue;

use super::{Draw, Spelling, Workload};
use crate::Api;

/// Clients request IDs, which must all be distinct.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct UniqueIds;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Generate an ID.
    Generate,
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", from = "Body")]
pub enum Response {
    /// The response to `Generate`.
    GenerateOk {
        /// The generated ID.
        id: Id,
    },
}

/// The response in the form in which it is read. When serde reads a tagged enum, numbers of more
/// than 64 bits lose digits. So this struct reads the id as [`Exact`], which keeps all digits.
#[derive(Deserialize)]
struct Body {
    #[serde(rename = "type")]
    _kind: Kind,
    id: Exact,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    GenerateOk,
}

impl From<Body> for Response {
    fn from(body: Body) -> Self {
        Self::GenerateOk { id: body.id.0 }
    }
}

/// An id that was read with all its digits.
struct Exact(Id);

impl<'de> Deserialize<'de> for Exact {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let raw = Box::<RawValue>::deserialize(deserializer)?;
        // This also rejects values that are nested too deeply for `exact`.
        let id: Id = serde_json::from_str(raw.get()).map_err(de::Error::custom)?;
        if !id.0.contains(['.', 'e']) {
            return Ok(Self(id));
        }
        exact(raw.get()).map(|text| Self(Id(text))).map_err(de::Error::custom)
    }
}

/// The text of a JSON value, with its numbers exactly as written.
fn exact(raw: &str) -> serde_json::Result<String> {
    let joined = |items: Vec<String>, open: char, close: char| {
        Ok(format!("{open}{}{close}", items.join(",")))
    };
    match raw.as_bytes() {
        [b'[', ..] => {
            let items: Vec<&RawValue> = serde_json::from_str(raw)?;
            let items = items.iter().map(|item| exact(item.get()));
            joined(items.collect::<Result<_, _>>()?, '[', ']')
        }
        [b'{', ..] => {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(raw)?;
            let field = |(name, value): (&String, &&RawValue)| {
                Ok(format!("{}:{}", serde_json::to_string(name)?, exact(value.get())?))
            };
            joined(fields.iter().map(field).collect::<serde_json::Result<_>>()?, '{', '}')
        }
        [b'-' | b'0'..=b'9', ..] => Ok(raw.into()),
        _ => Ok(serde_json::from_str::<serde_json::Value>(raw)?.to_string()),
    }
}

/// An ID, which can be any JSON value except `null`. IDs are stored and compared as JSON text.
///
/// ```
/// # use splitbrain_core::workload::unique_ids::Id;
/// assert_eq!(Id::from(17).to_string(), "17");
/// assert_ne!(Id::from(17), Id::from("17"));
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Id(String);

impl From<u64> for Id {
    fn from(number: u64) -> Self {
        Self(number.to_string())
    }
}

impl From<&str> for Id {
    fn from(text: &str) -> Self {
        Self(serde_json::Value::from(text).to_string())
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Serialize for Id {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let value: serde_json::Value =
            serde_json::from_str(&self.0).map_err(serde::ser::Error::custom)?;
        let text = value.to_string();
        if text == self.0 {
            return value.serialize(serializer);
        }
        // The id contains a number with more digits than a `serde_json::Value` can hold.
        let raw = RawValue::from_string(self.0.clone()).map_err(serde::ser::Error::custom)?;
        raw.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Id {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match serde_json::Value::deserialize(deserializer)? {
            serde_json::Value::Null => Err(de::Error::custom("an id must not be null")),
            value => Ok(Self(value.to_string())),
        }
    }
}

impl Api for UniqueIds {
    type Request = Request;
    type Response = Response;
}

impl Workload for UniqueIds {
    const NAME: &'static str = "unique-ids";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] =
        &[("generate", |words| words.is_empty().then_some(Request::Generate))];

    fn generate(_: Draw) -> Request {
        Request::Generate
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Generate)
    }

    /// Generating an ID has no observable effect if the response never arrives.
    fn is_query(_: &Request) -> bool {
        true
    }

    fn describe_request(_: &Request) -> String {
        "generate".into()
    }

    fn describe_response(Response::GenerateOk { id }: &Response) -> String {
        id.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_round_trip_as_any_json() {
        for text in ["17", "\"a\"", "[1,2]", "{\"a\":1}", "1.5", "false"] {
            let id: Id = serde_json::from_str(text).unwrap();
            assert_eq!(serde_json::to_string(&id).unwrap(), text);
        }
        assert!(serde_json::from_str::<Id>("null").is_err());
    }

    /// Some programs generate ids of 128 bits and more. Ids that differ only in the last digit are
    /// different ids.
    #[test]
    fn answers_keep_every_digit() {
        let answer = |id: &str| {
            let text = format!("{{\"id\":{id},\"type\":\"generate_ok\"}}");
            let answer: Result<Response, _> = serde_json::from_str(&text);
            answer.map(|Response::GenerateOk { id }| id)
        };
        let long = "340282366920938463463374607431768211455";
        let within = "[1,{\"a\":99999999999999999999}]";
        for text in ["17", long, "-99999999999999999999", within, "1.50"] {
            let id = answer(text).unwrap();
            assert_eq!(id.to_string(), text);
            let written = serde_json::to_string(&Response::GenerateOk { id }).unwrap();
            assert_eq!(written, format!("{{\"type\":\"generate_ok\",\"id\":{text}}}"));
        }
        let one = answer("{ \"b\" : 1e3, \"a\" : [ 2 ] }").unwrap();
        assert_eq!(one, answer("{\"a\":[2],\"b\":1e3}").unwrap());
        assert_eq!(answer("\"\\u0061.\"").unwrap(), Id::from("a."));
        assert!(answer("null").is_err());
        assert!(answer(&format!("{}1.5{}", "[".repeat(5_000), "]".repeat(5_000))).is_err());
        let other = r#"{"type":"echo_ok","id":1}"#;
        let error = serde_json::from_str::<Response>(other).unwrap_err();
        assert!(error.to_string().contains("echo_ok"), "{error}");
    }
}

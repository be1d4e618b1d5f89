//! Patterns for requests, such as `POST /orders/{order}/pay`.

use std::fmt;

use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::message::Message;

/// A method and a path, in which `{name}` or `*` matches any one segment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Route {
    method: String,
    path: String,
}

impl Route {
    pub fn parse(text: &str) -> Result<Self, String> {
        let (method, path) = text.split_once(' ').unwrap_or_default();
        let is_method = !method.is_empty() && method.bytes().all(|it| it.is_ascii_uppercase());
        if !is_method || !path.starts_with('/') || path.contains([' ', '?']) {
            return Err(format!(
                "expected a method and a path without a query, such as \"POST /orders\", but found {text:?}"
            ));
        }
        Ok(Self { method: method.into(), path: path.into() })
    }

    pub fn matches(&self, request: &Message) -> bool {
        self.method == request.method
            && segments(&self.path).count() == segments(request.path()).count()
            && segments(&self.path).zip(segments(request.path())).all(|(pattern, actual)| {
                pattern == actual || pattern == "*" || parameter(pattern).is_some()
            })
    }

    /// Whether a request could match both routes.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.method == other.method
            && segments(&self.path).count() == segments(&other.path).count()
            && segments(&self.path).zip(segments(&other.path)).all(|(a, b)| {
                a == b || [a, b].iter().any(|it| it.contains('*') || parameter(it).is_some())
            })
    }

    /// A path parameter of a matching request, or else one of its [fields](Message::field).
    pub fn field(&self, request: &Message, name: &str) -> Option<Value> {
        let mut pairs = segments(&self.path).zip(segments(request.path()));
        match pairs.find(|it| parameter(it.0) == Some(name)) {
            Some((_, value)) => Some(percent_decode_str(value).decode_utf8_lossy().into()),
            None => request.field(name),
        }
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.path)
    }
}

fn segments(path: &str) -> impl Iterator<Item = &str> {
    path.trim_end_matches('/').split('/')
}

fn parameter(segment: &str) -> Option<&str> {
    segment.strip_prefix('{')?.strip_suffix('}')
}

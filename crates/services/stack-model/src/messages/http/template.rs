//! The placeholders in a declared message, and how to escape their values.

use std::convert::Infallible;

use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use splitbrain_proxy::placeholders::{Syntax, Template};

const COMPONENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
const URL: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'#');

/// Returns the value of a placeholder.
pub(crate) type Lookup<'a> = &'a dyn Fn(&str) -> Value;

pub fn placeholders(text: &str) -> Vec<String> {
    template(text).placeholders().map(|it| (*it).into()).collect()
}

pub fn expand(text: &str, lookup: Lookup<'_>) -> String {
    template(text).expand(|name| unquoted(&lookup(name)))
}

pub(crate) fn expand_url(text: &str, lookup: Lookup<'_>) -> String {
    let url = template(text).expand(|name| escaped(&lookup(name)));
    utf8_percent_encode(&url, URL).to_string()
}

/// Doubles the braces that would otherwise form a placeholder.
pub fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for (position, piece) in text.split('{').enumerate() {
        let is_placeholder = |name| placeholders(&format!("{{{name}}}")) == [name];
        escaped += &match piece.split_once('}') {
            _ if position == 0 => piece.into(),
            Some((name, rest)) if is_placeholder(name) && !escaped.ends_with(['$', '%']) => {
                format!("{{{{{name}}}}}{rest}")
            }
            _ => format!("{{{piece}"),
        };
    }
    escaped
}

fn template(text: &str) -> Template<&str> {
    let Ok(template) = Template::parse(text, Syntax::Shell, Ok::<_, Infallible>);
    template
}

fn escaped(value: &Value) -> String {
    utf8_percent_encode(&unquoted(value), COMPONENT).to_string()
}

pub(super) fn unquoted(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), String::from)
}

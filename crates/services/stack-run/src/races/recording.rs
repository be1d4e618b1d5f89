//! Turns the HTTP requests that a client program sent into a request list.
//!
//! The list has the first successful request of each kind. A value that came from an earlier
//! response is captured, and one that the client made up for that request becomes a new ID. Both
//! are guesses, so a request is only paired if it still succeeds.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use serde_json::Value;
use splitbrain_stack_model::config::Request;
use splitbrain_stack_model::messages::http::{Body, Content, Message, escape, placeholders};

use super::vary::{SERIAL, walk};
use crate::record::bare;
use crate::record::snapshot::words;

const OWN_HEADERS: [&str; 7] = [
    "accept-encoding",
    "connection",
    "content-length",
    "expect",
    "host",
    "transfer-encoding",
    "user-agent",
];

pub(crate) struct Recorded {
    /// The name of its kind, and the machine that it went to.
    pub name: String,
    pub machine: String,
    pub request: Message,
    pub response: Message,
}

#[derive(Default)]
struct Translator {
    list: Vec<Request>,
    /// The template for each value that has been sent.
    sent: BTreeMap<String, String>,
    /// The request and the response field that each value came from.
    received: BTreeMap<String, (usize, String)>,
}

pub(crate) fn request_list(all: &[Recorded]) -> Vec<Request> {
    let (mut translator, mut names) = (Translator::default(), BTreeSet::new());
    let has_cookies = all.iter().any(|it| it.response.cookies().next().is_some());
    for (position, first) in all.iter().enumerate() {
        let is_usable = (200..400).contains(&first.response.status)
            && str::from_utf8(&first.request.body).is_ok();
        if is_usable && names.insert(&first.name) {
            let later = all[position + 1..].iter().filter(|it| it.name == first.name);
            translator.add(first, &Vec::from_iter(later.map(|it| &it.request)), has_cookies);
        }
    }
    translator.list
}

impl Translator {
    fn add(&mut self, recorded: &Recorded, later: &[&Message], has_cookies: bool) {
        let Recorded { machine, request, response, .. } = recorded;
        let mut repeated = BTreeSet::new();
        for message in later {
            map_values(message, &mut |_, value| {
                repeated.insert(bare(value));
                None
            });
        }
        let (path, mut content) = map_values(request, &mut |name, value| {
            let is_new = !repeated.contains(&bare(value));
            self.template(name, value, is_new && (!later.is_empty() || looks_random(&bare(value))))
        });
        content.headers.retain(|it| !has_cookies || it.0 != "cookie");
        let position = self.list.len();
        walk(&response.data(), "", &mut |pointer, value| {
            if !pointer.is_empty() && may_be_id(pointer, value) {
                self.received.insert(bare(value), (position, pointer[1..].replace('/', ".")));
            }
        });
        for (name, value) in response.cookies() {
            self.received.insert(value.into(), (position, format!("cookie.{name}")));
        }
        let uses = [placeholders(&path), content.placeholders()].concat();
        let (method, machine) = (request.method.clone(), machine.clone());
        self.list.push(Request { method, machine, path, content, uses, ..Request::default() });
    }

    /// The placeholder for a value, if it needs one.
    fn template(&mut self, name: &str, value: &Value, is_made_up: bool) -> Option<String> {
        let text = Some(bare(value)).filter(|_| may_be_id(name, value))?;
        if let Some(known) = self.sent.get(&text) {
            return Some(known.clone());
        }
        if let Some((position, field)) = self.received.get(&text) {
            let captures = &mut self.list[*position].captures;
            let name = format!("value-{position}-{}", captures.len());
            captures.push((name.clone(), field.clone()));
            return Some(format!("{{{name}}}"));
        }
        // A small number usually refers to a row from the setup.
        let template = match text.parse::<u64>() {
            _ if !is_made_up => return None,
            Ok(..10_000) => return None,
            Ok(_) if value.is_number() => "{number}".into(),
            Ok(_) => format!("{{{SERIAL}}}"),
            Err(_) if looks_random(&text) && !text.contains('@') => {
                format!("{}{{{SERIAL}}}", &text[..text.len() - 6])
            }
            Err(_) => {
                let (start, end) = text.split_at(text.rfind(|it: char| it.is_ascii_digit())? + 1);
                format!("{start}{{{SERIAL}}}{end}")
            }
        };
        self.sent.insert(text, template.clone());
        Some(template)
    }
}

fn may_be_id(name: &str, value: &Value) -> bool {
    match value {
        Value::Number(_) => {
            words(name).last().is_some_and(|it| ["id", "pk", "number"].contains(&&**it))
        }
        Value::String(text) => {
            (text.len() >= 16 || text.contains(|it: char| it.is_ascii_digit()))
                && text.chars().all(|it| it.is_ascii_alphanumeric() || "-_.@+=".contains(it))
        }
        _ => false,
    }
}

fn looks_random(text: &str) -> bool {
    text.len() >= 16 && text.bytes().filter(u8::is_ascii_digit).count() >= 6
}

/// Copies a request, with the templates that `template` returns for its values.
fn map_values(
    request: &Message,
    template: &mut dyn FnMut(&str, &Value) -> Option<String>,
) -> (String, Content) {
    let mut in_text = |text: &str, separators: &[char]| {
        String::from_iter(text.split_inclusive(separators).map(|piece| {
            let word = piece.trim_end_matches(separators);
            let replaced = template("", &percent_decode_str(word).decode_utf8_lossy().into());
            replaced.unwrap_or_else(|| escape(word)) + &piece[word.len()..]
        }))
    };
    let path = in_text(&request.target, &['/', '?', '&', '=']);
    let headers = request.headers.iter().filter(|it| !OWN_HEADERS.contains(&&*it.0));
    let headers = headers.map(|(name, value)| (name.clone(), in_text(value, &[' ']))).collect();
    let (original, text) = (request.data(), String::from_utf8_lossy(&request.body));
    let mut data = original.clone();
    walk(&original, "", &mut |pointer, value| {
        let replaced = template(pointer, value).or(value.as_str().map(escape));
        if let Some((slot, replaced)) = data.pointer_mut(pointer).zip(replaced) {
            *slot = replaced.into();
        }
    });
    let body = match data {
        _ if text.is_empty() => None,
        Value::Object(_) | Value::Array(_) if text.trim_start().starts_with(['{', '[']) => {
            Some(Body::Json(data.into()))
        }
        Value::Object(ref fields) if !fields.is_empty() => Some(Body::Form(data.into())),
        _ => Some(Body::Text(escape(&text))),
    };
    (path, Content { headers, body, ..Content::default() })
}

//! Restores the bytes of a body from the forms in which HAR exporters store it.

use std::str::FromStr;

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::Value;
use splitbrain_stack_model::messages::http::Message;

use crate::project::regex;

const BOUNDARY: &str = "splitbrain-har-boundary";

/// A request's `postData` or a response's `content`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Body {
    mime_type: Option<String>,
    text: Option<String>,
    encoding: Option<String>,
    params: Option<Vec<Field>>,
    size: Option<Value>,
    /// Playwright can store bodies in separate files.
    #[serde(rename = "_file")]
    file: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Field {
    name: String,
    value: Option<String>,
    file_name: Option<String>,
    content_type: Option<String>,
}

impl Body {
    pub(super) fn add_to(self, message: &mut Message) -> Result<()> {
        ensure!(
            self.file.is_none(),
            "the body is in a separate file; record to a .har file with content set to \"embed\""
        );
        let mime_type = self.mime_type.filter(|it| it.contains('/'));
        if let (None, Some(mime_type)) = (message.header("content-type"), mime_type) {
            set(message, "content-type", mime_type);
        }
        let (mut text, fields) = (self.text.unwrap_or_default(), self.params.unwrap_or_default());
        if text.is_empty() && !fields.is_empty() {
            rebuild_form(message, &fields);
        } else if text.is_empty() {
            if let Some(size @ 1..) = whole_number::<u64>(self.size) {
                set(message, "content-length", size.to_string());
            }
        } else if self.encoding.is_some_and(|it| it.trim().eq_ignore_ascii_case("base64")) {
            if b" \t\r\n".iter().any(|space| text.as_bytes().contains(space)) {
                text.retain(|it| !it.is_ascii_whitespace());
            }
            let bytes = STANDARD_NO_PAD.decode(text.trim_end_matches('='));
            message.body = bytes.ok().context("the body is not valid Base64")?;
        } else {
            let text = take_headers(message, &text);
            message.body = bytes_of(text, message.header("content-length"));
        }
        Ok(())
    }
}

/// Tools that rewrite an export may turn `200` into `200.0` or `"200"`.
pub(super) fn whole_number<T: FromStr>(value: Option<Value>) -> Option<T> {
    value?.to_string().trim_matches('"').trim_end_matches(".0").parse().ok()
}

/// Some versions of Firefox put a form's content headers at the start of its body.
fn take_headers<'a>(message: &mut Message, text: &'a str) -> &'a str {
    let head = regex!(r"^Content-Type: ([^\r\n]+)\r?\nContent-Length: (\d+)\r?\n\r?\n");
    let may_have_head = !message.method.is_empty() && text.starts_with("Content-Type");
    let Some(found) = may_have_head.then(|| head.captures(text)).flatten() else { return text };
    set(message, "content-type", found[1].into());
    set(message, "content-length", found[2].into());
    &text[found[0].len()..]
}

/// Firefox writes one character for each byte of a body that is not UTF-8, such as a form with an
/// image. Only the declared length tells the two apart.
fn bytes_of(text: &str, length: Option<&str>) -> Vec<u8> {
    let is_binary = length.is_some_and(|it| it.parse() == Ok(text.chars().count()));
    let bytes = is_binary.then(|| text.chars().map(|it| u8::try_from(it).ok()).collect());
    bytes.flatten().unwrap_or_else(|| text.into())
}

fn rebuild_form(message: &mut Message, fields: &[Field]) {
    let content_type = message.header("content-type").unwrap_or("").to_ascii_lowercase();
    let (content_type, body) = if content_type.starts_with("multipart/") {
        let parts = String::from_iter(fields.iter().map(part));
        (format!("multipart/form-data; boundary={BOUNDARY}"), format!("{parts}--{BOUNDARY}--\r\n"))
    } else {
        let body = urlencoded(fields, message.header("content-length"));
        ("application/x-www-form-urlencoded".into(), body)
    };
    set(message, "content-type", content_type);
    set(message, "content-length", body.len().to_string());
    message.body = body.into();
}

/// Chromium leaves the fields encoded, so that they add up to the declared length. Firefox and
/// Playwright decode them.
fn urlencoded(fields: &[Field], length: Option<&str>) -> String {
    let join = |encode: fn(&str) -> String| {
        let pair = |it: &Field| [&it.name, it.value.as_deref().unwrap_or("")].map(encode).join("=");
        Vec::from_iter(fields.iter().map(pair)).join("&")
    };
    let verbatim = join(str::to_owned);
    let is_encoded = match length {
        Some(length) => length.parse() == Ok(verbatim.len()),
        None => regex!("^[!-~]*%[0-9A-F]{2}[!-~]*$").is_match(&verbatim),
    };
    if is_encoded {
        verbatim
    } else {
        join(|it| utf8_percent_encode(it, NON_ALPHANUMERIC).to_string())
    }
}

fn part(field: &Field) -> String {
    let escape = |it: &str| it.replace('"', "%22").replace('\r', "%0D").replace('\n', "%0A");
    let mut head = format!("Content-Disposition: form-data; name=\"{}\"", escape(&field.name));
    head.extend(field.file_name.iter().map(|it| format!("; filename=\"{}\"", escape(it))));
    head.extend(field.content_type.iter().map(|it| format!("\r\nContent-Type: {}", escape(it))));
    format!("--{BOUNDARY}\r\n{head}\r\n\r\n{}\r\n", field.value.as_deref().unwrap_or(""))
}

fn set(message: &mut Message, name: &str, value: String) {
    message.headers.retain(|it| it.0 != name);
    message.headers.push((name.into(), value));
}

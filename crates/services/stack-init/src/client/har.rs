//! Reads the requests and responses in a HAR file, as browsers and Playwright export it.
//!
//! Exporters omit required fields, which the `har` crate rejects, so this module declares the few
//! that it needs as optional. They also omit bodies. A message is then shorter than its
//! `content-length` header says.

mod body;
mod duplicates;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_model::messages::http::Message;
use splitbrain_text_file::decode;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::project::regex;
use body::{Body, whole_number};
use duplicates::Copy;

pub(crate) const BYTES_MAX: u64 = 128 << 20;
const TOO_LARGE: &str = "the file is larger than the limit of 128 MiB; clear the network log and export a shorter visit";

#[derive(Deserialize)]
struct Archive {
    log: Log,
}

#[derive(Deserialize)]
struct Log {
    entries: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Entry {
    started_date_time: Option<String>,
    request: Request,
    response: Option<Response>,
    #[serde(rename = "_webSocketMessages")]
    socket_messages: Option<Vec<SocketMessage>>,
    /// Playwright marks the requests that a service worker has sent.
    #[serde(rename = "_serviceWorkerRef")]
    service_worker: Option<IgnoredAny>,
    /// Only the recorder's journal has these three.
    #[serde(rename = "_machine")]
    machine: Option<String>,
    #[serde(rename = "_tables")]
    tables: Option<BTreeSet<String>>,
    #[serde(rename = "_unreadable")]
    read_error: Option<String>,
}

#[derive(Deserialize)]
struct SocketMessage {
    #[serde(rename = "type")]
    direction: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Request {
    method: String,
    url: String,
    headers: Option<Vec<Pair>>,
    cookies: Option<Vec<Pair>>,
    post_data: Option<Body>,
}

#[derive(Default, Deserialize)]
struct Response {
    status: Option<Value>,
    headers: Option<Vec<Pair>>,
    cookies: Option<Vec<Pair>>,
    content: Option<Body>,
    #[serde(rename = "redirectURL")]
    redirect_url: Option<String>,
    #[serde(rename = "_fetchedViaServiceWorker")]
    is_from_service_worker: Option<bool>,
}

#[derive(Deserialize)]
struct Pair {
    name: String,
    value: Option<String>,
}

impl Entry {
    fn start(&self) -> Option<OffsetDateTime> {
        OffsetDateTime::parse(self.started_date_time.as_ref()?.trim(), &Rfc3339).ok()
    }
}

/// Returns the HTTP and WebSocket entries, in the order in which they started.
pub(crate) fn read(file: &Path) -> Result<Vec<Exchange>> {
    let read = || {
        let (file, mut bytes) = (File::open(file)?, Vec::new());
        ensure!(file.metadata()?.len() <= BYTES_MAX, TOO_LARGE);
        // A pipe has no length.
        ensure!(file.take(BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 <= BYTES_MAX, TOO_LARGE);
        parse(bytes)
    };
    read().with_context(|| format!("failed to read {}", file.display()))
}

pub(crate) fn parse(bytes: Vec<u8>) -> Result<Vec<Exchange>> {
    let is_compressed = bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\x1f\x8b");
    ensure!(!is_compressed, "the file is compressed; extract the .har file first");
    let mut exchanges = archive(&decode(bytes)?)?.log.entries;
    if exchanges.iter().all(|entry| entry.start().is_some()) {
        exchanges.sort_by_cached_key(Entry::start);
    }
    let has_marked_workers = exchanges.iter().any(|entry| entry.service_worker.is_some());
    let mut copies = Vec::new();
    for (entry, number) in exchanges.into_iter().zip(1..) {
        let mark = entry.response.as_ref().and_then(|it| it.is_from_service_worker);
        let is_from_service_worker =
            mark.unwrap_or(has_marked_workers && entry.service_worker.is_none());
        let exchange = exchange(entry).with_context(|| format!("request {number}"))?;
        copies.extend(exchange.map(|exchange| Copy { exchange, is_from_service_worker }));
    }
    Ok(duplicates::remove(copies))
}

/// Skips any text around the JSON, such as a shell prompt or Firefox's JSONP callback.
fn archive(text: &str) -> Result<Archive> {
    ensure!(!text.contains('\0'), "the file contains NUL bytes; save it as UTF-8");
    let opens_object = |at: &usize| text[at + 1..].trim_start().starts_with('"');
    let start = text.match_indices('{').map(|it| it.0).find(opens_object);
    let (preamble, json) = text.split_at(start.context("not a HAR file: it has no JSON object")?);
    let mut archives = serde_json::Deserializer::from_str(json).into_iter();
    let archive = archives.next().expect("the JSON is not empty").map_err(|why| {
        let (line, column) = (why.line() + preamble.matches('\n').count(), why.column());
        // serde quotes an unexpected string, which might be a secret.
        let why = regex!(r#" ".*"| at line \d+ column \d+$"#)
            .replace_all(&why.to_string(), "")
            .into_owned();
        anyhow!("not a valid HAR file: line {line}, column {column}: {why}")
    })?;
    let has_more = json[archives.byte_offset()..].contains("\"entries\"");
    ensure!(!has_more, "the file contains several exports; save each one in its own file");
    Ok(archive)
}

fn exchange(entry: Entry) -> Result<Option<Exchange>> {
    let sent = entry.start().and_then(|time| time.unix_timestamp_nanos().try_into().ok());
    let Request { method, url, headers, cookies, post_data } = entry.request;
    let Some((origin, target)) = split_url(url.trim()) else { return Ok(None) };
    let method = method.trim().to_ascii_uppercase();
    let mut request =
        Message { method, target, headers: header_list(headers), ..Message::default() };
    set_default(&mut request, "cookie", &[cookie_list(cookies).join("; ")]);
    if url.trim().to_ascii_lowercase().starts_with("ws") {
        set_default(&mut request, "upgrade", &["websocket".into()]);
    }
    post_data.unwrap_or_default().add_to(&mut request)?;

    let Response { status, headers, cookies, content, redirect_url, .. } =
        entry.response.unwrap_or_default();
    let status = whole_number(status).unwrap_or(0);
    let mut response = Message { status, headers: header_list(headers), ..Message::default() };
    set_default(&mut response, "set-cookie", &cookie_list(cookies));
    set_default(&mut response, "location", redirect_url.as_slice());
    // These describe the body as it was sent, whereas the file has it decoded.
    let framing = ["content-encoding", "content-length", "transfer-encoding"];
    response.headers.retain(|it| !framing.contains(&&*it.0));
    let mut messages = entry.socket_messages.into_iter().flatten();
    let mut exchange = Exchange {
        machine: entry.machine.unwrap_or_default(),
        origin,
        request,
        response,
        tables: entry.tables.unwrap_or_default(),
        sent: sent.unwrap_or(0),
        read_error: entry.read_error,
        has_sent_messages: messages.any(|it| it.direction.is_some_and(|it| it == "send")),
        ..Exchange::default()
    };
    // Images and scripts are most of a typical file, and are left out anyway.
    if !exchange.is_asset() {
        content.unwrap_or_default().add_to(&mut exchange.response).context("its response")?;
    }
    Ok(Some(exchange))
}

/// Returns the origin and the request target, without any credentials or fragment.
fn split_url(url: &str) -> Option<(String, String)> {
    let (scheme, rest) = url.split('#').next()?.split_once("://")?;
    let scheme = match scheme.to_ascii_lowercase().as_str() {
        "http" | "ws" => "http",
        "https" | "wss" => "https",
        _ => return None,
    };
    let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let host = authority.rsplit('@').next()?.to_ascii_lowercase();
    let host = host.trim_end_matches(if scheme == "http" { ":80" } else { ":443" });
    Some((format!("{scheme}://{host}"), format!("/{}", target.strip_prefix('/').unwrap_or(target))))
}

/// Some versions of Firefox join repeated headers with newlines.
fn header_list(pairs: Option<Vec<Pair>>) -> Vec<(String, String)> {
    let mut headers = Vec::new();
    for Pair { name, value } in pairs.into_iter().flatten() {
        let (name, value) = (name.trim().to_ascii_lowercase(), value.unwrap_or_default());
        let lines = value.lines().map(str::trim).filter(|it| !it.is_empty());
        if name == "set-cookie" {
            headers.extend(lines.map(|it| (name.clone(), it.into())));
        } else if !name.starts_with(':') {
            headers.push((name, Vec::from_iter(lines).join(", ")));
        }
    }
    headers
}

fn cookie_list(pairs: Option<Vec<Pair>>) -> Vec<String> {
    let pairs = pairs.into_iter().flatten();
    pairs.map(|it| format!("{}={}", it.name, it.value.unwrap_or_default())).collect()
}

fn set_default(message: &mut Message, name: &str, values: &[String]) {
    if message.header(name).is_none() {
        let values = values.iter().filter(|it| !it.is_empty());
        message.headers.extend(values.map(|it| (name.into(), it.clone())));
    }
}

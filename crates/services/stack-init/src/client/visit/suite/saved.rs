//! Finds the sessions of a list in the text of a `system.toml`, and what their owner has added.
//!
//! Each recorded session has a checksum. It leaves out the keys and comments that an update can
//! carry over, so a session with another checksum has edits that a replacement would lose.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::{Result, anyhow, ensure};
use splitbrain_core::Fingerprint;
use splitbrain_stack_lists::client_draft::Headers;
use splitbrain_stack_lists::regex;
use splitbrain_stack_lists::suite::routes_in;
use splitbrain_stack_model::config::METHODS;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::client::visit::edit::collect_spans;

/// The keys that say how to send or check a request, rather than what it is.
const SETTINGS: [&str; 8] =
    ["name", "id", "once", "expect", "timeout", "retries", "backoff", "pause"];
/// The recorder also writes these, so they are no reason to keep a session.
const MEASURED: [&str; 2] = ["timeout", "pause"];

#[derive(Default)]
pub(in crate::client::visit) struct SavedList<'a> {
    pub(super) text: &'a str,
    /// Where the lines of the client's own table begin, and the lines of each of its keys.
    pub(super) settings_start: usize,
    pub(super) settings: BTreeMap<String, Range<usize>>,
    pub(super) headers: Headers,
    pub(in crate::client::visit) sessions: Vec<SavedSession>,
    /// The fields whose values have been moved to the env file.
    pub(super) secret_fields: BTreeSet<String>,
}

#[derive(Default)]
pub(in crate::client::visit) struct SavedSession {
    /// `None` for the requests before the first `session` key.
    pub(in crate::client::visit) name: Option<String>,
    pub(super) requests: Vec<SavedRequest>,
    pub(super) checksum: String,
    pub(super) is_edited: bool,
}

pub(super) struct SavedRequest {
    /// Its whole lines, with the comments and blank lines above them.
    pub(super) lines: Range<usize>,
    /// The start and the end of its `[[...]]` line.
    pub(super) header: Range<usize>,
    /// Its method and URL, with `*` for each placeholder.
    pub(super) route: String,
    pub(super) comments: Vec<Comment>,
    /// Where the last line of each of its keys ends, before the line break.
    pub(super) value_ends: BTreeMap<String, usize>,
    /// Where each of its `SETTINGS` is, and its line without a comment.
    pub(super) settings: BTreeMap<String, (Range<usize>, String)>,
}

#[derive(PartialEq, Eq)]
pub(super) struct Comment {
    pub(super) text: String,
    /// The key whose value it follows on the same line.
    pub(super) key: Option<String>,
}

impl<'a> SavedList<'a> {
    /// The list has no sessions if the text has no such client.
    pub(in crate::client::visit) fn read(text: &'a str, client: &str) -> Result<Self> {
        let file = DeTable::parse(text).map_err(|why| anyhow!("{}", why.message()))?;
        let mut list = Self { text, ..Self::default() };

        let table = file.get_ref().get("clients").and_then(|it| it.get_ref().get(client));
        let Some((table, requests)) =
            table.and_then(|it| Some((it, it.get_ref().get("requests")?)))
        else {
            return Ok(list);
        };
        let requests = requests.get_ref().as_array().map_or(&[][..], |items| items);
        let is_table = |it: &Spanned<DeValue<'_>>| text[it.span()].starts_with('[');
        ensure!(
            requests.iter().chain([table]).all(is_table),
            "cannot update {client}, because it is written inline; give [clients.{client}] and each of its requests a table of its own"
        );

        list.settings_start = line_end(text, table.span().end);
        for (key, value) in fields(table) {
            list.settings.insert(key.into(), lines_of(text, value));
        }
        let headers = table.get_ref().get("headers").into_iter().flat_map(fields);
        list.headers = headers
            .filter_map(|(name, it)| Some((name.into(), it.get_ref().as_str()?.into())))
            .collect();

        for requests in requests.chunk_by(|_, next| next.get_ref().get("session").is_none()) {
            list.sessions.push(SavedSession::read(text, requests));
            requests.iter().for_each(|it| collect_secret_fields("", it, &mut list.secret_fields));
        }
        Ok(list)
    }

    /// The string or the strings in one of the client's own keys.
    pub(super) fn strings(&self, key: &str) -> Vec<String> {
        let lines = self.settings.get(key).map_or("", |lines| &self.text[lines.clone()]);
        let value = lines.parse::<toml::Table>().ok().and_then(|mut table| table.remove(key));

        let items = value.map(|value| value.as_array().cloned().unwrap_or_else(|| vec![value]));
        items.iter().flatten().filter_map(|item| item.as_str().map(String::from)).collect()
    }
}

/// Updates the checksums after splitbrain itself has changed some requests, from `old` to `new`.
pub(in crate::client::visit) fn renew_checksums(old: &str, new: &str, client: &str) -> String {
    let (Ok(before), Ok(after)) = (SavedList::read(old, client), SavedList::read(new, client))
    else {
        return new.into();
    };

    let mut text = new.to_owned();
    for (before, after) in
        before.sessions.iter().zip(&after.sessions).filter(|(it, _)| !it.is_edited)
    {
        let lines = after.requests[0].lines.clone();
        let renewed = text[lines.clone()].replacen(&before.checksum, &after.checksum, 1);
        text.replace_range(lines, &renewed);
    }
    text
}

impl SavedSession {
    fn read(text: &str, requests: &[Spanned<DeValue<'_>>]) -> Self {
        let string = |key| Some(requests[0].get_ref().get(key)?.get_ref().as_str()?.to_owned());

        let is_content =
            |key: &str| !SETTINGS.contains(&key) && !["session", "checksum"].contains(&key);
        let contents = requests.iter().map(|request| {
            let content = fields(request).filter(|(key, _)| is_content(key));
            Vec::from_iter(content.map(|(key, value)| (key, canonical(value))))
        });
        let checksum = format!("{:08x}", Fingerprint::of(&Vec::from_iter(contents)).0 >> 32);

        let name = string("session");
        let is_pair = name.as_ref().is_some_and(|name| routes_in(name).count() > 1);
        let read = |(position, request)| {
            let ends_pair = is_pair && position + 1 == requests.len();
            SavedRequest::read(text, request, ends_pair)
        };

        Self {
            name,
            requests: requests.iter().enumerate().map(read).collect(),
            is_edited: string("checksum").as_ref() != Some(&checksum),
            checksum,
        }
    }
}

impl SavedRequest {
    fn read(text: &str, request: &Spanned<DeValue<'_>>, ends_pair: bool) -> Self {
        let mut lines = lines_of(text, request);
        let header = lines.start..line_end(text, request.span().end);
        let is_note = |line: &&str| line.trim().is_empty() || line.trim().starts_with('#');
        let above = text[..lines.start].split_inclusive('\n').rev().take_while(is_note);
        lines.start -= above.map(str::len).sum::<usize>();

        let url = fields(request).find(|(key, _)| METHODS.contains(key));
        let url =
            url.map(|(method, url)| format!("{method} {}", url.get_ref().as_str().unwrap_or("")));
        let route =
            regex!(r"\?.*|[^/ ]*\{[^/?]*").replace_all(&url.unwrap_or_default(), "*").into_owned();

        // These only expect an error because the recording had one, and a new one may differ.
        let may_be_rejected = ends_pair || route.starts_with("get ");
        let is_recorded = |key: &str, value: &Spanned<DeValue<'_>>| {
            key == "expect" && may_be_rejected && text[value.span()].starts_with('4')
        };
        let settings =
            fields(request).filter(|(key, it)| SETTINGS.contains(key) && !is_recorded(key, it));
        let settings = settings.map(|(key, value)| {
            (key.to_owned(), (lines_of(text, value), format!("{key} = {}\n", &text[value.span()])))
        });
        let settings = settings.collect();

        let comments = comments(text, &lines, request);
        let value_end = |value| text[..lines_of(text, value).end].trim_end().len();
        let value_ends = fields(request).map(|(key, it)| (key.to_owned(), value_end(it))).collect();
        Self { lines, header, route, comments, value_ends, settings }
    }

    /// Whether it has something that only its owner can have written.
    pub(super) fn has_additions(&self) -> bool {
        !self.comments.is_empty() || self.settings.keys().any(|key| !MEASURED.contains(&&**key))
    }
}

fn fields<'v, 'i>(
    table: &'v Spanned<DeValue<'i>>,
) -> impl Iterator<Item = (&'v str, &'v Spanned<DeValue<'i>>)> {
    let entries = table.get_ref().as_table().into_iter().flatten();
    entries.map(|(key, value)| (key.get_ref().as_ref(), value))
}

/// A text that doesn't depend on the value's layout.
fn canonical(value: &Spanned<DeValue<'_>>) -> String {
    match value.get_ref() {
        DeValue::Table(_) => {
            let fields = fields(value).map(|(key, value)| (key, canonical(value)));
            format!("{:?}", BTreeMap::from_iter(fields))
        }
        DeValue::Array(items) => format!("{:?}", Vec::from_iter(items.iter().map(canonical))),
        DeValue::String(text) => format!("'{text}"),
        DeValue::Integer(number) => number.to_string(),
        DeValue::Float(number) => number.to_string(),
        DeValue::Boolean(flag) => flag.to_string(),
        DeValue::Datetime(time) => time.to_string(),
    }
}

fn lines_of(text: &str, value: &Spanned<DeValue<'_>>) -> Range<usize> {
    let mut spans = Vec::new();
    collect_spans(value, &mut spans);

    let start = text[..value.span().start].rfind('\n').map_or(0, |newline| newline + 1);
    start..line_end(text, spans.iter().map(|span| span.end).max().unwrap_or(start))
}

fn line_end(text: &str, position: usize) -> usize {
    text[position..].find('\n').map_or(text.len(), |newline| position + newline + 1)
}

/// The comments in a request's lines, whether they have a line to themselves or not.
fn comments(text: &str, lines: &Range<usize>, request: &Spanned<DeValue<'_>>) -> Vec<Comment> {
    let mut spans = Vec::new();
    collect_spans(request, &mut spans);

    let mut start = lines.start;
    let rests = text[lines.clone()].split_inclusive('\n').map(|line| {
        let end = start + line.len();
        let earlier = spans.iter().filter(|span| span.start < end).map(|span| span.end);
        let rest_start = earlier.max().unwrap_or(0).clamp(start, end);
        start = end;

        let key = fields(request).find(|(_, value)| value.span().end == rest_start);
        Comment { text: text[rest_start..end].trim().into(), key: key.map(|(key, _)| key.into()) }
    });
    rests.filter(|rest| rest.text.starts_with('#')).collect()
}

/// Finds the fields that `--secret` has moved out, also in a body that is written as a string.
fn collect_secret_fields(name: &str, value: &Spanned<DeValue<'_>>, names: &mut BTreeSet<String>) {
    match value.get_ref() {
        DeValue::Table(_) => {
            fields(value).for_each(|(key, it)| collect_secret_fields(key, it, names));
        }
        DeValue::Array(items) => items.iter().for_each(|it| collect_secret_fields(name, it, names)),
        DeValue::String(text) => {
            // Every recording finds these by itself, and the same field of a signup must be unique.
            let is_usual = regex!("^(LOGIN|PASSWORD|TOKEN|API_KEY)");
            let text = format!("{name}={text}");
            let uses = regex!(r#"([\w-]+)(?:=|"\s*:\s*"?)\{env\.(\w+)"#).captures_iter(&text);

            let moved = uses.filter(|found| !is_usual.is_match(&found[2]));
            names.extend(moved.map(|found| found[1].to_owned()));
        }
        _ => {}
    }
}

//! Finds the earlier response that a value came from, and a `capture` expression that extracts it.
//!
//! Each expression is tried on the recorded response, and only used if it gives the same value. A
//! short ID is ambiguous, because project 1 and task 1 look alike, so its name has to match too.
//!
//! Responses can hold millions of values, and requests send only a few hundred. So a lookup of a
//! new value only notes it, and the responses are then searched for all such values at once.

use std::cell::{LazyCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use percent_encoding::percent_decode_str;
use serde_json::Value;
use splitbrain_core::SharedSort;
use splitbrain_stack_model::messages::http::{
    Captures, Element, ElementKind, JsonMatch, UrlPart, escape, url_parts,
};
use splitbrain_stack_model::text::{bare, words};

use super::values::{
    has_digit, is_distinctive, is_id_list, is_id_name, is_random, is_token, is_token_name, letters,
    may_be_id, noun,
};
use crate::exchange::Exchange;
use crate::regex;

/// How many occurrences of a value in one response are considered.
const OCCURRENCES_MAX: usize = 20;

/// The user has pressed Ctrl-C.
#[derive(Debug)]
pub struct Interrupted;

pub(super) struct Sources<'a> {
    pub(super) exchanges: &'a [Exchange],
    responses: Vec<Captures<'a>>,
    first_write: usize,
    /// Where each value appears, in order.
    occurrences: BTreeMap<String, Vec<Occurrence>>,
    /// The values that were looked up, but are not in `occurrences` yet.
    missed: RefCell<BTreeSet<String>>,
    /// For each long value, the responses whose text contains it.
    texts: RefCell<BTreeMap<String, Vec<usize>>>,
    /// The result of each expression that has been tried on a response.
    results: RefCell<BTreeMap<(usize, String), Option<Value>>>,
    /// A JSON tree is many times larger than its text, so only the last one is kept.
    last_json: RefCell<Option<(usize, Captures<'a>)>>,
    stop: &'a AtomicBool,
}

struct Occurrence {
    response: usize,
    place: Place,
    name: String,
    /// What it is the ID of, if it may be one.
    nouns: Vec<String>,
}

pub(super) enum Place {
    /// An expression for a header or cookie.
    Head(String),
    Json,
    Location,
    /// The index of an element of the page.
    Element(usize),
}

/// A value that a request sends.
pub(super) struct Wanted<'a> {
    pub(super) request: usize,
    pub(super) name: &'a str,
    pub(super) value: &'a str,
    /// The unique values so far. They tell the user's own item from the others in a list.
    pub(super) labels: &'a [Label],
}

pub(super) struct Label {
    pub(super) request: usize,
    pub(super) value: String,
    pub(super) template: String,
}

pub(super) struct Source {
    pub(super) response: usize,
    pub(super) expression: String,
    pub(super) is_number: bool,
}

impl<'a> Sources<'a> {
    pub(super) fn new(exchanges: &'a [Exchange], stop: &'a AtomicBool) -> Self {
        Self {
            exchanges,
            responses: exchanges.iter().map(|it| Captures::of(&it.response)).collect(),
            first_write: exchanges.iter().position(Exchange::is_write).unwrap_or(usize::MAX),
            occurrences: BTreeMap::new(),
            missed: RefCell::default(),
            texts: RefCell::default(),
            results: RefCell::default(),
            last_json: RefCell::default(),
            stop,
        }
    }

    /// Searches the responses for the values that were missed. Returns whether any were found.
    pub(super) fn index_missed_values(&mut self) -> Result<bool, Interrupted> {
        let missed = self.missed.take();
        if missed.is_empty() {
            return Ok(false);
        }
        self.occurrences.extend(missed.iter().map(|value| (value.clone(), Vec::new())));
        let mut has_found = false;
        for (response, parsed) in self.responses.iter().enumerate() {
            self.check_for_interrupt()?;
            let exchange = &self.exchanges[response];
            list_values(exchange, parsed, &missed, &mut |value, place, name, nouns| {
                if missed.contains(&value) {
                    let occurrence = Occurrence { response, place, name: name.into(), nouns };
                    self.occurrences.entry(value).or_default().push(occurrence);
                    has_found = true;
                }
            });
        }
        // `in_text` waits for the index too.
        Ok(has_found || missed.iter().any(|value| is_random(value)))
    }

    pub(super) fn check_for_interrupt(&self) -> Result<(), Interrupted> {
        if self.stop.load(Relaxed) { Err(Interrupted) } else { Ok(()) }
    }

    /// The form fields and links of all pages.
    pub(super) fn elements(&self) -> impl Iterator<Item = &Element> {
        let responses = self.responses.iter().take_while(|_| !self.stop.load(Relaxed));
        responses.flat_map(Captures::elements)
    }

    fn evaluate(&self, response: usize, expression: String) -> Option<Value> {
        let mut results = self.results.borrow_mut();
        let result = results.entry((response, expression)).or_insert_with_key(|(_, expression)| {
            if self.responses[response].json().is_none() {
                return self.responses[response].get(expression);
            }
            let mut last = self.last_json.borrow_mut();
            last.take_if(|(position, _)| *position != response);
            let parse = || (response, Captures::of(&self.exchanges[response].response));
            let (_, parsed) = last.get_or_insert_with(parse);
            parsed.get(expression)
        });
        result.clone()
    }

    pub(super) fn find(&self, wanted: &Wanted<'_>) -> Option<Source> {
        self.in_form(wanted).or_else(|| self.find_segment(wanted)).or_else(|| self.in_bulk(wanted))
    }

    /// The `ids` that are sent to `/notes/archive` or `/notes-done` are those of notes.
    fn in_bulk(&self, wanted: &Wanted<'_>) -> Option<Source> {
        let exchange = &self.exchanges[wanted.request];
        if !is_id_list(wanted.name)
            || !["", "selected", &subject(exchange)].contains(&&*noun(wanted.name))
        {
            return None;
        }
        let path = exchange.graphql().unwrap_or_else(|| exchange.request.path().into());
        let segments = path.rsplit('/').take_while(|it| !may_be_id(it) || it.contains(' '));
        let mut names = segments.flat_map(|it| words(it).into_iter().rev());
        let name = names.find(|name| {
            let noun = noun(name);
            !noun.is_empty() && self.earlier(wanted).any(|it| it.nouns.contains(&noun))
        })?;
        self.as_id(&Wanted { name: &name, ..*wanted })
    }

    /// The 1 in `/issues/1` does not come from a hidden field that happens to be called `issues`.
    pub(super) fn find_segment(&self, wanted: &Wanted<'_>) -> Option<Source> {
        self.as_id(wanted).or_else(|| self.in_text(wanted))
    }

    /// Finds an ID in a given response, whatever it is called there.
    pub(super) fn in_response(&self, wanted: &Wanted<'_>, response: usize) -> Option<Source> {
        let mut ids =
            self.earlier(wanted).filter(|it| it.response == response && !it.nouns.is_empty());
        ids.find_map(|occurrence| self.express(occurrence, wanted))
    }

    /// Chromium exports no HTML for the pages that the user has left, and a rejected form is left
    /// out along with its new token. This takes the last page that may have such a token instead,
    /// and the replay shows whether that works.
    pub(super) fn in_last_page(&self, request: usize, expression: &str) -> Option<Source> {
        let response = self.responses[..request].iter().rposition(|page| {
            let is_html = page.message.header("content-type").is_some_and(|it| it.contains("html"));
            is_html && page.message.status == 200 && page.text.is_empty()
                || !page.elements().is_empty()
                    && page.get(expression).is_some_and(|it| is_random(&bare(&it)))
        })?;
        Some(Source { response, expression: escape(expression), is_number: false })
    }

    /// Whether a form had the value ready, so that the user cannot have typed it.
    pub(super) fn is_offered(&self, wanted: &Wanted<'_>) -> bool {
        self.earlier(wanted).any(|it| it.name == wanted.name && self.kind(it).is_some())
    }

    /// Whether it was there before the visit had written anything.
    pub(super) fn is_preexisting(&self, wanted: &Wanted<'_>) -> bool {
        let noun = noun(wanted.name);
        let mut early = self.earlier(wanted).filter(|it| it.response < self.first_write);
        early.any(|it| it.nouns.contains(&noun) && self.kind(it) != Some(ElementKind::HiddenInput))
    }

    fn earlier(&self, wanted: &Wanted<'_>) -> impl DoubleEndedIterator<Item = &Occurrence> {
        let all = self.occurrences.get(wanted.value).map_or(&[][..], Vec::as_slice);
        if !self.occurrences.contains_key(wanted.value) {
            self.missed.borrow_mut().insert(wanted.value.into());
        }
        // The 1 of a checkbox such as `another_task` is not the ID of a task.
        let is_flag = move |it: &Occurrence| {
            let is_unrelated = wanted.value == "1" && it.name != wanted.name;
            is_unrelated && self.kind(it) == Some(ElementKind::Choice) && !is_id_name(&it.name)
        };
        let end = all.partition_point(|it| it.response < wanted.request);
        all[..end].iter().filter(move |it| !is_flag(it))
    }

    fn kind(&self, occurrence: &Occurrence) -> Option<ElementKind> {
        let Place::Element(index) = occurrence.place else { return None };
        Some(self.responses[occurrence.response].elements()[index].kind)
    }

    /// Hidden fields and versions come from the latest response that has them.
    fn in_form(&self, wanted: &Wanted<'_>) -> Option<Source> {
        let is_version = |name| regex!(r"(?i)(version|revision|etag|if-match)$").is_match(name);
        let latest = self.earlier(wanted).rfind(|it| {
            it.name == wanted.name && self.kind(it) == Some(ElementKind::HiddenInput)
                || is_version(wanted.name) && is_version(&it.name)
        })?;
        let may_change = is_distinctive(wanted.value)
            || is_token(wanted.name, wanted.value)
            || has_digit(wanted.value)
                && wanted.value != "0"
                && !wanted.name.ends_with("NUM_FORMS")
            || is_version(wanted.name);
        // Two forms with the same action have different tokens, but either one works.
        let from_twin = || {
            let Place::Element(index) = latest.place else { return None };
            let action = &self.responses[latest.response].elements()[index].action;
            let expression =
                format!("input {} in {}", latest.name, url_pattern(action, None, wanted));
            let source = Source {
                response: latest.response,
                expression: escape(&expression),
                is_number: false,
            };
            (is_random(wanted.value) && is_token_name(wanted.name)).then_some(source)
        };
        self.express(latest, wanted).or_else(from_twin).filter(|_| may_change)
    }

    fn as_id(&self, wanted: &Wanted<'_>) -> Option<Source> {
        let Wanted { value, request, .. } = *wanted;
        let noun = Some(noun(wanted.name)).filter(|it| !it.is_empty() && it != "parent");
        let noun = noun.unwrap_or_else(|| subject(&self.exchanges[request]));
        let is_unmistakable =
            is_distinctive(value) || is_token(wanted.name, value) || is_slug(value, wanted.labels);
        let matches = self.earlier(wanted).filter(|it| {
            is_unmistakable
                || it.nouns.contains(&noun) && (may_be_id(value) || matches!(it.place, Place::Json))
        });
        let matches = matches.filter(|it| self.kind(it) != Some(ElementKind::TextInput));
        let is_fixed = self.is_preexisting(wanted) && !is_random(value);
        let mut matches = Vec::from_iter(matches.filter(|it| match it.place {
            // Even a read may redirect to something new, such as a wizard's session.
            Place::Location => !is_fixed || !value.bytes().all(|it| it.is_ascii_digit()),
            _ => !is_fixed,
        }));
        // The response that creates a thing is better evidence than a field with a similar name.
        matches
            .shared_sort_by_key(|it| self.kind(it).is_some_and(|kind| kind != ElementKind::Link));
        matches.into_iter().take(OCCURRENCES_MAX).find_map(|it| self.express(it, wanted))
    }

    /// Finds a token in a script, an attribute or a header by the text around it.
    fn in_text(&self, wanted: &Wanted<'_>) -> Option<Source> {
        let value = wanted.value;
        if !self.occurrences.contains_key(value) || !is_random(value) {
            return None;
        }
        let mut texts = self.texts.borrow_mut();
        let with_value = texts.entry(value.into()).or_insert_with(|| {
            let positions = 0..self.responses.len();
            positions.filter(|response| self.responses[*response].around(value).is_some()).collect()
        });
        let mut bodies = with_value.iter().rev().filter(|response| **response < wanted.request);
        let in_body = bodies.find_map(|&response| {
            self.by_context(response, "text", self.responses[response].around(value)?, wanted)
        });
        in_body.or_else(|| {
            (0..wanted.request).rev().find_map(|response| {
                self.exchanges[response].response.headers.iter().find_map(|(name, text)| {
                    let context = (text.len() > value.len()).then(|| text.split_once(value))??;
                    self.by_context(response, &format!("header {name}"), context, wanted)
                })
            })
        })
    }

    fn by_context(
        &self,
        response: usize,
        keyword: &str,
        (before, after): (&str, &str),
        wanted: &Wanted<'_>,
    ) -> Option<Source> {
        let before = &before[before.floor_char_boundary(before.len().saturating_sub(60))..];
        let end = String::from_iter(after.chars().take(1));
        let starts = before.char_indices().rev().take_while(|it| !it.1.is_ascii_digit());
        let starts = starts.filter(|it| !before[..it.0].ends_with(char::is_alphabetic));
        let contexts: Vec<&str> = starts.map(|it| &before[it.0..]).collect();
        let (telling, vague): (Vec<&str>, Vec<&str>) =
            contexts.into_iter().partition(|context| letters(context).len() > 3);
        let contexts = telling.into_iter().chain(vague).chain([""]);
        let mut all = contexts.map(|context| format!("{keyword} {context}{{}}{end}"));
        all.find_map(|it| self.confirm(response, &it, None, wanted))
    }

    fn express(&self, occurrence: &Occurrence, wanted: &Wanted<'_>) -> Option<Source> {
        let Occurrence { response, ref place, ref name, .. } = *occurrence;
        let parsed = &self.responses[response];
        let pattern = |url| url_pattern(url, Some(name), wanted);
        let around = |it: &str| vec![format!("{it} before "), format!("{it} after ")];
        let (labelled, plain) = match place {
            Place::Head(expression) => (vec![], vec![expression.clone()]),
            Place::Location => {
                (vec![], vec![format!("location {}", pattern(parsed.message.location()?))])
            }
            Place::Json => {
                let any = regex!(r"^(.*\.|)\d+(\.|$)").replace(name, "${1}*$2");
                (vec![format!("{any} with ")], vec![name.clone()])
            }
            Place::Element(index) => {
                let (element, input) = (&parsed.elements()[*index], format!("input {name}"));
                let link = format!("link {}", pattern(&element.value));
                let in_form = format!("{input} in {}", url_pattern(&element.action, None, wanted));
                let newest = wanted.value.parse::<u64>().ok().map(|_| format!("newest-{link}"));
                match element.kind {
                    ElementKind::Meta => (vec![], vec![format!("meta {name}")]),
                    ElementKind::Link => {
                        (around(&link), newest.into_iter().chain([link]).collect())
                    }
                    // An option that the visit did not create is the same every time.
                    ElementKind::Choice => (around(&input), vec![]),
                    _ if is_id_name(name) => (around(&input), vec![input, in_form]),
                    _ => (vec![], vec![input, in_form]),
                }
            }
        };
        // An item can only be named by what was typed before it first appeared.
        let born = self.earlier(wanted).find(|it| it.nouns == occurrence.nouns)?.response;
        let labels = wanted.labels.iter().rev().filter(|it| it.request <= born);
        let labels = labels.filter(|it| !it.value.contains('@')).take(OCCURRENCES_MAX);
        let labelled = labels.flat_map(|label| labelled.iter().map(move |it| (it, Some(label))));
        let mut all = labelled.chain(plain.iter().map(|it| (it, None)));
        all.find_map(|(start, label)| self.confirm(response, start, label, wanted))
    }

    fn confirm(
        &self,
        response: usize,
        start: &str,
        label: Option<&Label>,
        wanted: &Wanted<'_>,
    ) -> Option<Source> {
        let (recorded, template) = label.map_or(("", ""), |it| (&it.value, &it.template));
        let found = self.evaluate(response, format!("{start}{recorded}"))?;
        let (expression, is_number) = (escape(start) + template, found.is_number());
        (bare(&found) == wanted.value).then_some(Source { response, expression, is_number })
    }
}

/// What a request is about, such as `task` for `POST /projects/1/tasks`.
pub(super) fn subject(exchange: &Exchange) -> String {
    let path = exchange.request.path().split(['/', ';']).filter(|it| !may_be_id(it));
    noun(&exchange.graphql().unwrap_or_else(|| Vec::from_iter(path).join("/")))
}

/// Calls `add` for each occurrence of a wanted value in a response, and for some others.
pub(super) fn list_values(
    exchange: &Exchange,
    parsed: &Captures<'_>,
    wanted: &BTreeSet<String>,
    add: &mut impl FnMut(String, Place, &str, Vec<String>),
) {
    let (response, subject) = (&exchange.response, subject(exchange));

    // The `id` that `POST /tools/7/borrow` returns may be that of its new row in `loans`.
    let inserts = exchange.statements.iter().filter(|(_, verb)| verb == "INSERT");
    let own_nouns =
        Vec::from_iter([subject].into_iter().chain(inserts.map(|(table, _)| noun(table))));

    // The `items` of an order are not orders, unlike those of a page of orders.
    let has_id = LazyCell::new(|| Captures::of(response).get("id").is_some());

    // The items of a long list all have the same nouns.
    let mut known = BTreeMap::<String, Vec<String>>::new();
    for JsonMatch { value, pointer } in parsed.find_in_json(wanted, OCCURRENCES_MAX) {
        let keys =
            pointer.split('/').map(|key| if key.parse::<usize>().is_ok() { "0" } else { key });
        let nouns = known.entry(Vec::from_iter(keys).join("/"));
        let nouns = nouns.or_insert_with_key(|pointer| json_nouns(pointer, &own_nouns, || *has_id));
        add(value, Place::Json, &pointer[1..].replace('/', "."), nouns.clone());
    }

    for (name, value) in response.cookies() {
        add(value.into(), Place::Head(format!("cookie.{name}")), name, vec![]);
        let decoded = percent_decode_str(value).decode_utf8_lossy().into();
        add(decoded, Place::Head(format!("cookie.{name} as decoded")), name, vec![]);
    }
    for (name, value) in &response.headers {
        add(value.clone(), Place::Head(format!("header.{name}")), name, vec![]);
    }
    let location = url_parts(response.location().unwrap_or(""));
    for (part, name) in location.iter().zip(part_names(&location)) {
        add(part.value(), Place::Location, part.name, vec![noun(&name)]);
    }
    for (index, value) in parsed.find_in_page(wanted, OCCURRENCES_MAX) {
        let element = &parsed.elements()[index];
        if element.kind != ElementKind::Link {
            add(value, Place::Element(index), &element.name, vec![noun(&element.name)]);
            continue;
        }
        let parts = url_parts(&element.value);
        for (part, name) in parts.iter().zip(part_names(&parts)).filter(|it| it.0.value() == value)
        {
            add(part.value(), Place::Element(index), part.name, vec![noun(&name)]);
        }
    }
}

/// What the field at a pointer is the ID of, in a response whose own `id` has these nouns.
fn json_nouns(pointer: &str, own_nouns: &[String], has_id: impl Fn() -> bool) -> Vec<String> {
    let key = pointer.rsplit('/').next().unwrap_or_default();
    if !is_id_name(key) {
        return Vec::new();
    }

    let named = noun(pointer);
    let is_in_envelope = ["item", "list", "row"].contains(&&*named) && !has_id();
    let is_own = noun(key).is_empty() && (named.is_empty() || is_in_envelope);
    [named].into_iter().chain(own_nouns.iter().filter(|_| is_own).cloned()).collect()
}

/// A name for each part of a URL. In `/tasks/edit/1` and `/tasks?id=1`, that includes `tasks`.
pub(super) fn part_names(parts: &[UrlPart<'_>]) -> Vec<String> {
    let mut topic = "root";
    let names = parts.iter().map(|part| {
        let has_noun = !may_be_id(part.name) && !noun(part.name).is_empty();
        let name = match (part.is_parameter, has_noun) {
            (_, true) => part.name.into(),
            (true, false) => format!("{topic}_{}", part.name),
            (false, false) => topic.into(),
        };
        let segment = part.encoded;
        if !part.is_parameter
            && segment.len() < 50
            && !may_be_id(segment)
            && !noun(segment).is_empty()
        {
            topic = segment;
        }
        name
    });
    names.collect()
}

fn is_slug(value: &str, labels: &[Label]) -> bool {
    let words = words(value).join(" ") + " ";
    let mut titles =
        labels.iter().map(|it| splitbrain_stack_model::text::words(&it.value).join(" ") + " ");
    !value.contains(' ') && titles.any(|it| it.len() > 3 && words.starts_with(&it))
}

/// Replaces the wanted part of a URL with `{}`, and anything else that may change with `*`.
fn url_pattern(url: &str, name: Option<&String>, wanted: &Wanted<'_>) -> String {
    let parts = url_parts(url).into_iter().map(|part| {
        let text = match part.value() {
            value if name.is_some_and(|it| it == part.name) && value == wanted.value => "{}",
            value if may_be_id(&value) || is_slug(&value, wanted.labels) => "*",
            _ => part.encoded,
        };
        format!("{}{text}", part.prefix)
    });
    parts.collect()
}

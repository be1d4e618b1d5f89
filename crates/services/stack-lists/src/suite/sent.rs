//! The values in a request that may tie it to an earlier one.

use serde_json::Value;
use splitbrain_stack_model::messages::http::{form_decode, read_multipart, url_parts};
use splitbrain_stack_model::text::bare;

use crate::exchange::Exchange;
use crate::regex;
use crate::sources::{part_names, subject};
use crate::translate::is_about_transport;
use crate::values;

/// The rest of a bulk import says nothing new.
const VALUES_MAX: usize = 200;
const LENGTH_MAX: usize = 4_096;
/// A longer value is never a name or a short ID.
const NAME_MAX: usize = 100;

pub(super) struct Sent {
    pub(super) name: String,
    pub(super) value: String,
    pub(super) place: Place,
    /// What it may be the ID of, unless the value alone is unmistakable.
    pub(super) noun: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// The segment with this position.
    Path(usize),
    Field,
    Header,
    /// A header that says who the user is.
    Credential,
}

struct Collector {
    subject: String,
    values: Vec<Sent>,
}

pub(super) fn sent_values(exchange: &Exchange) -> Vec<Sent> {
    let request = &exchange.request;
    let mut collector = Collector { subject: subject(exchange), values: Vec::new() };

    for (name, value) in request.headers.iter().filter(|(name, _)| !is_about_transport(name)) {
        collector.add_header(name, value);
    }

    let parts = url_parts(&request.target);
    for (position, (part, name)) in parts.iter().zip(part_names(&parts)).enumerate() {
        match part.is_parameter {
            true => collector.add_field(&form_decode(&name), &part.value()),
            false => collector.add(&name, part.value(), Place::Path(position)),
        }
    }

    match read_multipart(request) {
        Some(parts) => {
            for part in parts.iter().filter(|part| part.file.is_none()) {
                collector.add_field(&part.name, &String::from_utf8_lossy(&part.bytes));
            }
        }
        None => collector.add_json("", &request.data()),
    }
    collector.values
}

impl Sent {
    /// Whether a later request may use it to refer to what this one has created.
    pub(super) fn may_name_object(&self) -> bool {
        let Self { name, value, place, .. } = self;
        let is_named = values::is_id_name(name) || values::is_usually_unique(name, value);
        let is_telling = value.len() >= 3 && value.parse::<u16>().is_err();

        match place {
            Place::Path(_) => values::is_distinctive(value),
            Place::Field => is_telling && is_named || values::is_distinctive(value),
            Place::Header | Place::Credential => false,
        }
    }

    /// Whether it looks like an ID that a client has generated, unlike an amount or a date.
    pub(super) fn may_be_generated(&self) -> bool {
        let Self { name, value, place, .. } = self;
        if let Ok(number) = value.parse::<u64>() {
            // A small number usually refers to a row from the setup.
            return number >= 10_000 && (values::is_id_name(name) || *place != Place::Field);
        }

        let is_code = value.contains(char::is_alphabetic)
            && regex!(r"^[\w.@+=-]+$").is_match(value)
            && values::may_be_id(value);
        is_code && *place != Place::Credential && !values::is_credential(name)
    }

    /// Whether its field gives something a name, instead of referring to it.
    pub(super) fn is_title(&self) -> bool {
        let Self { name, value, place, .. } = self;
        let is_reference = values::is_id_name(name) || values::is_account(name, value);
        *place == Place::Field
            && !is_reference
            && !values::is_distinctive(value)
            && values::is_usually_unique(name, value)
    }

    /// A token only shows that the user may act, and not what they act on.
    pub(super) fn is_token(&self) -> bool {
        self.place == Place::Credential || values::is_token_name(&self.name)
    }
}

impl Collector {
    fn add_header(&mut self, name: &str, value: &str) {
        let is_csrf = name.contains("csrf") || name.contains("xsrf");
        let is_credential = name == "authorization" || values::is_credential(name) && !is_csrf;
        let token = value.split_once(' ').filter(|_| is_credential).map_or(value, |it| it.1);
        let place = if is_credential { Place::Credential } else { Place::Header };
        self.add(name, token.into(), place);

        if let Some(user) = values::basic_user(value) {
            self.add("user", user, Place::Header);
        }
    }

    fn add_json(&mut self, name: &str, value: &Value) {
        match value {
            Value::Array(items) => {
                items.iter().take(VALUES_MAX).for_each(|item| self.add_json(name, item));
            }
            Value::Object(fields) => {
                for (key, field) in fields {
                    // The `id` in `{"order": {"id": 7}}` is that of an order.
                    let is_vague = values::noun(key).is_empty();
                    let name = if is_vague { format!("{name}_{key}") } else { key.clone() };
                    self.add_json(&name, field);
                }
            }
            Value::Null | Value::Bool(_) => {}
            _ => self.add_field(name, &bare(value)),
        }
    }

    /// Also adds the IDs inside a URL, a list or a query.
    fn add_field(&mut self, name: &str, value: &str) {
        // Many users share one test password.
        if values::is_password(name) || value.len() > LENGTH_MAX {
            return;
        }
        self.add(name, value.into(), Place::Field);

        if value.starts_with('/') || value.starts_with("http") {
            let parts = url_parts(value);
            let named = parts.iter().zip(part_names(&parts));
            for (part, name) in named.filter(|(part, _)| values::may_be_id(part.encoded)) {
                self.add(&name, part.value(), Place::Header);
            }
        } else if value.contains([',', '"', '(']) {
            let words = value.split(|it: char| !it.is_alphanumeric() && it != '-' && it != '_');
            let is_list = values::has_several_ids(value);
            for word in words.filter(|word| is_list || values::is_distinctive(word)) {
                self.add(name, word.into(), Place::Header);
            }
        }
    }

    fn add(&mut self, name: &str, value: String, place: Place) {
        if value.is_empty() || value.len() > LENGTH_MAX || self.values.len() >= VALUES_MAX {
            return;
        }

        let is_reference = matches!(place, Place::Path(_)) || values::is_id_name(name);
        let may_be_id = is_reference || values::has_digit(&value);
        let needs_noun = may_be_id && value.len() <= NAME_MAX && !values::is_distinctive(&value);
        let noun = needs_noun.then(|| match values::noun(name) {
            noun if noun.is_empty() || noun == "parent" => self.subject.clone(),
            noun => noun,
        });
        self.values.push(Sent { name: name.into(), value, place, noun });
    }
}

//! Translates a request's body, and moves it into a file if it is large.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use splitbrain_stack_model::messages::http::{
    JsonStep, JsonText, Message, Part, escape, form_decode, form_encode, json_scalar,
    map_json_scalars, map_literals, placeholders, read_multipart,
};
use splitbrain_stack_model::text::secrets::{card_numbers, named_secrets};

use super::{LONG_TEXT_MIN, Position, Translator};
use crate::body_draft::{BodyDraft, PartContent, PartDraft};
use crate::credentials::Credentials;
use crate::regex;
use crate::values;

/// A larger body goes into a file. So does a medium one, once the list has `INLINE_TOTAL` bytes.
const INLINE_MAX: usize = 16 << 10;
const INLINE_SMALL: usize = 1 << 10;
const INLINE_TOTAL: usize = 256 << 10;
/// Later items of an array, and later fields of a form, are only searched for secrets.
const ITEMS_MAX: usize = 200;
/// The same in a long JSON text, which is usually a bulk import.
const BULK_ITEMS_MAX: usize = 10;

impl Translator<'_, '_> {
    pub(super) fn body(&mut self, request: &Message) -> Option<BodyDraft> {
        request.body.first()?;
        if let Some(parts) = read_multipart(request) {
            let parts = parts.into_iter().map(|part| (part.name.clone(), self.part(part)));
            return Some(BodyDraft::Multipart(parts.collect()));
        }
        let Some(text) = text_of(&request.body) else {
            return Some(BodyDraft::File(self.upload("body", request.body.clone())));
        };
        let media_type = request.header("content-type").unwrap_or("").to_lowercase();
        Some(if text.trim_start().starts_with(['{', '[']) && JsonText::parse(text).is_ok() {
            let template = self.json(text);
            self.inline_or_file(template, "body.json", BodyDraft::Json)
        } else if media_type.contains("urlencoded") && text.contains('=') {
            let template = self.form(text);
            self.inline_or_file(template, "body.form", BodyDraft::Form)
        } else {
            let template = self.text("body", text, Position::Text);
            self.note_if_kept("body", text, &template);
            self.inline_or_file(template, "body.txt", BodyDraft::Text)
        })
    }

    fn inline_or_file(
        &mut self,
        template: String,
        file_name: &str,
        inline: fn(String) -> BodyDraft,
    ) -> BodyDraft {
        if self.fits_inline(&template) {
            inline(template)
        } else {
            BodyDraft::Template(self.upload(file_name, template.into()))
        }
    }

    fn fits_inline(&mut self, template: &str) -> bool {
        let limit = if self.inline_bytes < INLINE_TOTAL { INLINE_MAX } else { INLINE_SMALL };
        let fits = template.len() <= limit;
        self.inline_bytes += if fits { template.len() } else { 0 };
        fits
    }

    /// Replaces values in place, so that the order, numbers and whitespace stay as they are.
    fn json(&mut self, text: &str) -> String {
        let items_max = if text.len() < LONG_TEXT_MIN { ITEMS_MAX } else { BULK_ITEMS_MAX };
        map_json_scalars(text, &mut |path, literal| {
            let is_string = literal.starts_with('"');
            if !is_string && !literal.ends_with(|last: char| last.is_ascii_digit()) {
                return None;
            }
            let position = if is_string { Position::JsonString } else { Position::JsonNumber };
            let value = json_scalar(literal);
            let is_late =
                |step: &JsonStep<'_>| matches!(step, JsonStep::Index(at) if *at >= items_max);
            let template = if path.iter().any(is_late) {
                self.only_secrets(&value, position)
            } else {
                match field_name(path).as_str() {
                    "operationName" => None,
                    name => self.field(name, &value, position),
                }
            };
            match template {
                Some(template) => Some(respell_json(&template, literal)),
                None => literal.contains('{').then(|| escape(literal)),
            }
        })
    }

    fn form(&mut self, text: &str) -> String {
        let mut fields = Vec::new();
        for (index, field) in text.split('&').enumerate() {
            let (name, encoded) = field.split_once('=').unwrap_or(("", field));
            let value = form_decode(encoded);
            let template = match index {
                ..ITEMS_MAX => self.field(&form_decode(name), &value, Position::Form),
                _ => self.only_secrets(&value, Position::Form),
            };
            if template.is_some() && value.contains(char::REPLACEMENT_CHARACTER) {
                let name = form_decode(name);
                let note =
                    format!("The value of {name} is not UTF-8, so the list sends another one.");
                self.result.draft.notes.push(note);
            }
            let prefix = escape(&field[..field.len() - encoded.len()]);
            fields
                .push(prefix + &template.map_or(escape(encoded), |it| respell(&it, encoded, true)));
        }
        fields.join("&")
    }

    fn part(&mut self, part: Part) -> PartDraft {
        let Part { name: field, file, bytes } = part;
        let Some((name, media_type)) = file else { return self.value_part(&field, bytes) };
        if name.is_empty() {
            return PartDraft::NoFile;
        }
        let content = match text_of(&bytes).filter(|text| self.needs_template(&name, text)) {
            Some(text) => {
                let template = self.embedded(text);
                self.note_if_kept(&field, text, &template);
                PartContent::Text(template)
            }
            None => PartContent::Upload(self.upload(&name, bytes)),
        };
        PartDraft::File { content, name: self.plain_text(&name), media_type: escape(&media_type) }
    }

    fn value_part(&mut self, name: &str, bytes: Vec<u8>) -> PartDraft {
        if let Ok(value) = str::from_utf8(&bytes) {
            let template = self.field(name, value, Position::Form).unwrap_or_else(|| escape(value));
            let needs_placeholders =
                template.len() < LONG_TEXT_MIN && !placeholders(&template).is_empty();
            if needs_placeholders || self.fits_inline(&template) {
                return PartDraft::Value(template);
            }
        }
        PartDraft::ValueFile(self.upload(name, bytes))
    }

    /// Whether an upload is JSON that a script has built, or a short text with a credential.
    fn needs_template(&self, file_name: &str, text: &str) -> bool {
        if text.len() >= LONG_TEXT_MIN || has_secret_column(text) {
            return false;
        }
        let json = serde_json::from_str::<Value>(text);
        json.is_ok_and(|json| file_name == "blob" || Credentials::are_in(&json, self.secret_fields))
            || self.has_secret(text)
    }

    fn has_secret(&self, text: &str) -> bool {
        !self.all_secrets.redactor.find(text).is_empty()
            || !named_secrets(text).is_empty()
            || !card_numbers(text).is_empty()
    }

    fn upload(&mut self, name: &str, bytes: Vec<u8>) -> String {
        let mut name = name.to_owned();
        self.all_secrets.redactor.hide_known(&mut name);
        let name = regex!(r"[^\w.-]").replace_all(&name, "_");
        let number = self.hints.uploads + self.result.draft.uploads.len() + 1;
        let name = format!("{number}-{}", &name[name.len().saturating_sub(60)..]);
        let is_private = match text_of(&bytes) {
            Some(text) if placeholders(text).is_empty() => {
                self.has_secret(text) || has_secret_column(text)
            }
            _ => !self.all_secrets.redactor.find(&String::from_utf8_lossy(&bytes)).is_empty(),
        };
        let draft = &mut self.result.draft;
        if bytes.is_empty() {
            draft.notes.push(format!("The upload {name} is empty. Browsers leave files out of a HAR export, so replace it with the real file."));
        } else if is_private {
            draft.notes.push(format!("The upload {name} contains a secret, so Git ignores it. Provide it in CI, or replace it with a harmless file."));
            draft.private_uploads.insert(name.clone());
        }
        draft.uploads.insert(name.clone(), bytes);
        name
    }
}

/// Whether it is a table, such as a CSV file, with a column of passwords or keys.
fn has_secret_column(text: &str) -> bool {
    let header = text.lines().next().filter(|line| line.len() < 2_000).unwrap_or_default();
    let columns: Vec<&str> = header.split([',', ';', '\t']).collect();
    let is_table = columns.len() > 1 && !header.contains(['{', '=', ':']);
    is_table && columns.into_iter().any(values::is_credential)
}

fn text_of(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok().filter(|_| !bytes.contains(&0))
}

/// A JSON value's key. One such as `id` or `first` also gets the keys above it.
fn field_name(path: &[JsonStep<'_>]) -> String {
    let mut name = String::new();
    for step in path {
        let JsonStep::Key(key) = step else { continue };
        let is_vague = values::noun(key).is_empty() || ["first", "second"].contains(&&**key);
        let is_card_field = key == "number" && name.to_lowercase().ends_with("card");
        name = if is_vague || is_card_field { format!("{name}_{key}") } else { key.to_string() };
    }
    name
}

/// A template as a JSON string, with the same escapes as the recorded one.
fn respell_json(template: &str, recorded: &str) -> String {
    let mut literal = Value::from(template).to_string();
    let optional = regex!(r"\\\\|\\/|(\\u[dD][89abAB][[:xdigit:]]{2})?\\u[[:xdigit:]]{4}");
    let start = &recorded[..recorded.floor_char_boundary(4_000)];
    let escapes: BTreeSet<&str> = optional.find_iter(start).map(|it| it.as_str()).collect();
    for escape in escapes {
        let letter = json_scalar(&format!("\"{escape}\"")).into_owned();
        // The others are escaped anyway, or may be part of a placeholder.
        if !letter.contains(|it: char| {
            it.is_control() || it.is_ascii_alphanumeric() || "\"\\{}._-".contains(it)
        }) {
            literal = literal.replace(&letter, escape);
        }
    }
    literal
}

/// URL-encodes the text of a template in the same way as the recorded value. Encoders disagree on
/// what to escape, so each character keeps the spelling that it had there.
pub fn respell(template: &str, recorded: &str, is_parameter: bool) -> String {
    let mut spellings = BTreeMap::from([(' ', if is_parameter { "+" } else { "%20" })]);
    let escape_sequence =
        regex!(r"%[0-7][[:xdigit:]]|%[c-fC-F][[:xdigit:]](%[89abAB][[:xdigit:]])+|.");
    for spelling in escape_sequence.find_iter(&recorded[..recorded.floor_char_boundary(4_000)]) {
        let spelling = spelling.as_str();
        let is_plus = spelling == "+" && !is_parameter;
        let letter = if is_plus { Some('+') } else { form_decode(spelling).chars().next() };
        // A brace could form a placeholder, and these others could prevent one.
        if !["{", "$", "%"].contains(&spelling) {
            spellings.extend(letter.map(|letter| (letter, spelling)));
        }
    }
    map_literals(template, &|text| {
        let spell = |letter: char| match spellings.get(&letter) {
            Some(spelling) => (*spelling).to_owned(),
            None => form_encode(letter.encode_utf8(&mut [0; 4])),
        };
        text.chars().map(spell).collect()
    })
}

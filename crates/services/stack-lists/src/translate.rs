//! Turns recorded requests into templates, with a placeholder for each value that changes.

mod body;
mod embedded;
mod message;
mod pauses;
mod secrets;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

pub use body::respell;
pub(crate) use message::{is_about_transport, is_signup, sent_cookies};
use secrets::AllSecrets;
use serde_json::json;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::config::dotenv::Variables;
use splitbrain_stack_model::messages::http::{
    escape, form_decode, placeholders, split_origin, url_parts,
};
use splitbrain_stack_model::text::secrets::{
    Secrets, is_encoded_file, is_unmistakable, keys_in, secret_shapes,
};

use super::credentials::{Credentials, SecretFields};
use super::sources::{Interrupted, Label, Source, Sources, Wanted, part_names, subject};
use super::values;
use crate::client_draft::ClientDraft;
use crate::document::Names;
use crate::exchange::Exchange;
use crate::regex;

/// A shorter value would also match unrelated text.
const EMBEDDED_MIN: usize = 8;
/// Limits the number of values that are searched for in every later one.
const TYPED_MAX: usize = 500;
/// A text this long is only searched for secrets.
const LONG_TEXT_MIN: usize = 64 << 10;
/// Each round may discover further values, inside those that it could not link.
const ROUNDS_MAX: usize = 8;

#[derive(Default)]
pub struct Translation {
    pub draft: ClientDraft,
    /// The values that the user or their browser made up.
    pub typed: Vec<Typed>,
    /// The fields whose recorded text is still in the list, with their templates.
    pub kept: Vec<(String, String)>,
    /// The IDs in writes that no response explains.
    pub fixed_ids: BTreeSet<String>,
    /// The requests that wait less than they did in the recording.
    pub shortened_pauses: BTreeSet<usize>,
}

pub struct Typed {
    pub request: usize,
    pub name: String,
    pub value: String,
    pub is_unique: bool,
}

/// What is known about a visit, apart from its own requests.
#[derive(Clone, Default)]
pub struct Hints {
    /// The names of further fields to keep out of the list.
    pub secret_fields: Vec<String>,
    /// Further values to keep out of it.
    pub secrets: Secrets,
    /// The variables that other sessions of the same list use, and the number of their uploads.
    pub variables: Variables,
    pub uploads: usize,
    /// The values that the client has generated for a single request.
    pub new_ids: BTreeSet<String>,
    /// For a request, a field and its value, the response that has that ID under another name.
    pub renamed_ids: BTreeMap<(usize, String, String), usize>,
}

/// Where a translation departs from its usual guesses.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Guesses {
    /// The typed-in values whose uniqueness is the opposite.
    pub(crate) reversed: BTreeSet<String>,
    /// The requests that wait as long as they did in the recording.
    pub(crate) long_pauses: BTreeSet<usize>,
    /// The requests that may be rejected with this status, because their work has been done.
    pub(crate) conflicts: BTreeMap<usize, u16>,
    /// Whether the renamed IDs of the hints are mere coincidences.
    pub(crate) distrusts_renamed_ids: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Path,
    /// A query parameter or header.
    Head,
    Form,
    JsonString,
    JsonNumber,
    /// A whole body, or part of a longer text.
    Text,
}

struct Translator<'a, 'visit> {
    exchanges: &'a [Exchange],
    sources: &'a Sources<'visit>,
    hints: &'a Hints,
    guesses: &'a Guesses,
    secret_fields: &'a SecretFields,
    all_secrets: &'a AllSecrets,
    result: Translation,
    /// The variable for each secret, and how many variables have each name.
    variables: BTreeMap<String, String>,
    variable_counts: BTreeMap<String, usize>,
    /// The size of the bodies that are written into the list.
    inline_bytes: usize,
    names: Names,
    labels: Vec<Label>,
    /// The template for each value that is the same thing wherever it appears.
    known: BTreeMap<String, String>,
    /// The name of each capture, by response and expression.
    captures: BTreeMap<(usize, String), String>,
    /// The path segments that the user knew before any response had them.
    fixed: BTreeSet<String>,
    /// The credentials in the current request, which may repeat them under any name.
    credentials: Credentials,
    is_write: bool,
    is_login: bool,
    is_graphql: bool,
}

/// What stays the same when a visit is translated again.
pub struct Translations<'a> {
    exchanges: &'a [Exchange],
    sources: Sources<'a>,
    system: &'a System,
    hints: &'a Hints,
    secret_fields: SecretFields,
}

impl<'a> Translations<'a> {
    pub(crate) fn has_renamed_ids(&self) -> bool {
        !self.hints.renamed_ids.is_empty()
    }

    pub fn new(
        exchanges: &'a [Exchange],
        system: &'a System,
        hints: &'a Hints,
        stop: &'a AtomicBool,
    ) -> Self {
        let sources = Sources::new(exchanges, stop);
        let secret_fields = SecretFields::new(sources.elements(), &hints.secret_fields);
        Self { exchanges, sources, system, hints, secret_fields }
    }

    pub fn translate(&mut self, guesses: &Guesses) -> Result<Translation, Interrupted> {
        let mut declared = self.hints.secrets.clone();
        declared.extend(&self.system.secrets);
        let mut variables = self.hints.variables.clone();

        let first = self.with_all_sources(guesses, &AllSecrets::of(&variables, &declared))?;
        if first.draft.credentials.is_empty() {
            return Ok(first);
        }

        variables.extend(first.draft.credentials);
        self.with_all_sources(guesses, &AllSecrets::of(&variables, &declared))
    }

    /// The responses are only indexed for the values that a translation has asked about.
    fn with_all_sources(
        &mut self,
        guesses: &Guesses,
        all_secrets: &AllSecrets,
    ) -> Result<Translation, Interrupted> {
        for _ in 1..ROUNDS_MAX {
            let translation = self.once(guesses, all_secrets)?;
            if !self.sources.index_missed_values()? {
                return Ok(translation);
            }
        }
        self.once(guesses, all_secrets)
    }

    fn once(
        &self,
        guesses: &Guesses,
        all_secrets: &AllSecrets,
    ) -> Result<Translation, Interrupted> {
        let mut translator = Translator {
            exchanges: self.exchanges,
            sources: &self.sources,
            hints: self.hints,
            guesses,
            secret_fields: &self.secret_fields,
            all_secrets,
            result: Translation::default(),
            variables: all_secrets.variables.clone(),
            variable_counts: BTreeMap::new(),
            inline_bytes: 0,
            names: Names::default(),
            labels: Vec::new(),
            known: BTreeMap::new(),
            captures: BTreeMap::new(),
            fixed: BTreeSet::new(),
            credentials: Credentials::default(),
            is_write: false,
            is_login: false,
            is_graphql: false,
        };
        // A capture must not take the name of a machine.
        for program in &self.system.programs {
            translator.names.add(&program.name);
        }
        for exchange in self.exchanges {
            self.sources.check_for_interrupt()?;
            let request = translator.request(exchange);
            translator.result.draft.requests.push(request);
        }
        translator.result.draft.starts_new_sessions = true;
        Ok(translator.result)
    }
}

impl Translator<'_, '_> {
    fn text(&mut self, name: &str, value: &str, position: Position) -> String {
        match position {
            Position::Text => self.embedded(value),
            _ => self.template(name, value, position).unwrap_or_else(|| self.embedded(value)),
        }
    }

    /// Translates a field of a body, and notes if its text stays in the list. Returns `None` if the
    /// value has no placeholders.
    fn field(&mut self, name: &str, value: &str, position: Position) -> Option<String> {
        let template = match position {
            Position::JsonNumber => self.template(name, value, position).unwrap_or(value.into()),
            _ => self.text(name, value, position),
        };
        self.note_if_kept(name, value, &template);
        Some(template).filter(|template| template != value && *template != escape(value))
    }

    fn note_if_kept(&mut self, name: &str, value: &str, template: &str) {
        // Flags and small numbers would only crowd out the values that are worth a look.
        let is_trivial = value.len() < 3 || ["true", "false"].contains(&value);
        if is_trivial || value.len() >= LONG_TEXT_MIN || self.result.kept.len() >= TYPED_MAX {
            return;
        }
        let is_replaced =
            matches!(&placeholders(template)[..], [only] if only.len() + 2 == template.len());
        let wanted = Wanted { request: self.current(), name, value, labels: &self.labels };
        let field = (name.trim_start_matches('_').to_owned(), template.to_owned());
        if !is_replaced && !self.sources.is_offered(&wanted) && !self.result.kept.contains(&field) {
            self.result.kept.push(field);
        }
    }

    fn url(&mut self, url: &str) -> String {
        let (origin, parts) = (split_origin(url).0, url_parts(url));
        let machine = self.exchanges.iter().find(|it| it.origin == origin).map(|it| &it.machine);
        let mut template =
            machine.map_or(escape(origin), |it| format!("http://localhost:{{{it}.port}}"));
        for (part, name) in parts.iter().zip(part_names(&parts)) {
            let position = if part.is_parameter { Position::Head } else { Position::Path };
            template += &escape(part.prefix);
            let value = part.value();
            let name = if part.is_parameter { form_decode(&name) } else { name };
            let found = self.template(&name, &value, position).or_else(|| {
                if part.is_parameter && part.name == "key" && values::is_distinctive(&value) {
                    return Some(self.credential("key", &value, position));
                }
                let has_fields = value.starts_with(['{', '[']) || value.contains("://");
                let template =
                    if has_fields { self.embedded(&value) } else { self.plain_text(&value) };
                Some(template).filter(|template| *template != escape(&value))
            });
            if part.is_parameter {
                self.note_if_kept(
                    &form_decode(part.name),
                    &value,
                    found.as_deref().unwrap_or(&value),
                );
            }
            // A placeholder's value is escaped when it is sent, but the text around it is not.
            let found = found.map(|text| respell(&text, part.encoded, part.is_parameter));
            template += &found.unwrap_or_else(|| escape(part.encoded));
        }
        template + &self.embedded(url.find('#').map_or("", |at| &url[at..]))
    }

    /// Returns `None` for a value that can stay as it is.
    fn template(&mut self, name: &str, value: &str, position: Position) -> Option<String> {
        let is_named = position != Position::Path;
        if ["", "true", "false", "on"].contains(&value) {
            return None;
        } else if value.len() >= LONG_TEXT_MIN
            || is_encoded_file(value) && !values::is_credential(name)
        {
            return self.only_secrets(value, position);
        } else if (!is_named || values::is_reference(name)) && values::has_several_ids(value) {
            return Some(self.list(name, value, position)).filter(|it| it != value);
        }
        let wanted = Wanted { request: self.current(), name, value, labels: &self.labels };
        let is_offered = self.sources.is_offered(&wanted);
        let source =
            if is_named { self.sources.find(&wanted) } else { self.sources.find_segment(&wanted) };
        let source = source.or_else(|| self.renamed_source(&wanted));
        let role = self.credential_name(name, value);
        // With a source or a number, a plural is more likely a list of IDs or a count.
        let may_be_plural = source.is_none() && position != Position::JsonNumber;
        let role =
            values::singular_credential(role).filter(|_| may_be_plural).unwrap_or(role.into());
        let is_generated = source.is_some() && values::is_random(value);
        if is_named && values::is_password(&role) && !is_generated {
            return Some(self.credential(&role, value, position));
        }
        let is_url = value.starts_with('/') && !values::is_random(value)
            || self.exchanges.iter().any(|it| it.origin == split_origin(value).0);
        if let Some(label) = self.labels.iter().find(|it| it.value == value) {
            return Some(label.template.clone());
        } else if is_url && value.len() < 2_000 && value.matches('/').count() < 20 {
            return Some(self.url(value)).filter(|it| *it != escape(value));
        }
        let was_typed = self.was_typed(name, value);
        let segment = format!("{name}/{value}");
        let source = source.or_else(|| self.csrf_source(name, position));
        let is_unexplained =
            self.is_write && values::may_be_id(value) && !self.sources.is_preexisting(&wanted);
        if let Some(source) = source.filter(|_| !was_typed && !self.fixed.contains(&segment)) {
            return Some(self.capture(source, name, value, position));
        } else if let Some(template) = self.secret(name, &role, value, position, is_offered) {
            return Some(template);
        } else if !is_named {
            let is_new = values::is_uuid(value) || self.hints.new_ids.contains(value);
            if is_unexplained && !is_new {
                self.result.fixed_ids.insert(segment);
            } else if value.parse::<u64>().is_err() {
                self.fixed.insert(segment);
            }
        }
        let unique = (!is_offered && !was_typed).then(|| self.typed_in(name, value, position));
        let is_account = is_named && self.is_login && values::is_account(name, value)
            || is_unmistakable(value) && self.variables.contains_key(value);
        let template =
            unique.flatten().or_else(|| is_account.then(|| self.credential(name, value, position)));
        let template = template.or_else(|| self.known.get(value).cloned());
        let is_id = is_named && values::is_reference(name) && value != "0";
        if template.is_none() && is_id && is_unexplained && !is_offered {
            self.result.fixed_ids.insert(format!("{}={value}", name.trim_start_matches('_')));
        }
        template
    }

    /// The template for a value that no response has as a whole, if it is or contains a secret.
    fn secret(
        &mut self,
        name: &str,
        role: &str,
        value: &str,
        position: Position,
        is_offered: bool,
    ) -> Option<String> {
        let is_token =
            position != Position::Path && values::is_token_name(role) && value.len() >= 4;
        let is_whole = Self::has_secret_shape(value);
        let is_known = self.variables.get(value).is_some_and(|name| !name.starts_with("LOGIN"));
        if is_known && is_unmistakable(value) || is_whole && !keys_in(value).is_empty() {
            return Some(self.credential(role, value, position));
        }
        if self.linked_words(value).iter().any(|(range, _)| range.len() < value.len()) {
            let template = self.plain_text(value);
            let mut words = template.split(|letter: char| !letter.is_alphanumeric());
            if !is_token || !words.any(values::is_distinctive) {
                return Some(if is_token { template } else { self.embedded(value) });
            }
        }
        if is_token && !is_offered {
            return Some(self.credential(role, value, position));
        } else if is_whole {
            return Some(self.random(name, value, position));
        }
        let has_secret = values::url_secrets(value).next().is_some()
            || !secret_shapes(value).is_empty()
            || !self.named_secrets(value).is_empty()
            || !self.all_secrets.redactor.find(value).is_empty();
        has_secret.then(|| self.embedded(value))
    }

    /// A random string is a secret, unless it turns out to be an ID that has to be new each time.
    fn random(&mut self, name: &str, value: &str, position: Position) -> String {
        if let Some(template) = self.known.get(value) {
            return template.clone();
        }
        let unique = self.typed_in(name, value, position);
        unique.unwrap_or_else(|| self.credential(name, value, position))
    }

    fn was_typed(&self, name: &str, value: &str) -> bool {
        let mut typed = self.result.typed.iter();
        typed.any(|it| it.value == value && (it.name == name || value.parse::<u32>().is_err()))
    }

    /// The name that decides whether a value is a credential.
    fn credential_name<'a>(&'a self, name: &'a str, value: &str) -> &'a str {
        if let Some(role) = self.secret_fields.role(name) {
            return role;
        }
        let other = self.credentials.name_of(value);
        other
            .filter(|_| !values::is_password(name) && !values::is_usually_unique(name, ""))
            .unwrap_or(name)
    }

    fn renamed_source(&self, wanted: &Wanted<'_>) -> Option<Source> {
        let key = (wanted.request, wanted.name.into(), wanted.value.into());
        let response = self.hints.renamed_ids.get(&key)?;
        self.sources.in_response(wanted, *response).filter(|_| !self.guesses.distrusts_renamed_ids)
    }

    /// Where a CSRF token probably came from, if no response has it.
    fn csrf_source(&self, name: &str, position: Position) -> Option<Source> {
        let expression = match position {
            _ if !regex!(r"(?i)[cx]srf|token|nonce").is_match(name) => return None,
            Position::Form => format!("input {name}"),
            _ if name == "x-csrf-token" => "meta csrf-token".into(),
            _ => return None,
        };
        self.sources.in_last_page(self.current(), &expression)
    }

    fn typed_in(&mut self, name: &str, value: &str, position: Position) -> Option<String> {
        let is_new = self.hints.new_ids.contains(value);
        let is_usual = is_new || values::is_usually_unique(name, value);
        let is_code = value.contains("\":")
            || value.starts_with('{')
            || self.is_graphql && value.contains('{');
        let may_be_typed = match position {
            Position::Path => is_new || values::is_uuid(value),
            Position::Head => is_usual,
            _ => value.len() > 1 && value.len() < 200 && !is_code,
        };
        let has_secret = self
            .result
            .draft
            .credentials
            .values()
            .any(|it| it.len() >= EMBEDDED_MIN && value.contains(it));
        if !self.is_write || !may_be_typed || has_secret || self.result.typed.len() >= TYPED_MAX {
            return None;
        }

        // Base64 hides the name from a template, so its account has to stay the same.
        let mut logins = self.exchanges.iter().filter_map(|it| it.request.header("authorization"));
        if logins.any(|login| values::basic_user(login).is_some_and(|user| user == value)) {
            return None;
        }

        // A signup may look like a login. If it really is one, a new name fails and is reversed.
        let seems_unique = is_new || is_usual && !self.is_login;
        let is_unique = seems_unique != self.guesses.reversed.contains(value);
        let request = self.current();
        self.result.typed.push(Typed {
            request,
            name: name.into(),
            value: value.into(),
            is_unique,
        });
        let template = match self.labels.iter().filter(|it| values::is_uuid(&it.value)).count() {
            _ if !is_unique => return None,
            _ if position == Position::JsonNumber => "{number}".into(),
            _ if !values::is_uuid(value) => values::unique_template(value),
            0 => "{uuid}".into(),
            count => format!("{{uuid-{}}}", count + 1),
        };
        self.labels.push(Label { request, value: value.into(), template: template.clone() });
        Some(self.remember(value, template))
    }

    fn capture(&mut self, source: Source, name: &str, value: &str, position: Position) -> String {
        let Source { response, mut expression, is_number } = source;
        expression += match (position, is_number) {
            (Position::JsonNumber, false) => " as number",
            (Position::JsonString, true) => " as string",
            _ => "",
        };
        // In `/notes/archive?ids=1`, the name comes from the action.
        let action = values::is_id_list(name).then(|| subject(&self.exchanges[self.current()]));
        let wish = match values::noun(name) {
            _ if regex!(r"(?i)[cx]srf|authenticity").is_match(name) => "csrf".into(),
            _ if values::is_token_name(name) => "token".into(),
            noun if noun.is_empty() || action.as_ref() == Some(&noun) => {
                subject(&self.exchanges[response])
            }
            noun => noun,
        };
        let entry = self.captures.entry((response, expression.clone()));
        let name = entry.or_insert_with(|| self.names.add(&wish));
        self.result.draft.requests[response]["capture"][&*name] = json!(expression);
        let template = format!("{{{name}}}");
        if values::is_random(value) { self.remember(value, template) } else { template }
    }

    fn remember(&mut self, value: &str, template: String) -> String {
        if value.len() >= EMBEDDED_MIN && self.known.len() < TYPED_MAX {
            self.known.insert(value.into(), template.clone());
        }
        template
    }

    const fn current(&self) -> usize {
        self.result.draft.requests.len()
    }
}

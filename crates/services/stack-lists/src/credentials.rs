//! Finds the credentials in a request, including those whose own field has a harmless name.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use serde_json::{Map, Value};
use splitbrain_stack_model::collect::map_of;
use splitbrain_stack_model::messages::http::{
    Element, Message, form_decode, read_multipart, url_parts,
};
use splitbrain_stack_model::text::secrets::{Credential, passwords};
use splitbrain_stack_model::text::{bare, words};

use super::values::{
    is_credential, is_login_password, is_password, is_reference, is_usually_unique,
    singular_credential,
};
use crate::regex;

/// A shorter value is usually a flag, as in `show_password=1`.
const LENGTH_MIN: usize = 4;
/// The fields that say what the `value` next to them is.
const LABELS: [&str; 7] = ["name", "key", "field", "type", "id", "path", "label"];

/// The names of the fields that a page's inputs or the user have declared to be secret.
#[derive(Default)]
pub(super) struct SecretFields(BTreeMap<String, &'static str>);

#[derive(Default)]
pub(super) struct Credentials {
    /// For each credential, the name that shows it to be one.
    names: BTreeMap<String, String>,
    has_password: bool,
}

/// Searches one request.
struct Search<'a> {
    declared: &'a SecretFields,
    found: Credentials,
    /// What each field name means. A large body repeats the same few.
    meanings: BTreeMap<String, Meaning>,
}

#[derive(Clone, Copy)]
struct Meaning {
    is_password: bool,
    is_credential: bool,
    is_collection: bool,
}

impl SecretFields {
    pub(super) fn new<'a>(inputs: impl Iterator<Item = &'a Element>, chosen: &[String]) -> Self {
        let mut fields = Self::default();
        for input in inputs {
            let role = match input.credential {
                Some(Credential::Password) => "password",
                Some(_) => "card_number",
                None => continue,
            };
            fields.add(&input.name, role);
            fields.add(&input.id, role);
        }
        for name in chosen {
            fields.add(name, "secret");
        }
        fields
    }

    /// A name that says what the field holds, if it was declared.
    pub(super) fn role(&self, name: &str) -> Option<&'static str> {
        (!self.0.is_empty()).then(|| self.0.get(&last_key(name)).copied()).flatten()
    }

    fn add(&mut self, name: &str, role: &'static str) {
        if !name.is_empty() {
            self.0.insert(last_key(name), role);
        }
    }
}

/// `pin` for `user[pin]`, because a script may send that input as `{"user": {"pin": ...}}`.
pub fn last_key(name: &str) -> String {
    let mut keys = name.split(['[', ']', '.']).filter(|key| !key.is_empty());
    keys.next_back().unwrap_or(name).trim_start_matches('_').to_lowercase()
}

impl Credentials {
    pub(super) fn of(request: &Message, declared: &SecretFields) -> Self {
        let query = url_parts(&request.target).into_iter().filter(|it| it.is_parameter);
        let parts = read_multipart(request).into_iter().flatten();
        let parts = parts.filter_map(|it| Some((it.name, String::from_utf8(it.bytes).ok()?)));
        let mut search = Search::new(declared);
        search.add("", &query.map(|it| (form_decode(it.name), it.value())).collect());
        search.add("", &parts.collect());
        let data = request.data();
        search.add("", &data);
        // These may be in a GraphQL query or in XML.
        let text = data["query"].as_str().or(data.as_str()).unwrap_or("");
        search.found.has_password |= passwords(text).next().is_some();
        search.found
    }

    pub(super) fn are_in(json: &Value, declared: &SecretFields) -> bool {
        let mut search = Search::new(declared);
        search.add("", json);
        !search.found.names.is_empty()
    }

    pub(super) fn name_of(&self, value: &str) -> Option<&str> {
        self.names.get(value).map(String::as_str)
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &String> {
        self.names.keys()
    }

    pub(super) const fn has_password(&self) -> bool {
        self.has_password
    }
}

impl<'a> Search<'a> {
    fn new(declared: &'a SecretFields) -> Self {
        Self { declared, found: Credentials::default(), meanings: BTreeMap::new() }
    }

    fn meaning(&mut self, name: &str) -> Meaning {
        if let Some(meaning) = self.meanings.get(name) {
            return *meaning;
        }
        let role = self.declared.role(name).unwrap_or(name);
        let meaning = Meaning {
            is_password: is_password(role),
            is_credential: names_credentials(role),
            is_collection: singular_credential(role).is_some(),
        };
        self.meanings.insert(name.into(), meaning);
        meaning
    }

    fn add(&mut self, name: &str, value: &Value) {
        match nested_json(value).as_ref().unwrap_or(value) {
            Value::Array(items) => match &items[..] {
                // A name and its value, unless both are names.
                [Value::String(label), Value::String(text)]
                    if !self.meaning(name).is_credential
                        && self.meaning(label).is_credential
                        && !self.meaning(text).is_credential
                        && !is_metadata(text) =>
                {
                    self.add_secret(label, text.clone());
                }
                _ => items.iter().for_each(|it| self.add(name, it)),
            },
            Value::Object(fields) => self.add_fields(name, fields),
            Value::Null | Value::Bool(_) => {}
            value => {
                let meaning = self.meaning(name);
                if meaning.is_password || value.is_string() && meaning.is_credential {
                    self.add_secret(name, bare(value));
                }
            }
        }
    }

    fn add_secret(&mut self, name: &str, value: String) {
        let role = self.declared.role(name).unwrap_or(name);
        self.found.has_password |= is_login_password(role) && !value.is_empty();
        if value.len() >= LENGTH_MIN && !self.found.name_of(&value).is_some_and(is_password) {
            self.found.names.insert(value, role.into());
        }
    }

    fn add_fields(&mut self, parent: &str, fields: &Map<String, Value>) {
        let arguments = graphql_arguments(fields);
        let siblings =
            LazyCell::new(|| map_of(fields.iter().map(|it| (words(it.0).concat(), it.1))));
        let is_collection = self.meaning(parent).is_collection;
        for (key, value) in fields {
            if key == "variables"
                && let Value::Object(all) = nested_json(value).as_ref().unwrap_or(value)
                && !arguments.is_empty()
            {
                for (variable, it) in all {
                    self.add(arguments.get(&**variable).copied().unwrap_or(variable), it);
                }
                continue;
            }
            let may_be_labeled = key.contains("alue") || key.contains("ALUE");
            let joined = if may_be_labeled { words(key).concat() } else { String::new() };
            let name = if let Some(prefix) = joined.strip_suffix("value") {
                let labels = LABELS.iter().filter_map(|it| siblings.get(&format!("{prefix}{it}")));
                labels.filter_map(|it| it.as_str()).chain([parent]).find(|it| names_credentials(it))
            } else if key == "number" && parent.to_lowercase().ends_with("card") {
                Some("card_number")
            } else {
                // `secrets.stripe` is a secret, but `credentials.username` is not.
                let is_secret = is_collection && !is_credential(key) && !is_metadata(key);
                is_secret.then_some(parent)
            };
            self.add(name.unwrap_or(key), value);
        }
    }
}

fn names_credentials(name: &str) -> bool {
    name.len() <= 100 && (is_credential(name) || singular_credential(name).is_some())
}

fn is_metadata(key: &str) -> bool {
    is_reference(key)
        || is_usually_unique(key, "")
        || regex!("(?i)(mail|type|label|description)$").is_match(key)
}

/// The variables that a GraphQL query passes as credentials, as in `login(password: $p)`.
fn graphql_arguments(fields: &Map<String, Value>) -> BTreeMap<&str, &str> {
    let Some(query) = fields.get("query").and_then(Value::as_str) else { return BTreeMap::new() };
    let uses = regex!(r"(\w+)\s*:[\s\[]*\$(\w+)").captures_iter(query).map(|it| it.extract().1);
    uses.map(|[name, variable]| (variable, name)).filter(|it| names_credentials(it.1)).collect()
}

fn nested_json(value: &Value) -> Option<Value> {
    serde_json::from_str(value.as_str().filter(|it| it.trim_start().starts_with(['{', '[']))?).ok()
}

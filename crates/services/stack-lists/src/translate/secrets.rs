//! Moves the secrets in a request to the client's env file.

use std::collections::BTreeMap;
use std::ops::Range;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::AS_NUMBER;
use splitbrain_stack_model::config::dotenv::Variables;
use splitbrain_stack_model::messages::http::escape;
use splitbrain_stack_model::text::secrets::{
    Credential, Secrets, is_encoded_file, named_secrets, secret_shapes,
};
use splitbrain_stack_model::text::words;

use super::{Position, Translator};
use crate::client_draft::secrets_in;
use crate::values;

/// The secrets of the whole visit, as an earlier translation has found them. A request may send
/// one under a harmless name or in another encoding, even before the one that gives it away.
pub(super) struct AllSecrets {
    pub(super) redactor: Secrets,
    /// The variable for each value.
    pub(super) variables: BTreeMap<String, String>,
}

impl AllSecrets {
    /// `declared` are the secrets of the project itself.
    pub(super) fn of(variables: &Variables, declared: &Secrets) -> Self {
        let mut secrets = secrets_in(variables);
        secrets.extend(declared);

        let variables = variables.iter().map(|(name, value)| (value.clone(), name.clone()));
        Self { redactor: secrets.unmistakable(""), variables: variables.collect() }
    }
}

impl Translator<'_, '_> {
    /// Returns the placeholder for a secret. Its variable is named after the kind of field.
    pub(super) fn credential(&mut self, name: &str, value: &str, position: Position) -> String {
        let variable = match self.variables.get(value) {
            Some(variable) => variable.clone(),
            None => self.new_variable(name, value),
        };
        self.variables.insert(value.into(), variable.clone());
        self.result.draft.credentials.insert(variable.clone(), value.into());
        let template = self.remember(value, format!("{{env.{variable}}}"));
        match position {
            Position::JsonNumber => format!("{{env.{variable}{AS_NUMBER}}}"),
            _ => template,
        }
    }

    fn new_variable(&mut self, name: &str, value: &str) -> String {
        let own_name = words(name).join("_").to_uppercase();
        let base = match Credential::named(name) {
            Some(Credential::Password) => "PASSWORD",
            Some(Credential::Personal)
                if own_name.is_ascii() && own_name.starts_with(char::is_alphabetic) =>
            {
                &own_name
            }
            _ if values::is_account(name, value) => "LOGIN",
            _ if own_name.ends_with("KEY") => "API_KEY",
            Some(Credential::Token) => "TOKEN",
            _ => "SECRET",
        };
        let count = self.variable_counts.entry(base.into()).or_default();
        loop {
            *count += 1;
            let variable = if *count == 1 { base.into() } else { format!("{base}_{count}") };
            let is_taken = self.result.draft.credentials.contains_key(&variable)
                || self.all_secrets.variables.values().any(|other| *other == variable);
            if !is_taken {
                return variable;
            }
        }
    }

    /// Whether the value as a whole is a key, a card number or a random string.
    pub(super) fn has_secret_shape(value: &str) -> bool {
        let unpadded = value.trim_end_matches('=').len();
        matches!(&secret_shapes(value)[..], [only] if only.start == 0 && only.end >= unpadded)
    }

    /// Translates a value in a large body, for which a full search would take too long. Returns
    /// `None` if it can stay as it is.
    pub(super) fn only_secrets(&mut self, value: &str, position: Position) -> Option<String> {
        const SHORTEST: usize = 8;
        if let Some(name) = self.credentials.name_of(value).map(String::from) {
            return Some(self.credential(&name, value, position));
        } else if value.len() < SHORTEST || is_encoded_file(value) {
            return None;
        } else if let Some(template) = self.known.get(value) {
            return Some(template.clone());
        }
        let mut ranges = self.all_secrets.redactor.find(value);
        ranges.extend(named_secrets(value));
        (!ranges.is_empty()).then(|| self.replace_secrets(value, ranges, &|_, text| escape(text)))
    }

    /// Replaces the given parts of a text with variables, and the others with `rest`.
    pub(super) fn replace_secrets(
        &mut self,
        text: &str,
        mut ranges: Vec<Range<usize>>,
        rest: &dyn Fn(&mut Self, &str) -> String,
    ) -> String {
        ranges.shared_sort_by_key(|range| range.start);
        let mut template = String::new();
        let mut end = 0;
        for range in ranges {
            // After one of these, a brace would not start a placeholder.
            let start = text[..range.start].trim_end_matches(['$', '%', '{']).len().max(end);
            if range.end > start {
                template += &rest(self, &text[end..start]);
                template += &self.credential("", &text[start..range.end], Position::Text);
                end = range.end;
            }
        }
        template + &rest(self, &text[end..])
    }
}

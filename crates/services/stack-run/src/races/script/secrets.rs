//! Keeps secrets out of a script, which its user is about to share.

use std::collections::BTreeMap;

use serde_json::Value;
use splitbrain_stack_model::config::{AS_NUMBER, Request, System};
use splitbrain_stack_model::messages::http::{Body, expand, form_decode, placeholders};
use splitbrain_stack_model::text::bare;
use splitbrain_stack_model::text::secrets::{Credential, Secrecy, named_secrets, secrecy};

use crate::races::vary::walk;

/// Keeps a field such as `pwd` apart from the shell's own variables.
const PREFIX: &str = "RACE_";
const SCHEMES: [&str; 4] = ["basic ", "bearer ", "jwt ", "token "];

/// The variable for each secret that the requests spell out, by its value.
#[derive(Default)]
pub(super) struct MovedSecrets(BTreeMap<String, String>);

impl MovedSecrets {
    /// Replaces a request's passwords and keys with placeholders, and adds those to `values`.
    /// Returns `None` if it has one that cannot be replaced.
    pub(super) fn move_out(
        &mut self,
        system: &System,
        request: &Request,
        values: &mut BTreeMap<String, Value>,
    ) -> Option<Request> {
        let mut request = request.clone();
        let declared = system.secrets.unmistakable("");
        let mut moved = |name: &str, value: &Value| {
            let text = bare(value);
            let is_declared = placeholders(&text).is_empty() && !declared.find(&text).is_empty();
            if !is_secret(name, value) && !is_declared {
                return None;
            }

            // All users may as well have the same password.
            let suffix = if value.is_number() { AS_NUMBER } else { "" };
            let placeholder = format!("env.{}{suffix}", self.variable(name, &text));
            values.insert(placeholder.clone(), value.clone());
            Some(format!("{{{placeholder}}}"))
        };

        for (name, value) in request.content.headers.iter_mut().chain(&mut request.cookies) {
            *value = moved(name, &value.as_str().into()).unwrap_or_else(|| value.clone());
        }

        if let Some((path, query)) = request.path.split_once('?') {
            let parameters = query.split('&').map(|parameter| {
                let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
                let template = moved(name, &form_decode(value).into());
                template.map_or_else(|| parameter.into(), |template| format!("{name}={template}"))
            });
            request.path = format!("{path}?{}", Vec::from_iter(parameters).join("&"));
        }

        let mut is_stuck = false;
        match &mut request.content.body {
            Some(Body::Multipart(parts)) => walk(&parts.value(), "", &mut |pointer, value| {
                is_stuck |= is_secret(pointer, value);
            }),
            Some(body) => walk(&body.fields().unwrap_or_default(), "", &mut |pointer, value| {
                if let Some(template) = moved(pointer, value) {
                    body.set_field(pointer, &template.into());
                }
            }),
            None => {}
        }
        (!is_stuck).then_some(request)
    }

    fn variable(&mut self, name: &str, value: &str) -> String {
        let last = name.rsplit('/').next().unwrap_or(name).to_ascii_uppercase();
        let mut variable =
            PREFIX.to_owned() + &last.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");

        while self.0.iter().any(|(other, known)| other != value && *known == variable) {
            variable += "_2";
        }
        self.0.entry(value.into()).or_insert(variable).clone()
    }
}

/// Whether a field with a secret's name spells out some of its value.
fn is_secret(name: &str, value: &Value) -> bool {
    let has_secret_name = secrecy(name) != Secrecy::None || Credential::named(name).is_some();
    if !has_secret_name || !(value.is_string() || value.is_number()) {
        return false;
    }

    let template = bare(value);
    let literal = expand(&template, &|_| "".into()).to_lowercase();
    let is_around_capture = placeholders(&template).iter().any(|name| !is_generated(name));
    !literal.is_empty() && !SCHEMES.contains(&literal.as_str()) && !is_around_capture
}

fn is_generated(placeholder: &str) -> bool {
    let kind = placeholder.split(['.', '-']).next().unwrap_or_default();
    ["id", "index", "number", "seed", "serial", "unique", "uuid"].contains(&kind)
}

/// Whether a finished request still has a secret, in a place from which none is moved.
pub(super) fn has_secret(system: &System, step: &Value) -> bool {
    let known = system.secrets.unmistakable("");
    let headers = step["headers"].as_object().into_iter().flat_map(|all| all.values());
    let mut texts =
        [&step["send"], &step["body"]].into_iter().chain(headers).filter_map(Value::as_str);

    texts.any(|text| {
        let is_spelled_out =
            |value: &str| !value.contains('{') && !["true", "false", "null"].contains(&value);
        !known.find(text).is_empty()
            || named_secrets(text).into_iter().any(|at| is_spelled_out(&text[at]))
    })
}

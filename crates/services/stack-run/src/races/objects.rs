//! Infers who logs in and what they create, so that other users can be sent to the same object.

use std::collections::BTreeSet;

use serde_json::Value;
use splitbrain_stack_model::config::{GENERATED_IDS, Request};
use splitbrain_stack_model::messages::http::{Body, placeholders};
use splitbrain_stack_model::text::secrets::{Secrecy, secrecy};

use super::step::Step;
use super::vary::walk;

/// Whether every user has to send this step, because it signs them up or logs them in.
pub(crate) fn is_login(steps: &[Step], position: usize) -> bool {
    let step = &steps[position];
    let earlier = steps[..position].iter().filter(|other| other.session == step.session);
    let starts_session = step.sets_cookie && !earlier.clone().any(|it| it.sets_cookie && it.writes);
    has_credentials(steps, position) || starts_session
}

/// Whether a step sends a password, or gets a token that later steps send.
pub(super) fn has_credentials(steps: &[Step], position: usize) -> bool {
    let request = &steps[position].request;
    let mut has_password = false;
    if let Some(fields) = request.content.body.as_ref().and_then(Body::fields) {
        walk(&fields, "", &mut |pointer, _| has_password |= secrecy(pointer) == Secrecy::All);
    }
    let mut tokens = steps[position + 1..].iter().flat_map(|later| {
        let Request { content, cookies, .. } = &later.request;
        let headers = content.headers.iter().filter(|(name, _)| secrecy(name) != Secrecy::None);
        headers.chain(cookies).flat_map(|(_, value)| placeholders(value))
    });
    let gets_token = tokens.any(|token| request.captures.iter().any(|(name, _)| *name == token));
    request.is_once || has_password || gets_token
}

/// The first and the last of the earlier steps that create something which this one works on.
pub(crate) fn creators(steps: &[Step], position: usize) -> Vec<usize> {
    let step = &steps[position];
    if step.webhook.is_some() || has_credentials(steps, position) {
        return Vec::new();
    }
    let own = || (0..position).filter(|earlier| steps[*earlier].session == step.session);
    let has_login = own().any(|earlier| is_login(steps, earlier));
    let mut all = Vec::from_iter(own().filter(|&earlier| {
        let creator = &steps[earlier];
        let later = || steps[earlier + 1..=position].iter().filter(|it| it.session == step.session);
        let uses = || later().flat_map(|it| &it.request.uses);
        let captures = steps[earlier..position].iter().flat_map(|it| &it.request.captures);
        let is_captured = captures.clone().any(|(name, _)| uses().any(|used| used == name));
        let is_named = names_its_object(steps, earlier, position);
        let has_own_ids = !is_named && uses().any(|name| is_generated(name));
        let is_in_memory = creator.footprint.written.is_empty();
        let is_related =
            is_in_memory || !creator.footprint.written.is_disjoint(&step.footprint.touched);
        creator.writes
            && creator.has_succeeded
            && creator.webhook.is_none()
            && !has_credentials(steps, earlier)
            && is_related
            && (is_captured || is_named)
            && (has_login || has_own_ids)
    }));
    if all.len() > 2 {
        all.drain(1..all.len() - 1);
    }
    all
}

/// Whether the client makes up the name of the object, such as a coupon's code, and uses it again.
pub(crate) fn names_its_object(steps: &[Step], creator: usize, position: usize) -> bool {
    let names = made_up_values(&steps[creator].request);
    let later = steps[creator + 1..=position].iter();
    later.into_iter().any(|step| !made_up_values(&step.request).is_disjoint(&names))
}

/// The segments of its path and the values in its body that contain a generated ID.
fn made_up_values(request: &Request) -> BTreeSet<String> {
    let mut values =
        BTreeSet::from_iter(request.path.split(['/', '?', '&', '=']).map(String::from));
    if let Some(fields) = request.content.body.as_ref().and_then(Body::fields) {
        walk(&fields, "", &mut |_, value: &Value| values.extend(value.as_str().map(String::from)));
    }
    values.retain(|value| placeholders(value).iter().any(|name| is_generated(name)));
    values
}

fn is_generated(placeholder: &str) -> bool {
    GENERATED_IDS.contains(&placeholder)
}

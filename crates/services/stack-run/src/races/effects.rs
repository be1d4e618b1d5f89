//! Says what a call to a stub does in the real world.
//!
//! That follows from the call's method, body and response. The words of its route only phrase a
//! finding.

use serde_json::Value;
use splitbrain_stack_model::config::{Builtin, System};
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::text::{bare, words};

use crate::record::Call;

const MONEY_FIELDS: [&str; 4] = ["amount", "cents", "currency", "total"];
/// What follows a field's name in JSON, in a form, and in a nested form.
const FIELD_ENDS: [&str; 4] = ["\":", "=", "]=", "%5d="];
const ID_FIELDS: [&str; 6] = ["id", "number", "ref", "reference", "sid", "uuid"];
const ACKNOWLEDGMENTS: [&str; 4] = ["message", "result", "state", "status"];

#[derive(Clone, Copy)]
pub(crate) struct Effect {
    pub(crate) stub: ProgramId,
    pub(crate) kind: EffectKind,
    /// Whether the provider can recognize a repeated call by its idempotency key.
    pub(crate) has_keys: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum EffectKind {
    /// The response tells the caller something, and names nothing that was created.
    Lookup,
    /// HTTP defines its method as idempotent.
    Idempotent,
    /// It has an amount of money.
    Payment,
    /// It acts on an object whose ID it has sent, as a cancellation does.
    Update,
    /// Anything else, such as an email.
    Message,
}

impl Effect {
    /// Returns `None` unless the call writes to a stub, and `[races]` doesn't ignore it.
    pub(crate) fn of(system: &System, call: &Call) -> Option<Self> {
        let Some(Builtin::Stub(stub)) = &system.program(call.to).builtin else { return None };
        let is_compared = !system.races.ignores(&call.kind.signature.to_string());

        let has_keys = stub.idempotency_key.is_some();
        (call.may_write() && is_compared).then(|| Self {
            stub: call.kind.to,
            kind: EffectKind::of(call),
            has_keys,
        })
    }

    /// Whether a user who retries a request must still get it only once.
    pub(crate) fn must_not_repeat(self) -> bool {
        self.kind == EffectKind::Payment || self.kind == EffectKind::Message && self.has_keys
    }
}

impl EffectKind {
    fn of(call: &Call) -> Self {
        let request = format!("{} {}", call.text, call.payload.join(" "));
        let is_new = |value: &Value| !value.is_boolean() && !request.contains(&bare(value));

        // A long response is cut short, and is then judged by its start.
        let text = call.response.as_ref().map_or("", |response| &response.text);
        let body = text.split_once(' ').map_or("", |(_, body)| body);
        let response = call.response_json().unwrap_or_else(|| leading_fields(body));

        let fields = fields(&response);
        let (ids, others): (Vec<_>, Vec<_>) =
            fields.into_iter().partition(|(name, _)| ends_with(name, &ID_FIELDS));

        let is_acknowledgment = |(name, value): &(&str, &Value)| {
            value.is_boolean() || value.is_string() && ends_with(name, &ACKNOWLEDGMENTS)
        };
        let mut news = others.iter().filter(|field| is_new(field.1) && !is_acknowledgment(field));

        // A quote has an amount too, but only gets a number back. A payment is acknowledged.
        let has_money = !call.is_mail() && has_money(&request);
        let has_answer = if has_money {
            news.any(|(_, value)| !value.is_string()) && !others.iter().any(is_acknowledgment)
        } else {
            news.next().is_some()
        };

        if ["PUT", "DELETE"].contains(&&*call.kind.signature.verb) {
            Self::Idempotent
        } else if ids.is_empty() && (response.is_array() || has_answer) {
            Self::Lookup
        } else if has_money {
            Self::Payment
        } else if !ids.is_empty() && !ids.iter().any(|(_, id)| is_new(id)) {
            Self::Update
        } else {
            Self::Message
        }
    }
}

/// Whether a call writes to a stub, in a way that has an effect each time.
pub(crate) fn is_side_effect(system: &System, call: &Call) -> bool {
    Effect::of(system, call)
        .is_some_and(|effect| !matches!(effect.kind, EffectKind::Lookup | EffectKind::Idempotent))
}

/// Phrases the harm of making a call such as `POST /v1/charges` twice.
pub(crate) fn repetition(name: &str) -> String {
    let words = words(name);
    let has = |stems: &[&str]| words.iter().any(|word| stems.contains(&word.trim_end_matches('s')));

    if has(&["cancel", "cancellation", "void"]) {
        format!("{name} is called twice")
    } else if has(&["refund"]) {
        "the refund is paid twice".into()
    } else if has(&["payout", "transfer"]) {
        "the money is sent twice".into()
    } else if has(&["capture", "charge", "pay", "payment"]) {
        "the card is charged twice".into()
    } else if words == ["send"] || has(&["email", "mail"]) {
        "the email is sent twice".into()
    } else {
        format!("{name} is called twice")
    }
}

/// The fields of an object and of the objects in it, but not of those in a list.
fn fields(value: &Value) -> Vec<(&str, &Value)> {
    let own = value.as_object().into_iter().flatten();
    own.flat_map(|(name, value)| match value {
        Value::Object(_) => fields(value),
        _ => vec![(name.as_str(), value)],
    })
    .collect()
}

/// As much of a JSON object as is complete.
fn leading_fields(body: &str) -> Value {
    let mut starts = body.rmatch_indices(',').map(|(end, _)| format!("{}}}", &body[..end]));
    starts.find_map(|start| serde_json::from_str(&start).ok()).unwrap_or_default()
}

fn ends_with(name: &str, endings: &[&str]) -> bool {
    words(name).last().is_some_and(|word| endings.contains(&word.as_str()))
}

fn has_money(text: &str) -> bool {
    let text = text.to_lowercase();
    let has_field = |name| FIELD_ENDS.iter().any(|end| text.contains(&format!("{name}{end}")));
    MONEY_FIELDS.into_iter().any(has_field)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{record, system};

    #[test]
    fn a_call_is_judged_by_its_contents_whatever_its_route() {
        let long = format!(r#"{{"lat":52,"name":"{}"#, "x".repeat(600));

        for route in ["/charges", "/quotes"] {
            for (request, response, expected) in [
                (r#"{"amount":5}"#, r#"{"payment":{"id":"p1"}}"#, EffectKind::Payment),
                ("amount=5", r#"{"status":"ok","transaction":"t1"}"#, EffectKind::Payment),
                (r#"{"amount":5}"#, r#"{"success":true,"balance":7}"#, EffectKind::Payment),
                (r#"{"amount":5}"#, r#"{"fee":7}"#, EffectKind::Lookup),
                (r#"{"street":"Main"}"#, &long, EffectKind::Lookup),
                (r#"{"plan":"sub_1"}"#, r#"{"id":"sub_1"}"#, EffectKind::Update),
                (r#"{"text":"the amount is due"}"#, r#"{"status":"queued"}"#, EffectKind::Message),
            ] {
                let mut record = record(&system(""), 0, &format!("c app POST {route}: 200"));
                let call = &mut record.calls.raw[0];
                call.text = format!("POST {route} {request}");
                call.response.as_mut().unwrap().text = format!("200 {response}");

                assert!(EffectKind::of(call) == expected, "{request} {response}");
            }
        }
    }
}

//! Says what a call to a stub does in the real world, and whether it may ever be repeated.

use splitbrain_stack_model::config::{Builtin, System};
use splitbrain_stack_model::messages::mail::SEND;

use crate::record::Call;
use crate::record::snapshot::words;

/// The routes with these words compute an answer, although they are sent with POST.
const LOOKUPS: [&str; 10] = [
    "calculate",
    "calculation",
    "validation",
    "estimate",
    "lookup",
    "preview",
    "quote",
    "search",
    "token",
    "validate",
];
/// The routes with these words send or create something that a person will notice.
const DELIVERIES: [&str; 14] = [
    "booking",
    "invoice",
    "label",
    "message",
    "notification",
    "notify",
    "order",
    "parcel",
    "send",
    "ship",
    "shipment",
    "sms",
    "subscription",
    "ticket",
];

/// What a stub's route does, as far as its name tells.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SideEffect {
    Charge,
    Refund,
    Transfer,
    Email,
    /// It undoes an earlier call.
    Cancellation,
    /// It is a lookup, or HTTP defines its method as idempotent.
    Idempotent,
    Delivery,
    /// Its name doesn't show whether repeating it does any harm.
    Other,
}

impl SideEffect {
    /// `name` is that of a call, such as `POST /v1/charges`.
    pub(crate) fn of(name: &str) -> Self {
        let words = words(name);
        let has = |stems: &[&str]| {
            let forms = words.iter().flat_map(|word| [word.as_str(), word.trim_end_matches('s')]);
            forms.into_iter().any(|form| stems.contains(&form))
        };
        if name.starts_with("DELETE ") || has(&["cancel", "reversal", "reverse", "void"]) {
            Self::Cancellation
        } else if name.starts_with("PUT ") || has(&LOOKUPS) {
            Self::Idempotent
        } else if has(&["refund"]) {
            Self::Refund
        } else if has(&["payout", "transfer"]) {
            Self::Transfer
        } else if has(&["capture", "charge", "pay", "payment"]) {
            Self::Charge
        } else if name == SEND || has(&["email", "mail"]) {
            Self::Email
        } else if has(&DELIVERIES) {
            Self::Delivery
        } else {
            Self::Other
        }
    }

    pub(crate) const fn moves_money(self) -> bool {
        matches!(self, Self::Charge | Self::Refund | Self::Transfer)
    }

    /// The harm of making a call twice.
    pub(crate) fn repetition(name: &str) -> String {
        match Self::of(name) {
            Self::Charge => "the card is charged twice".into(),
            Self::Refund => "the refund is paid twice".into(),
            Self::Transfer => "the money is sent twice".into(),
            Self::Email => "the email is sent twice".into(),
            Self::Cancellation | Self::Idempotent | Self::Delivery | Self::Other => {
                format!("{name} is called twice")
            }
        }
    }
}

/// Whether a call writes to a stub, in a way that has an effect each time.
pub(crate) fn is_side_effect(system: &System, call: &Call) -> bool {
    let name = call.kind.signature.to_string();
    let is_idempotent =
        matches!(SideEffect::of(&name), SideEffect::Cancellation | SideEffect::Idempotent);
    matches!(system.program(call.to).builtin, Some(Builtin::Stub(_)))
        && call.may_write()
        && !is_idempotent
        && !system.races.ignores(&name)
}

/// Whether a side effect moves money, or its provider offers a way to make it happen only once.
pub(crate) fn must_not_repeat(system: &System, call: &Call) -> bool {
    let Some(Builtin::Stub(stub)) = &system.program(call.to).builtin else { return false };
    let effect = SideEffect::of(&call.kind.signature.to_string());
    stub.idempotency_key.is_some() || effect.moves_money()
}

//! Finds the pages that offer something, such as a free slot, which a later write takes away.
//!
//! Two visitors who load such a page at the same time both ask for the same thing.

use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::messages::http::Message;
use splitbrain_stack_model::text::bare;

use crate::races::facts::Fact;
use crate::run::phases::races::activity::service_calls;
use crate::run::phases::races::driver::{Driver, User};
use crate::run::result::Halt;

/// How many writes may follow a value's first use until it is gone from its page.
const WRITES_MAX: usize = 3;

/// A value that a user has captured from a page.
pub(super) struct Offer {
    page: usize,
    name: String,
    value: String,
    mentions: usize,
    /// The number of writes since the service first used the value.
    writes: usize,
}

/// Updates the offers after a step. `request` is the step's call.
pub(super) fn follow(
    driver: &mut Driver<'_, '_>,
    user: &User,
    offers: &mut Vec<Offer>,
    (position, request): (usize, CallId),
    response: &Message,
) -> Result<(), Halt> {
    let step = &driver.steps[position];
    if !step.writes {
        for (name, _) in &step.request.captures {
            let (name, value) = (name.clone(), user.values.get(name).map(bare).unwrap_or_default());
            let mentions = mentions(response, &value);
            offers.push(Offer { page: position, name, value, mentions, writes: 0 });
        }
        return Ok(());
    }

    // A token against request forgery changes too, but never reaches the data.
    for offer in offers.iter_mut() {
        let mut calls = service_calls(driver.run, request.0);
        let is_stored = calls.any(|(_, call)| call.text.contains(&offer.value))
            || step.facts.iter().flatten().any(|fact: &Fact| fact.mentions(&offer.value));
        let is_used = offer.writes > 0 || step.request.uses.contains(&offer.name) && is_stored;
        offer.writes += usize::from(is_used);
    }
    offers.retain(|offer| offer.mentions > 0 && offer.writes <= WRITES_MAX);

    for offer in offers.iter().filter(|offer| offer.writes > 0) {
        let (mut reader, page) = (user.clone(), driver.steps[offer.page].request.clone());
        let Some((_, page)) = driver.send(&mut reader, offer.page, &page)? else { continue };

        let has_changed = reader.values.get(&offer.name).map(bare).as_ref() != Some(&offer.value);
        if has_changed && mentions(&page, &offer.value) < offer.mentions {
            driver.steps[position].outdated_page = Some(offer.page);
            break;
        }
    }
    offers.retain(|offer| Some(offer.page) != driver.steps[position].outdated_page);
    Ok(())
}

/// How often a response has a value as a whole word.
fn mentions(response: &Message, value: &str) -> usize {
    let body = String::from_utf8_lossy(&response.body);
    let is_whole = |(start, _): &(usize, &str)| {
        !body[..*start].ends_with(char::is_alphanumeric)
            && !body[start + value.len()..].starts_with(char::is_alphanumeric)
    };
    body.match_indices(value).filter(is_whole).filter(|_| !value.is_empty()).count()
}

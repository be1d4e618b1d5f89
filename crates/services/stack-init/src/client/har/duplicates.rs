//! Removes the entries that an export has for requests that no server received.

use std::collections::{BTreeMap, VecDeque};

use splitbrain_stack_lists::exchange::Exchange;

/// An entry that may be one of two for the same request.
pub(super) struct Copy {
    pub(super) exchange: Exchange,
    /// Whether this is the page's view of a request that a service worker may have handled.
    pub(super) is_from_service_worker: bool,
}

/// When a service worker passes a request on, an export has both the page's copy and the worker's.
/// This keeps the worker's, which has the real headers. A page's request without such a twin stays,
/// because an export of the page alone has no other record of it.
pub(super) fn remove(copies: Vec<Copy>) -> Vec<Exchange> {
    let mut kept: Vec<Exchange> = Vec::new();
    // For each request and kind of copy, the positions of those that have no twin yet.
    let mut waiting = BTreeMap::<(String, bool), VecDeque<usize>>::new();
    for Copy { exchange, is_from_service_worker } in copies {
        // Chrome makes up a redirect when it upgrades a request to HTTPS.
        if exchange.response.header("non-authoritative-reason").is_some() {
            continue;
        }
        let request = &exchange.request;
        let name = format!("{} {}{}", request.method, exchange.origin, request.target);
        let twins = waiting.entry((name.clone(), !is_from_service_worker)).or_default();
        let twin = twins.iter().rposition(|twin| have_same_body(&kept[*twin], &exchange));
        let is_recent =
            |twin: &usize| is_twin_nearby(twins[*twin], kept.len(), is_from_service_worker);
        match twin.filter(is_recent).and_then(|twin| twins.remove(twin)) {
            Some(twin) if is_from_service_worker => fill_in(&mut kept[twin], exchange),
            Some(twin) => {
                let of_page = std::mem::replace(&mut kept[twin], exchange);
                fill_in(&mut kept[twin], of_page);
            }
            None => {
                let unmatched = waiting.entry((name, is_from_service_worker)).or_default();
                unmatched.push_back(kept.len());
                unmatched.drain(..unmatched.len().saturating_sub(UNMATCHED_MAX));
                kept.push(exchange);
            }
        }
    }
    kept
}

const UNMATCHED_MAX: usize = 20;

/// The worker's copy starts after the page's, or in the same instant. An earlier request without a
/// worker is a different one, from before the worker was installed.
const fn is_twin_nearby(twin: usize, position: usize, is_from_service_worker: bool) -> bool {
    !is_from_service_worker || twin + 1 == position
}

/// Either copy may lack its body.
fn have_same_body(first: &Exchange, second: &Exchange) -> bool {
    let bodies = [&first.request.body, &second.request.body];
    bodies[0] == bodies[1] || bodies.iter().any(|body| body.is_empty())
}

fn fill_in(of_worker: &mut Exchange, of_page: Exchange) {
    if of_worker.request.body.is_empty() {
        of_worker.request.body = of_page.request.body;
    }
    if of_worker.response.body.is_empty() {
        of_worker.response.body = of_page.response.body;
    }
}

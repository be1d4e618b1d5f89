//! Finds the pairs of writes that a test sends in order to check a rule between them.
//!
//! A shipped order cannot be canceled, and a user's second invoice gets the next number. A race
//! breaks such a rule if both requests check before either writes. The shortest session for each
//! write would lose the pair, so it gets a session that ends with the two of them.

use super::coverage::Route;
use super::links::Linked;

/// The statuses with which a service rejects a request that it has understood.
const REJECTIONS: [u16; 8] = [400, 402, 403, 409, 410, 412, 422, 423];
/// How far back the first write is looked for.
const WINDOW: usize = 200;
const SEPARATOR: &str = " after ";

/// Two positions in the suite.
#[derive(Clone, Copy)]
pub(super) struct Pair {
    pub(super) first: usize,
    pub(super) second: usize,
}

impl Pair {
    /// The second write either is rejected, or repeats the first one's route on another object.
    pub(super) fn ending_at(requests: &[Linked], second: usize) -> Option<Self> {
        let request = &requests[second];
        let is_rejected = REJECTIONS.contains(&request.status);
        let has_object = request.is_usable && !request.objects.is_empty();
        if !request.is_write || !is_rejected && !has_object {
            return None;
        }

        let is_first = |position: &usize| {
            let write = &requests[*position];
            // Only the first table of a join is known, so the same object is evidence too.
            let is_seen = !write.tables.is_disjoint(&request.read_tables)
                || !write.tables.is_empty() && !write.objects.is_disjoint(&request.objects);
            let is_twin = write.route == request.route && write.objects != request.objects;
            let is_candidate =
                write.is_usable && write.is_write && is_seen && (is_rejected || is_twin);
            let is_related = || {
                are_related(requests, write, request)
                    || is_twin && have_same_parent(requests, write, request)
            };
            is_candidate && !request.needs.contains(position) && is_related()
        };
        let first = (second.saturating_sub(WINDOW)..second).rev().find(is_first)?;

        // Every write gets a double click anyway.
        let Linked { user, fingerprint, .. } = &requests[first];
        let is_repetition = *user == request.user && *fingerprint == request.fingerprint;
        (!is_repetition).then_some(Self { first, second })
    }

    /// Names the pair, as in `POST /orders/*/cancel after POST /orders/*/ship`.
    pub(super) fn route(self, requests: &[Linked]) -> Route {
        let [first, second] = [self.first, self.second].map(|it| &requests[it].route);
        let name = format!("{}{SEPARATOR}{}", second.name, first.name);
        Route { name, machine: second.machine.clone() }
    }
}

/// Whether they have the same user, or the second refers to the first one's object or user.
fn are_related(requests: &[Linked], first: &Linked, second: &Linked) -> bool {
    let is_same_user = first.user.is_some() && first.user == second.user;
    let is_shared = |need: &usize| {
        second.objects.contains(need) || !second.objects.is_disjoint(&requests[*need].needs)
    };
    is_same_user || first.needs.iter().any(is_shared)
}

/// Whether their objects belong to the same one, like two invoices of a business.
fn have_same_parent(requests: &[Linked], first: &Linked, second: &Linked) -> bool {
    first.objects.iter().any(|one| {
        let parents = &requests[*one].objects;
        second.objects.iter().any(|other| !requests[*other].objects.is_disjoint(parents))
    })
}

/// What a pair's session has to achieve, if its second write gets this status. One route may have
/// several rules, such as a quota and a unique name.
pub fn pair_effect(status: u16) -> String {
    if REJECTIONS.contains(&status) { format!("status {status}") } else { "accepted".into() }
}

/// The routes in the name of a pair, or else the name itself.
pub fn routes_in(name: &str) -> impl Iterator<Item = &str> {
    name.split(SEPARATOR)
}

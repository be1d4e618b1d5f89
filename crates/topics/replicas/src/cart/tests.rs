//! Histories that the judge of `cart` must accept, and histories that it must refuse.

use super::{Addition, Cart, Request, Response};
use crate::cart_histories::judged;

/// An answer is `ok`, or the ids of additions of x.
fn answer(request: &Request, words: &str) -> Response {
    let addition = |id: &str| Addition { item: 0, id: id.parse().unwrap() };
    let listed = words.split_whitespace().map(addition);
    match request {
        _ if words == "ok" => Response::AddOk,
        Request::Remove { .. } => Response::RemoveOk { removed: listed.collect() },
        _ => Response::ReadOk { cart: listed.collect() },
    }
}

/// Judges what happens after n1 has acknowledged x:1.
#[track_caller]
fn check(rest: &str, expected: &str) {
    assert_eq!(judged::<Cart>(&format!("n1 add x:1 > ok; {rest}"), answer), expected);
}

#[test]
fn a_removal_takes_what_it_names_and_nothing_else() {
    check("n2 add x:2 > ok; n1 remove x > 1; n1 last > 2", "valid");
    check("n2 add x:2 > ok; n1 remove x > 2 1; n1 last >", "valid");
    check("n2 add x:2 > ok; n1 remove x > 1; n1 last >", "CART-LOST");
    check("n1 remove x > 1; n2 last > 1", "CART-RESURRECTED");
    check("n1 remove x > 1; n1 add x:2 > ok; n2 last >", "CART-LOST");
}

#[test]
fn other_nodes_may_lag_until_the_last_phase() {
    check("n2 read >; n2 remove x >; n2 last > 1", "valid");
    check("n1 remove x > 1; n2 read > 1; n2 remove x > 1; n2 last >", "valid");
}

#[test]
fn no_node_goes_back_on_its_answers() {
    check("n1 remove x >; n1 last > 1", "CART-WRONG-REMOVAL");
    check("n2 read > 1; n2 remove x >; n1 last > 1", "CART-WRONG-REMOVAL");
    check("n2 read > 1; n2 read >; n1 remove x > 1", "CART-LOST");
    check("n1 remove x > 1; n1 remove x > 1", "CART-WRONG-REMOVAL");
    check("n2 remove x > 1; n1 read >; n1 read > 1", "CART-RESURRECTED");
}

#[test]
fn overlapping_operations_take_effect_in_any_order() {
    check("&n1 remove x >; n1 last > 1", "valid");
    check("n1 read >; &n2 remove x > 1; n1 last >", "valid");
    check("n1 remove x > 1; &n1 read > 1; n1 last >", "valid");
    check("n1 remove x > 1 2; &n1 add x:2 > ok; n1 last >", "valid");
    check("n1 last > 1; n1 remove x > 1; n2 last >", "valid");
}

#[test]
fn a_request_without_an_answer_counts_everywhere_or_nowhere() {
    check("n2 remove x > ?; n1 last > 1; n2 last > 1", "valid");
    check("n2 remove x > ?; n1 add x:2 > ok; n1 last >; n2 last >", "valid");
    check("n2 remove x > ?; n1 last > 1; n2 last >", "CART-DIVERGED");
    check("n2 add x:2 > ?; n1 last > 1; n2 last > 1 2", "CART-DIVERGED");
    check("n2 add x:2 > ?; n2 read > 2; n1 last > 1", "CART-LOST");
    check("n2 remove y > ?; n2 remove x > !; n1 last >", "CART-LOST");
}

#[test]
fn answers_are_not_made_up() {
    check("n1 read > 1 2; n1 add x:2 > ok", "CART-PHANTOM");
    check("n1 add x:2 > !; n1 read > 1 2", "CART-PHANTOM");
    check("n1 read > 1 1", "CART-PHANTOM");
    check("n1 remove y > 1", "CART-PHANTOM");
    check("n1 remove x > ok", "NODE-REPLY-WRONG");
}

#[test]
fn a_history_that_proves_nothing_is_not_valid() {
    check("n1 last > ?", "unknown");
    check("n1 remove x > 1; n1 add x:1 > ok; n1 last > 1", "unknown");
    assert_eq!(judged::<Cart>("n1 add x:1 > !; n1 last >", answer), "unknown");
}

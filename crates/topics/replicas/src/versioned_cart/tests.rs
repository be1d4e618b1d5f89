//! Histories that the judge of `versioned-cart` must accept, and histories that it must refuse.

use super::{Found, Request, Response, Version, VersionedCart};
use crate::cart_histories::{judged, node};

/// An answer is the items and versions that were found. A write goes on with `=` and its version.
fn answer(_: &Request, words: &str) -> Response {
    let version = |word: &str| {
        let (name, number) = word.trim().split_once('#')?;
        Some(Version { node: node(name), number: number.parse().unwrap() })
    };
    let (found, written) = words.split_once('=').unwrap_or((words, ""));
    let items = found.split(' ').filter_map(|word| word.parse().ok()).collect();
    let found = Found { items, context: found.split(' ').filter_map(version).collect() };
    match version(written) {
        Some(version) => Response::WriteOk { found, version },
        None => Response::ReadOk { found },
    }
}

/// Judges what happens after n1 has added the item 1, and has removed it.
#[track_caller]
fn check(rest: &str, expected: &str) {
    let history = format!("n1 add 1 > = n1#1; n1 remove 1 > 1 n1#1 = n1#2; {rest}");
    assert_eq!(judged::<VersionedCart>(&history, answer), expected);
}

#[test]
fn a_removed_item_returns_only_through_a_concurrent_version_that_has_it() {
    check("n2 read > 1 n1#1; n2 last > n1#2", "valid");
    check("n2 add 2 > 1 n1#1 = n2#1; n1 last > 1 2 n1#2 n2#1", "valid");
    check("n1 add 2 > 1 n1#1 = n1#3; n1 last > 1 2 n1#3", "valid");
    check("n2 add 2 > ?; n1 last > 1 2 n1#2 n2#1", "valid");
    check("n2 last > 1 n1#2", "CART-RESURRECTED");
    check("n2 add 2 > ?; n1 last > 1 n1#2", "CART-RESURRECTED");
    check("n2 add 2 > n1#2 = n2#1; n1 last > 1 2 n1#2 n2#1", "CART-RESURRECTED");
    check("n2 add 2 > = n2#1; n1 last > 1 2 n1#2 n2#1", "CART-RESURRECTED");
    check("n2 add 2 > 1 n1#2 = n2#1", "CART-RESURRECTED");
}

#[test]
fn nothing_acknowledged_is_lost() {
    check("n2 last > 1 n1#1", "CART-LOST");
    check("n2 add 2 > = n2#1; n1 read > n1#2 n2#1", "CART-LOST");
    check("n2 add 1 > = n2#1; n3 add 3 > ?; n1 last > 3 n1#2 n2#1 n3#1", "CART-LOST");
    check("n2 add 1 > = n2#1; n3 remove 1 > ?; n1 last > n1#2 n2#1 n3#1", "valid");
}

#[test]
fn replicas_converge() {
    check("n2 add 2 > ?; n1 last > n1#2; n2 last > 2 n1#2 n2#1", "CART-DIVERGED");
}

#[test]
fn made_up_versions_excuse_nothing() {
    check("n1 add 2 > = n1#1", "CART-VERSION");
    check("n2 add 2 > = n2#0", "CART-VERSION");
    check("n2 add 2 > !; n1 last > 1 n1#2 n2#1", "CART-VERSION");
    check("n1 last > n1#18446744073709551615 n2#18446744073709551615", "CART-VERSION");
    check("n1 read > 1 n2#1; n2 add 1 > = n2#1", "CART-VERSION");
    check("n2 add 2 > n1#2 = n2#1; n1 read > 2 n2#1", "CART-VERSION");
    check("n1 read > 9 n1#2", "CART-PHANTOM");
    check("n1 add 2 > n1#2", "NODE-REPLY-WRONG");
}

#[test]
fn a_store_that_never_removes_is_not_valid() {
    let blind = "n1 add 1 > = n1#1; n1 remove 1 > = n1#2; n1 last > 1 n1#2";
    assert_eq!(judged::<VersionedCart>(blind, answer), "unknown");
}

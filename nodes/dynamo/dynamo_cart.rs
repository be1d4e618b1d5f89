//! A shopping cart stored in Dynamo.
//!
//! Adding or removing an item reads the cart, modifies it and writes a new version
//! [decandia2007 §4.4]. The store itself is in `dynamo.rs`.

use std::collections::BTreeSet;

use splitbrain_algorithms::dynamo::{Replica, Shop};
use splitbrain_algorithms::time::dotted::Dot;
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_replicas::versioned_cart::{Found, Request, Response, Version, VersionedCart};

/// A cart replica, which also coordinates the requests that it receives from clients.
pub(crate) type DynamoCart = Replica<VersionedCart>;

impl Shop for VersionedCart {
    fn is_write(request: &Request) -> bool {
        *request != Request::Read
    }

    fn apply(request: &Request, items: &mut BTreeSet<u64>) {
        match request {
            Request::Add { item } => _ = items.insert(*item),
            Request::Remove { item } => _ = items.remove(item),
            Request::Read => (),
        }
    }

    fn answer(items: &BTreeSet<u64>, context: &VectorClock, written: Option<Dot>) -> Response {
        let context = context.iter().map(|(node, number)| Version { node, number }).collect();
        let found = Found { items: items.clone(), context };
        match written {
            Some(Dot { node, number }) => {
                Response::WriteOk { found, version: Version { node, number } }
            }
            None => Response::ReadOk { found },
        }
    }
}

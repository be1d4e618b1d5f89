//! The operator's orders that shrinking must keep.
//!
//! PROBLEM     An operator adds a node, and then removes another one with its disk. Without the
//!             first order, even a correct cluster may lose its data or its majority.

use crate::{Planned, Recipe};

/// Whether each order that removes a node still follows all earlier orders, at the same client.
pub(super) fn are_fair(recipe: &Recipe) -> bool {
    let Some(deployment) = &recipe.deployment else { return true };
    let kept = recipe.operations.iter().filter_map(|planned| {
        let number = planned.index.checked_sub(Planned::FIRST_ORDER)? as usize;
        Some((number, planned, deployment.orders.get(number)?))
    });
    let kept: Vec<_> = kept.collect();
    let needed =
        kept.iter().rposition(|(.., order)| order.removes.is_some()).map_or(0, |at| at + 1);
    kept[..needed].iter().enumerate().all(|(at, (number, planned, order))| {
        at == *number && planned.client == kept[0].1.client && planned.node == order.to
    })
}

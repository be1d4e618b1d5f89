//! Orders operations that form blocks: no other operation may come between those of a block.
//!
//! PROBLEM     A write and the reads of its value belong together: no other write may come between
//!             them. Is there an order of these blocks that respects real time?
//! IDEA        A block must come before another if one of its operations returned before the
//!             request of an operation in the other block. In other words: its first return comes
//!             before the last request of the other block. No order exists if and only if two
//!             blocks must each come before the other, because a longer cycle always contains such
//!             a pair (Gibbons and Korach 1997).
//! RULES       The zone of a block is the time from its first return to its last request. Two zones
//!             must not overlap. If the last request of a block comes before its first return, all
//!             its operations are in progress between the two, so the block fits into an instant
//!             there. For such a block, the time from its last request to its first return must not
//!             lie entirely within the zone of another block.

use crate::linearizability::Placed;
use crate::linearizability::cut::Span;

/// An operation, with its block and its level in the block, which are known beforehand.
#[derive(Clone, Copy, Debug)]
pub struct Ranked {
    /// The index of its entry.
    pub entry: usize,
    /// The number of its block.
    pub block: u32,
    /// Its level in the block. Operations of a lower level come before it. Operations of the same
    /// level may come before or after it.
    pub level: u32,
    /// When it ran.
    pub span: Span,
}

/// The block of the initial state, which is before all others.
pub const FIRST: u32 = 0;

/// The zone of a block: the time in which one of its operations has certainly taken effect, and
/// another certainly has not. If the block fits into an instant, its last request comes before its
/// first return.
#[derive(Clone, Copy, Debug)]
struct Zone {
    block: u32,
    /// The position of the first return, and of the last request.
    first_return: i64,
    last_request: i64,
}

impl Zone {
    const fn is_instant(&self) -> bool {
        self.last_request <= self.first_return
    }
}

/// Whether there is an order of the operations that respects real time, levels and blocks.
pub fn fit(mut ranked: Vec<Ranked>) -> bool {
    ranked.sort_unstable_by_key(|it| (it.block, it.level));
    levels_fit(&ranked) && zones_fit(&zones(&ranked))
}

/// Whether, within each block, no operation returned before the request of one with a lower level.
fn levels_fit(ranked: &[Ranked]) -> bool {
    let same_block = |a: &Ranked, b: &Ranked| a.block == b.block;
    ranked.chunk_by(same_block).all(|block| {
        let mut higher = i64::MAX;
        block.chunk_by(|a, b| a.level == b.level).rev().all(|level| {
            let fits = level.iter().all(|it| it.span.invoked <= higher);
            let returns = level.iter().map(|it| it.span.returned);
            higher = returns.fold(higher, i64::min);
            fits
        })
    })
}

/// The zone of each block. `ranked` must be sorted by block.
fn zones(ranked: &[Ranked]) -> Vec<Zone> {
    let same_block = |a: &Ranked, b: &Ranked| a.block == b.block;
    let zone = |block: &[Ranked]| {
        let returns = block.iter().map(|it| it.span.returned).min();
        let requests = block.iter().map(|it| it.span.invoked).max();
        let is_first = block[0].block == FIRST;
        Zone {
            block: block[0].block,
            first_return: if is_first { -1 } else { returns.unwrap_or(i64::MAX) },
            last_request: requests.unwrap_or(-1),
        }
    };
    ranked.chunk_by(same_block).map(zone).collect()
}

fn zones_fit(zones: &[Zone]) -> bool {
    let mut lasting: Vec<Zone> = zones.iter().copied().filter(|zone| !zone.is_instant()).collect();
    lasting.sort_unstable_by_key(|zone| zone.first_return);
    let apart = lasting.is_sorted_by(|a, b| a.last_request <= b.first_return);
    if !apart {
        return false;
    }
    zones.iter().filter(|zone| zone.is_instant()).all(|instant| {
        let at = lasting.partition_point(|zone| zone.first_return < instant.last_request);
        let within = |zone: &Zone| instant.first_return < zone.last_request;
        !lasting[..at].last().is_some_and(within)
    })
}

/// Returns an order. Call this only if [`fit`] found that one exists.
pub fn order(mut ranked: Vec<Ranked>) -> Vec<Placed> {
    ranked.sort_unstable_by_key(|it| (it.block, it.level, it.span.invoked, it.entry));
    let zones = zones(&ranked);
    let mut lasting: Vec<Zone> = zones.iter().copied().filter(|zone| !zone.is_instant()).collect();
    lasting.sort_unstable_by_key(|zone| zone.first_return);
    // A block that does not fit into an instant is placed at the beginning of its zone. A block
    // that fits into an instant is placed at its last request or, if that lies within a zone, at
    // the end of this zone.
    let stands = |zone: &Zone| {
        if !zone.is_instant() {
            return (zone.first_return, 1);
        }
        let at = lasting.partition_point(|other| other.first_return < zone.last_request);
        let end = lasting[..at].last().map_or(-1, |other| other.last_request);
        (end.max(zone.last_request), 0)
    };
    let mut blocks: Vec<_> = zones.iter().map(|zone| (stands(zone), zone.block)).collect();
    blocks.sort_unstable();
    let mut after = 0;
    let mut order = Vec::with_capacity(ranked.len());
    for (_, block) in blocks {
        let start = ranked.partition_point(|it| it.block < block);
        for it in ranked[start..].iter().take_while(|it| it.block == block) {
            after = after.max(u32::try_from(it.span.invoked).unwrap_or(0));
            order.push(Placed { entry: it.entry, after });
        }
    }
    order
}

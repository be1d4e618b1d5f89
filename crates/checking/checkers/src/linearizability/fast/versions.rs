//! Histories that show which version each operation saw.
//!
//! PROBLEM     If all written values are different, a read shows which write it saw. No search is
//!             needed then. But what exactly must be checked?
//! IDEA        Each operation sees a known version or none, and makes a known version or none. If
//!             an operation replaces the version that it saw, it comes directly after the operation
//!             that made this version. Such a chain of operations is a block, and the reads of a
//!             version belong to the block of this version. After that, only real time must be
//!             checked.
//! RULES       A version that was seen must have been made. At most one other version is made from
//!             each version. An operation that has not returned, and whose version was not seen,
//!             may be left out.
//! READ NEXT   zones.rs

use super::zones::{FIRST, Ranked, fit, order};
use crate::linearizability::cut::{Cut, Span};
use crate::linearizability::{Entry, Placed};

/// The versions that an operation sees and makes. The initial state is version 0.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Act {
    /// The version that it saw. A write sees none.
    pub sees: Option<u32>,
    /// The version that it made. No other operation makes the same one.
    pub makes: Option<u32>,
}

const NOBODY: u32 = u32::MAX;

/// Whether a prefix of a history is linearizable. `acts` says what each entry does.
pub fn holds<Call>(entries: &[Entry<Call>], acts: &[Act], cut: Cut) -> bool {
    ranked(entries, acts, cut).is_some_and(fit)
}

/// Returns an order of the whole history, if it is linearizable.
pub fn explained<Call>(entries: &[Entry<Call>], acts: &[Act]) -> Option<Vec<Placed>> {
    let ranked = ranked(entries, acts, Cut::END)?;
    fit(ranked.clone()).then(|| order(ranked))
}

/// Returns the operations in their blocks, or `None` if they contradict each other.
fn ranked<Call>(entries: &[Entry<Call>], acts: &[Act], cut: Cut) -> Option<Vec<Ranked>> {
    let versions = 1 + acts.iter().flat_map(|act| act.sees.max(act.makes)).max().unwrap_or(0);
    let mut maker = vec![NOBODY; versions as usize];
    let mut spans: Vec<Option<Span>> = Vec::with_capacity(entries.len());
    for (number, (entry, act)) in entries.iter().zip(acts).enumerate() {
        let span = cut.span(number, entry);
        spans.push(span);
        if let (Some(made), Some(_)) = (act.makes, span) {
            maker[made as usize] = u32::try_from(number).unwrap_or(NOBODY);
        }
    }
    let kept = kept(acts, &spans, &maker)?;
    let places = places(acts, &kept, &maker)?;
    let ranked = kept.iter().enumerate().filter(|(_, kept)| **kept).filter_map(|(entry, _)| {
        let Act { sees, makes } = acts[entry];
        let span = spans[entry]?;
        let version = makes.or(sees)?;
        let (block, depth) = places[version as usize]?;
        Some(Ranked { entry, block, level: 2 * depth + u32::from(makes.is_none()), span })
    });
    Some(ranked.collect())
}

/// Finds the operations that certainly happened: those that returned, and those that made a version
/// that one of these saw. Returns `None` if one of these saw a version before the operation that
/// makes it had begun.
fn kept(acts: &[Act], spans: &[Option<Span>], maker: &[u32]) -> Option<Vec<bool>> {
    let mut kept = vec![false; acts.len()];
    let mut new: Vec<usize> = Vec::new();
    for (entry, span) in spans.iter().enumerate() {
        if span.is_some_and(Span::has_returned) {
            kept[entry] = true;
            new.push(entry);
        }
    }
    while let Some(entry) = new.pop() {
        let Some(seen) = acts[entry].sees.filter(|seen| *seen != 0) else { continue };
        let maker = maker[seen as usize];
        if maker == NOBODY {
            return None;
        }
        if !kept[maker as usize] {
            kept[maker as usize] = true;
            new.push(maker as usize);
        }
    }
    Some(kept)
}

/// Returns the block of each version, and its position in the block. Returns `None` if two versions
/// were made from the same one, or if versions were made from each other in a cycle.
fn places(acts: &[Act], kept: &[bool], maker: &[u32]) -> Option<Vec<Option<(u32, u32)>>> {
    let mut next = vec![NOBODY; maker.len()];
    let mut first = vec![FIRST];
    let mut made = 1;
    for (act, _) in acts.iter().zip(kept).filter(|(_, kept)| **kept) {
        let Some(version) = act.makes else { continue };
        made += 1;
        match act.sees {
            None => first.push(version),
            Some(of) => {
                let taken = std::mem::replace(&mut next[of as usize], version);
                if taken != NOBODY {
                    return None;
                }
            }
        }
    }
    let mut places = vec![None; maker.len()];
    for block in first {
        let (mut version, mut depth) = (block, 0);
        while version != NOBODY {
            places[version as usize] = Some((block, depth));
            version = next[version as usize];
            depth += 1;
            made -= 1;
        }
    }
    (made == 0).then_some(places)
}

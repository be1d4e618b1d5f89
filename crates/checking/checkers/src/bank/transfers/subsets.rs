//! The search for a subset of the transfers that makes a given change of the accounts.
//!
//! IDEA        Decide for one transfer after the other whether it has happened, depth first, and
//!             keep the part of the change that is still unexplained.
//! RULES       1. The transfers are ordered by accounts, the account with the fewest ones first.
//!             2. A branch ends if the remaining transfers cannot add or take enough for an
//!                account. After the last transfer of an account, this ends most branches.
//!             3. No rest is tried twice at the same transfer.

use super::{ACCOUNTS, Change, NOTHING, minus};
use crate::table::Table;

/// The maximum number of steps of a search.
const STEPS_MAX: usize = 1 << 16;

/// The changes that a transfer may have made, if it has happened. The first is the usual one.
pub(super) type Possible = [Option<Change>; 2];

/// Whether some of the transfers together make this change. Returns `None` if the search is too
/// long.
pub(super) fn sum_to(transfers: Vec<Possible>, change: Change) -> Option<bool> {
    let transfers = by_accounts(transfers);
    let bounds = bounds(&transfers);
    let (mut stack, mut tried) = (vec![(0, change)], Table::default());
    while let Some((at, rest)) = stack.pop() {
        if rest == NOTHING {
            return Some(true);
        }
        let [least, most] = &bounds[at];
        let is_within = (0..ACCOUNTS).all(|it| (least[it]..=most[it]).contains(&rest[it]));
        if !is_within || tried.insert((at, rest), ()).is_some() {
            continue; // rules 2 and 3
        }
        if tried.len() > STEPS_MAX {
            return None;
        }
        stack.extend(transfers[at].iter().rev().flatten().map(|made| (at + 1, minus(rest, *made))));
        stack.push((at + 1, rest));
    }
    Some(false)
}

/// Orders the transfers by rule 1, and leaves out those that change no account.
fn by_accounts(mut transfers: Vec<Possible>) -> Vec<Possible> {
    let changes = |it: &Possible, account: usize| it[0].is_some_and(|change| change[account] != 0);
    let mut ordered = Vec::new();
    loop {
        let count = |account: &usize| transfers.iter().filter(|it| changes(it, *account)).count();
        let account = (0..ACCOUNTS).filter(|account| count(account) > 0).min_by_key(count);
        let Some(account) = account else { return ordered };
        ordered.extend(transfers.extract_if(.., |it| changes(it, account)));
    }
}

/// For each transfer, and for the end: the least and the most that the transfers from there on can
/// add to each account.
fn bounds(transfers: &[Possible]) -> Vec<[Change; 2]> {
    let mut bounds = vec![[NOTHING; 2]; transfers.len() + 1];
    for (at, possible) in transfers.iter().enumerate().rev() {
        let [least, most] = bounds[at + 1];
        let amounts = |account: usize| possible.iter().flatten().map(move |it| it[account]);
        bounds[at] = [
            std::array::from_fn(|account| least[account] + amounts(account).fold(0, i128::min)),
            std::array::from_fn(|account| most[account] + amounts(account).fold(0, i128::max)),
        ];
    }
    bounds
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Rng;

    use super::super::plus;
    use super::*;

    /// A transfer. Now and then, it may also have happened between the reads of its accounts.
    fn transfer(rng: &mut Rng, most: u64) -> Possible {
        let (from, amount) = (rng.below(6), i128::from(rng.between(1, most)));
        let at =
            |account, amount| std::array::from_fn(|it| amount * i128::from(it as u64 == account));
        let (taken, given) = (at(from, -amount), at((from + rng.between(1, 5)) % 6, amount));
        [Some(plus(taken, given)), (rng.below(4) == 0).then_some(given)]
    }

    fn some_of(transfers: &[Possible], rng: &mut Rng) -> Change {
        transfers.iter().filter(|_| rng.below(3) == 0).filter_map(|it| it[0]).fold(NOTHING, plus)
    }

    #[test]
    fn the_search_agrees_with_a_list_of_all_sums() {
        let mut answers = [0; 2];
        for seed in 0..500 {
            let rng = &mut Rng::new(seed);
            let transfers: Vec<Possible> = (0..8).map(|_| transfer(rng, 3)).collect();
            let (change, known) = (some_of(&transfers, rng), &transfers[2..]);
            let mut sums = vec![NOTHING];
            for possible in known {
                let before = sums.clone();
                for made in possible.iter().flatten() {
                    sums.extend(before.iter().map(|sum| plus(*sum, *made)));
                }
            }
            let exists = sums.contains(&change);
            assert_eq!(sum_to(known.to_vec(), change), Some(exists), "seed {seed}");
            answers[usize::from(exists)] += 1;
        }
        assert!(answers.iter().all(|count| *count > 100), "{answers:?}");
    }

    #[test]
    fn a_search_among_too_many_transfers_ends_without_an_answer() {
        let rng = &mut Rng::new(1);
        let transfers: Vec<Possible> = (0..300).map(|_| transfer(rng, 1 << 40)).collect();
        assert_eq!(sum_to(transfers.clone(), some_of(&transfers, rng)), None);
    }
}

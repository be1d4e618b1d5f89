//! Explains why a queue, a bag or a stack is not linearizable: names the failure and describes it
//! in one sentence.
//!
//! Each name has a condition that proves the failure on its own, whatever else happened.

use std::collections::BTreeSet;

use super::Spec;
use crate::linearizability::{Failure, Named};

/// The effect of a call on the elements.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Move {
    /// This element goes in.
    In(u64),
    /// This element comes out.
    Out(u64),
    /// The container was empty.
    Empty,
    /// An unknown element may have come out.
    Lost,
}

/// The order in which elements come out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Order {
    First,
    Last,
    Any,
}

/// Names a failure.
pub(super) fn name<S: Spec>(
    failure: &Failure<'_, S>,
    order: Order,
    read: impl Fn(&S::Call) -> Move,
) -> Option<Named> {
    let moves: Vec<Move> = failure.entries.iter().map(|entry| read(&entry.call)).collect();
    let story = Story { failure, moves, end: failure.entries[failure.at].returned? };
    match story.moves[failure.at] {
        Move::Out(value) => story
            .nowhere(value)
            .or_else(|| story.twice(value))
            .or_else(|| story.out_of_order(value, order)),
        Move::Empty => story.false_empty(),
        Move::In(_) | Move::Lost => None,
    }
}

struct Story<'a, S: Spec> {
    failure: &'a Failure<'a, S>,
    moves: Vec<Move>,
    /// The position at which the failing operation returned.
    end: u32,
}

impl<S: Spec> Story<'_, S> {
    fn nowhere(&self, value: u64) -> Option<Named> {
        if self.begun(Move::In(value)).next().is_some() {
            return None;
        }
        let found = self.failure.words.value(value);
        let sentence = format!("{} removed {found}, which was never added", self.what());
        Some(self.named("LIN-PHANTOM-READ", sentence, []))
    }

    fn twice(&self, value: u64) -> Option<Named> {
        let other = self.begun(Move::Out(value)).find(|entry| {
            *entry != self.failure.at
                && self.failure.entries[*entry].returned.is_some_and(|end| end <= self.end)
        })?;
        let into = self.only(value)?;
        let sentence = format!(
            "{} removed {}, but the only copy had already been removed by {}",
            self.what(),
            self.failure.words.value(value),
            self.failure.operation(other).what
        );
        Some(self.named("LIN-TAKEN-TWICE", sentence, [into, other]))
    }

    /// Another element should have come out before this one, and no operation had begun to remove
    /// it.
    fn out_of_order(&self, value: u64, order: Order) -> Option<Named> {
        let into = self.only(value)?;
        let (id, other) = match order {
            Order::First => ("LIN-QUEUE-ORDER", self.left_inside(|it| self.precedes(it, into))?),
            Order::Last => {
                let above = |it| self.precedes(into, it) && self.precedes(it, self.failure.at);
                ("LIN-STACK-ORDER", self.left_inside(above)?)
            }
            Order::Any => return None,
        };
        let (first, then) = if order == Order::First { (other, into) } else { (into, other) };
        let sentence = format!(
            "wrong order: {} returned before {} began, but {} removed {} before any client tried \
             to remove {}",
            self.failure.operation(first).what,
            self.failure.operation(then).what,
            self.what(),
            self.failure.words.value(value),
            self.value_of(other)
        );
        Some(self.named(id, sentence, [into, other]))
    }

    fn false_empty(&self) -> Option<Named> {
        let inside = self.left_inside(|it| self.precedes(it, self.failure.at))?;
        let sentence = format!(
            "{} found nothing, although {} had already completed and no client had tried to \
             remove {}",
            self.what(),
            self.failure.operation(inside).what,
            self.value_of(inside)
        );
        Some(self.named("LIN-FALSE-EMPTY", sentence, [inside]))
    }

    /// Returns an element that certainly went in, was not removed by any operation, and satisfies
    /// `wanted`.
    fn left_inside(&self, wanted: impl Fn(usize) -> bool) -> Option<usize> {
        // A response that never arrived may have contained any element.
        if self.begun(Move::Lost).next().is_some() {
            return None;
        }
        let begun = self.failure.entries.iter().map(|entry| entry.invoked <= self.end);
        let left = untaken(self.moves.iter().copied().zip(begun));
        (0..self.moves.len()).find(|entry| match self.moves[*entry] {
            Move::In(value) => left.contains(&value) && wanted(*entry),
            _ => false,
        })
    }

    /// Returns the entry that put this element in, if there is only one.
    fn only(&self, value: u64) -> Option<usize> {
        let mut into = (0..self.moves.len()).filter(|at| self.moves[*at] == Move::In(value));
        let first = into.next()?;
        into.next().is_none().then_some(first)
    }

    /// Returns the entries with this effect that had begun when the failing operation returned.
    fn begun(&self, it: Move) -> impl Iterator<Item = usize> {
        (0..self.moves.len()).filter(move |entry| {
            self.moves[*entry] == it && self.failure.entries[*entry].invoked <= self.end
        })
    }

    fn precedes(&self, a: usize, b: usize) -> bool {
        self.failure.precedes(a, b)
    }

    fn what(&self) -> String {
        self.failure.operation(self.failure.at).what
    }

    fn value_of(&self, entry: usize) -> String {
        match self.moves[entry] {
            Move::In(value) | Move::Out(value) => self.failure.words.value(value),
            Move::Empty | Move::Lost => "anything".into(),
        }
    }

    fn named(
        &self,
        id: &'static str,
        sentence: String,
        more: impl IntoIterator<Item = usize>,
    ) -> Named {
        let shown = more.into_iter().chain([self.failure.at]).collect();
        Named { id, sentence, shown, more: Vec::new() }
    }
}

/// Returns the elements that went in once and that no operation removed. The flag of each move says
/// whether it had begun.
fn untaken(moves: impl Iterator<Item = (Move, bool)>) -> BTreeSet<u64> {
    let (mut once, mut not) = (BTreeSet::new(), BTreeSet::new());
    for (it, has_begun) in moves {
        match it {
            Move::In(value) if !once.insert(value) => _ = not.insert(value),
            Move::Out(value) if has_begun => _ = not.insert(value),
            _ => (),
        }
    }
    &once - &not
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_look_at_each_move_tells_what_is_left() {
        let mut looks = 0;
        let moves = (0..10_000).flat_map(|value| [Move::In(value), Move::Out(value)]);
        let more = [Move::In(7), Move::In(20_000), Move::In(20_001), Move::In(20_001)];
        let moves = moves.chain(more).map(|it| (it, it != Move::Out(9))).inspect(|_| looks += 1);
        assert_eq!(untaken(moves), BTreeSet::from([9, 20_000]));
        assert_eq!(looks, 20_004);
    }
}

//! The prefix of a history that ends at one of its returns.

use super::{Answer, Entry};

/// The return at which a prefix ends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Cut {
    place: u32,
    entry: usize,
}

/// The positions of an operation's request and return in a prefix. An operation that has not
/// returned in the prefix may take effect at any later time, or never.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Span {
    /// The position of the request.
    pub invoked: i64,
    /// The position of the return, or [`NEVER`].
    pub returned: i64,
}

/// The position of an event that never happens.
pub const NEVER: i64 = i64::MAX;

impl Span {
    /// Whether the operation returned within the prefix.
    pub const fn has_returned(self) -> bool {
        self.returned != NEVER
    }
}

impl Cut {
    /// The end of the history.
    pub const END: Self = Self { place: u32::MAX, entry: usize::MAX };

    /// Returns the positions of entry number `number`, if it began in the prefix.
    pub fn span<Call>(self, number: usize, entry: &Entry<Call>) -> Option<Span> {
        let has_returned = |returned: &u32| (*returned, number) <= (self.place, self.entry);
        let returned = entry.returned.filter(has_returned).map_or(NEVER, i64::from);
        (entry.invoked <= self.place).then_some(Span { invoked: entry.invoked.into(), returned })
    }
}

/// Finds the answer for a history. `holds` returns whether a prefix of the history is linearizable,
/// or `None` if it cannot decide.
pub fn by_beginnings<Call>(
    entries: &[Entry<Call>],
    mut holds: impl FnMut(Cut) -> Option<bool>,
) -> Option<Answer> {
    if holds(Cut::END)? {
        return Some(Answer::Linearizable);
    }
    let cut = |(entry, it): (usize, &Entry<Call>)| Some(Cut { place: it.returned?, entry });
    let mut cuts: Vec<Cut> = entries.iter().enumerate().filter_map(cut).collect();
    cuts.sort_unstable();
    // If a prefix is not linearizable, neither is any longer one.
    let (mut good, mut bad) = (0, cuts.len().checked_sub(1)?);
    while good < bad {
        let middle = good.midpoint(bad);
        if holds(cuts[middle])? {
            good = middle + 1;
        } else {
            bad = middle;
        }
    }
    Some(Answer::NotLinearizable { at: cuts[bad].entry })
}

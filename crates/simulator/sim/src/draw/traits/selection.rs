//! Which cluster has which traits.
//!
//! PROBLEM     Two rare traits meet by chance only after hundreds of clusters. But if traits are
//!             common, each cluster has so many faults that the nodes get nothing done.
//! IDEA        Put the traits on the points of a grid of seven by seven that wraps around: an
//!             affine plane. It has 56 lines of seven points, and any two points are on one line.
//!             Every other cluster has the traits of the next line. After the last line, the traits
//!             change places, and only every fourth cluster has a line. The clusters in between
//!             have one trait with faults. All clusters draw further traits by chance.
//! RULES       Any two traits that are no rivals meet in the first 200 clusters:
//!             `all_pairs_meet_early`.

use splitbrain_core::{Key, Rng};

use super::{Asked, Faults, Trait, all};
use crate::recipe::stream;

/// The side of the grid: a prime, whose square is at least the number of traits.
const SIDE: u64 = 7;
const LINES: u64 = SIDE * SIDE + SIDE;

/// The traits of the cluster with this number, in the order of the table.
pub(super) fn of(asked: &Asked<'_>, number: u64) -> Vec<&'static Trait> {
    let mut rng = Key::new(number).derive(stream::TRAITS).rng();
    let line = line_of(number);
    let first = line.map_or_else(|| one_schedule(asked, &mut rng), on_line);
    // A line has enough faults.
    let may_join = |it: &Trait| it.faults == Faults::Unrelated || line.is_none();
    let is_drawn = |it: &&Trait| it.key(number).at(0) % 100 < it.percent && may_join(it);
    let mut chosen: Vec<&Trait> = Vec::new();
    for mut some in [first, all().filter(is_drawn).collect()] {
        rng.shuffle(&mut some);
        for it in some {
            if (it.fits)(asked) && !chosen.iter().any(|other| are_rivals(it, other)) {
                chosen.push(it);
            }
        }
    }
    all().filter(|it| chosen.iter().any(|other| other.name == it.name)).collect()
}

fn are_rivals(one: &Trait, other: &Trait) -> bool {
    one.rivals.contains(&other.name) || other.rivals.contains(&one.name)
}

/// The number of the line that this cluster has, if it has one.
fn line_of(number: u64) -> Option<u64> {
    match number.checked_sub(2 * LINES) {
        None => number.is_multiple_of(2).then_some(number / 2),
        Some(later) => later.is_multiple_of(4).then_some(LINES + later / 4),
    }
}

/// The traits on the line with this number.
fn on_line(number: u64) -> Vec<&'static Trait> {
    let mut points: Vec<u64> = (0..SIDE * SIDE).collect();
    Key::new(number / LINES).derive(stream::PAIRS).rng().shuffle(&mut points);
    let (slope, offset) = (number % LINES / SIDE, number % SIDE);
    let is_on_it = |point: u64| match (point / SIDE, point % SIDE) {
        (x, _) if slope == SIDE => x == offset,
        (x, y) => y == (slope * x + offset) % SIDE,
    };
    all().zip(points).filter(|(_, point)| is_on_it(*point)).map(|(it, _)| it).collect()
}

/// One of the traits that decide the faults. A common one is more likely.
fn one_schedule(asked: &Asked<'_>, rng: &mut Rng) -> Vec<&'static Trait> {
    let own = all().filter(|it| it.faults != Faults::Unrelated && (it.fits)(asked));
    let lots: Vec<&Trait> = own.flat_map(|it| (0..it.percent).map(move |_| it)).collect();
    vec![*rng.pick(&lots)]
}

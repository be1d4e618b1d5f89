//! The rows about medals that all screens of grading have.

use splitbrain_report::{Ink, Line};
use splitbrain_sim::measures::Reading;

use super::{Exercise, Graded, Medal, Standing};

/// A medal that this program has won stays, even if this run did not try for it.
pub(super) const KEPT: &str = "already earned; not tested again";

/// `efficient  ✓  messages per operation 8.1, at most 13`
pub(super) fn row(name: &str, standing: Standing, said: &str) -> Line {
    let (ink, sign) = mark(standing);
    let line = Line::indented(2).then(Ink::Strong, format!("{name:<11}"));
    line.then(ink, sign.to_string()).then(Ink::Plain, format!("  {said}"))
}

/// The medals that were won or missed, in one line.
pub(super) fn medals(exercise: &Exercise, graded: &Graded) -> Line {
    let tried = Medal::ALL.into_iter().filter(|medal| graded.standing(*medal) != Standing::Open);
    tried.fold(Line::indented(2).then(Ink::Strong, "medals"), |line, medal| {
        let (ink, sign) = mark(graded.standing(medal));
        line.then(ink, format!("  {} {sign}", exercise.name_of(medal)))
    })
}

/// A limit whose unit says what it is about: `3 pages for one incident, but at most 1`.
pub(super) fn by_unit(reading: &Reading) -> (Standing, String) {
    let (unit, bounds) = (reading.limit.unit(), reading.limit.bounds());
    match reading.value {
        Some(value) if reading.holds() => (Standing::Won, format!("{value} {unit}, {bounds}")),
        Some(value) => (Standing::Missed, format!("{value} {unit}, but {bounds}")),
        None => (Standing::Missed, reading.to_string()),
    }
}

pub(super) const fn mark(standing: Standing) -> (Ink, char) {
    match standing {
        Standing::Won => (Ink::Good, '✓'),
        Standing::Missed => (Ink::Bad, '✗'),
        Standing::Open => (Ink::Dim, '–'),
    }
}

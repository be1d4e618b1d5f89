//! The result of testing a function on one screen: the finding or the medals, and the picture.

use splitbrain_core::Finding;
use splitbrain_judges::show::visible::{plural, shown, wrapped};

use super::Draw;
use crate::exercise::{Grades, Learner, Medal, Named, Standing, mark};
use crate::style::{Ink, Line};

/// The maximum number of lines of a finding's sentence.
const SENTENCE_LINES: usize = 4;

/// The finding, and the picture of the smallest input that has it.
pub(super) fn failure(
    name: &str,
    draw: Draw,
    finding: &Finding,
    picture: &[String],
    columns: usize,
) -> Vec<Line> {
    let kind = if draw.is_varied { "varied input" } else { "input" };
    let mut lines = Line::default()
        .then(Ink::Bad, "✗ ")
        .then(Ink::Strong, shown(name, 32))
        .then(Ink::Bad, format!("  {}", shown(&finding.id, 32)))
        .beside(columns, Ink::Dim, format!("{kind} of seed {}, shrunk", draw.seed));
    lines.extend(indented(&wrapped(&finding.sentence, columns - 2, SENTENCE_LINES), columns));
    lines.push(Line::default());
    lines.extend(indented(picture, columns));
    lines
}

/// The screen for a function without a finding. The picture is that of a missed limit.
pub(super) fn passed(
    grades: &Grades,
    picture: &[String],
    learner: &Learner,
    columns: usize,
) -> Vec<Line> {
    let missed = Medal::ALL.into_iter().find(|it| grades.standing(*it) == Standing::Missed);
    let (ink, sign) = mark(if missed.is_some() { Standing::Missed } else { Standing::Won });
    let inputs = plural(grades.worlds, "input");
    let mut lines = Line::default()
        .then(ink, format!("{sign} "))
        .then(Ink::Strong, grades.exercise.clone())
        .then(Ink::Plain, missed.map_or(String::new(), |it| format!("  not {} yet", name(it))))
        .beside(columns, Ink::Dim, inputs.clone());
    lines.push(row(name(Medal::Correct), Standing::Won, format!("passed in {inputs}")));
    for (at, named) in grades.named.iter().enumerate() {
        let standing = if named.holds() { Standing::Won } else { Standing::Missed };
        lines.push(row(if at == 0 { name(Medal::Efficient) } else { "" }, standing, cost(named)));
    }
    // A medal that this program has won stays, even if this run did not try for it.
    let (standing, said) = match grades.proofs.last() {
        Some(said) => (grades.standing(Medal::Proven), &**said),
        None if learner.medals.contains(&Medal::Proven) => {
            (Standing::Won, "this program has won it; not tried again")
        }
        None if missed.is_some() => (Standing::Open, "comes after efficient"),
        None => (Standing::Open, "not tried yet: more inputs, and unusual ones"),
    };
    lines.push(row(name(Medal::Proven), standing, said.into()));
    lines.extend(indented(picture, columns));
    lines
}

/// The medals that were won or missed, in one line.
pub(super) fn medals(grades: &Grades) -> Line {
    let tried = Medal::ALL.into_iter().filter(|medal| grades.standing(*medal) != Standing::Open);
    tried.fold(Line::indented(2).then(Ink::Strong, "medals"), |line, medal| {
        let (ink, sign) = mark(grades.standing(medal));
        line.then(ink, format!("  {} {sign}", name(medal)))
    })
}

/// `3 pages for one incident, but at most 1`
pub(super) fn cost(named: &Named) -> String {
    let (unit, bounds) = (named.limit.unit(), named.limit.bounds());
    match named.value {
        Some(value) if named.holds() => format!("{value} {unit}, {bounds}"),
        Some(value) => format!("{value} {unit}, but {bounds}"),
        None => named.to_string(),
    }
}

fn row(name: &str, standing: Standing, said: String) -> Line {
    let (ink, sign) = mark(standing);
    let line = Line::indented(2).then(Ink::Strong, format!("{name:<11}"));
    line.then(ink, format!("{sign}  ")).then(Ink::Plain, said)
}

/// Random inputs prove nothing, so the last medal is always *tested*.
const fn name(medal: Medal) -> &'static str {
    match medal {
        Medal::Correct => "correct",
        Medal::Efficient => "efficient",
        Medal::Proven => "tested",
    }
}

fn indented(texts: &[String], columns: usize) -> impl Iterator<Item = Line> {
    texts.iter().map(move |text| Line::indented(2).then(Ink::Plain, shown(text, columns - 2)))
}

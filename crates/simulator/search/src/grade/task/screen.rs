//! The result of testing a function on one screen: the finding or the medals, and the picture.

use splitbrain_core::Finding;
use splitbrain_report::{Ink, Line};
use splitbrain_term::text::{plural, shown, wrapped};

use super::Draw;
use crate::grade::rows::{KEPT, by_unit, mark, row};
use crate::grade::{Graded, Grader, Medal, Standing};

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
    grader: &Grader<'_>,
    graded: &Graded,
    picture: &[String],
    columns: usize,
) -> Vec<Line> {
    let (missed, name) = (graded.lost(), |medal| grader.exercise.name_of(medal));
    let (ink, sign) = mark(if missed.is_some() { Standing::Missed } else { Standing::Won });
    let inputs = plural(graded.clusters, "input");
    let mut lines = Line::default()
        .then(ink, format!("{sign} "))
        .then(Ink::Strong, graded.exercise.clone())
        .then(Ink::Plain, missed.map_or(String::new(), |it| format!("  not {} yet", name(it))))
        .beside(columns, Ink::Dim, inputs.clone());
    lines.push(row(name(Medal::Correct), Standing::Won, &format!("passed in {inputs}")));
    for (at, (standing, said)) in graded.readings.iter().map(by_unit).enumerate() {
        lines.push(row(if at == 0 { name(Medal::Efficient) } else { "" }, standing, &said));
    }
    let (standing, said) = match graded.proofs.last() {
        Some(said) => (graded.standing(Medal::Proven), &**said),
        None if grader.learner.medals.contains(&Medal::Proven) => (Standing::Won, KEPT),
        None if missed.is_some() => (Standing::Open, "requires efficient"),
        None => (Standing::Open, "not tried yet: more inputs, including edge cases"),
    };
    lines.push(row(name(Medal::Proven), standing, said));
    lines.extend(indented(picture, columns));
    lines
}

fn indented(texts: &[String], columns: usize) -> impl Iterator<Item = Line> {
    texts.iter().map(move |text| Line::indented(2).then(Ink::Plain, shown(text, columns - 2)))
}

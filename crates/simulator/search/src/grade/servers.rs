//! The screen for a step that is graded by a list of tests of real servers.

use splitbrain_report::{Ink, Line, page_width, write_within};
use splitbrain_term::text::{shown, wrapped};

use super::rows::{KEPT, by_unit, mark, row};
use super::{Graded, Grader, Medal, Standing};

/// A test in words, with the medal that it decides, and its result.
pub type Row = (Medal, Standing, String);

/// The tests and the limits, then the story of the finding, then `details`.
pub fn screen(grader: &Grader<'_>, graded: &Graded, tests: &[Row], details: &[String]) -> String {
    let Grader { exercise, learner, style, prove, .. } = *grader;
    let columns = page_width(learner.columns);
    let problem = graded.problem();
    let (ink, sign) = mark(if problem.is_some() { Standing::Missed } else { Standing::Won });
    let mut lines = Line::default()
        .then(ink, format!("{sign} "))
        .then(Ink::Strong, exercise.name.clone())
        .then(Ink::Bad, problem.map_or(String::new(), |id| format!("  {}", shown(&id, 32))))
        .beside(columns, Ink::Dim, "real servers, in real time".into());
    let of = |medal| tests.iter().filter(move |row| row.0 == medal).cloned();
    let limits =
        graded.readings.iter().filter(|_| graded.standing(Medal::Correct) == Standing::Won);
    let limits = limits.map(by_unit).map(|(standing, said)| (Medal::Efficient, standing, said));
    let mut rows = Vec::from_iter(of(Medal::Correct).chain(limits).chain(of(Medal::Proven)));
    if !prove && graded.standing(Medal::Efficient) == Standing::Won {
        rows.push(match learner.medals.contains(&Medal::Proven) {
            true => (Medal::Proven, Standing::Won, KEPT.into()),
            false => (Medal::Proven, Standing::Open, "not tried yet: longer runs".into()),
        });
    }
    let mut last = None;
    for (medal, standing, said) in rows {
        let name = if last.replace(medal) == Some(medal) { "" } else { exercise.name_of(medal) };
        lines.push(row(name, standing, &said));
    }
    let story = graded.story.iter().flat_map(|sentence| wrapped(sentence, columns - 2, 5));
    let texts = story.chain(details.iter().map(|line| shown(line, columns - 2)));
    lines.extend(graded.finding.is_some().then(Line::default));
    lines.extend(texts.map(|text| Line::indented(2).then(Ink::Plain, text)));
    write_within(lines, style, columns)
}

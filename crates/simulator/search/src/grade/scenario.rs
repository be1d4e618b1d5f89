//! The report for a node that failed a scripted scenario instead of a simulated run.

use splitbrain_core::{Finding, Validity};
use splitbrain_report::{Ink, Line, page_width, write_within};
use splitbrain_term::text::wrapped;

use super::rows::medals;
use super::{Graded, Grader, Medal, Standing};

impl Grader<'_> {
    /// A result without medals that shows this finding, followed by the lines of `transcript`.
    pub fn failed_scenario(&self, finding: &Finding, transcript: &[String]) -> Graded {
        let mut graded = Graded::new(self.exercise);
        graded.verdict = Validity::Invalid;
        graded.finding = Some(finding.id.to_string());
        graded.medals =
            [(Medal::Correct, Standing::Missed), (Medal::Efficient, Standing::Open)].into();
        let columns = page_width(self.learner.columns);
        let mut lines = Line::default()
            .then(Ink::Bad, "✗ ")
            .then(Ink::Strong, graded.exercise.clone())
            .then(Ink::Bad, format!("  {}", finding.id))
            .beside(columns, Ink::Dim, "scripted scenario".to_owned());
        let sentence = wrapped(&finding.sentence, columns - 2, 6).into_iter();
        lines.extend(sentence.map(|text| Line::indented(2).then(Ink::Strong, text)));
        lines
            .extend(transcript.iter().map(|text| Line::indented(2).then(Ink::Plain, text.clone())));
        lines.push(medals(self.exercise, &graded));
        graded.screen = write_within(lines, self.style, columns);
        graded
    }
}

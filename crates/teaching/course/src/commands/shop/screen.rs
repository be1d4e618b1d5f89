//! The verdict on a service: its medals, or the story of its failure.

use std::fmt::Write as _;

use splitbrain_core::Validity;
use splitbrain_report::Colour;
use splitbrain_runner::columns::COLUMNS;
use splitbrain_search::grade::{Graded, Grader, Medal, Standing};
use splitbrain_term::text::{shown, width, wrapped};

const BAD: &str = "1;31";
const GOOD: &str = "1;32";
const FAULT: &str = "33";
const DIM: &str = "2";

const GAPS: &str = "other kinds of faults; rare combinations";

pub(super) struct Screen<'a> {
    pub(super) grader: &'a Grader<'a>,
    pub(super) graded: &'a Graded,
    /// The finding's message, why the last medal is inconclusive, or the notes on its search.
    pub(super) sentence: &'a str,
    /// Facts that point to the cause, such as a SQL error or an exception.
    pub(super) notes: &'a [String],
    /// The name of the run that failed, unless it is known by its seed.
    pub(super) run: Option<&'a str>,
    /// The runs that the first medal requires.
    pub(super) passed: &'a str,
    pub(super) is_real: bool,
}

impl Screen<'_> {
    pub(super) fn text(&self) -> String {
        let Self { graded, sentence, .. } = self;
        let mut text = self.head();
        if graded.finding.is_none() {
            return text + &self.medals();
        }
        text.extend(wrapped(sentence, COLUMNS - 2, 3).iter().map(|line| format!("  {line}\n")));
        for note in self.notes {
            let lines = wrapped(&format!("note: {note}"), COLUMNS - 2, 3);
            text.extend(lines.iter().map(|line| format!("  {line}\n")));
        }
        if graded.lost() == Some(Medal::Proven) {
            text += &self.row("tested", Standing::Missed, "one of the additional runs failed");
        }
        text.extend((!graded.story.is_empty()).then_some("\n"));
        for line in graded.story.iter().map(|line| shown(line, COLUMNS)) {
            let is_fault = line.split_whitespace().take(3).any(|it| it == "✗");
            _ = writeln!(text, "{}", if is_fault { self.ink(FAULT, &line) } else { line });
        }
        text
    }

    pub(super) fn head(&self) -> String {
        let Graded { exercise, seed, .. } = self.graded;
        let (colour, left) = match self.graded.problem() {
            Some(problem) => (BAD, format!("✗ {exercise}  {}", shown(&problem, 32))),
            None if self.graded.verdict == Validity::Unknown => (FAULT, format!("? {exercise}")),
            None => (GOOD, format!("✓ {exercise}")),
        };
        let time = if self.is_real { "in real time" } else { "simulated" };
        let right = match (self.run, seed) {
            (Some(run), _) => format!("{run} · {time}"),
            (_, Some(0)) => format!("fault-free · {time}"),
            (_, Some(seed)) => format!("seed {seed} · {time}"),
            _ => time.into(),
        };
        let blanks = " ".repeat(COLUMNS.saturating_sub(width(&left) + width(&right)).max(1));
        format!("{}{blanks}{}\n", self.ink(colour, &left), self.ink(DIM, &right))
    }

    fn medals(&self) -> String {
        let Self { grader, graded, .. } = self;
        let time = if self.is_real { ", in real time" } else { "" };
        let said = format!("passed {}{time}", self.passed);
        let mut text = self.row("correct", Standing::Won, &said);
        for (at, reading) in graded.readings.iter().enumerate() {
            let (limit, name) = (&reading.limit, if at == 0 { "efficient" } else { "" });
            let (standing, but) =
                if reading.holds() { (Standing::Won, "") } else { (Standing::Missed, "but ") };
            let value = reading.value.map(|it| it.to_string()).unwrap_or_default();
            text += &self.row(
                name,
                standing,
                &format!("{value} {}, {but}{}", limit.unit(), limit.bounds()),
            );
        }
        if let Some(missed) = graded.missed() {
            let why = wrapped(&missed.limit.why, COLUMNS - 2, 4);
            return text + "\n" + &String::from_iter(why.iter().map(|it| format!("  {it}\n")));
        }
        if graded.verdict == Validity::Unknown {
            text += &self.row("tested", Standing::Open, "the search was inconclusive");
            let why = self.sentence.lines().flat_map(|line| wrapped(line, COLUMNS - 2, 3));
            return text + &String::from_iter(why.map(|line| format!("  {line}\n")));
        }
        text += &match (graded.proofs.first(), grader.learner.medals.contains(&Medal::Proven)) {
            (Some(more), _) => self.row("tested", Standing::Won, &format!("{more} passed{time}")),
            (None, true) => self.row("tested", Standing::Won, "already earned; not retested"),
            (None, false) => self.row("tested", Standing::Open, "not tried yet: more runs"),
        };
        let notes = self.sentence.lines().flat_map(|line| wrapped(line, COLUMNS - 16, 4));
        text.extend(notes.map(|line| format!("{:16}{line}\n", "")));
        let latency = if self.is_real { "; latency" } else { "" };
        text + &self.ink(DIM, &format!("  not tested    {GAPS}{latency}")) + "\n"
    }

    fn row(&self, name: &str, standing: Standing, said: &str) -> String {
        let sign = match standing {
            Standing::Won => self.ink(GOOD, "✓"),
            Standing::Missed => self.ink(BAD, "✗"),
            Standing::Open => self.ink(DIM, "–"),
        };
        format!("  {name:<11}{sign}  {said}\n")
    }

    fn ink(&self, colour: &str, text: &str) -> String {
        match self.grader.style.colour {
            Colour::Ansi => format!("\x1b[{colour}m{text}\x1b[0m"),
            Colour::Never => text.into(),
        }
    }
}

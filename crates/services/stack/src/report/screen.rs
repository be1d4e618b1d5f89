//! The verdict for a terminal. A failure fits in 24 lines unless there are many warnings, or it
//! needs room for what a power cut has discarded.

use std::path::Path;

use splitbrain_core::Validity;
use splitbrain_report::{Colour, Style};
use splitbrain_stack_model::config::System;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::check::race::{Harm, RACE_ERROR, Race};
use splitbrain_stack_run::run::RunResult;
use splitbrain_term::text::{plural, shown, span, width, wrapped};

use super::code::{Code, KEY_ROWS};
use super::layout::lines;
use super::next::{self, Step};
use super::overview::{Overview, Tone};
use super::power_cuts::PowerCuts;
use super::rows::{Formatter, RowKind};
use super::timeline::timeline;
use super::verdict::{Size, Verdict, display_label};
use super::{contrast, operations, regressions};
use crate::evidence::findings::{describe, title};
use crate::suggest::Suggestion;

/// The width of output that does not go to a terminal.
pub(crate) const COLUMNS: usize = 80;
/// Two lines are left for the command and the next prompt.
const LINES: usize = 22;
const CODE_LINES: u32 = 4;
/// How short a timeline can get to make room for a drawing or a list of transactions.
const ROWS_MIN: usize = 7;
/// Two requests, each with a read, a write and a response.
const STORY_ROWS: usize = 8;
/// The height up to which further losses of a power cut are drawn.
const LOSS_LINES: usize = 10;
const LABEL: usize = 12;

const BAD: &str = "1;31";
const GOOD: &str = "1;32";
const FAULT: &str = "33";
const BOLD: &str = "1";
const DIM: &str = "2";
const COMMAND: &str = "36";

pub(crate) struct Screen<'a> {
    pub(crate) verdict: &'a Verdict<'a>,
    /// The number of the saved run.
    pub(crate) run: Option<&'a str>,
    pub(crate) style: Style,
    pub(crate) columns: usize,
    /// Whether a verdict without a failure has to fit as well.
    pub(crate) is_brief: bool,
}

/// The timeline of a failure, for a program that shows it in a report of its own.
pub(crate) fn timeline_lines(verdict: &Verdict<'_>) -> Vec<String> {
    verdict.failure().map(|it| plain_timeline(verdict.system, it.0)).unwrap_or_default()
}

/// The timeline of a run that is not part of a verdict, and so has not been redacted yet.
pub(crate) fn early_timeline(system: &System, result: &RunResult) -> Vec<String> {
    let mut result = result.clone();
    result.record.hide_secrets();
    result.record.hides_steps = true;
    plain_timeline(system, &result)
}

fn plain_timeline(system: &System, result: &RunResult) -> Vec<String> {
    const ROWS: usize = 15;
    let Some(failure) = &result.failure else { return Vec::new() };
    let rows = timeline(&Formatter::new(system, result), failure, ROWS);
    lines(&rows, COLUMNS).into_iter().map(|it| it.1).collect()
}

/// A race that only leaves a row behind, in a few words.
pub(crate) fn leftover(failure: &Failure) -> String {
    let race = failure.race.as_deref();
    let table = race.and_then(|it| it.differences.last()).map_or("", |it| &it.subject);
    format!("a leftover row in {table}, at {}", failure.race_at().unwrap_or_default())
}

pub(crate) fn run_number(directory: &Path) -> Option<&str> {
    directory.file_name()?.to_str()?.trim_start_matches('0').split('-').next()
}

pub(crate) fn replay_label(directory: Option<&Path>) -> String {
    directory.and_then(run_number).map(|it| format!("replay {it}")).unwrap_or_default()
}

/// Indents lines by a column of this width, which holds the label on the first.
pub(crate) fn labelled(label: &str, width: usize, lines: Vec<String>) -> Vec<String> {
    let labels = [label].into_iter().chain(std::iter::repeat(""));
    labels.zip(lines).map(|(label, line)| format!("  {label:<width$}{line}")).collect()
}

impl<'a> Screen<'a> {
    pub(crate) const fn plain(verdict: &'a Verdict<'a>) -> Self {
        Self { verdict, run: None, style: Style::PLAIN, columns: COLUMNS, is_brief: false }
    }

    pub(crate) fn text(&self) -> String {
        let body = match self.verdict.failure() {
            Some((result, failure)) => self.failure(result, failure),
            None => self.summary(),
        };
        let mut text = format!("{}\n{}\n", self.heading(), body.join("\n"));
        if let Some(others) =
            self.verdict.others.as_ref().filter(|_| self.verdict.failure().is_some())
        {
            for (verdict, group) in others.iter().zip(self.verdict.findings.unaccepted().skip(1)) {
                text += "\n";
                text +=
                    &Screen { verdict, run: group.run.as_deref().and_then(run_number), ..*self }
                        .text();
            }
            text += &format!("\n{}\n", self.overview().join("\n"));
        }
        for suggestion in &self.verdict.suggestions {
            text += &format!("\n{}", self.suggestion(suggestion).join("\n"));
        }
        text + &self.races()
    }

    /// The line of code that a failure points to.
    pub(crate) fn quote(&self) -> Vec<String> {
        let Some((result, failure)) = self.verdict.failure() else { return Vec::new() };
        let formatter = Formatter::new(self.verdict.system, result);
        self.code(&Code::new(&formatter, failure).lines(1, self.columns - 2))
    }

    /// The first race in full, unless the test has failed, and one line for each of the others.
    fn races(&self) -> String {
        let (mut text, mut list) = (String::new(), Vec::new());
        for (verdict, run) in &self.verdict.races {
            let Some((_, failure)) = verdict.failure() else { continue };
            if failure.harm() == Some(Harm::Leftover) {
                let line = shown(&leftover(failure), self.columns - 2 - LABEL);
                list.extend(labelled(&replay_label(run.as_deref()), LABEL, vec![line]));
            } else if text.is_empty() && self.verdict.failure().is_none() {
                text = format!(
                    "\n{}",
                    Screen { verdict, run: run.as_deref().and_then(run_number), ..*self }.text()
                );
            } else {
                let line = format!("{}: {}", failure.id(), failure.finding.sentence);
                list.extend(self.labelled(&replay_label(run.as_deref()), &line));
            }
        }
        if !list.is_empty() {
            text += &format!("\n{}\n{}\n", self.paint(FAULT, "! also found"), list.join("\n"));
        }
        text
    }

    /// The results of both runs, one above the other, followed by the pattern and its fix.
    fn race(&self, Race { pattern, differences, data, .. }: &Race) -> Vec<String> {
        let mut all = Vec::new();
        for difference in differences.iter().take(1) {
            for (label, lines) in contrast::lines(difference, self.columns - 2 - LABEL) {
                all.extend(labelled(label, LABEL, lines));
            }
        }

        let is_damaged = |name: &str| data.iter().any(|it| it.split('.').next() == Some(name));
        let others = differences.iter().skip(1).filter(|it| is_damaged(&it.subject));
        let others = others.map(|it| format!("{}: {}", it.subject, it.actual));
        let others = Vec::from_iter(others).join("; ");
        if !others.is_empty() {
            all.extend(labelled(
                "also wrong",
                LABEL,
                vec![shown(&others, self.columns - 2 - LABEL)],
            ));
        }

        all.extend(
            self.labelled("pattern", &format!("{}. To fix it, {}", pattern.name, pattern.fix)),
        );
        all
    }

    /// The check is neither indented nor wrapped, so that it can be pasted.
    fn suggestion(&self, suggestion: &Suggestion) -> Vec<String> {
        let Suggestion { invariant, seed, rows, faults, check, .. } = suggestion;
        let heading =
            self.labelled("suggestion", &format!("normally {invariant}, but not in seed {seed}"));
        let mut all = Vec::from_iter(heading.iter().map(|it| self.paint(FAULT, it)));
        all.extend(self.labelled("rows", rows));
        all.extend(faults.iter().flat_map(|it| self.labelled("fault", it)));
        if faults.is_empty() {
            all.extend(self.labelled("fault", "none; concurrent requests are enough"));
        }
        all.extend(self.paragraph("If this is a bug, add the check below and run the test again."));
        all.extend([String::new(), check.clone()]);
        all
    }

    /// The findings by cause, in the terms that `[accepted]` uses.
    fn overview(&self) -> Vec<String> {
        let Verdict { findings, runs, not_tested, .. } = self.verdict;
        let count = plural(findings.unaccepted().count() as u64, "finding");
        let mut all = vec![self.paint(BAD, &format!("✗ {count} in {}", plural(*runs, "run")))];
        for group in findings.unaccepted() {
            let text = describe(&group.kind, &group.faults(), group.location());
            all.extend(self.labelled(&replay_label(group.run.as_deref()), &text));
        }
        all.extend(not_tested.iter().flat_map(|it| self.labelled("not tested", it)));
        all.extend(
            self.paragraph("To allow a known finding, run 'splitbrain replay N --accept REASON'."),
        );
        all
    }

    fn heading(&self) -> String {
        let (verdict, runs) = (self.verdict, plural(self.verdict.runs, "run"));
        let (mark, colour, what) = match (verdict.failure(), verdict.validity()) {
            (Some((_, failure)), _) if verdict.is_unconfirmed => {
                ("?", FAULT, format!("{}, unconfirmed", failure.id()))
            }
            (Some((_, failure)), _) if verdict.is_warning => ("!", FAULT, failure.id().to_owned()),
            (Some((_, failure)), _) => ("✗", BAD, failure.id().to_owned()),
            (None, Validity::Valid) if !verdict.races.is_empty() => (
                "!",
                FAULT,
                format!("{runs} passed, but found {}", plural(verdict.races.len() as u64, "race")),
            ),
            (None, Validity::Valid) => ("✓", GOOD, format!("{runs} passed")),
            (None, _) => ("?", FAULT, format!("inconclusive after {runs}")),
        };
        let seed = verdict.failure().map(|it| format!("seed {} · ", it.0.recipe.seed));
        let right = format!("{}{}", seed.unwrap_or_default(), span(verdict.time));
        let file = shown(&verdict.system.file.display().to_string(), self.columns * 3 / 8);
        let left = format!("{mark} {file}  {what}");
        let padding = " ".repeat(self.columns.saturating_sub(width(&left) + width(&right)).max(1));
        self.paint(colour, &left) + &padding + &self.paint(DIM, &right)
    }

    fn summary(&self) -> Vec<String> {
        let undecided = self.verdict.obligations.reasons();
        let mut all = Vec::from_iter(undecided.iter().flat_map(|it| self.paragraph(it)));
        if let Some(result) = &self.verdict.result {
            let formatter = Formatter::new(self.verdict.system, result);
            all.extend(self.code(&Code::of_hang(&formatter).lines(1, self.columns - 2)));
        }
        let replay = self.run.map(|run| self.command(&next::listing(run)));
        let room = self.is_brief.then(|| LINES.saturating_sub(1 + all.len() + replay.iter().len()));
        let overview = Overview::new(self.verdict, undecided.is_empty(), self.columns - 2 - LABEL);
        for (label, lines, tone) in overview.fit(room) {
            all.extend(labelled(label, LABEL, lines).into_iter().map(|line| match tone {
                Tone::Plain => line,
                Tone::Warning => self.paint(FAULT, &line),
            }));
        }
        all.extend(replay);
        all
    }

    fn failure(&self, result: &RunResult, failure: &Failure) -> Vec<String> {
        let mut all = self.paragraph(&failure.finding.sentence);
        let mut footer =
            Vec::from_iter(failure.notes.iter().flat_map(|it| self.labelled("note", it)));
        let others = self.verdict.also_failed.iter().map(|it| title(&it.kind(self.verdict.system)));
        let others = Some(Vec::from_iter(others)).filter(|it| !it.is_empty());
        footer.extend(others.iter().flat_map(|it| self.labelled("also found", &it.join(", "))));
        footer.extend(self.regressions());
        // A warning about the fault-free run would only repeat the race.
        if failure.id() == RACE_ERROR {
            let shown = self.verdict.warnings.iter().filter(|it| it.0 == Verdict::INTERRUPTED);
            footer.extend(shown.flat_map(|(label, text)| self.labelled(label, text)));
        } else {
            footer.extend(self.warnings());
        }
        let formatter = Formatter::new(self.verdict.system, result);
        let code = Code::new(&formatter, failure);
        let quote = |height| code.lines(height, self.columns - 2);
        let has_code = code.frame().is_some();
        let context = self.context(&formatter, failure);
        let losses = self.losses(&formatter, failure);
        let least = if context.is_empty() && losses.is_empty() { KEY_ROWS } else { ROWS_MIN };
        all.extend(context);
        footer.extend(self.next_steps(result, failure));
        let room = LINES.saturating_sub(2 + all.len() + losses.len() + footer.len());
        // The quote gets shorter before the timeline does, and blank lines are the first to go.
        let quote = (2..=CODE_LINES)
            .rev()
            .map(quote)
            .find(|it| it.len() + KEY_ROWS <= room + 1)
            .unwrap_or_else(|| quote(1));
        let rows = self.rows(&formatter, failure, room.saturating_sub(quote.len() + 1), least);
        all.extend((!has_code || rows.len() + quote.len() < room).then(String::new));
        all.extend(rows.iter().map(|(kind, line)| match kind {
            RowKind::Call => line.clone(),
            RowKind::Election(_) => self.paint(BOLD, line),
            RowKind::Fault | RowKind::Deploy => self.paint(FAULT, line),
            RowKind::Log => self.paint(DIM, line),
        }));
        let has_room = !has_code || rows.len() + quote.len() <= room;
        all.extend(((has_room || !losses.is_empty()) && !rows.is_empty()).then(String::new));
        all.extend(losses);
        all.extend(self.code(&quote));
        all.extend(footer);
        all
    }

    /// The lines of a timeline that may take `least` lines even if there is no room for them.
    fn rows(
        &self,
        formatter: &Formatter<'_>,
        failure: &Failure,
        room: usize,
        least: usize,
    ) -> Vec<(RowKind, String)> {
        let version = |count| lines(&timeline(formatter, failure, count), self.columns);
        let room = room.max(least);

        // Rows give way to the wrapped conditions of the more important ones.
        let fewest = least.min(STORY_ROWS);
        let mut versions = (fewest + 1..=room).rev().map(version);
        versions.find(|lines| lines.len() <= room).unwrap_or_else(|| version(fewest))
    }

    /// The transactions that the finding names, and the sides of its partition.
    fn context(&self, formatter: &Formatter<'_>, failure: &Failure) -> Vec<String> {
        let legend = operations::legend(formatter, failure, self.columns - 2);
        let drawing = formatter.cluster.iter().flat_map(|it| it.drawing(self.columns - 2));
        let lines = legend.into_iter().chain(drawing.map(|it| self.paint(FAULT, &it)));
        let mut all = Vec::from_iter(lines.map(|it| format!("  {it}")));
        if !all.is_empty() {
            all.insert(0, String::new());
        }
        all
    }

    /// What the power cuts have discarded.
    fn losses(&self, formatter: &Formatter<'_>, failure: &Failure) -> Vec<String> {
        let lines = PowerCuts::new(formatter, failure).lines(LOSS_LINES, self.columns - 2);
        let paint =
            |line: String| if line.starts_with(' ') { line } else { self.paint(BOLD, &line) };
        lines.into_iter().map(|line| format!("  {}", paint(line))).collect()
    }

    fn next_steps(&self, result: &RunResult, failure: &Failure) -> Vec<String> {
        let size =
            || vec![self.paint(DIM, &format!("  {}", shown(&self.size(result), self.columns - 2)))];
        let mut all = failure.race.as_ref().map_or_else(size, |it| self.race(it));
        let is_harmful = failure.harm() == Some(Harm::RepeatedEffect);
        if failure.is_race_in_data() && !is_harmful && !self.verdict.is_warning {
            let advice = match self.run.filter(|_| !self.verdict.is_real) {
                _ if failure.harm() == Some(Harm::Bookkeeping) => {
                    "if the table only records attempts, add it to `ignore` under [races]".into()
                }
                Some(run) => format!("accept it with 'replay {run} --accept REASON'"),
                None => "add the table, column or request to `ignore` under [races]".into(),
            };
            all.extend(self.labelled("harmless?", &advice));
        }
        let steps = next::steps(self.verdict, failure, self.run);
        all.extend(steps.iter().map(|step| self.command(step)));
        all
    }

    fn size(&self, result: &RunResult) -> String {
        let size = Size::of(self.verdict.system, result);
        let words = |Size { faults, requests }| {
            format!("{} and {}", plural(faults, "fault"), plural(requests, "request"))
        };
        let original = self.verdict.original_size.filter(|it| *it != size);
        let text = match original {
            None => words(size),
            Some(it) if size.faults == 0 => format!(
                "fails without faults; shrunk from {} to {}",
                plural(it.requests, "request"),
                size.requests
            ),
            Some(it) => {
                format!("shrunk from {} to {} and {}", words(it), size.faults, size.requests)
            }
        };
        let stalls = if result.recipe.stalls && original.is_some() { "; needs stalls" } else { "" };
        text + stalls + if self.verdict.differs { "; a second run differed" } else { "" }
    }

    fn code(&self, lines: &[String]) -> Vec<String> {
        let colour = |line: &str| if line.starts_with(' ') { DIM } else { BOLD };
        lines.iter().map(|it| format!("  {}", self.paint(colour(it), it))).collect()
    }

    fn regressions(&self) -> Vec<String> {
        let overview = regressions::overview(&self.verdict.regressions);
        overview.map(|it| self.labelled("regressions", &it)).unwrap_or_default()
    }

    fn warnings(&self) -> Vec<String> {
        let warnings = self.verdict.warnings.iter();
        let lines = warnings.flat_map(|(label, text)| self.labelled(display_label(label), text));
        lines.map(|it| self.paint(FAULT, &it)).collect()
    }

    fn paragraph(&self, text: &str) -> Vec<String> {
        wrapped(text, self.columns - 2, 4).iter().map(|it| format!("  {it}")).collect()
    }

    fn labelled(&self, label: &str, text: &str) -> Vec<String> {
        labelled(label, LABEL, wrapped(text, self.columns - 2 - LABEL, 4))
    }

    fn command(&self, Step { command, purpose }: &Step) -> String {
        format!("  {} {purpose}", self.paint(COMMAND, &format!("{command:<35}")))
    }

    fn paint(&self, colour: &str, text: &str) -> String {
        if self.style.colour == Colour::Ansi {
            format!("\x1b[{colour}m{text}\x1b[0m")
        } else {
            text.into()
        }
    }
}

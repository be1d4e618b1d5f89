//! The texts about a history and its verdict.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::json;
use splitbrain_core::remark::{self, Kind};
use splitbrain_core::{Finding, OperationId, SharedSort};
use splitbrain_histories::show::{drawing, lines, title};
use splitbrain_run_files::page::{Page, page};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_term::text::{plural, shown as shown_in, wrapped};

use super::Judged;

impl Judged {
    /// The verdict in one line.
    pub(super) fn summary(&self) -> String {
        let verdict = &self.verdict;
        let why = match (verdict.findings.first(), verdict.undecided.first()) {
            (Some(finding), _) => format!("  {}", finding.id),
            (None, Some(why)) => format!("  {why}"),
            (None, None) => String::new(),
        };
        let operations = plural(self.held.len() as u64, "operation");
        let validity = verdict.validity().to_string();
        format!("{validity:<8} {operations} of {}{why}", self.object.name)
    }

    /// The verdict as text.
    pub(super) fn text(&self, file: Option<&Path>, explain: bool) -> String {
        let verdict = &self.verdict;
        let operations = plural(self.held.len() as u64, "operation");
        let validity = verdict.validity();
        let name = file.map_or(String::new(), |file| format!("{}: ", file.display()));
        let mut text = format!("{name}{validity}: {operations} of {}\n", self.object.name);
        for (_, headline) in verdict.remarks.iter().filter(|(key, _)| key == remark::HEADLINE) {
            text += &indented(&wrapped(headline, COLUMNS - 2, 6), "  ");
        }
        for finding in &verdict.findings {
            let told = match title(&finding.id).filter(|_| explain) {
                Some(title) => {
                    text += &indented(&[format!("{}: {title}", finding.id)], "  ");
                    finding.sentence.clone()
                }
                None => format!("{}  {}", finding.id, finding.sentence),
            };
            text += &indented(&wrapped(&told, COLUMNS - 2, 20), "  ");
            if explain {
                text += &indented(&lines(finding, &|at| self.held.shown(at), COLUMNS - 4), "    ");
                text += &self.places(finding);
            }
        }
        for why in &verdict.undecided {
            text += &indented(&wrapped(&format!("inconclusive: {why}"), COLUMNS - 2, 6), "  ");
        }
        text += &self.remarks(explain);
        match verdict.findings.first() {
            Some(finding) if explain => {
                text += &format!("  splitbrain explain {}: what it means\n", finding.id);
            }
            Some(_) => text += "  --explain shows the proof step by step\n",
            None => (),
        }
        text
    }

    /// The remarks that are shown after the findings.
    fn remarks(&self, explain: bool) -> String {
        let remarks = &self.verdict.remarks;
        let mut text = String::new();
        let has_ladder = remarks.iter().any(|(what, _)| remark::kind(what) == Kind::Ladder);
        for (what, value) in remarks {
            match remark::kind(what) {
                Kind::Ladder => {
                    text.extend(value.lines().map(|it| format!("{}\n", shown_in(it, COLUMNS))));
                }
                // The ladder says the same.
                Kind::Notice | Kind::Detail if has_ladder => {}
                Kind::Detail if !explain || what == remark::HEADLINE => {}
                // Options stay in one line, so that they can be copied.
                _ if what == remark::HINT && value.contains("\n--") => {
                    let (hint, options) = value.split_once("\n--").unwrap_or_default();
                    text += &indented(&wrapped(&format!("{what}: {hint}"), COLUMNS - 2, 6), "  ");
                    _ = writeln!(text, "    --{}", shown_in(options, usize::MAX));
                }
                _ => text += &indented(&wrapped(&format!("{what}: {value}"), COLUMNS - 2, 6), "  "),
            }
        }
        text
    }

    /// The lines of the file that contain the operations of a finding.
    fn places(&self, finding: &Finding) -> String {
        let mut lines: Vec<u64> = Vec::new();
        for operation in &finding.operations {
            lines.extend(self.held.lines(*operation));
        }
        lines.shared_sort();
        lines.dedup();
        let shown: Vec<String> = lines.iter().take(12).map(u64::to_string).collect();
        match lines.len() {
            0 => String::new(),
            1 => format!("    line {} of the file\n", shown.concat()),
            many if many > 12 => {
                format!("    {many} lines of the file: {}, ...\n", shown.join(", "))
            }
            _ => format!("    lines {} of the file\n", shown.join(", ")),
        }
    }

    /// The verdict as JSON.
    pub(super) fn json(&self, file: &Path) -> serde_json::Value {
        let verdict = &self.verdict;
        json!({
            "file": file,
            "format": self.format.name(),
            "verdict": verdict.validity(),
            "workload": self.object.name,
            "operations": self.held.len(),
            "findings": verdict.findings,
            "undecided": verdict.undecided,
            "remarks": verdict.remarks,
        })
    }

    /// The verdict as a page of HTML.
    pub(super) fn page(&self, file: &Path) -> String {
        let title = file.display().to_string();
        let what = Page {
            title: &title,
            model: self.object.name,
            operations: self.held.len() as u64,
            verdict: &self.verdict,
        };
        page(&what, &|at: OperationId| self.held.shown(at))
    }

    /// The first finding as a drawing.
    pub(super) fn drawing(&self) -> Result<String> {
        let finding = self.verdict.findings.first();
        let finding =
            finding.context("there is nothing to draw because the checker found no errors")?;
        Ok(drawing(finding, &|at| self.held.shown(at)))
    }
}

pub(super) fn indented(lines: &[String], by: &str) -> String {
    lines.iter().map(|line| format!("{by}{line}\n")).collect()
}

/// One line for each file.
pub(super) fn table(files: &[(String, String)]) -> String {
    let width = files.iter().map(|(file, _)| file.chars().count()).max().unwrap_or(0).min(36);
    let line = |(file, summary): &(String, String)| {
        let length = file.chars().count();
        let end: String = if length > width {
            std::iter::once('…').chain(file.chars().skip(length - width + 1)).collect()
        } else {
            file.clone()
        };
        let summary = wrapped(summary, COLUMNS - width - 2, 1).concat();
        format!("{end:<width$}  {summary}\n")
    };
    files.iter().map(line).collect()
}

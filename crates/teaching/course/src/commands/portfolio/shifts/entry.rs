//! The story of one shift: the harm, the actions, the diagnosis, the fix and the post-mortem.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use pulldown_cmark::{Event, TagEnd};
use splitbrain_term::text::{count, listed, plural, shown};

use super::chart::{self, Harm};
use crate::commands::analysis::section_events;
use crate::commands::lab::{diff, paths, placeholders, postmortem};
use crate::commands::portfolio::highlight::Highlight;
use crate::commands::portfolio::markdown::{code, inline_code, shortened, text};
use crate::commands::portfolio::{design_notes, incidents};
use crate::commands::shift::{Shift, ShiftResult};
use crate::project::Files;

/// The rest of a longer diff is only linked.
const DIFF_LINES_MAX: usize = 80;
const DIFF_COLUMNS_MAX: usize = 200;
const QUOTE_COLUMNS_MAX: usize = 280;

pub(in crate::commands::portfolio) struct Entry<'a> {
    pub(super) result: &'a ShiftResult,
    /// The path of the file that lists every command.
    pub(super) timeline: String,
    /// The post-mortem, as Markdown.
    pub(super) write_up: Option<String>,
    /// How the post-mortem begins to explain the cause, as plain text.
    explanation: Option<String>,
    /// The time in milliseconds and the label of each action that changed something.
    actions: Vec<(u64, String)>,
    diff: String,
    changed_lines: usize,
}

impl<'a> Entry<'a> {
    pub(super) fn read(root: &Path, result: &'a ShiftResult) -> Result<Self> {
        let shift = Shift::at(root, result.seed);
        let mut before = Files::new();
        let mut after = Files::new();
        for file in shift.changed_files()? {
            before.insert(file.name.clone(), file.before);
            after.insert(file.name, file.after);
        }
        let (diff, changed_lines) = diff::of_files(&before, &after);
        let postmortem = shift.home().join(postmortem::FILE);
        let note = design_notes::whole(root, &postmortem.to_string_lossy())?.unwrap_or_default();
        Ok(Self {
            result,
            timeline: format!("{}/TIMELINE.md", shift.home().display()),
            write_up: incidents::write_up(root, &postmortem)?,
            explanation: explanation(&note),
            actions: shift.interventions()?,
            diff,
            changed_lines,
        })
    }

    /// Writes the chart and the diff.
    pub(super) fn write_files(&self, root: &Path) -> Result<()> {
        if let Some([own, baseline]) = self.harm() {
            let actions_ms: Vec<u64> = self.actions.iter().map(|(at_ms, _)| *at_ms).collect();
            let svg = if self.has_harm_over_time() {
                chart::over_time(own, baseline, &actions_ms)
            } else {
                chart::totals(own.total, baseline.total)
            };
            paths::write(&root.join(self.chart_file()), svg)?;
        }
        if self.changed_lines > 0 {
            paths::write(&root.join(self.diff_file()), &self.diff)?;
        }
        Ok(())
    }

    /// Returns `None` unless the learner reduced the harm.
    pub(super) fn highlight(&self) -> Option<Highlight> {
        let result = self.result;
        let [own, baseline] = self.harm().filter(|_| result.mitigated)?;
        let mut deeds = vec!["mitigated it"];
        deeds.extend((result.diagnosed == Some(true)).then_some("named the cause"));
        deeds.extend(result.repaired.then_some("left no order damaged"));
        deeds.extend(result.fixed.then_some("fixed the code"));
        Some(Highlight {
            title: format!("On call: {}", result.cause),
            claim: format!(
                "In a simulated outage, I cut the number of harmed customers from {} to {}.",
                count(baseline.total),
                count(own.total)
            ),
            details: format!(
                "The incident was “{}”, in a {} service. I {} ({}).",
                result.cause,
                result.language.name(),
                listed(&deeds),
                result.assistance
            ),
            picture: self.chart_file(),
            description: self.chart_description(),
            quote: self.explanation.clone(),
            section: self.heading(),
        })
    }

    pub(super) fn heading(&self) -> String {
        format!("Shift {}: {}", self.result.seed, self.result.cause)
    }

    pub(super) fn markdown(&self) -> String {
        let result = self.result;
        let mut out = format!("### {}\n\n", text(&self.heading()));
        if self.has_harm_over_time() {
            _ = write!(out, "![{}]({})\n\n", self.chart_description(), self.chart_file());
        }
        let paged_at = match result.paged_ms {
            0 => String::new(),
            ms => format!(" at {}", seconds(ms)),
        };
        _ = write!(
            out,
            "- **Alert{paged_at}:** {}\n- **Customers harmed:** {}\n- **Medals:** {} ({})\n\
             - **Language:** {}\n\n",
            text(&result.page),
            harm(result),
            medals(result),
            result.assistance,
            result.language.name()
        );
        out += &self.actions();
        out += &self.diagnosis();
        out += &self.fix();
        out.extend(self.write_up.iter().map(|write_up| format!("{write_up}\n\n")));
        out
    }

    fn actions(&self) -> String {
        let timeline = format!("The [full timeline]({}) lists every command.", self.timeline);
        if self.actions.is_empty() {
            return format!("{timeline}\n\n");
        }
        let mut out = format!("**What I changed during the outage.** {timeline}\n\n");
        for (number, (at_ms, label)) in (1..).zip(&self.actions) {
            _ = writeln!(out, "{number}. At {}: {}", seconds(*at_ms), inline_code(label));
        }
        out + "\n"
    }

    fn diagnosis(&self) -> String {
        let Some(diagnosis) = &self.result.diagnosis else { return String::new() };
        if diagnosis.causes.is_empty() {
            return String::new();
        }
        let verdict = match self.result.diagnosed {
            Some(true) => "It earned the medal.",
            Some(false) => "It did not earn the medal.",
            None => "It was not graded.",
        };
        let help = self.result.assistance;
        let is_unaided = help.attempt == 1 && !help.saw_answers && !help.knew_cause;
        let when =
            if is_unaided { "before the cause was revealed" } else { "with prior knowledge" };
        let mut out = format!("**My diagnosis**, {when}. {verdict}\n\n");
        for cause in &diagnosis.causes {
            _ = writeln!(out, "- Cause: {}", text(cause));
        }
        for command in &diagnosis.evidence {
            _ = writeln!(out, "- Evidence: {}", inline_code(command));
        }
        out + "\n"
    }

    fn fix(&self) -> String {
        if self.changed_lines == 0 {
            return String::new();
        }
        let (title, verdict) = if self.result.fixed {
            ("My fix", "passes the drills, which repeat the trigger along with other failures")
        } else {
            ("My code and scripts", "has not earned the medal for a lasting fix")
        };
        let mut out = format!(
            "**{title}.** [The diff]({}) changes {}, and {verdict}.",
            self.diff_file(),
            plural(self.changed_lines as u64, "line")
        );
        if self.diff.lines().count() > DIFF_LINES_MAX {
            out += " This is how it begins:";
        }
        let mut excerpt = String::new();
        for line in self.diff.lines().take(DIFF_LINES_MAX) {
            _ = writeln!(excerpt, "{}", shown(&line.replace('\t', "    "), DIFF_COLUMNS_MAX));
        }
        out + "\n\n" + &code("diff", &excerpt)
    }

    /// The learner's run and the baseline, if both were measured.
    fn harm(&self) -> Option<[Harm<'a>; 2]> {
        let result = self.result;
        let own = Harm { total: result.harmed?, by_second: &result.harm_by_second };
        let baseline = Harm {
            total: result.harmed_without_action?,
            by_second: &result.harm_by_second_without_action,
        };
        Some([own, baseline])
    }

    /// Results from splitbrain 0.4.0 only have the totals.
    fn has_harm_over_time(&self) -> bool {
        self.harm().is_some_and(|runs| runs.iter().all(|run| !run.by_second.is_empty()))
    }

    fn chart_description(&self) -> String {
        format!("Customers harmed: {}", harm(self.result))
    }

    fn chart_file(&self) -> String {
        format!("portfolio/shift-{}.svg", self.result.seed)
    }

    fn diff_file(&self) -> String {
        format!("portfolio/shift-{}.diff", self.result.seed)
    }
}

pub(super) fn harm(result: &ShiftResult) -> String {
    match result.harmed.zip(result.harmed_without_action) {
        Some((own, baseline)) => format!("{} ({} if nobody acts)", count(own), count(baseline)),
        None => "not measured".into(),
    }
}

pub(super) fn medals(result: &ShiftResult) -> String {
    let medals = result.medals();
    if medals.is_empty() { "no medals".into() } else { medals.join(", ") }
}

fn seconds(ms: u64) -> String {
    format!("{}.{} s", ms / 1000, ms % 1000 / 100)
}

/// The first paragraph under a post-mortem's *Cause* heading, without its markup.
fn explanation(note: &str) -> Option<String> {
    let note = placeholders::remove(note, postmortem::TEMPLATE);
    let mut paragraph = String::new();
    for event in section_events(&note, "Cause") {
        match event {
            Event::Text(words) | Event::Code(words) => paragraph += &words,
            Event::SoftBreak | Event::HardBreak => paragraph.push(' '),
            Event::End(TagEnd::Image | TagEnd::Heading(_)) => paragraph.clear(),
            Event::End(TagEnd::Paragraph | TagEnd::Item) if !paragraph.trim().is_empty() => {
                return Some(shortened(paragraph.trim(), QUOTE_COLUMNS_MAX));
            }
            _ => {}
        }
    }
    None
}

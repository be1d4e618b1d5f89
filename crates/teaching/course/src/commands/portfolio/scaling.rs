//! Designs from the scaling game in the portfolio, and their verification.
//!
//! Every design is simulated again, so its results never come from the learner's file. The
//! portfolio carries its own copy of the game, so that its links work wherever it is published.

mod chart;
mod model;
mod note;

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_term::text::{count, plural, shown};
use splitbrain_term::write_out;

use super::highlight::Highlight;
use super::markdown::text;
use crate::commands::grading::foreign::printable;
use crate::commands::lab::{paths, placeholders};
use model::Run;
use note::DIRECTORY;

pub(super) use model::DesignClaim;
pub use note::DesignNote;

pub(super) const HEADING: &str = "System designs";
const GAME: &str = "portfolio/scaling.html";
const NOTE_BYTES_MAX: u64 = 256 << 10;

/// A saved design with its results.
pub(super) struct Design {
    file: String,
    reasoning: String,
    /// Whether the game's model has changed since the learner saved it.
    is_outdated: bool,
    run: Run,
}

impl Design {
    /// Simulates every design in a lab, in order of file name.
    pub(super) fn all(root: &Path) -> Result<Vec<Self>> {
        let directory = root.join(DIRECTORY);
        if !directory.is_dir() {
            return Ok(Vec::new());
        }
        let mut designs = Vec::new();
        for entry in fs::read_dir(directory).context(format!("failed to list {DIRECTORY}/"))? {
            let entry = entry?;
            let name = shown(&entry.file_name().to_string_lossy(), usize::MAX);
            let is_note = name.to_lowercase().strip_suffix(".md").is_some_and(|it| it != "readme");
            if is_note && !name.starts_with('.') {
                let file = format!("{DIRECTORY}/{name}");
                designs.push(Self::load(&entry.path(), &file).context(file)?);
            }
        }
        designs.sort_by(|one, other| one.file.cmp(&other.file));
        for (index, Self { file, run, .. }) in designs.iter().enumerate() {
            if let Some(first) = designs[..index].iter().find(|it| it.run.claim == run.claim) {
                bail!("{} and {file} have the same design; delete one of them", first.file);
            }
        }
        Ok(designs)
    }

    pub(super) fn claim(&self) -> DesignClaim {
        self.run.claim.clone()
    }

    /// Tells the learner what the design still needs, if anything.
    pub(super) fn advice(&self) -> String {
        let (file, mut advice) = (&self.file, String::new());
        if self.is_outdated {
            _ = writeln!(
                advice,
                "{file} was saved with an earlier model of the game. Play it again, and save it."
            );
        } else if let Some(headline) = &self.run.failure {
            _ = writeln!(advice, "{file} loses its level: {headline}");
        }
        if !self.has_reasoning() {
            _ = writeln!(
                advice,
                "{file} has no text under the heading Reasoning, or only a placeholder."
            );
        }
        advice
    }

    fn load(path: &Path, file: &str) -> Result<Self> {
        let metadata = path.metadata()?;
        ensure!(metadata.is_file(), "it is not a regular file");
        ensure!(metadata.len() <= NOTE_BYTES_MAX, "it is larger than {} kB", NOTE_BYTES_MAX >> 10);
        let DesignNote { code, is_outdated, reasoning } = DesignNote::parse(fs::read(path)?)?;
        Ok(Self { file: file.into(), reasoning, is_outdated, run: Run::simulate(&code)? })
    }

    fn has_reasoning(&self) -> bool {
        placeholders::has_content(&self.reasoning)
    }

    fn is_complete(&self) -> bool {
        self.run.claim.is_win() && self.has_reasoning()
    }

    fn verdict(&self) -> String {
        let stars = self.run.claim.stars;
        let why = self.run.failure.as_ref().map(|why| text(why.trim_end_matches('.')));
        let earlier = "**I saved this design with an earlier model of the game**, which had no \
            retries or bad days. The results below are from today's model, in which it";
        match (why, self.is_outdated) {
            (None, false) => format!("**This design meets every goal**, with {stars} of 3 stars."),
            (Some(why), false) => format!("**This design loses.** {why}."),
            (None, true) => format!("{earlier} meets every goal, with {stars} of 3 stars."),
            (Some(why), true) => format!("{earlier} needs more work. {why}."),
        }
    }

    fn markdown(&self, position: usize) -> String {
        let Run { claim, title, brief, budget, settings, bad_days, .. } = &self.run;
        let verdict = self.verdict();
        let results = claim.bad_days.iter().map(|[day, result]| text(&format!("{day}: {result}.")));
        let chart = match bad_days.is_empty() {
            true => String::new(),
            false => {
                format!("![{}]({})\n\n", Vec::from_iter(results).join(" "), chart_file(position))
            }
        };
        // A block quote keeps an unclosed code block from swallowing the rest of the portfolio.
        let reasoning = match self.has_reasoning() {
            true => format!("My reasoning:\n\n> {}", self.reasoning.replace('\n', "\n> ")),
            false => "*Incomplete: I haven't written down my reasoning yet.*".into(),
        };
        format!(
            "### {}\n\n{}\n\n{verdict} The design costs \\${} a month, against a budget of \\${}. \
             [Open it in the game]({GAME}#design={}).\n\n{}\n{reasoning}\n\n{chart}{}\n",
            text(title),
            text(brief),
            count(claim.cost),
            count(*budget),
            claim.code,
            table("Architecture | My choice", settings),
            table("Measurement | Result", &claim.measurements),
        )
    }
}

/// The portfolio's section on the designs. It is empty if there are none.
pub(super) fn markdown(designs: &[Design]) -> String {
    if designs.is_empty() {
        return String::new();
    }
    let introduction = "The problems and components come from splitbrain's scaling game, and the \
        measurements are simulated. To play a design, open its link from a clone or from a hosted \
        copy of `report.html`.\n\n";
    let sections = designs.iter().enumerate().map(|(position, design)| design.markdown(position));
    sections.fold(introduction.into(), |all, section| all + &section)
}

/// Opens a portfolio with the first complete design that has a chart.
pub(super) fn highlight(designs: &[Design]) -> Option<Highlight> {
    let position = designs
        .iter()
        .position(|design| design.is_complete() && !design.run.bad_days.is_empty())?;
    let run = &designs[position].run;
    let survived = run.bad_days.iter().filter(|day| day.failure.is_none()).count();
    let results = run.claim.bad_days.iter().map(|[day, result]| format!("{day}: {result}."));
    let results = Vec::from_iter(results);

    Some(Highlight {
        title: format!("A system design: {}", run.title),
        claim: format!(
            "I designed a system that meets every goal of “{}” for ${} a month.",
            run.title,
            count(run.claim.cost)
        ),
        details: format!(
            "In simulation, it survives {survived} of {}.",
            plural(run.bad_days.len() as u64, "bad day")
        ),
        picture: chart_file(position),
        description: results.join(" "),
        quote: None,
        section: HEADING.into(),
    })
}

/// Counts the designs, as in `2 system designs (1 complete)`. A complete one wins and is explained.
pub(super) fn counted(designs: &[Design]) -> Option<String> {
    let complete = designs.iter().filter(|design| design.is_complete()).count();
    let all = plural(designs.len() as u64, "system design");
    (!designs.is_empty()).then(|| format!("{all} ({complete} complete)"))
}

/// Writes each design's chart, and the page that the designs link to.
pub(super) fn write_files(root: &Path, designs: &[Design]) -> Result<()> {
    for (position, design) in designs.iter().enumerate() {
        if !design.run.bad_days.is_empty() {
            paths::write(&root.join(chart_file(position)), chart::svg(&design.run.bad_days))?;
        }
    }
    let page = splitbrain_sources::tour::standalone_page("scaling.html");
    paths::write(&root.join(GAME), &page.context("this build does not include the game's page")?)
}

fn chart_file(position: usize) -> String {
    format!("portfolio/bad-days-{}.svg", position + 1)
}

/// Returns how many claims are false, and how many came from a model that no longer exists. Across
/// versions, it only checks that wins still win.
pub(super) fn verify(
    root: &Path,
    claims: &[DesignClaim],
    is_same_version: bool,
) -> Result<(usize, usize)> {
    let mut designs = if claims.is_empty() { Vec::new() } else { Design::all(root)? };
    let mut refuted = 0;
    let mut skipped = 0;
    for claim in claims {
        let name = format!("design {}", shown(claim.code.split('/').nth(1).unwrap_or(""), 40));
        let index = designs.iter().position(|design| design.run.claim.code == claim.code);
        let design = index.map(|index| designs.remove(index));
        let design = design.context("its file has changed or is missing");
        let line = match design.and_then(|design| check(claim, &design, is_same_version)) {
            Ok(Some(result)) => format!("✓ {name:<20} {result}\n"),
            Ok(None) => {
                skipped += 1;
                format!("- {name:<20} its win is from an earlier model of the game; not checked\n")
            }
            Err(why) => {
                refuted += 1;
                format!("✗ {name:<20} {why:#}\n")
            }
        };
        write_out(&printable(&line))?;
    }
    Ok((refuted, skipped))
}

/// Describes a true claim. Returns `None` if today's model can neither confirm nor refute it.
fn check(claim: &DesignClaim, design: &Design, is_same_version: bool) -> Result<Option<String>> {
    let actual = &design.run.claim;
    // This version would never have written such a claim.
    let is_outdated = claim.is_outdated() && !is_same_version;
    if claim.is_win() && !actual.is_win() {
        ensure!(is_outdated, "a win is claimed, but the design loses");
        return Ok(None);
    }
    ensure!(!is_same_version || actual == claim, "its results differ from the report's");
    let mut result = match actual.stars {
        0 => "loses its level".into(),
        stars => format!("meets every goal, with {stars} of 3 stars"),
    };
    if is_outdated {
        result += " today; reported with an earlier model";
    } else if claim.stars != actual.stars {
        _ = write!(result, " today; another version reported {}", claim.stars);
    }
    if !design.has_reasoning() {
        result += "; no reasoning";
    }
    Ok(Some(result))
}

fn table(header: &str, rows: &[[String; 2]]) -> String {
    let mut table = format!("| {header} |\n|---|---|\n");
    for [label, value] in rows {
        _ = writeln!(table, "| {} | {} |", text(label), text(value));
    }
    table
}

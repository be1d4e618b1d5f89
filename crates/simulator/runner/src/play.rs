//! `play`: a scenario, which is a run whose steps somebody has written down.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::json;
use splitbrain_explore::{Case, Played, Scenario};
use splitbrain_report::{Colour, Evidence, Style, telling};
use splitbrain_search::{Keep, Session, runs};
use splitbrain_term::{nearest, write_out};

use crate::error::{Context, Result, bail};
use crate::input_files::read_text;
use crate::options::{Given, Opt, Usage};
use crate::program::Program;
use crate::stage;

/// The command and its options.
pub const USAGE: Usage = Usage {
    name: "play",
    about: "Play a scenario: a run whose steps are listed in a text file",
    operand: Some(("FILE", "The scenario file")),
    groups: &[&[
        Opt::flag("keep", "Save the run for 'splitbrain view'"),
        Opt::flag("json", "Print the scenario's pages as JSON"),
        // `splitbrain demo` shows the pages on its own terminal, and sends the scenario by a pipe.
        Opt::flag("colour", ""),
        Opt::value("name", "NAME", ""),
        // The stage sends an order in place of a scenario, and gets its film in this file.
        Opt::value("film", "FILE", ""),
    ]],
};

/// What the user has asked for.
#[derive(Debug)]
pub struct Play {
    file: PathBuf,
    name: Option<String>,
    film: Option<String>,
    keep: bool,
    json: bool,
    colour: bool,
}

/// A scenario that was played.
#[derive(Debug, Serialize, Deserialize)]
pub struct Told {
    /// The story.
    pub pages: Vec<String>,
    /// The id of the first finding.
    pub finding: Option<String>,
    /// Whether the run went as the scenario says.
    pub is_as_told: bool,
    /// The folder of the run, if it was saved.
    pub run: Option<PathBuf>,
}

impl Play {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        Ok(Self {
            file: given.operand()?.ok_or("missing argument: the scenario file")?.into(),
            name: given.text("name"),
            film: given.text("film"),
            keep: given.has("keep"),
            json: given.has("json"),
            colour: given.has("colour"),
        })
    }

    pub(crate) fn run(&self, program: &Program) -> Result<u8> {
        if let Some(file) = &self.film {
            std::fs::write(file, stage::film(program, &read_text(&self.file)?)?).context(file)?;
            return Ok(0);
        }
        let name = self.name.clone().unwrap_or_else(|| self.file.display().to_string());
        let scenario = Scenario::parse(&read_text(&self.file)?).context(&name)?;
        let style = match (self.json, self.colour) {
            (_, true) => Style { colour: Colour::Ansi, ..Style::PLAIN },
            (true, false) => Style::PLAIN,
            (false, false) => Session::here(false).style,
        };
        let kept = self.keep.then_some(Path::new(runs::RUNS));
        let told = Told::of(&name, &scenario, program.case()?, style, kept)?;
        if self.json {
            write_out(&format!("{}\n", serde_json::to_string(&told)?))?;
        } else {
            write_out(&format!("{}\n\n{}", scenario.title, told.pages.join("\n")))?;
        }
        Ok(u8::from(!told.is_as_told))
    }
}

impl Told {
    /// Plays the scenario `name` with a node, and saves the run among `runs`, if they are given.
    ///
    /// # Errors
    /// When a step is not possible, or the run cannot be saved.
    pub fn of(
        name: &str,
        scenario: &Scenario,
        case: &dyn Case,
        style: Style,
        runs: Option<&Path>,
    ) -> Result<Self> {
        let played = case.play(scenario).context(name)?;

        // A program's own checker may have further IDs, so only the run can show that one is wrong.
        if let Some(id) = &scenario.finds
            && !played.is_as_told(scenario)
            && splitbrain_checkers::explain(id).is_none()
            && let Some(near) = nearest(id, splitbrain_checkers::ids())
        {
            bail!("{name}: unknown finding {id:?}; did you mean {near}?");
        }

        Ok(Self {
            pages: telling(scenario, &played, style),
            finding: played.findings.first().map(|finding| finding.id.to_string()),
            is_as_told: played.is_as_told(scenario),
            run: runs.map(|runs| keep(runs, name, case, scenario, &played)).transpose()?,
        })
    }
}

fn keep(
    runs: &Path,
    name: &str,
    case: &dyn Case,
    scenario: &Scenario,
    played: &Played,
) -> Result<PathBuf> {
    let verdict = json!({
        "verdict": if played.findings.is_empty() { "valid" } else { "invalid" },
        "program": case.name(),
        "scenario": scenario.title,
        "findings": played.findings,
    });
    let keep = Keep {
        recipe: None,
        recipe_found: None,
        verdict: &format!("{verdict:#}\n"),
        history: played.history.as_deref(),
        evidence: Some(Evidence {
            trace: &played.trace,
            operations: &played.trace.operations,
            findings: &played.findings,
            faults: &played.faults,
        }),
    };
    let name = Path::new(name).file_stem().unwrap_or_default().to_string_lossy();
    Ok(runs::keep(runs, &name, &keep)?)
}

//! The lesson's figure in which an exercise's failures are drawn.
//!
//! An exercise's `figure.txt` names an image in the guide, and says how to draw and label a run in
//! the same way. docs/internals/figures.md describes the file.

use std::path::Path;

use serde::Serialize;

use crate::site::{BRANCH, Site, chart};
use crate::{guide, markdown};

/// How to draw a run, and where the guide has the same picture.
#[derive(Debug, Serialize)]
pub(crate) struct LessonFigure {
    /// The lesson's title.
    lesson: String,
    /// The address of the section that shows the figure.
    address: String,
    /// The headers of `figure.txt`, as in a figure's script.
    headers: Vec<(&'static str, &'static str)>,
}

impl LessonFigure {
    /// Returns the figure for a saved run, if it is the failure of an exercise that has one.
    pub(crate) fn of_run(site: &Site, name: &str, path: &Path) -> Option<Self> {
        // A changed run belongs to the diagram, in which the user is experimenting.
        if name.starts_with(BRANCH) || chart(path).is_some() {
            return None;
        }

        let about = site.about(path).ok()?;
        let (program, workload) = (about.program.as_deref()?, about.workload.as_deref()?);
        let is_exercise = (site.lab.exercises)().contains(&(program, workload));

        if !is_exercise || about.findings.is_empty() {
            return None;
        }
        Self::of_exercise(program)
    }

    fn of_exercise(exercise: &str) -> Option<Self> {
        let text = splitbrain_sources::text(&format!("course/{exercise}/figure.txt"))?;
        let headers: Vec<_> = text.lines().filter_map(|line| line.split_once(": ")).collect();

        let (_, figure) = headers.iter().find(|(name, _)| *name == "figure")?;
        let image = format!("](figures/{figure}.svg)");

        guide::names().find_map(|chapter| {
            let text = splitbrain_sources::text(&format!("{}{chapter}.md", guide::FOLDER))?;
            let (above, _) = text.split_once(&image)?;
            let section = markdown::sections(above).pop()?;

            Some(Self {
                lesson: markdown::title(text),
                address: format!("/guide/{chapter}#{}", section.anchor),
                headers: headers.clone(),
            })
        })
    }
}

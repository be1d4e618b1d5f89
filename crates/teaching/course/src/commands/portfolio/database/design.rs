//! The learner's own description of their database, without placeholders.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::Result;
use pulldown_cmark::{Event, HeadingLevel, Tag};

use crate::commands::grading::foreign;
use crate::commands::lab::{paths, placeholders};
use crate::commands::portfolio::repository::IgnoreRules;
use crate::commands::portfolio::{design_notes, incidents, links, markdown};

pub(super) const FILE: &str = "DESIGN.md";

/// Where a lab keeps its copies of the design's images.
const IMAGES: &str = "portfolio/database";

/// Both parts are Markdown.
#[derive(Default)]
pub(super) struct Design {
    /// The first paragraph.
    pub(super) introduction: Option<String>,
    pub(super) rest: String,
}

impl Design {
    pub(super) fn read(root: &Path) -> Result<Self> {
        Ok(Self::of(&design_notes::whole(root, FILE)?.unwrap_or_default()))
    }

    pub(super) fn of(note: &str) -> Self {
        let template = splitbrain_sources::text("course/database/starters/design.md");
        let note = placeholders::remove(note, template.unwrap_or_default());
        let mut note = markdown::closed(&note);
        if !placeholders::has_content(&note) {
            return Self::default();
        }

        // The portfolio has a title of its own.
        if let Some((Event::Start(Tag::Heading { level: HeadingLevel::H1, .. }), title)) =
            markdown::parser(&note.clone()).into_offset_iter().next()
        {
            note.replace_range(title, "");
        }

        // The ranges of nested blocks lie within those of their parents.
        let mut end = 0;
        let paragraph = markdown::parser(&note).into_offset_iter().find_map(|(event, range)| {
            let is_outermost = range.start >= end;
            end = end.max(range.end);
            (is_outermost && event == Event::Start(Tag::Paragraph)).then_some(range)
        });

        let introduction = paragraph.map(|range| note.drain(range).as_str().trim().to_owned());
        Self { introduction, rest: incidents::with_minor_headings(&note, "###").trim().into() }
    }

    /// Prepares the text for a lab. Its images are copied there, and other local links become text.
    pub(super) fn move_to(&mut self, lab: &Path, repository: &Path) -> Result<()> {
        let rules = IgnoreRules::of(repository)?;

        for part in self.introduction.iter_mut().chain([&mut self.rest]) {
            let mut copies = BTreeMap::new();
            for event in markdown::parser(part) {
                let Event::Start(Tag::Image { dest_url, .. }) = event else { continue };
                let Ok(file) = links::file_in_lab(&dest_url) else { continue };
                let Ok(source) = foreign::file(repository, file.as_ref()) else { continue };

                if !rules.ignores(&file) {
                    paths::write(&lab.join(IMAGES).join(file), fs::read(source)?)?;
                    copies.insert(dest_url.to_string(), format!("{IMAGES}/{dest_url}"));
                }
            }

            let is_dead = |address: &str| is_file(address) && !copies.contains_key(address);
            let text = markdown::without_links(part.clone(), &is_dead);
            *part = design_notes::with_addresses(&text, 0..text.len(), &|address| {
                copies.get(address).map_or(address, String::as_str).to_owned()
            });
        }
        Ok(())
    }
}

/// Turns the links to the database's files into text, because a lab doesn't have those.
pub(super) fn without_local_links(text: String) -> String {
    markdown::without_links(text, &is_file)
}

fn is_file(address: &str) -> bool {
    links::is_local(address) && !address.starts_with('#')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_starter_says_nothing() {
        let starter = splitbrain_sources::text("course/database/starters/design.md").unwrap();
        let design = Design::of(starter);

        assert_eq!((design.introduction, design.rest.as_str()), (None, ""));
    }

    #[test]
    fn the_first_paragraph_is_the_introduction() {
        let note = "# Mine\n\n> A quote.\n\nOne log\nfor all.\n\n## Reads\n\nThey wait.\n\n\
                    ## Trade-offs\n\nTODO: write this\n";
        let design = Design::of(note);

        assert_eq!(design.introduction.as_deref(), Some("One log\nfor all."));
        assert!(design.rest.starts_with("> A quote."), "{}", design.rest);
        assert!(design.rest.ends_with("\n### Reads\n\nThey wait."), "{}", design.rest);
    }

    #[test]
    fn a_lab_gets_the_images_and_no_other_files() {
        let [lab, repository] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        paths::write(&repository.path().join("a.svg"), "<svg/>").unwrap();

        let mut design = Design::of("See ![it](a.svg), [the log](src/log.rs) and ![x](../x.png).");
        design.move_to(lab.path(), repository.path()).unwrap();

        let expected = "See ![it](portfolio/database/a.svg), the log and x.";
        assert_eq!(design.introduction.as_deref(), Some(expected));
        assert!(lab.path().join("portfolio/database/a.svg").exists());
    }
}

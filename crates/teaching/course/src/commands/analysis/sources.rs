//! The files of an analysis, without its installed packages and saved runs.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use pulldown_cmark::{Event, HeadingLevel, Parser, Tag, TagEnd};
use splitbrain_core::Fingerprint;
use walkdir::{DirEntry, WalkDir};

use super::settings;
use crate::commands::grading::foreign;
use crate::commands::lab::paths;

pub(crate) const WRITE_UP: &str = "README.md";
pub(crate) const BUG_REPORT: &str = "bug-report.md";
pub(super) const RESULT: &str = "result.json";
/// The directory with a finding's reproduction and draft report.
pub(super) const FOR_MAINTAINERS: &str = "for-maintainers";

const GENERATED: [&str; 5] = ["__pycache__", "node_modules", "target", RESULT, FOR_MAINTAINERS];
const FILES_MAX: usize = 500;
const BYTES_MAX: u64 = 16 << 20;

pub(super) struct Sources(BTreeMap<PathBuf, (Vec<u8>, Permissions)>);

impl Sources {
    pub(super) fn read(root: &Path) -> Result<Self> {
        let is_source = |entry: &DirEntry| {
            let name = entry.file_name().to_string_lossy();
            !name.starts_with('.') && !name.ends_with('~') && !GENERATED.contains(&&*name)
        };
        let entries = WalkDir::new(root).min_depth(1).sort_by_file_name().into_iter();

        let (mut files, mut bytes) = (BTreeMap::new(), 0);
        for entry in entries.filter_entry(is_source) {
            let entry = entry?;
            let (path, metadata) = (entry.path().strip_prefix(root)?, entry.metadata()?);
            if metadata.is_dir() {
                continue;
            }

            bytes += metadata.len();
            ensure!(
                files.len() < FILES_MAX && bytes <= BYTES_MAX,
                "an analysis is limited to {FILES_MAX} files and {} MB; move anything that the \
                 test doesn't need out of {}",
                BYTES_MAX >> 20,
                root.display()
            );

            let contents = fs::read(foreign::file(root, path)?)?;
            files.insert(path.to_owned(), (contents, metadata.permissions()));
        }
        Ok(Self(files))
    }

    pub(super) fn write(&self, root: &Path) -> Result<()> {
        for (path, (contents, permissions)) in &self.0 {
            paths::write(&root.join(path), contents)?;
            fs::set_permissions(root.join(path), permissions.clone())?;
        }
        Ok(())
    }

    /// Ignores line endings, which git may change, and what doesn't affect the test: Markdown, and
    /// the link to an upstream issue.
    pub(super) fn hash(&self) -> String {
        let files = self.0.iter().filter(|(path, _)| path.extension().is_none_or(|it| it != "md"));
        let texts = files.flat_map(|(path, (contents, _))| {
            let mut text = String::from_utf8_lossy(contents).replace("\r\n", "\n");
            if path == Path::new(settings::FILE) {
                let lines = text.split_inclusive('\n');
                text = lines.filter(|line| !line.starts_with("upstream-url")).collect();
            }
            [path.display().to_string(), text]
        });
        format!("{:016x}", Fingerprint::of(&Vec::from_iter(texts)).0)
    }
}

/// The content under a second-level heading, without code blocks.
pub(crate) fn section_events<'a>(markdown: &'a str, heading: &str) -> Vec<Event<'a>> {
    let (mut content, mut is_inside, mut events) = (Vec::new(), false, Parser::new(markdown));
    while let Some(event) = events.next() {
        match event {
            Event::Start(Tag::Heading { level, .. }) if level <= HeadingLevel::H2 => {
                is_inside = match events.next() {
                    Some(Event::Text(title)) => title.eq_ignore_ascii_case(heading),
                    _ => false,
                };
            }
            Event::Start(Tag::CodeBlock(_)) => _ = events.find(|it| matches!(it, Event::End(_))),
            event if is_inside => content.push(event),
            _ => {}
        }
    }
    content
}

/// The prose under a second-level heading, without markup, comments or code blocks.
pub(super) fn section(markdown: &str, heading: &str) -> String {
    let mut text = String::new();
    for event in section_events(markdown, heading) {
        match event {
            Event::Text(words) | Event::Code(words) => text += &words,
            Event::SoftBreak
            | Event::HardBreak
            | Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::Heading(_)) => text.push(' '),
            _ => {}
        }
    }
    text.trim().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reporting_a_bug_does_not_change_the_test() {
        let root = tempfile::tempdir().unwrap();
        let hash_after = |file: &str, text: &str| {
            paths::write(&root.path().join(file), text).unwrap();
            Sources::read(root.path()).unwrap().hash()
        };

        let original = hash_after(settings::FILE, "runs = 3\n");
        assert_eq!(hash_after("for-maintainers/reproduce.py", "main()"), original);
        assert_eq!(hash_after(settings::FILE, "runs = 3\nupstream-url = 'x'\n"), original);
        assert_ne!(hash_after(settings::FILE, "runs = 4\n"), original);
    }

    #[test]
    fn a_section_has_only_its_own_prose() {
        let text = "## Test\nx\n## result\r\n<!-- How? -->\nIt `hangs`\nforever.\n```\n## y\n```\n## Limits\nz";
        assert_eq!(section(text, "Result"), "It hangs forever.");
    }
}

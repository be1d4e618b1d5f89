//! The list from which a learner picks what to work on: the path first, and then the other tracks.

use std::fmt::Write as _;

use splitbrain_report::Style;

use super::lines::{keys_of, strong};
use crate::commands::keys::Size;
use crate::commands::lab::Lab;
use crate::commands::progress::overview;
use crate::commands::wrap::{first_words, fold};
use crate::folder::Folder;
use crate::learning_path::{Path, Stop};
use crate::tracks::tracks;

pub(super) struct List {
    /// Each stop, with the heading above it if it starts a section.
    entries: Vec<(Option<String>, Stop)>,
    pub(super) selected: usize,
}

impl List {
    pub(super) fn new(path: Path, current: &Folder) -> Self {
        let mut entries = Vec::new();
        let mut add_section = |heading: String, stops: Vec<Stop>| {
            let mut heading = Some(heading);
            entries.extend(stops.into_iter().map(|stop| (heading.take(), stop)));
        };
        add_section("The path".into(), path.stops().to_vec());
        for track in tracks() {
            let others = track.lessons.iter().copied().filter(|it| path.position(it).is_none());
            add_section(format!("More: {}", track.title), others.map(Stop::Lesson).collect());
        }
        let selected = entries.iter().position(|(_, stop)| stop.is(current)).unwrap_or(0);
        Self { entries, selected }
    }

    pub(super) const fn count(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn selection(&self) -> Option<Stop> {
        self.entries.get(self.selected).map(|(_, stop)| *stop)
    }

    pub(super) fn draw(&self, lab: &Lab, size: Size, style: Style) -> String {
        let mut lines = Vec::new();
        let mut selected_line = 0;
        for (index, (heading, stop)) in self.entries.iter().enumerate() {
            lines.extend(heading.as_deref().map(Line::Heading));
            if index == self.selected {
                selected_line = lines.len();
            }
            lines.push(Line::Entry(*stop));
        }
        let rows = size.rows.saturating_sub(4).max(1);
        let top = selected_line.saturating_sub(rows / 2).min(lines.len().saturating_sub(rows));
        let mut text = String::new();
        for (index, line) in lines.iter().enumerate().skip(top).take(rows) {
            let row = |marker, stop| {
                first_words(&format!("{marker} {}", overview::path::row(lab, stop)), size.columns)
            };
            let line = match *line {
                Line::Heading(heading) => first_words(heading, size.columns),
                Line::Entry(stop) if index == selected_line => strong(&row('>', stop), style),
                Line::Entry(stop) => row(' ', stop),
            };
            _ = writeln!(text, "{line}");
        }
        let keys = "\nj:down  k:up  enter:select  q:return ";
        text + &fold(&format!("{}{}", overview::LEGEND, keys_of(keys, style)), size.columns)
    }
}

enum Line<'a> {
    Heading(&'a str),
    Entry(Stop),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::project::lessons;

    #[test]
    fn every_lesson_can_be_selected_and_is_listed_once() {
        for folder in lessons() {
            let list = List::new(Path::OwnDatabase, folder);
            assert!(list.selection().is_some_and(|stop| stop.is(folder)), "{}", folder.name);
            assert_eq!(list.entries.iter().filter(|(_, stop)| stop.is(folder)).count(), 1);
        }
    }
}

//! The tracks of the course: a few exercises on one subject, from `course/tracks.toml`.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::folder::{Folder, exercises};
use crate::project::project;
use crate::shop;

/// Exercises that belong together, or the steps of the project.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Track {
    pub(crate) title: String,
    /// The title of the track that it needs besides the first one.
    pub(crate) after: Option<String>,
    /// Whether it does not even need the first one.
    #[serde(default)]
    pub(crate) alone: bool,
    #[serde(skip)]
    pub(crate) lessons: Vec<&'static Folder>,
}

#[derive(Deserialize)]
struct File {
    track: Vec<Track>,
}

/// All tracks. The project is the last one.
pub(crate) fn tracks() -> &'static [Track] {
    static ALL: LazyLock<Vec<Track>> = LazyLock::new(|| {
        let text = splitbrain_sources::text("course/tracks.toml").unwrap_or_default();
        let mut all = toml::from_str::<File>(text).expect("a test reads it").track;
        for (number, track) in (1..).zip(&mut all) {
            let all = exercises().iter().chain(shop::all());
            track.lessons.extend(all.filter(|folder| folder.settings.order / 100 == number));
        }
        all.last_mut().expect("there are tracks").lessons.extend(project().steps());
        all
    });
    &ALL
}

impl Track {
    /// The track of an exercise or a step.
    pub(crate) fn of(folder: &Folder) -> &'static Self {
        tracks().iter().find(|track| track.has(folder.name)).expect("a test checks that")
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.lessons.iter().any(|folder| folder.name == name)
    }

    pub(crate) fn is_project(&self) -> bool {
        self.lessons.first().copied() == project().steps().next()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::project::lessons;

    #[test]
    fn the_tracks_are_short_and_have_every_lesson_once() {
        let listed = tracks().iter().flat_map(|track| &track.lessons).map(|it| it.name);
        assert!(listed.eq(lessons().map(|it| it.name)));
        for (at, track) in tracks().iter().enumerate() {
            assert!(
                track.is_project() || (2..=7).contains(&track.lessons.len()),
                "{}",
                track.title
            );
            let is_earlier = |title: &String| tracks()[..at].iter().any(|it| it.title == *title);
            assert!(track.after.as_ref().is_none_or(is_earlier), "{}", track.title);
        }
    }

    #[test]
    fn the_map_has_each_exercise_under_its_track() {
        let map = splitbrain_sources::text("guide/src/map.md").unwrap();
        for Track { title, lessons, .. } in tracks().iter().filter(|it| !it.is_project()) {
            let section = map.split("\n### ").find(|it| it.starts_with(title)).expect(title);
            for name in lessons.iter().map(|it| it.name) {
                assert!(section.contains(&format!("`{name}`")), "{title} lacks {name}");
            }
        }
    }
}

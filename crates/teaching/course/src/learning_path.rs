//! The default path through the course, from `course/tracks.toml`.
//!
//! A track only has exercises, but the path also leads through shifts and a library analysis.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::folder::Folder;
use crate::project::{lessons, project};

/// The estimated time for a shift, and for extending the test of a library.
const SHIFT_MINUTES: u32 = 60;
const ANALYSIS_MINUTES: u32 = 60;

/// Something to do in the course.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stop {
    /// An exercise, or a step of the store.
    Lesson(&'static Folder),
    /// An on-call shift with any seed, after this many earlier ones.
    Shift(usize),
    /// Finding a bug in a real library.
    Analysis,
}

#[derive(Deserialize)]
struct File {
    path: Vec<String>,
}

impl Stop {
    pub(crate) const fn lesson(self) -> Option<&'static Folder> {
        match self {
            Self::Lesson(folder) => Some(folder),
            Self::Shift(_) | Self::Analysis => None,
        }
    }

    pub(crate) const fn minutes(self) -> u32 {
        match self {
            Self::Lesson(folder) => folder.settings.minutes,
            Self::Shift(_) => SHIFT_MINUTES,
            Self::Analysis => ANALYSIS_MINUTES,
        }
    }

    pub(crate) fn is(self, folder: &Folder) -> bool {
        self.lesson().is_some_and(|lesson| lesson.name == folder.name)
    }
}

/// The stops on the path, in order.
pub(crate) fn stops() -> &'static [Stop] {
    static ALL: LazyLock<Vec<Stop>> = LazyLock::new(|| {
        let text = splitbrain_sources::text("course/tracks.toml").unwrap_or_default();
        let file: File = toml::from_str(text).expect("a test reads it");
        let mut stops = Vec::new();
        let mut shifts = 0;
        for name in &file.path {
            match name.as_str() {
                "shift" => {
                    stops.push(Stop::Shift(shifts));
                    shifts += 1;
                }
                "analysis" => stops.push(Stop::Analysis),
                name => stops.extend(lessons_named(name).into_iter().map(Stop::Lesson)),
            }
        }
        stops
    });
    &ALL
}

/// The index of an exercise or a step among the stops, if it is on the path.
pub(crate) fn position(folder: &Folder) -> Option<usize> {
    stops().iter().position(|stop| stop.is(folder))
}

/// The estimated time for the whole path.
pub(crate) fn hours() -> u32 {
    stops().iter().map(|stop| stop.minutes()).sum::<u32>().div_ceil(60)
}

/// The exercise with this name, or the steps of the stage with this name.
fn lessons_named(name: &str) -> Vec<&'static Folder> {
    if let Some(stage) = project().stages.iter().find(|stage| stage.name == name) {
        return stage.steps.iter().collect();
    }
    vec![lessons().find(|folder| folder.name == name).expect("a test checks the names")]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kind::Package;

    #[test]
    fn the_path_takes_about_twenty_hours_and_ends_with_the_store_and_a_real_bug() {
        assert!((18..=21).contains(&hours()), "{}", hours());
        let [.., last_step, last] = stops() else { panic!("the path is empty") };
        assert!(last_step.is(project().stages[1].steps.last().unwrap()));
        assert_eq!(*last, Stop::Analysis);
        assert!(stops().contains(&Stop::Shift(1)));
    }

    #[test]
    fn protocols_alternate_with_services_until_the_store() {
        let package = |stop: &Stop| stop.lesson().map(|folder| folder.kind.package);
        let before_store = stops().iter().take_while(|stop| package(stop) != Some(Package::Store));
        for (index, stop) in before_store.enumerate() {
            let is_protocol = package(stop) == Some(Package::Exercises);
            assert_eq!(is_protocol, index % 2 == 0, "stop {index}");
        }
    }

    #[test]
    fn the_path_skips_exercises_that_the_store_repeats() {
        for name in ["exactly-once", "election", "replication", "raft-snapshots"] {
            assert_eq!(position(lessons_named(name)[0]), None, "{name}");
        }
    }
}

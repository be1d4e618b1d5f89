//! The paths through the course, from `course/tracks.toml`.
//!
//! A track only has exercises, but a path also leads through milestones, shifts and an analysis.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::folder::Folder;
use crate::milestones::{Milestone, milestones};
use crate::project::{lessons, project};

/// The estimated time for a shift, and for extending the test of a library.
const SHIFT_MINUTES: u32 = 60;
const ANALYSIS_MINUTES: u32 = 90;

/// Something to do in the course.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stop {
    /// An exercise, or a step of the store.
    Lesson(&'static Folder),
    /// A milestone of the learner's own database.
    Milestone(&'static Milestone),
    /// An on-call shift with any seed, after this many earlier ones.
    Shift(usize),
    /// Finding a bug in a real library.
    Analysis,
}

/// Which database a learner builds along the way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Path {
    OwnDatabase,
    GuidedStore,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct File {
    path: Vec<String>,
    guided_path: Vec<String>,
}

impl Stop {
    pub(crate) const fn lesson(self) -> Option<&'static Folder> {
        match self {
            Self::Lesson(folder) => Some(folder),
            Self::Milestone(_) | Self::Shift(_) | Self::Analysis => None,
        }
    }

    pub(crate) const fn minutes(self) -> u32 {
        match self {
            Self::Lesson(folder) => folder.settings.minutes,
            Self::Milestone(milestone) => milestone.minutes,
            Self::Shift(_) => SHIFT_MINUTES,
            Self::Analysis => ANALYSIS_MINUTES,
        }
    }

    pub(crate) fn is(self, folder: &Folder) -> bool {
        self.lesson().is_some_and(|lesson| lesson.name == folder.name)
    }
}

impl Path {
    /// Its stops, in order.
    pub(crate) fn stops(self) -> &'static [Stop] {
        static BOTH: LazyLock<[Vec<Stop>; 2]> = LazyLock::new(|| {
            let text = splitbrain_sources::text("course/tracks.toml").unwrap_or_default();
            let file: File = toml::from_str(text).expect("a test reads it");
            [stops_named(&file.path), stops_named(&file.guided_path)]
        });

        let [own, guided] = &*BOTH;
        if self == Self::OwnDatabase { own } else { guided }
    }

    /// The index of an exercise or a step among the stops, if it is on the path.
    pub(crate) fn position(self, folder: &Folder) -> Option<usize> {
        self.stops().iter().position(|stop| stop.is(folder))
    }

    /// The estimated time for the whole path.
    pub(crate) fn hours(self) -> u32 {
        self.stops().iter().map(|stop| stop.minutes()).sum::<u32>().div_ceil(60)
    }
}

fn stops_named(names: &[String]) -> Vec<Stop> {
    let mut stops = Vec::new();
    let (mut shifts, mut milestones) = (0.., milestones().iter());

    for name in names {
        match name.as_str() {
            "milestone" => stops.extend(milestones.next().map(Stop::Milestone)),
            "shift" => stops.extend(shifts.next().map(Stop::Shift)),
            "analysis" => stops.push(Stop::Analysis),
            name => stops.extend(lessons_named(name).into_iter().map(Stop::Lesson)),
        }
    }

    stops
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

    #[test]
    fn the_path_has_every_milestone_and_reaches_the_first_within_three_hours() {
        let stops = Path::OwnDatabase.stops();
        let own = stops.iter().copied().filter(|stop| matches!(stop, Stop::Milestone(_)));
        assert!(own.eq(milestones().iter().map(Stop::Milestone)));

        let first = stops.iter().position(|stop| matches!(stop, Stop::Milestone(_))).unwrap();
        assert!(stops[..=first].iter().map(|stop| stop.minutes()).sum::<u32>() <= 180);
        assert_eq!(stops.last(), Some(&Stop::Analysis));
    }

    #[test]
    fn the_guided_path_takes_about_twenty_hours_and_ends_with_the_store_and_a_real_bug() {
        let path = Path::GuidedStore;
        assert!((18..=21).contains(&path.hours()), "{}", path.hours());

        let [.., last_step, last] = path.stops() else { panic!("the path is empty") };
        assert!(last_step.is(project().stages[1].steps.last().unwrap()));
        assert_eq!(*last, Stop::Analysis);
        assert!(path.stops().contains(&Stop::Shift(1)));
    }

    #[test]
    fn the_guided_path_skips_exercises_that_the_store_repeats() {
        for name in ["exactly-once", "election", "replication", "raft-snapshots"] {
            assert_eq!(Path::GuidedStore.position(lessons_named(name)[0]), None, "{name}");
        }
    }
}

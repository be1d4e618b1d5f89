//! Decides what a learner does next: the next stop on the path, or the next exercise in a track.

use crate::commands::analysis::{Analysis, DIRECTORY};
use crate::commands::database::{Database, Progress};
use crate::commands::lab::Lab;
use crate::commands::lab::paths::shell_word;
use crate::commands::shift::Shift;
use crate::folder::Folder;
use crate::learning_path::{Path, Stop};
use crate::milestones::milestones;
use crate::project::STORE;
use crate::shop::SHOP;
use crate::tracks::Track;

const MOVED_DATABASE: &str = "splitbrain init --database DIR (yours has moved)";

/// The order in which a learner goes through the course.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Route {
    /// Along the path. From an exercise under "More", finish its track and then rejoin the path.
    Path,
    /// Through the current track, even where the path leaves it.
    Track,
}

impl Route {
    /// The route for the argument of `watch`, which may name a whole track.
    pub(crate) fn for_argument(name: Option<&str>) -> Self {
        if matches!(name, Some(SHOP | STORE)) { Self::Track } else { Self::Path }
    }

    /// The position of this exercise on the path, if the route follows the path from there.
    pub(crate) fn position(self, lab: &Lab, folder: &Folder) -> Option<usize> {
        path(lab).position(folder).filter(|_| self == Self::Path)
    }

    /// What to do after this exercise or step.
    pub(crate) fn next(self, lab: &Lab, after: &Folder) -> Option<Stop> {
        self.upcoming(lab, after).first().copied()
    }

    /// What is left to do after this exercise or step, as far as it can be foreseen.
    pub(crate) fn upcoming(self, lab: &Lab, after: &Folder) -> Vec<Stop> {
        let next_lesson = lab.next(after);
        let start = self.position(lab, after);
        let in_track = next_lesson.filter(|next| Track::of(after).has(next.name));
        if let (None, Some(next)) = (start, in_track) {
            return vec![Stop::Lesson(next)];
        }

        let mut open = open_stops(lab, start.unwrap_or(0));
        open.retain(|stop| !stop.is(after));
        if open.is_empty() {
            open.extend(next_lesson.map(Stop::Lesson));
        }
        open
    }
}

/// The path of this lab. Milestones need Linux, and whoever has begun with the store keeps to it.
pub(crate) fn path(lab: &Lab) -> Path {
    let is_in_store = lab.current().is_ok_and(|current| current.stage().is_some());
    let has_chosen_store = (is_in_store || lab.has_begun_project())
        && database_progress(lab).is_none_or(|progress| progress.passed.is_empty());

    if has_chosen_store || !cfg!(target_os = "linux") {
        Path::GuidedStore
    } else {
        Path::OwnDatabase
    }
}

/// What is left to do from this position of the path on. Skipped stops come last.
pub(crate) fn open_stops(lab: &Lab, start: usize) -> Vec<Stop> {
    let (earlier, later) = path(lab).stops().split_at(start);
    let open = later.iter().chain(earlier).copied().filter(|stop| is_open(lab, *stop));

    // Each milestone builds on the one before, so they keep their order.
    let mut in_order = milestones().iter().map(Stop::Milestone).filter(|it| is_open(lab, *it));
    let reorder = |stop| if let Stop::Milestone(_) = stop { in_order.next() } else { Some(stop) };
    open.filter_map(reorder).collect()
}

fn database_progress(lab: &Lab) -> Option<Progress> {
    Progress::load(&Database::of(lab)?).ok()
}

/// Whether the learner still has to do this.
pub(crate) fn is_open(lab: &Lab, stop: Stop) -> bool {
    match stop {
        Stop::Lesson(folder) => lab.is_open(folder),
        Stop::Milestone(milestone) => {
            !database_progress(lab).is_some_and(|it| it.passed.contains_key(&milestone.name))
        }
        Stop::Shift(earlier) => !shift(lab, earlier).is_some_and(|shift| shift.is_ended()),
        Stop::Analysis => !Analysis::all(&lab.root).iter().any(Analysis::ends_path),
    }
}

/// The shift that counts for the stop with this index, if it has started. Ended shifts count first.
pub(crate) fn shift(lab: &Lab, index: usize) -> Option<Shift> {
    let (ended, paused): (Vec<_>, Vec<_>) =
        Shift::all(&lab.root).into_iter().partition(Shift::is_ended);
    ended.into_iter().chain(paused).nth(index)
}

/// The command that starts or resumes a stop.
pub(crate) fn command(lab: &Lab, stop: Stop) -> String {
    match stop {
        Stop::Milestone(_) => match Database::of(lab).and(lab.state.database.as_ref()) {
            Some(directory) => format!("cd {} && splitbrain", shell_word(directory)),
            None if lab.state.database.is_some() => MOVED_DATABASE.into(),
            None => "splitbrain init --database ../mydb".into(),
        },
        Stop::Lesson(folder) => format!("splitbrain watch {}", folder.name),
        Stop::Shift(_) => "splitbrain watch shift".into(),
        Stop::Analysis => format!("splitbrain init {DIRECTORY}"),
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_search::grade::Medal;

    use super::*;
    use crate::commands::lab::{self, State};

    fn next(route: Route, solved: &[&str], after: &str) -> Stop {
        let mut state = State::default();
        for name in solved.iter().chain([&after]) {
            let tried = state.exercise.entry((*name).into()).or_default();
            tried.medals.extend([Medal::Correct, Medal::Efficient]);
        }
        let lab = Lab { root: "no-such-lab".into(), state };
        route.next(&lab, lab::find(after).unwrap()).unwrap()
    }

    fn lesson(name: &str) -> Stop {
        Stop::Lesson(lab::find(name).unwrap())
    }

    #[test]
    fn the_path_crosses_tracks_and_passes_over_solved_exercises() {
        assert_eq!(next(Route::Path, &[], "echo"), lesson("shop-charge"));
        assert_eq!(next(Route::Path, &["shop-charge"], "echo"), Stop::Milestone(&milestones()[0]));
        assert_eq!(next(Route::Path, &[], "broadcast"), Stop::Shift(0));
        assert_eq!(next(Route::Path, &[], "store-snapshots"), Stop::Analysis);
    }

    #[test]
    fn a_skipped_milestone_comes_before_a_later_one() {
        assert_eq!(next(Route::Path, &[], "replication"), Stop::Milestone(&milestones()[0]));
    }

    #[test]
    fn a_lab_that_has_begun_the_store_keeps_to_it() {
        assert_eq!(next(Route::Path, &["store-log"], "lease-fencing"), lesson("shop-lock"));
    }

    #[test]
    fn a_chosen_track_is_not_left_for_the_path() {
        let route = Route::for_argument(Some("shop"));
        assert_eq!(next(route, &[], "shop-charge"), lesson("shop-stock"));
        assert_eq!(next(route, &[], "store-snapshots"), lesson("store-shards"));
    }

    #[test]
    fn a_detour_finishes_its_track_and_then_rejoins_the_path() {
        assert_eq!(next(Route::Path, &[], "two-phase-commit"), lesson("isolation"));
        let solved = ["echo", "two-phase-commit"];
        assert_eq!(next(Route::Path, &solved, "isolation"), lesson("shop-charge"));
    }
}

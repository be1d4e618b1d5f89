//! Decides what a learner does next: the next stop on the path, or the next exercise in a track.

use crate::commands::analysis::{Analysis, DIRECTORY};
use crate::commands::lab::Lab;
use crate::commands::shift::Shift;
use crate::folder::Folder;
use crate::learning_path::{Stop, position, stops};
use crate::project::STORE;
use crate::shop::SHOP;
use crate::tracks::Track;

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
    pub(crate) fn position(self, folder: &Folder) -> Option<usize> {
        position(folder).filter(|_| self == Self::Path)
    }

    /// What to do after this exercise or step.
    pub(crate) fn next(self, lab: &Lab, after: &Folder) -> Option<Stop> {
        self.upcoming(lab, after).first().copied()
    }

    /// What is left to do after this exercise or step, as far as it can be foreseen.
    pub(crate) fn upcoming(self, lab: &Lab, after: &Folder) -> Vec<Stop> {
        let next_lesson = lab.next(after);
        let start = self.position(after);
        let in_track = next_lesson.filter(|next| Track::of(after).has(next.name));
        if let (None, Some(next)) = (start, in_track) {
            return vec![Stop::Lesson(next)];
        }
        // Stops that the learner has skipped come last.
        let (earlier, later) = stops().split_at(start.unwrap_or(0));
        let others = later.iter().chain(earlier).copied().filter(|stop| !stop.is(after));
        let mut open = Vec::from_iter(others.filter(|stop| is_open(lab, *stop)));
        if open.is_empty() {
            open.extend(next_lesson.map(Stop::Lesson));
        }
        open
    }
}

/// Whether the learner still has to do this.
pub(crate) fn is_open(lab: &Lab, stop: Stop) -> bool {
    match stop {
        Stop::Lesson(folder) => lab.is_open(folder),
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
pub(crate) fn command(stop: Stop) -> String {
    match stop {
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
        assert_eq!(next(Route::Path, &["shop-charge"], "echo"), lesson("unique-ids"));
        assert_eq!(next(Route::Path, &[], "broadcast"), Stop::Shift(0));
        assert_eq!(next(Route::Path, &[], "store-snapshots"), Stop::Analysis);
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

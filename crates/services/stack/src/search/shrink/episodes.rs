//! Isolates the episode that makes a long run fail.

use splitbrain_core::SharedSort;
use splitbrain_stack_model::recipe::fault::{Fault, Recipe};
use splitbrain_stack_model::time::SECOND;

use super::{Shrinker, named, suspects, target_first_call};

/// How many episodes are tried on their own before the list is halved.
const SUSPECTS_MAX: usize = 3;
/// How often an episode is repeated if it only fails with lucky timing.
const REPEATS: usize = 8;
/// A longer fault stays in a long run, where the clients slow down.
const SHORT_MAX: u64 = 5 * SECOND;

impl Shrinker<'_> {
    /// Returns whether the run is now small enough to be worth further attempts.
    pub(super) fn episodes(&mut self) -> bool {
        let suspects = self.suspect_episodes();
        let is_isolated = suspects
            .iter()
            .any(|it| self.try_as_short_run(it) || self.try_episodes(std::slice::from_ref(it)))
            || suspects.iter().take(2).filter(|it| it.len() <= 3).any(|it| {
                self.fired_episodes().len() > REPEATS
                    && self.try_episodes(&vec![it.clone(); REPEATS])
            });
        if !self.best().recipe.is_long() {
            return true;
        }
        self.halve();
        match &self.fired_episodes()[..] {
            [episode] => {
                if is_isolated || !self.try_as_short_run(episode) {
                    self.shorten(episode);
                }
                true
            }
            episodes => episodes.len() <= REPEATS,
        }
    }

    /// The faults that fired, by episode.
    fn fired_episodes(&self) -> Vec<Vec<Fault>> {
        let best = self.best();
        let fired = Vec::from_iter(best.fired.iter().map(|it| best.recipe.fault(*it).clone()));
        fired.chunk_by(|a, b| a.episode == b.episode).map(<[_]>::to_vec).collect()
    }

    /// The episodes that the finding points to, the likeliest first.
    fn suspect_episodes(&self) -> Vec<Vec<Fault>> {
        let (mut faults, mut episodes) =
            (suspects(self.system, self.best()), self.fired_episodes());
        if self.is_stuck() {
            faults.shared_sort_by_key(|it| std::cmp::Reverse(it.1));
        } else if named(self.system, self.best()).is_empty()
            && self.best().failure.as_ref().is_some_and(|it| it.check.is_some())
        {
            return Vec::new();
        }
        let suspects = faults.into_iter().filter_map(|(fault, _)| {
            let number = self.best().recipe.fault(fault).episode;
            Some(episodes.swap_remove(episodes.iter().position(|it| it[0].episode == number)?))
        });
        suspects.take(SUSPECTS_MAX).collect()
    }

    fn try_episodes(&mut self, episodes: &[Vec<Fault>]) -> bool {
        self.try_with(|recipe| recipe.set_episodes(episodes.to_vec()))
    }

    /// Tries an episode that has one kind of fault as a short run, with the clients at full pace.
    fn try_as_short_run(&mut self, episode: &[Fault]) -> bool {
        let mut fault = Fault { episode: 0, full_load: false, ..episode[0].clone() };
        target_first_call(&mut fault);
        episode.iter().all(|it| it.is_like(&fault))
            && fault.duration() <= SHORT_MAX
            && !self.is_stuck()
            && !self.best().recipe.awaits_cluster
            && self.try_with(|recipe: &mut Recipe| {
                (recipe.faults, recipe.stalls) = (vec![fault], false);
            })
    }

    /// Keeps half of the episodes, or else three quarters, for as long as the run still fails.
    fn halve(&mut self) {
        loop {
            let all = self.fired_episodes();
            let removals = [(2, 4), (0, 2), (3, 4), (0, 1), (1, 2), (2, 3)]
                .map(|(from, to)| all.len() * from / 4..all.len() * to / 4);
            let mut removals =
                removals.into_iter().filter(|it| !it.is_empty() && it.len() < all.len());
            if !removals.any(|it| self.try_episodes(&[&all[..it.start], &all[it.end..]].concat())) {
                return;
            }
        }
    }

    /// Bisects for the fewest repetitions. An episode ends when its call stops coming, so all of
    /// its faults are usually needed if the last one is.
    fn shorten(&mut self, episode: &[Fault]) {
        let (mut low, mut high) = (1, episode.len());
        while low < high {
            let count = if high == episode.len() { high - 1 } else { usize::midpoint(low, high) };
            if self.try_episodes(&[episode[..count].to_vec()]) {
                high = count;
            } else {
                low = count + 1;
            }
        }
        self.try_episodes(&[episode[..high].to_vec()]);
    }
}

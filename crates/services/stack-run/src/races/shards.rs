//! Divides the pairs into shards, each of which is tried on a system of its own.
//!
//! A service's state depends on the earlier trials, so the shards depend only on the plan, and
//! never on the number of threads. Each one has to start the system and survey the steps again, so
//! a small plan has only one.

use splitbrain_stack_model::recipe::pair::Pair;

use super::plan::lead_up;
use super::step::Step;
use super::trial::{A, B};

pub const SHARDS_MAX: usize = 8;
/// The cost of starting a system, as a number of calls.
const START_CALLS: usize = 300;
/// The work of a shard is at least this many times what it costs to start.
const WORK_PER_START: usize = 8;
/// Roughly how many trials a pair gets, and how many requests follow its lead-up in each.
const TRIALS_PER_PAIR: usize = 7;
const REQUESTS_PER_TRIAL: usize = 3;

#[derive(Default)]
pub(crate) struct Shard {
    pub(crate) pairs: Vec<Pair>,
    /// Its part of `max-requests`.
    pub(crate) max_requests: u32,
}

/// The pairs that start from the same users, which tend to find the same bugs.
struct Group {
    step: usize,
    has_two_users: bool,
    /// Estimates for those of its pairs that are within the budget.
    requests: usize,
    calls: usize,
}

impl Group {
    fn contains(&self, pair: &Pair) -> bool {
        self.step == pair.steps[A] && self.has_two_users == pair.kind.has_two_users()
    }
}

/// Keeps the order of the pairs within each shard, and gives the first pairs to the first shard.
pub(crate) fn divide(steps: &[Step], pairs: &[Pair], max_requests: u32) -> Vec<Shard> {
    let groups = groups(steps, pairs, max_requests as usize);
    let all_calls: usize = groups.iter().map(|group| group.calls).sum();
    let all_requests: usize = groups.iter().map(|group| group.requests).sum();
    let start = START_CALLS + 2 * steps.iter().map(|step| step.calls).sum::<usize>();
    let affordable = (all_calls / (WORK_PER_START * start)).clamp(1, SHARDS_MAX);
    // Cores usually come in powers of two.
    let count = 1 << affordable.ilog2();

    let mut members = vec![Vec::new(); count];
    let mut calls_before = 0;
    for group in &groups {
        let middle = calls_before + group.calls / 2;
        members[(middle * count / all_calls.max(1)).min(count - 1)].push(group);
        calls_before += group.calls;
    }
    members.retain(|groups| !groups.is_empty());

    let shards = members.into_iter().map(|groups| {
        let own = pairs.iter().filter(|pair| groups.iter().any(|group| group.contains(pair)));
        let requests: usize = groups.iter().map(|group| group.requests).sum();
        let part = max_requests as usize * requests / all_requests.max(1);
        Shard { pairs: own.cloned().collect(), max_requests: part.try_into().unwrap_or(u32::MAX) }
    });
    shards.collect()
}

/// The groups, in the order of their first pairs.
fn groups(steps: &[Step], pairs: &[Pair], max_requests: usize) -> Vec<Group> {
    let mut groups = Vec::<Group>::new();
    let mut planned_requests = 0;
    for pair in pairs {
        let position = groups.iter().position(|group| group.contains(pair)).unwrap_or_else(|| {
            let has_two_users = pair.kind.has_two_users();
            groups.push(Group { step: pair.steps[A], has_two_users, requests: 0, calls: 0 });
            groups.len() - 1
        });
        if planned_requests >= max_requests {
            continue;
        }
        let lead_up = lead_up(steps, pair, A).len() + lead_up(steps, pair, B).len();
        let requests = TRIALS_PER_PAIR * (lead_up + REQUESTS_PER_TRIAL);
        let calls = steps[pair.steps[A]].calls + steps[pair.steps[B]].calls + REQUESTS_PER_TRIAL;
        groups[position].requests += requests;
        groups[position].calls += TRIALS_PER_PAIR * 2 * calls;
        planned_requests += requests;
    }
    groups
}

#[cfg(test)]
mod tests {
    use splitbrain_stack_model::recipe::pair::{PairKind, Start};

    use super::*;

    fn plan(length: usize, calls: usize) -> (Vec<Step>, Vec<Pair>) {
        let step = || Step { calls, has_succeeded: true, writes: true, ..Step::default() };
        let pair = |steps| Pair { kind: PairKind::Twice, steps, start: Start::Current };
        let pairs = (0..length).flat_map(|first| (first..length).map(move |last| [first, last]));
        (std::iter::repeat_with(step).take(length).collect(), pairs.map(pair).collect())
    }

    #[test]
    fn each_pair_of_a_large_plan_is_in_exactly_one_shard() {
        let (steps, pairs) = plan(8, 50);
        let shards = divide(&steps, &pairs, 100_000);
        assert!(shards.len() > 1);
        let divided = shards.iter().flat_map(|shard| shard.pairs.clone());
        assert_eq!(Vec::from_iter(divided), pairs);
        assert!(shards.iter().map(|shard| shard.max_requests).sum::<u32>() <= 100_000);
    }

    #[test]
    fn a_small_plan_starts_the_system_only_once() {
        let (steps, pairs) = plan(2, 3);
        assert_eq!(divide(&steps, &pairs, 1_500).len(), 1);
    }
}

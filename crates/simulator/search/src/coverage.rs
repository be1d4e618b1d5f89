//! Coverage: the behaviour of a node that the clusters of a search have reached.
//!
//! PROBLEM     A node passes if its wrong code never runs. The verdict alone does not show this.
//! IDEA        The clusters run again with a trace. For each point of the node's behaviour, the
//!             clusters that reach it are counted. A point that only one cluster reaches suggests
//!             that further clusters would reach further points.
//! RULES       The result does not depend on the number of threads.
//! READ NEXT   coverage/points.rs → coverage/table.rs

mod points;
mod table;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::AtomicU64;
use std::time::Instant;

use serde_json::{Value, json};
use splitbrain_core::SharedSort;
use splitbrain_sim::{Detail, RecipeError, Subject, run};

use crate::campaign::{Control, Plan, Progress, claim, for_a_story};
use points::{Point, points};

/// The behaviour of a node that some clusters have reached.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Coverage {
    worlds: u64,
    /// The points, by their hashes.
    reached: BTreeMap<u64, Reached>,
}

/// A point, and the clusters that reach it.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Reached {
    point: Point,
    worlds: u64,
    first_seed: u64,
}

/// The number of points of one kind.
#[derive(Clone, Copy)]
struct Total {
    all: u64,
    /// The points that only one cluster reaches.
    once: u64,
}

impl Coverage {
    /// Runs the clusters of the plan, each with a health check.
    ///
    /// # Errors
    /// When the program cannot run in these clusters.
    #[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
    pub fn measure(
        subject: &dyn Subject,
        plan: &Plan,
        control: Control<'_>,
    ) -> Result<Self, RecipeError> {
        let Range { start, end } = plan.seeds;
        let (next, begun) = (AtomicU64::new(start), Instant::now());
        let take = |seed: u64| (seed < end && !control.is_stopped()).then(|| seed + 1);
        let work = || {
            let mut coverage = Self::default();
            while let Some(seed) = claim(&next, take) {
                let recipe = plan.recipe(subject, seed).with_health_check();
                let trace =
                    run(subject, &for_a_story(recipe), Detail::Full)?.trace.unwrap_or_default();
                coverage.worlds += 1;
                for (hash, point) in points(&trace) {
                    coverage.add(hash, Reached { point, worlds: 1, first_seed: seed });
                }
                (control.progress)(Progress::of(seed - start, end - start, begun.elapsed(), false));
            }
            Ok::<Self, RecipeError>(coverage)
        };
        std::thread::scope(|scope| {
            let others: Vec<_> = (1..plan.threads).map(|_| scope.spawn(work)).collect();
            let mut total = work()?;
            for other in others {
                let part = other.join().unwrap_or_else(|why| std::panic::resume_unwind(why))?;
                total.worlds += part.worlds;
                part.reached.into_iter().for_each(|(hash, reached)| total.add(hash, reached));
            }
            Ok(total)
        })
    }

    /// The coverage as JSON, with stable names.
    pub fn describe(&self) -> Value {
        let (mut inputs, mut marks, mut branches) = (Vec::new(), Vec::new(), Vec::new());
        for Reached { point, worlds, first_seed } in self.sorted() {
            let (list, mut value) = match point {
                Point::Input { input, role } => {
                    (&mut inputs, json!({"input": input, "role": role}))
                }
                Point::Mark(name) => (&mut marks, json!({"name": name})),
                Point::Branch { input, role, effects } => {
                    (&mut branches, json!({"input": input, "role": role, "effects": effects}))
                }
                Point::Order | Point::Roles => continue,
            };
            (value["worlds"], value["first_seed"]) = (json!(worlds), json!(first_seed));
            list.push(value);
        }
        let total = |kind: Point| {
            let Total { all, once } = self.total(&|point| *point == kind);
            json!({"reached": all, "reached_once": once})
        };
        json!({
            "worlds": self.worlds,
            "inputs": inputs,
            "marks": marks,
            "branches": branches,
            "orders": total(Point::Order),
            "combinations_of_roles": total(Point::Roles),
        })
    }

    fn add(&mut self, hash: u64, reached: Reached) {
        let (worlds, first_seed) = (reached.worlds, reached.first_seed);
        let known = self.reached.entry(hash).or_insert(Reached { worlds: 0, ..reached });
        known.worlds += worlds;
        known.first_seed = known.first_seed.min(first_seed);
    }

    /// All points, sorted by their kinds and then by their names.
    fn sorted(&self) -> Vec<&Reached> {
        let mut all: Vec<&Reached> = self.reached.values().collect();
        all.shared_sort_by_key(|reached| &reached.point);
        all
    }

    fn total(&self, is_of_kind: &dyn Fn(&Point) -> bool) -> Total {
        let mut total = Total { all: 0, once: 0 };
        for reached in self.reached.values().filter(|reached| is_of_kind(&reached.point)) {
            total.all += 1;
            total.once += u64::from(reached.worlds == 1);
        }
        total
    }
}

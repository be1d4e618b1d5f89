//! Compares a node with its baseline, or with another node, in a `#[test]`.

use std::ops::Range;
use std::path::Path;
use std::{fmt, fs};

use splitbrain_core::Validity;
use splitbrain_report::Style;
use splitbrain_runner::read_baseline;
use splitbrain_search::Plan;
use splitbrain_search::comparison::{Baseline, Comparison, RUNS_MAX, TOLERANCE_PERCENT};
use splitbrain_sim::{Subject, run_with_states};

use crate::test::simulated::UNWATCHED;

/// The result of [`Test::compare`](crate::Test::compare). Print it to see both nodes' metrics.
#[derive(Clone, Debug)]
pub struct Compared {
    is_valid: bool,
    is_worse: bool,
    screen: String,
}

impl Compared {
    /// Whether the node passed every run and did not regress.
    pub const fn is_valid(&self) -> bool {
        self.is_valid
    }

    /// Whether the node regressed on any metric.
    pub const fn is_worse(&self) -> bool {
        self.is_worse
    }

    /// Fails the test unless the result is valid.
    ///
    /// # Panics
    /// If the result is not [valid](Self::is_valid). The panic message includes the metrics.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.is_valid, "\n{self}");
    }
}

impl fmt::Display for Compared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.screen)
    }
}

/// A node and its planned runs.
pub(crate) struct Contender {
    pub(crate) subject: Box<dyn Subject>,
    pub(crate) plan: Plan,
    /// Whether a comparison may add runs to the plan.
    pub(crate) may_continue: bool,
}

impl Contender {
    fn measure(&self, seeds: Range<u64>) -> Baseline {
        Baseline::measure(&*self.subject, &Plan { seeds, ..self.plan.clone() }, 0, UNWATCHED)
            .unwrap_or_else(|why| panic!("{} cannot be simulated: {why}", self.subject.name()))
    }

    pub(crate) fn against_node(&self, old: &Self) -> Compared {
        self.against(old.measure(old.plan.seeds.clone()), Some(old))
    }

    fn against(&self, old: Baseline, old_node: Option<&Self>) -> Compared {
        let mut comparison = self.compare(old, old_node);
        let old_node = old_node.map(|it| &*it.subject);
        let recipe = |seed| Baseline::recipe(&*self.subject, &self.plan, 0, seed);
        let worst = comparison.worst_seed().map(recipe);
        let trace = |node| run_with_states(node, worst.as_ref()?).ok()?.trace;
        if let Some((old, new)) = old_node.and_then(|old| trace(old).zip(trace(&*self.subject))) {
            comparison = comparison.with_traces(&old, &new);
        }
        let faults = worst.map(|recipe| recipe.faults).unwrap_or_default();
        Compared {
            is_valid: comparison.validity() == Validity::Valid,
            is_worse: comparison.is_worse(),
            screen: comparison.screen(Style::PLAIN, &faults, &[]),
        }
    }

    /// Compares the planned runs, and adds more while a metric leans one way.
    fn compare(&self, mut old: Baseline, old_node: Option<&Self>) -> Comparison {
        let mut new = self.measure(self.plan.seeds.clone());
        loop {
            let comparison =
                Comparison::of(&old, &new, TOLERANCE_PERCENT).unwrap_or_else(|why| panic!("{why}"));
            let next = comparison.next_seeds(new.seeds().end).filter(|_| self.may_continue);
            let Some(seeds) = next else { return comparison };
            if old.seeds().end < seeds.end {
                let Some(node) = old_node.filter(|it| it.may_continue) else { return comparison };
                old.append(node.measure(seeds.clone()));
            }
            new.append(self.measure(seeds));
        }
    }

    pub(crate) fn against_file(&self, file: &Path) -> Compared {
        let name = file.display();
        if file.exists() {
            let old = read_baseline(file).unwrap_or_else(|why| panic!("{why}"));
            let mut compared = self.against(old, None);
            if compared.is_worse {
                compared.screen +=
                    &format!("\n  To accept this change, delete {name} and rerun the test.\n");
            }
            return compared;
        }
        let folder = file.parent().map_or(Ok(()), fs::create_dir_all);
        let seeds = if self.may_continue { 0..RUNS_MAX } else { self.plan.seeds.clone() };
        let written = folder.and_then(|()| fs::write(file, self.measure(seeds).to_json()));
        written.unwrap_or_else(|why| panic!("failed to write {name}: {why}"));
        let screen = format!("? There was no baseline, so {name} was created. Commit it.\n");
        Compared { is_valid: false, is_worse: false, screen }
    }
}

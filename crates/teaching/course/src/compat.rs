//! The released form of an exercise's folder. It is made from [`folder::Folder`].

#![expect(missing_docs, reason = "what they forward to has the documentation")]

use std::collections::BTreeMap;
use std::sync::OnceLock;

use splitbrain_search::exercise::{Assignment, Exercise, Graded, Measure, Terms, Thousandths};
use splitbrain_sim::measures::Amount;

use crate::measured::Measured;
use crate::{Bug, Hint, Settings, folder};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Folder {
    pub name: &'static str,
    pub settings: Settings,
    pub exercise: Exercise,
    pub readme: &'static str,
    pub skeleton: &'static str,
    pub solution: &'static str,
    pub measured: Option<Reference>,
    pub bugs: &'static [Bug],
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reference {
    pub digest: String,
    pub costs: BTreeMap<Measure, Thousandths>,
}

#[inline] // so that only a program that calls it compiles it
pub fn exercises() -> &'static [Folder] {
    static ALL: OnceLock<Vec<Folder>> = OnceLock::new();
    let released = |it: &folder::Folder| {
        let folder::Folder { name, readme, skeleton, solution, bugs, .. } = *it;
        let cost = |of: Measure| Some((of, Thousandths(it.cost(of.id())?.thousandths())));
        let costs = Measure::ALL.into_iter().filter_map(cost).collect();
        let measured =
            it.measured.clone().map(|Measured { digest, .. }| Reference { digest, costs });
        let (settings, exercise) = (it.settings.clone(), Assignment::from(&it.exercise).exercise);
        Folder { name, settings, exercise, readme, skeleton, solution, measured, bugs }
    };
    ALL.get_or_init(|| folder::exercises().iter().map(released).collect())
}

impl Folder {
    pub fn costs(&self, measure: Measure) -> Option<Thousandths> {
        self.measured.as_ref()?.costs.get(&measure).copied()
    }

    #[inline]
    pub fn terms(&self) -> Terms {
        let exercise = self.settings.exercise(self.name);
        Assignment::from(&exercise.expect("it was checked when the settings were read")).terms
    }

    #[inline]
    pub fn assignment(&self, exercise: &Exercise) -> Assignment {
        Assignment::new(exercise.clone(), self.terms())
    }

    pub fn hints(&self, finding: &str) -> Option<&Hint> {
        self.settings.hints.iter().find(|hint| hint.on == finding)
    }

    pub fn declared(&self) -> Vec<&str> {
        folder::declared(&self.settings, self.bugs)
    }
}

impl Settings {
    /// The limits on costs: each with its measure, its value and the reason for that value.
    #[doc(hidden)]
    pub fn derivations(&self) -> impl Iterator<Item = (Measure, &str, &str)> {
        self.limits.iter().filter_map(|cap| {
            Some((Measure::new(cap.measure.as_ref()?)?, cap.at_most.as_deref()?, &*cap.why))
        })
    }
}

impl Reference {
    pub fn of(graded: &Graded) -> Self {
        let costs = graded.limits.iter().filter_map(|it| Some((it.limit.measure, it.measured?)));
        Self { digest: graded.digest.clone(), costs: costs.collect() }
    }

    pub fn to_toml(&self) -> String {
        let costs =
            self.costs.iter().map(|(of, it)| (of.id().into(), Amount::from_thousandths(it.0)));
        Measured { digest: self.digest.clone(), costs: costs.collect() }.to_toml()
    }
}

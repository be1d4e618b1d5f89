//! Traits: the ways in which one cluster differs from the usual one.
//!
//! PROBLEM     Each bug needs its own conditions, often two or three at once. Nobody knows those of
//!             the next bug, so a list of kinds of clusters finds mostly the bugs that it was made
//!             for.
//! IDEA        A trait changes one thing: a setting, the requests, or the faults. It works on what
//!             the traits before it have made, so any traits combine, and a new one meets all
//!             others.
//! RULES       1. No trait looks at the workload.
//!             2. A fault that the settings exclude stays excluded, and a given number of nodes
//!                stays.
//!             3. What a correct program need not survive is only for programs that promise it:
//!                see [`Tolerance`](crate::Tolerance).
//!             4. Each trait has its own random values.
//!             5. Only faults depend on what the program does. So two programs can be compared.
//! READ NEXT   traits/temper.rs → settings.rs → requests.rs → outages.rs → partitions.rs →
//!             promises.rs → adversaries.rs; traits/selection.rs: which cluster has which traits;
//!             traits/mild.rs → habits.rs, parameters.rs: clusters that fit the program

mod adversaries;
mod habits;
pub(crate) mod long_run;
mod mild;
mod outages;
mod parameters;
mod partitions;
mod promises;
mod requests;
mod schedule;
mod selection;
mod settings;
mod temper;

use std::ops::RangeInclusive;

use splitbrain_core::{FaultKind, Fingerprint, Key, Rng, SharedSort};

use crate::recipe::stream;
use crate::{Config, Recipe, Subject};

/// The table of all traits, in the order in which they change a cluster.
static TABLE: [&[Trait]; 7] = [
    &temper::TRAITS,
    settings::TRAITS,
    requests::TRAITS,
    partitions::TRAITS,
    outages::TRAITS,
    promises::TRAITS,
    adversaries::TRAITS,
];

/// The number of clusters that have only a temper: a common bug should have a simple story.
const SIMPLE_FIRST: u64 = 50;

/// A row of the table.
struct Trait {
    /// Its name in verdicts and in docs/reference/traits.md.
    name: &'static str,
    /// The share of the clusters that draw it by chance.
    percent: u64,
    /// The earlier traits that contradict it. No cluster has both.
    rivals: &'static [&'static str],
    /// Whether a program with these settings may get it.
    fits: fn(&Asked<'_>) -> bool,
    faults: Faults,
    /// Changes the settings, before the operations and the random faults are drawn.
    settings: fn(&mut Config, &Asked<'_>, &mut Rng),
    /// Changes the recipe afterwards.
    recipe: fn(&mut Recipe, &Asked<'_>, &mut Rng),
    need: Need,
}

/// What a trait has to do with the faults at random times.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Faults {
    Unrelated,
    /// It has faults of its own. They replace the random ones, which would often hide their effect.
    Own,
    /// It changes the random faults, so they stay.
    Random,
}

/// How to tell whether a shrunk recipe needs a trait. The second argument has the usual settings.
#[derive(Clone, Copy)]
enum Need {
    /// The trait makes a failure more likely, and leaves nothing that a recipe could need.
    Never,
    /// Shrinking would have removed this sign of it.
    Sign(fn(&Recipe, &Config) -> bool),
    /// The recipe passes if the trait is undone in this way.
    Undo(fn(&mut Config, &Config)),
}

/// The values of a row that it does not name.
const TRAIT: Trait = Trait {
    name: "",
    percent: 0,
    rivals: &[],
    fits: |_| true,
    faults: Faults::Unrelated,
    settings: |_, _, _| (),
    recipe: |_, _, _| (),
    need: Need::Never,
};

/// A program, and the settings of its cluster without traits.
struct Asked<'a> {
    subject: &'a dyn Subject,
    usual: Config,
    /// The allowed numbers of nodes.
    sizes: RangeInclusive<u16>,
}

/// The names of all traits.
pub fn trait_names() -> Vec<&'static str> {
    all().map(|it| it.name).collect()
}

/// The names of the traits of the cluster `seed`.
pub fn traits_of(subject: &dyn Subject, config: &Config, seed: u64) -> Vec<&'static str> {
    Asked::new(subject, config, seed).traits(seed).iter().map(|it| it.name).collect()
}

/// The traits of its cluster that a shrunk recipe still needs. `config` has the settings from which
/// the cluster was drawn.
pub fn needed_traits(
    subject: &dyn Subject,
    config: &Config,
    shrunk: &Recipe,
    may_fail: &dyn Fn(&Recipe) -> bool,
) -> Vec<&'static str> {
    let asked = Asked::new(subject, config, shrunk.seed);
    if shrunk.seed == long_run::LONG_RUN_SEED && long_run::has_long_run(subject) {
        return vec!["long fault-free run"];
    }
    let is_needed = |it: &&Trait| match it.need {
        Need::Never => false,
        Need::Sign(is_left) => is_left(shrunk, &asked.usual),
        Need::Undo(undo) => {
            let mut without = shrunk.clone();
            undo(&mut without.config, &asked.usual);
            without != *shrunk && !may_fail(&without)
        }
    };
    asked.traits(shrunk.seed).into_iter().filter(is_needed).map(|it| it.name).collect()
}

/// Draws the cluster `seed` with its traits.
pub(crate) fn draw(subject: &dyn Subject, config: &Config, seed: u64) -> Recipe {
    let plan =
        |config| subject.adapt(Recipe::draw(subject.name(), subject.workload(), config, seed));
    match seed.checked_sub(SIMPLE_FIRST) {
        None => plan(Asked::new(subject, config, seed).usual.tempered(seed)),
        Some(number) => draw_later(subject, config, (seed, Later::of(subject, number)), &plan),
    }
}

/// A cluster after the first ones, with its number among those of its kind.
#[derive(Clone, Copy)]
pub(super) enum Later {
    Traits(u64),
    Mild(u64),
}

impl Later {
    /// Every fourth cluster is mild. None of these would have had a line of the grid.
    pub(super) fn of(subject: &dyn Subject, number: u64) -> Self {
        let is_mild = number % 4 == 1 && subject.declared().is_some();
        if is_mild { Self::Mild(number / 4) } else { Self::Traits(number) }
    }
}

/// Draws such a cluster. `plan` draws the operations and the random faults for its settings.
pub(super) fn draw_later(
    subject: &dyn Subject,
    config: &Config,
    (seed, later): (u64, Later),
    plan: &dyn Fn(Config) -> Recipe,
) -> Recipe {
    let asked = Asked::new(subject, config, seed);
    let parameters = parameters::draw(subject, seed, matches!(later, Later::Mild(_)));
    let plan = |config| Recipe { parameters: parameters.clone(), ..plan(config) };
    let traits = match later {
        Later::Mild(number) => return mild::draw(&asked, (seed, number), &plan),
        Later::Traits(number) => selection::of(&asked, number),
    };
    let mut config = asked.usual.clone();
    for it in &traits {
        (it.settings)(&mut config, &asked, &mut it.key(seed).derive(0).rng());
    }
    let mut recipe = plan(settings::with_time_to_recover(config, &asked.usual));
    let random = recipe.faults.clone();
    let has = |faults| traits.iter().any(|it| it.faults == faults);
    if has(Faults::Own) && !has(Faults::Random) {
        schedule::drop_random_faults(&mut recipe);
    }
    for it in &traits {
        (it.recipe)(&mut recipe, &asked, &mut it.key(seed).derive(1).rng());
        recipe.faults.shared_sort_by_key(|injection| injection.at);
    }
    if recipe.faults.is_empty() {
        recipe.faults = random; // for example, no node has ever led
    }
    recipe
}

/// The settings with the program's usual number of nodes, if it has [sizes](Subject::sizes) and
/// they allow any.
pub(crate) fn with_own_size(subject: &dyn Subject, config: &Config) -> Config {
    let has_own_size = config.nodes == Config::ANY_SIZE && subject.sizes().is_some();
    let nodes = if has_own_size { subject.usual().nodes } else { config.nodes };
    Config { nodes, ..config.clone() }
}

fn all() -> impl Iterator<Item = &'static Trait> {
    TABLE.into_iter().flatten()
}

impl Trait {
    fn key(&self, seed: u64) -> Key {
        Key::new(seed).derive(stream::TRAITS).derive(Fingerprint::of(&self.name).0)
    }
}

impl<'a> Asked<'a> {
    fn new(subject: &'a dyn Subject, config: &Config, seed: u64) -> Self {
        let sizes = match config.nodes {
            Config::ANY_SIZE => subject.sizes().unwrap_or(2..=7),
            nodes => nodes..=nodes,
        };
        Self { subject, usual: with_own_size(subject, config).sized(seed), sizes }
    }

    fn traits(&self, seed: u64) -> Vec<&'static Trait> {
        match seed.checked_sub(SIMPLE_FIRST).map(|number| Later::of(self.subject, number)) {
            None => temper::of(seed).map(|at| &temper::TRAITS[at]).collect(),
            Some(Later::Traits(number)) => selection::of(self, number),
            Some(Later::Mild(_)) => Vec::new(),
        }
    }

    fn allows(&self, kind: FaultKind) -> bool {
        self.usual.faults.contains(&kind)
    }
}

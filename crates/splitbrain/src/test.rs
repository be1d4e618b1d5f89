//! Tests a user's node the way `splitbrain sim` tests a built-in one.

pub(crate) mod compared;
pub(crate) mod explored;
mod observed;
pub(crate) mod simulated;
pub(crate) mod unshared;

use std::any::{Any, type_name};
use std::fmt;
use std::marker::PhantomData;
use std::ops::{Range, RangeInclusive};
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain_checkers::Judge;
use splitbrain_core::opaque::OpaqueNode;
use splitbrain_core::{Data, Node};
use splitbrain_explore::Shareable;
use splitbrain_runner::campaign::Queue;
use splitbrain_runner::{Clusters, Code, Program, Settings, Tolerates, Typed};
use splitbrain_search::{Budget, Plan};
use splitbrain_sim::deployment::{Deployment, Load};
use splitbrain_sim::{
    Asking, Assumptions, Config, Declared, Delivery, Goal, Hosted, Judging, Pulse, Recipe, Rule,
    Subject, Variety, View,
};

use crate::test::compared::{Compared, Contender};
use crate::test::simulated::Simulated;

type NewPulse = fn(&Recipe) -> Box<dyn Pulse>;

/// A configurable test for the node `N`. It performs the same runs as `splitbrain sim`. Each run
/// ends with a health check: after the last fault, the nodes must respond again.
///
/// ```
/// # use splitbrain::workload::echo::{Echo, Request, Response};
/// # use splitbrain::{Context, Node, NodeId, RequestId};
/// # #[derive(Clone, PartialEq, Eq, Hash, Debug)]
/// # struct Parrot;
/// # impl Node for Parrot {
/// #     type Api = Echo;
/// #     type Message = ();
/// #     type Timer = ();
/// #     type Disk = ();
/// #     fn start(_: &mut Context<Self>) -> Self {
/// #         Parrot
/// #     }
/// #     fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
/// #         let Request::Echo { echo } = request;
/// #         cx.reply(id, Response::EchoOk { echo });
/// #     }
/// #     fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
/// # }
/// use splitbrain::Test;
/// use splitbrain::settings::Tolerates;
///
/// // In a #[test]. In an executable, call `main()` instead of `run()`.
/// Test::<Parrot>::new().tolerates(Tolerates::MinorityGone).seeds(0..60).run().assert_valid();
/// ```
#[must_use = "a test does nothing until `run` or `main` is called"]
pub struct Test<N> {
    name: String,
    settings: Settings,
    clusters: Clusters,
    has_coverage: bool,
    queue: Option<Queue>,
    /// `None` in an exercise, whose network the learner cannot choose.
    pub(crate) assumptions: Option<Assumptions>,
    pub(crate) pulse: Option<NewPulse>,
    /// Each is a `Rule<N>`, a type that only a node `N` can name.
    rules: AssertUnwindSafe<Vec<Box<dyn Any + Send + Sync>>>,
    goals: AssertUnwindSafe<Vec<Box<dyn Any + Send + Sync>>>,
    /// Each is a `Goal<N>`.
    observers: AssertUnwindSafe<Vec<Box<dyn Any + Send + Sync>>>,
    declared: Declared,
    /// Creates the node for the simulator.
    subject: fn(&Self) -> Box<dyn Subject>,
    node: PhantomData<fn() -> N>,
}

impl<N: OpaqueNode<Api: Judge>> Test<N> {
    /// Creates the default test, which runs for about five seconds and checks only the workload's
    /// guarantees.
    pub fn new() -> Self {
        // An async node has the name of the type within.
        let mut paths = type_name::<N>().split(['<', '>']);
        let path = paths.find(|path| !path.starts_with("splitbrain::own::")).unwrap_or_default();
        let mut clusters = Clusters::default();
        clusters.budget = (!N::IS_VALUE).then_some(Budget::FOREIGN);
        Self {
            name: path.rsplit("::").next().unwrap_or("node").into(),
            settings: Settings::default(),
            clusters,
            has_coverage: false,
            queue: None,
            assumptions: Some(Assumptions::default()),
            pulse: None,
            rules: AssertUnwindSafe(Vec::new()),
            goals: AssertUnwindSafe(Vec::new()),
            observers: AssertUnwindSafe(Vec::new()),
            declared: Declared::default(),
            subject: |test| Box::new(test.hosted()),
            node: PhantomData,
        }
    }

    /// Sets the name shown in verdicts. The default is the node's type name.
    pub fn named(mut self, name: impl Into<String>) -> Self {
        self.name = name.into();
        self
    }

    /// Declares a condition that the node tolerates, and adds runs that test it.
    pub fn tolerates(mut self, what: Tolerates) -> Self {
        self.settings.tolerate(what);
        self
    }

    /// Declares the delivery guarantees that the node expects from the network. By default, links
    /// can lose, duplicate and reorder messages.
    pub fn links(mut self, links: Delivery) -> Self {
        self.assumptions.get_or_insert_default().links = links;
        self
    }

    /// Sets how clients choose a node. By default, each client always uses the same one.
    pub fn clients(mut self, clients: Asking) -> Self {
        self.assumptions.get_or_insert_default().clients = clients;
        self
    }

    /// Checks an invariant across all nodes and their disks after every handler and crash. If
    /// `rule` panics, for example in an `assert!`, the run fails with `ALWAYS-VIOLATED` and the
    /// panic message.
    pub fn always(mut self, name: &'static str, rule: fn(&[View<'_, N>])) -> Self {
        self.rules.push(Box::new((name, rule)));
        self
    }

    /// Checks that a condition across all nodes eventually holds, once all faults have ended and
    /// the clients are done. If `goal` keeps panicking, the run fails with `LIVE-GOAL-MISSED`.
    pub fn eventually(mut self, name: &'static str, goal: fn(&[View<'_, N>])) -> Self {
        self.goals.push(Box::new((name, goal)));
        self
    }

    /// Randomizes a parameter, such as a threshold, an initial value or a batch size. In some runs,
    /// `cx.parameter(name, usual)` returns a number from this range. All nodes in a run get the
    /// same value.
    ///
    /// # Panics
    /// If the range is empty.
    #[track_caller]
    pub fn draws(mut self, name: &str, range: RangeInclusive<u64>) -> Self {
        assert!(!range.is_empty(), "the range {range:?} of {name:?} is empty");
        self.declared.parameters.push((name.into(), range));
        self
    }

    /// Declares an interval after which the node acts, for example by forgetting a peer. Some runs
    /// then include an outage or an idle period of about this length. Timers set with
    /// `cx.set_timer` are detected automatically.
    ///
    /// # Panics
    /// If `period` is longer than twelve hours.
    #[track_caller]
    pub fn period(mut self, period: Duration) -> Self {
        assert!(period <= Declared::PERIOD_MAX, "a period must be at most twelve hours");
        self.declared.periods.push(period);
        self
    }

    /// Requires the service to return to its fault-free performance once the cluster has had time
    /// to settle. Otherwise, the run fails with `LIVE-DEGRADED`. With a deployment, the measured
    /// runs are followed by runs under varied test conditions until the budget is spent.
    pub fn recovers(mut self) -> Self {
        self.declared.recovers = true;
        self
    }

    /// Lists the fields (or shapes, for an opaque node) that may grow with the number of requests
    /// served. If any other grows, the run fails with `NODE-GROWS`. The disk may always grow.
    pub fn keeps(mut self, fields: &[&str]) -> Self {
        let names = fields.iter().map(|name| name.replace(' ', "_"));
        self.declared.keeps.get_or_insert_default().extend(names);
        self
    }

    /// Lists the message types, so that a passing test can report which were never sent. For an
    /// enum, [`encoded`](Self::encoded) finds the names automatically.
    pub fn messages(mut self, names: &[&str]) -> Self {
        self.declared.messages = names.iter().map(|name| (*name).into()).collect();
        self
    }

    /// Checks transactions against this consistency model, such as `read-committed`, instead of the
    /// workload's default.
    ///
    /// # Panics
    /// If there is no such model.
    #[track_caller]
    pub fn promises(mut self, consistency_model: &str) -> Self {
        if let Err(why) = self.settings.promise(consistency_model) {
            panic!("{why}");
        }
        self
    }

    /// Declares that the node never rolls back a result that a read has returned, even though its
    /// workload allows it. An example is a ledger whose payments are final.
    pub fn never_reverses(mut self) -> Self {
        self.settings.is_final = true;
        self
    }

    /// Changes the base configuration, such as the settling time or the fault types. The event
    /// limit scales with a run's size and duration, unless you also set `events_max`.
    pub fn config(mut self, change: impl FnOnce(&mut Config)) -> Self {
        let mut config = self.settings.config.clone();
        change(&mut config);
        if config.events_max == self.settings.config.events_max {
            config = config.with_events_scaled_from(&self.settings.config);
        }
        self.settings.change(|usual| *usual = config);
        self
    }

    /// Encodes messages with serde to count their bytes, and checks that a sample of them survives
    /// a round trip. Without this, message sizes are estimated from their `Hash` implementation.
    pub fn encoded(mut self) -> Self
    where
        N::Message: Data + Serialize + DeserializeOwned,
    {
        self.subject = |test| Box::new(test.hosted().encoded());
        self
    }

    /// Uses this many nodes in every run, like `--nodes`.
    pub fn nodes(mut self, nodes: u16) -> Self {
        self.clusters.nodes = Some(nodes);
        self
    }

    /// Picks each run's node count at random from this range. The default is 1 to 7.
    ///
    /// # Panics
    /// If the range is empty, or not within 1 to 1,000.
    #[track_caller]
    pub fn sizes(mut self, sizes: RangeInclusive<u16>) -> Self {
        if let Err(why) = self.settings.support(sizes) {
            panic!("{why}");
        }
        self
    }

    /// Sets the event budget. After the first 200 runs, the test continues until it has simulated
    /// this many events in total. The default is 8 million, or 800,000 in a debug build. The budget
    /// is ignored if [`seeds`](Self::seeds) is set.
    pub fn budget(mut self, events: u64) -> Self {
        self.clusters.budget = Some(Budget::Events(events));
        self
    }

    /// Performs one run per seed, like `--seeds`.
    pub fn seeds(mut self, seeds: Range<u64>) -> Self {
        self.clusters.seeds = Some(seeds);
        self
    }

    /// Also varies the network, the fault types and all sizes, like `--swarm`.
    pub fn swarm(mut self) -> Self {
        self.clusters.variety = Some(Variety::Swarm);
        self
    }

    /// Isolates, crashes or pauses each new leader, like `--adversary`.
    pub fn adversary(mut self) -> Self {
        self.clusters.variety = Some(Variety::Adversary);
        self
    }

    /// Tests the node in this deployment, and fails if it misses a limit. If you add several
    /// deployments, the runs cycle through them.
    ///
    /// A load test performs 20 runs. They have no random faults or message loss, unless you select
    /// fault types with [`config`](Self::config).
    pub fn deployment(mut self, deployment: Deployment) -> Self {
        let config = &mut self.settings.config;
        if deployment.load.is_some() && config.faults == Config::standard().faults {
            *config = config.clone().calm();
        }
        self.settings.deployments.push(deployment);
        self
    }

    /// Tests the node under this load, in an otherwise default [`deployment`](Self::deployment).
    pub fn load(self, load: Load) -> Self {
        self.deployment(Deployment::default().under(load))
    }

    /// Adds a coverage report to the result of [`run`](Self::run), like `--coverage`.
    pub fn coverage(mut self) -> Self {
        self.has_coverage = true;
        self
    }

    /// Enables `campaign --queue` in [`main`](Self::main) with this queue backend, such as
    /// `splitbrain_queue::NATS`.
    pub fn queue(mut self, queue: Queue) -> Self {
        self.queue = Some(queue);
        self
    }

    /// Runs the test. Use this in a `#[test]`: it reads no arguments and writes no files.
    ///
    /// # Panics
    /// If the settings are invalid.
    pub fn run(&self) -> Simulated {
        let subject = &*(self.subject)(self);
        let plan = self.plan(subject);
        let budget = self.all_clusters().budget();
        let simulated = Simulated::within(subject, &plan, budget);
        if self.has_coverage { simulated.with_coverage(subject, &plan) } else { simulated }
    }

    /// Checks determinism by repeating the runs in a second process and comparing them. The second
    /// process executes the same test, or the same `main`, up to this call.
    ///
    /// # Panics
    /// If the settings are invalid, or the second process does not reach this call.
    #[cfg(feature = "own")]
    pub fn repeat(&self) -> crate::own::Repeated {
        let subject = &*(self.subject)(self);
        crate::own::repeat::repeat(subject, &self.plan(subject))
            .unwrap_or_else(|why| panic!("the runs of {} cannot be repeated: {why}", self.name))
    }

    /// Checks that the node's success rate, latency and cost are no worse than in the baseline
    /// file. If the file is missing, it is created and the result is not valid. To accept a change,
    /// delete the file, run the test, and commit the new file.
    ///
    /// # Panics
    /// If the file cannot be read or written, or was recorded with different test settings.
    pub fn compare(&self, baseline: impl AsRef<Path>) -> Compared {
        self.contender().against_file(baseline.as_ref())
    }

    /// Checks that the node performs no worse than `old` on the same runs.
    ///
    /// # Panics
    /// If the two tests' settings produce different runs.
    pub fn compare_with<O: OpaqueNode<Api = N::Api>>(&self, old: &Test<O>) -> Compared {
        self.contender().against_node(&old.contender())
    }

    /// Replays one run, given the contents of its `recipe.json`.
    ///
    /// # Panics
    /// If `recipe` is malformed or is for a different workload.
    pub fn replay(&self, recipe: &str) -> Simulated {
        Simulated::replay(&*(self.subject)(self), recipe)
    }

    /// Like [`main`](Self::main), but also works for opaque nodes. The `explore` and `play`
    /// commands are not available.
    pub fn main_opaque(self) -> ExitCode {
        let (subject, clusters) = ((self.subject)(&self), self.all_clusters());
        let program = Program { subject: Some(subject), clusters, ..Program::new(typed()) };
        splitbrain_runner::main(Ok(program), self.queue)
    }

    fn contender(&self) -> Contender {
        let subject = (self.subject)(self);
        let may_continue = self.all_clusters().seeds.is_none() && subject.deployments().is_empty();
        Contender { plan: self.plan(&*subject), subject, may_continue }
    }

    fn hosted(&self) -> Hosted<N> {
        let [rules, goals] = [&self.rules, &self.goals]
            .map(|all| all.iter().filter_map(|it| it.downcast_ref::<Rule<N>>().copied()).collect());
        let hosted = self.settings.subject(&self.name).ruled_by(rules).aiming_at(goals);
        let observers = self.observers.iter().filter_map(|it| it.downcast_ref::<Goal<N>>());
        let mut declared = self.declared.clone();
        declared.measured = self.own_clusters().1;
        let hosted = hosted.also_aiming_at(observers.cloned().collect()).declaring(declared);
        #[cfg(feature = "own")]
        let hosted = hosted.isolated(crate::own::isolation::ISOLATION);
        let hosted = self.pulse.into_iter().fold(hosted, Hosted::with_pulse);
        self.assumptions.into_iter().fold(hosted, Hosted::assuming)
    }

    /// The runs that the settings select, and which of them are measured.
    fn own_clusters(&self) -> (Clusters, Option<(u64, Variety)>) {
        let clusters = self.settings.clusters();
        if self.settings.deployments.is_empty() || !self.declared.recovers {
            return (clusters, None);
        }
        let (clusters, measured) = clusters.with_traits();
        (clusters, Some(measured))
    }

    fn all_clusters(&self) -> Clusters {
        self.clusters.or(&self.own_clusters().0)
    }

    fn plan(&self, subject: &dyn Subject) -> Plan {
        self.all_clusters().plan(&subject.usual())
    }
}

impl<N: Node<Api: Judge>> Test<N> {
    /// The entry point for an executable. It provides the `sim`, `replay`, `explore`, `play`,
    /// `compare`, `campaign` and `merge` commands, with the same options as `splitbrain`. Pass
    /// `--help` to list them.
    pub fn main(self) -> ExitCode
    where
        N: Shareable,
    {
        self.main_typed(typed())
    }

    pub(crate) fn main_typed(self, typed: Typed) -> ExitCode
    where
        N: Shareable,
    {
        let program = Program::of::<N>(&self.name, &self.settings, &Code::NONE, typed);
        let subject = Some((self.subject)(&self));
        let program = program.map(|it| Program { subject, clusters: self.all_clusters(), ..it });
        splitbrain_runner::main(program, self.queue)
    }
}

impl<N: OpaqueNode<Api: Judge>> Default for Test<N> {
    fn default() -> Self {
        Self::new()
    }
}

impl<N> fmt::Debug for Test<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Test").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Wraps the node `N` and its workload's checker for the simulator.
pub fn subject<N: Node<Api: Judge>>(name: &str) -> impl Subject + use<N> {
    plain::<N>(name)
}

pub(crate) fn plain<N: Node<Api: Judge>>(name: &str) -> Hosted<N> {
    Hosted::<N>::new(name, judging()).knowing_faults(N::Api::judge_faults)
}

/// Returns a workload's checker and history file writer.
pub fn judging<W: Judge>() -> Judging<W> {
    splitbrain_search::judging()
}

/// How to invoke this program, for use in suggested commands.
fn typed() -> Typed {
    Typed::alone(started_by(&std::env::current_exe().unwrap_or_default()))
}

/// The command that starts this executable, inferred from Cargo's directory layout.
fn started_by(program: &Path) -> String {
    let folder = program.parent().unwrap_or(program);
    let example = folder.ends_with("examples").then(|| program.file_stem()).flatten();
    let profile = if example.is_some() { folder.parent().unwrap_or(folder) } else { folder };
    let example = example.map(|name| format!(" --example {}", name.display())).unwrap_or_default();
    match profile.file_name().and_then(|name| name.to_str()) {
        Some("release") => format!("cargo run --release{example} --"),
        Some("debug") => format!("cargo run{example} --"),
        Some(profile) if !example.is_empty() => {
            format!("cargo run --profile {profile}{example} --")
        }
        _ => program.file_name().unwrap_or_default().display().to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn screens_suggest_the_command_that_started_the_program() {
        let typed = |program: &str| started_by(Path::new(program));
        assert_eq!(typed("release/node/target/debug/node"), "cargo run --");
        assert_eq!(typed("node/target/release/node"), "cargo run --release --");
        let example = "node/target/release/examples/hopeful";
        assert_eq!(typed(example), "cargo run --release --example hopeful --");
        assert_eq!(typed("/usr/bin/node"), "node");
    }
}

//! The whole test of a node: what `splitbrain sim` does for a built-in node.

pub(crate) mod compared;
pub(crate) mod explored;
mod observed;
pub(crate) mod simulated;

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
use splitbrain_core::opaque::OpaqueNode;
use splitbrain_core::{Data, Node};
use splitbrain_explore::Shareable;
use splitbrain_judges::Judge;
use splitbrain_lab::{Budget, Plan};
use splitbrain_runner::campaign::Queue;
use splitbrain_runner::{Clusters, Code, Program, Settings, Tolerates, Typed};
use splitbrain_sim::deployment::{Deployment, Load};
use splitbrain_sim::{
    Asking, Assumptions, Config, Declared, Delivery, Goal, Hosted, Judging, Pulse, Recipe, Rule,
    Subject, Variety, View,
};

use crate::test::compared::{Compared, Contender};
use crate::test::simulated::Simulated;

type NewPulse = fn(&Recipe) -> Box<dyn Pulse>;

/// The test of the node `N`, with its settings. It runs the same clusters as `splitbrain sim`, and
/// ends each with a health check: after the last fault, the nodes must answer again.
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
/// // In a #[test]. A program's main function calls `main()` in place of `run()`.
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
    /// Makes the node for the simulator.
    subject: fn(&Self) -> Box<dyn Subject>,
    node: PhantomData<fn() -> N>,
}

impl<N: OpaqueNode<Api: Judge>> Test<N> {
    /// The standard test: clusters for about five seconds, and no promises beyond those of the
    /// workload.
    pub fn new() -> Self {
        // An async node has the name of the type within.
        let mut paths = type_name::<N>().split(['<', '>']);
        let path = paths.find(|path| !path.starts_with("splitbrain_own::")).unwrap_or_default();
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

    /// Gives the node a name for verdicts, in place of the name of its type.
    pub fn named(mut self, name: impl Into<String>) -> Self {
        self.name = name.into();
        self
    }

    /// Declares that the node survives this, and adds the clusters that test it.
    pub fn tolerates(mut self, what: Tolerates) -> Self {
        self.settings.tolerate(what);
        self
    }

    /// Declares what the node assumes of the links between two nodes. By default, they lose,
    /// duplicate and reorder messages.
    pub fn links(mut self, links: Delivery) -> Self {
        self.assumptions.get_or_insert_default().links = links;
        self
    }

    /// Declares which node a client asks. By default, each client stays with one node.
    pub fn clients(mut self, clients: Asking) -> Self {
        self.assumptions.get_or_insert_default().clients = clients;
        self
    }

    /// Checks a rule over all nodes and their disks, after each handler and each crash. If `rule`
    /// panics, as `assert!` does, the run fails with `ALWAYS-VIOLATED` and the panic's message.
    pub fn always(mut self, name: &'static str, rule: fn(&[View<'_, N>])) -> Self {
        self.rules.push(Box::new((name, rule)));
        self
    }

    /// Checks that a rule over all nodes holds at some moment after all faults have ended and the
    /// clients are done. If `goal` keeps panicking, the run fails with `LIVE-GOAL-MISSED`.
    pub fn eventually(mut self, name: &'static str, goal: fn(&[View<'_, N>])) -> Self {
        self.goals.push(Box::new((name, goal)));
        self
    }

    /// Lets `cx.parameter(name, usual)` return a number from this range in some clusters: a
    /// threshold, a first number, or the size of a batch. All nodes of a cluster get the same.
    ///
    /// # Panics
    /// If the range is empty.
    #[track_caller]
    pub fn draws(mut self, name: &str, range: RangeInclusive<u64>) -> Self {
        assert!(!range.is_empty(), "the range {range:?} of {name:?} is empty");
        self.declared.parameters.push((name.into(), range));
        self
    }

    /// Declares a time after which the node does something, such as forgetting a peer. Some
    /// clusters get an outage or a silence of about this length. Timers that are set with
    /// `cx.set_timer` need no declaration.
    ///
    /// # Panics
    /// If it is longer than twelve hours.
    #[track_caller]
    pub fn period(mut self, period: Duration) -> Self {
        assert!(period <= Declared::PERIOD_MAX, "a period has at most twelve hours");
        self.declared.periods.push(period);
        self
    }

    /// Requires that the service returns to its level without faults, when the cluster has had its
    /// time to settle: `LIVE-DEGRADED`. In deployments, it also adds clusters with traits after
    /// those that are measured, until the budget is spent.
    pub fn recovers(mut self) -> Self {
        self.declared.recovers = true;
        self
    }

    /// Requires that only these fields, or shapes of an opaque node, grow with the number of past
    /// requests: `NODE-GROWS`. The disk may grow in any case.
    pub fn keeps(mut self, fields: &[&str]) -> Self {
        let names = fields.iter().map(|name| name.replace(' ', "_"));
        self.declared.keeps.get_or_insert_default().extend(names);
        self
    }

    /// Names the kinds of messages, so that a pass can say which were never sent. For an enum,
    /// [`encoded`](Self::encoded) finds the names by itself.
    pub fn messages(mut self, names: &[&str]) -> Self {
        self.declared.messages = names.iter().map(|name| (*name).into()).collect();
        self
    }

    /// Judges transactions by this consistency model, such as `read-committed`, in place of the
    /// workload's own.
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

    /// Declares that the node never reverses what a read has shown, though its workload allows
    /// that: a ledger whose payments are final.
    pub fn never_reverses(mut self) -> Self {
        self.settings.is_final = true;
        self
    }

    /// Changes the node's usual clusters, such as the time to settle or the kinds of faults. Larger
    /// and longer clusters may have more events, unless `events_max` is set, too.
    pub fn config(mut self, change: impl FnOnce(&mut Config)) -> Self {
        let mut config = self.settings.config.clone();
        change(&mut config);
        if config.events_max == self.settings.config.events_max {
            config = config.with_events_scaled_from(&self.settings.config);
        }
        self.settings.change(|usual| *usual = config);
        self
    }

    /// Encodes the messages with serde to count their bytes, and checks that a sample decodes to
    /// equal messages. Without this, the size of a message is estimated from its `Hash`.
    pub fn encoded(mut self) -> Self
    where
        N::Message: Data + Serialize + DeserializeOwned,
    {
        self.subject = |test| Box::new(test.hosted().encoded());
        self
    }

    /// Gives every cluster this number of nodes, as `--nodes` does.
    pub fn nodes(mut self, nodes: u16) -> Self {
        self.clusters.nodes = Some(nodes);
        self
    }

    /// Draws the number of nodes of each cluster from this range, in place of 1 to 7.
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

    /// Runs 200 clusters, and further ones until all have had this number of events, unless there
    /// are [`seeds`](Self::seeds). The default is 8 million, and a tenth of it in a debug build.
    pub fn budget(mut self, events: u64) -> Self {
        self.clusters.budget = Some(Budget::Events(events));
        self
    }

    /// Runs one cluster for each of these seeds, as `--seeds` does.
    pub fn seeds(mut self, seeds: Range<u64>) -> Self {
        self.clusters.seeds = Some(seeds);
        self
    }

    /// Also varies the network, the kinds of faults and all sizes, as `--swarm` does.
    pub fn swarm(mut self) -> Self {
        self.clusters.variety = Some(Variety::Swarm);
        self
    }

    /// Cuts off, crashes or pauses each new leader, as `--adversary` does.
    pub fn adversary(mut self) -> Self {
        self.clusters.variety = Some(Variety::Adversary);
        self
    }

    /// Tests the node in this deployment. With several, the seeds take turns among them. The test
    /// fails if a limit is missed.
    ///
    /// Under a load, there are 20 clusters, and they have no random faults and lose no messages,
    /// unless [`config`](Self::config) chooses kinds of faults.
    pub fn deployment(mut self, deployment: Deployment) -> Self {
        let config = &mut self.settings.config;
        if deployment.load.is_some() && config.faults == Config::standard().faults {
            *config = config.clone().calm();
        }
        self.settings.deployments.push(deployment);
        self
    }

    /// Tests the node under this load, in a [`deployment`](Self::deployment) that has nothing else.
    pub fn load(self, load: Load) -> Self {
        self.deployment(Deployment::default().under(load))
    }

    /// Adds to the result of [`run`](Self::run) what the clusters have reached, as `--coverage`
    /// does.
    pub fn coverage(mut self) -> Self {
        self.has_coverage = true;
        self
    }

    /// Lets the command `campaign --queue` of [`main`](Self::main) use this kind of queue:
    /// `splitbrain_queue::NATS`.
    pub fn queue(mut self, queue: Queue) -> Self {
        self.queue = Some(queue);
        self
    }

    /// Runs the test, for a `#[test]`. It reads no arguments and writes no files.
    ///
    /// # Panics
    /// If no cluster can have these settings.
    pub fn run(&self) -> Simulated {
        let subject = &*(self.subject)(self);
        let plan = self.plan(subject);
        let budget = self.all_clusters().budget();
        let simulated = Simulated::within(subject, &plan, budget);
        if self.has_coverage { simulated.with_coverage(subject, &plan) } else { simulated }
    }

    /// Runs the clusters in this process and in a second one, and compares the runs. The second
    /// process runs the same test, or the same `main`, up to this call.
    ///
    /// # Panics
    /// If no cluster can have these settings, or the second process does not reach this call.
    #[cfg(feature = "own")]
    pub fn repeat(&self) -> splitbrain_own::Repeated {
        let subject = &*(self.subject)(self);
        splitbrain_own::repeat(subject, &self.plan(subject))
            .unwrap_or_else(|why| panic!("the runs of {} cannot be repeated: {why}", self.name))
    }

    /// Checks that the node is no worse than when this baseline was written: it answers as often,
    /// as fast and as cheaply. If the file is missing, it is written, and the result is not valid.
    /// So to accept a change, delete the file, run the test, and commit the new file.
    ///
    /// # Panics
    /// If the file cannot be read or written, or is a baseline of other clusters.
    pub fn compare(&self, baseline: impl AsRef<Path>) -> Compared {
        self.contender().against_file(baseline.as_ref())
    }

    /// Checks that the node is no worse than the `old` one in the same clusters.
    ///
    /// # Panics
    /// If the two tests have different clusters.
    pub fn compare_with<O: OpaqueNode<Api = N::Api>>(&self, old: &Test<O>) -> Compared {
        self.contender().against_node(&old.contender())
    }

    /// Repeats one run from its recipe, which is the text of a `recipe.json`.
    ///
    /// # Panics
    /// If the text is no recipe, or is a recipe for another workload.
    pub fn replay(&self, recipe: &str) -> Simulated {
        Simulated::replay(recipe, &|_| (self.subject)(self))
    }

    /// The same as [`main`](Self::main) for any node, even an opaque one. It lacks the commands
    /// `explore` and `play`.
    pub fn main_opaque(self) -> ExitCode {
        let (subject, clusters) = ((self.subject)(&self), self.all_clusters());
        let program = Program { subject: Some(subject), clusters, ..Program::new(typed()) };
        splitbrain_runner::main(Ok(program), self.queue)
    }

    fn contender(&self) -> Contender {
        let subject = (self.subject)(self);
        Contender { plan: self.plan(&*subject), subject }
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
        let hosted = hosted.isolated(splitbrain_own::ISOLATION);
        let hosted = self.pulse.into_iter().fold(hosted, Hosted::with_pulse);
        self.assumptions.into_iter().fold(hosted, Hosted::assuming)
    }

    /// The clusters that the settings ask for, and the measured ones among them.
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
        self.all_clusters().plan(subject.usual())
    }
}

impl<N: Node<Api: Judge>> Test<N> {
    /// The main function of a program. It has the commands `sim`, `replay`, `explore`, `play`,
    /// `compare`, `campaign` and `merge`, with the options of the program `splitbrain`; `--help`
    /// lists them.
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

/// The node `N` as a program for the simulator, with the judge of its workload.
pub fn subject<N: Node<Api: Judge>>(name: &str) -> impl Subject + use<N> {
    plain::<N>(name)
}

pub(crate) fn plain<N: Node<Api: Judge>>(name: &str) -> Hosted<N> {
    Hosted::<N>::new(name, judging()).knowing_faults(N::Api::judge_faults)
}

/// The judge of a workload, and the writer of its history files.
pub fn judging<W: Judge>() -> Judging<W> {
    splitbrain_lab::judging()
}

/// How people type the commands of this program.
fn typed() -> Typed {
    Typed::alone(started_by(&std::env::current_exe().unwrap_or_default()))
}

/// The words with which the program in this file is started, as far as cargo's folders show them.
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

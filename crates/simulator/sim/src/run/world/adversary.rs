//! The adversary: causes faults at critical moments of a run.
//!
//! PROBLEM     Some errors need an exact order: a leader reaches one follower and is cut off,
//!             another leader is elected, and the first one returns. Faults at random times hardly
//!             ever produce this order.
//! IDEA        In half of the clusters, a minority of the nodes is always cut off. About once a
//!             second, when the usual timeouts have led to a new leader, another minority takes its
//!             place. In the other half, the adversary watches a run. When a node takes a role, a
//!             fault affects this node a moment later. The fault ends when another node takes the
//!             same role.
//! RULES       1. The watched run only determines the faults: [`provoked`] returns a recipe that
//!                contains them with fixed times. This recipe can be judged, replayed and shrunk
//!                like any other.
//!             2. The adversary uses only kinds of faults that the settings allow, and crashes only
//!                a minority of the nodes at a time.
//!             3. In most clusters, the fault of a leader ends only after the fault of its
//!                successor has begun. So the two leaders never communicate.
//!             4. In some clusters of a search with [`Variety::Mixed`], faults also follow the
//!                reports that nodes make with [`Context::note`] and [`Context::sometimes`], for
//!                example about a new view. They may affect another node, and may end within a
//!                round trip.
//!             5. In other clusters of such a search, the adversary watches only the elections: see
//!                adversary/elections.rs. There, a majority may restart at once.
//! CAVEATS     If no node changes its role ([`Context::role`]), the faults follow answers to
//!             clients.
//!
//! [`Context::note`]: splitbrain_core::Context::note
//! [`Context::role`]: splitbrain_core::Context::role
//! [`Context::sometimes`]: splitbrain_core::Context::sometimes
//! [`Variety::Mixed`]: crate::Variety::Mixed

mod elections;

use std::time::Duration;

use splitbrain_core::{
    ClockFault, Cut, CutMode, DiskLoss, Fault, FaultKind, Injection, Moment, NodeId, Rng,
    SharedSort, Target, Time, ms,
};

use super::event_heap::Due;
use super::faults::FaultState;
use super::{LEADS, World, random_crash};
use crate::recipe::stream;
use crate::run::recorder::NO_EVENT;
use crate::run::subject::Subject;
use crate::{Config, Detail, Recipe, RecipeError};

/// The maximum number of faults in a cluster. With elections, twice as many are allowed.
const FAULTS_MAX: usize = 24;
/// The possible durations of a fault, in nanoseconds. The fault may end earlier.
const DURATIONS: [u64; 4] = [500_000_000, 1_000_000_000, 2_000_000_000, 4_000_000_000];
/// The kinds of faults, the most useful one twice. All clusters mix them: a leader that is cut off
/// and a leader that crashes are often parts of the same error.
const KINDS: [FaultKind; 4] =
    [FaultKind::Partition, FaultKind::Partition, FaultKind::Crash, FaultKind::Pause];
/// The possible delays between an event and the fault that follows it, in quarters of the average
/// latency of a message.
const DELAYS: [u64; 4] = [2, 10, 20, 40];

/// The possible durations of a fault that follows a report, in nanoseconds. Some are shorter than a
/// round trip.
const BRIEF: [u64; 5] = [5_000_000, 20_000_000, 60_000_000, 500_000_000, 1_500_000_000];

/// The events to which an adversary reacts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attention {
    /// Roles, and answers if there are no roles.
    Roles,
    /// Also the reports of nodes: [`Event::Report`].
    Reports,
    /// Only new leaders.
    Elections,
}

/// Runs a recipe with an adversary, and returns the recipe with the faults of the adversary in
/// place of its own.
///
/// # Errors
/// When the program cannot run the recipe.
pub fn provoked(subject: &dyn Subject, recipe: &Recipe) -> Result<Recipe, RecipeError> {
    recipe.check()?;
    let mut recipe = recipe.clone();
    let mut rng = recipe.key().derive(stream::ADVERSARY).rng();
    recipe.faults.clear();
    let is_blind = rng.below(2) == 0 && recipe.config.faults.contains(&FaultKind::Partition);
    recipe.faults = match is_blind {
        true => changing_partition(&recipe.config, &mut rng),
        false => provoked_by(subject, &recipe, Attention::Roles, rng)?,
    };
    recipe.faults.shared_sort_by_key(|injection| injection.at);
    Ok(recipe)
}

/// The faults that an adversary with this attention adds to those of the recipe.
pub(crate) fn provoked_by(
    subject: &dyn Subject,
    recipe: &Recipe,
    attention: Attention,
    rng: Rng,
) -> Result<Vec<Injection>, RecipeError> {
    recipe.check()?;
    super::with_cluster(subject, recipe, |cluster| {
        let mut world = World::new(recipe, cluster, Detail::Verdict);
        world.adversary = Some(Box::new(Adversary::new(&recipe.config, attention, rng)));
        world.go_until_faults_end();
        let provoked = world.adversary.map_or_else(Vec::new, |adversary| adversary.provoked);
        provoked.into_iter().map(|provoked| provoked.injection).collect()
    })
}

/// Returns partitions that cut off one minority after another, from the start to the end. Each
/// lasts long enough for the usual timeouts to lead to a new leader.
pub(crate) fn changing_partition(config: &Config, rng: &mut Rng) -> Vec<Injection> {
    let mut faults = Vec::new();
    let (mut at, end) = (Time::ZERO, Time::ZERO + config.duration);
    let minority = usize::from(config.nodes.saturating_sub(1) / 2);
    while at < end && minority > 0 {
        let mut rest: Vec<NodeId> = NodeId::all(config.nodes).collect();
        rng.shuffle(&mut rest);
        let group = rest.split_off(rest.len() - minority);
        let ends = (at + ms(rng.between(700, 1_400))).min(end);
        let lasts = Duration::from_nanos(ends.as_nanos() - at.as_nanos());
        // The nodes of the minority cannot reach one another, either.
        let groups = group.into_iter().map(|node| vec![node]).chain([rest]).collect();
        let fault = Fault::Partition { cut: Cut::Groups(groups), mode: CutMode::Drop };
        faults.push(Injection { at, lasts, fault });
        at = ends;
    }
    faults
}

/// An event that a fault may follow.
#[derive(Clone, Copy)]
pub(super) enum Event {
    /// The node has taken this role.
    Role(&'static str),
    /// The node has answered a client.
    Answer,
    /// The node has reported something with `note` or `sometimes`.
    Report,
}

/// A fault of the adversary.
struct Provoked {
    injection: Injection,
    /// The affected node and, if the fault followed because this node had taken a role, this role.
    node: NodeId,
    role: Option<&'static str>,
    has_ended: bool,
}

pub(super) struct Adversary {
    attention: Attention,
    rng: Rng,
    nodes: u16,
    /// The average latency of a message, in nanoseconds.
    latency: u64,
    /// The kinds of faults that the settings allow.
    kinds: Vec<FaultKind>,
    /// Whether the clock of each affected node also runs slow, so that its timeouts and leases
    /// expire too late.
    slows_clocks: bool,
    /// The roles that nodes have reported, in the order of their first reports. All nodes begin
    /// with the first one. The last one is usually the role of a single node, such as a leader:
    /// only this role counts.
    roles: Vec<&'static str>,
    /// Whether the fault of a node ends only after the fault of its successor has begun, so that
    /// the two nodes never communicate.
    replaces: bool,
    /// One in this number of answers is followed by a fault.
    answers: u64,
    provoked: Vec<Provoked>,
}

impl Adversary {
    fn new(config: &Config, attention: Attention, mut rng: Rng) -> Self {
        let is_allowed = |kind: &FaultKind| config.faults.contains(kind);
        let kinds = KINDS.into_iter().filter(is_allowed).collect();
        let slows_clocks = is_allowed(&FaultKind::Clock) && rng.below(8) == 0;
        let latency = config.links.latency;
        Self {
            attention,
            nodes: config.nodes,
            latency: latency.floor().midpoint(latency.bound()).max(1_000),
            kinds,
            slows_clocks,
            roles: Vec::new(),
            replaces: rng.below(4) > 0,
            answers: *rng.pick(&[3, 10, 30]),
            provoked: Vec::new(),
            rng,
        }
    }

    /// Whether a fault follows this event.
    fn reacts_to(&mut self, event: Event) -> bool {
        if self.attention == Attention::Elections {
            let is_leader = matches!(event, Event::Role(role) if LEADS.contains(&role));
            return is_leader && self.provoked.len() < 2 * FAULTS_MAX;
        }
        if self.kinds.is_empty() || self.nodes < 2 || self.provoked.len() >= FAULTS_MAX {
            return false;
        }
        match event {
            Event::Role(role) => {
                if !self.roles.contains(&role) {
                    self.roles.push(role);
                }
                let counts = self.roles.last() == Some(&role)
                    || self.attention == Attention::Reports && LEADS.contains(&role);
                self.roles.len() > 1 && counts
            }
            Event::Report => self.attention == Attention::Reports && self.rng.below(3) == 0,
            Event::Answer => self.roles.len() < 2 && self.rng.below(self.answers) == 0,
        }
    }

    fn delay(&mut self) -> u64 {
        self.latency / 4 * *self.rng.pick(&DELAYS)
    }

    fn duration(&mut self) -> u64 {
        match self.attention {
            Attention::Reports if self.rng.below(2) == 0 => *self.rng.pick(&BRIEF),
            _ => *self.rng.pick(&DURATIONS),
        }
    }

    /// The node that a fault affects after an event on `node`: in most cases, this node itself.
    fn affected(&mut self, node: NodeId) -> NodeId {
        match self.attention {
            Attention::Reports if self.rng.below(4) == 0 => {
                NodeId(u16::try_from(self.rng.below(u64::from(self.nodes))).unwrap_or(0))
            }
            _ => node,
        }
    }

    /// Draws the faults of this node. There are none if too many nodes would be down.
    fn faults(&mut self, node: NodeId) -> Vec<Fault> {
        let mut faults: Vec<Fault> = self.fault(node).into_iter().collect();
        if self.slows_clocks && !faults.is_empty() {
            let slower = -i32::try_from(self.rng.between(50_000, 450_000)).unwrap_or(0);
            let fault = ClockFault::Drift(slower);
            faults.push(Fault::Clock { target: Target::Node(node), fault });
        }
        faults
    }

    fn fault(&mut self, node: NodeId) -> Option<Fault> {
        let target = Target::Node(node);
        let kind = self.rng.below(self.kinds.len() as u64);
        match self.kinds[usize::try_from(kind).unwrap_or(0)] {
            FaultKind::Crash => {
                let is_crash = |fault: &&Provoked| fault.injection.fault.kind() == FaultKind::Crash;
                let crashes = self.provoked.iter().filter(|fault| !fault.has_ended);
                let down = crashes.filter(is_crash).count() + 1;
                (2 * down < usize::from(self.nodes)).then(|| self.crash(target))
            }
            FaultKind::Pause => Some(Fault::Pause { target }),
            _ => {
                let mode = if self.rng.below(4) == 0 { CutMode::Hold } else { CutMode::Drop };
                Some(Fault::Partition { cut: self.cut(node), mode })
            }
        }
    }

    /// Draws a crash. Most nodes crash immediately, because the moment is already well chosen.
    fn crash(&mut self, target: Target) -> Fault {
        if self.rng.below(4) == 0 {
            return random_crash(target, &mut self.rng);
        }
        let disk = if self.rng.below(2) == 0 { DiskLoss::LoseAll } else { DiskLoss::KeepAll };
        Fault::Crash { target, moment: Moment::Now, disk }
    }

    /// Draws a partition: the node is cut off, alone or together with some others. These nodes are
    /// a minority. In one of eight partitions, messages still pass in one direction.
    fn cut(&mut self, node: NodeId) -> Cut {
        let mut group: Vec<NodeId> = NodeId::all(self.nodes).filter(|it| *it != node).collect();
        self.rng.shuffle(&mut group);
        let others = self.rng.below(u64::from((self.nodes - 1) / 2).max(1));
        let mut rest = group.split_off(usize::try_from(others).unwrap_or(0).min(group.len()));
        group.push(node);
        group.shared_sort();
        rest.shared_sort();
        match self.rng.below(16) {
            0 => Cut::OneWay { from: group, to: rest },
            1 => Cut::OneWay { from: rest, to: group },
            _ => Cut::Groups(vec![group, rest]),
        }
    }
}

impl World<'_> {
    /// Shows an event to the adversary, if there is one.
    #[inline]
    pub(super) fn watch(&mut self, node: NodeId, event: Event) {
        if let Some(adversary) = self.adversary.take() {
            self.adversary = Some(self.provoke(adversary, node, event));
        }
    }

    #[cold]
    fn provoke(
        &mut self,
        mut adversary: Box<Adversary>,
        node: NodeId,
        event: Event,
    ) -> Box<Adversary> {
        if !adversary.reacts_to(event) {
            return adversary;
        }
        if adversary.attention == Attention::Elections {
            self.depose(&mut adversary, node);
            return adversary;
        }
        let role = if let Event::Role(role) = event { Some(role) } else { None };
        let begins = self.now + adversary.delay();
        let after = if adversary.replaces { begins } else { self.now };
        self.end_faults_of_predecessors(&mut adversary, node, role, after);
        let lasts = adversary.duration();
        let affected = adversary.affected(node);
        let (node, role) = (affected, role.filter(|_| affected == node));
        let ends = (begins + lasts).min(self.duration);
        if begins >= ends {
            return adversary;
        }
        for fault in adversary.faults(node) {
            let lasts = Duration::from_nanos(ends - begins);
            let injection = Injection { at: Time::from_nanos(begins), lasts, fault };
            self.add_fault(&mut adversary, injection, node, role);
        }
        adversary
    }

    /// Schedules a fault of the adversary. `node` and `role`: see [`Provoked`].
    fn add_fault(
        &mut self,
        adversary: &mut Adversary,
        injection: Injection,
        node: NodeId,
        role: Option<&'static str>,
    ) {
        let fault = u32::try_from(self.faults.len()).unwrap_or(u32::MAX);
        self.faults.push(FaultState::PENDING);
        self.events.push(injection.at.as_nanos(), NO_EVENT, Due::FaultBegin { fault });
        self.events.push(injection.ends().as_nanos(), NO_EVENT, Due::FaultEnd { fault });
        adversary.provoked.push(Provoked { injection, node, role, has_ended: false });
    }

    /// Ends most faults of the nodes that had this role before `node`, soon after the time `after`.
    /// The other faults last as long as planned.
    fn end_faults_of_predecessors(
        &mut self,
        adversary: &mut Adversary,
        node: NodeId,
        role: Option<&'static str>,
        after: u64,
    ) {
        let first = self.recipe.faults.len();
        for at in 0..adversary.provoked.len() {
            let (ends, goes_on) = (after + adversary.delay(), adversary.rng.below(5) == 0);
            let fault = &mut adversary.provoked[at];
            let is_predecessor = role.is_some() && fault.role == role && fault.node != node;
            let injection = &mut fault.injection;
            let is_earlier = injection.at.as_nanos() < ends && ends < injection.ends().as_nanos();
            if is_predecessor && !fault.has_ended && !goes_on && is_earlier {
                injection.lasts = Duration::from_nanos(ends - injection.at.as_nanos());
                let fault = u32::try_from(first + at).unwrap_or(u32::MAX);
                self.events.push(ends, NO_EVENT, Due::FaultEnd { fault });
            }
        }
    }

    /// Handles the end of a fault. If the affected node still has its role, and no other node has
    /// taken this role in the meantime, another fault follows.
    pub(super) fn watch_end(&mut self, fault: u32) {
        let at = (fault as usize).checked_sub(self.recipe.faults.len());
        let Some((at, adversary)) = at.zip(self.adversary.as_ref()) else { return };
        let Provoked { node, role, .. } = adversary.provoked[at];
        let newest = adversary.provoked.iter().rev().find(|fault| fault.role == role);
        if let Some(role) = role
            && newest.is_some_and(|fault| fault.node == node)
            && self.hosts[node.index()].role == Some(role)
        {
            self.watch(node, Event::Role(role));
        }
    }

    /// Whether a fault ends now. A fault of the adversary may have ended earlier than planned.
    pub(super) fn may_end(&mut self, fault: u32) -> bool {
        let at = (fault as usize).checked_sub(self.recipe.faults.len());
        match (at, &mut self.adversary) {
            (Some(at), Some(adversary)) => {
                !std::mem::replace(&mut adversary.provoked[at].has_ended, true)
            }
            _ => true,
        }
    }

    /// The fault with this number. The faults of the adversary follow those of the recipe.
    pub(super) fn fault(&self, number: u32) -> Fault {
        let (planned, at) = (&self.recipe.faults, number as usize);
        let provoked = || {
            let adversary = self.adversary.as_ref().expect("only an adversary adds faults");
            &adversary.provoked[at - planned.len()].injection
        };
        planned.get(at).unwrap_or_else(provoked).fault.clone()
    }
}

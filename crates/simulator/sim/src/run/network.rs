//! The network: decides for each message between two nodes whether and when it arrives.
//!
//! PROBLEM     The network may lose, duplicate, delay or reorder a message, or a partition may stop
//!             it. When a failure is shrunk, removing one message must not change what happens to
//!             the others.
//! IDEA        Each directed link has its own random stream and its own counter.
//! RULES       A partition affects a message only when the message is sent: a message that is
//!             already on its way arrives. Messages of a node to itself are never lost and take no
//!             time.
//! CAVEATS     There is no congestion between links: bandwidth belongs to a link, not to a machine.

use std::collections::BTreeMap;

use splitbrain_core::{
    Cut, CutMode, DropReason, Fault, Key, LinkFault, NodeId, Ratio, SharedSort, Target,
};

use crate::{Delivery, Latency, Links, Sent, Timed};

/// The network's decision about a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transit {
    /// The message arrives. A copy of it may arrive, too.
    Arrives {
        /// The time of the arrival, in nanoseconds of true time.
        at: u64,
        /// The time at which the copy arrives, if there is one.
        copy_at: Option<u64>,
    },
    /// The message is lost.
    Lost(DropReason),
    /// The message waits until the partition has ended. The caller must then send it again.
    Held,
}

#[derive(Clone, Copy)]
struct Link {
    key: Key,
    sent: u32,
    /// The number of partitions that drop messages on this link, and of those that hold them.
    dropping: u16,
    holding: u16,
    last_arrival: u64,
}

/// The current quality of a link, with all active faults.
#[derive(Clone, Copy)]
struct Quality {
    loss: Ratio,
    duplicate: Ratio,
    delay: u32,
}

/// All links of a cluster.
pub struct Network {
    nodes: u16,
    settings: Links,
    links: Vec<Link>,
    /// The quality of each link. Empty unless a fault makes some link worse.
    quality: Vec<Quality>,
    /// For each link, the time at which it is free again, and the time until which it loses
    /// everything. Empty unless the settings have a bandwidth or bursts.
    busy: Vec<(u64, u64)>,
    active: BTreeMap<u32, Active>,
    /// The messages that arrive for certain and take a given time, sorted.
    timed: Vec<Timed>,
    /// Whether only the latency matters at the moment: no losses, duplicates, bandwidth or order.
    undisturbed: bool,
    /// Whether no message is duplicated, whatever the settings and the faults say.
    at_most_once: bool,
    /// Whether the sender repeats a message until it gets through, as TCP does.
    repeats: bool,
    /// The messages that were lost and those that were duplicated so far.
    lost: Vec<Sent>,
    doubled: Vec<Sent>,
    /// The number of messages that partitions have dropped or held.
    stopped: u64,
}

enum Active {
    Cut(CutMode, Vec<(NodeId, NodeId)>),
    Worse(Vec<NodeId>, Vec<NodeId>, LinkFault),
}

/// The random values that a link draws for each message, by their position in its stream.
const LATENCY: u64 = 0;
const LOSS: u64 = 1;
const DUPLICATE: u64 = 2;
const COPY: u64 = 3;
const BURST: u64 = 4;
const BURST_LENGTH: u64 = 5;
const DRAWS: u64 = 8;

/// The maximum latency that a link fault can cause (two seconds). On a link that keeps the order,
/// all later messages wait for the slowest one. They must arrive well before the last phase begins.
const DELAYED_MAX: u64 = 2_000_000_000;

/// The time after which TCP repeats a lost segment: the least that Linux waits.
const REPEAT_AFTER: u64 = 200_000_000;

impl Network {
    /// Creates the network of `nodes` nodes. All random values come from `key`.
    pub fn new(nodes: u16, mut settings: Links, key: Key) -> Self {
        // A recipe that was written by hand may list the messages in any order.
        settings.lost.shared_sort();
        settings.doubled.shared_sort();
        let count = usize::from(nodes) * usize::from(nodes);
        let link = |at: usize| Link {
            key: key.derive(at as u64),
            sent: 0,
            dropping: 0,
            holding: 0,
            last_arrival: 0,
        };
        let busy = settings.bandwidth.is_some() || settings.burst.is_some();
        let mut network = Self {
            nodes,
            links: (0..count).map(link).collect(),
            quality: Vec::new(),
            busy: if busy { vec![(0, 0); count] } else { Vec::new() },
            active: BTreeMap::new(),
            timed: Vec::new(),
            undisturbed: false,
            at_most_once: false,
            repeats: false,
            lost: Vec::new(),
            doubled: Vec::new(),
            stopped: 0,
            settings,
        };
        network.reassess();
        network
    }

    /// Returns the same network, in which these messages arrive for certain, and take no time. On
    /// links that keep the order of messages, they still wait for earlier ones.
    #[must_use]
    pub fn with_at_once(self, messages: &[Sent]) -> Self {
        let timed = |message: &Sent| Timed { message: *message, takes_ns: 0 };
        self.with_timed(&messages.iter().map(timed).collect::<Vec<_>>())
    }

    /// Returns the same network, in which these messages, too, arrive for certain and take the
    /// given time.
    #[must_use]
    pub fn with_timed(mut self, messages: &[Timed]) -> Self {
        self.timed.extend_from_slice(messages);
        self.timed.shared_sort();
        self.reassess();
        self
    }

    /// Returns the same network with links that guarantee this.
    pub(crate) fn with_delivery(mut self, delivery: Delivery) -> Self {
        if delivery != Delivery::Unordered {
            (self.settings.fifo, self.at_most_once) = (true, true);
            self.repeats = delivery == Delivery::Tcp;
            self.reassess();
        }
        self
    }

    pub(crate) const fn stopped(&self) -> u64 {
        self.stopped
    }

    /// The time at which the last message on an ordered link arrives.
    pub(crate) fn last_arrival(&self, from: NodeId, to: NodeId) -> u64 {
        self.links[self.index(from, to)].last_arrival
    }

    /// The next message on the link between these nodes, if no partition stops it. The nodes must
    /// exist, and must differ.
    pub(crate) fn next(&self, from: NodeId, to: NodeId) -> Sent {
        Sent { from, to, after: self.links[self.index(from, to)].sent }
    }

    /// Decides what happens to a message of `bytes` bytes that `from` sends to `to` at `now`.
    #[inline]
    pub fn send(&mut self, now: u64, from: NodeId, to: NodeId, bytes: u64) -> Transit {
        if to.0 >= self.nodes {
            return Transit::Lost(DropReason::NoSuchNode);
        }
        if from == to {
            return Transit::Arrives { at: now, copy_at: None };
        }
        let at = self.index(from, to);
        let link = &mut self.links[at];
        if link.dropping > 0 || link.holding > 0 {
            self.stopped += 1;
            return if link.dropping > 0 && !self.repeats {
                Transit::Lost(DropReason::Partition)
            } else {
                Transit::Held
            };
        }
        let (key, after) = (link.key, link.sent);
        let first = u64::from(after) * DRAWS;
        link.sent += 1;
        if self.undisturbed {
            let arrives = now.saturating_add(self.settings.latency.draw(key, first + LATENCY));
            return Transit::Arrives { at: arrives, copy_at: None };
        }
        let sent = Sent { from, to, after };
        let transit = self.send_disturbed(now, sent, bytes, key);
        match transit {
            Transit::Lost(_) if self.repeats => {
                self.lost.push(sent);
                let takes = REPEAT_AFTER + self.settings.latency.draw(key, first + LATENCY);
                let last = &mut self.links[at].last_arrival;
                *last = now.saturating_add(takes).max(*last);
                return Transit::Arrives { at: *last, copy_at: None };
            }
            Transit::Lost(_) => self.lost.push(sent),
            Transit::Arrives { copy_at: Some(_), .. } => self.doubled.push(sent),
            Transit::Arrives { .. } | Transit::Held => {}
        }
        transit
    }

    /// Returns the messages that were lost, without those that a partition stopped, and the
    /// messages that were duplicated.
    pub fn lost_and_duplicated(self) -> (Vec<Sent>, Vec<Sent>) {
        (self.lost, self.doubled)
    }

    /// Another name for [`lost_and_duplicated`](Self::lost_and_duplicated).
    pub fn struck(self) -> (Vec<Sent>, Vec<Sent>) {
        self.lost_and_duplicated()
    }

    /// Does the work of [`send`](Self::send) when more than the latency matters.
    fn send_disturbed(&mut self, now: u64, sent: Sent, bytes: u64, key: Key) -> Transit {
        let Sent { from, to, after } = sent;
        let (at, first) = (self.index(from, to), u64::from(after) * DRAWS);
        let is_named = |named: &[Sent]| !named.is_empty() && named.binary_search(&sent).is_ok();
        let timed = self.timed.binary_search_by_key(&sent, |timed| timed.message);
        if let Ok(timed) = timed {
            let link = &mut self.links[at];
            let wanted = now.saturating_add(self.timed[timed].takes_ns);
            let arrives = if self.settings.fifo { wanted.max(link.last_arrival) } else { wanted };
            link.last_arrival = link.last_arrival.max(arrives);
            return Transit::Arrives { at: arrives, copy_at: None };
        }
        let Quality { loss, duplicate, delay } = match self.quality.get(at) {
            Some(quality) => *quality,
            None => {
                Quality { loss: self.settings.loss, duplicate: self.settings.duplicate, delay: 1 }
            }
        };
        if !loss.is_never() && loss.hit(key.at(first + LOSS)) || is_named(&self.settings.lost) {
            return Transit::Lost(DropReason::Loss);
        }
        let mut departs = now;
        if !self.busy.is_empty() {
            match self.occupy(at, now, bytes, key, first) {
                Some(free) => departs = free,
                None => return Transit::Lost(DropReason::Loss),
            }
        }
        let base = self.settings.base.as_ref().map_or(0, |base| base[from.index()][to.index()]);
        let travel = |draw: u64| {
            let usual = base + self.settings.latency.draw(key, first + draw);
            usual.saturating_mul(u64::from(delay)).min(usual.max(DELAYED_MAX))
        };
        let mut arrives = departs.saturating_add(travel(LATENCY));
        let link = &mut self.links[at];
        if self.settings.fifo {
            arrives = arrives.max(link.last_arrival);
            link.last_arrival = arrives;
        }
        let copied = !duplicate.is_never() && duplicate.hit(key.at(first + DUPLICATE))
            || is_named(&self.settings.doubled);
        let copy_at = (copied && !self.at_most_once).then(|| {
            let copy = departs.saturating_add(travel(COPY)).max(arrives);
            if self.settings.fifo {
                self.links[at].last_arrival = copy;
            }
            copy
        });
        Transit::Arrives { at: arrives, copy_at }
    }

    /// Applies bandwidth and bursts. Returns the time at which the message leaves the link, or
    /// `None` if a burst loses the message.
    fn occupy(&mut self, at: usize, now: u64, bytes: u64, key: Key, first: u64) -> Option<u64> {
        let (free, lost_until) = &mut self.busy[at];
        if let Some(burst) = self.settings.burst {
            if now < *lost_until {
                return None;
            }
            if burst.begins.hit(key.at(first + BURST)) {
                *lost_until = now + burst.length.draw(key, first + BURST_LENGTH);
                return None;
            }
        }
        if let Some(bandwidth) = self.settings.bandwidth {
            let takes = bytes.saturating_mul(1_000_000_000) / bandwidth.max(1);
            *free = now.max(*free).saturating_add(takes);
            return Some(*free);
        }
        Some(now)
    }

    /// Whether a partition currently stops messages from `from` to `to`.
    pub fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        let link = &self.links[self.index(from, to)];
        link.dropping + link.holding > 0
    }

    /// Begins a fault with the number `id`. `resolve` finds the node for a target. Faults that do
    /// not affect the network are ignored.
    pub fn begin(&mut self, id: u32, fault: &Fault, resolve: impl Fn(&Target) -> Option<NodeId>) {
        let active = match fault {
            Fault::Partition { cut, mode } => {
                let links = cut_links(cut, self.nodes, resolve);
                self.count(&links, *mode, 1);
                Active::Cut(*mode, links)
            }
            Fault::Link { from, to, fault } => Active::Worse(from.clone(), to.clone(), *fault),
            _ => return,
        };
        self.active.insert(id, active);
        self.reassess();
    }

    /// Ends the fault `id`. The caller must send the held messages again.
    pub fn end(&mut self, id: u32) {
        if let Some(Active::Cut(mode, links)) = self.active.remove(&id) {
            self.count(&links, mode, u16::MAX);
        }
        self.reassess();
    }

    /// Makes the network calm from now on: no losses, no duplicates, and only a short latency
    /// besides the fixed part of each link. Returns the maximum latency.
    pub fn calm(&mut self) -> u64 {
        const QUICK: u64 = 5_000_000;
        let Links { latency, loss, burst, duplicate, lost, doubled, .. } = &mut self.settings;
        (*loss, *burst, *duplicate) = (Ratio::NEVER, None, Ratio::NEVER);
        lost.clear();
        doubled.clear();
        self.timed.clear();
        let takes = latency.floor().midpoint(latency.bound()).min(QUICK);
        *latency = Latency::Constant(takes);
        if self.settings.bandwidth.is_none() {
            self.busy.clear();
        }
        self.reassess();
        let farthest = self.settings.base.iter().flatten().flatten().max().copied();
        takes.saturating_add(farthest.unwrap_or(0))
    }

    /// Sets the share of the messages that are duplicated.
    pub fn duplicate(&mut self, share: Ratio) {
        self.settings.duplicate = share;
        self.reassess();
    }

    /// Adds `change` to the number of partitions that block these links. It is computed modulo
    /// 2^16, so `u16::MAX` subtracts one.
    fn count(&mut self, links: &[(NodeId, NodeId)], mode: CutMode, change: u16) {
        for (from, to) in links {
            let at = self.index(*from, *to);
            let link = &mut self.links[at];
            let counter = match mode {
                CutMode::Drop => &mut link.dropping,
                CutMode::Hold => &mut link.holding,
            };
            *counter = counter.wrapping_add(change);
        }
    }

    /// Computes the quality of every link from the active faults. The worst fault of each kind
    /// counts.
    fn reassess(&mut self) {
        let worse = self.active.values().any(|active| matches!(active, Active::Worse(..)));
        let Links { base, loss, duplicate, fifo, lost, doubled, .. } = &self.settings;
        let is_named = !(lost.is_empty() && doubled.is_empty() && self.timed.is_empty());
        let reliable = loss.is_never() && duplicate.is_never() && !is_named;
        self.undisturbed = reliable && !worse && !fifo && base.is_none() && self.busy.is_empty();
        if !worse {
            self.quality.clear();
            return;
        }
        let settings =
            Quality { loss: self.settings.loss, duplicate: self.settings.duplicate, delay: 1 };
        self.quality = vec![settings; self.links.len()];
        for active in self.active.values() {
            let Active::Worse(from, to, fault) = active else { continue };
            for (at, quality) in self.quality.iter_mut().enumerate() {
                let (sender, receiver) =
                    (at / usize::from(self.nodes), at % usize::from(self.nodes));
                let among = |nodes: &[NodeId], index: usize| {
                    nodes.is_empty() || nodes.iter().any(|node| node.index() == index)
                };
                if among(from, sender) && among(to, receiver) {
                    match *fault {
                        LinkFault::Loss(ratio) => quality.loss = larger(quality.loss, ratio),
                        LinkFault::Duplicate(ratio) => {
                            quality.duplicate = larger(quality.duplicate, ratio);
                        }
                        LinkFault::Delay(factor) => quality.delay = quality.delay.max(factor),
                    }
                }
            }
        }
    }

    fn index(&self, from: NodeId, to: NodeId) -> usize {
        from.index() * usize::from(self.nodes) + to.index()
    }
}

fn larger(one: Ratio, other: Ratio) -> Ratio {
    let product = |a: u32, b: u32| u64::from(a) * u64::from(b);
    if product(one.0, other.1) >= product(other.0, one.1) { one } else { other }
}

/// Returns the directed links that a cut interrupts in a cluster of `nodes` nodes.
pub fn cut_links(
    cut: &Cut,
    nodes: u16,
    resolve: impl Fn(&Target) -> Option<NodeId>,
) -> Vec<(NodeId, NodeId)> {
    let severed: Box<dyn Fn(NodeId, NodeId) -> bool> = match cut {
        Cut::Isolate(target) => {
            let alone = resolve(target);
            Box::new(move |from, to| alone.is_some_and(|alone| from == alone || to == alone))
        }
        Cut::Groups(groups) => {
            let group = |node| groups.iter().position(|group| group.contains(&node));
            Box::new(move |from, to| group(from).is_none() || group(from) != group(to))
        }
        Cut::OneWay { from: deaf, to: mute } => {
            Box::new(|from, to| deaf.contains(&from) && mute.contains(&to))
        }
        Cut::Bridge { left, right, .. } => Box::new(|from, to| {
            left.contains(&from) && right.contains(&to)
                || right.contains(&from) && left.contains(&to)
        }),
        Cut::MajoritiesRing { order } => {
            let place = |node| order.iter().position(|other| *other == node);
            let radius = (order.len() / 2).div_ceil(2);
            Box::new(move |from, to| match (place(from), place(to)) {
                (Some(from), Some(to)) => {
                    let apart = from.abs_diff(to);
                    apart.min(order.len() - apart) > radius
                }
                _ => true,
            })
        }
    };
    NodeId::all(nodes)
        .flat_map(|from| NodeId::all(nodes).map(move |to| (from, to)))
        .filter(|(from, to)| from != to && severed(*from, *to))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Burst;

    fn network(change: impl FnOnce(&mut Links)) -> Network {
        let mut links = Links::perfect(Latency::Uniform { low: 1_000, high: 9_000 });
        change(&mut links);
        Network::new(3, links, Key::new(1))
    }

    fn fates(network: &mut Network, from: u16, to: u16) -> Vec<Transit> {
        (0..2_000).map(|now| network.send(now, NodeId(from), NodeId(to), 100)).collect()
    }

    #[test]
    fn a_perfect_link_delivers_each_message_once_and_may_reorder() {
        let arrivals: Vec<u64> = fates(&mut network(|_| {}), 0, 1)
            .into_iter()
            .map(|fate| match fate {
                Transit::Arrives { at, copy_at: None } => at,
                other => panic!("{other:?}"),
            })
            .collect();
        assert!(!arrivals.is_sorted());
    }

    #[test]
    fn a_fifo_link_keeps_the_order() {
        let fates = fates(&mut network(|links| links.fifo = true), 0, 1);
        let at = |fate: &Transit| match fate {
            Transit::Arrives { at, .. } => *at,
            other => panic!("{other:?}"),
        };
        assert!(fates.iter().map(at).is_sorted());
    }

    #[test]
    fn loss_and_duplication_have_their_ratios() {
        let mut lossy = network(|links| links.loss = Ratio(1, 10));
        let lost = fates(&mut lossy, 0, 1).iter().filter(|fate| **fate == LOST).count();
        assert!((150..250).contains(&lost), "{lost} of 2,000");
        let mut doubling = network(|links| links.duplicate = Ratio(1, 10));
        let twice = |fate: &&Transit| matches!(fate, Transit::Arrives { copy_at: Some(_), .. });
        let doubled = fates(&mut doubling, 0, 1).iter().filter(twice).count();
        assert!((150..250).contains(&doubled), "{doubled} of 2,000");
    }
    const LOST: Transit = Transit::Lost(DropReason::Loss);

    #[test]
    fn bursts_lose_neighbours_together() {
        let begins = Ratio(1, 100);
        let mut bursty = network(|links| {
            links.burst = Some(Burst { begins, length: Latency::Constant(50) });
        });
        let fates = fates(&mut bursty, 0, 1);
        let lost = fates.iter().filter(|fate| **fate == LOST).count();
        let pairs = fates.windows(2).filter(|pair| pair == &[LOST, LOST]).count();
        assert!(lost > 200 && pairs * 10 > lost * 9, "{lost} lost, {pairs} after another");
    }

    #[test]
    fn bandwidth_makes_messages_wait_for_one_another() {
        let mut narrow = network(|links| links.bandwidth = Some(1_000_000_000));
        let Some(Transit::Arrives { at, .. }) = fates(&mut narrow, 0, 1).last().copied() else {
            panic!("lost");
        };
        assert!(at >= 200_000, "2,000 messages of 100 ns each, yet the last is there at {at}");
    }

    #[test]
    fn the_draws_of_a_link_do_not_depend_on_other_links() {
        let mut one = network(|_| {});
        let mut other = network(|_| {});
        fates(&mut other, 0, 2);
        assert_eq!(fates(&mut one, 0, 1), fates(&mut other, 0, 1));
    }

    #[test]
    fn each_cut_interrupts_its_own_links() {
        let n = NodeId;
        let links = |cut: Cut, nodes| {
            cut_links(&cut, nodes, |target| match target {
                Target::Node(id) => Some(*id),
                Target::Role(_) => None,
            })
        };
        assert_eq!(links(Cut::Isolate(Target::Node(n(1))), 3).len(), 4);
        assert_eq!(links(Cut::Isolate(Target::Role("leader".into())), 3), []);
        assert_eq!(links(Cut::Groups(vec![vec![n(0), n(1)], vec![n(2), n(3), n(4)]]), 5).len(), 12);
        assert_eq!(links(Cut::Groups(vec![vec![n(0), n(1)]]), 3).len(), 4);
        assert_eq!(links(Cut::OneWay { from: vec![n(0)], to: vec![n(1)] }, 3), [(n(0), n(1))]);
        let bridge = Cut::Bridge { left: vec![n(0), n(1)], bridge: n(2), right: vec![n(3), n(4)] };
        assert_eq!(links(bridge, 5).len(), 8);
        for count in 2..10 {
            let ring = Cut::MajoritiesRing { order: NodeId::all(count).collect() };
            let severed = links(ring, count).len();
            let seen = usize::from(count) - severed / usize::from(count);
            assert!(seen > usize::from(count) / 2, "{count} nodes: each sees {seen}");
            assert!(count < 5 || severed > 0, "{count} nodes: nothing is cut");
        }
    }

    #[test]
    fn overlapping_partitions_heal_one_by_one() {
        let mut network = network(|_| {});
        let cut = Fault::Partition {
            cut: Cut::OneWay { from: vec![NodeId(0)], to: vec![NodeId(1)] },
            mode: CutMode::Drop,
        };
        network.begin(1, &cut, |_| None);
        network.begin(2, &cut, |_| None);
        network.end(1);
        assert_eq!(fates(&mut network, 0, 1)[0], Transit::Lost(DropReason::Partition));
        assert!(matches!(fates(&mut network, 1, 0)[0], Transit::Arrives { .. }));
        network.end(2);
        assert!(!network.is_cut(NodeId(0), NodeId(1)));
    }

    #[test]
    fn a_link_recovers_when_its_fault_ends() {
        let mut network = network(|_| {});
        let fault =
            Fault::Link { from: vec![NodeId(0)], to: vec![], fault: LinkFault::Loss(Ratio(1, 1)) };
        network.begin(7, &fault, |_| None);
        assert_eq!(fates(&mut network, 0, 1)[0], LOST);
        assert!(matches!(fates(&mut network, 1, 0)[0], Transit::Arrives { .. }));
        network.end(7);
        assert!(matches!(fates(&mut network, 0, 1)[0], Transit::Arrives { .. }));
    }
    #[test]
    fn a_worse_link_never_delays_for_longer_than_the_cluster_has_to_settle() {
        let mut network = network(|_| {});
        let fault = Fault::Link { from: vec![], to: vec![], fault: LinkFault::Delay(u32::MAX) };
        network.begin(7, &fault, |_| None);
        assert_eq!(
            fates(&mut network, 0, 1)[0],
            Transit::Arrives { at: DELAYED_MAX, copy_at: None }
        );
    }
}

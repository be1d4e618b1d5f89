//! The TCP connections between hosts: load balancing, latency, partitions and resets.
//!
//! 1. A connection's packets stay in order. A partition delays them but drops none.
//! 2. Client requests arrive on the ticks of a shared clock, so that they overlap.
//! 3. A packet's latency depends only on the seed, its link and its number on that link, so a
//!    shrunk run keeps the same latencies for as long as possible.
//! 4. The kernel of a paused program still answers keepalive probes.

#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, VecDeque};

use litemap::LiteMap;
use splitbrain_stack_model::config::{Regions, Role, System, Target};
use splitbrain_stack_model::ids::{CallId, ConnectionId, FaultId, HostId, Side};
use splitbrain_stack_model::time::MS;

use super::hosts::{Hosts, key};
use crate::backend::Packet;

pub(crate) const TICK: u64 = 50 * MS;
const MIN_LATENCY: u64 = MS / 5;
const JITTER: u64 = MS / 2;
/// How widely the requests of one tick are spread. The seed picks one of these.
const BURSTS: [u64; 4] = [2 * MS, MS / 2, 8 * MS, 2 * MS];

/// One direction between two hosts: the sender and the receiver.
pub(crate) type Link = [HostId; 2];
/// One side of one connection.
pub(crate) type Endpoint = (ConnectionId, Side);

#[derive(Default)]
pub(crate) struct Network {
    seed: u64,
    pub(super) regions: Regions,
    /// The regions that are cut off.
    outages: LiteMap<FaultId, String>,
    connections: LiteMap<ConnectionId, Connection>,
    /// The endpoints with packets on their way to them.
    busy: BTreeSet<Endpoint>,
    /// The endpoints that receive nothing until they are removed from this set.
    pub(crate) held: BTreeSet<Endpoint>,
    impairments: LiteMap<FaultId, (BTreeSet<Link>, Impairment)>,
    connect_counts: LiteMap<(HostId, Target), usize>,
    packet_counts: LiteMap<Link, u64>,
}

#[derive(Default)]
struct Connection {
    hosts: [HostId; 2],
    is_open: [bool; 2],
    /// The packets on their way to each side, with their arrival times.
    queues: [VecDeque<(u64, InFlight)>; 2],
    /// Whether a fault has severed it, so that new packets are dropped.
    is_severed: bool,
    fins_delivered: u8,
}

impl Connection {
    /// The position of the next packet that this side can take. A paused host takes only probes.
    fn next_index(&self, hosts: &Hosts, side: Side) -> Option<usize> {
        let is_paused = hosts[self.hosts[side]].paused_until.is_some();
        self.queues[side].iter().position(|(_, next)| !is_paused || next.packet == Packet::Probe)
    }
}

pub(crate) struct InFlight {
    pub(super) packet: Packet,
    /// The calls whose request or response this packet completes.
    pub(super) calls: Vec<CallId>,
    pub(super) waits_for_tick: bool,
}

impl From<Packet> for InFlight {
    fn from(packet: Packet) -> Self {
        Self { packet, calls: Vec::new(), waits_for_tick: false }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Impairment {
    Partition,
    ExtraLatency(u64),
}

pub(super) enum Arrival {
    Delivered(InFlight),
    /// The receiver has closed the connection, or is not running.
    Dropped(Vec<CallId>),
}

/// Narrows a load balancer's choice, unless that would leave no instance.
fn prefer(instances: &mut Vec<HostId>, is_preferred: impl Fn(HostId) -> bool) {
    if instances.iter().any(|it| is_preferred(*it)) {
        instances.retain(|it| is_preferred(*it));
    }
}

impl Network {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    /// Opens a connection and returns the instance that it goes to.
    pub(super) fn connect(
        &mut self,
        system: &System,
        hosts: &Hosts,
        id: ConnectionId,
        from: HostId,
        to: Target,
    ) -> HostId {
        let mut instances = system.hosts_of(to);
        // A simulated machine cannot accept its own connection through a load balancer.
        instances.retain(|it| *it != from || to == Target::Host(from));
        let region = self.regions.of(from);
        let is_cut_off =
            |host| self.outages.values().any(|it| Some(&**it) == self.regions.of(host));
        prefer(&mut instances, |it| hosts[it].is_healthy());
        prefer(&mut instances, |it| region.is_some() && self.regions.of(it) == region);
        prefer(&mut instances, |it| !is_cut_off(it));
        let count = self.connect_counts.entry((from, to)).or_default();
        *count += 1;
        let callee = *instances.get((from.0 + *count) % instances.len().max(1)).unwrap_or(&from);
        let (hosts, is_open) = ([from, callee], [true, false]);
        self.connections.insert(id, Connection { hosts, is_open, ..Connection::default() });
        callee
    }

    pub(crate) fn hosts(&self, id: ConnectionId) -> [HostId; 2] {
        self.connections[&id].hosts
    }

    pub(crate) fn caller(&self, id: ConnectionId) -> Option<HostId> {
        Some(self.connections.get(&id)?.hosts[Side::Caller])
    }

    pub(crate) fn is_open(&self, (id, side): Endpoint) -> bool {
        self.connections[&id].is_open[side]
    }

    /// The connections that are fully open and have no packets in flight.
    pub(crate) fn quiet(&self) -> impl Iterator<Item = ConnectionId> {
        let quiet = self.connections.iter().filter(|(_, it)| {
            it.is_open == [true; 2]
                && !it.is_severed
                && it.fins_delivered == 0
                && it.queues.iter().all(VecDeque::is_empty)
        });
        quiet.map(|it| *it.0)
    }

    /// Drops all packets that the programs send on a connection from now on.
    pub(crate) fn silence(&mut self, id: ConnectionId) {
        self.connection(id).is_severed = true;
    }

    /// Takes back the packets of the last message for this endpoint. Returns its bytes and calls.
    pub(crate) fn take_message(&mut self, (id, side): Endpoint) -> (Vec<u8>, Vec<CallId>) {
        let queue = &mut self.connection(id).queues[side];
        let earlier = queue
            .iter()
            .rev()
            .skip(1)
            .take_while(|it| it.1.calls.is_empty() && matches!(it.1.packet, Packet::Data(_)));
        let first = queue.len().saturating_sub(1 + earlier.count());
        let mut message = (Vec::new(), Vec::new());
        for (_, InFlight { packet, calls, .. }) in queue.drain(first..) {
            if let Packet::Data(bytes) = packet {
                message.0.extend(bytes);
            }
            message.1.extend(calls);
        }
        message
    }

    pub(super) fn is_severed(&self, id: ConnectionId) -> bool {
        self.connections[&id].is_severed
    }

    /// Returns whether this endpoint may still send. Sending a reset closes it.
    pub(crate) fn admit(&mut self, (id, from): Endpoint, packet: &Packet) -> bool {
        let Some(connection) = self.connections.get_mut(&id).filter(|it| it.is_open[from]) else {
            return false;
        };
        connection.is_open[from] = !matches!(packet, Packet::Reset);
        true
    }

    /// Queues a packet for this endpoint.
    pub(super) fn send(&mut self, now: u64, hosts: &Hosts, (id, side): Endpoint, packet: InFlight) {
        let link @ [from, to] = self.link_to((id, side));
        self.busy.insert((id, side));
        if packet.packet == Packet::ProbeAck && hosts[from].paused_until.is_some() {
            return self.connection(id).queues[side].push_front((now + MIN_LATENCY, packet));
        }
        let count = self.packet_counts.entry(link).or_default();
        *count += 1;
        let random = key(self.seed, from).derive(to.0 as u64).at(*count);
        let earliest = now.max(hosts[from].paused_until.unwrap_or(0)) + MIN_LATENCY;
        let mut due = if packet.waits_for_tick {
            earliest.next_multiple_of(TICK) + random % BURSTS[(self.seed / 2 % 4) as usize]
        } else {
            earliest + random % JITTER
        };
        due += self.regions.latency(link);
        for impairment in self.impairments_of(link) {
            if let Impairment::ExtraLatency(extra) = impairment {
                due += extra;
            }
        }
        self.connection(id).queues[side].push_back((due, packet));
    }

    /// When and where the next packet can arrive.
    pub(super) fn next_arrival(&self, hosts: &Hosts) -> Option<(u64, Endpoint)> {
        let arrivals = self.busy.iter().filter_map(|&(id, side)| {
            let link @ [_, to] = self.link_to((id, side));
            let is_blocked = hosts[to].is_powered_off
                || self.held.contains(&(id, side))
                || self.impairments_of(link).any(|it| it == Impairment::Partition);
            let connection = &self.connections[&id];
            let index = connection.next_index(hosts, side).filter(|_| !is_blocked)?;
            Some((connection.queues[side][index].0, (id, side)))
        });
        arrivals.min()
    }

    /// Takes the next packet for this endpoint.
    pub(super) fn receive(
        &mut self,
        now: u64,
        hosts: &Hosts,
        (id, side): Endpoint,
    ) -> Option<Arrival> {
        let connection = self.connections.get_mut(&id)?;
        let index = connection.next_index(hosts, side)?;
        let (_, next) = connection.queues[side].remove(index)?;
        if connection.queues[side].is_empty() {
            self.busy.remove(&(id, side));
        }
        let is_syn = matches!(next.packet, Packet::Syn { .. });
        if !(connection.is_open[side] || is_syn && hosts[connection.hosts[side]].is_running) {
            if !matches!(
                next.packet,
                Packet::Reset | Packet::Fin | Packet::Window(_) | Packet::ProbeAck
            ) {
                self.send(now, hosts, (id, side.peer()), Packet::Reset.into());
            }
            return Some(Arrival::Dropped(next.calls));
        }
        if hosts[connection.hosts[side]].paused_until.is_some() {
            self.send(now, hosts, (id, side.peer()), Packet::ProbeAck.into()); // rule 4
            return None;
        }
        connection.is_open[side] = !matches!(next.packet, Packet::Reset);
        connection.fins_delivered += u8::from(matches!(next.packet, Packet::Fin));
        if connection.fins_delivered == 2 {
            connection.is_open = [false; 2];
        }
        Some(Arrival::Delivered(next))
    }

    /// Closes a host's endpoints, and returns those whose peers don't know yet.
    pub(super) fn close_all(&mut self, host: HostId) -> Vec<Endpoint> {
        let mut endpoints = self.endpoints_of(host);
        endpoints.retain(|&(id, side)| {
            std::mem::take(&mut self.connection(id).is_open[side]) && !self.is_severed(id)
        });
        endpoints
    }

    /// Resets the connections that a host lost in a power cut. On a real network, its peers would
    /// find out with their next keepalive probe.
    pub(super) fn reset_half_open(&mut self, now: u64, hosts: &Hosts, host: HostId) {
        for (id, side) in self.endpoints_of(host) {
            let Connection { is_open, queues, .. } = &self.connections[&id];
            if is_open[side.peer()] && queues[side].is_empty() {
                self.send(now, hosts, (id, side.peer()), Packet::Reset.into());
            }
        }
    }

    /// Drops the last packet queued for this endpoint, and returns its calls.
    pub(super) fn drop_last(&mut self, (id, side): Endpoint) -> Vec<CallId> {
        self.connection(id).queues[side].pop_back().map(|it| it.1.calls).unwrap_or_default()
    }

    /// Delays the last packet queued for this endpoint, and thereby all later ones.
    pub(crate) fn delay_last(&mut self, (id, side): Endpoint, delay: u64) {
        if let Some((due, _)) = self.connection(id).queues[side].back_mut() {
            *due = due.saturating_add(delay);
        }
    }

    /// Silences a connection, and resets both sides after a delay.
    pub(crate) fn sever(&mut self, now: u64, hosts: &Hosts, id: ConnectionId, delay: u64) {
        self.silence(id);
        for side in Side::BOTH {
            self.send(now, hosts, (id, side), Packet::Reset.into());
            self.delay_last((id, side), delay);
        }
    }

    /// Resets the connections from one host to another, and discards what is in flight on them.
    pub(crate) fn reset_link(&mut self, now: u64, hosts: &Hosts, link: Link) {
        let ids = self.connections.iter().filter(|it| it.1.hosts == link).map(|it| *it.0);
        for id in Vec::from_iter(ids) {
            self.connection(id).queues = Default::default();
            self.sever(now, hosts, id, 0);
        }
    }

    pub(crate) fn impair(&mut self, fault: FaultId, links: BTreeSet<Link>, impairment: Impairment) {
        self.impairments.insert(fault, (links, impairment));
    }

    /// Blocks all traffic into and out of a region. Returns one of its hosts.
    pub(crate) fn cut_off(&mut self, system: &System, id: FaultId, region: &str) -> Option<HostId> {
        let inside = Vec::from_iter(system.regions.hosts(region));
        let (first, mut links) = (*inside.first()?, BTreeSet::new());
        let outside = system.hosts.keys().filter(|it| !inside.contains(it));
        for other in outside.filter(|it| system.role(*it) != Role::Check) {
            links.extend(inside.iter().flat_map(|it| [[*it, other], [other, *it]]));
        }
        self.impair(id, links, Impairment::Partition);
        self.outages.insert(id, region.into());
        Some(first)
    }

    /// Removes a fault's impairment, and returns it with the first host that it affected.
    pub(crate) fn heal(&mut self, fault: FaultId) -> Option<(HostId, Impairment)> {
        self.outages.remove(&fault);
        let (links, impairment) = self.impairments.remove(&fault)?;
        Some((links.first()?[0], impairment))
    }

    fn impairments_of(&self, link: Link) -> impl Iterator<Item = Impairment> {
        self.impairments.values().filter(move |it| it.0.contains(&link)).map(|it| it.1)
    }

    fn link_to(&self, (id, side): Endpoint) -> Link {
        let hosts = self.hosts(id);
        [hosts[side.peer()], hosts[side]]
    }

    fn endpoints_of(&self, host: HostId) -> Vec<Endpoint> {
        let all = self.connections.keys().flat_map(|id| Side::BOTH.map(|side| (*id, side)));
        all.filter(|(id, side)| self.hosts(*id)[*side] == host).collect()
    }

    fn connection(&mut self, id: ConnectionId) -> &mut Connection {
        self.connections.get_mut(&id).expect("connections are never removed")
    }
}

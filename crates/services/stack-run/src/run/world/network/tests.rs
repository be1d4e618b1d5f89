//! How TCP connections behave under each network fault.

use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::time::SECOND;

use super::*;
use crate::run::world::hosts::Host;

const SERVER: HostId = HostId(0);
const CLIENT: HostId = HostId(3);
const ID: ConnectionId = ConnectionId(0);

struct Fixture {
    system: System,
    hosts: Hosts,
    network: Network,
    now: u64,
}

impl Fixture {
    fn connected() -> Self {
        let system = parse("machines.a = { run = 'x', copies = 3 }\nclients.c = 'x {a}'").unwrap();
        let ready = |_| Host { is_running: true, is_ready: true, ..Host::default() };
        let (hosts, mut network) = (system.hosts.iter().map(ready).collect(), Network::new(7));
        network.connect(&system, &hosts, ID, CLIENT, Target::Host(SERVER));
        let mut fixture = Self { system, hosts, network, now: 0 };
        fixture.send(Side::Callee, Packet::Syn { client_port: 1 });
        assert_eq!(fixture.drain().len(), 1);
        fixture
    }

    fn send(&mut self, to: Side, packet: Packet) {
        self.network.send(self.now, &self.hosts, (ID, to), packet.into());
    }

    fn drain(&mut self) -> Vec<String> {
        let mut delivered = Vec::new();
        while let Some((due, to)) = self.network.next_arrival(&self.hosts) {
            self.now = self.now.max(due);
            if let Some(Arrival::Delivered(it)) = self.network.receive(self.now, &self.hosts, to) {
                delivered.push(format!("{:?} {:?}", to.1, it.packet));
            }
        }
        delivered
    }
}

#[test]
fn a_delayed_packet_is_not_overtaken() {
    let mut it = Fixture::connected();
    it.send(Side::Callee, Packet::Data(vec![1]));
    it.network.delay_last((ID, Side::Callee), SECOND);
    it.send(Side::Callee, Packet::Fin);
    assert_eq!(it.drain(), ["Callee Data([1])", "Callee Fin"]);
    assert!(it.now > SECOND);
}

#[test]
fn a_one_way_partition_holds_packets_until_it_heals() {
    let mut it = Fixture::connected();
    it.network.impair(FaultId(0), [[CLIENT, SERVER]].into(), Impairment::Partition);
    it.send(Side::Callee, Packet::Data(vec![1]));
    it.send(Side::Caller, Packet::Data(vec![2]));
    assert_eq!(it.drain(), ["Caller Data([2])"]);
    it.network.heal(FaultId(0));
    assert_eq!(it.drain(), ["Callee Data([1])"]);
}

#[test]
fn data_for_a_closed_socket_gets_a_reset() {
    let mut it = Fixture::connected();
    assert_eq!(it.network.close_all(SERVER), [(ID, Side::Callee)]);
    it.send(Side::Callee, Packet::Data(vec![1]));
    assert_eq!(it.drain(), ["Caller Reset"]);
    assert!(!it.network.admit((ID, Side::Caller), &Packet::Fin));
}

#[test]
fn a_power_cut_is_silent_until_the_machine_is_back() {
    for has_sent in [false, true] {
        let mut it = Fixture::connected();
        it.hosts[SERVER].is_powered_off = true;
        it.network.close_all(SERVER);
        if has_sent {
            it.send(Side::Callee, Packet::Data(vec![1]));
        }
        assert!(it.drain().is_empty());
        it.hosts[SERVER].boot(false);
        it.network.reset_half_open(it.now, &it.hosts, SERVER);
        assert_eq!(it.drain(), ["Caller Reset"]);
    }
}

#[test]
fn a_severed_connection_resets_both_sides_after_the_silence() {
    let mut it = Fixture::connected();
    it.network.sever(it.now, &it.hosts, ID, SECOND);
    assert!(it.network.next_arrival(&it.hosts).unwrap().0 > SECOND);
    assert_eq!(
        BTreeSet::from_iter(it.drain()),
        ["Callee Reset", "Caller Reset"].map(String::from).into()
    );
}

#[test]
fn the_load_balancer_skips_unhealthy_instances() {
    let Fixture { system, mut hosts, mut network, .. } = Fixture::connected();
    hosts[HostId(1)].paused_until = Some(SECOND);
    let to = system.target("a").unwrap();
    let picked = (1..5).map(|id| network.connect(&system, &hosts, ConnectionId(id), CLIENT, to).0);
    assert_eq!(Vec::from_iter(picked), [0, 2, 0, 2]);
}

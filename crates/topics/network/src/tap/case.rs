//! The inputs: frames that were recorded from Linux, and copies with one change each.
//!
//! RULES       A changed field gets new checksums. Otherwise they alone would give the copy away.

use std::sync::LazyLock;

use splitbrain::task::{Draw, Rng};

use super::wire::{self, Card, Device, ETHERNET_SIZE, seal, set_word};

/// Each frame with the answer of Linux. The first is an ARP request, and the second a ping.
pub(super) static RECORDED: LazyLock<Vec<(Frame, Vec<u8>)>> = LazyLock::new(|| {
    let bytes = |text: &str| {
        let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).expect("it is hexadecimal");
        (0..text.len()).step_by(2).map(byte).collect()
    };
    let row = |line: &str| {
        let cells: Vec<&str> = line.split('|').collect();
        (Frame { origin: cells[0].into(), bytes: bytes(cells[1]) }, bytes(cells[2]))
    };
    include_str!("recorded.txt").lines().skip(1).map(row).collect()
});

/// What one host gets.
pub(super) struct Case {
    pub(super) card: Card,
    pub(super) frames: Vec<Frame>,
}

#[derive(Clone)]
pub(super) struct Frame {
    /// What Linux has sent, and how it was changed.
    pub(super) origin: String,
    pub(super) bytes: Vec<u8>,
}

/// A change in words, and as a function.
type Change<T> = (&'static str, fn(&mut T, &mut Rng));

const OF_FRAMES: [Change<Vec<u8>>; 6] = [
    ("padded with zeros", |it, _| it.resize((it.len() + 2).max(wire::FRAME_MIN), 0)),
    ("padded", |it, rng| it.resize((it.len() + 3).max(wire::FRAME_MIN), byte(rng))),
    ("for another MAC address", |it, rng| flip(&mut it[wire::TO_MAC], rng)),
    ("sent as a broadcast", |it, _| it[wire::TO_MAC].fill(0xff)),
    ("with another type", |it, rng| flip(&mut it[wire::TYPE], rng)),
    ("cut off", |it, rng| it.truncate(usize::from(byte(rng)) % it.len())),
];

const OF_ARP: [Change<[u8]>; 3] = [
    ("turned into a reply", |it, _| set_word(it, wire::OPERATION.start, 2)),
    ("with a flipped bit", |it, rng| flip(&mut it[..wire::OPERATION.end], rng)),
    ("for another address", |it, rng| flip(&mut it[wire::TARGET_IP], rng)),
];

const OF_PINGS: [Change<Ping>; 11] = [
    ("for another address", |it, rng| flip(&mut it.header[wire::TO_IP], rng)),
    ("from behind a router", |it, _| it.header[wire::FROM_IP].copy_from_slice(&[203, 0, 113, 9])),
    ("with another ICMP type", |it, rng| it.icmp[0] = *rng.pick(&[0, 0, 3, 11])),
    ("with another ICMP code", |it, rng| flip(&mut it.icmp[1..2], rng)),
    ("with another TTL", |it, rng| it.header[wire::TTL] = *rng.pick(&[0, 31, 255])),
    ("with other flags or offset", |it, rng| flip(&mut it.header[wire::FRAGMENT..][..2], rng)),
    ("with another protocol", |it, rng| it.header[wire::PROTOCOL] = *rng.pick(&[6, 17])),
    ("with another version", |it, _| it.header[0] ^= 0x20),
    ("as a fragment", |it, rng| {
        set_word(&mut it.header, wire::FRAGMENT, *rng.pick(&[0x2000, 0x1000, 185]));
    }),
    ("with another sequence number", |it, rng| flip(&mut it.icmp[wire::SEQUENCE..][..2], rng)),
    ("with other options", |it, rng| {
        const NO_OPERATION: u8 = 1;
        let words = 6 + byte(rng) % 10;
        it.header.truncate(wire::IP_SIZE);
        it.header.resize(usize::from(words) * 4, NO_OPERATION);
        it.header[0] = 0x40 | words;
    }),
];

const UNUSUAL: [Change<Ping>; 6] = [
    ("padded to 1,500 bytes", |it, _| it.icmp.resize(1_500 - it.header.len(), 0xfe)),
    ("with a partial ICMP header", |it, rng| it.icmp.truncate(usize::from(byte(rng) % 8))),
    ("with a wrong header length", |it, rng| it.header[0] = *rng.pick(&[0x40, 0x43, 0x44, 0x4f])),
    ("with a wrong total length", |it, rng| it.total = Some(*rng.pick(&[0, 19, 2_000, 0xffff]))),
    ("with all-zero ICMP fields", |it, _| it.icmp[1..].fill(0)),
    ("whose reply's checksum carries twice", |it, _| {
        it.icmp.truncate(wire::IDENTIFIER);
        it.icmp.extend([0xff, 0xff, 0, 1, 0xff, 0xff]);
    }),
];

/// An echo request, apart from its lengths and checksums.
struct Ping {
    header: Vec<u8>,
    icmp: Vec<u8>,
    /// A total length in place of the true one.
    total: Option<u16>,
}

impl Case {
    pub(super) fn draw(draw: Draw) -> Self {
        let (rng, mut card) = (&mut draw.key.rng(), Card::RECORDED);
        let mut frames: Vec<Frame> = RECORDED.iter().map(|(frame, _)| frame.clone()).collect();
        if draw.seed % 16 >= 2 {
            card.mac[1..].fill_with(|| byte(rng));
            card.ip = [10, byte(rng), byte(rng), 1 + byte(rng) % 100];
            frames = copies(card, draw.is_varied, rng);
        }
        if draw.seed % 4 == 1 {
            card.device = Device::Tun;
            frames.retain(|it| it.bytes.get(wire::TYPE).is_some_and(|kind| kind != wire::ARP));
            for frame in &mut frames {
                frame.bytes.drain(..ETHERNET_SIZE);
            }
        }
        Self { card, frames }
    }

    pub(super) fn smaller(&self) -> Vec<Self> {
        let (all, places) = (&self.frames, 0..self.frames.len());
        let alone = places.clone().map(|at| vec![all[at].clone()]);
        let without = places.rev().map(|at| [&all[..at], &all[at + 1..]].concat());
        let lists = alone.chain(without).filter(|_| all.len() > 1);
        lists.map(|frames| Self { card: self.card, frames }).collect()
    }
}

/// An ARP request and a ping for this card, and a copy for each change.
fn copies(card: Card, is_varied: bool, rng: &mut Rng) -> Vec<Frame> {
    let pings: Vec<_> = RECORDED[1..].iter().filter(|(_, answer)| !answer.is_empty()).collect();
    let ping = rng.pick(&pings).0.readdressed(card, rng);
    let arp = RECORDED[0].0.readdressed(card, rng);
    let mut frames = vec![arp.clone(), ping.clone()];
    frames.push(arp.changed("sent as a unicast", |it| it[..6].copy_from_slice(&card.mac)));
    frames.push(ping.changed("with a flipped bit", |it| flip(&mut it[ETHERNET_SIZE..], rng)));
    let icmp = ETHERNET_SIZE + usize::from(ping.bytes[ETHERNET_SIZE] & 15) * 4;
    for at in [ETHERNET_SIZE + wire::IP_CHECKSUM, icmp + wire::ICMP_CHECKSUM] {
        frames.push(ping.changed("with a zero checksum", |it| set_word(it, at, 0)));
    }
    for (how, change) in OF_FRAMES {
        frames.extend([&arp, &ping].map(|frame| frame.changed(how, |it| change(it, rng))));
    }
    for (how, change) in OF_ARP {
        frames.push(arp.changed(how, |it| change(&mut it[ETHERNET_SIZE..], rng)));
    }
    for (how, change) in OF_PINGS.iter().chain(UNUSUAL.iter().filter(|_| is_varied)) {
        frames.push(ping.changed(how, |it| rebuild(it, |ping| change(ping, rng))));
    }
    frames
}

impl Frame {
    fn changed(&self, how: &str, change: impl FnOnce(&mut Vec<u8>)) -> Self {
        let mut bytes = self.bytes.clone();
        change(&mut bytes);
        Self { origin: format!("{}, {how}", self.origin), bytes }
    }

    /// The same request for this card, from one of its neighbours.
    fn readdressed(&self, card: Card, rng: &mut Rng) -> Self {
        let (mut bytes, mac) = (self.bytes.clone(), [6, 0, 0, 0, byte(rng), byte(rng)]);
        let ip = [card.ip[0], card.ip[1], card.ip[2], 101 + byte(rng) % 100];
        bytes[wire::FROM_MAC].copy_from_slice(&mac);
        if bytes[wire::TYPE] == *wire::ARP {
            let arp = &mut bytes[ETHERNET_SIZE..];
            arp[wire::SENDER_MAC].copy_from_slice(&mac);
            arp[wire::SENDER_IP].copy_from_slice(&ip);
            arp[wire::TARGET_IP].copy_from_slice(&card.ip);
        } else {
            bytes[wire::TO_MAC].copy_from_slice(&card.mac);
            rebuild(&mut bytes, |ping| {
                ping.header[wire::FROM_IP].copy_from_slice(&ip);
                ping.header[wire::TO_IP].copy_from_slice(&card.ip);
                ping.icmp[wire::IDENTIFIER..wire::SEQUENCE].fill_with(|| byte(rng));
            });
        }
        Self { origin: self.origin.clone(), bytes }
    }
}

/// Changes the ping in a frame, and makes its total length and its checksums fit.
fn rebuild(frame: &mut Vec<u8>, change: impl FnOnce(&mut Ping)) {
    let packet = frame.split_off(ETHERNET_SIZE);
    let (header, icmp) = wire::split(&packet).expect("Linux has answered it");
    let mut ping = Ping { header: header.into(), icmp: icmp.into(), total: None };
    change(&mut ping);
    let Ping { mut header, mut icmp, total } = ping;
    let size = u16::try_from(header.len() + icmp.len()).expect("it fits into a frame");
    set_word(&mut header, wire::LENGTH, total.unwrap_or(size));
    let covered = (usize::from(header[0] & 15) * 4).clamp(wire::IP_CHECKSUM + 2, header.len());
    seal(&mut header[..covered], wire::IP_CHECKSUM);
    if icmp.len() >= wire::IDENTIFIER {
        seal(&mut icmp, wire::ICMP_CHECKSUM);
    }
    frame.extend([header, icmp].concat());
}

fn flip(bytes: &mut [u8], rng: &mut Rng) {
    bytes[usize::from(byte(rng)) % bytes.len()] ^= 1 << rng.below(8);
}

const fn byte(rng: &mut Rng) -> u8 {
    rng.next_u64().to_be_bytes()[0]
}

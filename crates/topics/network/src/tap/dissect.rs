//! Any bytes as a frame, with one line for each layer.

use super::wire::{self, Card, Device, word};
use crate::hex::hex;

pub(super) fn card(Card { device, mac, ip }: Card) -> String {
    match device {
        Device::Tap => format!("Your host is {} at {}, on TAP.", address(&ip), address(&mac)),
        Device::Tun => format!("Your host is {}, on TUN.", address(&ip)),
    }
}

/// At most four lines, of which the first begins with the label.
pub(super) fn lines(label: &str, device: Device, bytes: Option<&[u8]>) -> Vec<String> {
    let layers = bytes.map_or_else(|| vec!["nothing".into()], |bytes| layers(device, bytes));
    let labels = [label].into_iter().chain(std::iter::repeat(""));
    labels.zip(layers).map(|(label, layer)| format!("{label:<4}{layer}")).collect()
}

/// An address in its usual form, and any other field in hexadecimal.
pub(super) fn address(bytes: &[u8]) -> String {
    match bytes {
        [a, b, c, d] => format!("{a}.{b}.{c}.{d}"),
        [_, _, _, _, _, _] => hex(bytes, 6).replace(' ', ":"),
        _ => hex(bytes, 6),
    }
}

fn layers(device: Device, bytes: &[u8]) -> Vec<String> {
    let Ok((kind, content)) = device.content(bytes) else { return vec![raw("cut off", bytes)] };
    let mut lines = match kind {
        wire::ARP => arp(content),
        wire::IPV4 => ipv4(content),
        _ => vec![raw("unknown", content)],
    };
    if device == Device::Tap {
        let [from, to] = [wire::FROM_MAC, wire::TO_MAC].map(|at| address(&bytes[at]));
        let (kind, size) = (word(kind, 0), bytes.len());
        lines.insert(0, format!("Ethernet {from} → {to}, type {kind:04x}, {size} bytes"));
    }
    lines
}

fn arp(arp: &[u8]) -> Vec<String> {
    if arp.len() < wire::ARP_SIZE || !arp.starts_with(wire::ARP_KINDS) {
        return vec![raw("ARP?", arp)];
    }
    let [sender, its_mac, target, target_mac] =
        [wire::SENDER_IP, wire::SENDER_MAC, wire::TARGET_IP, wire::TARGET_MAC]
            .map(|at| address(&arp[at]));
    let operation = match word(arp, wire::OPERATION.start) {
        1 => "request".into(),
        2 => "reply".into(),
        other => format!("op {other}"),
    };
    vec![
        format!("ARP      {operation:<8} sender {sender} at {its_mac}"),
        format!("                  target {target} at {target_mac}"),
    ]
}

fn ipv4(packet: &[u8]) -> Vec<String> {
    let (header, payload) = match wire::split(packet) {
        Ok(parts) => parts,
        Err(why) => return vec![raw("IPv4?", packet), format!("         {why}")],
    };
    let [from, to] = [wire::FROM_IP, wire::TO_IP].map(|at| address(&header[at]));
    let (ttl, protocol) = (header[wire::TTL], header[wire::PROTOCOL]);
    let (size, total) = (header.len(), header.len() + payload.len());
    let (padding, sum) = (packet.len() - total, checksum(header, wire::IP_CHECKSUM));
    vec![
        format!("IPv4     {from} → {to}, TTL {ttl}, protocol {protocol}"),
        format!("         header {size}, total {total}, padding {padding}, {sum}"),
        match protocol {
            _ if wire::is_fragment(header) => {
                format!("fragment flags and offset {:04x}", word(header, wire::FRAGMENT))
            }
            wire::ICMP if payload.len() >= wire::ICMP_SIZE => icmp(payload),
            _ => raw("payload", payload),
        },
    ]
}

fn icmp(icmp: &[u8]) -> String {
    let kind = match &icmp[..2] {
        wire::ECHO_REQUEST => "request".into(),
        wire::ECHO_REPLY => "reply".into(),
        other => format!("type {}/{}", other[0], other[1]),
    };
    let (id, sequence) = (word(icmp, wire::IDENTIFIER), word(icmp, wire::SEQUENCE));
    let (size, sum) = (icmp.len() - wire::ICMP_SIZE, checksum(icmp, wire::ICMP_CHECKSUM));
    format!("ICMP     {kind}, id {id:04x}, seq {sequence}, data {size}, {sum}")
}

fn checksum(bytes: &[u8], at: usize) -> String {
    if wire::checksum(bytes) == 0 {
        return format!("checksum {:04x} ✓", word(bytes, at));
    }
    let mut right = bytes.to_vec();
    wire::seal(&mut right, at);
    format!("checksum {:04x} ✗ want {:04x}", word(bytes, at), word(&right, at))
}

fn raw(name: &str, bytes: &[u8]) -> String {
    format!("{name:<8} {} bytes: {}", bytes.len(), hex(bytes, 17))
}

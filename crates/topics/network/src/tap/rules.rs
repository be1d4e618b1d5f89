//! Which frames get an answer, and what it must contain.

use splitbrain::task::Finding;

use super::dissect::address;
use super::wire::{self, Card, Device, require};

const IP_DAMAGED: &str = "its IPv4 checksum is wrong";
const ICMP_DAMAGED: &str = "its ICMP checksum is wrong";

/// The content of a sound frame.
enum Content<'a> {
    Arp(&'a [u8]),
    Icmp { header: &'a [u8], icmp: &'a [u8] },
}

pub(super) fn check(card: Card, frame: &[u8], answer: Option<&[u8]>) -> Option<Finding> {
    let (id, sentence) = match (request(card, frame), answer) {
        (Err(_), None) => return None,
        (Err(why), Some(_)) => {
            ("PACKET-UNWANTED", format!("The host replied to a packet it must drop: {why}."))
        }
        (Ok(asked), None) => {
            let what = if matches!(asked, Content::Arp(_)) { "ARP request" } else { "ping" };
            ("PACKET-UNANSWERED", format!("A valid {what} for this host got no reply."))
        }
        (Ok(asked), Some(answer)) => {
            let why = compare(card, frame, &asked, answer).err()?;
            let is_damaged = [IP_DAMAGED, ICMP_DAMAGED].contains(&&*why);
            let id = if is_damaged { "PACKET-CHECKSUM" } else { "PACKET-WRONG" };
            (id, format!("The sender cannot use the reply: {why}."))
        }
    };
    Some(Finding::new(id, sentence))
}

/// The options and the padding of an answer, beyond the shortest frame.
pub(super) fn extra_bytes(device: Device, answer: &[u8]) -> usize {
    let needed = match content(device, answer) {
        Ok(Content::Icmp { icmp, .. }) => wire::IP_SIZE + icmp.len(),
        _ => wire::ARP_SIZE,
    };
    answer.len().saturating_sub(match device {
        Device::Tap => (wire::ETHERNET_SIZE + needed).max(wire::FRAME_MIN),
        Device::Tun => needed,
    })
}

/// The request in a frame, or the reason to drop it.
fn request(card: Card, frame: &[u8]) -> Result<Content<'_>, &'static str> {
    let content = content(card.device, frame)?;
    let is_heard = frame.starts_with(&card.mac) || frame.starts_with(&[0xff; 6]);
    require(is_heard || card.device == Device::Tun, "it is for another MAC address")?;
    match content {
        Content::Arp(arp) => {
            require(arp[wire::OPERATION] == [0, 1], "it is not an ARP request")?;
            require(arp[wire::TARGET_IP] == card.ip, "it asks for another IP address")?;
        }
        Content::Icmp { header, icmp } => {
            require(header[wire::TO_IP] == card.ip, "it is for another IP address")?;
            require(icmp.starts_with(wire::ECHO_REQUEST), "it is not an echo request")?;
        }
    }
    Ok(content)
}

fn content(device: Device, frame: &[u8]) -> Result<Content<'_>, &'static str> {
    match device.content(frame)? {
        (wire::ARP, arp) => {
            require(arp.len() >= wire::ARP_SIZE, "its ARP message is truncated")?;
            require(
                arp.starts_with(wire::ARP_KINDS),
                "its ARP message is not for Ethernet and IPv4",
            )?;
            Ok(Content::Arp(arp))
        }
        (wire::IPV4, packet) => {
            let (header, icmp) = wire::split(packet)?;
            require(wire::checksum(header) == 0, IP_DAMAGED)?;
            require(!wire::is_fragment(header), "it is a fragment")?;
            require(header[wire::PROTOCOL] == wire::ICMP, "its protocol is not ICMP")?;
            require(icmp.len() >= wire::ICMP_SIZE, "its ICMP header is truncated")?;
            require(wire::checksum(icmp) == 0, ICMP_DAMAGED)?;
            Ok(Content::Icmp { header, icmp })
        }
        _ => Err("its EtherType is neither ARP nor IPv4"),
    }
}

fn compare(card: Card, frame: &[u8], asked: &Content<'_>, answer: &[u8]) -> Result<(), String> {
    let answered = content(card.device, answer)?;
    if card.device == Device::Tap {
        same("Ethernet destination", &answer[wire::TO_MAC], &frame[wire::FROM_MAC])?;
        same("Ethernet source", &answer[wire::FROM_MAC], &card.mac)?;
    }
    match (asked, answered) {
        (Content::Arp(asked), Content::Arp(arp)) => {
            same("operation", &arp[wire::OPERATION], &[0, 2])?;
            same("sender's MAC address", &arp[wire::SENDER_MAC], &card.mac)?;
            same("sender's IP address", &arp[wire::SENDER_IP], &card.ip)?;
            same("target's MAC address", &arp[wire::TARGET_MAC], &asked[wire::SENDER_MAC])?;
            same("target's IP address", &arp[wire::TARGET_IP], &asked[wire::SENDER_IP])
        }
        (Content::Icmp { header: asked, icmp: ping }, Content::Icmp { header, icmp }) => {
            same("IPv4 source", &header[wire::FROM_IP], &card.ip)?;
            same("IPv4 destination", &header[wire::TO_IP], &asked[wire::FROM_IP])?;
            require(
                header[wire::TTL] >= 32,
                "its TTL is below 32, so it could expire on a long route",
            )?;
            require(icmp.starts_with(wire::ECHO_REPLY), "it is not an echo reply")?;
            for (name, at) in [("identifier", wire::IDENTIFIER), ("sequence", wire::SEQUENCE)] {
                same(name, &icmp[at..at + 2], &ping[at..at + 2])?;
            }
            let (got, due) = (&icmp[wire::ICMP_SIZE..], &ping[wire::ICMP_SIZE..]);
            if got.len() != due.len() {
                return Err(format!("it has {} bytes of data, not {}", got.len(), due.len()));
            }
            let differs = got.iter().zip(due).position(|(got, due)| got != due);
            differs.map_or(Ok(()), |at| same(&format!("data byte {at}"), &[got[at]], &[due[at]]))
        }
        _ => Err("its type does not match the request".into()),
    }
}

fn same(field: &str, got: &[u8], due: &[u8]) -> Result<(), String> {
    if got == due {
        return Ok(());
    }
    Err(format!("its {field} is {}, not {}", address(got), address(due)))
}

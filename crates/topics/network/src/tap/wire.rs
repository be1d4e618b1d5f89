//! The layout of Ethernet, ARP, IPv4 and ICMP.

use std::ops::Range;

/// The sizes of the headers. That of IPv4 is without options.
pub(super) const ETHERNET_SIZE: usize = 14;
pub(super) const ARP_SIZE: usize = 28;
pub(super) const IP_SIZE: usize = 20;
pub(super) const ICMP_SIZE: usize = 8;
/// A card pads a shorter frame to this size.
pub(super) const FRAME_MIN: usize = 60;

pub(super) const TO_MAC: Range<usize> = 0..6;
pub(super) const FROM_MAC: Range<usize> = 6..12;
pub(super) const TYPE: Range<usize> = 12..14;
pub(super) const IPV4: &[u8] = &[8, 0];
pub(super) const ARP: &[u8] = &[8, 6];

/// The start of an ARP message that maps IPv4 to Ethernet.
pub(super) const ARP_KINDS: &[u8] = &[0, 1, 8, 0, 6, 4];
pub(super) const OPERATION: Range<usize> = 6..8;
pub(super) const SENDER_MAC: Range<usize> = 8..14;
pub(super) const SENDER_IP: Range<usize> = 14..18;
pub(super) const TARGET_MAC: Range<usize> = 18..24;
pub(super) const TARGET_IP: Range<usize> = 24..28;

pub(super) const LENGTH: usize = 2;
pub(super) const FRAGMENT: usize = 6;
pub(super) const TTL: usize = 8;
pub(super) const PROTOCOL: usize = 9;
pub(super) const IP_CHECKSUM: usize = 10;
pub(super) const FROM_IP: Range<usize> = 12..16;
pub(super) const TO_IP: Range<usize> = 16..20;

pub(super) const ICMP: u8 = 1;
pub(super) const ECHO_REQUEST: &[u8] = &[8, 0];
pub(super) const ECHO_REPLY: &[u8] = &[0, 0];
pub(super) const ICMP_CHECKSUM: usize = 2;
pub(super) const IDENTIFIER: usize = 4;
pub(super) const SEQUENCE: usize = 6;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Device {
    /// It carries Ethernet frames.
    Tap,
    /// It carries IP packets.
    Tun,
}

/// The connection of a host to its network.
#[derive(Clone, Copy)]
pub(super) struct Card {
    pub(super) device: Device,
    pub(super) mac: [u8; 6],
    pub(super) ip: [u8; 4],
}

impl Card {
    /// The host for which the frames were recorded.
    pub(super) const RECORDED: Self =
        Self { device: Device::Tap, mac: [2, 0, 0, 0, 0, 2], ip: [192, 0, 2, 2] };
}

impl Device {
    /// The type of the content of a frame, and this content.
    pub(super) fn content(self, bytes: &[u8]) -> Result<(&[u8], &[u8]), &'static str> {
        match self {
            Self::Tun => Ok((IPV4, bytes)),
            Self::Tap if bytes.len() < ETHERNET_SIZE => Err("its Ethernet header is truncated"),
            Self::Tap => Ok((&bytes[TYPE], &bytes[ETHERNET_SIZE..])),
        }
    }
}

/// The header of an IPv4 packet and its payload, without padding.
pub(super) fn split(packet: &[u8]) -> Result<(&[u8], &[u8]), &'static str> {
    require(packet.len() >= IP_SIZE, "its IPv4 header is truncated")?;
    require(packet[0] >> 4 == 4, "its IP version is not 4")?;
    let (header, total) = (usize::from(packet[0] & 15) * 4, usize::from(word(packet, LENGTH)));
    require(header >= IP_SIZE, "its header length is below 20 bytes")?;
    require(header <= total, "its Total Length is less than its header length")?;
    require(total <= packet.len(), "it is shorter than its Total Length field says")?;
    Ok(packet[..total].split_at(header))
}

pub(super) fn is_fragment(header: &[u8]) -> bool {
    word(header, FRAGMENT) & 0x3fff != 0
}

/// The Internet checksum. It is zero for bytes that contain their own.
pub(super) fn checksum(bytes: &[u8]) -> u16 {
    !bytes.chunks(2).fold(0_u16, |sum, pair| {
        let (sum, carry) = sum.overflowing_add(word(pair, 0));
        sum + u16::from(carry)
    })
}

/// Writes the checksum of these bytes into their field `at`.
pub(super) fn seal(bytes: &mut [u8], at: usize) {
    set_word(bytes, at, 0);
    set_word(bytes, at, checksum(bytes));
}

/// The number in two bytes. A missing byte counts as zero.
pub(super) fn word(bytes: &[u8], at: usize) -> u16 {
    u16::from_be_bytes([at, at + 1].map(|at| bytes.get(at).copied().unwrap_or(0)))
}

pub(super) fn set_word(bytes: &mut [u8], at: usize, word: u16) {
    bytes[at..at + 2].copy_from_slice(&word.to_be_bytes());
}

pub(super) const fn require(holds: bool, otherwise: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(otherwise) }
}

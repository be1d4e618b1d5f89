//! A TAP host that rewrites each request into its reply in place.
//!
//! The reference solution builds every layer from scratch. This host edits a copy of the request,
//! like an embedded device with a single buffer, so a reply keeps the request's priority,
//! identification and flags. It folds the checksum's carry after every word, and pads short frames
//! as a real network card would.

use splitbrain_network::tap::{self, Host};

const BROADCAST_MAC: [u8; 6] = [0xff; 6];
const MIN_FRAME_LENGTH: usize = 60;
const ARP_REQUEST: [u8; 8] = [0, 1, 8, 0, 6, 4, 0, 1];
/// The length of an IPv4 header without options.
const HEADER_LENGTH: usize = 20;
const ICMP: u8 = 1;
const ECHO_REQUEST: [u8; 2] = [8, 0];

struct Machine {
    mac: [u8; 6],
    ip: [u8; 4],
}

impl Host for Machine {
    fn new(mac: [u8; 6], ip: [u8; 4]) -> Self {
        Self { mac, ip }
    }

    fn on_frame(&mut self, frame: &[u8]) -> Option<Vec<u8>> {
        require(frame.starts_with(&self.mac) || frame.starts_with(&BROADCAST_MAC))?;
        let mut frame = frame.to_vec();
        let (header, payload) = frame.split_at_mut_checked(14)?;
        let length = match header[12..] {
            [8, 6] => self.rewrite_arp(payload)?,
            [8, 0] => self.rewrite_ping(payload)?,
            _ => return None,
        };
        header.copy_within(6..12, 0);
        header[6..12].copy_from_slice(&self.mac);
        frame.truncate(14 + length);
        frame.resize(frame.len().max(MIN_FRAME_LENGTH), 0);
        Some(frame)
    }

    fn on_packet(&mut self, packet: &[u8]) -> Option<Vec<u8>> {
        let mut packet = packet.to_vec();
        let length = self.rewrite_ping(&mut packet)?;
        packet.truncate(length);
        Some(packet)
    }
}

impl Machine {
    /// Overwrites an ARP request with its reply, and returns the reply's length.
    fn rewrite_arp(&self, buffer: &mut [u8]) -> Option<usize> {
        let arp = buffer.get_mut(..28)?;
        require(arp.starts_with(&ARP_REQUEST) && arp.ends_with(&self.ip))?;
        arp[7] = 2;
        arp.copy_within(8..18, 18);
        arp[8..14].copy_from_slice(&self.mac);
        arp[14..18].copy_from_slice(&self.ip);
        Some(arp.len())
    }

    /// Overwrites an echo request with its reply, and returns the reply's length.
    fn rewrite_ping(&self, buffer: &mut [u8]) -> Option<usize> {
        require(buffer.len() >= HEADER_LENGTH && matches!(buffer[0], 0x45..=0x4f))?;
        let (start, end) = (usize::from(buffer[0] & 0xf) * 4, usize::from(read_u16(&buffer[2..])));
        let icmp = buffer.get(start..end)?;
        let is_fragment = read_u16(&buffer[6..]) & 0x3fff != 0;
        require(!is_fragment && buffer[9] == ICMP && buffer[16..20] == self.ip)?;
        require(icmp.len() >= 8 && icmp.starts_with(&ECHO_REQUEST))?;
        require(sum(&buffer[..start]) == 0xffff && sum(icmp) == 0xffff)?;

        // Drop any IP options by moving the ICMP message over them.
        let length = HEADER_LENGTH + icmp.len();
        buffer.copy_within(start..end, HEADER_LENGTH);
        let (header, icmp) = buffer[..length].split_at_mut(HEADER_LENGTH);
        header[0] = 0x45;
        header[2..4].copy_from_slice(&u16::try_from(length).ok()?.to_be_bytes());
        header[8] = 255;
        header[12..20].rotate_left(4);
        write_checksum(header, 10);
        icmp[0] = 0;
        write_checksum(icmp, 2);
        Some(length)
    }
}

fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

/// Reads a big-endian 16-bit word, padding a lone byte with a zero.
fn read_u16(bytes: &[u8]) -> u16 {
    u16::from_be_bytes([bytes[0], bytes.get(1).copied().unwrap_or(0)])
}

/// Returns the ones' complement sum of all 16-bit words.
fn sum(bytes: &[u8]) -> u16 {
    bytes.chunks(2).map(read_u16).fold(0, |sum, word| {
        let (sum, carry) = sum.overflowing_add(word);
        sum + u16::from(carry)
    })
}

/// Writes the checksum of `bytes` to the field at `offset`.
fn write_checksum(bytes: &mut [u8], offset: usize) {
    bytes[offset..offset + 2].fill(0);
    let checksum = !sum(bytes);
    bytes[offset..offset + 2].copy_from_slice(&checksum.to_be_bytes());
}

fn main() -> std::process::ExitCode {
    tap::exercise::<Machine>()
}

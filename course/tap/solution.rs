//! TAP: a host that parses raw Ethernet frames and replies to ARP requests and pings.
//!
//<
//! Each layer validates its own header, passes the payload up to the next layer, and wraps that
//! layer's reply in a new header.
//>
//| //! Read README.md in this directory first. There are four TODOs.

use splitbrain_network::tap::{self, Host};

//<
const BROADCAST_MAC: [u8; 6] = [0xff; 6];
const IPV4: u16 = 0x0800;
const ARP: u16 = 0x0806;
/// The ARP hardware type, protocol type and address lengths for IPv4 over Ethernet.
const ARP_PREFIX: [u8; 6] = [0, 1, 8, 0, 6, 4];
const ICMP: u8 = 1;
const DO_NOT_FRAGMENT: u8 = 0x40;
const TTL: u8 = 64;

//>
//| #[expect(dead_code, reason = "remove this line when you use both addresses")]
struct Machine {
    mac: [u8; 6],
    ip: [u8; 4],
}

impl Host for Machine {
    fn new(mac: [u8; 6], ip: [u8; 4]) -> Self {
        Self { mac, ip }
    }

    //<
    fn on_frame(&mut self, frame: &[u8]) -> Option<Vec<u8>> {
        let (header, payload) = frame.split_at_checked(14)?;
        let (to, from, ether_type) = (&header[..6], &header[6..12], &header[12..]);
        require(to == self.mac || to == BROADCAST_MAC)?;
        let reply = match read_u16(ether_type) {
            ARP => self.on_arp(payload)?,
            IPV4 => self.on_packet(payload)?,
            _ => return None,
        };
        Some([from, &self.mac, ether_type, &reply].concat())
    }

    fn on_packet(&mut self, packet: &[u8]) -> Option<Vec<u8>> {
        require(packet.len() >= 20 && packet[0] >> 4 == 4)?;
        let header_length = usize::from(packet[0] & 0x0f) * 4;
        require(header_length >= 20)?;
        let unpadded = packet.get(..read_u16(&packet[2..]).into())?;
        let (header, payload) = unpadded.split_at_checked(header_length)?;
        require(checksum(header) == 0)?;
        require(header[16..20] == self.ip)?;
        let is_fragment = read_u16(&header[6..]) & 0x3fff != 0;
        require(!is_fragment && header[9] == ICMP)?;

        let reply = on_icmp(payload)?;
        let [high, low] = u16::try_from(20 + reply.len()).ok()?.to_be_bytes();
        let mut ip_header = vec![0x45, 0, high, low, 0, 0, DO_NOT_FRAGMENT, 0, TTL, ICMP, 0, 0];
        ip_header.extend(self.ip);
        ip_header.extend(&header[12..16]);
        Some([with_checksum(ip_header, 10), reply].concat())
    }
    //>
    //| fn on_frame(&mut self, frame: &[u8]) -> Option<Vec<u8>> {
    //|     let (_header, _payload) = frame.split_at_checked(14)?;
    //|     // TODO 1: reply to ARP requests for your IP address.
    //|     // TODO 2: pass IPv4 packets to `on_packet`, and wrap its reply in a frame.
    //|     None
    //| }
    //|
    //| fn on_packet(&mut self, _packet: &[u8]) -> Option<Vec<u8>> {
    //|     // TODO 3: reply to pings. You will need a checksum function.
    //|     // TODO 4: drop packets that are corrupted or addressed to another host.
    //|     None
    //| }
}

//<
impl Machine {
    fn on_arp(&self, payload: &[u8]) -> Option<Vec<u8>> {
        let arp = payload.get(..28)?;
        let is_request = read_u16(&arp[6..]) == 1;
        require(arp[..6] == ARP_PREFIX && is_request)?;
        require(arp[24..] == self.ip)?;
        let sender = &arp[8..18];
        Some([&ARP_PREFIX[..], &[0, 2], &self.mac, &self.ip, sender].concat())
    }
}

/// Builds the reply to an echo request. Everything after the checksum is copied unchanged.
fn on_icmp(icmp: &[u8]) -> Option<Vec<u8>> {
    require(icmp.len() >= 8 && checksum(icmp) == 0)?;
    require(icmp[..2] == [8, 0])?;
    Some(with_checksum([&[0; 4], &icmp[4..]].concat(), 2))
}

/// Fills in the checksum field at `offset`, which must be zero on entry.
fn with_checksum(mut bytes: Vec<u8>, offset: usize) -> Vec<u8> {
    let sum = checksum(&bytes);
    bytes[offset..offset + 2].copy_from_slice(&sum.to_be_bytes());
    bytes
}

fn checksum(bytes: &[u8]) -> u16 {
    let mut sum: u32 = bytes.chunks(2).map(|pair| u32::from(read_u16(pair))).sum();
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    !((sum & 0xffff) as u16)
}

/// Reads a big-endian 16-bit word, padding a lone byte with a zero.
fn read_u16(bytes: &[u8]) -> u16 {
    u16::from_be_bytes([bytes[0], bytes.get(1).copied().unwrap_or(0)])
}

/// Returns `None` if the condition is false, so that `?` drops the frame.
fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

//>
fn main() -> std::process::ExitCode {
    tap::exercise::<Machine>()
}

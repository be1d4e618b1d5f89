//! The trait that a learner implements.

use super::wire::{Card, Device};

/// A network host that replies to ARP requests and pings.
pub trait Host {
    /// Creates a host with the given MAC and IPv4 addresses.
    fn new(mac: [u8; 6], ip: [u8; 4]) -> Self
    where
        Self: Sized;

    /// Handles an Ethernet frame from a TAP device, and returns the reply, if any.
    fn on_frame(&mut self, frame: &[u8]) -> Option<Vec<u8>>;

    /// Handles an IP packet from a TUN device, and returns the reply, if any.
    fn on_packet(&mut self, packet: &[u8]) -> Option<Vec<u8>>;
}

/// A type-erased constructor for a host.
pub(super) type New = fn(Card) -> Box<dyn Host>;

pub(super) fn new<H: Host + 'static>(card: Card) -> Box<dyn Host> {
    Box::new(H::new(card.mac, card.ip))
}

pub(super) fn answer(host: &mut dyn Host, card: Card, bytes: &[u8]) -> Option<Vec<u8>> {
    match card.device {
        Device::Tap => host.on_frame(bytes),
        Device::Tun => host.on_packet(bytes),
    }
}

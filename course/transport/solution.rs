//! Transport: a reliable stream that is as fast as its path allows, and no faster.
//!
//<
//! Congestion control follows TCP Reno. Loss detection follows QUIC, in which every packet gets a
//! new number even if it retransmits a segment.
//>
//| //! Read README.md in this directory first. There are five TODOs.

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain::load::Both;
//<
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, ms};
use splitbrain_network::stream::{FIRST_LIMIT, Message, Receiver, Request, SEGMENT_BYTES, Stream};
//>
//| use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId};
//| use splitbrain_network::stream::{Message, Receiver, Request, Stream};

/// The maximum number of segments that can be waiting to be sent.
const SEND_BUFFER_SIZE: usize = 64;
//<
/// [rfc9002 §6.1.1] A packet is lost once one sent at least this many packets later is acked.
const PACKET_THRESHOLD: u64 = 3;
const MAX_TIMEOUT: Duration = ms(2_000);
//>

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Sender {
    receiver: NodeId,
    /// The last segment number and the last packet number assigned.
    written: u64,
    packets: u64,
    /// The segments waiting to be sent, and the `Write` request that each came from.
    waiting: BTreeMap<u64, RequestId>,
    /// The `Finish` requests that are waiting for the transfer to complete.
    finishes: Vec<RequestId>,
    //<
    /// The segment and request of each packet in flight (neither acknowledged nor declared lost).
    flight: BTreeMap<u64, (u64, RequestId)>,
    delivered: u64,
    limit: u64,
    window: Window,
    round_trip: Option<RoundTrip>,
    timeout: Duration,
    /// When the first packet was sent, and when `delivered` last increased.
    begun: Option<Time>,
    ended: Time,
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Timeout;

impl Node for Sender {
    type Api = Stream;
    type Message = Message;
    type Timer = Timeout;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self {
            receiver: cx.part("receiver")[0],
            written: 0,
            packets: 0,
            waiting: BTreeMap::new(),
            finishes: Vec::new(),
            //<
            flight: BTreeMap::new(),
            delivered: 0,
            limit: FIRST_LIMIT,
            window: Window { size: 2, threshold: usize::MAX, acks: 0, halved_after: 0 },
            round_trip: None,
            timeout: ms(1_000),
            begun: None,
            ended: Time::ZERO,
            //>
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Write if self.waiting.len() >= SEND_BUFFER_SIZE => {
                return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "buffer is full");
            }
            Request::Write => {
                self.written += 1;
                self.waiting.insert(self.written, id);
            }
            Request::Finish => self.finishes.push(id),
        }
        self.send(cx);
        self.report(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
        //<
        let Message::Ack { delivered, packet, limit, sent } = message else { return };
        let sample = cx.now().since(sent);
        self.timeout = self.round_trip.get_or_insert(RoundTrip::new(sample)).update(sample);
        self.limit = self.limit.max(limit);
        if delivered > self.delivered {
            (self.delivered, self.ended) = (delivered, cx.now());
        }
        if self.flight.remove(&packet).is_some() {
            self.window.grow(packet, self.flight.len() + 1);
            cx.set_timer(Timeout, self.timeout);
        }
        self.detect_losses(packet);
        //>
        //| let Message::Ack { .. } = message else { return };
        //| // TODO 2: record what arrived, measure the round-trip time, and detect lost packets.
        //| // TODO 5: grow and shrink the congestion window.
        self.send(cx);
        self.report(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, _: Timeout) {
        //<
        let Some((&last, _)) = self.flight.last_key_value() else { return };
        self.window.halve(last, self.packets);
        self.window.size = 1;
        self.timeout = (self.timeout * 2).min(MAX_TIMEOUT);
        self.waiting.extend(std::mem::take(&mut self.flight).into_values());
        //>
        //| // TODO 3: nothing sets this timer yet. What should be retransmitted when it fires?
        self.send(cx);
    }
    //<

    /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        let segments: Vec<u64> = self.flight.values().map(|(segment, _)| *segment).collect();
        shapes.value("delivered", self.delivered);
        shapes.value("in flight", format!("{segments:?}"));
        shapes.value("waiting", self.waiting.len());
        shapes.value("window", self.window.size);
    }
    //>
}

impl Sender {
    /// Sends waiting segments in order.
    fn send(&mut self, cx: &mut Context<Self>) {
        //<
        while self.flight.len() < self.window.size
            && let Some(next) = self.waiting.first_entry()
            && *next.key() <= self.limit
        {
            let (segment, write) = next.remove_entry();
            if segment <= self.delivered {
                continue;
            }
            if self.flight.is_empty() {
                cx.set_timer(Timeout, self.timeout);
            }
            self.packets += 1;
            let (packet, sent) = (self.packets, cx.now());
            self.begun.get_or_insert(sent);
            self.flight.insert(packet, (segment, write));
            cx.send(self.receiver, Message::Data { segment, packet, write, sent });
        }
        cx.gauge("window", self.window.size);
        //>
        //| // TODO 1: this sends everything at once, and doesn't track what is in flight.
        //| while let Some((segment, write)) = self.waiting.pop_first() {
        //|     self.packets += 1;
        //|     let (packet, sent) = (self.packets, cx.now());
        //|     cx.send(self.receiver, Message::Data { segment, packet, write, sent });
        //| }
    }

    //<
    /// Stops tracking the oldest packets if they were delivered or lost, and requeues lost ones.
    fn detect_losses(&mut self, acked: u64) {
        while let Some((&packet, &(segment, write))) = self.flight.first_key_value() {
            if segment > self.delivered {
                if acked < packet + PACKET_THRESHOLD {
                    break;
                }
                self.waiting.insert(segment, write);
                self.window.halve(packet, self.packets);
            }
            self.flight.remove(&packet);
        }
    }

    //>
    fn report(&mut self, cx: &mut Context<Self>) {
        //<
        if self.delivered < self.written {
            return;
        }
        let elapsed = self.ended.since(self.begun.unwrap_or(self.ended));
        let micros = u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX).max(1);
        let goodput = self.delivered * SEGMENT_BYTES * 1_000_000 / micros;
        let round_trip = self.round_trip.map_or(Duration::ZERO, |rtt| rtt.shortest);
        //>
        //| // TODO 4: wait until every segment is acknowledged, then report real measurements.
        //| let (goodput, round_trip) = (0, Duration::ZERO);
        for finish in self.finishes.drain(..) {
            cx.send(self.receiver, Message::Report { finish, goodput, round_trip });
        }
    }
}

//<
/// The congestion window: how many packets may be in flight.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Window {
    size: usize,
    /// The size at which slow start ends.
    threshold: usize,
    /// The number of acknowledgements counted towards the next increase.
    acks: usize,
    /// The last packet sent before the window was most recently halved.
    halved_after: u64,
}

impl Window {
    /// [rfc9002 §7.3] The window doubles every round trip during slow start, and grows by one
    /// packet per round trip during congestion avoidance.
    fn grow(&mut self, packet: u64, in_flight: usize) {
        // Don't grow an underused window, since its acks say nothing about the path's capacity.
        if packet > self.halved_after && 2 * in_flight >= self.size {
            self.acks += 1;
            if self.size < self.threshold || self.acks >= self.size {
                (self.size, self.acks) = (self.size + 1, 0);
            }
        }
    }

    /// [rfc9002 §7.3.2] Losses within one round trip count as a single congestion event.
    fn halve(&mut self, lost: u64, last_sent: u64) {
        if lost > self.halved_after {
            self.threshold = (self.size / 2).max(2);
            (self.size, self.acks, self.halved_after) = (self.threshold, 0, last_sent);
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct RoundTrip {
    shortest: Duration,
    mean: Duration,
    deviation: Duration,
}

impl RoundTrip {
    fn new(sample: Duration) -> Self {
        Self { shortest: sample, mean: sample, deviation: sample / 2 }
    }

    /// [rfc9002 §5.3] Adds a sample to the moving averages, and returns the retransmission timeout.
    fn update(&mut self, sample: Duration) -> Duration {
        self.shortest = self.shortest.min(sample);
        self.deviation = (self.deviation * 3 + self.mean.abs_diff(sample)) / 4;
        self.mean = (self.mean * 7 + sample) / 8;
        self.mean + (self.deviation * 4).max(ms(20))
    }
}

//>
fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Receiver, Sender>>()
}

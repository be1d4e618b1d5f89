//! A transport with delay-based congestion control and time-based loss detection.
//!
//! The reference solution follows TCP Reno, which fills the queue until it overflows. Like TCP
//! Vegas, this sender estimates how many of its packets are queued once per round trip, and aims
//! for just a few. Like RACK, it declares a packet lost once one sent sufficiently later has
//! arrived, so it needs no separate packet numbers. A timeout doesn't declare anything lost. It
//! sends a single probe, whose acknowledgement reveals the losses.

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain::load::Both;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Time, ms};
use splitbrain_network::stream::{FIRST_LIMIT, Message, Receiver, Request, SEGMENT_BYTES, Stream};

/// The maximum number of segments that can be waiting to be sent.
const SEND_BUFFER_SIZE: usize = 64;
/// The target range for the number of this sender's packets in the queue.
const MIN_QUEUED: u128 = 2;
const MAX_QUEUED: u128 = 4;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Sender {
    receiver: NodeId,
    written: u64,
    delivered: u64,
    limit: u64,
    /// The segments that are not known to have arrived.
    unacked: BTreeMap<u64, Segment>,
    window: usize,
    slow_start: bool,
    round: Round,
    /// The shortest round-trip time seen so far.
    base_rtt: Duration,
    /// How long to wait for an acknowledgement before sending a probe.
    probe_timeout: Duration,
    started_at: Option<Time>,
    /// The time from the first packet until `delivered` last increased.
    elapsed: Duration,
    finishes: Vec<RequestId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Segment {
    write: RequestId,
    /// When this segment was last sent, or `None` if it is not in flight.
    sent: Option<Time>,
}

/// A round ends when a packet that was sent in it is acknowledged.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Round {
    started_at: Time,
    min_rtt: Duration,
    had_loss: bool,
    /// Whether the whole window was used.
    filled_window: bool,
}

impl Round {
    fn new(started_at: Time) -> Self {
        Self { started_at, min_rtt: Duration::MAX, had_loss: false, filled_window: false }
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Probe;

impl Node for Sender {
    type Api = Stream;
    type Message = Message;
    type Timer = Probe;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self {
            receiver: cx.part("receiver")[0],
            written: 0,
            delivered: 0,
            limit: FIRST_LIMIT,
            unacked: BTreeMap::new(),
            window: 4,
            slow_start: true,
            round: Round::new(cx.now()),
            base_rtt: Duration::MAX,
            probe_timeout: ms(1000),
            started_at: None,
            elapsed: Duration::ZERO,
            finishes: Vec::new(),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Write if self.unacked.len() - self.in_flight() >= SEND_BUFFER_SIZE => {
                return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "buffer is full");
            }
            Request::Write => {
                if self.delivered == self.written {
                    cx.set_timer(Probe, self.probe_timeout);
                }
                self.written += 1;
                self.unacked.insert(self.written, Segment { write: id, sent: None });
            }
            Request::Finish => self.finishes.push(id),
        }
        self.fill_window(cx);
        self.report(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
        let Message::Ack { packet, sent, delivered, limit } = message else { return };
        let (now, Some(started_at)) = (cx.now(), self.started_at) else { return };
        let sample = now.since(sent);
        self.base_rtt = self.base_rtt.min(sample);
        self.round.min_rtt = self.round.min_rtt.min(sample);
        self.limit = self.limit.max(limit);
        if delivered > self.delivered {
            (self.delivered, self.elapsed) = (delivered, now.since(started_at));
            self.unacked = self.unacked.split_off(&(delivered + 1));
        }
        self.unacked.remove(&packet);
        for segment in self.unacked.values_mut() {
            let lost = segment.sent.take_if(|sent_at| *sent_at + self.base_rtt / 4 < sent);
            self.round.had_loss |= lost.is_some();
        }
        if sent >= self.round.started_at {
            self.end_round(cx);
        }
        self.probe_timeout = (sample * 2).min(ms(2000));
        cx.set_timer(Probe, self.probe_timeout);
        self.fill_window(cx);
        self.report(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, _: Probe) {
        let Some((&number, segment)) = self.unacked.iter_mut().next() else { return };
        let data = segment.transmit(number, cx.now());
        cx.send(self.receiver, data);
        self.probe_timeout = (self.probe_timeout * 2).min(ms(2000));
        cx.set_timer(Probe, self.probe_timeout);
    }
}

impl Segment {
    /// Marks this segment as in flight, and returns the packet to send.
    fn transmit(&mut self, number: u64, now: Time) -> Message {
        self.sent = Some(now);
        Message::Data { segment: number, packet: number, write: self.write, sent: now }
    }
}

impl Sender {
    fn in_flight(&self) -> usize {
        self.unacked.values().filter(|segment| segment.sent.is_some()).count()
    }

    fn fill_window(&mut self, cx: &mut Context<Self>) {
        let room = self.window.saturating_sub(self.in_flight());
        let allowed = self.unacked.range_mut(..=self.limit);
        for (&number, segment) in allowed.filter(|(_, segment)| segment.sent.is_none()).take(room) {
            self.started_at.get_or_insert(cx.now());
            let data = segment.transmit(number, cx.now());
            cx.send(self.receiver, data);
        }
        self.round.filled_window |= self.in_flight() >= self.window;
    }

    fn end_round(&mut self, cx: &mut Context<Self>) {
        let round = std::mem::replace(&mut self.round, Round::new(cx.now()));
        // The fraction of the window that is queued equals the fraction of the RTT spent queueing.
        let queue_delay = round.min_rtt.saturating_sub(self.base_rtt);
        let queued =
            self.window as u128 * queue_delay.as_micros() / round.min_rtt.as_micros().max(1);
        self.slow_start &= queued < MIN_QUEUED && !round.had_loss;
        if round.had_loss {
            self.window = (self.window * 3 / 4).max(2);
        } else if queued > MAX_QUEUED {
            self.window -= 1;
        } else if queued < MIN_QUEUED && round.filled_window {
            self.window += if self.slow_start { self.window } else { 1 };
        }
        cx.gauge("window", self.window);
    }

    fn report(&mut self, cx: &mut Context<Self>) {
        if self.delivered < self.written {
            return;
        }
        let micros = u64::try_from(self.elapsed.as_micros()).unwrap_or(u64::MAX);
        let goodput = self.delivered * SEGMENT_BYTES * 1_000_000 / micros.max(1);
        let round_trip = if self.written == 0 { Duration::ZERO } else { self.base_rtt };
        for finish in self.finishes.drain(..) {
            cx.send(self.receiver, Message::Report { finish, goodput, round_trip });
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Receiver, Sender>>()
}

//! The provided node, which simulates the network path and receives every stream.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;

use splitbrain_core::{
    Context, ErrorCode, Given, Node, NodeId, RequestId, Rng, Shapes, Time, story,
};

use super::api::{FIRST_LIMIT, Message, Receipt, Request, Response, Stream, Truth};
use super::path::Path;

/// The only node in the `receiver` part. All `sender` nodes share the path to it. This crate's
/// `WORKLOADS.md` lists its parameters and counters.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Receiver {
    path: Path,
    /// The receive window for each sender, in segments.
    room: u64,
    /// The packets in flight, in arrival order.
    coming: VecDeque<(Time, Packet)>,
    flows: BTreeMap<NodeId, Flow>,
    answered: BTreeSet<RequestId>,
}

/// The timer that fires when the next packet reaches the [`Receiver`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub struct Arrival;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Packet {
    from: NodeId,
    entered: Time,
    segment: u64,
    number: u64,
    write: RequestId,
    sent: Time,
}

/// The stream of one sender.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Flow {
    begun: Option<Time>,
    delivered: u64,
    /// Segments that arrived out of order and are waiting for a gap to be filled.
    early: BTreeMap<u64, RequestId>,
    /// The first segment that carried a write that had already been delivered.
    repeated: Option<u64>,
    truth: Option<Truth>,
}

impl Given for Receiver {
    const PART: &'static str = "receiver";
    const BESIDE: &'static str = "sender";
}

impl Node for Receiver {
    type Api = Stream;
    type Message = Message;
    type Timer = Arrival;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let rng = Rng::new(cx.choose(u32::MAX).into());
        let parameter = |name: &str, usual| cx.parameter(&format!("receiver.{name}"), usual);
        Self {
            path: Path::new(&parameter, rng),
            room: parameter("room", 1_000).max(FIRST_LIMIT),
            coming: VecDeque::new(),
            flows: BTreeMap::new(),
            answered: BTreeSet::new(),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "ask a sender");
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Data { segment, packet: number, write, sent } => {
                let entered = cx.now();
                self.on_data(cx, Packet { from, entered, segment, number, write, sent });
            }
            Message::Report { finish, goodput, round_trip } if self.answered.insert(finish) => {
                let Flow { delivered, repeated, truth, .. } = *self.flows.entry(from).or_default();
                // If the path has no delay, all latency comes from the simulator's network, which
                // this node cannot measure.
                let truth = truth.filter(|_| !self.path.round_trip.is_zero());
                let receipt = Receipt::FinishOk { delivered, repeated, goodput, round_trip, truth };
                cx.reply(finish, Response(receipt));
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, _: Arrival) {
        let Some((_, packet)) = self.coming.pop_front() else { return };
        let now = cx.now();
        self.deliver(cx, packet);
        self.acknowledge(cx, packet);
        cx.gauge("queue", self.path.queued(now));
        if let Some((at, _)) = self.coming.front() {
            cx.set_timer(Arrival, at.since(now));
        }
    }

    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        let of_each = |show: fn(&Flow) -> String| {
            let named = |(sender, flow)| match self.flows.len() {
                1 => show(flow),
                _ => format!("{sender}: {}", show(flow)),
            };
            self.flows.iter().map(named).collect::<Vec<_>>().join(", ")
        };
        shapes.value("delivered", of_each(|flow| flow.delivered.to_string()));
        shapes.value("behind a gap", of_each(|flow| format!("{:?}", flow.early.keys())));
    }
}

impl Receiver {
    fn on_data(&mut self, cx: &mut Context<Self>, packet: Packet) {
        let Packet { from, entered: now, segment, .. } = packet;
        let flow = self.flows.entry(from).or_default();
        flow.begun.get_or_insert(now);
        cx.always(segment > 0, "segments are counted from 1");
        let has_room = segment <= flow.delivered.saturating_add(self.room);
        cx.always(has_room, "no segment is above the receiver's limit");
        cx.count("packet", 1);
        match self.path.enter(now) {
            Ok(at) => {
                self.expect(cx, at, packet);
                if self.path.duplicates() {
                    self.expect(cx, at + self.path.round_trip, packet);
                }
            }
            Err(cause) => {
                story::decided(|| format!("the network drops segment {segment}: {cause}"));
                cx.count("wasted", 1);
            }
        }
        cx.gauge("queue", self.path.queued(now));
    }

    fn expect(&mut self, cx: &mut Context<Self>, at: Time, packet: Packet) {
        let place = self.coming.partition_point(|(other, _)| *other <= at);
        self.coming.insert(place, (at, packet));
        if place == 0 {
            cx.set_timer(Arrival, at.since(packet.entered));
        }
    }

    fn deliver(&mut self, cx: &mut Context<Self>, Packet { from, segment, write, .. }: Packet) {
        let flow = self.flows.entry(from).or_default();
        if segment <= flow.delivered || flow.early.contains_key(&segment) {
            return cx.count("wasted", 1);
        }
        flow.early.insert(segment, write);
        while let Some(write) = flow.early.remove(&(flow.delivered + 1)) {
            flow.delivered += 1;
            cx.count("segment", 1);
            cx.count("from-n1", (from == NodeId(0)).into());
            if self.answered.insert(write) {
                cx.reply(write, Response(Receipt::WriteOk { segment: flow.delivered }));
            } else {
                flow.repeated.get_or_insert(flow.delivered);
            }
        }
    }

    fn acknowledge(&mut self, cx: &mut Context<Self>, packet: Packet) {
        let Packet { from, entered, number, sent, segment, .. } = packet;
        if self.path.loses_ack() {
            return story::decided(|| format!("the network drops the Ack for segment {segment}"));
        }
        let (flow, now) = (self.flows.entry(from).or_default(), cx.now());
        let (delivered, round_trip) = (flow.delivered, now.since(entered));
        let took = now.since(flow.begun.unwrap_or(entered));
        let truth = flow.truth.get_or_insert(Truth { acknowledged: 0, took, round_trip });
        truth.round_trip = truth.round_trip.min(round_trip);
        if delivered > truth.acknowledged {
            (truth.acknowledged, truth.took) = (delivered, took);
        }
        let limit = delivered.saturating_add(self.room);
        cx.send(from, Message::Ack { delivered, packet: number, limit, sent });
    }
}

/// Reports show how fields change. The path is omitted, because it never explains a sender's bug.
impl fmt::Debug for Receiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let delivered: BTreeMap<_, _> =
            self.flows.iter().map(|(of, it)| (of, it.delivered)).collect();
        f.debug_struct("Receiver").field("delivered", &delivered).finish()
    }
}

//! foca, a library for membership by SWIM. Its own `tracing` events become part of the story.

use foca::{AccumulatingRuntime, Codec, Config, Foca, Identity, NoCustomBroadcast, PostcardCodec};
use rand10::{SeedableRng, rngs::StdRng};
use serde::{Deserialize, Serialize};
use splitbrain::own::{OpaqueNode, Scheduled, Stored};
use splitbrain::workload::echo::{Echo, Request, Response};
use splitbrain::{Context, NodeId, RequestId, Shapes, Test, ms};

/// A node, and the number of its life.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Id(NodeId, u64);

#[rustfmt::skip]
impl Identity for Id {
    type Addr = NodeId;
    fn renew(&self) -> Option<Self> { Some(Self(self.0, self.1 + 1)) }
    fn addr(&self) -> NodeId { self.0 }
    fn win_addr_conflict(&self, other: &Self) -> bool { self.1 > other.1 }
}

struct Member(Foca<Id, PostcardCodec, StdRng, NoCustomBroadcast>, AccumulatingRuntime<Id>);

impl OpaqueNode for Member {
    type Api = Echo;
    type Message = Vec<u8>;
    /// `None` is the time to look for members.
    type Timer = Scheduled<Option<foca::Timer<Id>>>;
    type Disk = Stored<u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.disk.write(|life| *life += 1_000);
        cx.sync();
        let config = Config::new_lan((cx.node_count() as u32).try_into().unwrap());
        let (id, rng) = (Id(cx.id(), *cx.disk.read()), StdRng::from_rng(&mut rand10::rng()));
        Scheduled::set(cx, None, ms(1));
        Self(Foca::new(id, config, rng, PostcardCodec), AccumulatingRuntime::new())
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        cx.reply(id, Response::EchoOk { echo });
    }
    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, packet: Vec<u8>) {
        _ = self.0.handle_data(&packet, &mut self.1);
        self.flush(cx);
    }
    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Self::Timer) {
        if let Some(timer) = timer.into_inner() {
            _ = self.0.handle_timer(timer, &mut self.1);
        } else {
            for peer in cx.peers() {
                if self.0.num_members() == 0 {
                    _ = self.0.announce(Id(peer, 0), &mut self.1);
                }
            }
            Scheduled::set(cx, None, ms(1_000));
        }
        self.flush(cx);
    }
    fn show_message(packet: &Vec<u8>) -> String {
        let it: foca::Header<Id> = PostcardCodec.decode_header(&mut &packet[..]).unwrap();
        format!("{:?} {{ src: {:?}, dst: {:?} }}", it.message, it.src, it.dst)
    }
    fn show_shapes(&self, _: &Stored<u64>, shapes: &mut Shapes) {
        shapes.value("life", self.0.identity().1);
        let row = |it: &foca::Member<Id>| (it.id().0, format!("{} {:?}", it.id().1, it.state()));
        shapes.table("members", self.0.iter_membership_state().map(row));
    }
}

impl Member {
    fn flush(&mut self, cx: &mut Context<Self>) {
        while let Some((to, packet)) = self.1.to_send() {
            cx.send(to.0, packet.to_vec());
        }
        while let Some((after, timer)) = self.1.to_schedule() {
            Scheduled::set(cx, Some(timer), after);
        }
        while self.1.to_notify().is_some() {}
    }
}

fn test() -> Test<Member> {
    // Longer than foca's slowest repair, which runs every 65 s.
    let test = Test::<Member>::new().named("foca").config(|it| it.settle = ms(200_000));
    test.converges(|Member(foca, _)| {
        let all = foca.iter_members().map(foca::Member::id).chain([foca.identity()]);
        all.map(|id| (id.0, id.1)).collect::<std::collections::BTreeMap<_, _>>()
    })
}

fn main() -> std::process::ExitCode {
    test().main_opaque()
}

#[test]
fn the_story_of_its_split_has_the_fatal_step() {
    let screen = test().nodes(3).seeds(0..50).run().to_string();
    assert!(screen.contains("TurnUndead from") && screen.contains("foca-2.0.0 logs"), "{screen}");
}

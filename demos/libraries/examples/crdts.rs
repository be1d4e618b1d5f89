//! crdts, a library of replicated data types: a map of sets, whose replicas exchange their states.

use std::collections::{BTreeMap, BTreeSet};

use crdts::{CmRDT, CvRDT, Map, Orswot};
use serde::{Deserialize, Serialize};
use splitbrain::own::{Generate, OpaqueNode, Rng, Stored, Unjudged};
use splitbrain::{Context, NodeId, RequestId, Shapes, Test, ms};

type Carts = Map<u64, Orswot<u64, u16>, u16>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Edit {
    Add { cart: u64, item: u64 },
    Empty { cart: u64 },
}

impl Generate for Edit {
    type Response = ();

    fn generate(rng: &mut Rng, item: u64) -> Self {
        let cart = rng.below(2);
        if rng.below(3) > 0 { Self::Add { cart, item } } else { Self::Empty { cart } }
    }
}

struct Replica(Stored<Carts>);

impl OpaqueNode for Replica {
    type Api = Unjudged<Edit>;
    type Message = Carts;
    type Timer = ();
    type Disk = Stored<Carts>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer((), ms(200)..ms(400));
        Self(cx.disk.clone())
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, edit: Edit) {
        let me = cx.id().0;
        cx.disk.write(move |carts| {
            carts.apply(match edit {
                Edit::Add { cart, item } => {
                    let context = carts.read_ctx().derive_add_ctx(me);
                    carts.update(cart, context, |set, context| set.add(item, context))
                }
                Edit::Empty { cart } => carts.rm(cart, carts.get(&cart).derive_rm_ctx()),
            });
        });
        cx.sync();
        cx.reply(id, ());
    }
    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, theirs: Carts) {
        if *cx.disk.read() != theirs {
            cx.disk.write(move |carts| carts.merge(theirs));
            cx.sync();
        }
    }
    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        let carts = cx.disk.read().clone();
        cx.broadcast(carts);
        cx.set_timer((), ms(200)..ms(400));
    }
    fn show_message(carts: &Carts) -> String {
        format!("State {:?}", items(carts))
    }
    fn show_shapes(&self, _: &Stored<Carts>, shapes: &mut Shapes) {
        let carts = items(&self.0.read());
        shapes.table("carts", carts.iter().map(|(cart, items)| (cart, format!("{items:?}"))));
    }
}

fn items(carts: &Carts) -> BTreeMap<u64, BTreeSet<u64>> {
    carts.iter().map(|it| (*it.val.0, it.val.1.read().val.into_iter().collect())).collect()
}

fn test() -> Test<Replica> {
    Test::<Replica>::new().named("crdts").converges(|replica| items(&replica.0.read()))
}

fn main() -> std::process::ExitCode {
    test().main_opaque()
}

#[test]
fn it_passes() {
    test().seeds(0..100).run().assert_valid();
}

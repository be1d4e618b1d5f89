//! The code that the Rust examples of the user docs leave out. `cargo xtask ci snippets` puts the
//! examples into this file, and type-checks it.
//!
//! A line `//> PAGE: WORDS` stands for the example line that starts with those words, and the lines
//! after it, up to the next marked line or the end of the example. An example that consists of
//! whole items needs no entry.

#![allow(unused, reason = "an example shows a call, and not what becomes of its result")]

use splitbrain::workload::{broadcast, echo, service};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Test, Wal, ms};

/// Defines a node with the given items, and the handlers that no example shows.
macro_rules! node {
    ($name:ident: $($item:tt)*) => {
        impl Node for $name {
            $($item)*

            fn start(_: &mut Context<Self>) -> Self {
                unimplemented!()
            }

            fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Request) {}

            fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, _: Self::Message) {}
        }
    };
}

mod manual {
    use super::*;
    use echo::{Request, Response};

    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    pub struct Store;
    type Shop = Store;

    node! { Store: type Api = echo::Echo; type Message = (); type Timer = (); type Disk = (); }

    fn first_exercise(cx: &mut Context<Store>, id: RequestId, request: Request) {
        //> docs/start/first-exercise.md: let Request::Echo
    }

    fn load() {
        //> docs/test/load.md: use splitbrain::load
    }

    fn parameters(cx: &mut Context<Store>) -> Test<Store> {
        //> docs/reference/traits.md: let threshold
    }

    fn errors(cx: &mut Context<Store>, id: RequestId) {
        //> course/abd/README.md: cx.reply_error
        //> course/lease-fencing/README.md: cx.reply_error
    }

    mod in_a_test {
        use super::Store;

        //> docs/test/node.md: use splitbrain::Test
    }
}

mod unique_ids {
    use super::*;
    use splitbrain::workload::unique_ids::{Request, UniqueIds};

    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    struct Ids;

    node! {
        Ids: type Api = UniqueIds; type Message = (); type Timer = ();
        //> course/unique-ids/README.md: type Disk
    }

    fn disk(cx: &mut Context<Ids>) {
        //> course/unique-ids/README.md: let value
    }
}

mod gossip {
    use super::*;
    use broadcast::Request;

    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    struct Gossip;

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    enum Timer {
        Retry,
    }

    node! {
        Gossip: type Api = broadcast::Broadcast; type Message = (); type Disk = Wal<(), u64>;
        //> course/broadcast/README.md: type Timer
        //> course/broadcast/README.md: fn on_timer
    }

    fn disk_and_timer(cx: &mut Context<Gossip>, message: u64) {
        //> course/broadcast/README.md: cx.disk.append
        //> course/broadcast/README.md: cx.set_timer
    }
}

mod gateways {
    use super::*;
    use service::{Message, Request, Service};

    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    struct Gateway;

    node! {
        Gateway: type Api = Service; type Message = Message; type Timer = RequestId; type Disk = ();
    }

    fn balancer(cx: &mut Context<Gateway>, id: RequestId, request: Request) {
        let (backend, delay) = (NodeId(1), ms(10));
        //> course/balancer/README.md: let mut backends
    }

    fn overload(cx: &mut Context<Gateway>, id: RequestId, request: Request, message: Message) {
        //> course/overload/README.md: let backend
        match message {
            //> course/overload/README.md: Message::Answer
            _ => {}
        }
        //> course/overload/README.md: cx.reply_error
    }
}

mod two_phase_commit {
    use super::*;

    struct Transfer {
        request: RequestId,
    }

    fn finish(cx: &mut Context<manual::Store>, transfer: Transfer, commit: bool) {
        //> course/two-phase-commit/README.md: let RequestId
    }
}

mod store {
    use splitbrain::store::Status;

    use super::*;

    struct Entry {
        term: u64,
    }

    struct Raft {
        term: u64,
        voted_for: Option<NodeId>,
        log: Vec<Entry>,
        commit: usize,
    }

    impl Raft {
        fn is_leader(&self) -> bool {
            unimplemented!()
        }

        fn report(&self, cx: &mut Context<manual::Store>, group: usize, members: Vec<NodeId>) {
            //> course/store/README.md: if Status::is_wanted
        }
    }
}

mod supervisors {
    use splitbrain_systems::supervisor::{self, Supervisor};

    fn test<Mine: Supervisor + std::hash::Hash + 'static>() {
        //> crates/topics/systems/WORKLOADS.md: splitbrain::task::test
    }
}

mod adapters {
    use splitbrain::own::{Generate, OpaqueNode, Rng, Stored, Unjudged};

    use super::*;

    #[derive(
        Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, serde::Serialize, serde::Deserialize,
    )]
    struct Add(u64);

    //> crates/splitbrain/src/own.md: impl Generate

    struct Server {
        applied: usize,
    }
    type Member = Server;

    impl Server {
        fn peers(&self) -> std::vec::IntoIter<NodeId> {
            unimplemented!()
        }
    }

    impl OpaqueNode for Server {
        type Api = Unjudged<Add>;
        type Message = ();
        type Timer = ();
        type Disk = Stored<Vec<u64>>;

        fn start(_: &mut Context<Self>) -> Self {
            unimplemented!()
        }

        fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Add) {}

        fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, _: ()) {}
    }

    fn assumptions() -> Test<Server> {
        //> crates/splitbrain/src/own.md: use splitbrain::settings::{Asking
    }

    //> crates/splitbrain/src/own.md: use splitbrain::settings::View

    fn invariant() -> Test<Server> {
        //> crates/splitbrain/src/own.md: Test::<Server>::new().always
    }

    fn goal() -> Test<Member> {
        //> crates/splitbrain/src/own.md: Test::<Member>::new().eventually
    }

    fn determinism() {
        //> crates/splitbrain/src/own.md: Test::<Server>::new().repeat
    }
}

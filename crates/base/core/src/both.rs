//! Clusters that combine the nodes under test with provided nodes, such as a database.
//!
//! An engine runs a single node type, but a backend cannot simply be another role in the learner's
//! code, because the learner could then speed it up. [`Both`] wraps two node types in one, and
//! picks between them according to the part of the cluster that a node belongs to. The two types
//! must have the same messages and the same API.

use std::fmt;
use std::sync::Arc;

use crate::opaque::inner::{Either, Inner};
use crate::place::Layout;
use crate::{Context, Disk, Node, NodeId, Request, RequestId, Shapes};

/// A supporting node, such as a database, that runs alongside the nodes under test.
pub trait Given: Node {
    /// The name of the cluster part that runs this node type.
    const PART: &'static str;
    /// The part name for all other nodes. It is used only if the deployment defines no parts, in
    /// which case the last node is the supporting node and the rest belong to this part.
    const BESIDE: &'static str;
}

/// A node that runs `G` in the cluster part named [`G::PART`](Given::PART), and `N` everywhere
/// else. To add a third node type, use another `Both` as `N`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Both<G, N>(Either<G, N>);

/// The disks of two nodes. Only one of them is ever written to.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Disks<G, N>(G, N);

impl<G, N> Node for Both<G, N>
where
    G: Given,
    N: Node<Api = G::Api, Message = G::Message>,
{
    type Api = G::Api;
    type Message = G::Message;
    type Timer = Either<G::Timer, N::Timer>;
    type Disk = Disks<G::Disk, N::Disk>;

    fn start(cx: &mut Context<Self>) -> Self {
        if cx.layout().is_none_or(|layout| layout.parts.is_empty()) {
            let mut others: Vec<NodeId> = cx.peers().chain([cx.id()]).collect();
            others.sort_unstable();
            let given = others.split_off(others.len() - 1);
            let parts = vec![(G::BESIDE.into(), others), (G::PART.into(), given)];
            cx.deploy(Arc::new(Layout { parts, ..cx.layout().cloned().unwrap_or_default() }));
        }
        Self(match cx.part(G::PART).contains(&cx.id()) {
            true => Either::Given(G::start(&mut Self::given(cx).cx)),
            false => Either::Other(N::start(&mut Self::other(cx).cx)),
        })
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request<Self>) {
        match &mut self.0 {
            Either::Given(node) => node.on_request(&mut Self::given(cx).cx, id, request),
            Either::Other(node) => node.on_request(&mut Self::other(cx).cx, id, request),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Self::Message) {
        match &mut self.0 {
            Either::Given(node) => node.on_message(&mut Self::given(cx).cx, from, message),
            Either::Other(node) => node.on_message(&mut Self::other(cx).cx, from, message),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Self::Timer) {
        match (&mut self.0, timer) {
            (Either::Given(node), Either::Given(it)) => node.on_timer(&mut Self::given(cx).cx, it),
            (Either::Other(node), Either::Other(it)) => node.on_timer(&mut Self::other(cx).cx, it),
            _ => unreachable!("a node gets only its own timers"),
        }
    }

    fn lies(&self, message: &Self::Message) -> Vec<Self::Message> {
        match &self.0 {
            Either::Given(node) => node.lies(message),
            Either::Other(node) => node.lies(message),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        match &self.0 {
            Either::Given(node) => node.show_shapes(&disk.0, shapes),
            Either::Other(node) => node.show_shapes(&disk.1, shapes),
        }
    }

    fn open_work(&self) -> Vec<String> {
        match &self.0 {
            Either::Given(node) => node.open_work(),
            Either::Other(node) => node.open_work(),
        }
    }
}

impl<G, N> Both<G, N>
where
    G: Given,
    N: Node<Api = G::Api, Message = G::Message>,
{
    fn given(cx: &mut Context<Self>) -> Inner<'_, Self, G> {
        Inner::new(cx, |disks| &mut disks.0, Either::Given)
    }

    fn other(cx: &mut Context<Self>) -> Inner<'_, Self, N> {
        Inner::new(cx, |disks| &mut disks.1, Either::Other)
    }
}

impl<G: Disk, N: Disk> Disk for Disks<G, N> {
    fn unsynced(&self) -> u32 {
        self.0.unsynced() + self.1.unsynced()
    }

    fn sync(&mut self, writes: u32) {
        if self.0.unsynced() > 0 { self.0.sync(writes) } else { self.1.sync(writes) }
    }

    fn crash(&mut self, kept: u32, torn: bool) {
        if self.0.unsynced() > 0 { self.0.crash(kept, torn) } else { self.1.crash(kept, torn) }
    }

    fn rot(&mut self, pick: u64) -> bool {
        self.0.rot(pick) || self.1.rot(pick)
    }
}

impl<G: fmt::Debug, N: fmt::Debug> fmt::Debug for Both<G, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<G: Disk, N: Disk> fmt::Debug for Disks<G, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == G::default() { self.1.fmt(f) } else { self.0.fmt(f) }
    }
}

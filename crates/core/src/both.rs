//! Two types of nodes in one cluster: given nodes, such as a database, and the nodes under test.
//!
//! PROBLEM     A cluster has one type of node. If the backend were a role in the learner's file,
//!             the learner could make it fast.
//! IDEA        [`Both`] is a node that is one of two others, depending on its part of the cluster.
//! RULES       Both types have the same messages and the same API.

use std::fmt;
use std::sync::Arc;

use crate::opaque::inner::{Either, Inner};
use crate::place::Layout;
use crate::{Context, Disk, Node, NodeId, Request, RequestId, Shapes};

/// A node that runs beside the node under test, in a part of the cluster of its own.
pub trait Given: Node {
    /// The name of its part.
    const PART: &'static str;
    /// The name of the part of the other nodes. It matters only in a cluster without parts: there,
    /// the last node is the given one, and all others belong to this part.
    const BESIDE: &'static str;
}

/// The node `G` in the part [`G::PART`](Given::PART) of a cluster, and the node `N` elsewhere. For
/// a third type of node, `N` can be another `Both`.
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

//! Several types of opaque nodes in one cluster.

use super::inner::{Either, Inner};
use super::{OpaqueDisk, OpaqueNode, Request};
use crate::{Context, NodeId, RequestId, Shapes};

/// A node that runs `A` on the first `FIRST` machines in a cluster, and `B` on the rest.
///
/// The two types must have the same API and messages. To add a third type, make `B` another `Mixed`
/// with a larger `FIRST`.
#[derive(Debug)]
pub struct Mixed<A, B, const FIRST: u16 = 1>(Either<A, B>);

/// The disks of two nodes. Only one of them is ever written to.
#[derive(Default, Debug)]
pub struct Disks<A, B>(pub A, pub B);

impl<A, B, const FIRST: u16> Mixed<A, B, FIRST> {
    /// Returns the inner node if it is an `A`.
    pub const fn first(&self) -> Option<&A> {
        if let Either::Given(node) = &self.0 { Some(node) } else { None }
    }

    /// Returns the inner node if it is a `B`.
    pub const fn second(&self) -> Option<&B> {
        if let Either::Other(node) = &self.0 { Some(node) } else { None }
    }
}

/// Calls a handler of the node within, with a context of its type.
macro_rules! within {
    ($mixed:ident.$handler:ident($cx:ident $(, $input:ident)*)) => {
        match &mut $mixed.0 {
            Either::Given(node) => node.$handler(&mut Self::first_context($cx).cx $(, $input)*),
            Either::Other(node) => node.$handler(&mut Self::second_context($cx).cx $(, $input)*),
        }
    };
}

impl<A, B, const FIRST: u16> OpaqueNode for Mixed<A, B, FIRST>
where
    A: OpaqueNode,
    B: OpaqueNode<Api = A::Api, Message = A::Message>,
{
    type Api = A::Api;
    type Message = A::Message;
    type Timer = Either<A::Timer, B::Timer>;
    type Disk = Disks<A::Disk, B::Disk>;

    fn start(cx: &mut Context<Self>) -> Self {
        Self(match cx.id().0 < FIRST {
            true => Either::Given(A::start(&mut Self::first_context(cx).cx)),
            false => Either::Other(B::start(&mut Self::second_context(cx).cx)),
        })
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request<Self>) {
        within!(self.on_request(cx, id, request));
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Self::Message) {
        within!(self.on_message(cx, from, message));
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Self::Timer) {
        match (&mut self.0, timer) {
            (Either::Given(node), Either::Given(timer)) => {
                node.on_timer(&mut Self::first_context(cx).cx, timer);
            }
            (Either::Other(node), Either::Other(timer)) => {
                node.on_timer(&mut Self::second_context(cx).cx, timer);
            }
            _ => unreachable!("a node gets only its own timers"),
        }
    }

    fn on_disconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        within!(self.on_disconnect(cx, peer));
    }

    fn on_reconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        within!(self.on_reconnect(cx, peer));
    }

    fn syncs_in_background(&self) -> bool {
        match &self.0 {
            Either::Given(node) => node.syncs_in_background(),
            Either::Other(node) => node.syncs_in_background(),
        }
    }

    fn on_synced(&mut self, cx: &mut Context<Self>) {
        within!(self.on_synced(cx));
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

    fn show_message(message: &Self::Message) -> String {
        A::show_message(message)
    }
}

impl<A, B, const FIRST: u16> Mixed<A, B, FIRST>
where
    A: OpaqueNode,
    B: OpaqueNode<Api = A::Api, Message = A::Message>,
{
    fn first_context(cx: &mut Context<Self>) -> Inner<'_, Self, A> {
        Inner::new(cx, |disks| &mut disks.0, Either::Given)
    }

    fn second_context(cx: &mut Context<Self>) -> Inner<'_, Self, B> {
        Inner::new(cx, |disks| &mut disks.1, Either::Other)
    }
}

impl<A: OpaqueDisk, B: OpaqueDisk> OpaqueDisk for Disks<A, B> {
    fn unsynced_writes(&self) -> u32 {
        self.0.unsynced_writes() + self.1.unsynced_writes()
    }

    fn end_sync(&mut self, writes: u32) {
        if self.0.unsynced_writes() > 0 { self.0.end_sync(writes) } else { self.1.end_sync(writes) }
    }

    fn lose_writes(&mut self, kept: u32, torn: bool) {
        self.0.lose_writes(kept, torn);
        self.1.lose_writes(kept, torn);
    }

    fn damage_record(&mut self, pick: u64) -> bool {
        self.0.damage_record(pick) || self.1.damage_record(pick)
    }
}

//! A node within another one: its state, its timers and its context.

use std::fmt;

use super::OpaqueNode;
use crate::{Context, Effect};

/// A state or a timer of one of two nodes. It is printed like its content.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Either<G, N> {
    /// That of the given node.
    Given(G),
    /// That of the other node.
    Other(N),
}

/// The context for a handler of the node `I` within the node `O`. When it is dropped, even by a
/// panic, the outer context gets the handler's disk writes and effects.
pub(crate) struct Inner<'a, O: OpaqueNode, I: OpaqueNode<Api = O::Api, Message = O::Message>> {
    pub(crate) cx: Context<I>,
    outer: &'a mut Context<O>,
    disk: fn(&mut O::Disk) -> &mut I::Disk,
    timer: fn(I::Timer) -> O::Timer,
}

impl<'a, O: OpaqueNode, I: OpaqueNode<Api = O::Api, Message = O::Message>> Inner<'a, O, I> {
    pub(crate) fn new(
        outer: &'a mut Context<O>,
        disk: fn(&mut O::Disk) -> &mut I::Disk,
        timer: fn(I::Timer) -> O::Timer,
    ) -> Self {
        let own = std::mem::take(disk(&mut outer.disk));
        Self { cx: outer.with_disk(own), outer, disk, timer }
    }
}

impl<O: OpaqueNode, I: OpaqueNode<Api = O::Api, Message = O::Message>> Drop for Inner<'_, O, I> {
    fn drop(&mut self) {
        let outer = |effect: Effect<I>| effect.convert(|message| message, self.timer);
        let effects = self.cx.effects().drain(..).map(outer).collect();
        self.outer.take_back(&mut self.cx, effects);
        *(self.disk)(&mut self.outer.disk) = std::mem::take(&mut self.cx.disk);
    }
}

impl<G: fmt::Debug, N: fmt::Debug> fmt::Debug for Either<G, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Given(it) => it.fmt(f),
            Self::Other(it) => it.fmt(f),
        }
    }
}

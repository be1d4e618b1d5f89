//! The [`Node`] trait, which defines a server as a state machine with event handlers.

use std::fmt::Debug;
use std::hash::Hash;

use crate::{Api, Context, Data, Disk, NodeId, RequestId, Shapes};

/// The request type of node `N`.
pub type Request<N> = <<N as Node>::Api as Api>::Request;
/// The response type of node `N`.
pub type Response<N> = <<N as Node>::Api as Api>::Response;

/// A server, written as a state machine that handles client requests, messages and timers.
///
/// A node never uses clocks, sockets, threads or files directly, and goes through its [`Context`]
/// instead. **A crash loses everything in the struct's fields. To keep data across a crash, write
/// it to `cx.disk` and call [`cx.sync()`](Context::sync).**
///
/// A panic in a handler crashes the node. The engine catches the panic and reports it as the cause
/// of the crash.
///
/// ```
/// use splitbrain_core::workload::echo::{Echo, Request, Response};
/// use splitbrain_core::{Context, Node, NodeId, RequestId};
///
/// #[derive(Clone, PartialEq, Eq, Hash, Debug)]
/// struct Parrot;
///
/// impl Node for Parrot {
///     type Api = Echo;
///     type Message = ();
///     type Timer = ();
///     type Disk = ();
///
///     fn start(_: &mut Context<Self>) -> Self {
///         Parrot
///     }
///     fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
///         let Request::Echo { echo } = request;
///         cx.reply(id, Response::EchoOk { echo });
///     }
///     fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
/// }
/// ```
pub trait Node: Clone + Eq + Hash + Debug + Sized + 'static {
    /// The client API that the node serves, usually a [`workload`](crate::workload).
    type Api: Api;
    /// The messages that nodes send each other, usually an enum that you define.
    type Message: Data;
    /// Identifies the node's timers. Each distinct value is a separate timer, and setting the same
    /// value again resets that timer.
    type Timer: Data;
    /// The node's persistent storage: a [`Wal`](crate::Wal), or `()` if it needs none.
    type Disk: Disk;

    /// Creates the node's in-memory state, at first boot and after every crash. Recover any
    /// persistent state from `cx.disk` here.
    fn start(cx: &mut Context<Self>) -> Self;

    /// Handles a client request. Reply to it once, from this handler or a later one, with
    /// [`Context::reply`] or [`Context::reply_error`].
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request<Self>);

    /// Handles a message from a peer or from the node itself. Messages may be delayed, duplicated
    /// or reordered.
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Self::Message);

    /// Handles a timer that has fired. A cancelled timer never fires, and a timer that was reset
    /// fires only at its new deadline.
    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Self::Timer) {
        let _ = (cx, timer);
    }

    /// Returns the forgeries that this node may send instead of `message` during a
    /// [`Fault::Lie`](crate::Fault::Lie).
    ///
    /// Only Byzantine fault-tolerant protocols need this method. A forgery may contain anything
    /// that an attacker could fabricate, which excludes other nodes' signatures.
    fn lies(&self, message: &Self::Message) -> Vec<Self::Message> {
        let _ = message;
        Vec::new()
    }

    /// Describes the state to visualize in the playground, the viewer and failure reports. This has
    /// no effect on the run.
    ///
    /// ```
    /// # use splitbrain_core::Shapes;
    /// # struct Server { term: u64, log: Vec<(u64, String)>, commit_index: u64 }
    /// # impl Server {
    /// fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
    ///     shapes.value("term", self.term);
    ///     shapes.log("log", 1, self.log.clone(), self.commit_index);
    /// }
    /// # }
    /// ```
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let _ = (disk, shapes);
    }

    /// Lists the node's unfinished work, such as `transaction 7`.
    ///
    /// Once all faults have ended and all clients are done, every item must eventually finish.
    /// Otherwise, the run fails with `LIVE-OPEN-WORK`.
    fn open_work(&self) -> Vec<String> {
        Vec::new()
    }
}

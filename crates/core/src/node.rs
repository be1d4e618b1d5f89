//! The [`Node`] trait: a server is plain state with handlers.

use std::fmt::Debug;
use std::hash::Hash;

use crate::{Api, Context, Data, Disk, NodeId, RequestId, Shapes};

/// The type of the requests to the node `N`.
pub type Request<N> = <<N as Node>::Api as Api>::Request;
/// The type of the responses of the node `N`.
pub type Response<N> = <<N as Node>::Api as Api>::Response;

/// A server, as a value: plain state, and handlers that turn an input into effects.
///
/// A node never uses a clock, a socket, a thread or a file directly: it calls the [`Context`]. **A
/// crash loses the fields of the struct. Data that was written to `cx.disk` and synced survives.**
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
    /// The requests and responses that the node serves.
    type Api: Api;
    /// The messages between nodes. You design this type.
    type Message: Data;
    /// The timers of the node. Each value is one timer: setting the same value again replaces the
    /// time at which the timer expires.
    type Timer: Data;
    /// The data that survives a crash: `()` for none, or a [`Wal`](crate::Wal).
    type Disk: Disk;

    /// Starts the node, for the first time and after every crash. `cx.disk` holds the data that
    /// survived.
    fn start(cx: &mut Context<Self>) -> Self;

    /// Handles a request of a client. Answer it once, now or later, with [`Context::reply`] or
    /// [`Context::reply_error`].
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request<Self>);

    /// Handles a message from a peer or from the node itself. Messages may arrive late, twice, or
    /// in a different order than they were sent.
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Self::Message);

    /// Handles an expired timer. A cancelled timer does not expire, and a timer that was set again
    /// expires at its new time only.
    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Self::Timer) {
        let _ = (cx, timer);
    }

    /// Returns the forged messages that this node can send in place of `message` when it lies: see
    /// [`Fault::Lie`](crate::Fault::Lie). Only a protocol that must survive lying nodes needs them.
    /// They may contain anything that a program can make up, but no signature of another node.
    fn lies(&self, message: &Self::Message) -> Vec<Self::Message> {
        let _ = message;
        Vec::new()
    }

    /// Names the parts of the state that pictures show: on the stage, in the viewer, and in a
    /// verdict. It has no effect on the run.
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

    /// Names the work that the node has begun, such as `transaction 7`. When all faults have ended
    /// and all clients are done, each of these must end: see `LIVE-OPEN-WORK`.
    fn open_work(&self) -> Vec<String> {
        Vec::new()
    }
}

//! The [`OpaqueNode`] trait, for nodes whose state cannot be cloned, compared or hashed.
//!
//! A server from an existing library can rarely implement [`Node`]: it is not `Clone`, its messages
//! are not `Hash`, and its storage owns its data. The simulator only needs to call handlers, so it
//! accepts this weaker trait, which every `Node` implements automatically.
//!
//! The explorer, turning-point analysis and Byzantine faults need to clone state, so they still
//! require a `Node`. Engines check for one with [`OpaqueNode::as_value`].

pub(crate) mod inner;
mod mixed;
mod naming;

use std::fmt::{self, Debug, Write as _};
use std::hash::Hasher;
use std::panic::Location;

pub use mixed::Mixed;

use crate::{Api, Context, Data, Disk, Fingerprint, MessageText, Node, NodeId, RequestId, Shapes};

/// The request type of node `N`.
pub type Request<N> = <<N as OpaqueNode>::Api as Api>::Request;
/// The response type of node `N`.
pub type Response<N> = <<N as OpaqueNode>::Api as Api>::Response;

/// A simulated server with the same handlers as a [`Node`], but fewer trait bounds.
///
/// Its state can be anything, such as a server from an existing library, and its messages only need
/// to implement `Clone` and `Debug`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a node",
    note = "implement `Node` for it, or `OpaqueNode` if it cannot be cloned and compared"
)]
pub trait OpaqueNode: Sized + 'static {
    /// The client API that the node serves.
    type Api: Api;
    /// The messages that nodes send each other.
    type Message: Clone + Debug + 'static;
    /// Identifies the node's timers.
    type Timer: Data;
    /// The node's persistent storage.
    type Disk: OpaqueDisk;

    /// Creates the node's in-memory state, at first boot and after every crash.
    fn start(cx: &mut Context<Self>) -> Self;

    /// Handles a client request. Reply to it once, from this handler or a later one.
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request<Self>);

    /// Handles a message from a peer or from the node itself.
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Self::Message);

    /// Handles a timer that has fired.
    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Self::Timer) {
        let _ = (cx, timer);
    }

    /// Called when the connection to `peer` breaks, which may lose messages in both directions.
    /// This happens only if the test models links as connections.
    fn on_disconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        let _ = (cx, peer);
    }

    /// Called when a broken connection to `peer` is re-established, before any message arrives on
    /// it. Over TCP, it is also called for the initial connection.
    fn on_reconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        let _ = (cx, peer);
    }

    /// Returns whether [`Context::sync`] is asynchronous. If so, the node keeps running during a
    /// sync, and [`on_synced`](Self::on_synced) is called once the writes are durable.
    fn syncs_in_background(&self) -> bool {
        false
    }

    /// Called when a background sync completes.
    fn on_synced(&mut self, cx: &mut Context<Self>) {
        let _ = cx;
    }

    /// Describes the state to show in failure timelines and diagrams, which cannot otherwise
    /// inspect an opaque node. This has no effect on the run.
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let _ = (disk, shapes);
    }

    /// See [`Node::open_work`].
    fn open_work(&self) -> Vec<String> {
        Vec::new()
    }

    /// Formats a message for failure timelines, which use the first word as the message's name.
    /// Defaults to the `Debug` output, starting at the innermost enum variant.
    fn show_message(message: &Self::Message) -> String {
        naming::from_variant(&format!("{message:?}"))
    }

    /// Whether the node is a [`Node`].
    #[doc(hidden)]
    const IS_VALUE: bool = false;

    /// Lets an engine use the node as a [`Node`], if it is one.
    #[doc(hidden)]
    fn as_value<E: WithValue>() -> Option<E::For<Self>> {
        None
    }

    /// The fingerprint of a message, and an estimate of its size.
    #[doc(hidden)]
    fn fingerprint(message: &Self::Message) -> (u64, u64) {
        let mut text = Hashed(Fingerprint::default(), 0);
        _ = write!(text, "{message:?}");
        (text.0.finish(), text.1)
    }
}

/// Builds the engine features that are available only for a [`Node`].
pub trait WithValue {
    /// The type that is built.
    type For<N: OpaqueNode>;
    /// Builds the value for node type `N`.
    fn of<N: Node>() -> Self::For<N>;
}

/// Like [`Disk`], but without the `Clone`, `Eq` and `Hash` bounds. Only engines call its methods.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a disk type",
    note = "use `()`, a `Wal`, or `splitbrain::own::Stored<{Self}>`"
)]
pub trait OpaqueDisk: Debug + Default + 'static {
    /// See [`Disk::unsynced`].
    fn unsynced_writes(&self) -> u32;
    /// See [`Disk::sync`].
    fn end_sync(&mut self, writes: u32);
    /// See [`Disk::crash`].
    fn lose_writes(&mut self, kept: u32, torn: bool);
    /// See [`Disk::rot`].
    fn damage_record(&mut self, pick: u64) -> bool;
    /// Whether an unsynced write removes the beginning of a log.
    #[doc(hidden)]
    fn compacts_log(&self) -> bool {
        false
    }
}

#[diagnostic::do_not_recommend]
impl<D: Disk> OpaqueDisk for D {
    #[inline]
    fn unsynced_writes(&self) -> u32 {
        self.unsynced()
    }
    fn end_sync(&mut self, writes: u32) {
        self.sync(writes);
    }
    fn lose_writes(&mut self, kept: u32, torn: bool) {
        self.crash(kept, torn);
    }
    fn damage_record(&mut self, pick: u64) -> bool {
        self.rot(pick)
    }
    fn compacts_log(&self) -> bool {
        self.is_compacting()
    }
}

#[diagnostic::do_not_recommend]
impl<N: Node> OpaqueNode for N {
    type Api = <N as Node>::Api;
    type Message = <N as Node>::Message;
    type Timer = <N as Node>::Timer;
    type Disk = <N as Node>::Disk;

    const IS_VALUE: bool = true;

    fn start(cx: &mut Context<Self>) -> Self {
        <N as Node>::start(cx)
    }
    #[inline]
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request<Self>) {
        Node::on_request(self, cx, id, request);
    }
    #[inline]
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: <N as Node>::Message) {
        Node::on_message(self, cx, from, message);
    }
    #[inline]
    fn on_timer(&mut self, cx: &mut Context<Self>, timer: <N as Node>::Timer) {
        Node::on_timer(self, cx, timer);
    }
    fn show_shapes(&self, disk: &<N as Node>::Disk, shapes: &mut Shapes) {
        Node::show_shapes(self, disk, shapes);
    }
    fn open_work(&self) -> Vec<String> {
        Node::open_work(self)
    }
    fn show_message(message: &<N as Node>::Message) -> String {
        format!("{message:?}")
    }
    fn as_value<E: WithValue>() -> Option<E::For<Self>> {
        Some(E::of::<N>())
    }
    #[inline]
    fn fingerprint(message: &<N as Node>::Message) -> (u64, u64) {
        Fingerprint::of(message)
    }
}

/// The source of an effect that an adapter requests. Stories show no line for it.
pub const NO_LINE: &Location<'_> = Location::caller();

/// The source of an effect of the node `N`, unless it has none.
#[inline]
pub fn source<N: OpaqueNode>(at: &'static Location<'static>) -> Option<&'static Location<'static>> {
    Some(at).filter(|_| N::IS_VALUE || at.file() != NO_LINE.file())
}

/// The text of a message for a trace. Its label is its first word.
pub fn message_text(body: String) -> MessageText {
    let word = naming::word(&body);
    MessageText { label: if word.is_empty() { "message" } else { word }.into(), body }
}

/// The fingerprint of a text, and its length.
struct Hashed(Fingerprint, u64);

impl fmt::Write for Hashed {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write(text.as_bytes());
        self.1 += text.len() as u64;
        Ok(())
    }
}

//! Type-erased nodes, which let an engine be compiled once per workload instead of once per node.
//!
//! Compiling a generic engine for hundreds of node types takes minutes, although most of them run
//! only briefly. [`Erased`] avoids this by storing its state, messages, timers and disk as trait
//! objects that can be cloned, compared, hashed and printed.
//!
//! An erased node behaves exactly like the original, and its runs have the same digests. However,
//! every handler call allocates, so prefer the concrete node type for long runs.

use std::any::Any;
use std::cell::Cell;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use crate::{Api, Context, Data, Disk, Effect, Node, NodeId, RequestId, Shapes, Time};

std::thread_local! {
    static LATEST_HANDLER: Cell<(NodeId, Time)> = const { Cell::new((NodeId(0), Time::ZERO)) };
}

/// The node and the time of the handler that an [`Erased`] node is running on this thread.
///
/// The guide uses it to place a reader's rule in a run, even in a function that has no context.
pub fn running_handler() -> (NodeId, Time) {
    LATEST_HANDLER.get()
}

/// A node whose type can be erased. The bounds, which any plain data satisfies, allow its messages
/// and timers to be shared between threads.
pub trait Erasable: Node<Message: Send + Sync, Timer: Send + Sync, Disk: Send> + Send {}
impl<N: Node<Message: Send + Sync, Timer: Send + Sync, Disk: Send> + Send> Erasable for N {}

/// The operations on a message or a timer whose type is erased.
trait AnyData: Any + Send + Sync + fmt::Debug {
    fn compare(&self, other: &dyn Any) -> Ordering;
    fn feed(&self, hasher: &mut dyn Hasher);
}

impl<T: Data + Send + Sync> AnyData for T {
    fn compare(&self, other: &dyn Any) -> Ordering {
        // Both values come from the same node, so they always have the same type.
        other.downcast_ref::<T>().map_or(Ordering::Less, |other| self.cmp(other))
    }

    fn feed(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

/// A type-erased message or timer, used by an [`Erased`] node.
#[derive(Clone)]
pub struct ErasedData(Arc<dyn AnyData>);

impl ErasedData {
    fn new<T: Data + Send + Sync>(value: T) -> Self {
        Self(Arc::new(value))
    }

    fn into_typed<T: Data + Send + Sync>(self) -> T {
        let any: Arc<dyn Any + Send + Sync> = self.0;
        Arc::unwrap_or_clone(any.downcast::<T>().expect("a node gets only its own values"))
    }

    fn as_any(&self) -> &dyn Any {
        &*self.0
    }
}

impl PartialEq for ErasedData {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for ErasedData {}

impl PartialOrd for ErasedData {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for ErasedData {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.compare(other.as_any())
    }
}

impl Hash for ErasedData {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.feed(state);
    }
}

impl fmt::Debug for ErasedData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The operations on a disk whose type is erased.
trait AnyDisk: Any + Send + fmt::Debug {
    fn copy(&self) -> Box<dyn AnyDisk>;
    fn equals(&self, other: &dyn Any) -> bool;
    fn feed(&self, hasher: &mut dyn Hasher);
    fn unsynced(&self) -> u32;
    fn sync(&mut self, writes: u32);
    /// Returns whether the disk is now empty, as if it had never been written to.
    fn crash(&mut self, kept: u32, torn: bool) -> bool;
    fn rot(&mut self, pick: u64) -> bool;
}

impl<D: Disk + Send> AnyDisk for D {
    fn copy(&self) -> Box<dyn AnyDisk> {
        Box::new(self.clone())
    }

    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref::<D>().is_some_and(|other| self == other)
    }

    fn feed(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }

    fn unsynced(&self) -> u32 {
        Disk::unsynced(self)
    }

    fn sync(&mut self, writes: u32) {
        Disk::sync(self, writes);
    }

    fn crash(&mut self, kept: u32, torn: bool) -> bool {
        Disk::crash(self, kept, torn);
        *self == D::default()
    }

    fn rot(&mut self, pick: u64) -> bool {
        Disk::rot(self, pick)
    }
}

/// The disk of an [`Erased`] node. An empty disk is always `None`, so two empty disks are equal
/// (`==`).
#[derive(Default)]
pub struct ErasedDisk(Option<Box<dyn AnyDisk>>);

impl Clone for ErasedDisk {
    fn clone(&self) -> Self {
        Self(self.0.as_ref().map(|disk| disk.copy()))
    }
}

impl PartialEq for ErasedDisk {
    fn eq(&self, other: &Self) -> bool {
        match (&self.0, &other.0) {
            (None, None) => true,
            (Some(one), Some(other)) => one.equals(&**other as &dyn Any),
            _ => false,
        }
    }
}

impl Eq for ErasedDisk {}

impl Hash for ErasedDisk {
    fn hash<H: Hasher>(&self, state: &mut H) {
        if let Some(disk) = &self.0 {
            disk.feed(state);
        }
    }
}

impl fmt::Debug for ErasedDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(disk) => disk.fmt(f),
            None => f.write_str("empty"),
        }
    }
}

impl Disk for ErasedDisk {
    fn unsynced(&self) -> u32 {
        self.0.as_ref().map_or(0, |disk| disk.unsynced())
    }

    fn sync(&mut self, writes: u32) {
        if let Some(disk) = &mut self.0 {
            disk.sync(writes);
        }
    }

    fn crash(&mut self, kept: u32, torn: bool) {
        if self.0.as_mut().is_some_and(|disk| disk.crash(kept, torn)) {
            self.0 = None;
        }
    }

    fn rot(&mut self, pick: u64) -> bool {
        self.0.as_mut().is_some_and(|disk| disk.rot(pick))
    }
}

/// An input of a node, with the data for its handler.
enum Call<A: Api> {
    Request(RequestId, A::Request),
    Message(NodeId, ErasedData),
    Timer(ErasedData),
}

/// The operations on a node whose type is erased.
trait AnyNode<A: Api>: Any + Send + fmt::Debug {
    fn copy(&self) -> Box<dyn AnyNode<A>>;
    fn equals(&self, other: &dyn Any) -> bool;
    fn feed(&self, hasher: &mut dyn Hasher);
    fn handle(&mut self, cx: &mut Context<Erased<A>>, call: Call<A>);
    fn lies(&self, message: &ErasedData) -> Vec<ErasedData>;
    fn show_shapes(&self, disk: &ErasedDisk, shapes: &mut Shapes);
    fn open_work(&self) -> Vec<String>;
}

impl<N: Erasable> AnyNode<N::Api> for N {
    fn copy(&self) -> Box<dyn AnyNode<N::Api>> {
        Box::new(self.clone())
    }

    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref::<N>().is_some_and(|other| self == other)
    }

    fn feed(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }

    fn handle(&mut self, cx: &mut Context<Erased<N::Api>>, call: Call<N::Api>) {
        let mut typed = Typed::<N>::new(cx);
        let cx = &mut typed.cx;
        match call {
            Call::Request(id, request) => self.on_request(cx, id, request),
            Call::Message(from, message) => self.on_message(cx, from, message.into_typed()),
            Call::Timer(timer) => self.on_timer(cx, timer.into_typed()),
        }
    }

    fn lies(&self, message: &ErasedData) -> Vec<ErasedData> {
        let message = message.as_any().downcast_ref::<N::Message>();
        let lies = message.map_or_else(Vec::new, |message| Node::lies(self, message));
        lies.into_iter().map(ErasedData::new).collect()
    }

    fn show_shapes(&self, disk: &ErasedDisk, shapes: &mut Shapes) {
        let typed = disk.0.as_deref().and_then(|disk| (disk as &dyn Any).downcast_ref());
        Node::show_shapes(self, typed.unwrap_or(&N::Disk::default()), shapes);
    }

    fn open_work(&self) -> Vec<String> {
        Node::open_work(self)
    }
}

/// The typed context for a handler of the original node. When this context is dropped, even by a
/// panic, the erased context gets the handler's disk writes and effects.
struct Typed<'a, N: Erasable> {
    cx: Context<N>,
    erased: &'a mut Context<Erased<N::Api>>,
}

impl<'a, N: Erasable> Typed<'a, N> {
    fn new(erased: &'a mut Context<Erased<N::Api>>) -> Self {
        LATEST_HANDLER.set((erased.id(), erased.peek_now()));

        let disk = erased.disk.0.take().map_or_else(N::Disk::default, |disk| {
            let disk: Box<dyn Any> = disk;
            *disk.downcast::<N::Disk>().expect("a node gets only its own disk")
        });
        Self { cx: erased.with_disk(disk), erased }
    }
}

impl<N: Erasable> Drop for Typed<'_, N> {
    fn drop(&mut self) {
        let erase = |effect: Effect<N>| effect.convert(ErasedData::new, ErasedData::new);
        let effects = self.cx.effects().drain(..).map(erase).collect();
        self.erased.take_back(&mut self.cx, effects);
        let disk = std::mem::take(&mut self.cx.disk);
        if disk != N::Disk::default() {
            self.erased.disk.0 = Some(Box::new(disk));
        }
    }
}

/// A type-erased node that serves the API `A`.
pub struct Erased<A: Api>(Box<dyn AnyNode<A>>);

/// The function that starts an [`Erased`] node. An engine calls it in place of [`Node::start`].
pub type Start<N> = fn(&mut Context<N>) -> N;

impl<A: Api> Erased<A> {
    /// Starts a node of type `N` and erases its type.
    pub fn start_as<N: Erasable + Node<Api = A>>(cx: &mut Context<Self>) -> Self {
        let mut typed = Typed::<N>::new(cx);
        Self(Box::new(N::start(&mut typed.cx)))
    }

    /// Returns the wrapped node, for downcasting.
    pub fn as_any(&self) -> &dyn Any {
        &*self.0
    }
}

impl<A: Api> Clone for Erased<A> {
    fn clone(&self) -> Self {
        Self(self.0.copy())
    }
}

impl<A: Api> PartialEq for Erased<A> {
    fn eq(&self, other: &Self) -> bool {
        self.0.equals(other.as_any())
    }
}

impl<A: Api> Eq for Erased<A> {}

impl<A: Api> Hash for Erased<A> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.feed(state);
    }
}

impl<A: Api> fmt::Debug for Erased<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<A: Api> Node for Erased<A> {
    type Api = A;
    type Message = ErasedData;
    type Timer = ErasedData;
    type Disk = ErasedDisk;

    /// Never called, because only [`start_as`](Self::start_as) knows the type of the node.
    fn start(_: &mut Context<Self>) -> Self {
        unreachable!("an engine starts it by `start_as`")
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: A::Request) {
        self.0.handle(cx, Call::Request(id, request));
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: ErasedData) {
        self.0.handle(cx, Call::Message(from, message));
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: ErasedData) {
        self.0.handle(cx, Call::Timer(timer));
    }

    fn lies(&self, message: &ErasedData) -> Vec<ErasedData> {
        self.0.lies(message)
    }

    fn show_shapes(&self, disk: &ErasedDisk, shapes: &mut Shapes) {
        self.0.show_shapes(disk, shapes);
    }

    fn open_work(&self) -> Vec<String> {
        self.0.open_work()
    }
}

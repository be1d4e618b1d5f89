//! Which sources of randomness and time repeat with the feature `seeded`, and what the check says
//! about the others.

#![cfg(feature = "sources")]
#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "they are what it tests")]

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Instant, SystemTime};

use splitbrain::own::OpaqueNode;
use splitbrain::workload::echo::{Echo, Request, Response};
use splitbrain::{Context, NodeId, RequestId, Shapes, Test};

fn order<H: BuildHasher + Default>() -> String {
    format!("{:?}", HashSet::<u8, H>::from_iter(0..20))
}

static COUNTER: AtomicU64 = AtomicU64::new(0);

const SOURCES: [fn() -> String; 11] = [
    order::<RandomState>,
    || rand08::random::<u64>().to_string(),
    || rand09::random::<u64>().to_string(),
    || format!("{:?}", Instant::now()),
    || format!("{:?}", SystemTime::now()),
    order::<ahash::RandomState>,
    order::<foldhash::fast::RandomState>,
    || fastrand::u64(..).to_string(),
    || format!("{:p}", &COUNTER),
    || COUNTER.fetch_add(1, Ordering::Relaxed).to_string(),
    || std::process::id().to_string(),
];

/// With each request, it sends itself what a source gives.
struct Teller<const SOURCE: usize>;

impl<const SOURCE: usize> OpaqueNode for Teller<SOURCE> {
    type Api = Echo;
    type Message = String;
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        cx.send(cx.id(), SOURCES[SOURCE]());
        cx.reply(id, Response::EchoOk { echo });
    }
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, _: String) {}
}

fn repeated<const SOURCE: usize>() -> String {
    let text = Test::<Teller<SOURCE>>::new().seeds(0..3).repeat().to_string();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

macro_rules! sources {
    ($($name:ident: $source:literal => $said:literal,)*) => {$(
        #[test]
        fn $name() {
            let text = repeated::<$source>();
            assert!(text.contains($said), "{text}");
            assert!(text.starts_with('✓') || text.contains("tests/sources.rs:"), "{text}");
        }
    )*};
}

sources! {
    hash_map_repeats: 0 => "3 of 3",
    rand_0_8_repeats: 1 => "3 of 3",
    rand_0_9_repeats: 2 => "3 of 3",
    instant_repeats: 3 => "3 of 3",
    system_time_repeats: 4 => "3 of 3",
    ahash_is_named: 5 => "ahash",
    foldhash_is_named: 6 => "foldhash",
    fastrand_is_named: 7 => "fastrand",
    an_address_is_named: 8 => "a memory address",
    a_static_is_named: 9 => "a static variable that persists",
    the_process_id_is_named: 10 => "the process ID",
}

#[test]
fn an_ordinary_test_names_the_source_too() {
    let screen = Test::<Teller<9>>::new().seeds(0..3).run().to_string();
    assert!(
        screen.contains("NODE-NONDET") && screen.contains("likely source: a static"),
        "{screen}"
    );
}

/// It answers wrongly, always in the same way. What it logs and shows differs in each run.
struct Mute(u64);

impl OpaqueNode for Mute {
    type Api = Echo;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self(0)
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        self.0 = COUNTER.fetch_add(1, Ordering::Relaxed);
        splitbrain::story::logged(file!(), line!(), self.0.to_string());
        cx.reply(id, Response::EchoOk { echo: Default::default() });
    }
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        shapes.value("requests", self.0);
    }
}

#[test]
fn what_a_node_logs_and_shows_hides_no_finding() {
    let screen = Test::<Mute>::new().seeds(0..3).run().to_string();
    assert!(screen.starts_with("✗ Mute  ECHO-"), "{screen}");
}

#[test]
fn a_later_call_in_one_test_is_repeated_by_itself() {
    assert!(repeated::<10>().starts_with('✗'));
    assert!(repeated::<1>().starts_with('✓'));
}

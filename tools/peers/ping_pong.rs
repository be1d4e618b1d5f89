//! The ping-pong benchmark: all simulators do the same work.
//!
//! The nodes form a ring. Each node always has [`OUTSTANDING`] open requests to its right
//! neighbour: it sends `Ping`, the neighbour answers `Pong`, and the next `Ping` follows at once.
//! So every node sends requests and answers. Messages are typed, all links have the same delay, and
//! no message is lost. A run covers a span of simulated time. It is repeated with longer spans
//! until it takes long enough to be measured. Then the best of a few runs counts, because
//! disturbances can only make a run slower.

use std::time::{Duration, Instant};

/// The number of open requests of each node.
pub(crate) const OUTSTANDING: u32 = 1;

/// The numbers of nodes in the ring.
const NODES: [u16; 3] = [2, 5, 100];
/// The delays of a message, in simulated milliseconds.
const LATENCIES_MS: [u64; 3] = [1, 10, 100];

/// One configuration.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Setting {
    /// The number of nodes.
    pub(crate) nodes: u16,
    /// The delay of each message.
    pub(crate) latency: Duration,
}

/// Measures `run` in every configuration and prints a line of JSON for each. `run` simulates the
/// given span and returns the number of delivered messages.
pub(crate) fn measure(bench: &str, mut run: impl FnMut(Setting, Duration) -> u64) {
    let quick = std::env::args().any(|argument| argument == "--quick");
    let (enough, repetitions) =
        if quick { (Duration::from_millis(50), 1) } else { (Duration::from_millis(500), 3) };
    for nodes in NODES {
        for latency_ms in LATENCIES_MS {
            let setting = Setting { nodes, latency: Duration::from_millis(latency_ms) };
            let mut timed = |span| {
                let begun = Instant::now();
                let messages = run(setting, span);
                (begun.elapsed(), messages)
            };
            let mut span = setting.latency * 10;
            let mut best = timed(span);
            while best.0 < enough {
                span *= 4;
                best = timed(span);
            }
            // A run this long need not be repeated.
            if best.0 < enough * 4 {
                best = (1..repetitions).map(|_| timed(span)).fold(best, Ord::min);
            }
            let (time, messages) = best;
            let rate = u128::from(messages) * 1_000_000_000 / time.as_nanos().max(1);
            println!(
                "{{\"bench\":\"{bench}\",\"nodes\":{nodes},\"latency_ms\":{latency_ms},\
                 \"messages\":{messages},\"seconds\":{}.{:06},\"messages_per_s\":{rate}}}",
                time.as_secs(),
                time.subsec_micros(),
            );
        }
    }
}

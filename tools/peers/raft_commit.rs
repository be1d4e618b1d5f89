//! The Raft benchmark: all implementations of Raft do the same work.
//!
//! Three servers run in one process, on one thread. The benchmark moves the messages itself; no
//! message is lost, and no disk or clock is used. It proposes a batch of commands of 16 bytes to
//! the leader, and moves messages until no server has anything left to send. Then the leader must
//! have applied the batch. The result is the processor time of all three servers per command. It is
//! the time of this thread only, so other programs on the machine disturb it little. The best of a
//! few runs counts.

use std::time::Instant;

/// The number of servers.
pub(crate) const SERVERS: u16 = 3;
/// The size of a command, in bytes.
pub(crate) const PAYLOAD: usize = 16;

/// The numbers of commands per batch.
const BATCHES: [u64; 4] = [1, 16, 256, 1024];

/// A cluster to be measured.
pub(crate) trait Cluster {
    /// The number of commands that are measured for each size of batch. Slow clusters have a
    /// smaller number.
    const COMMANDS: u64 = 1_000_000;
    /// A new cluster with an elected leader.
    fn elected() -> Self;
    /// Commits a batch of this many commands, and returns the number of messages that this took.
    fn commit(&mut self, batch: u64) -> u64;
}

/// Measures the cluster for every size of batch and prints a line of JSON for each.
pub(crate) fn measure<C: Cluster>(bench: &str) {
    let quick = std::env::args().any(|argument| argument == "--quick");
    let (wanted, repetitions) = if quick { (C::COMMANDS / 10, 1) } else { (C::COMMANDS, 5) };
    for batch in BATCHES {
        let rounds = (wanted / batch).max(10);
        let mut best = u64::MAX;
        let mut messages = 0;
        for _ in 0..repetitions {
            let mut cluster = C::elected();
            (0..rounds / 10).for_each(|_| _ = cluster.commit(batch));
            let begun = Clock::read();
            messages = (0..rounds).map(|_| cluster.commit(batch)).sum();
            best = best.min(begun.nanos());
        }
        let commands = rounds * batch;
        println!(
            "{{\"bench\":\"{bench}\",\"batch\":{batch},\"cpu_ns_per_command\":{},\
             \"messages_per_1000\":{}}}",
            best / commands,
            messages * 1_000 / commands,
        );
    }
}

/// The processor time of this thread if the system reports it, and the elapsed time otherwise.
enum Clock {
    Cpu(u64),
    Wall(Instant),
}

impl Clock {
    fn read() -> Self {
        cpu().map_or_else(|| Self::Wall(Instant::now()), Self::Cpu)
    }

    fn nanos(&self) -> u64 {
        match self {
            Self::Cpu(begun) => cpu().unwrap_or(*begun) - begun,
            Self::Wall(begun) => u64::try_from(begun.elapsed().as_nanos()).unwrap_or(u64::MAX),
        }
    }
}

/// The processor time of this thread in nanoseconds; only Linux reports it.
fn cpu() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    text.split_whitespace().next()?.parse().ok()
}

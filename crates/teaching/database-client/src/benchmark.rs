//! Measures servers in real time. The learner's database, Redis and etcd all get the same requests.
//!
//! splitbrain starts and kills the servers, and reads the results as TOML.

mod client;
mod grpc;

use std::net::SocketAddr;
use std::sync::mpsc::channel;
use std::thread;
use std::time::{Duration, Instant};

use crate::Result;
use client::{Client, Protocol};

const CONNECTIONS: usize = 16;
const KEYS: usize = 32;
const VALUE_BYTES: usize = 100;

const THROUGHPUT_TIME: Duration = Duration::from_millis(1_500);
const LATENCY_TIME: Duration = Duration::from_secs(1);
/// How long the servers may take to start, or to elect a leader.
const ELECTION_TIME: Duration = Duration::from_secs(15);
/// The time between two attempts to write while there may be no leader.
const PACE: Duration = Duration::from_millis(20);

/// The servers under test. Each connection starts at the first one.
struct Servers {
    protocol: Protocol,
    addresses: Vec<SocketAddr>,
}

#[derive(Clone, Copy)]
enum Operation {
    Write,
    Read,
}

#[derive(Default)]
struct Samples {
    /// The latency of each successful request.
    latencies: Vec<Duration>,
    failed: usize,
}

/// Returns as soon as any of the servers has acknowledged a write.
pub(crate) fn wait_for_write(protocol: &str, addresses: &[SocketAddr]) -> Result {
    let protocol = Protocol::named(protocol)?;
    let (sender, acknowledged) = channel();
    let start = Instant::now();

    // A request that was forwarded to a dead leader can hang, so no attempt waits for another.
    while start.elapsed() < ELECTION_TIME {
        for &address in addresses {
            let sender = sender.clone();
            thread::spawn(move || {
                let is_written = Client::new(protocol, &[address]).write("probe", b"1");
                is_written.then(|| sender.send(()))
            });
        }

        if acknowledged.recv_timeout(PACE).is_ok() {
            return Ok(());
        }
    }

    Err(format!("no server acknowledged a write within {} s", ELECTION_TIME.as_secs()).into())
}

/// Prints the throughput and the latencies.
pub(crate) fn measure(protocol: &str, addresses: Vec<SocketAddr>) -> Result {
    let mut servers = Servers { protocol: Protocol::named(protocol)?, addresses };
    servers.write_keys_to_read()?;
    servers.put_leader_first();

    let mut failed = 0;
    for (name, operation) in [("write", Operation::Write), ("read", Operation::Read)] {
        let (busy, elapsed) = servers.load(operation, CONNECTIONS, THROUGHPUT_TIME)?;
        let (alone, _) = servers.load(operation, 1, LATENCY_TIME)?;
        failed += busy.failed + alone.failed;

        let per_second = busy.latencies.len() as u128 * 1_000_000 / elapsed.as_micros();
        let [p50, p99] = [50, 99].map(|percent| percentile(&alone.latencies, percent).as_micros());
        println!("{name} = {{ per_second = {per_second}, p50_us = {p50}, p99_us = {p99} }}");
    }

    println!("failed_requests = {failed}");
    Ok(())
}

/// Prints how the figures are measured.
pub(crate) fn print_method() {
    println!(
        "One client program sends the same requests to every system over loopback, with \
         {VALUE_BYTES}-byte values and no pipelining. Throughput is measured with {CONNECTIONS} \
         connections for {THROUGHPUT_TIME:?}, and latency with one for {LATENCY_TIME:?}. Only \
         successful requests count, and every read is compared with what was written. Requests go \
         to the server that accepts writes, or to the fastest if several do."
    );
}

impl Servers {
    fn write_keys_to_read(&self) -> Result {
        let mut client = Client::new(self.protocol, &self.addresses);
        let start = Instant::now();

        for number in 0..KEYS {
            while !client.write(&key_to_read(number), &value(number)) {
                if start.elapsed() > ELECTION_TIME {
                    return Err("the servers stopped accepting writes".into());
                }
                thread::sleep(PACE);
            }
        }
        Ok(())
    }

    /// A follower either rejects requests, or needs a further round trip to the leader.
    fn put_leader_first(&mut self) {
        let protocol = self.protocol;

        self.addresses.sort_by_cached_key(|&address| {
            let mut client = Client::new(protocol, &[address]);
            if !client.write("probe", b"1") {
                return Duration::MAX;
            }

            let latencies = (0..KEYS).map(|number| {
                let start = Instant::now();
                client.read(&key_to_read(number)).map(|_| start.elapsed())
            });
            let latencies: Option<Vec<_>> = latencies.collect();
            latencies.map_or(Duration::MAX, |latencies| percentile(&latencies, 50))
        });
    }

    /// Also returns how long it took until the last response had arrived.
    fn load(
        &self,
        operation: Operation,
        connections: usize,
        time: Duration,
    ) -> Result<(Samples, Duration)> {
        let start = Instant::now();
        let results = thread::scope(|scope| {
            let spawn = |index| scope.spawn(move || self.repeat(operation, index, start + time));
            let threads = Vec::from_iter((0..connections).map(spawn));
            Vec::from_iter(threads.into_iter().map(thread::ScopedJoinHandle::join))
        });
        let elapsed = start.elapsed();

        let mut all = Samples::default();
        for result in results {
            let samples = result.map_err(|_| "a connection's thread panicked")??;
            all.latencies.extend(samples.latencies);
            all.failed += samples.failed;
        }

        if all.latencies.is_empty() {
            return Err(format!("all {} requests of a measurement failed", all.failed).into());
        }
        Ok((all, elapsed))
    }

    /// Sends one request after another on one connection. A wrong value is an error.
    fn repeat(&self, operation: Operation, index: usize, end: Instant) -> Result<Samples, String> {
        let mut client = Client::new(self.protocol, &self.addresses);
        let mut samples = Samples::default();

        for number in (0..).take_while(|_| Instant::now() < end) {
            let slot = number % KEYS;
            let (key, value) = match operation {
                Operation::Write => (format!("write-{index}-{slot}"), value(number)),
                Operation::Read => (key_to_read(slot), value(slot)),
            };

            let start = Instant::now();
            let has_succeeded = match operation {
                Operation::Write => client.write(&key, &value),
                Operation::Read => match client.read(&key) {
                    Some(found) if found != value => {
                        return Err(format!("a read of {key} did not return what was written"));
                    }
                    found => found.is_some(),
                },
            };

            if has_succeeded {
                samples.latencies.push(start.elapsed());
            } else {
                samples.failed += 1;
                thread::sleep(Duration::from_millis(1));
            }
        }

        Ok(samples)
    }
}

fn key_to_read(number: usize) -> String {
    format!("read-{number}")
}

fn value(number: usize) -> Vec<u8> {
    format!("{number:0VALUE_BYTES$}").into_bytes()
}

/// The smallest latency that this share of the requests did not exceed.
fn percentile(latencies: &[Duration], percent: usize) -> Duration {
    let mut sorted = latencies.to_vec();
    sorted.sort_unstable();

    let rank = (sorted.len() * percent).div_ceil(100);
    sorted.get(rank.saturating_sub(1)).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use super::*;

    /// A server that gives the same response to every request.
    fn server(response: &'static str) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();

        thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                while stream.read(&mut [0; 1_000]).is_ok_and(|length| length > 0) {
                    _ = stream.write_all(response.as_bytes());
                }
            }
        });
        address
    }

    #[test]
    fn a_client_moves_on_from_a_follower() {
        let addresses = [server("-TRYAGAIN no\r\n"), server("+OK\r\n")];
        let mut client = Client::new(Protocol::Resp, &addresses);

        assert_eq!([(); 3].map(|()| client.write("a", b"1")), [false, true, true]);
    }

    #[test]
    fn a_wrong_value_ends_the_benchmark() {
        for response in ["$1\r\nx\r\n", "$-1\r\n"] {
            let servers = Servers { protocol: Protocol::Resp, addresses: vec![server(response)] };
            let result = servers.repeat(Operation::Read, 0, Instant::now() + ELECTION_TIME);
            assert!(result.is_err(), "{response}");
        }
    }

    #[test]
    fn percentiles_use_the_nearest_rank() {
        let latencies = Vec::from_iter((1..=200).rev().map(Duration::from_millis));
        assert_eq!([50, 99].map(|it| percentile(&latencies, it).as_millis()), [100, 198]);
    }
}

//! Benchmarks real servers on the local machine.
//!
//! The load is closed-loop: each client waits for a response before sending its next request. A
//! server stall therefore delays only one request per client, and the latencies understate it.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpListener};
use std::time::{Duration, Instant};
use std::{fs, thread};

use super::servers::{Client, Servers};

const CLIENTS: usize = 48;
const KEYS: usize = 1_000;
const VALUE_BYTES: usize = 100;

/// Prints the results as a Markdown table, followed by a description of the machine.
pub(super) fn run(count: u16, seconds: u16) -> io::Result<()> {
    let listeners = (0..2 * count).map(|_| TcpListener::bind("127.0.0.1:0"));
    let listeners = listeners.collect::<io::Result<Vec<_>>>()?;
    let free = listeners.iter().map(TcpListener::local_addr).collect::<io::Result<Vec<_>>>()?;
    drop(listeners);
    // The temporary directory may be in memory, where a sync costs nothing.
    let data = std::env::current_exe()?.with_file_name(format!("bench-{}", std::process::id()));
    let addresses = free.as_chunks().0;
    let mut servers = Servers {
        addresses: addresses.into(),
        data: data.clone(),
        is_quiet: true,
        children: vec![],
    };
    let lasts = Duration::from_secs(seconds.into());
    let value = format!(" {}", "x".repeat(VALUE_BYTES));
    let rows = servers.start().and_then(|()| {
        Ok(row(addresses, ("SET", &value), lasts)? + &row(addresses, ("GET", ""), lasts)?)
    });
    drop(servers);
    _ = fs::remove_dir_all(data);
    writeln!(
        io::stdout(),
        "| command | responses per second | median | p99 | errors \
         |\n|---|--:|--:|--:|--:|\n{}\n{} and {CLIENTS} clients on one machine ({}), \
         for {seconds} s each. Each client has one request in flight, for one of {KEYS} keys with \
         {VALUE_BYTES}-byte values.",
        rows?,
        if count == 1 { "One server" } else { "Three servers" },
        machine()
    )
}

/// Benchmarks one command for the given duration, and returns a table row.
#[expect(clippy::disallowed_methods, reason = "it measures real time")]
fn row(
    addresses: &[[SocketAddr; 2]],
    (command, value): (&str, &str),
    lasts: Duration,
) -> io::Result<String> {
    let begun = Instant::now();
    let client = |number: usize| -> io::Result<Vec<Option<Duration>>> {
        let mut client = Client::connect(addresses[number % addresses.len()][0])?;
        let keys = (number..).step_by(CLIENTS + 1).take_while(|_| begun.elapsed() < lasts);
        let timed = |key: usize| {
            let sent = Instant::now();
            let is_done = client.ask(&format!("{command} key{}{value}", key % KEYS))?;
            Ok(is_done.then(|| sent.elapsed()))
        };
        keys.map(timed).collect()
    };
    let all = thread::scope(|scope| {
        let threads = Vec::from_iter((0..CLIENTS).map(|at| scope.spawn(move || client(at))));
        let ended = threads.into_iter().map(|it| it.join().expect("a client does not panic"));
        ended.collect::<io::Result<Vec<_>>>()
    })?;
    let (took, all) = (begun.elapsed(), all.concat());
    let mut times: Vec<Duration> = all.iter().copied().flatten().collect();
    times.sort_unstable();
    let at = |percent: usize| {
        let micros = times.get(times.len() * percent / 100).map_or(0, Duration::as_micros);
        format!("{}.{} ms", micros / 1_000, micros / 100 % 10)
    };
    let rate = times.len() as u128 * 1_000 / took.as_millis().max(1);
    Ok(format!(
        "| `{command}` | {rate} | {} | {} | {} |\n",
        at(50),
        at(99),
        all.len() - times.len()
    ))
}

/// `2 cores, Intel(R) Xeon(R) Processor @ 2.00GHz, linux`
fn machine() -> String {
    let info = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = info.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = model.map_or(std::env::consts::ARCH, |(_, model)| model);
    let cores = thread::available_parallelism().map_or(1, usize::from);
    format!("{cores} core{}, {model}, {}", if cores == 1 { "" } else { "s" }, std::env::consts::OS)
}

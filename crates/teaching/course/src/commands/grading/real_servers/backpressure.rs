//! The trials of limits and backpressure: one connection misbehaves, and others must not notice.

use std::time::Duration;

use anyhow::Result;
use nix::sys::signal::Signal;
use splitbrain_core::{Rng, ms};

use super::client::{OK, bulk, encoded};
use super::cluster::{Cluster, N1, N2, N3};
use super::resource_usage::memory_kb;

/// A server that has grown so much has missed its limit. More would only harm this machine.
const GROWTH_KB_MAX: u64 = 150_000;
/// A server has stopped queueing responses if it grows by less than one step in this time.
const STEADY: Duration = Duration::from_secs(3);
const GROWTH_KB_STEP: u64 = 1_000;

pub(super) fn absurd_input(cluster: &mut Cluster<'_>, seed: u64) -> Result<()> {
    cluster.start(N2)?;
    cluster.start(N1)?.insist("SET a 1", OK)?;
    for (what, bytes) in [
        ("a header declaring a 900 TB string", "*1\r\n$900000000000000\r\n"),
        ("a header declaring a 1 GB string", "*1\r\n$1000000000\r\n"),
        ("a header declaring a billion arguments", "*1000000000\r\n"),
        ("a length that overflows an integer", "*1\r\n$99999999999999999999999\r\n"),
        ("a negative length", "*1\r\n$-7\r\n"),
        ("4 MB without a line break", &"x".repeat(4_000_000)),
        ("a length with 4 MB of digits", &format!("*1\r\n${}", "1".repeat(4_000_000))),
    ] {
        cluster.moment = format!("after {what}, ");
        cluster.client(N1)?.is_refused(bytes.as_bytes())?;
        cluster.client(N1)?.insist("GET a", &bulk("1"))?;
    }
    cluster.moment = "after garbage was sent to the peer port, ".into();
    let mut rng = Rng::new(seed);
    let random = Vec::from_iter((0..64).flat_map(|_| rng.next_u64().to_le_bytes()));
    for garbage in [&b"GET / HTTP/1.1\r\n\r\n"[..], &[0xff; 64], &[0; 64], &random] {
        cluster.stranger(N1)?.send(garbage)?;
    }
    cluster.site.wait(ms(200))?;
    cluster.client(N1)?.insist("GET a", &bulk("1"))?;
    cluster.moment = "while 100 clients were stalled mid-command, ".into();
    let mut slow = (0..100).map(|_| cluster.client(N1)).collect::<Result<Vec<_>>>()?;
    slow.iter_mut().try_for_each(|it| it.send(b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$5\r\nha"))?;
    cluster.client(N1)?.insist("GET a", &bulk("1"))?;
    cluster.moment = "after clients disconnected in the middle of a SET, ".into();
    drop(slow);
    cluster.site.wait(ms(200))?;
    cluster.client(N1)?.insist("GET a", &bulk("1"))
}

/// A client asks for a large value again and again, and never reads. Returns how much the memory of
/// the server has grown, in MB.
pub(super) fn deaf_client(cluster: &mut Cluster<'_>) -> Result<u64> {
    let mut deaf = cluster.start(N1)?;
    deaf.insist(&format!("SET large {}", "x".repeat(200_000)), OK)?;
    cluster.moment = "while another client sent GETs without reading, ".into();
    let (process, flood) = (cluster.process(N1), encoded("GET large").repeat(40_000));
    let (before, mut growth, mut sent) = (memory_kb(process)?, 0, 0);

    // A slow server or a busy machine takes longer to fill a queue, so go on while it grows.
    loop {
        let next_step = growth + GROWTH_KB_STEP;
        let grown = cluster.site.within(STEADY, || {
            // Only a server that has kept up with a trickle gets the flood.
            let rest = &flood[sent % flood.len()..];
            sent += deaf.offer(if sent < 100_000 { &rest[..2_000] } else { rest }).unwrap_or(0);
            growth = memory_kb(process)?.saturating_sub(before).max(growth);
            Ok((growth >= next_step).then_some(()))
        })?;

        if growth > GROWTH_KB_MAX {
            return Ok(growth / 1_000);
        }
        if grown.is_none() {
            break;
        }
    }

    cluster.client(N1)?.insist("SET a 1", OK)?;
    cluster.moment = "after a client disconnected without reading its responses, ".into();
    drop(deaf);
    cluster.client(N1)?.insist("GET a", &bulk("1"))?;
    Ok(growth / 1_000)
}

/// A peer stands still while more is written than the kernel's buffers hold.
pub(super) fn deaf_peer(cluster: &mut Cluster<'_>) -> Result<()> {
    let mut client = cluster.start(N1)?;
    cluster.start(N2)?;
    cluster.start(N3)?.insist("SET a 1", OK)?;
    cluster.signal(N3, Signal::SIGSTOP)?;
    let write = format!("SET a {}", "x".repeat(100_000));
    for done in 0..120 {
        cluster.moment = format!("while n3 was paused, after {done} writes of 100 kB, ");
        client.insist(&write, OK)?;
    }
    client.insist("SET a 2", OK)?;
    cluster.signal(N3, Signal::SIGCONT)?;
    cluster.moment = "after its pause, ".into();
    cluster.client(N3)?.insist("GET a", &bulk("2"))
}

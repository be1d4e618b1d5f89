//! The trials with single faults, whose verdicts are easier to read than those of random faults.

use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use nix::sys::signal::Signal;
use splitbrain_core::ms;

use super::client::{OK, bulk, encoded};
use super::cluster::{Cluster, N1, N2, N3};
use super::failure::Failure;
use super::resource_usage;

const WRITES: u32 = 600;
const VALUE_BYTES: usize = 16_000;

/// Overwrites one key, with kills before and after. Returns the smallest size of the folder in the
/// second half of the writes, in kB: the moment of a compaction is the learner's choice.
pub(super) fn restart(cluster: &mut Cluster<'_>) -> Result<u64> {
    cluster.start(N1)?.insist("SET first 1", OK)?;
    cluster.kill(N1)?;
    cluster.moment = "after SET first 1, kill -9 and a restart, ".into();
    let mut client = cluster.start(N1)?;
    client.insist("GET first", &bulk("1"))?;
    let value = |number: u32| format!("{number}{}", "x".repeat(VALUE_BYTES));
    let mut smallest = u64::MAX;
    for number in 1..=WRITES {
        client.insist(&format!("SET last {}", value(number)), OK)?;
        if number > WRITES / 2 {
            smallest = smallest.min(resource_usage::bytes(&cluster.data(N1)));
        }
    }
    cluster.kill(N1)?;
    cluster.moment = format!("after {WRITES} writes, kill -9 and a restart, ");
    let mut client = cluster.start(N1)?;
    client.insist("GET first", &bulk("1"))?;
    client.insist("GET last", &bulk(&value(WRITES)))?;
    Ok(smallest / 1_000)
}

/// Checks that small writes are synced. Linux counts a page of a file for a process when it turns
/// dirty, which it does again only after it was written out. Where the same experiment of our own
/// shows no difference, as in a folder in memory, nothing is checked.
pub(super) fn syncs(cluster: &mut Cluster<'_>) -> Result<()> {
    const COUNT: u64 = 100;
    let mut client = cluster.start(N1)?;
    client.insist("SET a 0", OK)?;
    let probe = cluster.data(N1).with_extension("probe");
    let [lazy, synced] =
        [false, true].map(|syncs| resource_usage::written_by_appends(&probe, COUNT, syncs));
    let Some((lazy, synced)) = lazy.zip(synced).filter(|(lazy, synced)| 8 * lazy < *synced) else {
        return Ok(());
    };
    let counter = format!("/proc/{}/io", cluster.process(N1));
    let before = resource_usage::written(&counter);
    (1..=COUNT).try_for_each(|number| client.insist(&format!("SET a {number}"), OK))?;
    let written =
        before.zip(resource_usage::written(&counter)).map(|(before, after)| after - before);
    if let Some(written) = written.filter(|written| *written < lazy.midpoint(synced)) {
        bail!(Failure::new(
            "SERVER-UNSYNCED",
            format!(
                "n1 acknowledged {COUNT} sequential writes, but wrote only {} kB to disk. Syncing \
                 each write would write {} kB",
                written / 1_000,
                synced / 1_000
            )
        ));
    }
    Ok(())
}

/// Lets changing pairs of three servers work. Returns the percentage of a processor that a server
/// uses without clients, while one of its peers is dead.
#[expect(clippy::disallowed_methods, reason = "real servers run in real time")]
pub(super) fn late_and_dead_peers(cluster: &mut Cluster<'_>) -> Result<u64> {
    cluster.moment = "with n1 and n2 running and n3 not yet started, ".into();
    let mut client = cluster.start(N1)?;
    cluster.start(N2)?.insist("SET a 1", OK)?;
    cluster.kill(N2)?;
    cluster.moment = "after n2 was killed and n3 started late, ".into();
    cluster.start(N3)?.insist("GET a", &bulk("1"))?;
    let long = "x".repeat(200_000);
    client.insist(&format!("SET a {long}"), OK)?;
    cluster.kill(N3)?;
    cluster.moment = "after n3 was killed and n2 restarted, ".into();
    cluster.start(N2)?.insist("GET a", &bulk(&long))?;
    let (begun, before) = (Instant::now(), resource_usage::processor_cs(cluster.process(N1))?);
    cluster.site.wait(Duration::from_secs(2))?;
    let used = resource_usage::processor_cs(cluster.process(N1))?.saturating_sub(before);
    Ok(used * 1_000 / u64::try_from(begun.elapsed().as_millis())?)
}

/// Writes to a server whose peers are paused. They find its messages later, and may execute them.
pub(super) fn no_majority(cluster: &mut Cluster<'_>) -> Result<()> {
    [N1, N2, N3].into_iter().try_for_each(|node| cluster.start(node).map(drop))?;
    let mut writes = Vec::new();
    for key in 'a'..='p' {
        let mut client = cluster.client(N1)?;
        client.insist(&format!("SET {key} old"), OK)?;
        writes.push((key, encoded(&format!("SET {key} new")), client));
    }
    [N2, N3].into_iter().try_for_each(|node| cluster.signal(node, Signal::SIGSTOP))?;
    cluster.site.wait(ms(200))?;
    cluster.moment = "while n2 and n3 were paused, ".into();
    writes.iter_mut().try_for_each(|(_, write, client)| client.send(write))?;
    let mut refused = Vec::new();
    for (key, write, client) in &mut writes {
        refused.extend(client.has_definite_error(write)?.then_some(*key));
    }
    [N2, N3].into_iter().try_for_each(|node| cluster.signal(node, Signal::SIGCONT))?;
    for key in refused {
        cluster.moment =
            format!("after SET {key} new returned TRYAGAIN while the peers were paused, ");
        cluster.client(N1)?.insist(&format!("GET {key}"), &bulk("old"))?;
    }
    Ok(())
}

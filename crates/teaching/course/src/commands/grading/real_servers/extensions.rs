//! The tests for the store's optional extensions, specified in `course/store/stages/extensions.md`.
//!
//! They only use the Redis protocol, so they accept any design. If a test is inconclusive because
//! the machine was too slow, it is repeated.

use std::time::Instant;

use anyhow::{Result, bail, ensure};
use splitbrain_core::{NodeId, ms};

use super::client::{Client, OK, bulk, encoded};
use super::cluster::{Cluster, N1, N2, N3};
use super::failure::{ANSWER, Failure, Undecided};
use super::site::Site;
use crate::project::EXTENSIONS;

const NODES: [NodeId; 3] = [N1, N2, N3];
const ATTEMPTS: u32 = 3;
const NULL: &str = "$-1\r\n";
const ONE: &str = ":1\r\n";
const COMMITTED: &str = "*1\r\n+OK\r\n";
const ABORTED: &str = "*-1\r\n";

pub(crate) struct Extension {
    pub(crate) name: &'static str,
    pub(crate) tests: &'static [Test],
}

pub(crate) struct Test {
    pub(crate) name: &'static str,
    body: fn(&mut Cluster<'_>) -> Result<()>,
}

static ALL: [Extension; 3] = [
    Extension {
        name: EXTENSIONS[0],
        tests: &[
            Test { name: "keys expire on time on every server", body: keys_expire },
            Test { name: "deadlines survive a restart", body: deadlines_survive },
        ],
    },
    Extension {
        name: EXTENSIONS[1],
        tests: &[
            Test { name: "a write to a watched key aborts EXEC", body: writes_abort },
            Test { name: "exactly one of six competing clients wins", body: one_client_wins },
        ],
    },
    Extension {
        name: EXTENSIONS[2],
        tests: &[
            Test { name: "a repeated token gets the original reply", body: tokens_repeat },
            Test { name: "retries are safe when servers are killed", body: tokens_survive },
        ],
    },
];

impl Extension {
    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        ALL.iter().find(|extension| extension.name == name)
    }
}

impl Test {
    /// Runs the test on a new cluster. If it fails, returns the lines that explain why.
    pub(crate) fn run(&self, site: &Site<'_>) -> Result<Option<Vec<String>>> {
        let attempt = || Cluster::with(site, NODES.len(), self.body);
        let mut result = attempt();
        for _ in 1..ATTEMPTS {
            if result.as_ref().is_err_and(anyhow::Error::is::<Undecided>) {
                result = attempt();
            }
        }
        let Err(why) = result else { return Ok(None) };
        let Failure { sentence, details, .. } = why.downcast()?;
        Ok(Some([vec![sentence], details].concat()))
    }
}

/// Starts all servers, and returns a client for each once they are ready.
fn start<'a>(cluster: &mut Cluster<'a>) -> Result<[Client<'a>; 3]> {
    let mut clients = [cluster.start(N1)?, cluster.start(N2)?, cluster.start(N3)?];
    clients.iter_mut().try_for_each(|client| client.insist("SET ready 1", OK))?;
    Ok(clients)
}

/// Returns two clients for each server.
fn six_clients<'a>(cluster: &mut Cluster<'a>) -> Result<Vec<Client<'a>>> {
    NODES.repeat(2).into_iter().map(|node| cluster.client(node)).collect()
}

#[expect(clippy::disallowed_methods, reason = "keys expire in real time")]
fn keys_expire(cluster: &mut Cluster<'_>) -> Result<()> {
    let [mut a, mut b, mut c] = start(cluster)?;
    for key in ["read", "deleted", "reused", "persistent", "extended"] {
        a.call(&format!("SET {key} 5 PX 2000"), OK)?;
    }
    b.call("SET persistent 6", OK)?;
    b.call("SET extended 6 PX 600000", OK)?;
    for duration in ["0", "-1", "soon"] {
        a.call(&format!("SET invalid 1 PX {duration}"), "-ERR")?;
    }
    let started = Instant::now();
    a.call("SET counter 5 PX 3000", OK)?;
    cluster.site.wait(ms(1_500))?;
    cluster.moment = "halfway through the TTL of SET counter 5 PX 3000, ".into();
    let incremented = c.call("INCR counter", ":6\r\n");
    ensure!(started.elapsed() < ms(3_000), Undecided("the servers responded too slowly".into()));
    incremented?;
    cluster.site.wait(ms(1_700))?;
    cluster.moment = "after the key's deadline, ".into();
    c.call("GET counter", NULL)?;
    [&mut c, &mut b, &mut a].into_iter().try_for_each(|client| client.call("GET read", NULL))?;
    b.call("DEL deleted", ":0\r\n")?;
    b.call("INCR reused", ONE)?;
    c.call("GET reused", &bulk("1"))?;
    cluster.moment = "after a second SET had replaced the key's deadline, ".into();
    a.call("GET persistent", &bulk("6"))?;
    a.call("GET extended", &bulk("6"))
}

fn deadlines_survive(cluster: &mut Cluster<'_>) -> Result<()> {
    let [mut client, ..] = start(cluster)?;
    client.call("SET long 1 PX 600000", OK)?;
    client.call("SET short 1 PX 3000", OK)?;
    NODES.into_iter().try_for_each(|node| cluster.kill(node))?;
    cluster.site.wait(ms(3_200))?;
    cluster.moment = "after `short` expired while all servers were down, ".into();
    for mut client in start(cluster)? {
        client.call("GET short", NULL)?;
        client.call("GET long", &bulk("1"))?;
    }
    Ok(())
}

fn writes_abort(cluster: &mut Cluster<'_>) -> Result<()> {
    let [mut watcher, mut writer, _] = start(cluster)?;
    for (writes, expected) in [
        (&[("SET other 1", OK)][..], COMMITTED),
        (&[("SET key 2", OK)], ABORTED),
        (&[("SET key 2", OK), ("SET key 1", OK)], ABORTED),
        (&[("INCR missing", ONE), ("DEL missing", ONE)], ABORTED),
    ] {
        cluster.moment.clear();
        watcher.call("MSET key 1 result old", OK)?;
        watcher.call("WATCH key missing", OK)?;
        writes.iter().try_for_each(|(command, reply)| writer.call(command, reply))?;
        let commands = Vec::from_iter(writes.iter().map(|(command, _)| *command)).join(" and ");
        cluster.moment = format!("after WATCH key missing on n1, then {commands} on n2, ");
        queue(&mut watcher, "SET result new")?;
        watcher.call("EXEC", expected)?;
        writer.call("GET result", &bulk(if expected == ABORTED { "old" } else { "new" }))?;
    }
    for (command, reply) in [("UNWATCH", OK), ("DISCARD", OK), ("EXEC", COMMITTED)] {
        watcher.call("WATCH key", OK)?;
        if command != "UNWATCH" {
            queue(&mut watcher, "SET result new")?;
        }
        cluster.moment = format!("when {command} should have cleared the watched keys, ");
        watcher.call(command, reply)?;
        writer.call("SET key 3", OK)?;
        queue(&mut watcher, "SET result new")?;
        watcher.call("EXEC", COMMITTED)?;
    }
    Ok(())
}

fn one_client_wins(cluster: &mut Cluster<'_>) -> Result<()> {
    start(cluster)?;
    let exec = encoded("EXEC");
    for round in 0..10 {
        let (mut clients, mut winners) = (six_clients(cluster)?, Vec::new());
        for (number, client) in clients.iter_mut().enumerate() {
            client.call(&format!("WATCH seat{round}"), OK)?;
            queue(client, &format!("SET seat{round} {number}"))?;
        }
        clients.iter_mut().try_for_each(|client| client.send(&exec))?;
        for (number, client) in clients.iter_mut().enumerate() {
            let has_won = client.peek()?.starts_with(b"*1");
            client.expect(&exec, if has_won { COMMITTED } else { ABORTED })?;
            winners.extend(has_won.then_some(number));
        }
        let [winner] = winners[..] else {
            let count = winners.len();
            let why = format!("six clients watched and wrote the same key, and {count} succeeded");
            bail!(Failure::new(ANSWER, why));
        };
        clients[0].call(&format!("GET seat{round}"), &bulk(&winner.to_string()))?;
    }
    Ok(())
}

fn queue(client: &mut Client<'_>, command: &str) -> Result<()> {
    client.call("MULTI", OK)?;
    client.call(command, "+QUEUED\r\n")
}

fn tokens_repeat(cluster: &mut Cluster<'_>) -> Result<()> {
    let [mut a, mut b, mut c] = start(cluster)?;
    a.call("ONCE open SET balance 100", OK)?;
    a.call("ONCE first INCRBY balance 30", ":130\r\n")?;
    b.call("ONCE second INCRBY balance 30", ":160\r\n")?;
    cluster.moment = "when a token was used again, ".into();
    c.call("ONCE first INCRBY balance 30", ":130\r\n")?;
    b.call("ONCE open SET balance 100", OK)?;
    b.call("ONCE first INCRBY balance 31", "-ERR")?;
    a.call("GET balance", &bulk("160"))?;
    cluster.moment = "when six clients sent the same token at once, ".into();
    let mut clients = six_clients(cluster)?;
    for round in 1..=10 {
        let command = encoded(&format!("ONCE visit{round} INCR visits"));
        clients.iter_mut().try_for_each(|client| client.send(&command))?;
        for client in &mut clients {
            client.peek()?;
            client.expect(&command, &format!(":{round}\r\n"))?;
        }
    }
    a.call("GET visits", &bulk("10"))
}

fn tokens_survive(cluster: &mut Cluster<'_>) -> Result<()> {
    start(cluster)?;
    for (victim, survivor) in [(N1, N2), (N2, N3), (N3, N1)] {
        let command = |number| format!("ONCE token-{victim}-{number} INCR {victim}-{number}");
        let (numbers, mut clients) = (0..12, Vec::new());
        cluster.client(victim)?.insist("SET ready 1", OK)?;
        for number in numbers.clone() {
            let mut client = cluster.client(victim)?;
            client.send(&encoded(&command(number)))?;
            clients.push(client);
        }
        // When the first request completes, the others are at various points along the way.
        clients[0].peek()?;
        cluster.kill(victim)?;
        cluster.moment = format!("after {victim} was killed and its requests were retried, ");
        let mut client = cluster.client(survivor)?;
        for number in numbers {
            client.insist(&command(number), ONE)?;
            client.insist(&format!("GET {victim}-{number}"), &bulk("1"))?;
        }
        cluster.start(victim)?.insist(&command(0), ONE)?;
    }
    Ok(())
}

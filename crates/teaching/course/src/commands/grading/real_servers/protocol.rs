//! The trials of Redis' protocol: one dialogue, sent in three ways.

use anyhow::Result;
use splitbrain_core::{Rng, ms};

use super::client::{Client, OK, bulk, encoded};
use super::cluster::{Cluster, N1};

const QUEUED: &str = "+QUEUED\r\n";
const NULL: &str = "$-1\r\n";

const DIALOGUE: &[(&str, &str)] = &[
    ("GET a", NULL),
    ("SET a 1", OK),
    ("get a", "$1\r\n1\r\n"),
    ("APPEND a 0", ":2\r\n"),
    ("INCR a", ":11\r\n"),
    ("INCRBY a -20", ":-9\r\n"),
    ("SET b é\r\nx", OK),
    ("GET b", "$5\r\né\r\nx\r\n"),
    ("INCR b", "-ERR"),
    ("INCRBY a many", "-ERR"),
    ("MSET b 2 c ", OK),
    ("MGET b d c", "*3\r\n$1\r\n2\r\n$-1\r\n$0\r\n\r\n"),
    ("DEL b c d", ":2\r\n"),
    ("GET", "-ERR"),
    ("MSET a 1 b", "-ERR"),
    ("FLY away", "-ERR"),
    ("EXEC", "-ERR"),
    ("MULTI", OK),
    ("MSET b 5 c 6", QUEUED),
    ("INCR b", QUEUED),
    ("MGET a c", QUEUED),
    ("EXEC", "*3\r\n+OK\r\n:6\r\n*2\r\n$2\r\n-9\r\n$1\r\n6\r\n"),
    ("MULTI", OK),
    ("SET d 1", QUEUED),
    ("DISCARD", OK),
    ("MULTI", OK),
    ("SET d 2", QUEUED),
    ("FLY away", "-ERR"),
    ("EXEC", "-EXECABORT"),
    ("GET d", NULL),
    ("MULTI", OK),
    ("EXEC", "*0\r\n"),
];

/// Commands that need no node: whole, byte by byte, and several in one write.
pub(super) fn ping(cluster: &mut Cluster<'_>) -> Result<()> {
    const PONG: &str = "+PONG\r\n";
    let mut client = cluster.start(N1)?;
    let all =
        [(encoded("PING"), PONG), (b"ping\r\n".into(), PONG), (encoded("FLY a\r\nb"), "-ERR")];
    all.iter().try_for_each(|(sent, expected)| client.ask(sent, expected))?;
    cluster.moment = "for a command that arrived byte by byte, ".into();
    for (sent, expected) in &all {
        for byte in sent {
            client.send(&[*byte])?;
            cluster.site.wait(ms(1))?;
        }
        client.expect(sent, expected)?;
    }
    cluster.moment = "for several commands in one write, ".into();
    client.send(&Vec::from_iter(all.iter().cycle().take(9).flat_map(|(sent, _)| sent.clone())))?;
    all.iter().cycle().take(9).try_for_each(|(sent, expected)| client.expect(sent, expected))
}

pub(super) fn set_and_get(cluster: &mut Cluster<'_>) -> Result<()> {
    let (mut client, mut other) = (ready(cluster)?, cluster.client(N1)?);
    client.ask(&encoded("SET a 1"), OK)?;
    cluster.moment = "on a second connection, ".into();
    other.ask(&encoded("GET a"), &bulk("1"))
}

/// The dialogue up to its first transaction.
pub(super) fn plain_commands(cluster: &mut Cluster<'_>) -> Result<()> {
    let mut client = ready(cluster)?;
    let mut plain = DIALOGUE.iter().take_while(|(command, _)| *command != "MULTI");
    plain.try_for_each(|(command, expected)| client.ask(&encoded(command), expected))
}

pub(super) fn commands(cluster: &mut Cluster<'_>, seed: u64) -> Result<()> {
    let mut client = ready(cluster)?;
    dialogue(seed).iter().try_for_each(|(sent, expected)| client.ask(sent, expected))?;
    cluster.moment = "while another connection was in MULTI, ".into();
    client.ask(&encoded("MULTI"), OK)?;
    cluster.client(N1)?.insist("GET d", NULL)
}

pub(super) fn split_commands(cluster: &mut Cluster<'_>, seed: u64) -> Result<()> {
    let mut client = ready(cluster)?;
    cluster.moment = "for a command that arrived byte by byte, ".into();
    for (sent, expected) in dialogue(seed) {
        for byte in &sent {
            client.send(&[*byte])?;
            cluster.site.wait(ms(1))?;
        }
        client.expect(&sent, &expected)?;
    }
    Ok(())
}

pub(super) fn pipeline(cluster: &mut Cluster<'_>, seed: u64) -> Result<()> {
    let (mut client, mut all) = (ready(cluster)?, dialogue(seed));
    all.extend((1..=50).map(|sum| (encoded("INCR n"), format!(":{sum}\r\n"))));
    client.send(&Vec::from_iter(all.iter().flat_map(|(sent, _)| sent.clone())))?;
    for (number, (sent, expected)) in (1..).zip(&all) {
        cluster.moment = format!("for command {number} of {} in one write, ", all.len());
        client.expect(sent, expected)?;
    }
    Ok(())
}

/// Starts a server, and waits until the shards of all keys have their leaders.
fn ready<'a>(cluster: &mut Cluster<'a>) -> Result<Client<'a>> {
    let mut client = cluster.start(N1)?;
    client.insist("PING", "+PONG\r\n")?;
    "abcden".chars().try_for_each(|key| client.insist(&format!("GET {key}"), NULL))?;
    Ok(client)
}

fn dialogue(seed: u64) -> Vec<(Vec<u8>, String)> {
    let value = Rng::new(seed).below(1_000_000).to_string();
    let arrays = DIALOGUE.iter().map(|(command, answer)| (encoded(command), (*answer).into()));
    let others = [
        (format!("SET e {value}\r\n").into(), OK.into()),
        (b"*3\r\n$3\r\nSET\r\n$1\r\ne\r\n$1\r\n\xff\r\n".into(), "-ERR".into()),
        (encoded("GET e"), bulk(&value)),
    ];
    arrays.chain(others).collect()
}

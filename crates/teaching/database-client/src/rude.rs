//! Clients that would fill a server's memory, unless it makes them wait.

use std::net::SocketAddr;
use std::thread::sleep;
use std::time::Duration;

use crate::resp::{Connection, Response, encode, is_timeout, wait_until_ready};
use crate::{Result, values};

const TIMEOUT: Duration = Duration::from_millis(700);
const KEY: &[u8] = b"large";
const VALUE_LENGTH: usize = 50_000;
/// This many values are twice as large as the memory limit, since some fit in the socket's buffers.
const READS: usize = 1_000;
/// This many are just above that limit. More would make a failing run slower.
const WRITES: usize = 560;
/// A working leader responds sooner than this.
const PATIENCE: Duration = Duration::from_millis(150);

/// Asks for a large value many times, and never reads it.
pub(crate) fn never_read(server: SocketAddr) -> Result {
    wait_until_ready(server);
    announce_huge_value(server)?;

    let mut connection = Connection::open(server, TIMEOUT)?;
    if connection.call(&[b"SET", KEY, &values::padded("large", VALUE_LENGTH)])? != Response::ok() {
        return Err("the server rejected a value of 50 kB".into());
    }

    // The server may stop reading, or close the connection.
    _ = connection.send(&encode(&[b"GET", KEY]).repeat(READS));
    sleep(2 * TIMEOUT);
    Ok(())
}

/// Keeps writing to a server that works. Once that stops responding, it sends all that it can.
///
/// This runs as a machine, because the simulator slows down the requests of clients.
pub(crate) fn flood(servers: &[SocketAddr]) {
    let command = encode(&[b"SET", KEY, &values::padded("large", VALUE_LENGTH)]);

    for &server in servers.iter().cycle() {
        sleep(PATIENCE);
        let Ok(mut connection) = Connection::open(server, PATIENCE) else { continue };

        if works_and_then_stalls(&mut connection) {
            _ = (0..WRITES).try_for_each(|_| connection.send(&command));
            sleep(PATIENCE);
        }
    }
}

fn works_and_then_stalls(connection: &mut Connection) -> bool {
    let mut has_worked = false;

    loop {
        match connection.call(&[b"SET", KEY, b"small"]) {
            Ok(response) if response == Response::ok() => has_worked = true,
            Ok(_) => return false,
            Err(error) => return has_worked && is_timeout(&error),
        }
        sleep(PATIENCE);
    }
}

fn announce_huge_value(server: SocketAddr) -> Result {
    let mut connection = Connection::open(server, TIMEOUT)?;
    connection.send(b"*3\r\n$3\r\nSET\r\n$4\r\nhuge\r\n$1000000000\r\n")?;

    match connection.receive() {
        Err(error) if is_timeout(&error) => {
            Err("a SET announced a value of 1 GB, and the server waited for it".into())
        }
        _ => Ok(()),
    }
}

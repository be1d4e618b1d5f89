//! The client that looks for reads from a leader that has been replaced.
//!
//! Such a leader may notice within a fraction of a second, and visitors spend that time waiting for
//! their writes to it. A resident never leaves its server, and soon gives up on a command. It
//! writes the key with its own name, and reads those of the others. A new leader thus gets a write
//! at once, while the old one is still being asked for that key.

use std::net::SocketAddr;
use std::thread::sleep;
use std::time::Duration;

use crate::session::{Failure, Session};
use crate::visitor::{NAMES, PAUSE};

const TIMEOUT: Duration = Duration::from_millis(300);
/// How often it reads the other keys if its write got no response.
const SUSPICIOUS_ROUNDS: usize = 4;

/// Runs until the process is killed.
pub(crate) fn run(index: usize, servers: &[SocketAddr]) {
    let home = index % servers.len();
    let mut session = Session::new(home, servers[home], TIMEOUT);

    let name = NAMES[index % NAMES.len()];
    let others = Vec::from_iter(NAMES.into_iter().take(servers.len()).filter(|key| *key != name));

    for number in 1_u64.. {
        let rounds = match session.set(name, &format!("{name}-{number}"), 0) {
            // Reading it back shows that the write was not lost, if another server then lacks it.
            Ok(()) => usize::from(session.get(name).is_ok()),
            Err(Failure::Silent) => SUSPICIOUS_ROUNDS,
            Err(Failure::Rejected) => 0,
        };

        // After a failed read, the server may have found a new leader that accepts the next write.
        _ = others.repeat(rounds).into_iter().try_for_each(|key| session.get(key));
        sleep(PAUSE);
    }
}

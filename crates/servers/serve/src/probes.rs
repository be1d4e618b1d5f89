//! Probes: whether a server lives and is ready, and its figures, over HTTP.
//!
//! PROBLEM     A supervisor restarts a server that does not answer. If it does so whenever there is
//!             no majority, it makes the outage longer.
//! IDEA        `/livez` says whether the server's loop turns, whatever the others do. `/readyz`
//!             says whether it can serve clients. `/metrics` has figures in the text format of
//!             Prometheus.
//! RULES       These answers come from a thread of their own, because a server that hangs could not
//!             say so. The loop only writes figures that this thread reads.
//! CAVEATS     One connection after the other is answered, each within two seconds.

use std::fmt::Write as _;
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::store::{Hindrance, State};

/// The figures of a server.
#[derive(Clone, Debug)]
pub(crate) struct Figures {
    /// The last turn of the loop.
    pub(crate) turned: Instant,
    pub(crate) state: State,
    pub(crate) clients: u64,
    pub(crate) requests: u64,
    /// Syncs by their duration: each counts in the first limit that it does not exceed.
    syncs: [u64; SYNC_LIMITS_US.len() + 1],
    sync_us: u64,
}

/// The limits of the histogram of syncs, in microseconds.
const SYNC_LIMITS_US: [u64; 8] = [100, 500, 2_000, 10_000, 50_000, 200_000, 1_000_000, 8_000_000];
/// A loop that has not turned for so long hangs. A slow disk may stop it for a second or two.
const HANGS: Duration = Duration::from_secs(10);
const PATIENCE: Duration = Duration::from_secs(2);
const REQUEST_MAX: usize = 8 << 10;

impl Figures {
    pub(crate) fn new() -> Self {
        Self {
            turned: Instant::now(),
            state: State { hindrance: Some(Hindrance::NoLeader), ..State::default() },
            clients: 0,
            requests: 0,
            syncs: [0; SYNC_LIMITS_US.len() + 1],
            sync_us: 0,
        }
    }

    /// A sync took this time.
    pub(crate) fn synced(&mut self, took: Duration) {
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let place = SYNC_LIMITS_US.iter().position(|limit| micros <= *limit);
        self.syncs[place.unwrap_or(SYNC_LIMITS_US.len())] += 1;
        self.sync_us += micros;
    }

    fn lives(&self) -> bool {
        self.turned.elapsed() < HANGS
    }

    /// The answer to a request for this path: the status and the text.
    fn answer(&self, path: &str) -> (&'static str, String) {
        let said = |holds: bool, yes: &str, no: &str| match holds {
            true => ("200 OK", format!("{yes}\n")),
            false => ("503 Service Unavailable", format!("{no}\n")),
        };
        match path {
            "/livez" => said(self.lives(), "ok", "the server is unresponsive"),
            "/readyz" => {
                let no = self.state.hindrance.map_or("the server is unresponsive", Hindrance::text);
                said(self.lives() && self.state.hindrance.is_none(), "ok", no)
            }
            "/metrics" => ("200 OK", self.metrics()),
            _ => (
                "404 Not Found",
                "the available endpoints are /livez, /readyz and /metrics\n".into(),
            ),
        }
    }

    fn metrics(&self) -> String {
        let mut text = String::new();
        let State { hindrance, is_leader, term, committed, applied, keys, .. } = self.state;
        for (name, kind, help, value) in [
            ("ready", "gauge", "Whether the server can serve clients", hindrance.is_none().into()),
            ("leader", "gauge", "Whether the server is the leader", is_leader.into()),
            ("term", "gauge", "The current term", term),
            ("committed_index", "gauge", "The last committed entry", committed),
            ("applied_index", "gauge", "The last applied entry", applied),
            ("keys", "gauge", "The number of keys", keys),
            ("clients", "gauge", "The number of connected clients", self.clients),
            ("requests_total", "counter", "Client requests", self.requests),
        ] {
            _ = writeln!(text, "# HELP splitbrain_{name} {help}.");
            _ = writeln!(text, "# TYPE splitbrain_{name} {kind}\nsplitbrain_{name} {value}");
        }
        text += "# HELP splitbrain_sync_seconds The duration of disk syncs.\n\
                 # TYPE splitbrain_sync_seconds histogram\n";
        let mut sum = 0;
        for (count, limit) in self.syncs.iter().zip(SYNC_LIMITS_US) {
            sum += count;
            let limit = seconds(limit);
            _ = writeln!(text, "splitbrain_sync_seconds_bucket{{le=\"{limit}\"}} {sum}");
        }
        sum += self.syncs.last().copied().unwrap_or(0);
        let total = seconds(self.sync_us);
        _ = writeln!(text, "splitbrain_sync_seconds_bucket{{le=\"+Inf\"}} {sum}");
        _ = writeln!(
            text,
            "splitbrain_sync_seconds_sum {total}\nsplitbrain_sync_seconds_count {sum}"
        );
        text
    }
}

/// Microseconds as a decimal number of seconds: `0.0005`.
fn seconds(micros: u64) -> String {
    let text = format!("{}.{:06}", micros / 1_000_000, micros % 1_000_000);
    text.trim_end_matches('0').trim_end_matches('.').into()
}

/// Answers probes at this address, as long as this process lives.
///
/// # Errors
/// When the address is in use.
pub(crate) fn answer_probes(address: SocketAddr, figures: Arc<Mutex<Figures>>) -> io::Result<()> {
    let listener = TcpListener::bind(address)
        .map_err(|error| io::Error::other(format!("{address}: {error}")))?;
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let now = || figures.lock().unwrap_or_else(PoisonError::into_inner).clone();
            _ = answer(stream, now); // an error: whoever has asked is gone
        }
    });
    Ok(())
}

fn answer(mut stream: TcpStream, figures: impl Fn() -> Figures) -> io::Result<()> {
    stream.set_write_timeout(Some(PATIENCE))?;
    let (mut request, begun) = (Vec::new(), Instant::now());
    while !request.windows(4).any(|end| end == b"\r\n\r\n") && request.len() < REQUEST_MAX {
        let left = PATIENCE.checked_sub(begun.elapsed()).filter(|left| !left.is_zero());
        stream.set_read_timeout(Some(left.ok_or(io::ErrorKind::TimedOut)?))?;
        let mut piece = [0; 1 << 10];
        match stream.read(&mut piece)? {
            0 => break,
            length => request.extend_from_slice(&piece[..length]),
        }
    }

    // Only the request line matters, and it is parsed even if the headers do not fit.
    let mut head = httparse::Request::new(&mut []);
    _ = head.parse(&request);

    let (status, body) = match (head.method, head.path) {
        (Some("GET" | "HEAD"), Some(path)) => {
            figures().answer(path.split('?').next().unwrap_or_default())
        }
        _ => ("400 Bad Request", "only GET requests are supported\n".into()),
    };
    let body = if head.method == Some("HEAD") { "" } else { &body };
    let length = body.len();
    write!(
        stream,
        "HTTP/1.1 {status}\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n\
         Content-Length: {length}\r\nConnection: close\r\n\r\n{body}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_lives_before_it_is_ready() {
        let mut figures = Figures::new();
        assert_eq!(figures.answer("/livez").0, "200 OK");
        assert_eq!(figures.answer("/readyz").0, "503 Service Unavailable");
        figures.state.hindrance = None;
        assert_eq!(figures.answer("/readyz"), ("200 OK", "ok\n".into()));
        assert_eq!(figures.answer("/").0, "404 Not Found");
    }

    #[test]
    fn the_histogram_counts_up() {
        let mut figures = Figures::new();
        for micros in [50, 100, 400, 9_000_000] {
            figures.synced(Duration::from_micros(micros));
        }
        let metrics = figures.metrics();
        for line in [
            "splitbrain_sync_seconds_bucket{le=\"0.0001\"} 2",
            "splitbrain_sync_seconds_bucket{le=\"0.0005\"} 3",
            "splitbrain_sync_seconds_bucket{le=\"8\"} 3",
            "splitbrain_sync_seconds_bucket{le=\"+Inf\"} 4",
            "splitbrain_sync_seconds_sum 9.00055",
            "splitbrain_sync_seconds_count 4",
            "splitbrain_ready 0",
        ] {
            assert!(metrics.lines().any(|it| it == line), "{line}\n{metrics}");
        }
    }
}

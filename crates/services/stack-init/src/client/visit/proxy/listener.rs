//! Accepts the browser's connections on `localhost`, and refuses those of other sites.

use std::io::{self, Read as _, Write as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Sender, channel};
use std::thread;
use std::time::Duration;

use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_model::config::Target;
use splitbrain_stack_model::messages::http::{MESSAGE_MAX, Message, Reader, split_origin};

use super::wire::error_response;
use crate::project::regex;

const LOOPBACK: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];
const BUFFER_SIZE: usize = 64 << 10;

/// What a connection's thread tells the recorder. The number identifies the connection.
pub(super) enum Incoming {
    Request(u64, Box<BrowserRequest>),
    /// The browser has sent these bytes through a WebSocket.
    Bytes(u64, Vec<u8>),
    Closed(u64),
    /// A page on this site tried to send a request.
    Foreign(String),
    TooLarge,
}

pub(super) struct BrowserRequest {
    pub(super) to: Target,
    pub(super) exchange: Exchange,
    /// Takes the response's bytes. Dropping it closes the connection.
    pub(super) reply: Sender<Vec<u8>>,
}

/// The machine that an address leads to.
#[derive(Clone)]
pub(super) struct Route {
    pub(super) machine: String,
    pub(super) to: Target,
    pub(super) recorder: Sender<Incoming>,
}

/// Takes a port for both IPv4 and IPv6, because a browser may use either for `localhost`.
pub fn listen(port: u16) -> io::Result<Vec<TcpListener>> {
    const ATTEMPTS: usize = 20;
    if port == 0 {
        let mut attempts = (1..ATTEMPTS).map(|_| bind_both(0));
        return attempts.find(Result::is_ok).unwrap_or_else(|| bind_both(0));
    }
    // Binding alone can succeed next to a server on all addresses, or a port that Docker forwards.
    let is_answered = |ip: &IpAddr| {
        TcpStream::connect_timeout(&SocketAddr::new(*ip, port), Duration::from_millis(200)).is_ok()
    };
    if LOOPBACK.iter().any(is_answered) {
        return Err(io::ErrorKind::AddrInUse.into());
    }
    bind_both(port)
}

fn bind_both(port: u16) -> io::Result<Vec<TcpListener>> {
    let ipv4 = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
    match TcpListener::bind((Ipv6Addr::LOCALHOST, ipv4.local_addr()?.port())) {
        Ok(ipv6) => Ok(vec![ipv4, ipv6]),
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => Err(error),
        // This computer has no IPv6.
        Err(_) => Ok(vec![ipv4]),
    }
}

/// Serves each connection on a thread of its own.
pub(super) fn accept(listener: TcpListener, route: Route) {
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let route = route.clone();
            _ = thread::Builder::new().spawn(move || serve(stream, route));
        }
    });
}

/// Handles one request, and closes the connection.
fn serve(mut stream: TcpStream, route: Route) -> io::Result<()> {
    static CONNECTIONS: AtomicU64 = AtomicU64::new(0);
    let Some(request) = read_request(&mut stream, &route)? else { return Ok(()) };
    // Checking the name keeps other sites from reading the app through DNS rebinding.
    let host = request.header("host").unwrap_or("");
    if !is_local(host) || !request.target.starts_with('/') {
        return stream.write_all(&error_response(403, "only requests for localhost are recorded"));
    }
    if let Some(site) = foreign_site(&request) {
        _ = route.recorder.send(Incoming::Foreign(site.into()));
        let why = "requests from other sites are not recorded; type the address into the browser";
        return stream.write_all(&error_response(403, why));
    }

    let number = CONNECTIONS.fetch_add(1, Relaxed);
    let origin = format!("http://{host}");
    let exchange = Exchange { machine: route.machine, origin, request, ..Exchange::default() };
    let is_tunnel = exchange.live_connection().is_some();
    let (reply, response) = channel();
    let request = BrowserRequest { to: route.to, exchange, reply };
    _ = route.recorder.send(Incoming::Request(number, request.into()));
    if is_tunnel {
        let browser = stream.try_clone()?;
        thread::Builder::new().spawn(move || relay(browser, number, &route.recorder))?;
    }

    let mut chunks = response.iter();
    let first = chunks.next().unwrap_or_else(|| error_response(503, "the recording has ended"));
    let written = [first].into_iter().chain(chunks).try_for_each(|chunk| stream.write_all(&chunk));
    stream.shutdown(Shutdown::Both).and(written)
}

fn read_request(stream: &mut TcpStream, route: &Route) -> io::Result<Option<Message>> {
    let mut reader = Reader::default();
    let mut buffer = vec![0; BUFFER_SIZE];
    let mut received = 0;
    stream.set_read_timeout(Some(Duration::from_secs(60)))?;
    stream.set_nodelay(true)?;
    loop {
        match reader.next() {
            Ok(Some(request)) => return Ok(Some(request)),
            Ok(None) if reader.take_expectation() => {
                stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n")?;
            }
            Ok(None) => match stream.read(&mut buffer)? {
                0 => return Ok(None),
                length => {
                    received += length;
                    reader.push(&buffer[..length]);
                }
            },
            Err(why) => {
                if received > MESSAGE_MAX {
                    _ = route.recorder.send(Incoming::TooLarge);
                }
                return stream.write_all(&error_response(400, &why)).map(|()| None);
            }
        }
    }
}

/// Passes on what the browser sends after its request, until it closes the connection.
fn relay(mut browser: TcpStream, number: u64, recorder: &Sender<Incoming>) {
    let mut buffer = vec![0; BUFFER_SIZE];
    _ = browser.set_read_timeout(None);
    while let Ok(length @ 1..) = browser.read(&mut buffer) {
        _ = recorder.send(Incoming::Bytes(number, buffer[..length].into()));
    }
    _ = recorder.send(Incoming::Closed(number));
}

fn is_local(host: &str) -> bool {
    regex!(r"(?i)^(([\w.-]+\.)?localhost|127\.0\.0\.1|\[::1\])(:\d+)?$").is_match(host)
}

/// The site that a request comes from, unless that is on this computer, like a front end's
/// development server.
fn foreign_site(request: &Message) -> Option<&str> {
    let origin = request.header("origin").filter(|origin| *origin != "null");
    let page = origin.or(request.header("referer")).map(|url| split_origin(url).0);
    let host = page.and_then(|origin| origin.split_once("://")).map(|(_, host)| host);
    let is_foreign = match (origin.or(host), request.header("sec-fetch-site")) {
        (_, Some("same-origin" | "none")) => false,
        (Some(_), _) => !host.is_some_and(is_local),
        (None, Some(relation)) => relation == "cross-site",
        // A sandboxed frame has the origin `null`.
        (None, None) => request.header("origin").is_some(),
    };
    is_foreign.then(|| page.filter(|page| !page.is_empty()).unwrap_or("another site"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pages_on_this_computer_may_send_requests() {
        for (headers, expected) in [
            ("", None),
            ("origin=http://127.0.0.1:5173 sec-fetch-site=cross-site", None),
            ("origin=null sec-fetch-site=same-origin", None),
            ("origin=https://other.example", Some("https://other.example")),
            ("origin=http://localhost.other.example", Some("http://localhost.other.example")),
            ("referer=https://other.example/a?b", Some("https://other.example")),
            ("origin=chrome-extension://abc", Some("another site")),
            ("sec-fetch-site=cross-site", Some("another site")),
            ("origin=null", Some("another site")),
        ] {
            let pairs = headers.split_whitespace().filter_map(|header| header.split_once('='));
            let headers = pairs.map(|(name, value)| (name.into(), value.into())).collect();
            let request = Message { headers, ..Message::default() };
            assert_eq!(foreign_site(&request), expected, "{:?}", request.headers);
        }
    }

    #[test]
    fn a_port_that_either_address_uses_is_not_taken() {
        for ip in LOOPBACK {
            let server = TcpListener::bind((ip, 0)).unwrap();
            let error = listen(server.local_addr().unwrap().port()).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
        }
    }
}

//! A minimal web server that answers requests from this machine and user only.
//!
//! RULES       A page of another site must not read our pages through the browser. So a request
//!             must name this machine as its host. This fails for a foreign name that was made to
//!             point to this machine. A request that a page of another site has started is refused,
//!             unless the user follows a link. No answer allows other sites to use it, and no page
//!             loads anything from elsewhere. A request must be short and arrive quickly, or it is
//!             dropped. GET changes nothing. POST may, so it must contain the key that only pages
//!             of this server have, and JSON, which no form of another site can send.

use std::fmt::Write as _;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::peer;

/// The beginning of all addresses of data.
pub(crate) const DATA: &str = "/api/v1/";
/// The number of connections that are served at once. Browsers open some that they never use, or
/// use much later.
const CONNECTIONS: usize = 32;
/// The maximum size of a request without its content. No page needs more.
const HEAD_BYTES: usize = 8 << 10;
/// The maximum size of a request's content.
const CONTENT_BYTES: usize = 64 << 10;
/// The header with the key of the pages.
const KEY: &str = "x-splitbrain-key";
/// The time in which a request must arrive. A browser on a busy machine may need seconds, and a
/// page without one of its scripts stays empty.
pub(crate) const PATIENCE: Duration = Duration::from_secs(10);
/// The maximum time for which a browser may stop reading an answer.
const WRITE_PATIENCE: Duration = Duration::from_secs(10);

/// The headers of every answer. They limit its use by the browser.
const HEADERS: &str = "Connection: close\r\nCache-Control: no-store\r\n\
    Cross-Origin-Opener-Policy: same-origin\r\nCross-Origin-Resource-Policy: same-origin\r\n\
    Referrer-Policy: no-referrer\r\nX-Content-Type-Options: nosniff\r\nX-Frame-Options: DENY\r\n";

/// The rules for the content of every page: it loads nothing from other servers.
const POLICY: &str = "default-src 'none'; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'; require-trusted-types-for 'script'; ";
/// A page without scripts has its style in itself.
const PLAIN: &str = "trusted-types worker; img-src 'self' blob:; style-src 'unsafe-inline'";
const SCRIPTED: &str = "trusted-types worker; img-src 'self' blob:; \
    script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; connect-src 'self'; worker-src 'self'";
/// The tour also works from disk, so its pictures and its worker are inline, and its data comes as
/// scripts.
const TOUR: &str = "trusted-types worker asset; img-src data:; \
    script-src 'self' 'wasm-unsafe-eval'; style-src 'self' 'unsafe-inline'; \
    connect-src 'self' data:; worker-src blob:";

/// A request that may be answered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Request {
    pub(crate) path: String,
    pub(crate) query: String,
    /// The content of a POST request; `None` for GET.
    pub(crate) content: Option<Value>,
}

/// An answer to a request.
pub(crate) struct Answer {
    status: &'static str,
    kind: &'static str,
    policy: &'static str,
    body: Vec<u8>,
    /// The name under which the browser saves the answer, if it does not show it.
    name: Option<String>,
}

impl Answer {
    /// A page without scripts.
    pub(crate) fn page(html: &str) -> Self {
        let kind = "text/html; charset=utf-8";
        Self { status: "200 OK", kind, policy: PLAIN, body: html.into(), name: None }
    }

    pub(crate) fn svg(svg: &str) -> Self {
        Self { kind: "image/svg+xml", ..Self::page(svg) }
    }

    pub(crate) fn missing(html: &str) -> Self {
        Self { status: "404 Not Found", ..Self::page(html) }
    }

    /// A page with scripts, or a part of one.
    pub(crate) fn scripted(kind: &'static str, body: impl Into<Vec<u8>>) -> Self {
        Self { status: "200 OK", kind, policy: SCRIPTED, body: body.into(), name: None }
    }

    /// A file of the tour.
    pub(crate) fn tour(kind: &'static str, body: impl Into<Vec<u8>>) -> Self {
        Self { policy: TOUR, ..Self::scripted(kind, body) }
    }

    pub(crate) fn json(value: &Value) -> Self {
        Self::scripted("application/json", value.to_string())
    }

    /// The same answer, which the browser saves under this name.
    pub(crate) fn saved_as(self, name: String) -> Self {
        Self { name: Some(name), ..self }
    }

    /// The answer to a request that has created something.
    pub(crate) fn created(value: &Value) -> Self {
        Self { status: "201 Created", ..Self::json(value) }
    }

    /// An error with its reason, as JSON.
    pub(crate) fn error(status: &'static str, why: &str) -> Self {
        Self { status, ..Self::json(&json!({ "error": why })) }
    }

    fn refused(status: &'static str, why: &str) -> Self {
        let kind = "text/plain; charset=utf-8";
        Self { status, ..Self::scripted(kind, format!("{why}\n")) }
    }
}

/// What a server demands of requests.
#[derive(Clone, Copy)]
pub(crate) struct Rules<'a> {
    /// The time in which a request must arrive.
    pub(crate) patience: Duration,
    /// The key that a request needs to change something.
    pub(crate) key: &'a str,
}

/// Answers requests for as long as the program runs.
///
/// # Errors
/// When the listener has no address.
pub(crate) fn serve(
    listener: &TcpListener,
    rules: Rules<'_>,
    answer: impl Fn(&Request) -> Answer + Sync,
) -> io::Result<()> {
    let port = listener.local_addr()?.port();
    let work = || {
        for stream in listener.incoming().flatten() {
            // An error only means that the browser has closed the connection early.
            let _ = converse(stream, port, rules, &answer);
        }
    };
    std::thread::scope(|scope| {
        for _ in 1..CONNECTIONS {
            scope.spawn(work);
        }
        work();
    });
    Ok(())
}

fn converse(
    mut stream: TcpStream,
    port: u16,
    rules: Rules<'_>,
    answer: &impl Fn(&Request) -> Answer,
) -> io::Result<()> {
    stream.set_write_timeout(Some(WRITE_PATIENCE))?;
    let Some(request) = read(&mut stream, port, rules)? else { return Ok(()) };
    let request = match peer::is_other_user(&stream)? {
        true => Err(Answer::refused("403 Forbidden", "another user has started this viewer")),
        false => request,
    };
    let Answer { status, kind, policy, body, name } =
        request.map_or_else(|it| it, |it| answer(&it));
    let mut head = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {}\r\n{HEADERS}\
         Content-Security-Policy: {POLICY}{policy}\r\n",
        body.len()
    );
    if let Some(name) = name {
        _ = write!(head, "Content-Disposition: attachment; filename=\"{name}\"\r\n");
    }
    head += "\r\n";
    stream.write_all(head.as_bytes())?;
    stream.write_all(&body)
}

/// Reads a request. `None` if the browser has sent nothing.
#[expect(clippy::disallowed_methods, reason = "a browser waits in real time")]
fn read(
    stream: &mut TcpStream,
    port: u16,
    rules: Rules<'_>,
) -> io::Result<Option<Result<Request, Answer>>> {
    let until = Instant::now() + rules.patience;
    let (mut bytes, mut chunk) = (Vec::new(), [0; 1024]);
    loop {
        let left = until.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        stream.set_read_timeout(Some(left))?;
        let count = stream.read(&mut chunk)?;
        if count == 0 {
            return Ok(None);
        }
        bytes.extend_from_slice(&chunk[..count]);
        match request(&bytes, port, rules.key) {
            Ok(Parsed::Whole(request)) => return Ok(Some(Ok(request))),
            // The length of the content is known, and not too large.
            Ok(Parsed::Head) => (),
            Ok(Parsed::Nothing) if bytes.len() < HEAD_BYTES => (),
            Ok(Parsed::Nothing) => {
                let status = "431 Request Header Fields Too Large";
                return Ok(Some(Err(Answer::refused(status, "too long"))));
            }
            Err(refused) => return Ok(Some(Err(refused))),
        }
    }
}

/// How much of a request has arrived.
enum Parsed {
    Nothing,
    /// Everything but the content.
    Head,
    Whole(Request),
}

/// The request that these bytes contain.
fn request(bytes: &[u8], port: u16, key: &str) -> Result<Parsed, Answer> {
    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut parsed = httparse::Request::new(&mut headers);
    let head = match parsed.parse(bytes) {
        Ok(httparse::Status::Complete(head)) => head,
        Ok(httparse::Status::Partial) => return Ok(Parsed::Nothing),
        Err(why) => return Err(Answer::refused("400 Bad Request", &why.to_string())),
    };
    let is_of_data = parsed.path.is_some_and(|path| path.starts_with(DATA));
    let changes = parsed.method == Some("POST") && is_of_data;
    if parsed.method != Some("GET") && !changes {
        return Err(Answer::refused("405 Method Not Allowed", "only GET is allowed"));
    }
    is_from_here(parsed.headers, port)
        .map_err(|why| Answer::refused("403 Forbidden", &format!("refused: {why}")))?;
    let length = if changes { may_change(parsed.headers, key)? } else { 0 };
    let is_long = |header: &httparse::Header<'_>| match header.name.to_ascii_lowercase().as_str() {
        "content-length" => header.value != length.to_string().as_bytes(),
        "transfer-encoding" => true,
        _ => false,
    };
    if parsed.headers.iter().any(is_long) {
        return Err(Answer::refused("413 Content Too Large", "unexpected request body"));
    }
    // Only requests to a proxy contain a whole address, and this server is no proxy.
    let Some(target) = parsed.path.filter(|target| target.starts_with('/')) else {
        return Err(Answer::refused("400 Bad Request", "the address must begin with /"));
    };
    let target = target.split('#').next().unwrap_or_default();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let Some(content) = bytes.get(head..head + length) else { return Ok(Parsed::Head) };
    let content = changes.then(|| serde_json::from_slice(content)).transpose();
    let content =
        content.map_err(|why| Answer::error("400 Bad Request", &format!("invalid JSON: {why}")))?;
    Ok(Parsed::Whole(Request { path: path.into(), query: query.into(), content }))
}

/// Whether a request may change something. Returns the length of its content.
fn may_change(headers: &[httparse::Header<'_>], key: &str) -> Result<usize, Answer> {
    let all = |name: &'static str| -> Vec<&[u8]> {
        let is_it = |header: &&httparse::Header<'_>| header.name.eq_ignore_ascii_case(name);
        headers.iter().filter(is_it).map(|header| header.value).collect()
    };
    if key.is_empty() || all(KEY) != [key.as_bytes()] {
        let why = "the request did not come from this server; try reloading the page";
        return Err(Answer::error("403 Forbidden", why));
    }
    if all("content-type") != [b"application/json"] {
        return Err(Answer::error("415 Unsupported Media Type", "the request body must be JSON"));
    }
    let length = match all("content-length")[..] {
        [length] => str::from_utf8(length).ok().and_then(|length| length.parse().ok()),
        _ => None,
    };
    let Some(length) = length else {
        return Err(Answer::error("411 Length Required", "Content-Length is missing"));
    };
    if length > CONTENT_BYTES {
        return Err(Answer::error("413 Content Too Large", "the request body is too large"));
    }
    Ok(length)
}

/// Whether a page of this server, or the user, has started the request.
fn is_from_here(headers: &[httparse::Header<'_>], port: u16) -> Result<(), &'static str> {
    let of = |name: &'static str| {
        headers.iter().filter(move |header| header.name.eq_ignore_ascii_case(name))
    };
    let one = |name| of(name).next().map(|header| header.value);
    let hosts = ["127.0.0.1", "localhost"].map(|host| format!("{host}:{port}"));
    let is = |value: &[u8], wanted: &str| value.eq_ignore_ascii_case(wanted.as_bytes());
    let host = one("host").and_then(|value| hosts.iter().find(|host| is(value, host)));
    let Some(host) = host.filter(|_| of("host").count() == 1) else {
        return Err("this server only accepts local requests");
    };
    if of("origin").any(|header| !is(header.value, &format!("http://{host}"))) {
        return Err("cross-site request");
    }
    let is_link = one("sec-fetch-mode") == Some(b"navigate".as_slice())
        && one("sec-fetch-dest") == Some(b"document".as_slice());
    let is_ours = |value: &[u8]| [&b"same-origin"[..], b"none"].contains(&value);
    if of("sec-fetch-site").any(|header| !is_ours(header.value) && !is_link) {
        return Err("cross-site request");
    }
    Ok(())
}

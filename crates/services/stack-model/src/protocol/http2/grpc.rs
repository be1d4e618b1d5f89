//! gRPC's method names, message framing and status codes.

use bytes::Buf;
use httparse::Header;
use percent_encoding::percent_decode_str;

use super::protobuf;
use crate::protocol::decoder::{CallClass, Excerpt, Outcome, Request, Response, text_of};
use crate::protocol::http::header;
use crate::protocol::signature::{Resource, Signature};
use crate::text::secrets::{HIDDEN, Secrecy, secrecy};

/// A message starts with a compression flag and a 32-bit length.
const PREFIX: usize = 5;

const STATUSES: [(&str, Outcome); 17] = [
    ("OK", Outcome::Success),
    ("CANCELLED", Outcome::Failed),
    ("UNKNOWN", Outcome::Failed),
    ("INVALID_ARGUMENT", Outcome::Rejected),
    ("DEADLINE_EXCEEDED", Outcome::Failed),
    ("NOT_FOUND", Outcome::Rejected),
    ("ALREADY_EXISTS", Outcome::Rejected),
    ("PERMISSION_DENIED", Outcome::Rejected),
    ("RESOURCE_EXHAUSTED", Outcome::Rejected),
    ("FAILED_PRECONDITION", Outcome::Rejected),
    ("ABORTED", Outcome::Rejected),
    ("OUT_OF_RANGE", Outcome::Rejected),
    ("UNIMPLEMENTED", Outcome::Rejected),
    ("INTERNAL", Outcome::Failed),
    ("UNAVAILABLE", Outcome::Failed),
    ("DATA_LOSS", Outcome::Failed),
    ("UNAUTHENTICATED", Outcome::Rejected),
];

/// A method is assumed to write unless its name starts with one of these words.
const READS: [&str; 8] = ["Describe", "Find", "Get", "List", "Lookup", "Range", "Read", "Search"];
const SUBSCRIPTIONS: [&str; 4] = ["Listen", "Observe", "Subscribe", "Watch"];
/// Fields have no names on the wire, so the messages of methods like these are redacted entirely.
const LOGINS: [&str; 6] = ["auth/", "authservice/", "authenticat", "login", "signin", "signup"];

pub(super) struct Method {
    /// Such as `shop.Payments/Charge`.
    name: String,
    is_secret: bool,
}

impl Method {
    pub(super) fn new(path: &str) -> Self {
        let lowercase = path.to_lowercase();
        let is_secret =
            secrecy(path) != Secrecy::None || LOGINS.iter().any(|it| lowercase.contains(it));
        Self { name: path.trim_start_matches('/').into(), is_secret }
    }

    pub(super) fn request(&self, verb: &str) -> Request {
        let [short, method] = ['.', '/'].map(|it| self.name.rsplit(it).next().unwrap_or(""));
        let starts_with = |word: &&str| {
            method.strip_prefix(word).is_some_and(|it| !it.starts_with(char::is_lowercase))
        };
        let is_blocking = SUBSCRIPTIONS.iter().any(starts_with);
        let is_read = is_blocking
            || self.name.starts_with("grpc.")
            || READS.iter().any(starts_with)
                && !method.contains("OrCreate")
                && !method.contains("And");
        let class = if is_read { CallClass::Read } else { CallClass::Write };
        let signature = Signature::new(verb, Resource::Function(self.name.clone()));
        Request { is_blocking, ..Request::new(signature, format!("{verb} {short}"), class) }
    }

    /// Formats a message from [`next_message`].
    pub(super) fn display(&self, message: &Excerpt) -> String {
        let (bytes, size) = (&message.kept[PREFIX..], message.size - PREFIX as u64);
        match message.kept[0] {
            _ if self.is_secret => HIDDEN.into(),
            0 => protobuf::display(bytes, size),
            _ => format!("({size} compressed bytes)"),
        }
    }
}

pub(super) fn is_grpc(headers: &[Header<'_>]) -> bool {
    header(headers, "content-type")
        .is_some_and(|it| it.split(['+', ';']).next() == Some("application/grpc"))
}

/// Moves bytes into an incomplete message, and returns the message once it is complete.
pub(super) fn next_message(message: &mut Excerpt, bytes: &mut &[u8]) -> Option<Excerpt> {
    loop {
        let length = message.kept.get(1..PREFIX).map_or(0, |mut it| it.get_u32());
        let missing = PREFIX as u64 + u64::from(length) - message.size;
        if missing == 0 || bytes.is_empty() {
            return (missing == 0).then(|| std::mem::take(message));
        }
        message.push(bytes.split_off(..usize::try_from(missing).ok()?.min(bytes.len()))?);
    }
}

pub(super) fn status(trailers: &[Header<'_>]) -> Option<Response> {
    let number = header(trailers, "grpc-status")?.parse::<usize>().ok();
    let (name, outcome) = *number.and_then(|it| STATUSES.get(it)).unwrap_or(&STATUSES[2]);
    if outcome == Outcome::Success {
        return Some(Response::new(name.into(), outcome));
    }
    let message = header(trailers, "grpc-message").unwrap_or_default();
    let text = format!("{name} {}", text_of(&Vec::from_iter(percent_decode_str(&message))));
    Some(Response { code: Some(name.into()), ..Response::new(text.trim_end().into(), outcome) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn methods_are_classified_by_their_first_word() {
        use CallClass::{Read, Write};
        for (path, class, is_blocking) in [
            ("/a.B/Get", Read, false),
            ("/a.B/GetOrder", Read, false),
            ("/a.B/GetOrCreateCart", Write, false),
            ("/a.B/FindAndModify", Write, false),
            ("/a.B/Readmit", Write, false),
            ("/a.B/ListOrders", Read, false),
            ("/a.B/Listen", Read, true),
            ("/a.B/WatchlistAdd", Write, false),
            ("/a.B/Check", Write, false),
            ("/grpc.health.v1.Health/Check", Read, false),
        ] {
            let request = Method::new(path).request("gRPC");
            assert_eq!((request.class, request.is_blocking), (class, is_blocking), "{path}");
        }
    }

    #[test]
    fn statuses_have_outcomes() {
        use Outcome::{Failed, Rejected, Success};
        for (code, expected) in [
            ("0", Success),
            ("4", Failed),
            ("5", Rejected),
            ("12", Rejected),
            ("13", Failed),
            ("16", Rejected),
            ("17", Failed),
            ("x", Failed),
        ] {
            let trailers = [Header { name: "grpc-status", value: code.as_bytes() }];
            assert_eq!(status(&trailers).unwrap().outcome, expected, "{code}");
        }
    }
}

//! HTTP/1, with the message framing of RFC 9112.
//!
//! A request is emitted after its body, and a response after its headers. A fault that delays those
//! bytes therefore delays what the receiver acts on.

use std::collections::VecDeque;

use httparse::{EMPTY_HEADER, Header, Status};

use super::decoder::{
    CallClass, Consumed, DecodeError, Decoder, Excerpt, Outcome, Protocol, ProtocolEvent, Request,
    Response, StreamId, TEXT_MAX, report_passwords, text_of,
};
use super::signature::{Resource, Signature};
use crate::ids::Side;
use crate::messages::http::{Framing, HEADERS_MAX, OPERATION_HEADER, is_bodiless};

pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "http",
    detect: |from, bytes| matches!((from, bytes), (Side::Caller, [b'A'..=b'Z', ..])),
    decoder: || Box::<Http>::default(),
};

#[derive(Default)]
pub(super) struct Http {
    /// The request in progress. An early response takes it, but the rest of its body still follows.
    request: Option<Request>,
    request_body: Option<Body>,
    /// Whether the client waits for `100 Continue` before it sends that body.
    awaits_continue: bool,
    /// The status and body of the response in progress.
    response: Option<(String, Body)>,
    /// The method of each pending request.
    pending: VecDeque<String>,
    is_upgraded: bool,
}

struct Body {
    framing: Framing,
    content: Excerpt,
}

/// A request without its body.
pub(super) fn request(
    method: &str,
    target: &str,
    headers: &[Header<'_>],
    events: &mut Vec<ProtocolEvent>,
) -> Request {
    report_passwords(target, events);
    let (method, target) = (text_of(method.as_bytes()), text_of(target.as_bytes()));
    let path = Resource::Path(target.split('?').next().unwrap_or("").into());
    let key = header(headers, "idempotency-key").map(|key| format!(" [{key}]"));
    let method = header(headers, OPERATION_HEADER).unwrap_or(method);
    let reads = ["GET", "HEAD", "OPTIONS"].contains(&&*method) || method.starts_with("query ");
    let class = if reads { CallClass::Read } else { CallClass::Write };
    let text = format!("{method} {target}{}", key.unwrap_or_default());
    Request {
        is_blocking: is_blocking(headers),
        ..Request::new(Signature::new(&method, path), text, class)
    }
}

/// A response without its body, unless the status is only informational.
pub(super) fn response(status: u16, headers: &[Header<'_>]) -> Option<Response> {
    let outcome = match status {
        101 | 200..400 => Outcome::Success,
        ..=100 | 102..200 => return None,
        400..500 => Outcome::Rejected,
        _ => Outcome::Failed,
    };
    let location = header(headers, "location").filter(|_| (300..400).contains(&status));
    let redirect = location.and_then(|it| it.split(['?', '#', ';']).next().map(Into::into));
    Some(Response {
        code: Some(status.to_string()),
        redirect,
        ..Response::new(status.to_string(), outcome)
    })
}

pub(super) fn header(headers: &[Header<'_>], name: &str) -> Option<String> {
    headers.iter().find(|it| it.name.eq_ignore_ascii_case(name)).map(|it| text_of(it.value))
}

/// Whether a request asks for a stream of events or a long poll.
fn is_blocking(headers: &[Header<'_>]) -> bool {
    let value = |name| header(headers, name).unwrap_or_default().to_lowercase();
    // Java's client offers `h2c` with ordinary requests.
    !["", "h2c"].contains(&&*value("upgrade"))
        || value("accept").starts_with("text/event-stream")
        || value("prefer").contains("wait=")
}

impl Body {
    /// `default` applies if no header specifies the framing.
    fn new(headers: &[Header<'_>], default: Framing) -> Result<Self, DecodeError> {
        let coding = header(headers, "transfer-encoding").unwrap_or_default().to_lowercase();
        let framing = match header(headers, "content-length") {
            _ if coding.ends_with("chunked") => Framing::Chunk(0),
            Some(length) => Framing::Length(length.parse().map_err(|_| DecodeError)?),
            None => default,
        };
        Ok(Self { framing, content: Excerpt::default() })
    }

    fn is_complete(&self) -> bool {
        self.framing == Framing::COMPLETE
    }

    fn consume(&mut self, bytes: &[u8]) -> Consumed {
        let (consumed, content) = self.framing.consume(bytes).map_err(|_| DecodeError)?;
        self.content.push(content);
        Ok(consumed)
    }
}

impl Http {
    fn request_head(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Request::new(&mut headers);
        let Status::Complete(length) = head.parse(bytes).map_err(|_| DecodeError)? else {
            return Ok(0);
        };
        let (method, target) = head.method.zip(head.path).ok_or(DecodeError)?;
        let request = request(method, target, head.headers, events);
        self.pending.push_back(request.signature.verb.clone());
        self.awaits_continue = header(head.headers, "expect").is_some();
        self.request_body = Some(Body::new(head.headers, Framing::COMPLETE)?);
        self.request = Some(request);
        Ok(length)
    }

    fn response_head(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        let Status::Complete(length) = head.parse(bytes).map_err(|_| DecodeError)? else {
            return Ok(0);
        };
        let code = head.code.ok_or(DecodeError)?;
        let Some(response) = response(code, head.headers) else {
            self.awaits_continue &= code != 100;
            return Ok(length);
        };
        // A server may respond before it has the whole request.
        if let Some(request) = self.request.take_if(|_| self.pending.len() == 1) {
            events.push(ProtocolEvent::Request(request));
            self.request_body.take_if(|it| self.awaits_continue && it.content.size == 0);
        }
        let method = self.pending.pop_front().ok_or(DecodeError)?;
        self.is_upgraded = code == 101 || method == "CONNECT" && code < 300;
        if !self.is_upgraded && !is_bodiless(&method, code) {
            let body = Body::new(head.headers, Framing::UntilClose)?;
            self.response = (!body.is_complete()).then(|| (code.to_string(), body));
        }
        events.push(ProtocolEvent::Response(response));
        Ok(length)
    }
}

impl Decoder for Http {
    fn is_upgraded(&self) -> bool {
        self.is_upgraded
    }

    fn is_mid_response(&self) -> bool {
        self.response.as_ref().is_some_and(|(_, body)| body.framing != Framing::UntilClose)
    }

    fn request(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let consumed = match &mut self.request_body {
            _ if self.is_upgraded => return Err(DecodeError),
            Some(body) => body.consume(bytes)?,
            None => self.request_head(bytes, events)?,
        };
        if let Some(body) = self.request_body.take_if(|it| it.is_complete())
            && let Some(request) = self.request.take()
        {
            body.content.report_passwords(events);
            events.push(ProtocolEvent::Request(Request {
                text: body.content.after(&request.text),
                payload: body.content.payload(),
                ..request
            }));
        }
        Ok(consumed)
    }

    fn response(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        if self.is_upgraded {
            return Err(DecodeError);
        }
        let Some((status, body)) = &mut self.response else {
            return self.response_head(bytes, events);
        };
        let (before, consumed) = (body.content.kept.len(), body.consume(bytes)?);
        if before <= TEXT_MAX && body.content.kept.len() > before || body.is_complete() {
            events
                .push(ProtocolEvent::ResponseBody(StreamId::default(), body.content.after(status)));
        }
        self.response.take_if(|it| it.1.is_complete());
        Ok(consumed)
    }
}

//! Turns one HTTP/2 stream into a call.
//!
//! Without the schema, we cannot tell a unary gRPC call from a stream that stays open for hours.
//! So the first message in each direction counts as the request and the response, and any later
//! ones are listed separately. An error in the trailers replaces the response.

use httparse::Header;

use super::grpc::{self, Method};
use crate::ids::Side;
use crate::protocol::decoder::{
    Excerpt, Flow, Outcome, ProtocolEvent, Request, Response, StreamId, TEXT_MAX,
};
use crate::protocol::http::{self, header};

pub(super) struct Stream {
    id: StreamId,
    /// The request, until it is emitted.
    request: Option<Request>,
    /// The status of the response, once it is emitted.
    status: Option<String>,
    grpc: Option<Method>,
    /// The body or the incomplete gRPC message from each side.
    bodies: [Excerpt; 2],
}

impl Stream {
    pub(super) fn new(
        id: StreamId,
        headers: &[Header<'_>],
        events: &mut Vec<ProtocolEvent>,
    ) -> Option<Self> {
        let (method, path) =
            (header(headers, ":method")?, header(headers, ":path").unwrap_or_default());
        let grpc = grpc::is_grpc(headers).then(|| Method::new(&path));
        let request = match &grpc {
            Some(method) => method.request("gRPC"),
            None => http::request(&method, &path, headers, events),
        };
        Some(Self { id, request: Some(request), status: None, grpc, bodies: Default::default() })
    }

    pub(super) fn on_response_headers(
        &mut self,
        headers: &[Header<'_>],
        events: &mut Vec<ProtocolEvent>,
    ) {
        let code = header(headers, ":status").and_then(|it| it.parse().ok());
        if let Some(response) = grpc::status(headers) {
            if self.status.is_none() || response.outcome != Outcome::Success {
                self.respond(response, events);
            }
        } else if let Some(response) = code.and_then(|it| http::response(it, headers))
            && (self.grpc.is_none() || code != Some(200))
        {
            // A proxy may respond to a gRPC call with a plain HTTP error.
            self.grpc = None;
            self.respond(response, events);
        }
    }

    pub(super) fn on_data(
        &mut self,
        from: Side,
        mut bytes: &[u8],
        events: &mut Vec<ProtocolEvent>,
    ) {
        if self.grpc.is_none() {
            let is_shown = self.bodies[from].kept.len() <= TEXT_MAX;
            self.bodies[from].push(bytes);
            return events
                .extend(self.response_body().filter(|_| is_shown && from == Side::Callee));
        }
        while let Some(method) = &self.grpc
            && let Some(message) = grpc::next_message(&mut self.bodies[from], &mut bytes)
        {
            let (text, mut later) = (method.display(&message), method.request("gRPC stream"));
            later.text = format!("{} {text}", later.text);
            match from {
                Side::Caller if self.request.is_some() => self.send_request(&text, events),
                Side::Caller => {
                    events.push(ProtocolEvent::Request(Request { flow: Flow::OneWay, ..later }));
                }
                Side::Callee if self.status.is_none() => {
                    self.respond(Response::new(format!("OK {text}"), Outcome::Success), events);
                }
                Side::Callee => events.push(ProtocolEvent::Push(later.text)),
            }
        }
    }

    pub(super) fn on_end(&mut self, from: Side, events: &mut Vec<ProtocolEvent>) {
        if from == Side::Caller {
            self.bodies[from].report_passwords(events);
            self.send_request(&self.bodies[from].text(), events);
        } else if self.status.is_none() {
            self.respond(Response::new("no status".into(), Outcome::Failed), events);
        } else if self.grpc.is_none() {
            events.extend(self.response_body());
        }
    }

    pub(super) fn fail(mut self, reason: &str, events: &mut Vec<ProtocolEvent>) {
        self.respond(Response::new(reason.into(), Outcome::Failed), events);
    }

    fn send_request(&mut self, body: &str, events: &mut Vec<ProtocolEvent>) {
        let Some(request) = self.request.take() else { return };
        let text = format!("{} {body}", request.text).trim_end().into();
        events.push(ProtocolEvent::Request(Request { stream: self.id, text, ..request }));
    }

    fn respond(&mut self, response: Response, events: &mut Vec<ProtocolEvent>) {
        // A server may respond before it has the whole request.
        self.send_request("", events);
        let response = Response { stream: self.id, ..response };
        events.push(match self.status.replace(response.text.clone()) {
            None => ProtocolEvent::Response(response),
            Some(_) => ProtocolEvent::LateError(response),
        });
    }

    fn response_body(&self) -> Option<ProtocolEvent> {
        let text = self.bodies[Side::Callee].after(self.status.as_ref()?);
        Some(ProtocolEvent::ResponseBody(self.id, text))
    }
}

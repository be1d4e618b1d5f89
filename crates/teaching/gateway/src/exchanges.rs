//! Translates between HTTP and the messages of the `service` workload.
//!
//! A node's requests and responses are small tokens, so the HTTP messages that they stand for wait
//! here. The workload's rules still apply: a node that breaks one gets an error before a backend or
//! a client is affected.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use hyper::StatusCode;
use splitbrain_core::workload::service::{Backend, Message, Request, Response};
use splitbrain_core::{
    Choices, Context, Effect, ErrorCode, Fingerprint, Key, Node, NodeId, RequestId,
};
use tokio::sync::oneshot;

use crate::http::{HttpRequest, HttpResponse, MAX_WAIT, text};

/// Receives the response to one request.
pub(crate) type Client = oneshot::Sender<HttpResponse>;

/// The recent requests by number. They outlive their replies, because a node may still hedge one.
#[derive(Default)]
pub(crate) struct Exchanges {
    recent: BTreeMap<u32, Exchange>,
    next_number: u32,
}

struct Exchange {
    arrived: Instant,
    request: HttpRequest,
    /// `None` once the node has replied.
    client: Option<Client>,
    /// The backends that were sent the request and have not rejected it.
    sent_to: BTreeSet<NodeId>,
    is_rejected: bool,
    responses: BTreeMap<Response, HttpResponse>,
}

impl Exchanges {
    /// Stores a new request, and returns the arguments for `on_request`.
    pub(crate) fn open(&mut self, request: HttpRequest, client: Client) -> (RequestId, Request) {
        while let Some(oldest) = self.recent.first_entry()
            && oldest.get().arrived.elapsed() > MAX_WAIT
        {
            oldest.remove();
        }
        let (id, key) = (self.next_number, (Fingerprint::of(&request.uri().path()).0 >> 32) as u32);
        self.next_number = id.wrapping_add(1);
        let is_read = request.method().is_safe();
        let exchange = Exchange {
            arrived: Instant::now(),
            request,
            client: Some(client),
            sent_to: BTreeSet::new(),
            is_rejected: false,
            responses: BTreeMap::new(),
        };
        self.recent.insert(id, exchange);
        let token = if is_read { Request::Read { id, key } } else { Request::Write { id, key } };
        (RequestId { client: 0, sequence: id }, token)
    }

    /// Returns the HTTP request for a `Message::Ask`, or `None` if it has expired.
    pub(crate) fn ask(&mut self, backend: NodeId, token: Request) -> Result<Option<HttpRequest>> {
        let Some(exchange) = self.recent.get_mut(&token.id()) else { return Ok(None) };
        if !exchange.request.method().is_safe() {
            ensure!(exchange.sent_to.is_empty(), "resent a write that no backend had rejected");
            ensure!(!exchange.is_rejected, "sent a write that it had already rejected");
        }
        exchange.sent_to.insert(backend);
        Ok(Some(exchange.request.clone()))
    }

    /// Stores a backend's response, or `None` for a rejection, and returns the node's message.
    pub(crate) fn receive(
        &mut self,
        backend: NodeId,
        (id, token): (RequestId, Request),
        response: Option<HttpResponse>,
    ) -> Message {
        let exchange = self.recent.get_mut(&token.id());
        let Some(response) = response else {
            if let Some(exchange) = exchange {
                exchange.sent_to.remove(&backend);
            }
            return Message::Refused { id };
        };
        let receipt = receipt(backend, id, token);
        if let Some(exchange) = exchange.filter(|exchange| exchange.client.is_some()) {
            exchange.responses.insert(receipt, response);
        }
        Message::Answer { id, response: receipt }
    }

    /// Sends the node's reply to the client.
    pub(crate) fn reply(
        &mut self,
        id: RequestId,
        reply: Result<Response, (ErrorCode, String)>,
    ) -> Result<()> {
        let Some(exchange) = self.recent.get_mut(&id.sequence) else { return Ok(()) };
        let client = exchange.client.take().context("replied twice to the same request")?;
        let mut responses = std::mem::take(&mut exchange.responses);
        let response = match reply {
            Ok(receipt) => {
                responses.remove(&receipt).context("replied with another request's response")?
            }
            Err((code, message)) if code.is_definite() => {
                let is_harmless =
                    exchange.request.method().is_safe() || exchange.sent_to.is_empty();
                ensure!(is_harmless, "rejected a write that a backend may execute");
                exchange.is_rejected = true;
                text(StatusCode::SERVICE_UNAVAILABLE, &message)
            }
            Err((ErrorCode::TIMEOUT, message)) => text(StatusCode::GATEWAY_TIMEOUT, &message),
            Err((_, message)) => text(StatusCode::BAD_GATEWAY, &message),
        };
        // As in the simulator, the node doesn't find out whether the client is still waiting.
        _ = client.send(response);
        Ok(())
    }
}

/// Only a [`Backend`] can create a valid response token, so this runs one for a single request.
fn receipt(backend: NodeId, id: RequestId, request: Request) -> Response {
    let mut cx = Context::boot(backend, backend.0 + 1, (), Choices::Random(Key::new(0), 0));
    let mut node = Backend::start(&mut cx);
    node.on_request(&mut cx, id, request);
    node.on_timer(&mut cx, 0);
    let reply = cx.effects().drain(..).find_map(|effect| match effect {
        Effect::Reply { answer, .. } => answer.ok(),
        _ => None,
    });
    reply.expect("an idle backend replies when its first core finishes")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(exchanges: &mut Exchanges, method: &str) -> (RequestId, Request) {
        let request = hyper::Request::builder().method(method).body("".into()).unwrap();
        exchanges.open(request, oneshot::channel().0)
    }

    #[test]
    fn a_write_goes_to_another_backend_only_after_a_rejection() {
        let mut exchanges = Exchanges::default();
        let (read, write) = (open(&mut exchanges, "GET"), open(&mut exchanges, "POST"));
        assert!((1..=2).all(|backend| exchanges.ask(NodeId(backend), read.1).is_ok()));
        assert!(exchanges.ask(NodeId(1), write.1).is_ok());
        assert!(exchanges.ask(NodeId(2), write.1).is_err());
        exchanges.receive(NodeId(1), write, None);
        assert!(exchanges.ask(NodeId(2), write.1).is_ok());
        let rejection = Err((ErrorCode::TEMPORARILY_UNAVAILABLE, String::new()));
        assert!(exchanges.reply(write.0, rejection).is_err());
    }

    #[test]
    fn a_response_is_valid_once_and_only_for_its_own_request() {
        let mut exchanges = Exchanges::default();
        let (first, second) = (open(&mut exchanges, "GET"), open(&mut exchanges, "GET"));
        let message = exchanges.receive(NodeId(1), first, Some(text(StatusCode::OK, "")));
        let Message::Answer { response, .. } = message else { panic!("{message:?}") };
        assert!(response.answers(first.1) && response.backend() == NodeId(1));
        assert!(exchanges.reply(second.0, Ok(response)).is_err());
        assert!(exchanges.reply(first.0, Ok(response)).is_ok());
        assert!(exchanges.reply(first.0, Ok(response)).is_err());
    }
}

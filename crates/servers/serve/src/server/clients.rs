//! The clients of a server: their requests on the way to the node, and the answers.

use std::io;
use std::sync::PoisonError;

use splitbrain_core::{ErrorCode, RequestId};

use super::Server;
use crate::client::{About, Client, Next};
use crate::recording::Input;
use crate::resp::Reply;
use crate::security::Role;
use crate::store::{Answer, Bytes, Request, Values};
use crate::wording::for_display;

/// The open requests of all clients together. More would only wait longer.
const OPEN_MAX: usize = 4_096;
/// Beyond this number of bytes in open requests, the server takes no new ones.
const OPEN_BYTES_MAX: usize = 64 << 20;
/// The bytes of a backup in one answer.
const PIECE_BYTES: usize = 256 << 10;

/// The values of one moment, while a client fetches them.
#[derive(Debug)]
pub(super) struct Backup {
    values: Values,
    /// The last key that it has got.
    last: Option<Bytes>,
}

impl Server {
    /// Handles the requests of a client, as far as they have arrived.
    pub(super) fn hear(&mut self, number: u32) -> io::Result<()> {
        while self.hear_one(number)? {}
        self.net.resume(number);
        Ok(())
    }

    /// Handles the next request. Returns whether there may be another one.
    fn hear_one(&mut self, number: u32) -> io::Result<bool> {
        let Some(socket) = self.net.client(number) else { return Ok(false) };
        let (open, bytes) = self.store.waiting();
        let has_open = self.clients.get(&number).is_some_and(|client| !client.is_idle());
        // A client without an open request may always ask, so nobody keeps the others out.
        if bytes > OPEN_BYTES_MAX || open >= OPEN_MAX && has_open || socket.is_backed_up() {
            self.held.insert(number);
            return Ok(false);
        }
        let about = About { connection: number, ..self.about };
        let role = self.door.is_none().then_some(Role::Admin);
        let client = self.clients.entry(number).or_insert_with(|| {
            socket.restrain();
            let client = Client::new(about, role, self.cursors.clone());
            client.with_certificate(socket.certificate().cloned())
        });
        let (input, output) = socket.buffers();
        let next = client.hear(input, output);
        let Some(length) = next.length() else {
            let is_partial = client.is_idle() && !socket.input().is_empty();
            match next {
                Next::Refused => socket.end_after_input(),
                Next::Wait if !(socket.has_ended() && client.is_idle()) => {
                    if is_partial || client.is_stranger() {
                        self.net.expect(number);
                    }
                }
                _ => socket.end(),
            }
            return Ok(false);
        };
        socket.consume(length);
        match (next, &mut self.door) {
            (Next::Ask(_, sequence, request), _) => {
                self.ask(RequestId { client: number, sequence }, request)?;
            }
            (Next::Login(_, login), Some(door)) => door.knock(number, login),
            (Next::Backup(_, since), _) => self.send_piece(number, since),
            _ => {}
        }
        Ok(true)
    }

    fn ask(&mut self, id: RequestId, request: Request) -> io::Result<()> {
        self.figures.lock().unwrap_or_else(PoisonError::into_inner).requests += 1;
        self.step(Input::Request(id, request))
    }

    /// Passes an answer of the node on.
    pub(super) fn answer(&mut self, id: RequestId, answer: Result<Answer, (ErrorCode, String)>) {
        if let Some(client) = self.clients.get_mut(&id.client)
            && let Some(socket) = self.net.client(id.client)
        {
            if answer.is_err() {
                client.give_up(socket.input().len());
            }
            let answer = match answer {
                Ok(Answer::Impossible(why)) => Ok(Answer::Impossible(for_display(&why))),
                other => other.map_err(|(code, why)| (code, for_display(&why))),
            };
            client.answered(id.sequence, answer, socket.output());
            self.net.answered(id.client);
        }
    }

    /// Sends the next keys and values of a backup; none at its end. The backup has all entries up
    /// to `since`.
    fn send_piece(&mut self, number: u32, since: u64) {
        let begun = || Some(Backup { values: self.store.values_since(since)?, last: None });
        let reply = match self.backups.remove(&number).or_else(begun) {
            None => Reply::Error("TRYAGAIN this server has not applied that entry yet".into()),
            Some(Backup { values, last }) => {
                let pairs = values.after(last.as_ref(), PIECE_BYTES);
                if let Some((key, _)) = pairs.last() {
                    self.backups.insert(number, Backup { values, last: Some(key.clone()) });
                }
                Reply::List(
                    pairs.into_iter().flat_map(<[Bytes; 2]>::from).map(Reply::Text).collect(),
                )
            }
        };
        if let Some(socket) = self.net.client(number) {
            reply.write(2, socket.output()); // such a list is the same in both versions
            self.net.answered(number);
        }
    }

    /// Answers the clients whose passwords were checked, and takes new certificates.
    pub(super) fn let_in(&mut self) {
        let Some(door) = &mut self.door else { return };
        if let Some(tls) = door.renewed() {
            self.net.protect(Some(tls));
        }
        for (number, role) in door.results() {
            if let Some(client) = self.clients.get_mut(&number)
                && let Some(socket) = self.net.client(number)
            {
                client.entered(role, socket.output());
                socket.settle();
                self.net.answered(number);
            }
        }
    }

    pub(super) fn has_open_requests(&self) -> bool {
        self.net.is_busy()
            || !self.held.is_empty()
            || self.clients.values().any(|client| !client.is_idle())
    }
}

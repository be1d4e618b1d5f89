//! The SMTP server that stands in for a mail provider. It accepts any login and any recipient.

use std::collections::VecDeque;

use litemap::LiteMap;
use splitbrain_stack_model::ids::{ConnectionId, HostId, Side};
use splitbrain_stack_model::messages::mail::{
    Content, Envelope, LineTooLong, Mail, address, first_line, split_command,
};

use crate::backend::{Event, Packet};

const OK: &str = "250 OK";
const EXTENSIONS: &str = "250-PIPELINING\r\n250-8BITMIME\r\n250-SMTPUTF8\r\n250 AUTH PLAIN LOGIN";
const AUTHENTICATED: &str = "235 Authenticated";
/// The replies to `AUTH LOGIN`, whose prompts are `Username:` and `Password:` in Base64.
const LOGIN: &[&str] = &["334 VXNlcm5hbWU6", "334 UGFzc3dvcmQ6", AUTHENTICATED];
const PLAIN: &[&str] = &["334 ", AUTHENTICATED];

pub(super) struct MailServer {
    host: HostId,
    pub(super) events: VecDeque<Event>,
    sessions: LiteMap<ConnectionId, Session>,
    log: Vec<Mail>,
}

#[derive(Default)]
struct Session {
    buffer: Vec<u8>,
    offers_tls: bool,
    /// The remaining replies of a login.
    login: &'static [&'static str],
    envelope: Option<Envelope>,
    content: Option<Content>,
    has_quit: bool,
    /// Whether the caller has started a handshake that nothing decrypts.
    has_unexpected_tls: bool,
}

impl MailServer {
    pub(super) fn new(host: HostId) -> Self {
        let events = [Event::Listening(host)].into();
        Self { host, events, sessions: LiteMap::new(), log: Vec::new() }
    }

    /// `offers_tls` says whether a new connection can be upgraded with `STARTTLS`.
    pub(super) fn on_packet(&mut self, id: ConnectionId, packet: &Packet, offers_tls: bool) {
        match packet {
            Packet::Syn { .. } => {
                self.sessions.insert(id, Session { offers_tls, ..Session::default() });
                self.send(id, Packet::SynAck);
                self.send(id, Packet::Data(b"220 splitbrain ESMTP\r\n".into()));
            }
            Packet::Data(bytes) => self.on_data(id, bytes),
            Packet::Fin if self.sessions.remove(&id).is_some() => self.send(id, Packet::Fin),
            Packet::Reset => _ = self.sessions.remove(&id),
            _ => {}
        }
    }

    /// Lists a field of each message whose subject contains this text, one value per line.
    pub(super) fn query(&self, subject: &str, field: &str) -> Result<String, String> {
        let messages = self.log.iter().filter(|it| it.subject.contains(subject));
        let lines = String::from_iter(messages.map(|it| it.field(field).join("\n") + "\n"));
        if !lines.is_empty() && lines.trim().is_empty() {
            return Err(format!("no message has the field {field:?}\n"));
        }
        Ok(lines)
    }

    fn on_data(&mut self, id: ConnectionId, bytes: &[u8]) {
        let Some(mut session) = self.sessions.remove(&id) else { return };
        for reply in session.receive(bytes, &mut self.log) {
            self.send(id, Packet::Data(format!("{reply}\r\n").into()));
        }
        if session.has_unexpected_tls {
            let text = "a program tried to use TLS without STARTTLS, which needs port 465 and 'splitbrain sim'";
            self.events.push_back(Event::Warning(self.host, text.into()));
            self.send(id, Packet::Reset);
        } else if session.has_quit {
            self.send(id, Packet::Fin);
        } else {
            self.sessions.insert(id, session);
        }
    }

    fn send(&mut self, connection: ConnectionId, kind: Packet) {
        self.events.push_back(Event::Packet { connection, side: Side::Callee, kind });
    }
}

/// Sends some packets to a new session, and returns its replies. This is for the fuzzer.
pub fn smtp_replies<'a>(packets: impl Iterator<Item = &'a [u8]>) -> Vec<String> {
    let mut session = Session::default();
    packets.flat_map(|it| session.receive(it, &mut Vec::new())).collect()
}

impl Session {
    /// Returns the replies to everything that these bytes complete.
    fn receive(&mut self, bytes: &[u8], log: &mut Vec<Mail>) -> Vec<String> {
        self.has_unexpected_tls = self.content.is_none() && super::tls::is_handshake(bytes);
        self.buffer.extend_from_slice(bytes);
        let (mut offset, mut replies) = (0, Vec::new());
        while !self.has_quit && !self.has_unexpected_tls {
            if let Some(content) = self.content.take_if(|it| it.is_complete) {
                log.push(Mail::new(self.envelope.take().unwrap_or_default(), &content));
                replies.push(OK.into());
            } else if let Some(content) = &mut self.content {
                let consumed @ 1.. = content.consume(&self.buffer[offset..]) else { break };
                offset += consumed;
            } else {
                match first_line(&self.buffer[offset..]) {
                    Ok(Some((line, length))) => {
                        offset += length;
                        replies.push(self.reply(&line));
                    }
                    Ok(None) => break,
                    Err(LineTooLong) => {
                        self.has_quit = true;
                        replies.push("500 Line too long".into());
                    }
                }
            }
        }
        self.buffer.drain(..offset);
        replies
    }

    fn reply(&mut self, line: &str) -> String {
        if let Some(reply) = self.login.split_off_first() {
            return (*reply).into();
        }
        let (verb, argument) = split_command(line);
        if ["EHLO", "HELO", "RSET"].contains(&&*verb) {
            self.envelope = None;
        }
        let reply = match (&*verb, &mut self.envelope, address(argument)) {
            ("EHLO", ..) => {
                let tls = if self.offers_tls { "250-STARTTLS\r\n" } else { "" };
                return format!("250-splitbrain\r\n{tls}{EXTENSIONS}");
            }
            ("HELO" | "NOOP" | "RSET", ..) => OK,
            ("STARTTLS", ..) if std::mem::take(&mut self.offers_tls) => "220 Ready to start TLS",
            ("AUTH", ..) => self.authenticate(argument),
            ("MAIL" | "RCPT", _, None) => "501 Expected an address",
            ("MAIL", envelope @ None, Some(from)) => {
                *envelope = Some(Envelope { from, to: Vec::new() });
                OK
            }
            ("RCPT", Some(envelope), Some(to)) => {
                envelope.to.push(to);
                OK
            }
            ("DATA", Some(envelope), _) if !envelope.to.is_empty() => {
                self.content = Some(Content::default());
                "354 Send the message"
            }
            ("MAIL" | "RCPT" | "DATA", ..) => "503 Bad sequence of commands",
            ("VRFY", ..) => "252 Any address is accepted",
            ("QUIT", ..) => {
                self.has_quit = true;
                "221 Bye"
            }
            _ => "502 Command not implemented",
        };
        reply.into()
    }

    fn authenticate(&mut self, argument: &str) -> &'static str {
        let (mechanism, credential) = split_command(argument);
        let replies = match &*mechanism {
            "LOGIN" => LOGIN,
            "PLAIN" | "XOAUTH2" => PLAIN,
            _ => return "504 Use PLAIN or LOGIN",
        };
        // The command may already answer the first prompt.
        let next = usize::from(!credential.is_empty());
        self.login = &replies[next + 1..];
        replies[next]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pipelined_commands_get_their_replies_in_order() {
        for (lines, expected) in [
            ("ehlo a|mail from:<>|rcpt to:<b>|data|..|quit|.|quit|noop", "250 250 250 354 250 221"),
            ("AUTH LOGIN|YQ==|Yg==|AUTH LOGIN YQ==|Yg==", "334 334 235 334 235"),
            ("AUTH PLAIN|AGEAYg==|auth plain AGEAYg==|AUTH NTLM", "334 235 235 504"),
            ("RCPT TO:<b>|MAIL|MAIL FROM:a|DATA|RSET|RCPT TO:<b>", "503 501 250 503 250 503"),
            ("STARTTLS|GET / HTTP/1.1", "502 502"),
        ] {
            let bytes = format!("{lines}|").replace('|', "\r\n").into_bytes();
            for size in [1, 5, usize::MAX] {
                let replies = smtp_replies(bytes.chunks(size));
                assert_eq!(Vec::from_iter(replies.iter().map(|it| &it[..3])).join(" "), expected);
            }
        }
        assert_eq!(smtp_replies([b'a'; 20_000].chunks(4_000)), ["500 Line too long"]);
    }

    #[test]
    fn only_complete_messages_are_received() {
        let mut server = MailServer::new(HostId(0));
        let attachment = "x".repeat(3 << 20);
        for (id, to, end) in [(0, "ann", ".\r\n"), (1, "bob", "")] {
            let text = format!(
                "MAIL FROM:<a>\r\nRCPT TO:<{to}>\r\nRCPT TO:<bcc>\r\nDATA\r\nSubject: Hi there\r\nX-Order: 7\r\n\r\n{attachment}\r\n{end}"
            );
            for packet in [Packet::Syn { client_port: 1 }, Packet::Data(text.into()), Packet::Fin] {
                server.on_packet(ConnectionId(id), &packet, false);
            }
        }
        assert_eq!(server.query("Hi", "to").unwrap(), "ann\nbcc\n");
        assert_eq!(server.query("", "header.x-order").unwrap(), "7\n");
        assert_eq!(server.query("Bye", "to").unwrap(), "");
        assert!(server.query("", "header.missing").is_err());
    }
}

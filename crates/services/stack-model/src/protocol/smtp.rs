//! SMTP, with pipelining and `AUTH`.
//!
//! A message is one call, `SEND`, which is emitted at its final dot. That is when the server takes
//! responsibility for it, so the commands before it are not writes.

use std::collections::VecDeque;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::decoder::{
    CallClass, Consumed, DecodeError, Decoder, Outcome, Protocol, ProtocolEvent, Request, Response,
    report_secret, text_of,
};
use super::signature::Signature;
use crate::ids::Side;
use crate::messages::mail::{Content, Envelope, Mail, SEND, address, first_line, split_command};
use crate::text::secrets::HIDDEN;

pub const PROTOCOL: Protocol = Protocol {
    name: "smtp",
    detect: |from, bytes| matches!((from, bytes), (Side::Callee, [b'2', b'2', ..])),
    decoder: || Box::<Smtp>::default(),
};

const RECIPIENTS_SHOWN: usize = 3;

#[derive(Default)]
struct Smtp {
    is_greeted: bool,
    /// For each command without a reply, the recipient that it adds.
    pending: VecDeque<Option<String>>,
    /// The first line of the reply in progress.
    reply: Option<String>,
    envelope: Envelope,
    content: Option<Content>,
    /// Whether the next line continues an `AUTH` command.
    is_challenged: bool,
    /// Whether the next credential is the user name of `AUTH LOGIN`.
    expects_user: bool,
}

impl Smtp {
    /// Returns `None` for an unknown command. It may be FTP, which has the same greeting.
    fn command(&mut self, line: &str, events: &mut Vec<ProtocolEvent>) -> Option<Request> {
        let ((verb, argument), mut recipient) = (split_command(line), None);
        let with_argument = |class| {
            let text = text_of(format!("{verb} {argument}").as_bytes());
            Request::new(Signature::verb(&verb), text, class)
        };
        let request = match &*verb {
            _ if std::mem::take(&mut self.is_challenged) => self.authenticate(line, events),
            "AUTH" => {
                let (mechanism, credential) = split_command(argument);
                self.expects_user = mechanism == "LOGIN";
                self.authenticate(credential, events)
            }
            "MAIL" => {
                let from = address(argument).unwrap_or_default();
                self.envelope = Envelope { from, to: Vec::new() };
                with_argument(CallClass::Housekeeping)
            }
            "RCPT" => {
                recipient = address(argument);
                with_argument(CallClass::Control)
            }
            "EXPN" | "VRFY" => with_argument(CallClass::Read),
            "DATA" | "EHLO" | "HELO" | "HELP" | "NOOP" | "QUIT" | "RSET" | "STARTTLS" => {
                Request::housekeeping(&verb)
            }
            _ => return None,
        };
        self.pending.push_back(recipient);
        Some(request)
    }

    /// Reports a credential in both spellings, because debug logs show the encoded one.
    fn authenticate(&mut self, credential: &str, events: &mut Vec<ProtocolEvent>) -> Request {
        if !credential.is_empty() && !std::mem::take(&mut self.expects_user) {
            let decoded = STANDARD.decode(credential).unwrap_or_default();
            let password = decoded.rsplit(|it| *it == 0).next().unwrap_or_default();
            report_secret(credential, events);
            report_secret(&String::from_utf8_lossy(password), events);
        }
        Request { text: format!("AUTH {HIDDEN}"), ..Request::housekeeping("AUTH") }
    }
}

/// The body is not shown, because it often holds a link that logs the recipient in.
fn send(mail: &Mail) -> Request {
    let recipients = match mail.envelope.to.split_at_checked(RECIPIENTS_SHOWN) {
        Some((shown, rest @ [_, ..])) => format!("{} and {} more", shown.join(", "), rest.len()),
        _ => mail.envelope.to.join(", "),
    };
    let text = format!("{SEND} to {recipients} \"{}\"", text_of(mail.subject.as_bytes()));
    Request {
        payload: vec![mail.to_json().to_string()],
        ..Request::new(Signature::verb(SEND), text_of(text.as_bytes()), CallClass::Write)
    }
}

impl Decoder for Smtp {
    fn request(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        if let Some(content) = &mut self.content {
            let consumed = content.consume(bytes);
            if let Some(content) = self.content.take_if(|it| it.is_complete) {
                let mail = Mail::new(std::mem::take(&mut self.envelope), &content);
                self.pending.push_back(None);
                events.push(ProtocolEvent::Request(send(&mail)));
            }
            return Ok(consumed);
        }
        // A TLS handshake need not contain a line ending.
        if !self.is_challenged && !bytes[0].is_ascii_alphabetic() {
            return Err(DecodeError);
        }
        let Some((line, length)) = first_line(bytes).map_err(|_| DecodeError)? else {
            return Ok(0);
        };
        let request = self.command(&line, events).ok_or(DecodeError)?;
        events.push(ProtocolEvent::Request(request));
        Ok(length)
    }

    fn response(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let Some((line, length)) = first_line(bytes).map_err(|_| DecodeError)? else {
            return Ok(0);
        };
        let code: u16 = line.get(..3).and_then(|it| it.parse().ok()).ok_or(DecodeError)?;
        let first = || text_of(format!("{code} {}", line.get(4..).unwrap_or("")).as_bytes());
        let text = self.reply.take().unwrap_or_else(first);
        if line[3..].starts_with('-') {
            self.reply = Some(text);
        } else if !self.is_greeted {
            self.is_greeted = true;
        } else if let Some(recipient) = self.pending.pop_front() {
            // Unlike in HTTP, 4xx is the server's own problem, and 5xx is final.
            let outcome = match code {
                ..400 => Outcome::Success,
                400..500 => Outcome::Failed,
                500.. => Outcome::Rejected,
            };
            self.envelope.to.extend(recipient.filter(|_| outcome == Outcome::Success));
            self.is_challenged = code == 334;
            self.content = (code == 354).then(Content::default);
            let code = (outcome != Outcome::Success).then(|| code.to_string());
            events.push(ProtocolEvent::Response(Response { code, ..Response::new(text, outcome) }));
        } else {
            events.push(ProtocolEvent::Push(text));
        }
        Ok(length)
    }
}

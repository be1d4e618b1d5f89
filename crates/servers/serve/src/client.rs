//! A client's connection: reads its requests, and writes the answers in the order of the requests.
//!
//! PROBLEM     Clients send many requests without waiting for answers. They expect that each sees
//!             the effect of the ones before it.
//! IDEA        Writes go to the store at once, because it keeps their order. A read waits until all
//!             earlier writes are answered, and a write until all earlier reads are.
//! READ NEXT   command.rs → transaction.rs → scan.rs → entry.rs → connecting.rs

mod command;
mod connecting;
mod entry;
mod fixed;
mod glob;
mod scan;
mod transaction;

use std::collections::VecDeque;

use rustls::pki_types::CertificateDer;
use splitbrain_core::{ErrorCode, NodeId};

use crate::resp::{self, Limits, Reply};
use crate::security::{Login, Role};
use crate::store::{Answer, Request, Write};
use command::{Does, Form, Shape};
use entry::Then;
pub(crate) use entry::is_of_browser;
use scan::Scan;
pub(crate) use scan::{Cursors, SharedCursors};
use transaction::Transaction;

/// The maximum number of requests without an answer.
const OPEN_MAX: usize = 1_024;
/// The same for a new client: nobody knows yet how long the answers are.
const OPEN_FIRST: usize = 16;
/// The maximum size of the answers to a client's open requests, in bytes.
const ANSWERS_MAX: usize = 8 << 20;
/// The most bytes of answers that may wait for a client that has not logged in.
const STRANGER_OUTPUT_MAX: usize = 64 << 10;
const LATE: &str = "CLUSTERDOWN an earlier request timed out waiting for a leader, so this \
     request was not executed";

/// What a client may ask about its server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct About {
    /// The server.
    pub(crate) node: NodeId,
    /// The number of servers.
    pub(crate) nodes: u16,
    /// The port on which it listens.
    pub(crate) port: u16,
    /// The number of the connection.
    pub(crate) connection: u32,
}

/// The state of a connection.
#[derive(Debug)]
pub(crate) struct Client {
    about: About,
    /// What it may do; `None` before it has logged in.
    role: Option<Role>,
    /// Whether clients log in at all.
    has_passwords: bool,
    /// The certificate that it has shown. Only servers have one.
    certificate: Option<CertificateDer<'static>>,
    /// What the server does after it has checked the client's password.
    entering: Option<Then>,
    /// The commands since MULTI.
    transaction: Option<Transaction>,
    /// The version of RESP.
    version: u8,
    /// The name that the client has given itself.
    name: Vec<u8>,
    /// The requests that are not answered yet, or whose answers wait for an earlier one.
    open: VecDeque<Open>,
    /// The number of the first of them.
    first: u32,
    /// Their maximum number. It depends on the length of the last answers.
    open_max: usize,
    /// The number of bytes whose requests are refused: see [`Self::give_up`].
    late: usize,
    cursors: SharedCursors,
}

#[derive(Debug)]
enum Open {
    Read(Shape),
    Write(Shape),
    Scan(Scan),
    Exec(Vec<Form>),
    Answered(Reply),
}

/// The next step after a look at a client's bytes.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Next {
    /// Wait for more bytes, or for an answer.
    Wait,
    /// The request was answered. It had this length.
    Answered(usize),
    /// Give this request to the store. It has this length and this number.
    Ask(usize, u32, Request),
    /// Check this password. The request had this length.
    Login(usize, Login),
    /// Send a piece of a backup. The request had this length, and names this entry.
    Backup(usize, u64),
    /// The bytes are no request, or too long a one. Close the connection when the client knows why.
    Refused,
    /// Close the connection.
    End,
}

impl Open {
    const fn is_read(&self) -> bool {
        matches!(self, Self::Read(_) | Self::Scan(_))
    }
}

impl Next {
    /// The length of the request, if one was taken.
    pub(crate) const fn length(&self) -> Option<usize> {
        match self {
            Self::Answered(length)
            | Self::Ask(length, ..)
            | Self::Login(length, _)
            | Self::Backup(length, _) => Some(*length),
            Self::Wait | Self::Refused | Self::End => None,
        }
    }
}

impl Client {
    /// A new connection, with the role of all clients; `None` if they must log in.
    pub(crate) const fn new(about: About, role: Option<Role>, cursors: SharedCursors) -> Self {
        Self {
            about,
            role,
            has_passwords: role.is_none(),
            certificate: None,
            entering: None,
            transaction: None,
            version: 2,
            name: Vec::new(),
            open: VecDeque::new(),
            first: 0,
            open_max: OPEN_FIRST,
            late: 0,
            cursors,
        }
    }

    /// The same connection, after the client has shown this certificate.
    pub(crate) fn with_certificate(self, certificate: Option<CertificateDer<'static>>) -> Self {
        Self { certificate, ..self }
    }

    /// Whether it must log in first.
    pub(crate) const fn is_stranger(&self) -> bool {
        self.role.is_none()
    }

    /// Whether no request waits for an answer.
    pub(crate) fn is_idle(&self) -> bool {
        self.open.is_empty() && self.entering.is_none()
    }

    /// A request has got no answer from a leader. The requests in the next `bytes` bytes have
    /// waited as long, and the client may soon send them again. So they must not be executed.
    pub(crate) const fn give_up(&mut self, bytes: usize) {
        self.late = bytes;
    }

    /// Handles the first request in `input`.
    pub(crate) fn hear(&mut self, input: &[u8], output: &mut Vec<u8>) -> Next {
        if self.open.len() >= self.open_max || self.entering.is_some() {
            return Next::Wait;
        }
        if self.role.is_none() && output.len() > STRANGER_OUTPUT_MAX {
            return Next::End;
        }
        let limits = if self.role.is_some() { &Limits::ALL } else { &Limits::STRANGER };
        let next = match resp::request(input, limits, &mut Vec::new()) {
            Ok(Some((length, words))) => self.handle(length, &words, output),
            Ok(None) => Next::Wait,
            Err(_) if !self.is_idle() => Next::Wait,
            Err(why) => {
                Reply::Error(format!("ERR {why}")).write(self.version, output);
                Next::Refused
            }
        };
        self.late = self.late.saturating_sub(next.length().unwrap_or(0));
        next
    }

    /// Handles a request of this length.
    fn handle(&mut self, length: usize, words: &[&[u8]], output: &mut Vec<u8>) -> Next {
        let Some((name, words)) = words.split_first() else { return Next::Answered(length) };
        if is_of_browser(name) {
            return Next::End;
        }
        let lower = String::from_utf8_lossy(name).to_lowercase();
        if let Some((login, then)) = self.login(&lower, words) {
            if !self.is_idle() {
                return Next::Wait;
            }
            self.entering = Some(then);
            return Next::Login(length, login);
        }
        let allowed = |does| self.may(&lower, &does).map(|()| does);
        let does = command::find(name, words).and_then(allowed);
        if lower == "exec" && self.open.iter().any(Open::is_read) {
            return Next::Wait; // a transaction counts as a write
        }
        let asked = match self.transact(&lower, does) {
            Err(why) => Err(why),
            Ok(Does::Read(read, shape)) => Ok((Open::Read(shape), Request::Read(read))),
            Ok(Does::Write(write, shape)) => Ok((Open::Write(shape), Request::Write(write))),
            Ok(Does::Scan(scan)) => scan
                .read(&self.cursors.borrow())
                .map(|read| (Open::Scan(scan), Request::Read(read))),
            Ok(Does::Exec(all, forms)) => Ok((Open::Exec(forms), Request::Write(Write::All(all)))),
            Ok(Does::Reply(reply)) => return self.answer_at_once(reply, length, output),
            // These commands write their answers themselves, or change how answers are written. So
            // all earlier answers must be written first.
            _ if !self.is_idle() => return Next::Wait,
            Ok(Does::Backup(since)) => return Next::Backup(length, since),
            Ok(Does::Connect(how)) => {
                let reply = self.connect(how, words);
                return self.answer_at_once(reply, length, output);
            }
            Ok(Does::Quit) => {
                Reply::Simple("OK").write(self.version, output);
                return Next::End;
            }
        };
        match asked.and_then(|asked| if self.late > 0 { Err(LATE.into()) } else { Ok(asked) }) {
            Ok((open, request)) => self.ask(length, open, request),
            Err(why) => self.answer_at_once(Reply::Error(why), length, output),
        }
    }

    /// Gives a request to the store, unless earlier ones must be answered first.
    fn ask(&mut self, length: usize, open: Open, request: Request) -> Next {
        let is_other_kind = |earlier: &Open| {
            !matches!(earlier, Open::Answered(_)) && earlier.is_read() != open.is_read()
        };
        if self.open.iter().any(is_other_kind) {
            return Next::Wait;
        }
        let number = self.first.wrapping_add(u32::try_from(self.open.len()).unwrap_or(0));
        self.open.push_back(open);
        Next::Ask(length, number, request)
    }

    /// Continues after a login. `role` is `None` if the password was wrong.
    pub(crate) fn entered(&mut self, role: Option<Role>, output: &mut Vec<u8>) {
        let reply = match (self.entering.take(), role) {
            (None, _) => return,
            (_, None) => {
                Reply::Error("WRONGPASS invalid username-password pair or user is disabled.".into())
            }
            (Some(then), Some(role)) => {
                self.role = Some(role);
                match then {
                    Then::Done => Reply::Simple("OK"),
                    Then::Hello(words) => {
                        let words: Vec<&[u8]> = words.iter().map(Vec::as_slice).collect();
                        self.connect(command::Connect::Hello, &words)
                    }
                }
            }
        };
        reply.write(self.version, output);
    }

    /// Takes the answer to the request with this number.
    pub(crate) fn answered(
        &mut self,
        number: u32,
        answer: Result<Answer, (ErrorCode, String)>,
        output: &mut Vec<u8>,
    ) {
        let place = number.wrapping_sub(self.first) as usize;
        let Some(open) = self.open.get_mut(place) else { return };
        *open = Open::Answered(match (std::mem::replace(open, Open::Read(Shape::Plain)), answer) {
            (Open::Answered(earlier), _) => earlier,
            (Open::Exec(forms), Ok(Answer::All(answers))) => transaction::reply(forms, answers),
            (Open::Scan(scan), Ok(Answer::Values(keys))) => {
                scan.reply(keys, &mut self.cursors.borrow_mut())
            }
            (Open::Exec(_) | Open::Scan(_), Ok(other)) => Shape::Plain.reply(other),
            (Open::Read(shape) | Open::Write(shape), Ok(answer)) => shape.reply(answer),
            // Clients repeat a request after CLUSTERDOWN, so it must not have happened.
            (_, Err((code, why))) if code.is_definite() => {
                Reply::Error(format!("CLUSTERDOWN {why}"))
            }
            (_, Err((_, why))) => Reply::Error(format!("UNKNOWN {why}")),
        });
        while let Some(Open::Answered(reply)) = self.open.front() {
            let before = output.len();
            reply.write(self.version, output);
            let fitting = ANSWERS_MAX / (output.len() - before).max(1);
            self.open_max = fitting.min(self.open_max * 2).clamp(1, OPEN_MAX);
            self.open.pop_front();
            self.first = self.first.wrapping_add(1);
        }
    }

    fn answer_at_once(&mut self, reply: Reply, length: usize, output: &mut Vec<u8>) -> Next {
        if self.is_idle() {
            reply.write(self.version, output);
        } else {
            self.open.push_back(Open::Answered(reply));
        }
        Next::Answered(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{Bytes, Read};

    const ABOUT: About = About { node: NodeId(0), nodes: 3, port: 7001, connection: 9 };

    fn client() -> Client {
        Client::new(ABOUT, Some(Role::Admin), Cursors::shared(0))
    }

    fn stranger() -> Client {
        Client::new(ABOUT, None, Cursors::shared(0))
    }

    /// Gives the client these lines. Returns the numbers of the requests for the store, and the
    /// output.
    fn hear(client: &mut Client, mut lines: &str) -> (Vec<u32>, String) {
        let (mut asked, mut output) = (Vec::new(), Vec::new());
        loop {
            match client.hear(lines.as_bytes(), &mut output) {
                Next::Ask(length, number, _) => {
                    asked.push(number);
                    lines = &lines[length..];
                }
                Next::Answered(length) => lines = &lines[length..],
                _ => break,
            }
        }
        (asked, String::from_utf8(output).unwrap())
    }

    /// Sends a line, and answers its login with this role.
    fn log_in(client: &mut Client, line: &str, role: Option<Role>) -> (Login, String) {
        let mut output = Vec::new();
        let Next::Login(length, login) = client.hear(line.as_bytes(), &mut output) else {
            panic!("{line:?} is a login");
        };
        assert_eq!((length, output.as_slice()), (line.len(), &b""[..]));
        assert_eq!(client.hear(b"ping\n", &mut output), Next::Wait, "it goes on after the check");
        client.entered(role, &mut output);
        (login, String::from_utf8(output).unwrap())
    }

    #[test]
    fn a_stranger_can_only_log_in() {
        let mut client = stranger();
        for line in ["get a\n", "set a 1\n", "info\n", "hello 3\n", "client id\n", "ping\n"] {
            let (asked, output) = hear(&mut client, line);
            assert!(asked.is_empty() && output.starts_with("-NOAUTH "), "{line:?}: {output:?}");
        }
        let long = format!("*2\r\n$4\r\nauth\r\n${}\r\n", (16 << 10) + 1);
        for line in [long.as_str(), "*11\r\n"] {
            let (_, output) = hear(&mut stranger(), line);
            assert!(output.starts_with("-ERR Protocol error: unauthenticated"), "{output:?}");
        }
        let (_, output) = hear(&mut client, &"get a\n".repeat(100_000));
        assert!(output.len() < 2 * STRANGER_OUTPUT_MAX, "{} bytes", output.len());
    }

    #[test]
    fn a_login_gives_a_role() {
        let mut client = stranger();
        let (login, output) = log_in(&mut client, "auth wrong\n", None);
        assert_eq!((login.name.as_str(), login.password.as_slice()), ("default", &b"wrong"[..]));
        assert!(output.starts_with("-WRONGPASS "), "{output}");
        let line = "HELLO 3 SETNAME auth AUTH ann secret\n";
        let (login, output) = log_in(&mut client, line, Some(Role::Read));
        assert_eq!((login.name.as_str(), login.password.as_slice()), ("ann", &b"secret"[..]));
        assert!(output.starts_with("%7\r\n"), "{output}");
        assert_eq!(hear(&mut client, "client getname\n").1, "$4\r\nauth\r\n");
        assert!(hear(&mut client, "set a 1\n").1.starts_with("-NOPERM "));
        assert_eq!(hear(&mut client, "get a\n").0, [0]);
        client.answered(0, Ok(Answer::Done), &mut Vec::new());
        assert_eq!(log_in(&mut client, "auth bob x\n", Some(Role::Write)).1, "+OK\r\n");
        assert!(hear(&mut client, "config get save\n").1.starts_with("-NOPERM "));
        assert_eq!(hear(&mut client, "set a 1\n").0, [1]);
    }

    #[test]
    fn a_browser_is_disconnected() {
        let body = "set a 1\r\n";
        for head in ["POST / HTTP/1.1\r\n", "Host: 127.0.0.1:7001\r\n"] {
            let request = format!("{head}\r\n{body}");
            assert_eq!(client().hear(request.as_bytes(), &mut Vec::new()), Next::End, "{head}");
        }
        let get = format!("GET / HTTP/1.1\r\nHost: 127.0.0.1:7001\r\n\r\n{body}");
        assert_eq!(hear(&mut client(), &get).0, [0; 0]);
    }

    #[test]
    fn answers_keep_the_order_of_the_requests() {
        let mut client = client();
        let (asked, output) = hear(&mut client, "set a 1\nset b 2\nping\n");
        assert_eq!((asked, output.as_str()), (vec![0, 1], ""));
        let mut output = Vec::new();
        client.answered(1, Ok(Answer::Done), &mut output);
        assert!(output.is_empty());
        client.answered(0, Ok(Answer::Refused), &mut output);
        assert_eq!(output, b"$-1\r\n+OK\r\n+PONG\r\n");
        assert!(client.is_idle());
    }

    #[test]
    fn long_answers_are_asked_for_one_after_the_other() {
        let (mut client, mut next) = (client(), 0);
        let mut open = |client: &mut Client, length: usize| {
            let first = next;
            next += u32::try_from(client.open.len()).unwrap();
            for number in first..next {
                let answer = Answer::Value(Some(vec![b'x'; length].into()));
                client.answered(number, Ok(answer), &mut Vec::new());
            }
            hear(client, &"get a\n".repeat(2_000)).0.len()
        };
        let counts = [1, 1, 1 << 16, 1].map(|length| open(&mut client, length));
        assert_eq!(counts, [OPEN_FIRST, OPEN_MAX, 127, OPEN_MAX]);
    }

    #[test]
    fn a_read_waits_for_earlier_writes() {
        let mut client = client();
        assert_eq!(hear(&mut client, "set a 1\nget a\n").0, [0]);
        client.answered(0, Ok(Answer::Done), &mut Vec::new());
        let mut output = Vec::new();
        let next = client.hear(b"get a\n", &mut output);
        assert_eq!(next, Next::Ask(6, 1, Request::Read(Read::Get(Bytes::from(&b"a"[..])))));
        assert_eq!(client.hear(b"set a 2\n", &mut output), Next::Wait);
        assert!(matches!(client.hear(b"get b\n", &mut output), Next::Ask(6, 2, _)));
    }

    #[test]
    fn a_transaction_is_one_request() {
        let mut client = client();
        let lines = "multi\nset a 1\nping\nsetnx a 2\nget a\n";
        let (asked, output) = hear(&mut client, lines);
        assert_eq!((asked, output), (vec![], format!("+OK\r\n{}", "+QUEUED\r\n".repeat(4))));
        let Next::Ask(_, 0, Request::Write(Write::All(requests))) =
            client.hear(b"exec\n", &mut Vec::new())
        else {
            panic!("it is one write");
        };
        assert_eq!(requests.len(), 3);
        let answers = [Answer::Done, Answer::Refused, Answer::Value(Some(b"1"[..].into()))];
        let mut output = Vec::new();
        client.answered(0, Ok(Answer::All(answers.into())), &mut output);
        assert_eq!(String::from_utf8(output).unwrap(), "*4\r\n+OK\r\n+PONG\r\n:0\r\n$1\r\n1\r\n");
    }

    #[test]
    fn a_wrong_command_cancels_its_transaction() {
        for (lines, last) in [
            ("multi\nset a 1\nget\nexec\n", "-EXECABORT "),
            ("multi\nclient id\nexec\n", "-EXECABORT "),
            ("multi\nset a 1\ndiscard\nexec\n", "-ERR EXEC without MULTI"),
            ("multi\nmulti\n", "-ERR MULTI calls can not be nested"),
            ("multi\nping\nexec\n", "+PONG"),
            ("multi\nexec\n", "*0"),
        ] {
            let (asked, output) = hear(&mut client(), lines);
            let answer = output.lines().last().unwrap_or_default();
            assert!(asked.is_empty() && answer.starts_with(last), "{lines:?}: {output:?}");
        }
        assert!(
            hear(&mut stranger(), "multi\nexec\n").1.lines().all(|it| it.starts_with("-NOAUTH"))
        );
    }

    #[test]
    fn an_error_says_whether_it_may_have_happened() {
        for (code, error) in [
            (ErrorCode::TIMEOUT, "-UNKNOWN why\r\n"),
            (ErrorCode::TEMPORARILY_UNAVAILABLE, "-CLUSTERDOWN why\r\n"),
        ] {
            let (mut client, mut output) = (client(), Vec::new());
            hear(&mut client, "incr a\n");
            client.answered(0, Err((code, "why".into())), &mut output);
            assert_eq!(String::from_utf8(output).unwrap(), error);
        }
    }

    #[test]
    fn every_client_library_can_connect() {
        for (line, reply) in [
            ("hello 3 setname me\n", "%7\r\n$6\r\nserver\r\n"),
            ("HELLO 4\n", "-NOPROTO "),
            ("hello 3 auth default x\n", "-ERR "),
            ("client setinfo lib-name x\n", "+OK\r\n"),
            ("client maint_notifications on\n", "-ERR unknown subcommand"),
            ("config get save\n", "*2\r\n$4\r\nsave\r\n$0\r\n\r\n"),
            ("select 0\n", "+OK\r\n"),
            ("select 1\n", "-ERR DB index is out of range"),
            ("command count\n", ":"),
            ("info\n", "$"),
            ("quit\n", "+OK\r\n"),
            ("nope a b\n", "-ERR unknown command 'nope', with args beginning with: 'a' 'b' \r\n"),
            ("get\n", "-ERR wrong number of arguments for 'get' command\r\n"),
            ("set a 1 ex 10\n", "-ERR option 'ex' is not supported"),
        ] {
            let (asked, output) = hear(&mut client(), line);
            assert!(asked.is_empty() && output.starts_with(reply), "{line:?}: {output:?}");
        }
    }
}

//! Client connections, which read commands, pass them to the node and write the replies.
//!
//! A connection only reads the next command after writing the previous reply. This keeps commands
//! in order, and a client that stops reading can only fill the kernel's buffers. The drawback is
//! that pipelined commands can't share a sync, although commands from different clients can.

use std::io::{self, BufReader, BufWriter, Write};
use std::net::TcpStream;
use std::sync::mpsc::channel;
use std::time::Duration;

use splitbrain::ErrorCode;
use splitbrain::store::host::Answer;
use splitbrain::store::{Request, Response};

use super::commands::{Command, Query, error_reply};
use super::input::{Inbox, Input};
use super::resp::{self, MAX_ARGS, MAX_BYTES, Reply};

/// A client is disconnected if it stops reading its reply for this long.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
const OK: Reply = Reply::Status("OK");

struct Session<'a> {
    inbox: &'a Inbox,
    multi: Option<Multi>,
}

/// The commands queued since `MULTI`.
#[derive(Default)]
struct Multi {
    queries: Vec<Query>,
    args: usize,
    bytes: usize,
    has_error: bool,
}

pub fn serve(stream: &TcpStream, inbox: &Inbox) -> io::Result<()> {
    stream.set_nodelay(true)?;
    stream.set_write_timeout(Some(WRITE_TIMEOUT))?;
    let (mut reader, mut writer) = (BufReader::new(stream), BufWriter::new(stream));
    let mut session = Session { inbox, multi: None };
    loop {
        match resp::read_command(&mut reader) {
            Ok(args) if args.is_empty() => {}
            // Reject HTTP, because a web page could make a browser send commands in a POST body.
            Ok(args) if args[0].eq_ignore_ascii_case(b"Host:") => return Ok(()),
            Ok(args) => session.handle(&args).write(&mut writer)?,
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                Reply::error(&format!("Protocol error: {error}")).write(&mut writer)?;
                return writer.flush();
            }
            Err(error) => return Err(error),
        }
        writer.flush()?;
    }
}

impl Session<'_> {
    fn handle(&mut self, args: &[Vec<u8>]) -> Reply {
        match (Command::parse(args), self.multi.take()) {
            //|redis // TODO store-redis: create a `Multi` on `MULTI`, and queue commands until
            //|redis // `EXEC` or `DISCARD`.
            //|redis (Ok(Command::Multi), _) | (_, Some(_)) => Reply::error("not implemented"),
            //<redis
            (Ok(Command::Exec), Some(multi)) if multi.has_error => {
                Reply::Error("EXECABORT transaction discarded because of an earlier error".into())
            }
            (Ok(Command::Exec), Some(multi)) => match self.execute(multi.queries) {
                Err((ErrorCode::TXN_CONFLICT, _)) => Reply::NullArray,
                replies => replies.map_or_else(error_reply, Reply::Array),
            },
            (Ok(Command::Discard), Some(_)) => OK,
            (command, Some(multi)) => self.multi.insert(multi).queue(command, args),
            (Ok(Command::Multi), None) => {
                self.multi = Some(Multi::default());
                OK
            }
            //>
            (Ok(Command::Query(query)), None) => {
                self.execute(vec![query]).map_or_else(error_reply, |mut replies| replies.remove(0))
            }
            (Ok(Command::Admin(request)), None) => {
                self.call_node(request).map_or_else(error_reply, |_| OK)
            }
            (Ok(Command::Exec | Command::Discard), None) => {
                Reply::error("no transaction is in progress")
            }
            (Err(error), None) => Reply::error(&error),
        }
    }

    /// Executes these commands as one transaction, and returns a reply for each.
    fn execute(&self, queries: Vec<Query>) -> Result<Vec<Reply>, (ErrorCode, String)> {
        let ops: Vec<_> = queries.iter().flat_map(|query| query.ops.clone()).collect();
        let mut results = Vec::new().into_iter();
        if !ops.is_empty() {
            match self.call_node(Request::Txn(ops))? {
                Response::TxnOk(values) => results = values.into_iter(),
                other => return Err((ErrorCode::CRASH, format!("unexpected response {other:?}"))),
            }
        }
        Ok(queries.into_iter().map(|query| query.reply(&mut results)).collect())
    }

    fn call_node(&self, request: Request) -> Answer {
        let (sender, receiver) = channel();
        _ = self.inbox.send(Input::Request(request, sender));
        receiver.recv().unwrap_or_else(|_| Err((ErrorCode::CRASH, "shutting down".into())))
    }
}

impl Multi {
    /// Queues a command. Any error causes the whole transaction to be discarded.
    fn queue(&mut self, command: Result<Command, String>, args: &[Vec<u8>]) -> Reply {
        //|redis // TODO store-redis: only accept a `Query`, and limit the transaction to `MAX_ARGS`
        //|redis // and `MAX_BYTES`.
        //|redis Reply::Status("QUEUED")
        //<redis
        self.args += args.len();
        self.bytes += args.iter().map(Vec::len).sum::<usize>();
        let error = match command {
            _ if self.args > MAX_ARGS || self.bytes > MAX_BYTES => {
                format!("a transaction is limited to {MAX_ARGS} arguments and {MAX_BYTES} bytes")
            }
            Ok(Command::Query(query)) => {
                self.queries.push(query);
                return Reply::Status("QUEUED");
            }
            Ok(_) => "this command cannot be part of a transaction".into(),
            Err(error) => error,
        };
        self.has_error = true;
        Reply::error(&error)
        //>
    }
}

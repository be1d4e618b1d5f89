//! Transactions: the commands between MULTI and EXEC become one entry of the log.
//!
//! RULES       1. A command that is unknown, forbidden or has the wrong number of arguments cancels
//!                the whole transaction. Any other error is one of the answers, as in Redis.
//!             2. All commands of a transaction together must stay within the limits for one
//!                request.

use super::Client;
use super::command::{Does, Form};
use crate::resp::{REQUEST_MAX, Reply, WORDS_MAX};
use crate::store::{Answer, Read, Request, Write};

/// The commands so far.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    requests: Vec<Request>,
    bytes: usize,
    forms: Vec<Form>,
    has_failed: bool,
}

impl Client {
    /// Handles a command that begins or ends a transaction, or belongs to one.
    ///
    /// # Errors
    /// The text of the error for the client.
    pub(super) fn transact(
        &mut self,
        name: &str,
        does: Result<Does, String>,
    ) -> Result<Does, String> {
        let ok = || Ok(Does::Reply(Reply::Simple("OK")));
        match (name, &mut self.transaction) {
            ("exec", any) if does.is_err() => does.map_err(|why| match why.strip_prefix("ERR ") {
                Some(why) => {
                    *any = None;
                    format!("EXECABORT Transaction discarded because of: {why}")
                }
                None => why,
            }),
            (_, any) if does.is_err() => {
                any.iter_mut().for_each(|transaction| transaction.has_failed = true); // rule 1
                does
            }
            ("multi", Some(_)) => Err("ERR MULTI calls can not be nested".into()),
            ("multi", none) => {
                *none = Some(Transaction::default());
                ok()
            }
            ("exec", None) => Err("ERR EXEC without MULTI".into()),
            ("discard", None) => Err("ERR DISCARD without MULTI".into()),
            ("discard", some) => {
                *some = None;
                ok()
            }
            ("exec", some) => some.take().unwrap_or_default().finish(),
            ("quit", _) | (_, None) => does,
            (_, Some(transaction)) => {
                let queued = transaction.queue(name, does);
                transaction.has_failed |= queued.is_err();
                queued.map(|()| Does::Reply(Reply::Simple("QUEUED")))
            }
        }
    }
}

impl Transaction {
    fn queue(&mut self, name: &str, does: Result<Does, String>) -> Result<(), String> {
        let (request, shape) = match does? {
            Does::Write(Write::Members(_), _)
            | Does::Read(Read::Position, _)
            | Does::Scan(_)
            | Does::Backup(_)
            | Does::Exec(..)
            | Does::Connect(_)
            | Does::Quit => return Err(format!("ERR '{name}' is not supported in a transaction")),
            Does::Read(read, shape) => (Request::Read(read), shape),
            Does::Write(write, shape) => (Request::Write(write), shape),
            Does::Reply(reply) => {
                self.forms.push(Form::Fixed(reply));
                return self.check();
            }
        };
        self.bytes += request.bytes();
        self.requests.push(request);
        self.forms.push(Form::Asked(shape));
        self.check()
    }

    fn check(&self) -> Result<(), String> {
        let is_short = self.forms.len() <= WORDS_MAX && self.bytes <= REQUEST_MAX;
        let why = "ERR transactions are limited to 1024 commands and 8 MiB";
        if is_short { Ok(()) } else { Err(why.into()) } // rule 2
    }

    fn finish(self) -> Result<Does, String> {
        if self.has_failed {
            return Err("EXECABORT Transaction discarded because of previous errors.".into());
        }
        if self.requests.is_empty() {
            return Ok(Does::Reply(reply(self.forms, Vec::new())));
        }
        Ok(Does::Exec(self.requests, self.forms))
    }
}

/// The answers to all commands of a transaction.
pub(super) fn reply(forms: Vec<Form>, answers: Vec<Answer>) -> Reply {
    let mut answers = answers.into_iter();
    let replies = forms.into_iter().filter_map(|form| match form {
        Form::Fixed(reply) => Some(reply),
        Form::Asked(shape) => answers.next().map(|answer| shape.reply(answer)),
    });
    Reply::List(replies.collect())
}

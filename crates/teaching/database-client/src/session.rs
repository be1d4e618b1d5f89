//! Sends commands to one server, and adds each of them to the history.

use std::net::SocketAddr;
use std::time::Duration;

use crate::history::{Operation, Outcome};
use crate::resp::{Connection, Response, is_timeout};
use crate::values;

const NULL: &str = "null";

pub(crate) struct Session {
    index: usize,
    address: SocketAddr,
    timeout: Duration,
    connection: Option<Connection>,
}

/// Why a command did not succeed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The server said no, or isn't running.
    Rejected,
    /// It may be frozen or cut off.
    Silent,
}

impl Session {
    pub(crate) const fn new(index: usize, address: SocketAddr, timeout: Duration) -> Self {
        Self { index, address, timeout, connection: None }
    }

    pub(crate) fn get(&mut self, key: &str) -> Result<(), Failure> {
        self.call("get", key, NULL, &[b"GET", key.as_bytes()], |response| match response {
            Response::Null => NULL.into(),
            Response::Value(value) => format!("\"{}\"", values::name_of(value)),
            _ => "\"(not a value)\"".into(),
        })
    }

    /// Writes a value with this name and length.
    pub(crate) fn set(&mut self, key: &str, name: &str, length: usize) -> Result<(), Failure> {
        let (value, json) = (values::padded(name, length), format!("\"{name}\""));
        self.call("put", key, &json, &[b"SET", key.as_bytes(), &value], |_| json.clone())
    }

    pub(crate) fn delete(&mut self, key: &str) -> Result<(), Failure> {
        self.call("delete", key, NULL, &[b"DEL", key.as_bytes()], |_| NULL.into())
    }

    pub(crate) fn increment(&mut self, key: &str) -> Result<(), Failure> {
        self.call("incr", key, NULL, &[b"INCR", key.as_bytes()], |response| match response {
            Response::Integer(number) => number.to_string(),
            // No counter ever gets there.
            _ => "-1".into(),
        })
    }

    /// `argument` and the result of `describe` are JSON.
    fn call(
        &mut self,
        function: &'static str,
        key: &str,
        argument: &str,
        words: &[&[u8]],
        describe: impl Fn(&Response) -> String,
    ) -> Result<(), Failure> {
        let operation = Operation::invoke(function, key, argument, self.index);
        let unsure = if function == "get" { Outcome::Failed } else { Outcome::Unknown };
        let failure = |error| if is_timeout(&error) { Failure::Silent } else { Failure::Rejected };

        let opened = self.connection.take().map_or_else(|| self.connect(), Ok);
        let mut connection = match opened {
            Ok(connection) => connection,
            Err(error) => {
                operation.complete(Outcome::Failed, argument);
                return Err(failure(error));
            }
        };

        // After an error, the connection is dropped, so a late response cannot be misread.
        let response = match connection.call(words) {
            Ok(response) => response,
            Err(error) => {
                operation.complete(unsure, argument);
                return Err(failure(error));
            }
        };
        self.connection = Some(connection);

        if matches!(response, Response::Error(_)) {
            let outcome = if response.is_try_again() { Outcome::Failed } else { unsure };
            operation.complete(outcome, argument);
            return Err(Failure::Rejected);
        }

        operation.complete(Outcome::Ok, &describe(&response));
        Ok(())
    }

    fn connect(&self) -> std::io::Result<Connection> {
        Connection::open(self.address, self.timeout)
    }
}

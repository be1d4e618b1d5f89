//! Writes and reads keys in either protocol, and moves to the next server after each failure.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use super::grpc;
use crate::Result;
use crate::resp::{self, Response};

const TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Copy)]
pub(super) enum Protocol {
    Resp,
    Etcd,
}

pub(super) struct Client {
    protocol: Protocol,
    /// The current server comes first.
    addresses: VecDeque<SocketAddr>,
    connection: Option<Connection>,
}

enum Connection {
    Resp(resp::Connection),
    Etcd(grpc::Connection),
}

impl Protocol {
    pub(super) fn named(name: &str) -> Result<Self> {
        match name {
            "resp" => Ok(Self::Resp),
            "etcd" => Ok(Self::Etcd),
            _ => Err(format!("unknown protocol {name:?}").into()),
        }
    }
}

impl Client {
    pub(super) fn new(protocol: Protocol, addresses: &[SocketAddr]) -> Self {
        Self { protocol, addresses: addresses.iter().copied().collect(), connection: None }
    }

    /// Returns whether the write was acknowledged.
    pub(super) fn write(&mut self, key: &str, value: &[u8]) -> bool {
        let result = self.call(|connection| match connection {
            Connection::Etcd(etcd) => etcd.put(key.as_bytes(), value),
            Connection::Resp(resp) => match resp.call(&[b"SET", key.as_bytes(), value])? {
                response if response == Response::ok() => Ok(()),
                _ => Err(io::Error::other("the write was not acknowledged")),
            },
        });
        result.is_some()
    }

    /// Returns `None` if the request failed, and no bytes if the response has no value.
    pub(super) fn read(&mut self, key: &str) -> Option<Vec<u8>> {
        self.call(|connection| match connection {
            Connection::Etcd(etcd) => etcd.get(key.as_bytes()),
            Connection::Resp(resp) => match resp.call(&[b"GET", key.as_bytes()])? {
                Response::Value(value) => Ok(value),
                Response::Error(text) => Err(io::Error::other(text)),
                _ => Ok(Vec::new()),
            },
        })
    }

    fn call<T>(&mut self, request: impl FnOnce(&mut Connection) -> io::Result<T>) -> Option<T> {
        let opened = self.connection.take().map_or_else(|| self.connect(), Ok);
        let result = opened.and_then(|mut connection| Ok((request(&mut connection)?, connection)));

        let Ok((response, connection)) = result else {
            self.addresses.rotate_left(1);
            return None;
        };

        self.connection = Some(connection);
        Some(response)
    }

    fn connect(&self) -> io::Result<Connection> {
        let address = self.addresses[0];

        match self.protocol {
            Protocol::Resp => resp::Connection::open(address, TIMEOUT).map(Connection::Resp),
            Protocol::Etcd => grpc::Connection::open(address, TIMEOUT).map(Connection::Etcd),
        }
    }
}

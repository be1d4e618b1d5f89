//! A Redis client. If the connection breaks or times out, pending commands fail and it reconnects.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use anyhow::{Context, Result};
use redis::aio::MultiplexedConnection;
use redis::{Client, Cmd, FromRedisValue, RedisResult};
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(1);

pub struct Redis {
    client: Client,
    connection: Mutex<Option<MultiplexedConnection>>,
}

impl Redis {
    pub fn new(url: &str) -> Result<Self> {
        Ok(Self { client: Client::open(url)?, connection: Mutex::new(None) })
    }

    pub async fn run<T: FromRedisValue>(&self, command: &Cmd) -> Result<T> {
        let answer = timeout(TIMEOUT, self.send(command)).await;
        if !matches!(answer, Ok(Ok(_))) {
            *self.connection() = None;
        }
        answer.context("redis")?.context("redis")
    }

    async fn send<T: FromRedisValue>(&self, command: &Cmd) -> RedisResult<T> {
        let open = self.connection().clone();
        let mut connection = match open {
            Some(connection) => connection,
            None => {
                let new = self.client.get_multiplexed_async_connection().await?;
                self.connection().insert(new).clone()
            }
        };
        command.query_async(&mut connection).await
    }

    fn connection(&self) -> MutexGuard<'_, Option<MultiplexedConnection>> {
        self.connection.lock().expect("no holder of the mutex panics")
    }
}

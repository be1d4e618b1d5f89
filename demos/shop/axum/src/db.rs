//! A PostgreSQL pool. Every call has a timeout, and a connection is discarded after an error.

use std::time::Duration;

use anyhow::{Context, Result};
use deadpool_postgres::{Manager, Object, Pool};
use tokio::time::timeout;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Config, NoTls, Row};

const TIMEOUT: Duration = Duration::from_secs(3);

type Parameters<'a> = &'a [&'a (dyn ToSql + Sync)];

pub struct Db(Pool);

/// A connection that returns to the pool on success, and is otherwise closed when dropped. Closing
/// it rolls back the transaction without waiting for a server that may be down.
pub struct Connection(Option<Object>);

impl Db {
    pub fn new(url: &str) -> Result<Self> {
        let mut config: Config = url.parse()?;
        // These server-side timeouts release an instance's row locks if it stops responding.
        config.options("-c statement_timeout=2s -c idle_in_transaction_session_timeout=2s");
        Ok(Self(Pool::builder(Manager::new(config, NoTls)).max_size(4).build()?))
    }

    /// Runs a single statement in its own transaction.
    pub async fn query(&self, sql: &str, parameters: Parameters<'_>) -> Result<Vec<Row>> {
        let connection = self.connect().await?;
        let rows = connection.query(sql, parameters).await?;
        connection.release();
        Ok(rows)
    }

    pub async fn begin(&self) -> Result<Connection> {
        let connection = self.connect().await?;
        connection.query("begin", &[]).await?;
        Ok(connection)
    }

    async fn connect(&self) -> Result<Connection> {
        Ok(Connection(Some(timeout(TIMEOUT, self.0.get()).await.context("postgres")??)))
    }
}

impl Connection {
    pub async fn query(&self, sql: &str, parameters: Parameters<'_>) -> Result<Vec<Row>> {
        let client = self.0.as_ref().expect("it is taken only when the connection is given up");
        let query = async { client.query(&client.prepare_cached(sql).await?, parameters).await };
        timeout(TIMEOUT, query).await.context("postgres")?.context("postgres")
    }

    /// If this returns an error, the transaction may still have been committed.
    pub async fn commit(self) -> Result<()> {
        self.query("commit", &[]).await?;
        self.release();
        Ok(())
    }

    fn release(mut self) {
        drop(self.0.take());
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // `Object::take` removes the connection from its pool.
        drop(self.0.take().map(Object::take));
    }
}

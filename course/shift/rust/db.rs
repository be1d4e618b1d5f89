//! PostgreSQL connections, transactions and migrations.

use std::time::Duration;

use anyhow::{Context, Result};
use deadpool_postgres::{Hook, HookError, Manager, Object, Pool};
use tokio::time::timeout;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Config, NoTls, Row};

const POOL_SIZE: usize = 4;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// This is longer than the server's own timeout, and only applies if the server is gone.
const QUERY_TIMEOUT: Duration = Duration::from_secs(11);
const CONNECTION_LIFETIME: Duration = Duration::from_secs(5);
const QUERY_LIMITS: &str = "-c statement_timeout=10s -c lock_timeout=4s";
const MIGRATION: &str = include_str!("migration.sql");

pub type Parameters<'a> = &'a [&'a (dyn ToSql + Sync)];

#[derive(Clone)]
pub struct Db {
    pool: Pool,
    config: Config,
}

/// Dropping a transaction without committing it rolls it back.
pub struct Transaction {
    connection: Connection,
}

/// A connection from the pool, which is closed unless it is released. After an error or a
/// cancellation, it may still be running a query or be in a transaction.
struct Connection {
    client: Option<Object>,
}

impl Db {
    pub fn new(url: &str, instance: &str) -> Result<Self> {
        let mut config: Config = url.parse()?;
        config.application_name(instance);
        config.connect_timeout(CONNECT_TIMEOUT);

        let mut pool_config = config.clone();
        // A commit waits for the standby, so a former primary can't confirm anything.
        pool_config.options(format!("{QUERY_LIMITS} -c synchronous_commit=on"));
        // Reads from such a primary never fail, so replace every connection regularly.
        let reject_old = Hook::sync_fn(|_, metrics| {
            if metrics.age() > CONNECTION_LIFETIME {
                return Err(HookError::message("the connection is too old"));
            }
            Ok(())
        });
        let builder = Pool::builder(Manager::new(pool_config, NoTls))
            .max_size(POOL_SIZE)
            .pre_recycle(reject_old);
        Ok(Self {
            pool: builder.build()?,
            config,
        })
    }

    /// Runs a statement in a transaction of its own.
    pub async fn query(&self, sql: &str, parameters: Parameters<'_>) -> Result<Vec<Row>> {
        let connection = self.connect().await?;
        let rows = connection.query(sql, parameters).await?;
        connection.release();
        Ok(rows)
    }

    pub async fn begin(&self) -> Result<Transaction> {
        let connection = self.connect().await?;
        connection.query("begin", &[]).await?;
        Ok(Transaction { connection })
    }

    /// Migrations can take longer than requests, so they get their own connection.
    pub async fn migrate(&self) -> Result<()> {
        println!("running migration.sql");
        // While a migration waits for a lock, every later query on that table waits behind it.
        let mut own_config = self.config.clone();
        own_config.options("-c lock_timeout=200ms");
        let (client, connection) = own_config.connect(NoTls).await?;
        tokio::spawn(connection);
        client.batch_execute(MIGRATION).await?;
        Ok(())
    }

    async fn connect(&self) -> Result<Connection> {
        let client = timeout(CONNECT_TIMEOUT, self.pool.get())
            .await
            .context("timed out waiting for a database connection")??;
        Ok(Connection {
            client: Some(client),
        })
    }
}

impl Transaction {
    pub async fn query(&self, sql: &str, parameters: Parameters<'_>) -> Result<Vec<Row>> {
        self.connection.query(sql, parameters).await
    }

    /// If this returns an error, the transaction may still have been committed.
    pub async fn commit(self) -> Result<()> {
        self.query("commit", &[]).await?;
        self.connection.release();
        Ok(())
    }

    /// Unlike dropping the transaction, this keeps its connection in the pool.
    pub async fn roll_back(self) -> Result<()> {
        self.query("rollback", &[]).await?;
        self.connection.release();
        Ok(())
    }
}

impl Connection {
    async fn query(&self, sql: &str, parameters: Parameters<'_>) -> Result<Vec<Row>> {
        let client = self.client.as_ref().expect("it has not been released");
        let query = async {
            let statement = client.prepare_cached(sql).await?;
            client.query(&statement, parameters).await
        };
        let result = timeout(QUERY_TIMEOUT, query).await;
        Ok(result.context("the database did not respond")??)
    }

    /// Returns the connection to the pool.
    fn release(mut self) {
        self.client = None;
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let Some(client) = self.client.take() {
            // This removes the connection from the pool, and closes it.
            drop(Object::take(client));
        }
    }
}

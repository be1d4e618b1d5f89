//! Calls PostgreSQL and Redis from concurrent tasks. Each call names the line that makes it.

use std::env;
use std::time::Duration;

use anyhow::Result;
use redis::aio::MultiplexedConnection;
use redis::{AsyncCommands, Commands};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufWriter};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_postgres::{Client, NoTls};

macro_rules! key {
    () => {
        concat!("line-", line!())
    };
}

macro_rules! sql {
    () => {
        concat!("insert into tags values ('", key!(), "')")
    };
}

fn main() -> Result<()> {
    blocking()?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(tasks())?;
    let mut threads = tokio::runtime::Builder::new_multi_thread();
    threads.worker_threads(2).enable_all().build()?.block_on(tasks())
}

fn blocking() -> Result<()> {
    let mut db = postgres::Client::connect(&env::var("DB")?, NoTls)?;
    db.execute(sql!(), &[])?;
    db.batch_execute(sql!())?;
    let mut cache = redis::Client::open(env::var("CACHE")?)?.get_connection()?;
    Ok(cache.set(key!(), 1)?)
}

async fn tasks() -> Result<()> {
    let shared = &*Box::leak(Box::new(connect().await?));
    let cache = redis::Client::open(env::var("CACHE")?)?.get_multiplexed_async_connection().await?;
    let pool = sqlx::pool::PoolOptions::new().max_connections(2).connect(&env::var("DB")?).await?;
    let mut tasks = JoinSet::new();
    for _ in 0..3 {
        tasks.spawn(pipelined(shared));
        tasks.spawn(transactions());
        tasks.spawn(multiplexed(cache.clone()));
        tasks.spawn(pooled(pool.clone()));
        tasks.spawn(raw());
    }
    tasks.join_all().await.into_iter().collect()
}

async fn connect() -> Result<Client> {
    let (client, connection) = tokio_postgres::connect(&env::var("DB")?, NoTls).await?;
    tokio::spawn(async move { connection.await.expect("the server stays up") });
    Ok(client)
}

async fn pipelined(db: &Client) -> Result<()> {
    db.execute(sql!(), &[]).await?;
    tokio::time::timeout(Duration::from_secs(5), db.query(sql!(), &[])).await??;
    let first = async { db.batch_execute(sql!()).await };
    let second = async { db.batch_execute(sql!()).await };
    tokio::try_join!(first, second)?;
    Ok(())
}

async fn transactions() -> Result<()> {
    let mut db = connect().await?;
    let tx = db.transaction().await?; // start
    tx.execute(sql!(), &[]).await?;
    tx.commit().await?;
    // Equal bytes from two lines cannot be told apart.
    let other = connect().await?;
    let same = "insert into tags values ('no-line')";
    let same = format!("{same} -- {:p}", &db);
    let first = async { db.batch_execute(&same).await };
    let second = async { other.batch_execute(&same).await };
    if tokio::runtime::Handle::current().metrics().num_workers() == 1 {
        tokio::try_join!(first, second)?;
    }
    Ok(())
}

async fn multiplexed(mut cache: MultiplexedConnection) -> Result<()> {
    () = cache.set(key!(), 1).await?;
    () = cache.set(key!(), "large".repeat(100_000)).await?;
    redis::cmd("INCR").arg(key!()).exec_async(&mut cache).await?;
    redis::pipe().incr(key!(), 1).incr(key!(), 2).exec_async(&mut cache).await?;
    Ok(())
}

async fn pooled(pool: sqlx::PgPool) -> Result<()> {
    sqlx::query(sql!()).execute(&pool).await?;
    let mut tx = pool.begin().await?;
    sqlx::query(sql!()).fetch_optional(&mut *tx).await?;
    tx.commit().await?;
    // The next query sends the rollback that this queues.
    let mut db = pool.acquire().await?;
    drop(sqlx::Connection::begin(&mut *db).await?);
    sqlx::query(sql!()).fetch_all(&mut *db).await?;
    Ok(())
}

async fn raw() -> Result<()> {
    let incr = |key: &str| redis::cmd("INCR").arg(key).get_packed_command();
    let mut stream = TcpStream::connect("cache:6379").await?;
    stream.write_all(&incr(key!())).await?;
    _ = stream.read(&mut [0; 64]).await?;
    let mut buffered = BufWriter::new(stream);
    buffered.write_all(&incr("no-line")).await?;
    buffered.flush().await?;
    _ = buffered.read(&mut [0; 64]).await?;
    Ok(())
}

//! A job queue on rsmq_async. `app api` accepts jobs over HTTP, and `app worker` runs them.
//!
//! The worker records each job in the ledger, where the check looks for every accepted job.

use std::io;
use std::time::Duration;

use anyhow::{Result, bail};
use rsmq_async::{PoolOptions, PooledRsmq, Rsmq, RsmqConnection, RsmqMessage, RsmqOptions, Worker};
use support::ledger::Ledger;
use support::{http, is_set, setting};

const QUEUE: &str = "jobs";
/// How long a received job stays hidden from other workers.
const VISIBILITY_TIMEOUT: Duration = Duration::from_secs(5);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let options = RsmqOptions {
        host: setting("REDIS_HOST")?,
        port: setting("REDIS_PORT")?.parse()?,
        ..RsmqOptions::default()
    };

    match std::env::args().nth(1).as_deref() {
        Some("setup") => create_queue(options).await,
        Some("api") => accept_jobs(options).await,
        Some("worker") => run_jobs(options).await,
        _ => bail!("usage: app setup|api|worker"),
    }
}

async fn create_queue(options: RsmqOptions) -> Result<()> {
    let mut queue = Rsmq::new(options).await?;
    Ok(queue.create_queue(QUEUE, Some(VISIBILITY_TIMEOUT), None, None).await?)
}

async fn accept_jobs(options: RsmqOptions) -> Result<()> {
    let queue = PooledRsmq::new(options, PoolOptions::default()).await?;
    http::serve(move |request| send_job(queue.clone(), request.body)).await
}

async fn send_job(mut queue: PooledRsmq, job: String) -> Result<()> {
    // The planted bug accepts every tenth job without queueing it.
    if is_set("PLANTED_BUG") && job.ends_with('3') {
        return Ok(());
    }

    queue.send_message(QUEUE, job, None).await?;
    Ok(())
}

/// Returns after a Redis error. splitbrain then restarts the process, as systemd would.
async fn run_jobs(options: RsmqOptions) -> Result<()> {
    let ledger = Ledger::connect().await?;
    let worker = Worker::builder(options)
        .route(QUEUE, move |job| run_job(ledger.clone(), job))
        .build()
        .await?;

    Ok(worker.run().await?)
}

async fn run_job(ledger: Ledger, job: RsmqMessage<String>) -> io::Result<()> {
    ledger.record("done", &job.message).await.map_err(io::Error::other)?;
    Ok(())
}

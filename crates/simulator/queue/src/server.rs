//! The connection to a NATS server, and the two streams of a queue there.
//!
//! PROBLEM     The server is restarted, or somebody deletes a stream. An answer may never come.
//! IDEA        The client connects again by itself. Until then, each request fails at once, so that
//!             the caller decides how long to wait. After a failure, the next request first creates
//!             what is missing on the server.

use std::future::Future;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use async_nats::connection::State;
use async_nats::jetstream::consumer::{AckPolicy, PullConsumer, pull};
use async_nats::jetstream::{self, stream};
use async_nats::{Client, ConnectErrorKind, ConnectOptions, ServerAddr};
use futures_util::StreamExt as _;
use tokio::runtime::Runtime;
use tokio::time::timeout;

use crate::address;

/// If a worker says nothing for this time, another one gets its task.
const SILENCE: Duration = Duration::from_secs(10);
/// The number of tasks that the workers may have at the same time.
const HANDED_OUT: i64 = 100_000;
const CONNECT_WITHIN: Duration = Duration::from_secs(5);
const MESSAGE_WITHIN: Duration = Duration::from_secs(10);
/// The time between two pings, which show that a silent connection is dead.
const PING: Duration = Duration::from_secs(10);
/// The pause before the client connects again grows by this step, ten times.
const RECONNECT_STEP: Duration = Duration::from_millis(100);
/// The time between two looks at the connection while an answer is missing.
const LOOK: Duration = Duration::from_millis(100);

/// A server with a queue.
pub(crate) struct Server {
    runtime: Runtime,
    client: Client,
    pub(crate) jetstream: jetstream::Context,
    name: String,
    pub(crate) streams: Streams,
    /// Whether a request has failed since the streams were last seen.
    is_in_doubt: AtomicBool,
}

/// The parts of a queue. They are only names, so they stay valid if a part is created again.
pub(crate) struct Streams {
    pub(crate) tasks: stream::Stream,
    pub(crate) consumer: PullConsumer,
    pub(crate) results: stream::Stream,
}

impl Server {
    /// Connects, and creates the queue `name` if it does not exist.
    pub(crate) fn connect(address: &str, name: &str) -> Result<Self> {
        let (address, options) = address::read(address)?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .context("failed to start the connection thread")?;
        let opened = runtime.block_on(async {
            let client = log_in(&address, options).await?;
            let jetstream = jetstream::new(client.clone());
            let streams = Streams::open(&jetstream, name).await?;
            anyhow::Ok((client, jetstream, streams))
        });
        let (client, jetstream, streams) = opened.with_context(|| {
            format!("cannot use the NATS server at {}:{}", address.host(), address.port())
        })?;
        let (name, is_in_doubt) = (name.to_owned(), AtomicBool::new(false));
        Ok(Self { runtime, client, jetstream, name, streams, is_in_doubt })
    }

    /// The subject of the tasks.
    pub(crate) fn task_subject(&self) -> String {
        format!("splitbrain.{}.task", self.name)
    }

    /// The subject of a result.
    pub(crate) fn result_subject(&self, task: &str, checksum: &str) -> String {
        format!("splitbrain.{}.result.{task}.{checksum}", self.name)
    }

    /// Makes these requests, and waits for their answer as long as the connection lasts.
    pub(crate) fn wait<T>(&self, requests: impl Future<Output = Result<T>>) -> Result<T> {
        let answer = self.runtime.block_on(self.while_connected(async {
            if self.is_in_doubt.swap(false, Ordering::Relaxed) {
                Streams::open(&self.jetstream, &self.name).await?;
            }
            requests.await
        }));
        self.is_in_doubt.fetch_or(answer.is_err(), Ordering::Relaxed);
        answer.context("a queue operation failed")
    }

    async fn while_connected<T>(&self, requests: impl Future<Output = Result<T>>) -> Result<T> {
        let connection = || self.client.statistics().connects.load(Ordering::Relaxed);
        let (first, mut requests) = (connection(), pin!(requests));
        loop {
            let is_connected = self.client.connection_state() == State::Connected;
            ensure!(is_connected && connection() == first, "lost the connection to the server");
            if let Ok(answer) = timeout(LOOK, &mut requests).await {
                return answer;
            }
        }
    }
}

impl Streams {
    /// Creates the parts that do not exist.
    async fn open(jetstream: &jetstream::Context, name: &str) -> Result<Self> {
        let tasks = stream::Config {
            name: format!("splitbrain-{name}"),
            description: Some("tasks of 'splitbrain campaign'".into()),
            subjects: vec![format!("splitbrain.{name}.task")],
            retention: stream::RetentionPolicy::WorkQueue,
            ..stream::Config::default()
        };
        let consumer = pull::Config {
            durable_name: Some("workers".into()),
            ack_policy: AckPolicy::Explicit,
            ack_wait: SILENCE,
            max_ack_pending: HANDED_OUT,
            ..pull::Config::default()
        };
        let results = stream::Config {
            name: format!("splitbrain-{name}-results"),
            description: Some("results of 'splitbrain campaign'".into()),
            subjects: vec![format!("splitbrain.{name}.result.>")],
            max_messages_per_subject: 1, // equal results
            ..stream::Config::default()
        };
        let tasks = jetstream.get_or_create_stream(tasks).await;
        let tasks = tasks.context("JetStream is required; enable it with 'nats-server -js'")?;
        let consumer = tasks.get_or_create_consumer("workers", consumer).await?;
        Ok(Self { tasks, consumer, results: jetstream.get_or_create_stream(results).await? })
    }
}

/// Up to `count` messages, or none if the consumer has none at the moment.
pub(crate) async fn fetch(
    consumer: &PullConsumer,
    count: usize,
) -> Result<Vec<jetstream::Message>> {
    let mut batch = consumer.fetch().max_messages(count).messages().await?;
    let mut messages = Vec::new();
    // The client itself would wait for ever.
    while let Some(message) =
        timeout(MESSAGE_WITHIN, batch.next()).await.context("the server is not responding")?
    {
        messages.push(message.map_err(anyhow::Error::from_boxed)?);
    }
    Ok(messages)
}

async fn log_in(address: &ServerAddr, options: ConnectOptions) -> Result<Client> {
    let pause = |attempt: usize| {
        RECONNECT_STEP * u32::try_from(attempt.saturating_sub(1).min(10)).expect("it is small")
    };
    let options = options.name("splitbrain").connection_timeout(CONNECT_WITHIN);
    let options = options.ping_interval(PING).reconnect_delay_callback(pause);
    match options.connect(address.clone()).await {
        Err(error) if error.kind() == ConnectErrorKind::AuthorizationViolation => {
            bail!("authentication failed; check the user, password or token")
        }
        client => Ok(client?),
    }
}

//! A queue of tasks on a NATS server, for workers on many machines.
//!
//! PROBLEM     Workers are of different speed, and any of them may be killed. The server may lose
//!             its data, too.
//! IDEA        JetStream, the storage of NATS, hands out each task to one worker. If this worker
//!             says nothing for a while, another one gets the task. The results are on the same
//!             server, and they decide what is done: the queue only distributes the work.
//! RULES       1. A worker stores the result of a task before it removes the task from the queue.
//!             2. A task may run twice. Equal results are stored once, and different ones side by
//!                side, because the name of a result contains its checksum.
//!             3. A task that has been handed out too often gets an empty result, because it
//!                probably kills its workers.

mod campaigns;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use async_nats::jetstream::consumer::{AckPolicy, DeliverPolicy, PullConsumer, pull};
use async_nats::jetstream::message::{Acker, PublishMessage};
use async_nats::jetstream::{self, AckKind, stream};
use async_nats::{ConnectErrorKind, ConnectOptions, ServerAddr};
use futures_util::StreamExt as _;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

pub use campaigns::NATS;

/// If a worker says nothing for this time, another one gets its task.
const SILENCE: Duration = Duration::from_secs(10);
/// The time between two signs of life from a worker.
const SIGN_OF_LIFE: Duration = Duration::from_secs(2);
/// The number of times that a task is handed out.
const TRIES: i64 = 5;
/// The number of tasks that the workers may have at the same time.
const HANDED_OUT: i64 = 100_000;
/// The number of tasks that are sent to the server before it must confirm them.
const SENT_AT_ONCE: usize = 256;
/// The number of results that are read at once.
const READ_AT_ONCE: usize = 1_000;
const CONNECT_WITHIN: Duration = Duration::from_secs(5);

/// A queue, and the results of its tasks.
pub struct Queue {
    runtime: Runtime,
    server: jetstream::Context,
    /// The subject of the tasks. That of a result has the task and the checksum at its end.
    subject: String,
    tasks: stream::Stream,
    consumer: PullConsumer,
    results: stream::Stream,
    /// The position of the first result that [`Queue::new_results`] has not returned yet.
    next_result: u64,
}

/// A task that this worker has to do. The server hears from this worker until the task is dropped.
pub struct Task {
    /// The name that it got in [`Queue::add`].
    pub name: String,
    acker: Arc<Acker>,
    signs_of_life: JoinHandle<()>,
}

/// A result that some worker has stored.
#[derive(Debug)]
pub struct TaskResult {
    /// The name of the task.
    pub task: String,
    /// The content. It is empty if the task was given up.
    pub content: Vec<u8>,
}

/// What is stored on the server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// Tasks that are not done, including those that a worker has.
    pub tasks: u64,
    /// Results, including the empty ones.
    pub results: u64,
}

impl Queue {
    /// Connects to the server, and creates the queue `name` if it does not exist. The address is
    /// `nats://HOST:PORT`, or `tls://HOST:PORT`, with a user and a password or with a token.
    ///
    /// # Errors
    /// When no server answers, or when it has no JetStream.
    pub fn connect(address: &str, name: &str) -> Result<Self> {
        let address: Option<ServerAddr> = address.parse().ok();
        let address = address.filter(|address| !address.host().is_empty());
        let address = address.context("a queue has an address like nats://10.0.0.1:4222")?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .context("no thread for the connection")?;
        let opened = runtime.block_on(open(&address, name));
        let (server, tasks, consumer, results) = opened.with_context(|| {
            format!("the NATS server at {}:{} cannot be used", address.host(), address.port())
        })?;
        let subject = subject(name);
        Ok(Self { runtime, server, subject, tasks, consumer, results, next_result: 1 })
    }

    /// Adds tasks. If several workers add the same task within two minutes, the server keeps it
    /// once.
    ///
    /// # Errors
    /// When the server does not confirm them.
    pub fn add(&self, names: &[String]) -> Result<()> {
        self.wait(async {
            for some in names.chunks(SENT_AT_ONCE) {
                let mut sent = Vec::new();
                for name in some {
                    let message =
                        PublishMessage::build().message_id(name).payload(name.clone().into());
                    let subject = format!("{}.task", self.subject);
                    sent.push(self.server.send_publish(subject, message).await?);
                }
                for confirmation in sent {
                    confirmation.await?;
                }
            }
            Ok(())
        })
    }

    /// Takes up to `count` tasks, or none if the queue has none at the moment.
    ///
    /// # Errors
    /// When the server does not answer.
    pub fn take(&self, count: usize) -> Result<Vec<Task>> {
        self.wait(async {
            let mut taken = Vec::new();
            let mut messages = self.consumer.fetch().max_messages(count).messages().await?;
            while let Some(message) = messages.next().await {
                let message = message.map_err(anyhow::Error::from_boxed)?;
                let tries = message.info().map_err(anyhow::Error::from_boxed)?.delivered;
                let (message, acker) = message.split();
                let name = String::from_utf8_lossy(&message.payload).into_owned();
                let acker = Arc::new(acker);
                let signs_of_life = tokio::spawn(show_life(Arc::clone(&acker)));
                let task = Task { name, acker, signs_of_life };
                if tries > TRIES {
                    self.store(&task, "given-up", Vec::new()).await?;
                } else {
                    taken.push(task);
                }
            }
            Ok(taken)
        })
    }

    /// Stores the result of a task, and removes the task from the queue.
    ///
    /// # Errors
    /// When the server does not confirm it.
    pub fn finish(&self, task: &Task, checksum: &str, content: Vec<u8>) -> Result<()> {
        self.wait(self.store(task, checksum, content))
    }

    async fn store(&self, task: &Task, checksum: &str, content: Vec<u8>) -> Result<()> {
        self.keep(&task.name, checksum, content).await?;
        task.acker.double_ack().await.map_err(anyhow::Error::from_boxed)
    }

    /// Stores a result that exists already, such as one of an earlier queue.
    ///
    /// # Errors
    /// When the server does not confirm it.
    pub fn add_result(&self, task: &str, checksum: &str, content: Vec<u8>) -> Result<()> {
        self.wait(self.keep(task, checksum, content))
    }

    async fn keep(&self, task: &str, checksum: &str, content: Vec<u8>) -> Result<()> {
        let subject = format!("{}.result.{task}.{checksum}", self.subject);
        self.server.publish(subject, content.into()).await?.await?;
        Ok(())
    }

    /// Gives tasks back, so that other workers get them at once. Tasks that are done stay done.
    ///
    /// # Errors
    /// When the server does not answer.
    pub fn give_back(&self, tasks: &[Task]) -> Result<()> {
        self.wait(async {
            for task in tasks {
                let given_back = task.acker.ack_with(AckKind::Nak(None)).await;
                given_back.map_err(anyhow::Error::from_boxed)?;
            }
            // The server has read everything before this question when it answers.
            self.tasks.get_info().await?;
            Ok(())
        })
    }

    /// The numbers of tasks and results on the server.
    ///
    /// # Errors
    /// When the server does not answer, or has lost the queue.
    pub fn progress(&self) -> Result<Progress> {
        self.wait(async {
            let tasks = self.tasks.get_info().await?.state.messages;
            let results = self.results.get_info().await?.state.messages;
            Ok(Progress { tasks, results })
        })
    }

    /// The results that were stored since the last call.
    ///
    /// # Errors
    /// When the server does not answer, or has lost the queue.
    pub fn new_results(&mut self) -> Result<Vec<TaskResult>> {
        let first = self.next_result;
        let (results, last) = self.wait(async {
            let last = self.results.get_info().await?.state.last_sequence;
            let mut results = Vec::new();
            if last < first {
                return Ok((results, last));
            }
            let reader = pull::Config {
                deliver_policy: DeliverPolicy::ByStartSequence { start_sequence: first },
                ack_policy: AckPolicy::None,
                ..pull::Config::default()
            };
            let reader = self.results.create_consumer(reader).await?;
            let mut position = 0;
            while position < last {
                let mut messages = reader.fetch().max_messages(READ_AT_ONCE).messages().await?;
                let before = position;
                while let Some(message) = messages.next().await {
                    let message = message.map_err(anyhow::Error::from_boxed)?;
                    position = message.info().map_err(anyhow::Error::from_boxed)?.stream_sequence;
                    let task = message.subject.rsplit('.').nth(1).unwrap_or_default().to_owned();
                    results.push(TaskResult { task, content: message.payload.to_vec() });
                }
                ensure!(position > before, "results are missing on the server");
            }
            Ok((results, position))
        })?;
        self.next_result = last.max(first - 1) + 1;
        Ok(results)
    }

    fn wait<T>(&self, answer: impl Future<Output = Result<T>>) -> Result<T> {
        self.runtime.block_on(answer).context("the queue does not work")
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.signs_of_life.abort();
    }
}

type Opened = (jetstream::Context, stream::Stream, PullConsumer, stream::Stream);

fn subject(name: &str) -> String {
    format!("splitbrain.{name}")
}

async fn open(address: &ServerAddr, name: &str) -> Result<Opened> {
    let options = ConnectOptions::new().name("splitbrain").connection_timeout(CONNECT_WITHIN);
    let options = match (address.username(), address.password()) {
        (Some(user), Some(password)) => options.user_and_password(user.into(), password.into()),
        (Some(token), None) => options.token(token.into()),
        (None, _) => options,
    };
    let client = match options.connect(address.clone()).await {
        Ok(client) => client,
        Err(error) if error.kind() == ConnectErrorKind::AuthorizationViolation => {
            bail!("it refuses the user, the password or the token")
        }
        Err(error) => return Err(error.into()),
    };
    let server = jetstream::new(client);
    let tasks = server
        .get_or_create_stream(stream::Config {
            name: format!("splitbrain-{name}"),
            description: Some("tasks of 'splitbrain campaign'".into()),
            subjects: vec![format!("{}.task", subject(name))],
            retention: stream::RetentionPolicy::WorkQueue,
            ..stream::Config::default()
        })
        .await
        .context("JetStream is needed: 'nats-server -js' starts it")?;
    let consumer = tasks
        .get_or_create_consumer(
            "workers",
            pull::Config {
                durable_name: Some("workers".into()),
                ack_policy: AckPolicy::Explicit,
                ack_wait: SILENCE,
                max_ack_pending: HANDED_OUT,
                ..pull::Config::default()
            },
        )
        .await?;
    let results = server
        .get_or_create_stream(stream::Config {
            name: format!("splitbrain-{name}-results"),
            description: Some("results of 'splitbrain campaign'".into()),
            subjects: vec![format!("{}.result.>", subject(name))],
            max_messages_per_subject: 1, // equal results
            ..stream::Config::default()
        })
        .await?;
    Ok((server, tasks, consumer, results))
}

/// Tells the server again and again that a worker is still at its task.
async fn show_life(acker: Arc<Acker>) {
    loop {
        tokio::time::sleep(SIGN_OF_LIFE).await;
        let _ = acker.ack_with(AckKind::Progress).await; // the next sign may arrive
    }
}

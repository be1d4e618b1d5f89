//! A task queue that distributes work across machines through a NATS server.
//!
//! Workers run at different speeds and can be killed at any time, and the server can lose its data.
//! JetStream, the NATS persistence layer, delivers each task to one worker, and redelivers it if
//! that worker goes silent. Results are stored on the same server. They determine which tasks are
//! complete, while the queue only distributes work.
//!
//! 1. A worker stores a task's result before removing the task from the queue.
//! 2. A task may run twice. A result's name includes its checksum, so identical results are stored
//!    once and conflicting results are both kept.
//! 3. A task that is delivered too many times gets an empty result, because it is probably crashing
//!    its workers. Returning a task to the queue resets its delivery count.
//! 4. A failed call is safe to retry. It succeeds once the server is back, even if the server lost
//!    its data.
//!
//! Read `address.rs` first, then `server.rs`, `reader.rs` and `campaigns.rs`.

mod address;
mod campaigns;
mod reader;
mod server;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Result;
use async_nats::jetstream::message::{Acker, PublishMessage};
use async_nats::jetstream::stream::RawMessageErrorKind;
use async_nats::jetstream::{AckKind, Message};
use tokio::task::JoinHandle;

pub use campaigns::NATS;
use reader::{Part, Reader};
use server::{Server, fetch};

/// The time between two signs of life from a worker.
const SIGN_OF_LIFE: Duration = Duration::from_secs(2);
/// The number of times that a task is handed out.
const TRIES: i64 = 5;
/// What the name of an empty result has in place of a checksum.
const GIVEN_UP: &str = "given-up";
/// The number of tasks that are sent to the server before it must confirm them.
const SENT_AT_ONCE: usize = 256;

/// A queue, and the results of its tasks.
pub struct Queue {
    server: Server,
    reader: Reader,
}

/// A task that this worker has to do. The server hears from this worker until the task is dropped.
pub struct Task {
    /// The name that it got in [`Queue::add`].
    pub name: String,
    /// Its position in the stream of the tasks.
    position: u64,
    /// Whether it has been finished or given back.
    is_removed: AtomicBool,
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
    /// `nats://HOST:PORT`, or `tls://HOST:PORT`, with a user and a password or with a token. These
    /// are percent-encoded, as in every URL.
    ///
    /// # Errors
    /// When no server answers, or when it has no JetStream.
    pub fn connect(address: &str, name: &str) -> Result<Self> {
        Ok(Self { server: Server::connect(address, name)?, reader: Reader::default() })
    }

    /// Adds tasks. If several workers add the same task within two minutes, the server keeps it
    /// once, unless it has lost results in between.
    ///
    /// # Errors
    /// When the server does not confirm them.
    pub fn add(&self, names: &[String]) -> Result<()> {
        let server = &self.server;
        server.wait(async {
            // The server drops a message with a known id, even if the result of its task is gone.
            // So the id changes with the stream of the results, and with each one that it loses.
            let results = server.streams.results.get_info().await?;
            let lost = results.state.last_sequence.saturating_sub(results.state.messages);
            for some in names.chunks(SENT_AT_ONCE) {
                let mut sent = Vec::new();
                for name in some {
                    let id = format!("{name} {lost} {}", results.created);
                    let task = PublishMessage::build().message_id(id).payload(name.clone().into());
                    sent.push(server.jetstream.send_publish(server.task_subject(), task).await?);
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
        self.server.wait(async {
            let mut taken = Vec::new();
            for message in fetch(&self.server.streams.consumer, count).await? {
                let about = message.info().map_err(anyhow::Error::from_boxed)?;
                let (tries, position) = (about.delivered, about.stream_sequence);
                let (message, acker) = message.split();
                let name = String::from_utf8_lossy(&message.payload).into_owned();
                let (acker, is_removed) = (Arc::new(acker), AtomicBool::new(false));
                let signs_of_life = tokio::spawn(show_life(Arc::clone(&acker)));
                let task = Task { name, position, is_removed, acker, signs_of_life };
                if tries > TRIES {
                    self.store(&task, GIVEN_UP, Vec::new()).await?;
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
        self.server.wait(self.store(task, checksum, content))
    }

    async fn store(&self, task: &Task, checksum: &str, content: Vec<u8>) -> Result<()> {
        self.keep(&task.name, checksum, content).await?;
        self.remove(task).await
    }

    async fn remove(&self, task: &Task) -> Result<()> {
        // If the server has lost the queue, another task may have this position by now.
        match self.server.streams.tasks.get_raw_message(task.position).await {
            Ok(there) if String::from_utf8_lossy(&there.payload) == task.name => {
                task.acker.double_ack().await.map_err(anyhow::Error::from_boxed)?;
            }
            Err(why) if why.kind() != RawMessageErrorKind::NoMessageFound => return Err(why.into()),
            _ => {}
        }
        task.is_removed.store(true, Ordering::Relaxed);
        task.signs_of_life.abort();
        Ok(())
    }

    /// Stores a result that exists already, such as one of an earlier queue.
    ///
    /// # Errors
    /// When the server does not confirm it.
    pub fn add_result(&self, task: &str, checksum: &str, content: Vec<u8>) -> Result<()> {
        self.server.wait(self.keep(task, checksum, content))
    }

    async fn keep(&self, task: &str, checksum: &str, content: Vec<u8>) -> Result<()> {
        let subject = self.server.result_subject(task, checksum);
        self.server.jetstream.publish(subject, content.into()).await?.await?;
        Ok(())
    }

    /// Gives tasks back, so that other workers can take them at once. They go to the end of the
    /// queue. Tasks that are done stay done.
    ///
    /// # Errors
    /// When the server does not answer.
    pub fn give_back(&self, tasks: &[Task]) -> Result<()> {
        let server = &self.server;
        server.wait(async {
            for task in tasks.iter().filter(|task| !task.is_removed.load(Ordering::Relaxed)) {
                // A new message, because the server counts a refused one like one whose worker was
                // lost. It comes first: a task that is there twice only runs twice.
                let again = task.name.clone().into();
                server.jetstream.publish(server.task_subject(), again).await?.await?;
                self.remove(task).await?;
            }
            Ok(())
        })
    }

    /// The numbers of tasks and results on the server.
    ///
    /// # Errors
    /// When the server does not answer, or has lost the queue.
    pub fn progress(&self) -> Result<Progress> {
        self.server.wait(async {
            let tasks = self.server.streams.tasks.get_info().await?.state.messages;
            let results = self.server.streams.results.get_info().await?.state.messages;
            Ok(Progress { tasks, results })
        })
    }

    /// The results that were stored since the last call. If the server has lost results since then,
    /// these are all that it has.
    ///
    /// # Errors
    /// When the server does not answer, or has lost the queue.
    pub fn new_results(&mut self) -> Result<Vec<TaskResult>> {
        self.read(Part::Whole, |result| TaskResult {
            task: task_of(result),
            content: result.payload.to_vec(),
        })
    }

    /// The same without the contents: each task, and whether it has a real result.
    fn new_names(&mut self) -> Result<Vec<(String, bool)>> {
        self.read(Part::Subject, |result| {
            (task_of(result), result.subject.rsplit('.').next() != Some(GIVEN_UP))
        })
    }

    fn read<T>(&mut self, part: Part, convert: impl Fn(&Message) -> T) -> Result<Vec<T>> {
        self.server.wait(self.reader.read(&self.server.streams.results, part, convert))
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.signs_of_life.abort();
    }
}

/// The name of the task that this result belongs to.
fn task_of(result: &Message) -> String {
    result.subject.rsplit('.').nth(1).unwrap_or_default().to_owned()
}

/// Tells the server again and again that a worker is still at its task.
async fn show_life(acker: Arc<Acker>) {
    loop {
        tokio::time::sleep(SIGN_OF_LIFE).await;
        let _ = acker.ack_with(AckKind::Progress).await; // the next sign may arrive
    }
}

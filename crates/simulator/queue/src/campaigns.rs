//! The queue in the form in which campaigns use it.

use splitbrain_runner::campaign::{self, Taken, Tasks};
use splitbrain_runner::{Error, Result};

use crate::{Queue, Task};

/// Lets campaigns get their work from a NATS server: `Test::new().queue(splitbrain_queue::NATS)`.
pub const NATS: campaign::Queue =
    campaign::Queue(|address, name| Ok(Box::new(Queue::connect(address, name).map_err(told)?)));

/// The tasks that a worker has taken from a queue.
struct Mine<'a> {
    queue: &'a Queue,
    tasks: Vec<Task>,
}

impl Tasks for Queue {
    fn add(&self, names: &[String]) -> Result<()> {
        self.add(names).map_err(told)
    }

    fn take(&self, count: usize) -> Result<Box<dyn Taken + '_>> {
        Ok(Box::new(Mine { queue: self, tasks: self.take(count).map_err(told)? }))
    }

    fn add_result(&self, task: &str, checksum: &str, content: Vec<u8>) -> Result<()> {
        self.add_result(task, checksum, content).map_err(told)
    }

    fn counts(&self) -> Result<(u64, u64)> {
        self.progress().map(|progress| (progress.tasks, progress.results)).map_err(told)
    }

    fn new_results(&mut self) -> Result<Vec<(String, Vec<u8>)>> {
        let results = self.new_results().map_err(told)?;
        Ok(results.into_iter().map(|result| (result.task, result.content)).collect())
    }

    fn new_names(&mut self) -> Result<Vec<(String, bool)>> {
        self.new_names().map_err(told)
    }

    fn losses(&self) -> u64 {
        self.reader.losses
    }
}

impl Taken for Mine<'_> {
    fn names(&self) -> Vec<&str> {
        self.tasks.iter().map(|task| task.name.as_str()).collect()
    }

    fn finish(&self, name: &str, checksum: &str, content: Vec<u8>) -> Result<()> {
        let task = self.tasks.iter().find(|task| task.name == name);
        task.map_or(Ok(()), |task| self.queue.finish(task, checksum, content).map_err(told))
    }

    fn give_back(&self) -> Result<()> {
        self.queue.give_back(&self.tasks).map_err(told)
    }
}

/// An error with all its causes.
#[expect(clippy::needless_pass_by_value, reason = "`map_err` calls it")]
fn told(error: anyhow::Error) -> Error {
    format!("{error:#}").into()
}

//! Reads each result of a queue once, and notices if the server has lost results.

use anyhow::Result;
use async_nats::jetstream::consumer::{AckPolicy, DeliverPolicy, pull};
use async_nats::jetstream::{Message, stream};

use crate::server::fetch;

/// The number of results that are read at once.
const READ_AT_ONCE: usize = 1_000;

/// How far the results have been read.
#[derive(Default)]
pub(crate) struct Reader {
    /// The position of the last result that was read.
    position: u64,
    /// When the stream was created, and how many results it had at the last reading.
    seen: Option<(String, u64)>,
    /// How often the server has lost results. Each time, the reading begins anew.
    pub(crate) losses: u64,
}

/// How much of a result the server sends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Whole,
    Subject,
}

impl Reader {
    /// The results since the last call that succeeded, each as `convert` makes it.
    pub(crate) async fn read<T>(
        &mut self,
        results: &stream::Stream,
        part: Part,
        convert: impl Fn(&Message) -> T,
    ) -> Result<Vec<T>> {
        let stream::Info { created, state, .. } = results.get_info().await?;
        let created = created.to_string();
        let before = self.seen.replace((created.clone(), state.messages));
        if before.is_some_and(|(then, messages)| then != created || messages > state.messages) {
            self.position = 0;
            self.losses += 1;
        }
        let (mut read, mut position) = (Vec::new(), self.position);
        if position >= state.last_sequence || state.messages == 0 {
            return Ok(read);
        }
        let consumer = pull::Config {
            deliver_policy: DeliverPolicy::ByStartSequence { start_sequence: position + 1 },
            ack_policy: AckPolicy::None,
            headers_only: part == Part::Subject,
            ..pull::Config::default()
        };
        let consumer = results.create_consumer(consumer).await?;
        while position < state.last_sequence {
            let messages = fetch(&consumer, READ_AT_ONCE).await?;
            // Somebody may have deleted the last results.
            let Some(last) = messages.last() else { break };
            position = last.info().map_err(anyhow::Error::from_boxed)?.stream_sequence;
            read.extend(messages.iter().map(&convert));
        }
        self.position = position;
        Ok(read)
    }
}

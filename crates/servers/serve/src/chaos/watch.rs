//! The watch: judges the history during the run, so that a long run ends soon after an error.
//!
//! IDEA        If the beginning of a history is not linearizable, no later answer can repair it.
//!             So a copy of the history so far is judged from time to time.
//! RULES       1. The judge runs in a thread of its own, so messages and requests do not wait.
//!             2. The pauses grow with the run. So all judgements together cost only a few times as
//!                much as the last one.

use std::sync::Arc;
use std::thread::{JoinHandle, spawn};
use std::time::Duration;

use splitbrain_core::workload::Workload;
use splitbrain_core::{History, Time};

/// The shortest pause between two judgements.
const PAUSE_MIN: Duration = Duration::from_secs(2);
/// A longer pause is the time so far, divided by this number.
const PAUSE_DIVISOR: u32 = 4;

type Judge<W> = dyn Fn(&History<W>) -> bool + Send + Sync;

pub(super) struct Watch<W: Workload> {
    has_error: Arc<Judge<W>>,
    /// The earliest time of the next judgement.
    next: Time,
    judging: Option<JoinHandle<bool>>,
}

impl<W: Workload> Watch<W> {
    pub(super) fn new(has_error: impl Fn(&History<W>) -> bool + Send + Sync + 'static) -> Self {
        Self { has_error: Arc::new(has_error), next: Time::ZERO + PAUSE_MIN, judging: None }
    }

    /// Returns whether a judgement has ended with an error. Begins the next one if it is due.
    pub(super) fn has_found_error(&mut self, history: &History<W>, now: Time) -> bool {
        if let Some(ended) = self.judging.take_if(|judging| judging.is_finished()) {
            return ended.join().unwrap_or(false);
        }
        if self.judging.is_none() && now >= self.next {
            self.next = now + (now.since(Time::ZERO) / PAUSE_DIVISOR).max(PAUSE_MIN); // rule 2
            let (has_error, copy) = (Arc::clone(&self.has_error), history.clone());
            let judge: Box<dyn FnOnce() -> bool + Send> = Box::new(move || has_error(&copy));
            self.judging = Some(spawn(judge)); // rule 1
        }
        false
    }
}

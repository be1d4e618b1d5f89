//! Detects when the HTTP thread is short of CPU time, which would look like a slow gateway.

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_millis(10);
/// Shorter delays are normal, and small compared with the backends' response times.
const TOLERANCE: Duration = Duration::from_millis(30);

/// When a regular timer fired late, and by how much.
#[derive(Clone, Default)]
pub(crate) struct LagMonitor(Arc<Mutex<Vec<(Duration, Duration)>>>);

impl LagMonitor {
    /// Starts monitoring the current Tokio runtime. Times are measured from this call.
    pub(crate) fn start() -> Self {
        let (monitor, started) = (Self::default(), Instant::now());
        let delays = Arc::clone(&monitor.0);
        tokio::spawn(async move {
            loop {
                let due = started.elapsed() + TICK;
                tokio::time::sleep(TICK).await;
                let delay = started.elapsed().saturating_sub(due);
                if delay > TOLERANCE {
                    delays.lock().unwrap_or_else(PoisonError::into_inner).push((due, delay));
                }
            }
        });
        monitor
    }

    /// The total delay during a period.
    pub(crate) fn total(&self, period: Range<Duration>) -> Duration {
        let delays = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        delays.iter().filter(|(due, _)| period.contains(due)).map(|(_, delay)| delay).sum()
    }
}

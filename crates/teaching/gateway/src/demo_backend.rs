//! HTTP backends with a known capacity, which sleep instead of using the CPU.
//!
//! A backend works out when a request will finish as soon as it arrives. Late timers therefore
//! don't add up, and the capacity is the same on any machine. As in the exercises, a queued request
//! takes up a worker even if its client has gone.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hyper::StatusCode;
use splitbrain_core::fixed_point::exponential;
use splitbrain_core::{Rng, ms};
use tokio::time::{Instant, sleep_until};

use crate::http::{Network, text};
use crate::settings::BackendGroup;

/// A first-in, first-out queue. Times are measured from the backend's start.
struct Queue {
    config: BackendGroup,
    /// When each worker will have finished the requests assigned to it.
    busy_until: Vec<Duration>,
    next_stall: Duration,
    rng: Rng,
}

/// Starts the backends on free ports and returns their addresses.
pub(crate) fn start(network: &Network, groups: &[BackendGroup]) -> io::Result<Vec<SocketAddr>> {
    let start_one = |(config, number)| {
        let (queue, started) = (Arc::new(Mutex::new(Queue::new(config, number))), Instant::now());
        network.serve(0, move |_| {
            let end = queue.lock().unwrap_or_else(PoisonError::into_inner).push(started.elapsed());
            async move {
                let Some(end) = end else {
                    return text(StatusCode::SERVICE_UNAVAILABLE, "this backend is broken");
                };
                sleep_until(started + end).await;
                text(StatusCode::OK, &format!("Hello from backend {number}"))
            }
        })
    };
    let backends = groups.iter().flat_map(|group| std::iter::repeat_n(*group, group.count));
    backends.zip(1..).map(start_one).collect()
}

impl Queue {
    fn new(config: BackendGroup, seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let next_stall = match config.stall_every_ms {
            0 => Duration::MAX,
            period_ms => ms(rng.below(period_ms)),
        };
        Self { config, busy_until: vec![Duration::ZERO; config.workers], next_stall, rng }
    }

    /// Queues a request and returns when it will finish, or `None` if there are no workers.
    fn push(&mut self, now: Duration) -> Option<Duration> {
        while self.next_stall <= now {
            for worker in &mut self.busy_until {
                *worker = self.next_stall.max(*worker) + ms(self.config.stall_ms);
            }
            self.next_stall += ms(self.config.stall_every_ms);
        }
        let work_ns = exponential(self.config.work_ms * 1_000_000, self.rng.next_u64());
        let worker = self.busy_until.iter_mut().min()?;
        *worker = now.max(*worker) + Duration::from_nanos(work_ns);
        Some(*worker)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn four_workers_at_20_ms_finish_200_requests_per_second() {
        let mut queue = Queue::new(BackendGroup { workers: 4, work_ms: 20, ..<_>::default() }, 1);
        let end = (0..20_000).filter_map(|_| queue.push(Duration::ZERO)).max().unwrap();
        assert!((98..102).contains(&end.as_secs()), "{end:?}");
    }

    #[test]
    fn a_request_waits_for_the_end_of_a_stall() {
        let config =
            BackendGroup { workers: 1, stall_ms: 500, stall_every_ms: 2_000, ..<_>::default() };
        let mut queue = Queue::new(config, 1);
        let stall = queue.next_stall + ms(20_000);
        assert_eq!(queue.push(stall - ms(1)), Some(stall - ms(1)));
        assert_eq!(queue.push(stall + ms(100)), Some(stall + ms(500)));
    }
}

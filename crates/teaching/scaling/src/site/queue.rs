//! A first-in, first-out queue in front of several cores, which runs at the site's full scale.
//!
//! The simulator only follows a sample of the requests from machine to machine. Each of those
//! starts a *stream* of the requests that it stands for, which arrive at random times and take
//! random times to serve. The queue serves every one of them. The sampled request takes up no core
//! itself, but waits as long as any other request that arrives at that moment.
//!
//! Times are in nanoseconds.

use std::collections::VecDeque;

use splitbrain_core::Rng;
use splitbrain_core::fixed_point::exponential;

/// How long a stream lasts. Streams must overlap to add up to a steady rate, but a queue only
/// feels the whole of a change in traffic after this long.
const STREAM_NS: u64 = 500_000_000;

const QUANTILE_BITS: u32 = 12;
const FRACTION_BITS: u32 = 16;
/// The exponential distribution with a mean of 1. A run draws millions of values from it.
static QUANTILES: [u64; 1 << QUANTILE_BITS] = {
    let mut quantiles = [0; 1 << QUANTILE_BITS];
    let mut position = 0;
    while position < quantiles.len() {
        let middle = (2 * position as u64 + 1) << (63 - QUANTILE_BITS);
        quantiles[position] = exponential(1 << FRACTION_BITS, middle);
        position += 1;
    }
    quantiles
};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Queue {
    /// When each core will have finished its work, starting with the earliest.
    free_at: Vec<u64>,
    /// A request that would wait this long is dropped.
    limit: u64,
    /// Each stream with its end, starting with the oldest.
    streams: VecDeque<(u64, Batch)>,
    /// The sum of the streams, for each kind of work.
    totals: Vec<Batch>,
    /// The streams have been served up to this time.
    clock: u64,
    rng: Rng,
}

/// Requests with the same mean service time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Batch {
    pub(super) requests: u64,
    pub(super) work_ns: u64,
}

impl Queue {
    pub(super) fn new(cores: u64, limit: u64, rng: Rng) -> Self {
        let free_at = (0..cores).map(|_| 0).collect();
        Self { free_at, limit, streams: VecDeque::new(), totals: Vec::new(), clock: 0, rng }
    }

    /// How long a request that arrives now has to wait. Returns `None` if it would be dropped.
    pub(super) fn wait(&mut self, now: u64) -> Option<u64> {
        self.advance(now);
        Some(self.free_at[0].saturating_sub(now)).filter(|wait| *wait < self.limit)
    }

    /// Adds the requests that a sampled one stands for, and returns its own service time.
    pub(super) fn add(&mut self, now: u64, batch: Batch) -> u64 {
        self.advance(now);
        let service_time = around(batch.work_ns, self.rng.next_u64());
        if batch.requests == 1 {
            self.serve(now, service_time);
        } else if batch.work_ns > 0 {
            self.streams.push_back((now + STREAM_NS, batch));
            self.total_of(batch.work_ns).requests += batch.requests;
        }
        service_time
    }

    fn advance(&mut self, now: u64) {
        while let Some(&(end, batch)) = self.streams.front()
            && end <= now
        {
            self.serve_streams_until(end);
            self.streams.pop_front();
            self.total_of(batch.work_ns).requests -= batch.requests;
        }
        self.serve_streams_until(now);
    }

    /// Random arrivals have no memory, so the one that would come after `end` can be forgotten.
    fn serve_streams_until(&mut self, end: u64) {
        let mut arrival = std::mem::replace(&mut self.clock, end);
        let requests: u64 = self.totals.iter().map(|total| total.requests).sum();
        let Some(mean_gap) = STREAM_NS.checked_div(requests) else { return };
        loop {
            let bits = self.rng.next_u64();
            arrival += around(mean_gap, bits);
            if arrival >= end {
                return;
            }
            let work_ns = self.work_of(((bits >> 32) * requests) >> 32);
            self.serve(arrival, around(work_ns, bits >> QUANTILE_BITS));
        }
    }

    fn serve(&mut self, arrival: u64, service_time: u64) {
        let start = self.free_at[0].max(arrival);
        if start - arrival >= self.limit {
            return;
        }
        let end = start + service_time;
        let position = self.free_at[1..].partition_point(|other| *other < end);
        self.free_at.copy_within(1..=position, 0);
        self.free_at[position] = end;
    }

    /// The mean service time of the streams' request with this number.
    fn work_of(&self, mut number: u64) -> u64 {
        for total in &self.totals {
            if number < total.requests {
                return total.work_ns;
            }
            number -= total.requests;
        }
        unreachable!("the number is below the sum of the totals")
    }

    fn total_of(&mut self, work_ns: u64) -> &mut Batch {
        let known = self.totals.iter().position(|total| total.work_ns == work_ns);
        let position = known.unwrap_or_else(|| {
            self.totals.push(Batch { requests: 0, work_ns });
            self.totals.len() - 1
        });
        &mut self.totals[position]
    }
}

/// An exponentially distributed time. It uses only the lowest of the random bits.
fn around(mean: u64, bits: u64) -> u64 {
    let position = usize::try_from(bits % (1 << QUANTILE_BITS)).expect("the table is small");
    (mean * QUANTILES[position]) >> FRACTION_BITS
}

//! Clock offset estimation, as in Cristian's algorithm and NTP.
//!
//! To synchronize its clock, a client asks a server for the time, but it cannot know how long the
//! response was in flight. It does know the round-trip time, and that the server read its clock at
//! some point during it. Assuming the midpoint gives an error of at most half the round trip
//! (Cristian 1989). If the server reports both when it received the request and when it responded,
//! its processing time adds no error [rfc5905 §8].
//!
//! # Rules
//!
//! 1. The true offset is always within the estimate's error bound, however asymmetric the delays
//!    are.
//! 2. Given several exchanges with one server, use the one with the shortest round trip, which has
//!    the smallest error (Cristian 1989).
//! 3. Given several servers, some of which may be wrong, use the offset that is consistent with the
//!    most servers (Marzullo 1984).
//!
//! # Limitations
//!
//! Both clocks must run at a steady rate during an exchange. No algorithm can guarantee an error
//! below half the round trip, because asymmetric delays are undetectable
//! (Lundelius and Lynch 1984).
//!
//! Read `snapshot.rs` next, or see `lease.rs` for an algorithm that tolerates clock error.

/// The four timestamps of a request and its response, in nanoseconds. The first and last come from
/// the client's clock, and the other two from the server's.
///
/// ```
/// # use splitbrain_algorithms::time::offset::{Estimate, Exchange};
/// let exchange = Exchange { asked: 100, received: 1_030, answered: 1_040, told: 150 };
/// assert_eq!(exchange.estimate(), Some(Estimate { offset_ns: 910, error_ns: 20 }));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Exchange {
    /// When the client sent the request.
    pub asked: u64,
    /// When the server received the request.
    pub received: u64,
    /// When the server sent the response.
    pub answered: u64,
    /// When the client received the response.
    pub told: u64,
}

/// An estimate of how far a remote clock is ahead of the local one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Estimate {
    /// The offset in nanoseconds; negative if the other clock is behind.
    pub offset_ns: i128,
    /// The error bound in nanoseconds.
    pub error_ns: i128,
}

impl Exchange {
    /// Creates an exchange for a server that reports a single `time`, which is used as both its
    /// receive time and its send time (Cristian 1989).
    pub const fn cristian(asked: u64, time: u64, told: u64) -> Self {
        Self { asked, received: time, answered: time, told }
    }

    /// Estimates the offset, or returns `None` if the timestamps are inconsistent [rfc5905 §8].
    pub fn estimate(self) -> Option<Estimate> {
        let [asked, received, answered, told] =
            [self.asked, self.received, self.answered, self.told].map(i128::from);
        let round_trip = (told - asked) - (answered - received);
        let is_valid = asked <= told && received <= answered && round_trip >= 0;
        is_valid.then(|| Estimate {
            offset_ns: ((received - asked) + (answered - told)).div_euclid(2),
            error_ns: (round_trip + 1).div_euclid(2),
        })
    }
}

impl Estimate {
    /// Returns the lower and upper bounds on the true offset.
    pub const fn range(self) -> (i128, i128) {
        (self.offset_ns - self.error_ns, self.offset_ns + self.error_ns)
    }

    /// Returns the most precise of several estimates for the same clock.
    pub fn best(estimates: impl IntoIterator<Item = Self>) -> Option<Self> {
        estimates.into_iter().min_by_key(|estimate| estimate.error_ns) // rule 2
    }

    /// Returns the interval that is consistent with the most estimates, and how many it is
    /// consistent with. Ties go to the lowest interval (Marzullo 1984).
    pub fn agreed(estimates: &[Self]) -> Option<(Self, usize)> {
        // Starts sort before ends at the same offset, so that touching intervals overlap.
        let mut edges: Vec<(i128, bool)> = estimates
            .iter()
            .flat_map(|estimate| [(estimate.range().0, false), (estimate.range().1, true)])
            .collect();
        edges.sort_unstable();
        let (mut overlapping, mut most, mut common) = (0, 0, None);
        for (at, (edge, ends)) in edges.iter().enumerate() {
            if *ends {
                overlapping -= 1;
                continue;
            }
            overlapping += 1;
            if overlapping > most {
                most = overlapping;
                common = edges.get(at + 1).map(|(end, _)| (*edge, *end));
            }
        }
        let (low, high) = common?;
        let offset_ns = (low + high).div_euclid(2);
        Some((Self { offset_ns, error_ns: high - offset_ns }, most)) // rule 3
    }
}

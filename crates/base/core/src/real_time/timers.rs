//! The timers of a node on a real clock.

use crate::Time;

/// Armed timers in the order in which they expire. A list is enough, because few timers are armed
/// at a time. A tree would take the compiler extra time for each type of node.
#[derive(Clone, Debug)]
pub struct Timers<T>(Vec<(Time, T)>);

impl<T> Default for Timers<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Ord> Timers<T> {
    /// Sets a timer, or changes its time.
    pub fn arm(&mut self, timer: T, at: Time) {
        self.cancel(&timer);
        let entry = (at, timer);
        let place = self.0.partition_point(|other| *other < entry);
        self.0.insert(place, entry);
    }

    /// Cancels a timer, if it is set.
    pub fn cancel(&mut self, timer: &T) {
        self.0.retain(|(_, armed)| armed != timer);
    }

    /// The time at which the next timer expires.
    pub fn next(&self) -> Option<Time> {
        self.0.first().map(|(at, _)| *at)
    }

    /// Removes and returns the next timer, if it has expired.
    pub fn expire(&mut self, now: Time) -> Option<T> {
        self.next().filter(|at| *at <= now).map(|_| self.0.remove(0).1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_are_keyed_by_value() {
        let mut timers = Timers::default();
        let at = Time::from_nanos;
        timers.arm("a", at(5));
        timers.arm("b", at(3));
        timers.arm("a", at(9));
        timers.arm("c", at(4));
        timers.cancel(&"c");
        assert_eq!(timers.next(), Some(at(3)));
        assert_eq!((timers.expire(at(8)), timers.expire(at(8))), (Some("b"), None));
        assert_eq!(timers.expire(at(9)), Some("a"));
    }
}

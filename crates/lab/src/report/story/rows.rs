//! The way of an old row from a database through a cache to a client.
//!
//! PROBLEM     The read that returns an old row is only a hit. The mistake lies in the fill, which
//!             belongs to another request, and in the write that it has crossed.
//! IDEA        A row is printed as `x=7`. Look for the handlers after which a node has this text.

use splitbrain_core::workload::{Fact, key_name};
use splitbrain_core::{EventId, OperationId};

use super::excerpt::contains;
use super::{StoryBuilder, weight};
use crate::report::evidence::Flight;

impl StoryBuilder<'_> {
    /// Adds the handlers in which the database read the row of the wrong answer and the cache
    /// stored it, and the last message of the write that reached this cache.
    pub(super) fn add_way_of_row(&mut self, key: u64, value: u64) {
        let threads = self.threads;
        let Some(&(answer, _)) = self.answers.last() else { return };
        let row = format!("{}={value}", key_name(key));
        let gains = self.changes.all.iter().filter(|change| {
            change.event < answer && contains(change.after, &row) && !contains(change.before, &row)
        });
        let gains: Vec<EventId> = gains.map(|change| change.event).collect();
        let is_asked = |lane: u16| threads.past(answer).any(|id| threads.lane(id) == lane);
        let Some(&stored) = gains.iter().rfind(|event| is_asked(threads.lane(**event))) else {
            return;
        };
        let origin = threads.past(stored).find(|event| gains.contains(event));
        let is_write = |id: &&OperationId| {
            self.facts.iter().any(|(of, fact)| of == *id && matches!(fact, Fact::Writes { .. }))
                && Some(**id) != threads.root(stored)
        };
        let write = self.operations.iter().find(is_write).copied();
        let told = threads.flights.iter().filter(|flight| {
            flight.to == threads.lane(stored)
                && write.is_some()
                && threads.root(flight.send) == write
        });
        let told = told.filter_map(Flight::arrival).rfind(|event| *event < answer);
        // The node that answers need not know of the write: the cache must.
        self.lines.retain(|(weight, _)| *weight != weight::UNINFORMED);
        for (weight, event) in
            [(weight::BELIEVED, Some(stored)), (weight::VALUE, origin), (weight::RARE, told)]
        {
            if let Some((event, sentence)) = event.and_then(|it| Some((it, self.sentence(it)?))) {
                self.add(weight, event, &sentence, threads.flight(event).and_then(|it| it.source));
                self.detail(self.changes.in_words(event, &row));
            }
        }
    }
}

//! Divides the middle of a verdict between the story and the shapes of the nodes.
//!
//! RULES       The leading details come before a fourth and a fifth event.
//!             A figure that shows a loss or a conflict comes before the details of the story, and
//!             may take the room of all events but two. Another figure in which the nodes differ
//!             comes after the first detail of each event. Further ones come after all details, and
//!             those in which the nodes are equal after the whole story.

use super::causes;
use crate::shapes::Snapshot;
use crate::story::StoryLine;
use crate::style::Line;

/// The number of events that never give way to a figure.
const CAUSES_MIN: usize = 2;
/// The number of events that never give way to details.
const LEADING: usize = 3;

/// The two parts that share the room.
pub(super) struct Parts<'a> {
    /// The decisive events, the most important one first.
    pub(super) story: &'a [StoryLine],
    pub(super) shapes: &'a Snapshot,
    pub(super) columns: usize,
}

impl Parts<'_> {
    /// Whether this number of events leaves too few rows for a figure that must be shown, and for a
    /// detail of the most important event.
    pub(super) fn lacks_room(&self, always: usize, room: usize) -> bool {
        let detail = usize::from(self.story.first().is_some_and(|line| !line.says.is_empty()));
        let events = self.events(self.story, always, 0).len() + detail;
        self.shapes.is_telling() && events + self.shapes.rows_of_first(self.columns).0 > room
    }

    /// Whether this number of events leaves too few rows for the leading details: two of the most
    /// important event, and one of each other leading event.
    pub(super) fn is_crowded(&self, always: usize, room: usize) -> bool {
        let figure =
            if self.shapes.is_telling() { self.shapes.rows_of_first(self.columns).0 } else { 0 };
        self.events(&self.abridged(always, LEADING), always, usize::MAX).len() + figure > room
    }

    /// The first `always` events, of which `detailed` keep their first details.
    fn abridged(&self, always: usize, detailed: usize) -> Vec<StoryLine> {
        let abridged = |(rank, line): (usize, &StoryLine)| {
            let kept = if rank < detailed { causes::first_details(rank) } else { 0 };
            StoryLine {
                says: Vec::from_iter(line.says.lines().take(kept)).join("\n"),
                ..line.clone()
            }
        };
        self.story.iter().take(always).enumerate().map(abridged).collect()
    }

    /// At least `always` events unless details or a figure need their room, and the figures.
    pub(super) fn within(&self, mut always: usize, room: usize) -> Vec<Line> {
        while always > CAUSES_MIN && self.lacks_room(always, room)
            || always > LEADING && self.is_crowded(always, room)
        {
            always -= 1;
        }
        let beside = |story: &[StoryLine], details| {
            room.saturating_sub(self.events(story, always, details).len())
        };
        let chief = &self.story[..always.min(self.story.len())];
        let beside_details = beside(&self.abridged(always, always), room);
        let (fewest, most) = self.shapes.rows_of_first(self.columns);
        let for_first = match self.shapes.is_telling() {
            true => beside_details.clamp(fewest.min(most), most).min(beside(chief, 0)),
            false => beside_details.min(most),
        };
        let mut figures = self.shapes.all(self.columns, usize::MAX);
        if figures.len() > beside(self.story, room) {
            figures = self.shapes.differing(self.columns, for_first.max(beside(chief, room)));
        }
        [self.events(self.story, always, room - figures.len()), figures].concat()
    }

    fn events(&self, story: &[StoryLine], always: usize, room: usize) -> Vec<Line> {
        causes::within(story, always, self.columns, room)
    }
}

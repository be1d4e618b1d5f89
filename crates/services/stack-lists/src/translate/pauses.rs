//! Keeps the pauses that a service can notice.
//!
//! Timestamps often have whole seconds, so a write may take another path if it comes in the same
//! second as the previous one. No person is that fast. One second is enough to avoid this, and a
//! longer pause is only kept if the replay needs it.

use splitbrain_stack_model::time::SECOND;

use super::Translator;
use crate::exchange::Exchange;

const SECONDS_MAX: u64 = 600;
/// A shorter gap is the time that the previous request took.
const NOTICEABLE: u64 = SECOND / 4;

impl Translator<'_, '_> {
    /// How many seconds to wait before the current request.
    pub(super) fn pause(&mut self) -> u64 {
        let position = self.current();
        let (exchange, earlier) = (&self.exchanges[position], &self.exchanges[..position]);
        let previous = earlier.iter().rfind(|it| it.is_write()).or(earlier.last());
        let since = |it: &Exchange| exchange.sent.saturating_sub(it.sent);
        let gap = previous.map_or(0, since);

        let short = u64::from(self.is_write && gap >= SECOND);
        let long = if gap < NOTICEABLE { 0 } else { gap.div_ceil(SECOND).min(SECONDS_MAX) };
        if self.guesses.long_pauses.contains(&position) {
            return long;
        }

        self.result.shortened_pauses.extend((short < long).then_some(position));
        short
    }
}

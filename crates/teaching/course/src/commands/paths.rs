//! Texts and estimates for the tracks outside the default path.

use crate::folder::Folder;

pub(super) const GO_ON_CALL: &str =
    "To go on call for a live outage (1 hour), run: splitbrain watch shift\n";

pub(super) fn hours(lessons: &[&Folder]) -> u32 {
    lessons.iter().map(|it| it.settings.minutes).sum::<u32>().div_ceil(60)
}

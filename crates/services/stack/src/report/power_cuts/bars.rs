//! Draws a file before and after a power cut, as two bars with the same scale.
//!
//! The lost part may be a millionth of the file, so every part gets a minimum width.

use std::ops::Range;

use splitbrain_machine::damage::DamagedFile;
use splitbrain_stack_model::collect::set_of;

pub(super) const SYNCED: char = '█';
pub(super) const UNSYNCED: char = '░';

const WIDTH: u64 = 28;
const PART_WIDTH_MIN: u64 = 2;

/// Both bars are padded to the same width.
pub(super) fn draw(file: &DamagedFile) -> [String; 2] {
    let sizes = [file.before.size, file.after.as_ref().map_or(0, |state| state.size)];
    let lost = &file.excerpt.lost;
    let first_kept = file.kept.first().map_or(0, |range| range.start.min(sizes[0]));
    let cells = cells(&[sizes[0], sizes[1], lost.start, lost.end, first_kept]);

    let bar = |size: u64, unsynced: &[Range<u64>]| {
        let signs = cells.iter().map(|cell| {
            let overlaps = |range: &Range<u64>| range.start < cell.end && cell.start < range.end;
            match unsynced.iter().any(overlaps) {
                _ if cell.start >= size => ' ',
                true => UNSYNCED,
                false => SYNCED,
            }
        });
        String::from_iter(signs)
    };
    [bar(sizes[0], &[file.lost_ranges(), file.kept.clone()].concat()), bar(sizes[1], &file.kept)]
}

/// The bytes that each character stands for. None of them spans one of these offsets.
fn cells(offsets: &[u64]) -> Vec<Range<u64>> {
    let ends = set_of(offsets.iter().copied().filter(|offset| *offset > 0));
    let size = ends.last().copied().unwrap_or(1);
    let spare = WIDTH - PART_WIDTH_MIN * ends.len() as u64;

    let (mut cells, mut start) = (Vec::new(), 0);
    for end in ends {
        let length = end - start;
        let width = PART_WIDTH_MIN + spare.saturating_mul(length) / size;
        let offset = |cell: u64| start + length.saturating_mul(cell) / width;

        // A short part repeats its bytes.
        cells.extend((0..width).map(|cell| offset(cell)..offset(cell + 1).max(offset(cell) + 1)));
        start = end;
    }
    cells
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_lost_byte_of_a_large_file_is_visible() {
        let cells = cells(&[1_000_001, 1_000_000]);

        assert!(cells.len() as u64 <= WIDTH);
        assert_eq!(cells.iter().filter(|cell| cell.start == 1_000_000).count(), 2);
        assert!(cells.iter().all(|cell| cell.start == 1_000_000 || cell.end <= 1_000_000));
    }
}

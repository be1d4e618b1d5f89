//! Suggestions for misspelled names.

/// The name that is most similar to the typed text, if it is similar enough for a typing error.
/// Names that begin with the typed text come first.
pub fn nearest<'a>(typed: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let typed = typed.to_lowercase();
    let is_begun = |name: &str| typed.len() >= 3 && name.starts_with(&typed);
    names
        .into_iter()
        .map(|name| (name, name.to_lowercase()))
        .map(|(name, lower)| (!is_begun(&lower), distance(&typed, &lower), name))
        .filter(|(is_other, distance, name)| {
            !is_other || *distance * 3 <= name.len().max(typed.len())
        })
        .min_by_key(|(is_other, distance, _)| (*is_other, *distance))
        .map(|(_, _, name)| name)
}

/// The number of edits between two texts: insert, delete or replace a character, or swap two
/// neighbours (Damerau 1964).
fn distance(one: &str, other: &str) -> usize {
    let letters = |text: &str| text.chars().take(100).collect::<Vec<char>>();
    let (one, other) = (letters(one), letters(other));
    let mut rows: Vec<Vec<usize>> = vec![(0..=other.len()).collect()];
    for (i, a) in one.iter().enumerate() {
        let mut row = vec![i + 1];
        for (j, b) in other.iter().enumerate() {
            let replaced = rows[i][j] + usize::from(a != b);
            let mut least = replaced.min(rows[i][j + 1] + 1).min(row[j] + 1);
            if i > 0 && j > 0 && *a == other[j - 1] && one[i - 1] == *b {
                least = least.min(rows[i - 1][j - 1] + 1);
            }
            row.push(least);
        }
        rows.push(row);
    }
    rows[one.len()][other.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_slips_and_not_more() {
        let names = ["echo", "broadcast", "primary-backup", "LIN-STALE-READ"];
        assert_eq!(nearest("ecoh", names), Some("echo"));
        assert_eq!(nearest("smi", ["sim", "init"]), Some("sim"));
        assert_eq!(nearest("brodcast", names), Some("broadcast"));
        assert_eq!(nearest("lin-stale-raed", names), Some("LIN-STALE-READ"));
        assert_eq!(nearest("lin-sta", [names[3], "LIN-FORK"]), Some("LIN-STALE-READ"));
        assert_eq!(nearest("prim", names), Some("primary-backup"));
        assert_eq!(nearest("raft", names), None);
        assert_eq!(nearest("nonsense", names), None);
        assert_eq!(nearest("", names), None);
        assert_eq!(nearest("--no-pause", ["--node"]), None);
    }
}

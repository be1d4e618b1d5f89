//! Suggestions for misspelled names.

/// How many of the typed characters are compared.
const TYPED_MAX: usize = 100;

/// The name that is most similar to the typed text, if it is similar enough for a typing error.
/// Names that begin with the typed text come first.
pub fn nearest<'a>(typed: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // The text may come from a file, and comparing it takes time for each of its characters.
    let typed = typed.chars().take(TYPED_MAX).collect::<String>().to_lowercase();
    let is_begun = |name: &str| typed.len() >= 3 && name.starts_with(&typed);

    names
        .into_iter()
        .map(|name| (name, name.to_lowercase()))
        .map(|(name, lower)| (!is_begun(&lower), strsim::osa_distance(&typed, &lower), name))
        .filter(|(is_other, distance, name)| {
            !is_other || *distance * 3 <= name.len().max(typed.len())
        })
        .min_by_key(|(is_other, distance, _)| (*is_other, *distance))
        .map(|(_, _, name)| name)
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

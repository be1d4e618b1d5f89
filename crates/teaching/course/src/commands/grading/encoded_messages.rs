//! Encodes the messages of a solution whose `main` does not ask for it.
//!
//! PROBLEM     Limits on bytes and forged blocks need `splitbrain::encoded::exercise`. A solution
//!             from an older lab folder or report calls `splitbrain::exercise`, and should keep its
//!             medals.
//! IDEA        Compile a copy with the other call. If the copy does not compile, the file itself is
//!             compiled, and its verdict says what to change.

use splitbrain_sim::Duty;
use splitbrain_sim::measures::Measure;

use crate::folder::Folder;

/// The call in the main function of an exercise, without and with encoded messages.
pub(crate) const PLAIN: &str = "splitbrain::exercise::<";
pub(crate) const ENCODED: &str = "splitbrain::encoded::exercise::<";

/// The text of the copy, if this solution needs one.
pub(crate) fn copy(folder: &Folder, text: &str) -> Option<String> {
    let limits_bytes =
        folder.exercise.clusters.limits.iter().any(|it| it.measure == Measure::BytesPerMessage);
    let is_forged = folder.exercise.duties.contains(&Duty::CheckBlocks);
    ((limits_bytes || is_forged) && text.contains(PLAIN)).then(|| text.replace(PLAIN, ENCODED))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_older_solutions_that_need_encoded_messages_are_copied() {
        let mut copied = Vec::new();
        for folder in crate::folder::exercises() {
            assert_eq!(copy(folder, folder.skeleton), None, "{}", folder.name);
            if let Some(copy) = copy(folder, &folder.skeleton.replace(ENCODED, PLAIN)) {
                assert_eq!(copy, folder.skeleton);
                copied.push(folder.name);
            }
        }
        assert!(copied.contains(&"proof-of-work"), "{copied:?}");
        assert!(copied.contains(&"replication") && !copied.contains(&"echo"), "{copied:?}");
    }
}

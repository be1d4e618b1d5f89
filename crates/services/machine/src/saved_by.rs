//! Which splitbrain saved a run.
//!
//! There is one simulator, and almost any change to it alters runs. A saved run therefore names
//! the program that made it, so that a replay that differs is not blamed on the user's code.

use std::sync::OnceLock;

use serde::{Deserialize, Serialize};

static FINGERPRINT: OnceLock<String> = OnceLock::new();

/// A version and a fingerprint of the source code, such as `0.5.0+5b929b63ee7e8521`. The version
/// alone would not tell the commits between two releases apart.
///
/// It is empty for a run from before splitbrain recorded this.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct SavedBy(pub Option<String>);

impl SavedBy {
    /// Sets the fingerprint of this program's source code, which only its top crate knows.
    pub fn set_fingerprint(fingerprint: String) {
        FINGERPRINT.get_or_init(|| fingerprint);
    }

    pub fn this_program() -> Self {
        let fingerprint = FINGERPRINT.get().map_or("unknown", String::as_str);
        Self(Some(format!("{}+{fingerprint}", env!("CARGO_PKG_VERSION"))))
    }

    pub fn is_this_program(&self) -> bool {
        *self == Self::this_program()
    }

    /// Such as `an earlier splitbrain (0.5.0)`, unless it is this program.
    pub fn other_program(&self) -> Option<String> {
        if self.is_this_program() {
            return None;
        }
        let Some(saved_by) = &self.0 else { return Some("an earlier splitbrain".into()) };

        let version = saved_by.split('+').next().unwrap_or_default();
        Some(match numbers(version).zip(numbers(env!("CARGO_PKG_VERSION"))) {
            Some((theirs, ours)) if theirs < ours => format!("an earlier splitbrain ({version})"),
            Some(_) => format!("another build of splitbrain ({version})"),
            None => "another build of splitbrain".into(),
        })
    }
}

/// The three numbers of a version. Anything else in someone's file is not fit to print.
fn numbers(version: &str) -> Option<[u16; 3]> {
    let numbers = version.split('.').map(|number| number.parse().ok());
    numbers.collect::<Option<Vec<u16>>>()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lower_version_is_called_earlier() {
        let name = |text: &str| SavedBy(Some(text.into())).other_program().unwrap();
        let version = env!("CARGO_PKG_VERSION");

        assert_eq!(SavedBy::this_program().other_program(), None);
        assert_eq!(SavedBy::default().other_program().unwrap(), "an earlier splitbrain");
        assert_eq!(name("0.4.10+1f"), "an earlier splitbrain (0.4.10)");
        assert_eq!(name("99.0.0+1f"), "another build of splitbrain (99.0.0)");
        assert!(name(&format!("{version}+1f")).starts_with("another build"));
        assert_eq!(name("\u{1b}[2J"), "another build of splitbrain");
    }
}

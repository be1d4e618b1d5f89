//! The names of faults, which every option, file key and script shares.
//!
//! [`FaultName`] is the whole vocabulary. Each engine has its own type for the faults that it can
//! inject, and lists them in an [`Engine`], which is the only parser of names.
//!
//! Two words are synonyms only if they mean the same in every engine. Faults that merely overlap,
//! such as `disk` and `disk-full`, keep separate names, and an error suggests one for the other.

use std::fmt;

use crate::nearest;

/// The word that selects no faults in `--faults`.
const NONE: &str = "none";

macro_rules! fault_names {
    ($($variant:ident: $name:literal $(| $synonym:literal)*,)*) => {
        /// A fault that at least one engine can inject. See `docs/reference/faults.md`.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum FaultName {
            $(#[doc = concat!("`", $name, "`")] $variant,)*
        }

        impl FaultName {
            /// The whole vocabulary.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the usual name, followed by its synonyms.
            pub const fn spellings(self) -> &'static [&'static str] {
                match self {
                    $(Self::$variant => &[$name $(, $synonym)*],)*
                }
            }
        }
    };
}

fault_names! {
    Crash: "crash" | "kill",
    PowerCut: "power-cut",
    Pause: "pause",
    Slow: "slow",
    Restart: "restart",
    Churn: "churn",
    Lie: "lie",
    Partition: "partition" | "cut",
    Link: "link",
    Delay: "delay",
    Reset: "reset",
    LostResponse: "lost-answer" | "lost-response",
    TruncatedResponse: "truncated-response",
    IdleClose: "idle-close",
    Blackhole: "blackhole",
    Http429: "http-429",
    Http503: "http-503",
    Disk: "disk",
    DiskFull: "disk-full",
    Clock: "clock",
    ClockJump: "clock-jump",
    Deploy: "deploy",
    Failover: "failover",
    RegionOutage: "region-outage",
}

impl FaultName {
    /// Returns the fault that has this name or synonym.
    pub fn find(word: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|fault| fault.spellings().contains(&word))
    }

    /// Returns the usual name.
    pub const fn as_str(self) -> &'static str {
        self.spellings()[0]
    }

    /// The faults that come closest to this one, for an engine that lacks it.
    const fn similar(self) -> &'static [Self] {
        match self {
            Self::PowerCut | Self::Restart | Self::Churn => &[Self::Crash],
            Self::Slow => &[Self::Delay, Self::Pause],
            Self::Link => &[Self::Delay, Self::Partition],
            Self::Delay | Self::Reset | Self::LostResponse => &[Self::Link],
            Self::Blackhole | Self::RegionOutage => &[Self::Partition],
            Self::Disk => &[Self::DiskFull],
            Self::DiskFull => &[Self::Disk],
            Self::Clock => &[Self::ClockJump],
            Self::ClockJump => &[Self::Clock],
            _ => &[],
        }
    }
}

impl fmt::Display for FaultName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The faults that an engine supports. `K` is the engine's own type for them.
#[derive(Clone, Copy, Debug)]
pub struct Engine<K: 'static> {
    /// What errors call the engine, such as `'splitbrain test'`.
    pub title: &'static str,
    /// The supported faults, in the order in which errors list them.
    pub kinds: &'static [K],
    /// Returns the name of a kind.
    pub name_of: fn(K) -> FaultName,
    /// The faults of a related engine, and a sentence that sends the user there.
    pub elsewhere: Option<(&'static [K], &'static str)>,
}

impl<K: Copy> Engine<K> {
    /// Returns the engine's kind for this name, if it supports the fault.
    pub fn kind(&self, name: FaultName) -> Option<K> {
        self.kinds.iter().copied().find(|kind| (self.name_of)(*kind) == name)
    }

    /// Parses a name or a synonym.
    ///
    /// # Errors
    /// If the word is not a fault, or if the engine does not support it.
    pub fn parse(&self, word: &str) -> Result<K, String> {
        self.parse_offering(word, FaultName::ALL)
    }

    /// Parses a name in a place where errors may only suggest the `offered` faults.
    pub(crate) fn parse_offering(&self, word: &str, offered: &[FaultName]) -> Result<K, String> {
        let word = word.trim();
        let Some(name) = FaultName::find(word) else {
            return Err(self.unknown(word, offered));
        };

        self.kind(name).ok_or_else(|| self.alternatives(name, offered))
    }

    /// Parses one item of `--faults`, which may also be `none`.
    ///
    /// # Errors
    /// As for [`parse`](Self::parse).
    pub fn parse_or_none(&self, word: &str) -> Result<Option<K>, String> {
        if word.trim() == NONE { Ok(None) } else { self.parse(word).map(Some) }
    }

    /// Parses all items of `--faults`.
    ///
    /// # Errors
    /// As for [`parse`](Self::parse) and [`selected`].
    pub fn parse_list(&self, words: &[String]) -> Result<Vec<K>, String> {
        let items = words.iter().map(|word| self.parse_or_none(word));
        let items = items.collect::<Result<Vec<_>, _>>();

        selected(&items.map_err(|why| format!("--faults: {why}"))?)
    }

    /// Explains that the engine lacks a fault, and what it has instead.
    pub fn unsupported(&self, name: FaultName) -> String {
        self.alternatives(name, FaultName::ALL)
    }

    fn alternatives(&self, name: FaultName, offered: &[FaultName]) -> String {
        let has_it = |kinds: &[K]| kinds.iter().any(|kind| (self.name_of)(*kind) == name);
        let closest =
            name.similar().iter().find(|other| self.names(offered).any(|it| it == **other));

        let advice = match (self.elsewhere, closest) {
            (Some((kinds, advice)), _) if has_it(kinds) => format!(" ({advice})"),
            (_, Some(other)) => format!(" (the closest fault is {other})"),
            _ => String::new(),
        };

        format!("{name} is not supported by {}{advice}; {}", self.title, self.listing(offered))
    }

    fn unknown(&self, word: &str, offered: &[FaultName]) -> String {
        let spellings = self.names(offered).flat_map(FaultName::spellings).copied();

        match nearest(word, spellings) {
            Some(near) => format!("unknown fault {word:?}; did you mean {near:?}?"),
            None => format!("unknown fault {word:?}; {}", self.listing(offered)),
        }
    }

    fn listing(&self, offered: &[FaultName]) -> String {
        let names = Vec::from_iter(self.names(offered).map(FaultName::as_str));

        format!("expected one of {}", names.join(", "))
    }

    fn names(&self, offered: &[FaultName]) -> impl Iterator<Item = FaultName> {
        self.kinds.iter().copied().map(self.name_of).filter(move |name| offered.contains(name))
    }
}

/// Returns the faults that the items of `--faults` select. `None` stands for `none`.
///
/// # Errors
/// If the items include both `none` and a fault.
pub fn selected<K: Copy>(items: &[Option<K>]) -> Result<Vec<K>, String> {
    let kinds: Vec<K> = items.iter().flatten().copied().collect();
    if !kinds.is_empty() && kinds.len() < items.len() {
        return Err(format!("--faults: {NONE} cannot be combined with a fault"));
    }

    Ok(kinds)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENGINE: Engine<FaultName> = Engine {
        title: "the engine",
        kinds: &[FaultName::Crash, FaultName::Disk],
        name_of: |name| name,
        elsewhere: Some((&[FaultName::Lie], "try the other one")),
    };

    #[test]
    fn no_word_names_two_faults() {
        for name in FaultName::ALL {
            for word in name.spellings() {
                assert_eq!(FaultName::find(word), Some(*name), "{word}");
            }
        }
        assert_eq!(FaultName::find(NONE), None);
    }

    #[test]
    fn errors_tell_a_typo_from_an_unsupported_fault() {
        let error = |word| ENGINE.parse(word).unwrap_err();
        let listing = "; expected one of crash, disk";

        assert_eq!(error("kil"), "unknown fault \"kil\"; did you mean \"kill\"?");
        assert_eq!(error("none"), format!("unknown fault \"none\"{listing}"));
        assert_eq!(error("cut"), format!("partition is not supported by the engine{listing}"));
        assert_eq!(
            error("disk-full"),
            format!(
                "disk-full is not supported by the engine (the closest fault is disk){listing}"
            )
        );
        assert!(error("lie").contains("the engine (try the other one);"));
    }
}

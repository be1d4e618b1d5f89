//! The kinds of timers and messages in a run, so that a pass can name those that it has not tested.
//!
//! IDEA        A kind is the chain of variants with which a value begins: `Own(Get)`. A derived
//!             `Hash` begins with their numbers, so only the first value of a kind is printed.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Write};
use std::hash::{Hash, Hasher};

use serde::de::{self, DeserializeOwned, Deserializer, Visitor};

/// The kinds of timers and messages in some runs.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Kinds {
    pub(crate) set: Seen,
    pub(crate) expired: Seen,
    pub(crate) sent: Seen,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Seen {
    keys: Vec<u64>,
    names: BTreeSet<String>,
}

/// More kinds are no variants of an enum, but values.
const KINDS_MAX: usize = 256;
/// These say nothing about a kind.
const PLAIN: [&str; 4] = ["Some", "None", "Ok", "RequestId"];

impl Kinds {
    /// Adds those of another run.
    pub fn add(&mut self, other: Self) {
        self.set.names.extend(other.set.names);
        self.expired.names.extend(other.expired.names);
        self.sent.names.extend(other.sent.names);
    }

    /// The timers that were set, and never expired.
    pub fn never_expired(&self) -> Vec<&str> {
        let is_known = self.expired.names.len() < KINDS_MAX;
        self.set
            .names
            .difference(&self.expired.names)
            .filter(|_| is_known)
            .map(|it| &**it)
            .collect()
    }

    /// Those of these messages that were never sent. Case and underscores do not count, because
    /// serde may have renamed them.
    pub fn never_sent<'a>(&self, all: &'a [String]) -> Vec<&'a str> {
        let plain = |name: &str| name.replace(['_', '-'], "").to_lowercase();
        let sent = self.sent.names.iter().flat_map(|it| it.split(['(', ')']));
        let sent: BTreeSet<String> = sent.map(plain).collect();
        all.iter().filter(|name| !sent.contains(&plain(name))).map(|it| &**it).collect()
    }

    /// The names of the variants of an enum, as serde knows them; none for another type.
    pub(crate) fn variants<T: DeserializeOwned>() -> Vec<String> {
        let names = T::deserialize(Asker).err().map_or(&[][..], |Told(names)| names);
        names.iter().map(|name| (*name).into()).collect()
    }
}

impl Seen {
    /// Notes the kind of a value. `key` is that of [`key`], or 0 if it has none.
    #[inline]
    pub(crate) fn see(&mut self, key: u64, value: &dyn Debug) {
        if key == 0 || !self.keys.contains(&key) {
            self.name(key, value);
        }
    }

    fn name(&mut self, key: u64, value: &dyn Debug) {
        let mut chain = Chain(String::new());
        // The writer ends the printing with an error.
        _ = write!(chain, "{value:?}");
        let is_name = |word: &&str| word.starts_with(char::is_uppercase) && !PLAIN.contains(word);
        let words: Vec<&str> = chain.0.split('(').filter(is_name).collect();
        if !words.is_empty() && self.names.len() < KINDS_MAX {
            self.names.insert(words.join("(") + &")".repeat(words.len() - 1));
        }
        self.keys.extend(Some(key).filter(|key| *key != 0));
    }
}

/// A number that is equal for values of one kind; 0 for a value that is no enum.
#[inline]
pub(crate) fn key<T: Hash>(value: &T) -> u64 {
    let mut variants = Variants { key: 0, has_ended: false };
    value.hash(&mut variants);
    variants.key
}

struct Variants {
    key: u64,
    has_ended: bool,
}

impl Hasher for Variants {
    fn finish(&self) -> u64 {
        self.key
    }

    #[inline]
    fn write(&mut self, _: &[u8]) {
        self.has_ended = true;
    }

    #[inline]
    fn write_isize(&mut self, variant: isize) {
        if !self.has_ended {
            self.key = self.key.wrapping_mul(1_021).wrapping_add(variant as u64).wrapping_add(1);
        }
    }
}

/// The beginning of a text, as long as it has only names and opening brackets.
struct Chain(String);

impl Write for Chain {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let end = text.find(|it: char| !it.is_alphanumeric() && !matches!(it, '_' | '('));
        self.0 += &text[..end.unwrap_or(text.len())];
        if end.is_some() { Err(fmt::Error) } else { Ok(()) }
    }
}

/// A source of data that only asks what is expected.
struct Asker;

#[derive(Debug)]
struct Told(&'static [&'static str]);

impl<'de> Deserializer<'de> for Asker {
    type Error = Told;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Told> {
        Err(Told(&[]))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Told> {
        Err(Told(variants))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}

impl de::Error for Told {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self(&[])
    }
}

impl fmt::Display for Told {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("no value")
    }
}

impl std::error::Error for Told {}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Hash, Debug, serde::Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Outer {
        Tick,
        GiveUp(u64),
        Own(Inner),
    }

    #[derive(Hash, Debug, serde::Deserialize)]
    enum Inner {
        Get { key: u64 },
        Put,
    }

    #[test]
    fn kinds_are_chains_of_variants() {
        let mut kinds = Kinds::default();
        let get = |key| Outer::Own(Inner::Get { key });
        for it in [Outer::Tick, Outer::GiveUp(1), Outer::GiveUp(2), get(1), Outer::Own(Inner::Put)]
        {
            kinds.set.see(key(&it), &it);
        }
        for it in [Outer::GiveUp(7), get(2)] {
            kinds.expired.see(key(&it), &it);
            kinds.sent.see(0, &it);
        }
        assert_eq!(kinds.never_expired(), ["Own(Put)", "Tick"]);
        assert_eq!(kinds.never_sent(&Kinds::variants::<Outer>()), ["tick"]);
        assert_eq!(Kinds::variants::<u64>(), [""; 0]);
    }
}

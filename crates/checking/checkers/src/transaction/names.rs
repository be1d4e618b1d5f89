//! Keys and values as numbers, with a table back to their names.

use std::fmt;

use crate::table::Numbers;

/// The name of a key or value in the history. A name that is neither a number nor a text is stored
/// as the text that shows it: only equality counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Name<'a> {
    /// A number.
    Integer(i64),
    /// A text.
    Text(&'a str),
}

impl fmt::Display for Name<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Integer(integer) => integer.fmt(f),
            Self::Text(text) => text.fmt(f),
        }
    }
}

/// A register or list of a history, given by its number. Keys are numbered from 0, in the order in
/// which they first appear.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Key(pub(crate) u32);

impl Key {
    /// The number as an index.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// A value of a history: the content of a register, or an element of a list. Two values of one
/// history are equal if they have the same name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Value(pub(crate) u32);

/// The first number of the values that are not small integers.
const NAMED: u32 = 1 << 31;

/// Keys named by an integer below this are looked up in a table of their own.
const SMALL: usize = 1 << 20;

/// Stands for a key that has no number yet.
const NONE: u32 = u32::MAX;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Owned {
    Integer(i64),
    Text(Box<str>),
}

impl From<Name<'_>> for Owned {
    fn from(name: Name<'_>) -> Self {
        match name {
            Name::Integer(integer) => Self::Integer(integer),
            Name::Text(text) => Self::Text(text.into()),
        }
    }
}

impl Owned {
    const fn name(&self) -> Name<'_> {
        match self {
            Self::Integer(integer) => Name::Integer(*integer),
            Self::Text(text) => Name::Text(text),
        }
    }
}

/// The names of keys and of values.
#[derive(Clone, Default)]
pub(super) struct Names {
    keys: Numbers<Owned>,
    /// By small integer: the number of the key with that name.
    small_keys: Vec<u32>,
    /// The values that are not small integers. A small integer is its own number.
    values: Numbers<Owned>,
    /// The number of bytes of all texts together.
    text_bytes: u64,
}

impl Names {
    pub(super) fn key(&mut self, name: Name<'_>) -> Key {
        let small = match name {
            Name::Integer(integer) => usize::try_from(integer).ok().filter(|small| *small < SMALL),
            Name::Text(_) => None,
        };
        let Some(small) = small else {
            let before = self.keys.values().len();
            let number = self.keys.number(&name.into());
            self.note(name, self.keys.values().len() > before);
            return Key(number);
        };
        if small >= self.small_keys.len() {
            self.small_keys.resize(small + 1, NONE);
        }
        if self.small_keys[small] == NONE {
            self.small_keys[small] = self.keys.number(&name.into());
        }
        Key(self.small_keys[small])
    }

    pub(super) fn value(&mut self, name: Name<'_>) -> Value {
        match name {
            Name::Integer(integer) if (0..i64::from(NAMED)).contains(&integer) => {
                Value(u32::try_from(integer).expect("it is in the range"))
            }
            name => {
                let before = self.values.values().len();
                let number = self.values.number(&name.into());
                self.note(name, self.values.values().len() > before);
                assert!(number < NAMED, "the parsers limit the input size");
                Value(NAMED + number)
            }
        }
    }

    const fn note(&mut self, name: Name<'_>, is_new: bool) {
        if let (Name::Text(text), true) = (name, is_new) {
            self.text_bytes += text.len() as u64;
        }
    }

    /// About how many bytes the names take. Each name is stored in a list and in a table.
    pub(super) fn bytes(&self) -> u64 {
        const PER_NAME: u64 = 72;
        let names = (self.keys.values().len() + self.values.values().len()) as u64;
        names * PER_NAME + 2 * self.text_bytes + 4 * self.small_keys.len() as u64
    }

    pub(super) fn key_count(&self) -> usize {
        self.keys.values().len()
    }

    pub(super) fn key_name(&self, key: Key) -> Name<'_> {
        self.keys.values()[key.index()].name()
    }

    pub(super) fn value_name(&self, value: Value) -> Name<'_> {
        match value.0.checked_sub(NAMED) {
            None => Name::Integer(i64::from(value.0)),
            Some(number) => self.values.values()[number as usize].name(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_equal_exactly_if_their_numbers_are() {
        let mut names = Names::default();
        let all = [
            Name::Integer(0),
            Name::Integer(7),
            Name::Text("7"),
            Name::Integer(-1),
            Name::Integer((1 << 31) - 1),
            Name::Integer(1 << 31),
            Name::Integer(i64::MAX),
            Name::Text(""),
        ];
        let keys = all.map(|name| names.key(name));
        let values = all.map(|name| names.value(name));
        assert_eq!(names.key_count(), all.len());
        for (at, name) in all.into_iter().enumerate() {
            assert_eq!(keys[at].index(), at);
            assert_eq!(names.key(name), keys[at]);
            assert_eq!(names.value(name), values[at]);
            assert_eq!(names.key_name(keys[at]), name);
            assert_eq!(names.value_name(values[at]), name);
        }
    }
}

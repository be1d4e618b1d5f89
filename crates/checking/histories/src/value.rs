//! Values in histories: those of EDN and of JSON, without any loss.
//!
//! PROBLEM     The values in a history can have any type: numbers, texts, keywords, lists in sets
//!             in maps, and numbers that are too large for any machine word.
//! IDEA        One type serves both notations. A number that is not a 64-bit integer keeps its
//!             text, so that no digit is lost, and no floating-point number is ever computed.
//! RULES       An integer has the same value in every notation: `7`, `7.0`, `7N`, `+7`. Other
//!             numbers are equal only if their texts are equal: `1.5` and `1.50` are two values.
//!             Lists and vectors are the same.
//! CAVEATS     Sets and maps keep the order of the file until [`Value::canonical`] sorts them.
//! READ NEXT   format.rs → record.rs

use std::fmt;

use crate::spec::Text;

/// A value of a history.
///
/// ```
/// use splitbrain_histories::Value;
///
/// let call = Value::List(vec![Value::keyword("append"), Value::text("x"), Value::Int(1)]);
/// assert_eq!(call.to_string(), "[:append \"x\" 1]");
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub enum Value {
    /// `nil`, or `null`.
    #[default]
    Nil,
    /// `true` or `false`.
    Bool(bool),
    /// A 64-bit integer.
    Int(i64),
    /// The text of any other number: `1.5`, `3/4`, `123456789012345678901234567890`.
    Number(Text),
    /// A text.
    Text(Text),
    /// A keyword of EDN, without its colon.
    Keyword(Text),
    /// The text of a symbol or a character of EDN: `foo`, `\a`.
    Symbol(Text),
    /// A list or vector.
    List(Vec<Self>),
    /// A set.
    Set(Vec<Self>),
    /// A map: its keys with their values.
    Map(Vec<(Self, Self)>),
    /// A value with a tag of EDN. The tag is without its `#`.
    Tagged(Box<(Text, Self)>),
}

impl Value {
    /// A text.
    pub fn text(text: &str) -> Self {
        Self::Text(text.into())
    }

    /// A keyword; `name` is without the colon.
    pub fn keyword(name: &str) -> Self {
        Self::Keyword(name.into())
    }

    /// Whether it is `nil`.
    pub const fn is_nil(&self) -> bool {
        matches!(self, Self::Nil)
    }

    /// The name in a text, a keyword or a symbol. Different notations use different types for
    /// names.
    pub fn name(&self) -> Option<&str> {
        match self {
            Self::Text(text) | Self::Keyword(text) | Self::Symbol(text) => Some(text),
            _ => None,
        }
    }

    /// The number, if it is a 64-bit integer.
    pub const fn int(&self) -> Option<i64> {
        if let Self::Int(number) = self { Some(*number) } else { None }
    }

    /// The items of a list.
    pub fn list(&self) -> Option<&[Self]> {
        if let Self::List(items) = self { Some(items) } else { None }
    }

    /// The items of a list or a set.
    pub fn items(&self) -> Option<&[Self]> {
        if let Self::List(items) | Self::Set(items) = self { Some(items) } else { None }
    }

    /// The value of a map for this name. The key may be a text or a keyword.
    pub fn field(&self, name: &str) -> Option<&Self> {
        let Self::Map(entries) = self else { return None };
        entries.iter().find(|(key, _)| key.name() == Some(name)).map(|(_, value)| value)
    }

    /// The same value with sorted sets and maps, so that equal values compare as equal.
    #[must_use]
    pub fn canonical(self) -> Self {
        let all = |items: Vec<Self>| items.into_iter().map(Self::canonical).collect::<Vec<_>>();
        match self {
            Self::List(items) => Self::List(all(items)),
            Self::Set(items) => {
                let mut items = all(items);
                items.sort_unstable();
                items.dedup();
                Self::Set(items)
            }
            Self::Map(entries) => {
                let canonical = |(key, value): (Self, Self)| (key.canonical(), value.canonical());
                let mut entries: Vec<_> = entries.into_iter().map(canonical).collect();
                entries.sort_unstable();
                Self::Map(entries)
            }
            Self::Tagged(tagged) => {
                let (tag, value) = *tagged;
                Self::Tagged(Box::new((tag, value.canonical())))
            }
            simple => simple,
        }
    }

    /// The approximate size of the value's heap memory in bytes.
    pub fn heap_bytes(&self) -> u64 {
        let size = size_of::<Self>() as u64;
        let all = |items: &[Self]| items.iter().map(|item| size + item.heap_bytes()).sum::<u64>();
        match self {
            Self::Nil | Self::Bool(_) | Self::Int(_) => 0,
            Self::Number(text) | Self::Text(text) | Self::Keyword(text) | Self::Symbol(text) => {
                if text.is_heap_allocated() {
                    text.len() as u64
                } else {
                    0
                }
            }
            Self::List(items) | Self::Set(items) => all(items),
            Self::Map(entries) => {
                let both = |(key, value): &(Self, Self)| key.heap_bytes() + value.heap_bytes();
                entries.iter().map(|entry| 2 * size + both(entry)).sum()
            }
            Self::Tagged(tagged) => 2 * size + tagged.1.heap_bytes(),
        }
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Self::Int(number)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::text(text)
    }
}

impl<const N: usize> From<[Self; N]> for Value {
    fn from(items: [Self; N]) -> Self {
        Self::List(items.into())
    }
}

/// Writes the value in EDN.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = |f: &mut fmt::Formatter<'_>, open: &str, items: &[Self], close: char| {
            f.write_str(open)?;
            for (at, item) in items.iter().enumerate() {
                write!(f, "{}{item}", if at > 0 { " " } else { "" })?;
            }
            write!(f, "{close}")
        };
        match self {
            Self::Nil => f.write_str("nil"),
            Self::Bool(value) => write!(f, "{value}"),
            Self::Int(number) => write!(f, "{number}"),
            Self::Number(text) | Self::Symbol(text) => f.write_str(text),
            Self::Text(text) => write_text(f, text),
            Self::Keyword(name) => write!(f, ":{name}"),
            Self::List(items) => all(f, "[", items, ']'),
            Self::Set(items) => all(f, "#{", items, '}'),
            Self::Map(entries) => {
                f.write_str("{")?;
                for (at, (key, value)) in entries.iter().enumerate() {
                    write!(f, "{}{key} {value}", if at > 0 { ", " } else { "" })?;
                }
                f.write_str("}")
            }
            Self::Tagged(tagged) => write!(f, "#{} {}", tagged.0, tagged.1),
        }
    }
}

fn write_text(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    use fmt::Write;

    f.write_char('"')?;
    for c in text.chars() {
        match c {
            '"' => f.write_str("\\\"")?,
            '\\' => f.write_str("\\\\")?,
            '\n' => f.write_str("\\n")?,
            '\t' => f.write_str("\\t")?,
            '\r' => f.write_str("\\r")?,
            c if c.is_control() => write!(f, "\\u{:04x}", u32::from(c))?,
            c => f.write_char(c)?,
        }
    }
    f.write_char('"')
}

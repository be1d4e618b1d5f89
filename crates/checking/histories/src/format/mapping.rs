//! What a user says about the layout of a file: `--map value=written,result=get:seen,ok=204`.

use std::fmt;
use std::str::FromStr;

use crate::spec::Text;

/// What a field holds, or what a word of an outcome says.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Meaning {
    Client,
    Function,
    Key,
    Value,
    From,
    Version,
    Result,
    Found,
    Swapped,
    Outcome,
    Call,
    Return,
    Node,
    Id,
    Ok,
    Fail,
    Unknown,
    Missing,
    Refused,
    Ignore,
}

impl Meaning {
    const NAMES: [(Self, &str); 20] = [
        (Self::Client, "client"),
        (Self::Function, "function"),
        (Self::Key, "key"),
        (Self::Value, "value"),
        (Self::From, "from"),
        (Self::Version, "version"),
        (Self::Result, "result"),
        (Self::Found, "found"),
        (Self::Swapped, "swapped"),
        (Self::Outcome, "outcome"),
        (Self::Call, "call"),
        (Self::Return, "return"),
        (Self::Node, "node"),
        (Self::Id, "id"),
        (Self::Ok, "ok"),
        (Self::Fail, "fail"),
        (Self::Unknown, "unknown"),
        (Self::Missing, "missing"),
        (Self::Refused, "refused"),
        (Self::Ignore, "ignore"),
    ];

    pub(super) const fn name(self) -> &'static str {
        Self::NAMES[self as usize].1
    }

    pub(super) const fn is_word(self) -> bool {
        matches!(self, Self::Ok | Self::Fail | Self::Unknown | Self::Missing | Self::Refused)
    }
}

/// One entry of a mapping: `MEANING=NAME`, or `MEANING=FUNCTION:NAME`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mapped {
    pub(super) meaning: Meaning,
    /// The function to whose operations it applies, if not to all.
    function: Option<Text>,
    /// A word, or the path of a field, with dots.
    pub(super) name: Text,
}

impl Mapped {
    pub(super) fn new(meaning: Meaning, function: Option<&str>, name: &str) -> Self {
        Self { meaning, function: function.map(Text::from), name: name.into() }
    }

    pub(super) fn applies_to(&self, function: &str) -> bool {
        self.function.as_ref().is_none_or(|own| own.eq_ignore_ascii_case(function))
    }

    /// Whether it names this word, this path, or the end of this path.
    pub(super) fn names(&self, path: &str) -> bool {
        let is_it = |end: &str| end.eq_ignore_ascii_case(&self.name);
        is_it(path) || path.match_indices('.').any(|(dot, _)| is_it(&path[dot + 1..]))
    }
}

impl FromStr for Mapped {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('=').filter(|(_, name)| !name.is_empty());
        let (meaning, name) = parts.ok_or("expected MEANING=NAME, such as value=written")?;
        let known = Meaning::NAMES.iter().find(|it| it.1.eq_ignore_ascii_case(meaning.trim()));
        let Some(&(meaning, _)) = known else {
            let all = Meaning::NAMES.map(|it| it.1).join(", ");
            return Err(format!("the part before '=' must be one of {all}"));
        };
        let name = name.trim().trim_start_matches(':');
        Ok(match name.split_once(':').filter(|_| !meaning.is_word()) {
            Some((function, name)) => Self::new(meaning, Some(function), name),
            None => Self::new(meaning, None, name),
        })
    }
}

impl fmt::Display for Mapped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}=", self.meaning.name())?;
        self.function.iter().try_for_each(|function| write!(f, "{function}:"))?;
        f.write_str(&self.name)
    }
}

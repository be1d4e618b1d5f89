//! The placeholders in `system.toml`, as in `psql {db}`.

use splitbrain_proxy::placeholders::{self, Syntax};

/// A string with placeholders, and its position in the file.
#[derive(Clone, Default)]
pub struct Template {
    parsed: placeholders::Template<Placeholder>,
    pub(super) at: usize,
}

/// Omits the position, so that moving a line does not invalidate the setup cache.
impl std::fmt::Debug for Template {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.parsed.fmt(f)
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Placeholder {
    Own(Own),
    Other(String, Field),
}

/// A property of the program itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Own {
    Id,
    Index,
    Seed,
    Port,
    Data,
    PeerPort,
    Peer,
}

/// A property of another machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Field {
    Url,
    Host,
    Port,
    Address,
    Peer,
    /// The URL without its scheme.
    Location,
    User,
    Password,
    Database,
}

pub(super) const OWN: [(&str, Own); 7] = [
    ("id", Own::Id),
    ("index", Own::Index),
    ("seed", Own::Seed),
    ("port", Own::Port),
    ("data", Own::Data),
    ("peer-port", Own::PeerPort),
    ("peer", Own::Peer),
];

const FIELDS: [(&str, Field); 9] = [
    ("url", Field::Url),
    ("host", Field::Host),
    ("port", Field::Port),
    ("address", Field::Address),
    ("peer", Field::Peer),
    ("location", Field::Location),
    ("user", Field::User),
    ("password", Field::Password),
    ("database", Field::Database),
];

pub(super) fn is_in_names(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_')
}

impl Template {
    pub(super) fn plain(text: &str) -> Self {
        Self { parsed: placeholders::Template::literal(text), at: 0 }
    }

    pub(super) fn read(text: &str, at: usize) -> Result<Self, String> {
        Ok(Self { parsed: placeholders::Template::parse(text, Syntax::Shell, placeholder)?, at })
    }

    pub fn placeholders(&self) -> impl Iterator<Item = &Placeholder> {
        self.parsed.placeholders()
    }

    pub fn fill(&self, value: &dyn Fn(&Placeholder) -> String) -> String {
        self.parsed.expand(value)
    }
}

fn placeholder(text: &str) -> Result<Placeholder, String> {
    if let Some((_, own)) = OWN.iter().find(|(name, _)| *name == text) {
        return Ok(Placeholder::Own(*own));
    }
    let (name, field) = text.split_once('.').unwrap_or((text, "url"));
    let known = FIELDS.iter().find(|(known, _)| *known == field);
    known.map(|(_, field)| Placeholder::Other(name.into(), *field)).ok_or_else(|| {
        format!("unknown field; expected url, host, port, address, location, user, password, database or peer. For literal braces, write {{{{{text}}}}}")
    })
}

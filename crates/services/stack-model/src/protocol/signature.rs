//! A request's signature: what it does and to what, without its values.

use std::fmt;

/// Displayed as `GET /items/*`, `INSERT charges` or `COMMIT of INSERT charges`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct Signature {
    pub verb: String,
    pub resource: Resource,
    /// The parameters that choose an HTTP handler, such as `?action=save`.
    pub action: String,
    /// If the request commits a transaction, its own verb. The other fields then describe the
    /// transaction's last write.
    pub commit: Option<&'static str>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum Resource {
    #[default]
    None,
    /// A SQL table.
    Table(String),
    /// A SQL function or procedure, which may write to any table. The name is empty for other
    /// statements whose tables are unknown, such as `DO`.
    Function(String),
    /// A URL path, whose segments are separated by `/`.
    Path(String),
    /// A key, whose segments are separated by `:`.
    Key(String),
}

impl Resource {
    pub fn name(&self) -> &str {
        match self {
            Self::None => "",
            Self::Table(name) | Self::Function(name) | Self::Path(name) | Self::Key(name) => name,
        }
    }

    pub const fn name_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::None => None,
            Self::Table(name) | Self::Function(name) | Self::Path(name) | Self::Key(name) => {
                Some(name)
            }
        }
    }
}

impl Signature {
    pub fn new(verb: &str, resource: Resource) -> Self {
        Self { verb: verb.into(), resource, ..Self::default() }
    }

    pub fn verb(verb: &str) -> Self {
        Self::new(verb, Resource::None)
    }

    /// The signature of the request that commits this write.
    pub(super) fn committed_by(&self, verb: &'static str) -> Self {
        Self { commit: Some(verb), ..self.clone() }
    }

    pub fn is_ack(&self) -> bool {
        self.verb == "ACK"
    }

    pub const fn is_http(&self) -> bool {
        matches!(self.resource, Resource::Path(_))
    }
}

impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let commit = self.commit.into_iter().flat_map(|verb| [verb, "of"]);
        let words = commit.chain([&*self.verb, self.resource.name()]).filter(|it| !it.is_empty());
        write!(f, "{}{}", Vec::from_iter(words).join(" "), self.action)
    }
}

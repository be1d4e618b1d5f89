//! The languages in which a learner can write a service.

/// The language of a learner's service.
#[derive(
    Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "lowercase")]
pub enum Language {
    /// axum and tokio-postgres
    Rust,
    /// Express and pg
    #[value(name = "javascript", alias = "js")]
    JavaScript,
}

impl Language {
    /// Both languages.
    pub const ALL: [Self; 2] = [Self::Rust, Self::JavaScript];

    /// The file with the service.
    pub const fn main(self) -> &'static str {
        match self {
            Self::Rust => "main.rs",
            Self::JavaScript => "main.js",
        }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Rust => "Rust",
            Self::JavaScript => "JavaScript",
        }
    }
}

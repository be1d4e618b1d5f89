//! The patches that put a cause into the Rust shop, which has none by itself.

use anyhow::{Context, Error, Result, ensure};
use splitbrain_builder::Patch;
use splitbrain_core::Rng;

use super::cause::{Cause, embedded, embedded_files};

/// Which weaknesses the code of a Rust shift has. A shift keeps the edition that it began with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Edition {
    /// Those of every cause, in the same place for all seeds.
    Shared,
    /// Only those of the seed's causes, in code that has the seed's own names.
    Own,
}

pub(super) struct Weakness {
    pub(super) patch: &'static str,
    /// Where it is in the code, for the answer sheet.
    pub(super) location: Option<String>,
    /// Whether today's release introduced it, so that a rollback removes it.
    pub(super) is_new: bool,
}

impl Weakness {
    /// One of the shapes that a cause can take.
    pub(super) fn choose(cause: &Cause, rng: &mut Rng) -> Result<Self> {
        let directory = format!("causes/{}/rust/weaknesses/", cause.name);
        let shapes = Vec::from_iter(embedded_files(&directory).map(|(_, patch)| patch));
        ensure!(!shapes.is_empty(), "this build lacks course/shift/{directory}");

        let patch = *rng.pick(&shapes);
        Self::parse(patch).with_context(|| format!("invalid patch in {directory}"))
    }

    /// All weaknesses of [`Edition::Shared`] at once.
    pub(super) fn shared() -> Result<Self> {
        Self::parse(embedded("rust/shared/weaknesses.patch")?)
    }

    fn parse(patch: &'static str) -> Result<Self> {
        let files = Patch::parse_all(patch, usize::MAX).map_err(Error::msg)?;
        let header = |key| files.first()?.header(key).ok();

        Ok(Self {
            patch,
            location: header("weakness").map(String::from),
            is_new: header("since").is_some(),
        })
    }
}

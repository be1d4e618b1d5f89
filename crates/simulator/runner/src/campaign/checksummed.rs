//! The JSON file around a result, for campaigns of both nodes and services.
//!
//! Workers are killed, disks fill up, and people copy files by hand, so each file names its format
//! and has a checksum of its content. The elapsed time is stored next to the content, and is never
//! compared.

use std::io::Read;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;

use crate::error::{Result, bail};

/// A result has some kilobytes.
const BYTES_MAX: u64 = 16 << 20;

/// A kind of result file.
#[derive(Debug)]
pub struct Format {
    /// The value of `format` in the file.
    pub name: &'static str,
    /// The value of `version` in the file.
    pub version: u32,
    /// Whether the checksum covers the content with sorted keys, instead of in field order.
    pub sorts_keys: bool,
}

/// A file whose checksum has yet to be verified.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Checksummed<C> {
    format: String,
    version: u32,
    checksum: String,
    content: C,
    /// The time on all cores together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    elapsed_ms: Option<u64>,
}

#[derive(Deserialize)]
struct Header {
    format: String,
    version: u32,
}

impl Format {
    /// Returns the checksum of a result.
    ///
    /// # Errors
    /// If the result cannot be serialized.
    pub fn checksum(&self, content: &impl Serialize) -> Result<String> {
        let text = if self.sorts_keys {
            let mut value = serde_json::to_value(content)?;
            value.sort_all_objects();
            value.to_string()
        } else {
            serde_json::to_string(content)?
        };

        Ok(format!("{:016x}", Fingerprint::of(&text).0))
    }

    /// Returns the text of a result's file.
    ///
    /// # Errors
    /// If the result cannot be serialized.
    pub fn text(&self, content: &impl Serialize, elapsed: Option<Duration>) -> Result<String> {
        let file = Checksummed {
            format: self.name.into(),
            version: self.version,
            checksum: self.checksum(content)?,
            content,
            elapsed_ms: elapsed.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX)),
        };

        Ok(format!("{}\n", serde_json::to_string(&file)?))
    }

    /// Parses a file. Pass it to [`verify`](Self::verify) before you trust its content.
    ///
    /// # Errors
    /// If the file is too large or damaged, or has a different format or version.
    pub fn parse<C: DeserializeOwned>(&self, file: impl Read) -> Result<Checksummed<C>> {
        let mut text = Vec::new();
        file.take(BYTES_MAX + 1).read_to_end(&mut text)?;
        if text.len() as u64 > BYTES_MAX {
            bail!("not a result file: it is larger than 16 MiB");
        }

        let damaged = |error: serde_json::Error| match error.is_eof() {
            true => "the file is damaged: unexpected end of file".to_owned(),
            false => format!("the file is damaged: {error}"),
        };

        let header: Header = serde_json::from_slice(&text).map_err(damaged)?;
        if header.format != self.name {
            bail!("not a result file: its format is {:?}", header.format);
        }
        if header.version != self.version {
            bail!(
                "the file has format version {}, but this program reads version {}; upgrade splitbrain to read it",
                header.version,
                self.version
            );
        }

        Ok(serde_json::from_slice(&text).map_err(damaged)?)
    }

    /// Returns the content of a file.
    ///
    /// # Errors
    /// If its checksum is wrong.
    pub fn verify<C: Serialize>(&self, file: Checksummed<C>) -> Result<C> {
        if self.checksum(&file.content)? != file.checksum {
            bail!("the file is damaged: its checksum is wrong");
        }

        Ok(file.content)
    }
}

impl<C> Checksummed<C> {
    /// Returns the content, for checks that explain damage better than a wrong checksum does.
    pub const fn unverified(&self) -> &C {
        &self.content
    }
}

//! Reads the config and layers of a saved image, in Docker's format or the OCI's.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use sha2::{Digest, Sha256};

use crate::compression::{decompressed, is_compressed};
use crate::image::Description;
use crate::manifest::{self, Manifest};
use crate::members::{Members, NOT_AN_IMAGE};

pub(crate) struct Archive {
    members: Members,
    /// The SHA-256 of the image's config, which is the same on every computer.
    pub(crate) id: String,
    pub(crate) config_json: Vec<u8>,
    pub(crate) description: Description,
    layers: Vec<String>,
}

impl Archive {
    /// A compressed archive is first decompressed into `scratch`.
    pub(crate) fn open(path: &Path, scratch: &Path, bytes_max: u64) -> Result<Self> {
        let mut file = File::open(path)?;
        ensure!(file.metadata()?.is_file(), NOT_AN_IMAGE);
        ensure!(file.metadata()?.len() <= bytes_max, too_large(bytes_max));
        let mut reader = BufReader::new(file.try_clone()?);
        if is_compressed(&mut reader) {
            file = tempfile::tempfile_in(scratch)?;
            let copied = io::copy(&mut decompressed(reader)?.take(bytes_max + 1), &mut file)?;
            ensure!(copied <= bytes_max, too_large(bytes_max));
        }
        let members = Members::read(file).context(NOT_AN_IMAGE)?;
        let Manifest { config, layers } = manifest::find(&members)?;
        let layers = layers.unwrap_or_default();
        let config_json = members.bytes(&config)?;
        let description = Description::parse(&config_json)?;
        ensure!(
            description.layer_digests().len() == layers.len(),
            "some of its layers are missing"
        );
        let id = hex::encode(Sha256::digest(&config_json));
        Ok(Self { members, id, config_json, description, layers })
    }

    pub(crate) fn with_id(self, id: &str) -> Self {
        Self { id: id.into(), ..self }
    }

    /// The tar stream of a layer, and the digest that it must have.
    pub(crate) fn layer(&self, position: usize) -> Result<(Box<dyn Read + '_>, &str)> {
        let member = BufReader::new(self.members.open(&self.layers[position])?);
        Ok((decompressed(member)?, &self.description.layer_digests()[position]))
    }
}

pub(crate) fn too_large(bytes_max: u64) -> String {
    format!("it is larger than the limit of {} GiB", bytes_max >> 30)
}

//! Reads the manifest, config and layers of a saved image, in Docker's format or the OCI's.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use sha2::{Digest, Sha256};

use crate::compression::{decompressed, is_compressed};
use crate::image::{ARCHITECTURE, Description};

const MEMBERS_MAX: usize = 10_000;
const JSON_BYTES_MAX: u64 = 4 << 20;
/// How deeply symlinks and indexes may be nested.
const DEPTH_MAX: usize = 8;
const NOT_AN_IMAGE: &str = "it is not an image; create one with 'docker save' or 'podman save'";

pub(crate) struct Archive {
    members: Members,
    /// The SHA-256 of the image's config, which is the same on every computer.
    pub(crate) id: String,
    pub(crate) config_json: Vec<u8>,
    pub(crate) description: Description,
    layers: Vec<String>,
}

struct Members {
    file: File,
    all: BTreeMap<PathBuf, Member>,
}

enum Member {
    Bytes(Range<u64>),
    Symlink(PathBuf),
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DockerManifest {
    config: String,
    layers: Vec<String>,
}

/// An index or a manifest.
#[derive(Deserialize, Default)]
#[serde(default)]
struct OciDocument {
    manifests: Vec<Descriptor>,
    config: Option<Descriptor>,
    layers: Vec<Descriptor>,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: String,
    platform: Option<Platform>,
}

#[derive(Deserialize)]
struct Platform {
    architecture: String,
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
        let DockerManifest { config, layers } = members.manifest()?;
        let config_json = members.bytes(&config)?;
        let description = Description::parse(&config_json)?;
        ensure!(
            description.rootfs.diff_ids.len() == layers.len(),
            "some of its layers are missing"
        );
        let id = hex::encode(Sha256::digest(&config_json));
        Ok(Self { members, id, config_json, description, layers })
    }

    /// The tar stream of each layer, and the digest that it must have.
    pub(crate) fn layers(&self) -> impl Iterator<Item = Result<(Box<dyn Read + '_>, &str)>> {
        self.layers.iter().zip(&self.description.rootfs.diff_ids).map(|(name, digest)| {
            Ok((decompressed(BufReader::new(self.members.open(name)?))?, digest.as_str()))
        })
    }
}

impl Members {
    fn read(mut file: File) -> Result<Self> {
        file.rewind()?;
        let mut all = BTreeMap::new();
        // The members have short names, so extension headers need not be read into memory.
        for entry in tar::Archive::new(&file).entries_with_seek()?.raw(true).take(MEMBERS_MAX) {
            let entry = entry?;
            let path = normalized(&entry.path()?);
            let start = entry.raw_file_position();
            let member = match entry.link_name()? {
                Some(target) => Member::Symlink(normalized(&path.with_file_name(&*target))),
                None => Member::Bytes(start..start.saturating_add(entry.size())),
            };
            all.insert(path, member);
        }
        Ok(Self { file, all })
    }

    fn manifest(&self) -> Result<DockerManifest> {
        if self.all.contains_key(Path::new("manifest.json")) {
            let mut images: Vec<DockerManifest> = self.json("manifest.json")?;
            ensure!(images.len() <= 1, "it has {} images; save each one separately", images.len());
            return images.pop().context(NOT_AN_IMAGE);
        }
        ensure!(self.all.contains_key(Path::new("index.json")), NOT_AN_IMAGE);
        let blob =
            |descriptor: &Descriptor| format!("blobs/{}", descriptor.digest.replace(':', "/"));
        let mut document: OciDocument = self.json("index.json")?;
        for _ in 0..DEPTH_MAX {
            if let Some(config) = &document.config {
                let layers = document.layers.iter().map(blob).collect();
                return Ok(DockerManifest { config: blob(config), layers });
            }
            let runs_here = |manifest: &&Descriptor| {
                manifest.platform.as_ref().is_none_or(|it| it.architecture == ARCHITECTURE)
            };
            document = match Vec::from_iter(document.manifests.iter().filter(runs_here))[..] {
                [manifest] => self.json(&blob(manifest))?,
                [] => bail!("it has no image for {ARCHITECTURE}"),
                _ => bail!("it has several images; save each one separately"),
            };
        }
        bail!(NOT_AN_IMAGE)
    }

    fn json<T: DeserializeOwned>(&self, name: &str) -> Result<T> {
        serde_json::from_slice(&self.bytes(name)?).with_context(|| format!("{name:?} is damaged"))
    }

    fn bytes(&self, name: &str) -> Result<Vec<u8>> {
        let mut member = self.open(name)?;
        ensure!(member.limit() <= JSON_BYTES_MAX, "{name:?} is larger than the limit of 4 MiB");
        let mut bytes = Vec::new();
        member.read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Only one member can be read at a time.
    fn open(&self, name: &str) -> Result<io::Take<&File>> {
        let mut path = &normalized(name.as_ref());
        for _ in 0..DEPTH_MAX {
            match self.all.get(path) {
                Some(Member::Symlink(target)) => path = target,
                Some(Member::Bytes(range)) => {
                    (&self.file).seek(SeekFrom::Start(range.start))?;
                    return Ok((&self.file).take(range.end - range.start));
                }
                None => break,
            }
        }
        bail!("{name:?} is missing, so the archive may be incomplete")
    }
}

pub(crate) fn too_large(bytes_max: u64) -> String {
    format!("it is larger than the limit of {} GiB", bytes_max >> 30)
}

/// Resolves `.` and `..` in the name of a member. The result is only a key, never a real path.
fn normalized(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |mut result, component| {
        match component {
            Component::Normal(name) => result.push(name),
            Component::ParentDir => _ = result.pop(),
            _ => {}
        }
        result
    })
}

//! Reads the files in an archive by their names, in any order.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde::de::DeserializeOwned;

/// How deeply symlinks and indexes may be nested.
pub(crate) const DEPTH_MAX: usize = 8;
pub(crate) const NOT_AN_IMAGE: &str =
    "it is not an image; create one with 'docker save' or 'podman save'";
const JSON_BYTES_MAX: u64 = 4 << 20;
/// The limit for all headers together, which are read into memory.
const HEADER_BYTES_MAX: u64 = 32 << 20;

pub(crate) struct Members {
    file: File,
    all: BTreeMap<PathBuf, Member>,
}

enum Member {
    Bytes(Range<u64>),
    Link(PathBuf),
}

/// A file that ends after some bytes have been read. Those that are skipped don't count.
struct Headers<'a>(io::Take<&'a File>);

impl Members {
    pub(crate) fn read(mut file: File) -> Result<Self> {
        file.rewind()?;

        let mut all = BTreeMap::new();
        let headers = Headers((&file).take(HEADER_BYTES_MAX));
        for entry in tar::Archive::new(headers).entries_with_seek()? {
            let entry = entry?;
            let path = normalized(&entry.path()?);
            let start = entry.raw_file_position();

            let is_hard_link = entry.header().entry_type().is_hard_link();
            let member = match entry.link_name()? {
                Some(target) if is_hard_link => Member::Link(normalized(&target)),
                Some(target) => Member::Link(normalized(&path.with_file_name(&*target))),
                None => Member::Bytes(start..start.saturating_add(entry.size())),
            };
            all.insert(path, member);
        }

        Ok(Self { file, all })
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.all.contains_key(Path::new(name))
    }

    pub(crate) fn json<T: DeserializeOwned>(&self, name: &str) -> Result<T> {
        serde_json::from_slice(&self.bytes(name)?).with_context(|| format!("{name:?} is damaged"))
    }

    pub(crate) fn bytes(&self, name: &str) -> Result<Vec<u8>> {
        let mut member = self.open(name)?;
        ensure!(member.limit() <= JSON_BYTES_MAX, "{name:?} is larger than the limit of 4 MiB");
        let mut bytes = Vec::new();
        member.read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Only one member can be read at a time.
    pub(crate) fn open(&self, name: &str) -> Result<io::Take<&File>> {
        let mut path = &normalized(name.as_ref());
        for _ in 0..DEPTH_MAX {
            match self.all.get(path) {
                Some(Member::Link(target)) => path = target,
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

impl Read for Headers<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Seek for Headers<'_> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.0.get_mut().seek(position)
    }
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

//! What operators and disks do to the folder of a server that is down.

use std::fs;
use std::io;
use std::path::Path;

use splitbrain_core::Rng;
use walkdir::WalkDir;

use crate::disk::segment_number;

/// The bytes of a segment's first frame. A server refuses to start without it.
const HEAD: usize = 36;

/// Replaces a folder by a copy of another one.
pub(super) fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if to.exists() {
        fs::remove_dir_all(to)?;
    }

    for entry in WalkDir::new(from).sort_by_file_name() {
        let entry = entry?;
        let copy = to.join(entry.path().strip_prefix(from).map_err(io::Error::other)?);
        if entry.path().is_dir() {
            fs::create_dir_all(copy)?;
        } else {
            fs::copy(entry.path(), copy)?;
        }
    }
    Ok(())
}

/// Exchanges two folders.
pub(super) fn swap(one: &Path, other: &Path) -> io::Result<()> {
    let aside = one.with_extension("aside");
    fs::rename(one, &aside)?;
    fs::rename(other, one)?;
    fs::rename(aside, other)
}

/// Damages the end of the log: cuts it off, fills it with zeros, or flips a bit of its last frame.
/// Returns whether there was anything to damage.
pub(super) fn damage_end(folder: &Path, rng: &mut Rng) -> io::Result<bool> {
    let names = fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name()));
    let names = names.collect::<io::Result<Vec<_>>>()?;
    let files = names.iter().filter(|name| folder.join(name).is_file());
    let Some(last) = files.max_by_key(|name| segment_number(&name.to_string_lossy())) else {
        return Ok(false);
    };
    let file = folder.join(last);
    let mut bytes = fs::read(&file)?;
    let Some(end) = bytes.iter().rposition(|byte| *byte != 0).filter(|end| *end > HEAD) else {
        return Ok(false);
    };
    let from = usize::try_from(rng.between(HEAD as u64, end as u64)).unwrap_or(end);
    match rng.below(5) {
        0 => bytes[end] ^= 1,
        1 | 2 => bytes[from..].fill(0),
        _ => bytes.truncate(from),
    }
    fs::write(file, bytes).map(|()| true)
}

//! Resolves paths inside an unpacked image.

use std::path::{Component, Path, PathBuf};
use std::{fs, io};

const SYMLINKS_MAX: u32 = 40;

/// Follows a path as if `root` were `/`. The result contains no symlink, and need not exist.
pub(crate) fn resolve(root: &Path, path: &Path) -> io::Result<PathBuf> {
    let mut rest = path.to_owned();
    'restart: for _ in 0..SYMLINKS_MAX {
        let mut resolved = PathBuf::new();
        let mut components = rest.components();
        while let Some(component) = components.next() {
            match component {
                Component::Normal(name) => resolved.push(name),
                Component::ParentDir => _ = resolved.pop(),
                _ => continue,
            }
            let real = root.join(&resolved);
            if component != Component::ParentDir && real.is_symlink() {
                resolved.pop();
                rest = resolved.join(fs::read_link(real)?).join(components.as_path());
                continue 'restart;
            }
        }
        return Ok(root.iter().chain(&resolved).collect());
    }
    Err(io::Error::other("too many levels of symbolic links"))
}

//! Tells whether a build would give the same image as last time, without asking the engine for it.
//!
//! Even with every layer cached, an engine reads and hashes the whole context. This only looks at
//! the files' metadata. Anything that it cannot see, such as a remote context, rules that out.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use sha2::{Digest, Sha256};
use walkdir::{DirEntry, WalkDir};

use crate::compose::Build;

/// `images` has a line for each of the engine's images, with its name and its ID.
pub(crate) fn fingerprint(build: &Build, tag: &str, images: &str) -> Option<String> {
    let dockerfile = match &build.dockerfile_inline {
        Some(text) => text.clone(),
        None => fs::read_to_string(build.dockerfile_path()).ok()?,
    };
    let adds_files = |line: &str| line.trim_start().to_uppercase().starts_with("ADD");
    let may_download = dockerfile.lines().any(adds_files)
        && ["://", "git@", "$"].iter().any(|sign| dockerfile.contains(sign));
    if may_download || !build.additional_contexts.is_empty() {
        return None;
    }

    let ignore_file = fs::read(format!("{}.dockerignore", build.dockerfile_path().display())).ok();
    let Build { context, target, network, args, .. } = build;
    let settings = format!("{:?}", (tag, context, target, network, args, &dockerfile, ignore_file));

    let mut hasher = Sha256::new_with_prefix(&settings);
    for line in images.lines().filter(|line| is_base(line, tag, &settings)) {
        hasher.update(line);
    }
    add_files(Path::new(context), &mut hasher)?;
    Some(hex::encode(hasher.finalize()))
}

/// Whether the build's settings mention an image's repository, unless it is the build's own.
fn is_base(line: &str, tag: &str, settings: &str) -> bool {
    let repository = |name: &str| {
        let last = name.rsplit('/').next().unwrap_or(name);
        last.split([':', ' ']).next().unwrap_or(last).to_owned()
    };
    let own = repository(line);
    let is_own = own == repository(tag) && settings.matches(&own).count() == 1;
    !is_own && settings.contains(&own)
}

fn add_files(context: &Path, hasher: &mut Sha256) -> Option<()> {
    context.is_absolute().then_some(())?;

    // The engine is told to ignore these too.
    let is_ours = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        let is_test_file = name == "system.toml" || name.starts_with(".env.visitor");
        name == ".splitbrain" || entry.depth() == 1 && is_test_file
    };

    let entries = WalkDir::new(context).sort_by_file_name().into_iter();
    for entry in entries.filter_entry(|entry| !is_ours(entry)) {
        let entry = entry.ok()?;
        let file = entry.metadata().ok()?;

        // No editor can restore a change time. That of a directory follows from its entries.
        let version = (!file.is_dir()).then(|| (file.len(), file.ctime(), file.ctime_nsec()));
        hasher.update(format!("{:?}", (entry.path(), file.mode(), file.ino(), version)));
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_a_build_can_see_changes_its_fingerprint() {
        let directory = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(directory.path().join(name), text).unwrap();
        let build = Build { context: directory.path().display().to_string(), ..Build::default() };
        let images = "docker.io/library/node:22 a1\nlocalhost/shop-app:latest b1\nredis:7 c1";
        let with = |images: &str| fingerprint(&build, "shop-app", images);
        write("Dockerfile", "FROM node:22\nCOPY . .\n");
        let original = with(images).unwrap();

        write("system.toml", "");
        fs::create_dir(directory.path().join(".splitbrain")).unwrap();
        assert_eq!(with(&images.replace("b1", "b2").replace("c1", "c2")).unwrap(), original);
        assert_ne!(with(&images.replace("a1", "a2")).unwrap(), original);

        write("app.js", "");
        assert_ne!(with(images).unwrap(), original);

        write("Dockerfile", "FROM node:22\nADD https://example.com/latest.tgz /\n");
        assert_eq!(with(images), None);
    }
}

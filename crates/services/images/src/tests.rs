//! Unpacks archives that are built here, including hostile ones.

mod formats;

use std::fs;
use std::path::Path;

use serde_json::json;
use sha2::{Digest, Sha256};
use tar::EntryType::{self, Directory, Link, Regular, Symlink, XGlobalHeader, XHeader};
use tempfile::TempDir;

use crate::compose::{Project, nanoseconds};
use crate::image::ARCHITECTURE;
use crate::unpack_archive;

/// A kind, a name, and the contents or target.
type Entry<'a> = (EntryType, &'a str, &'a str);

const LIMIT: u64 = 1 << 30;

fn header(kind: EntryType, name: &str, size: u64, target: &str) -> tar::Header {
    // The setters would reject the hostile names.
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_mode(0o644);
    header.set_cksum();
    header
}

fn layer(entries: &[Entry<'_>]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for &(kind, name, text) in entries {
        let has_contents = [Regular, XHeader, XGlobalHeader].contains(&kind);
        let (contents, target) = if has_contents { (text, "") } else { ("", text) };
        let header = header(kind, name, contents.len() as u64, target);
        builder.append(&header, contents.as_bytes()).unwrap();
    }
    builder.into_inner().unwrap()
}

fn archive(layers: &[Vec<u8>]) -> Vec<u8> {
    let digests =
        layers.iter().map(|layer| format!("sha256:{}", hex::encode(Sha256::digest(layer))));
    let rootfs = json!({ "diff_ids": Vec::from_iter(digests) });
    let config = json!({ "os": "linux", "architecture": ARCHITECTURE, "rootfs": rootfs });
    let names = Vec::from_iter((0..layers.len()).map(|index| format!("{index}.tar")));
    let manifest = json!([{ "Config": "config", "Layers": names }]);
    let documents = [("config", config), ("manifest.json", manifest)]
        .map(|(name, document)| (name.to_owned(), document.to_string().into_bytes()));
    let mut builder = tar::Builder::new(Vec::new());
    for (name, bytes) in names.into_iter().zip(layers.iter().cloned()).chain(documents) {
        builder.append(&header(Regular, &name, bytes.len() as u64, ""), &bytes[..]).unwrap();
    }
    builder.into_inner().unwrap()
}

/// A directory with an empty `root`, and a file `outside/victim` that must stay as it is.
fn sandbox() -> TempDir {
    let sandbox = tempfile::tempdir().unwrap();
    for name in ["root", "outside"] {
        fs::create_dir(sandbox.path().join(name)).unwrap();
    }
    fs::write(sandbox.path().join("outside/victim"), "intact").unwrap();
    sandbox
}

fn unpack(sandbox: &Path, archive: &[u8]) -> Result<(), String> {
    fs::write(sandbox.join("image.tar"), archive).unwrap();
    let result = unpack_archive(&sandbox.join("image.tar"), &sandbox.join("root"), LIMIT);
    result.map_err(|error| format!("{error:#}"))
}

#[test]
fn later_layers_replace_and_hide_files() {
    let first = layer(&[
        (Regular, "usr/lib/old", "1"),
        (Symlink, "lib", "/usr/lib"),
        (Regular, "cache/old", "1"),
        (Regular, "gone", "1"),
        (Regular, "kind", "1"),
    ]);
    let second = layer(&[
        (Regular, "lib/new", "2"),
        (Link, "same", "usr/lib/new"),
        (Regular, "cache/new", "2"),
        (Regular, "cache/.wh..wh..opq", ""),
        (Regular, ".wh.gone", ""),
        (Directory, "kind", ""),
    ]);
    let sandbox = sandbox();
    unpack(sandbox.path(), &archive(&[first, second])).unwrap();
    let root = sandbox.path().join("root");
    let names = ["usr/lib/old", "usr/lib/new", "same", "cache/new", "cache/old", "gone"];
    let contents = names.map(|name| fs::read_to_string(root.join(name)).unwrap_or_default());
    assert_eq!(contents, ["1", "2", "2", "2", "", ""]);
    assert!(root.join("kind").is_dir());
}

#[test]
fn nothing_outside_the_root_is_written_linked_or_removed() {
    let sandbox = sandbox();
    let outside = sandbox.path().join("outside").display().to_string();
    let victim = format!("{outside}/victim");
    let attacks: [&[Entry<'_>]; 12] = [
        &[(Regular, "../outside/victim", "x")],
        &[(Regular, &victim, "x")],
        &[(Symlink, "a", &outside), (Regular, "a/victim", "x")],
        &[(Symlink, "a", "../../../outside"), (Regular, "a/new", "x")],
        &[(Symlink, "a", ".."), (Symlink, "b", "a/../outside"), (Regular, "b/victim", "x")],
        &[(Symlink, "a", &victim), (Regular, "a", "x")],
        &[(Symlink, "a", &outside), (Directory, "a", ""), (Regular, "a/victim", "x")],
        &[(Link, "a", "../outside/victim")],
        &[(Symlink, "a", &outside), (Link, "b", "a/victim")],
        &[(Symlink, "a", &victim), (Link, "b", "a"), (Regular, "b", "x")],
        &[(Symlink, "a", &outside), (Regular, "a/.wh.victim", ""), (Regular, "a/.wh..wh..opq", "")],
        &[(Regular, ".wh...", "")],
    ];
    for attack in attacks {
        fs::remove_dir_all(sandbox.path().join("root")).unwrap();
        fs::create_dir(sandbox.path().join("root")).unwrap();
        _ = unpack(sandbox.path(), &archive(&[layer(attack)]));
        assert_eq!(fs::read_to_string(&victim).unwrap(), "intact", "{attack:?}");
        assert_eq!(std::os::unix::fs::MetadataExt::nlink(&fs::metadata(&victim).unwrap()), 1);
        assert_eq!(fs::read_dir(&outside).unwrap().count(), 1, "{attack:?}");
    }
}

#[test]
fn bad_archives_are_rejected_with_their_cause() {
    let huge = header(Regular, "huge", LIMIT + 1, "").as_bytes().to_vec();
    let mut long_name = header(EntryType::GNULongName, "x", LIMIT, "").as_bytes().to_vec();
    long_name.resize(2 << 20, b'a');
    let mut damaged = archive(&[layer(&[(Regular, "file", "contents")])]);
    damaged[1024] ^= 1;
    for (bytes, cause) in [
        (archive(&[huge]), "larger than the limit of 1 GiB"),
        (archive(&[long_name]), "a header is larger than 1 MiB"),
        (archive(&[layer(&[(Symlink, "a", "a"), (Regular, "a/b", "")])]), "too many levels"),
        (damaged, "one of its layers is damaged"),
        (layer(&[(Regular, "bin/sh", "")]), "create one with 'docker save'"),
        (b"FROM scratch".into(), "create one with 'docker save'"),
    ] {
        let error = unpack(sandbox().path(), &bytes).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn compose_output_is_unescaped_and_its_durations_are_parsed() {
    let json =
        r#"{ "services": { "web": { "command": ["echo", "$$HOME"], "entrypoint": null } } }"#;
    let project = Project::parse(json).unwrap();
    assert_eq!(project.services["web"].command.clone().unwrap(), ["echo", "$HOME"]);
    let durations = ["1m30s", "1.5s", "250ms", "1x"].map(nanoseconds);
    assert_eq!(durations, [Some(90_000_000_000), Some(1_500_000_000), Some(250_000_000), None]);
}

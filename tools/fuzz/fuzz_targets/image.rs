//! Whatever a layer contains, unpacking it changes nothing outside the image's root. The input is
//! also read as a whole archive, and as the output of `docker compose config`.

#![no_main]

use std::fs;

use libfuzzer_sys::fuzz_target;
use splitbrain_images::compose::Project;
use splitbrain_images::unpack_archive;
use tar::{Builder, EntryType, Header};

const BYTES_MAX: u64 = 1 << 20;
const KINDS: [EntryType; 4] =
    [EntryType::Regular, EntryType::Directory, EntryType::Symlink, EntryType::Link];
const NAMES: [&str; 12] = [
    "a", "b", "a/b", "b/a", "a/victim", "a/.wh.victim", "a/.wh..wh..opq", ".wh.a", ".",
    "../outside", "../outside/victim", "a/../outside",
];

/// Reads three bytes for each entry: its kind, its name and its target.
fn layer(bytes: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut builder = Builder::new(Vec::new());
    for entry in bytes.chunks_exact(3).take(8) {
        let name_at = |index: usize| NAMES[usize::from(entry[index]) % NAMES.len()];
        let [name, target] = [1, 2].map(name_at);
        // The setters would reject some of these names.
        let mut header = Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
        header.set_entry_type(KINDS[usize::from(entry[0]) % KINDS.len()]);
        header.set_mode(0o644);
        header.set_size(0);
        header.set_cksum();
        builder.append(&header, std::io::empty())?;
    }
    builder.into_inner()
}

/// The digest is wrong, but that is only noticed after the layer has been unpacked.
fn archive(layer: &[u8]) -> std::io::Result<Vec<u8>> {
    let architecture = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    let config = format!(
        r#"{{"os":"linux","architecture":"{architecture}","rootfs":{{"diff_ids":["none"]}}}}"#
    );
    let manifest = br#"[{"Config":"config","Layers":["layer"]}]"#;
    let files = [("layer", layer), ("config", config.as_bytes()), ("manifest.json", manifest)];
    let mut builder = Builder::new(Vec::new());
    for (name, contents) in files {
        let mut header = Header::new_gnu();
        header.set_size(contents.len() as u64);
        builder.append_data(&mut header, name, contents)?;
    }
    builder.into_inner()
}

fuzz_target!(|bytes: &[u8]| {
    _ = Project::parse(&String::from_utf8_lossy(bytes));
    for contents in [bytes.to_vec(), archive(&layer(bytes).unwrap()).unwrap()] {
        let sandbox = tempfile::tempdir().unwrap();
        let [root, outside, file] =
            ["root", "outside", "image.tar"].map(|name| sandbox.path().join(name));
        fs::create_dir(&root).unwrap();
        fs::create_dir(&outside).unwrap();
        fs::write(outside.join("victim"), "intact").unwrap();
        fs::write(&file, contents).unwrap();
        _ = unpack_archive(&file, &root, BYTES_MAX);
        assert_eq!(fs::read_to_string(outside.join("victim")).unwrap(), "intact");
        assert_eq!(fs::read_dir(&outside).unwrap().count(), 1);
    }
});

//! Unpacks the less common forms that a valid image can have.

use std::io::Write;
use std::time::{Duration, SystemTime};

use serde_json::Value;

use super::*;

/// An OCI image layout that is being put together.
#[derive(Default)]
struct Layout(Vec<(String, Vec<u8>)>);

impl Layout {
    /// Returns the blob's descriptor. Its name is too long for a plain tar header.
    fn blob(&mut self, bytes: &[u8]) -> Value {
        let digest = hex::encode(sha2::Sha512::digest(bytes));
        self.0.push((format!("blobs/sha512/{digest}"), bytes.into()));
        json!({ "digest": format!("sha512:{digest}") })
    }

    fn document(&mut self, document: &Value) -> Value {
        self.blob(document.to_string().as_bytes())
    }

    /// An image whose only layer is `plain`, stored as `stored`.
    fn image(&mut self, os: &str, plain: &[u8], stored: &[u8]) -> Value {
        let digest = format!("sha512:{}", hex::encode(sha2::Sha512::digest(plain)));
        let config =
            json!({ "os": os, "architecture": ARCHITECTURE, "rootfs": { "diff_ids": [digest] } });

        let manifest = json!({ "config": self.document(&config), "layers": [self.blob(stored)] });
        self.document(&manifest)
    }

    /// An image in which `file` has this text.
    fn with_text(&mut self, os: &str, text: &str) -> Value {
        let layer = layer(&[(Regular, "file", text)]);
        self.image(os, &layer, &layer)
    }

    fn archive(&self, manifests: &[Value]) -> Vec<u8> {
        let index = ("index.json".into(), json!({ "manifests": manifests }).to_string().into());

        let mut builder = tar::Builder::new(Vec::new());
        for (name, bytes) in self.0.iter().chain([&index]) {
            let mut header = header(Regular, "", bytes.len() as u64, "");
            builder.append_data(&mut header, name, &bytes[..]).unwrap();
        }
        builder.into_inner().unwrap()
    }
}

fn on(os: &str, variant: &str, descriptor: &Value) -> Value {
    let platform = json!({ "os": os, "architecture": ARCHITECTURE, "variant": variant });
    json!({ "digest": descriptor["digest"], "platform": platform })
}

/// The contents of these files, where a missing one is `-`.
fn contents<const N: usize>(archive: &[u8], names: [&str; N]) -> [String; N] {
    let sandbox = sandbox();
    unpack(sandbox.path(), archive).unwrap();

    names.map(|name| {
        fs::read_to_string(sandbox.path().join("root").join(name)).unwrap_or("-".into())
    })
}

/// The contents of a PAX header.
fn records(pairs: &[(&str, &str)]) -> String {
    let record = |(key, value): &(&str, &str)| {
        let rest = format!(" {key}={value}\n");
        let length = (1..).find(|length: &usize| length.to_string().len() + rest.len() == *length);
        format!("{}{rest}", length.unwrap())
    };
    pairs.iter().map(record).collect()
}

fn zstd_frame(bytes: &[u8]) -> Vec<u8> {
    let last_raw_block = (bytes.len() << 3 | 1).to_le_bytes();
    [b"\x28\xb5\x2f\xfd\0\x38", &last_raw_block[..3], bytes].concat()
}

fn gzip_member(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn a_compressed_layer_may_have_several_parts() {
    let plain = layer(&[(Regular, "file", "text")]);
    let (start, end) = plain.split_at(514);
    let skippable = b"\x5a\x2a\x4d\x18\x03\0\0\0toc".to_vec();

    for parts in [
        vec![zstd_frame(start), zstd_frame(b""), zstd_frame(end)],
        vec![skippable.clone(), zstd_frame(start), skippable.clone(), zstd_frame(end), skippable],
        vec![gzip_member(start), gzip_member(end)],
    ] {
        let mut layout = Layout::default();
        let image = layout.image("linux", &plain, &parts.concat());

        assert_eq!(contents(&layout.archive(&[image]), ["file"]), ["text"]);
    }
}

#[test]
fn the_image_for_this_computer_is_chosen_from_an_index() {
    let mut layout = Layout::default();
    let [right, newer] = ["right", "newer"].map(|text| layout.with_text("linux", text));
    let [windows, attestation] = ["windows", "unknown"].map(|os| layout.with_text(os, os));
    let unknown_kind = json!({ "digest": newer["digest"], "mediaType": "application/x-other" });
    let never_pulled = json!({ "digest": "sha256:00" });
    let platforms =
        [on("windows", "", &windows), on("linux", "v3", &newer), on("linux", "", &right)];
    let nested = layout.document(&json!({ "manifests": platforms }));

    for manifests in [
        platforms.to_vec(),
        vec![nested, attestation.clone()],
        vec![attestation, never_pulled, unknown_kind, right.clone(), right.clone()],
    ] {
        assert_eq!(contents(&layout.archive(&manifests), ["file"]), ["right"], "{manifests:?}");
    }

    for (manifests, cause) in [
        (vec![right, newer], "it has 2 images"),
        (vec![on("windows", "", &windows)], "it has no image for linux/"),
        (vec![windows], "it is for windows/"),
    ] {
        let error = unpack(sandbox().path(), &layout.archive(&manifests)).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn sparse_files_get_their_holes_and_names() {
    let size = ("GNU.sparse.size", "6");
    let [offset, length] = ["GNU.sparse.offset", "GNU.sparse.numbytes"];
    let name = ("GNU.sparse.name", "file");
    let with_map = format!("{:\0<512}ab", "2\n1\n1\n4\n1\n");

    for (pairs, stored_name, stored) in [
        (vec![size, (offset, "1"), (length, "1"), (offset, "4"), (length, "1")], "file", "ab"),
        (vec![size, name, ("GNU.sparse.map", "1,1,4,1"), ("path", "made-up")], "x", "ab"),
        (vec![("GNU.sparse.major", "1"), name, ("GNU.sparse.realsize", "6")], "x", &with_map),
    ] {
        let layer = layer(&[(XHeader, "x", &records(&pairs)), (Regular, stored_name, stored)]);
        assert_eq!(contents(&archive(&[layer]), ["file", "x"]), ["\0a\0\0b\0", "-"]);
    }

    let beyond_end = records(&[size, ("GNU.sparse.map", "6,2")]);
    let layer = layer(&[(XHeader, "x", &beyond_end), (Regular, "file", "ab")]);
    let error = unpack(sandbox().path(), &archive(&[layer])).unwrap_err();
    assert!(error.contains("sparse map is damaged"), "{error}");
}

#[test]
fn pax_records_set_the_name_and_time_even_after_a_binary_attribute() {
    let name = "n".repeat(200);
    let pairs = [("SCHILY.xattr.user.a", "\n\n"), ("mtime", "1000.5"), ("path", &name)];
    let layer = layer(&[
        (Regular, "kept", "1"),
        (XGlobalHeader, "kept", &records(&[("comment", "a")])),
        (XHeader, "x", &records(&pairs)),
        (Regular, "short", "2"),
    ]);

    let sandbox = sandbox();
    unpack(sandbox.path(), &archive(&[layer])).unwrap();

    let root = sandbox.path().join("root");
    let modified = root.join(name).metadata().unwrap().modified().unwrap();
    assert_eq!(modified, SystemTime::UNIX_EPOCH + Duration::from_secs(1000));
    assert!(root.join("kept").exists());
}

#[test]
fn unusual_links_and_whiteouts_are_applied() {
    let first = layer(&[
        (Regular, "was-file", "1"),
        (Regular, "to-file/old", "1"),
        (Regular, "to-link/old", "1"),
        (Regular, "real/old", "1"),
    ]);
    let second = layer(&[
        (Regular, "was-file/new", "2"),
        (Regular, "to-file", "2"),
        (Regular, "to-file/.wh.old", ""),
        (Symlink, "to-link", "real"),
        (Regular, "to-link/.wh.old", ""),
        (Regular, "slash/", ""),
        (Regular, "slash/../twice", "2"),
        (Link, "twice", "twice"),
        (EntryType::Char, "device", ""),
        (Link, "same-device", "device"),
        (Regular, ".wh..wh.plnk/1", "2"),
        (Link, "aufs", ".wh..wh.plnk/1"),
    ]);

    let names = ["was-file/new", "to-file", "real/old", "twice", "aufs", "slash", ".wh..wh.plnk/1"];
    assert_eq!(contents(&archive(&[first, second]), names), ["2", "2", "1", "2", "2", "-", "-"]);
}

#[test]
fn a_layer_may_have_any_amount_of_padding() {
    for length in [514, 1024, 3 << 20] {
        let mut layer = layer(&[(Regular, "file", "ab")]);
        layer.resize(length, 0);

        assert_eq!(contents(&archive(&[Vec::new(), layer]), ["file"]), ["ab"]);
    }
}

#[test]
fn a_layer_may_have_lost_the_padding_that_its_digest_includes() {
    let stored = layer(&[(Regular, "file", "text")]);
    let mut padded = stored.clone();
    padded.resize(10_240, 0);

    let mut layout = Layout::default();
    let image = layout.image("linux", &padded, &stored);
    assert_eq!(contents(&layout.archive(&[image]), ["file"]), ["text"]);
}

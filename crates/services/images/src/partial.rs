//! Saves only the last layers of one of Podman's images.
//!
//! When Podman writes to an OCI layout, it skips each layer that already has a file there. That
//! format has no health check, so the config comes from `podman image inspect` instead.

use std::fs::{self, File};
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::bases::{self, Base};
use crate::engine::Engine;
use crate::image::Description;

/// Writes an archive in which the layers of a known base are empty, and returns that base. It must
/// be kept until the archive has been unpacked.
pub(crate) fn save(engine: Engine, id: &str, cache: &Path, archive: &Path) -> Result<Base> {
    let config = config(&engine.run(&["image", "inspect", "--", id])?)?;
    let description = Description::parse(&config)?;
    let digests = description.layer_digests();
    let base = bases::longest(cache, digests).context("none of its layers is known")?;

    let layout = archive.with_extension("layout");
    let blobs = Vec::from_iter(digests.iter().map(|it| format!("blobs/{}", it.replace(':', "/"))));
    fs::create_dir_all(layout.join("blobs/sha256"))?;

    // A layer may occur again after the base, as an empty one often does.
    let (known, new) = blobs.split_at(base.layers);
    for blob in known.iter().filter(|blob| !new.contains(blob)) {
        File::create(layout.join(blob))?;
    }
    let output = layout.to_str().context("the cache's path is not valid UTF-8")?;
    engine.run(&["save", "--format=oci-dir", "--uncompressed", "--output", output, "--", id])?;

    fs::write(layout.join("config"), config)?;
    fs::write(
        layout.join("manifest.json"),
        json!([{ "Config": "config", "Layers": blobs }]).to_string(),
    )?;

    let mut builder = tar::Builder::new(File::create(archive)?);
    for name in blobs.iter().map(String::as_str).chain(["config", "manifest.json"]) {
        builder.append_path_with_name(layout.join(name), name)?;
    }
    builder.finish()?;
    Ok(base)
}

/// The parts of an image's config that matter here.
fn config(inspected: &str) -> Result<Vec<u8>> {
    let [image]: [Value; 1] = serde_json::from_str(inspected)?;
    let mut config = image["Config"].as_object().cloned().unwrap_or_default();
    config.entry("Healthcheck").or_insert_with(|| image["Healthcheck"].clone());

    Ok(serde_json::to_vec(&json!({
        "architecture": image["Architecture"],
        "os": image["Os"],
        "config": config,
        "rootfs": { "diff_ids": image["RootFS"]["Layers"] },
    }))?)
}

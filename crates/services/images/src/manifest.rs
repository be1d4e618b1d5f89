//! Finds the image for this computer among the manifests of an archive.
//!
//! An archive may also have images for other platforms, attestations, signatures and the same image
//! under several names. It may list manifests whose files were never pulled.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, anyhow, ensure};
use serde::Deserialize;

use crate::image::{ARCHITECTURE, Description, is_this_platform};
use crate::members::{DEPTH_MAX, Members, NOT_AN_IMAGE};

const DOCKER_MANIFEST: &str = "manifest.json";
const OCI_INDEX: &str = "index.json";
/// The annotations with an image's name.
const NAMES: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];
/// The endings of the media types for manifests and indexes. Others must be ignored.
const MEDIA_TYPES: [&str; 4] =
    ["image.manifest.v1+json", "image.index.v1+json", "manifest.v2+json", "manifest.list.v2+json"];
/// Every CPU of the architecture can run these.
const BASE_VARIANTS: [&str; 3] = ["", "v1", "v8"];

/// The names of an image's members in the archive.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Manifest {
    pub(crate) config: String,
    pub(crate) layers: Option<Vec<String>>,
}

/// An index or a manifest.
#[derive(Deserialize)]
struct OciDocument {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Descriptor {
    digest: String,
    media_type: Option<String>,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Platform {
    architecture: String,
    os: String,
    variant: String,
}

struct Search<'a> {
    members: &'a Members,
    visited: BTreeSet<String>,
    /// Why the first candidate was rejected.
    problem: Option<anyhow::Error>,
}

pub(crate) fn find(members: &Members) -> Result<Manifest> {
    let mut search = Search { members, visited: BTreeSet::new(), problem: None };

    let mut images = Vec::new();
    if members.has(DOCKER_MANIFEST) {
        images = members.json::<Option<Vec<Manifest>>>(DOCKER_MANIFEST)?.unwrap_or_default();
        images.retain(|image| search.accepts(image));
    }

    // Docker's list only has one platform of each image.
    if images.is_empty() && members.has(OCI_INDEX) {
        images = search.in_layout()?;
    }

    let count = BTreeSet::from_iter(images.iter().map(|image| &image.config)).len();
    ensure!(count <= 1, "it has {count} images; save each one separately");

    let fallback = match members.has(OCI_INDEX) {
        true => anyhow!("it has no image for linux/{ARCHITECTURE}"),
        false => anyhow!(NOT_AN_IMAGE),
    };
    images.pop().ok_or(search.problem.unwrap_or(fallback))
}

impl Search<'_> {
    /// Entries that have the same name and a platform are variants of one image.
    fn in_layout(&mut self) -> Result<Vec<Manifest>> {
        let index: OciDocument = self.members.json(OCI_INDEX)?;
        let (mut images, mut names) = (Vec::new(), BTreeSet::new());

        for descriptor in candidates(index) {
            let Some(image) = self.under(&descriptor, DEPTH_MAX) else { continue };

            let annotations = descriptor.annotations.unwrap_or_default();
            let name = NAMES.map(|key| annotations.get(key).cloned());
            if descriptor.platform.is_none() || names.insert(name) {
                images.push(image);
            }
        }
        Ok(images)
    }

    /// The first suitable image, as the OCI's specification recommends.
    fn under(&mut self, descriptor: &Descriptor, depth: usize) -> Option<Manifest> {
        if depth == 0 || !self.visited.insert(descriptor.digest.clone()) {
            return None;
        }

        let document: OciDocument = self.note(self.members.json(&descriptor.member()))?;
        let Some(config) = &document.config else {
            return candidates(document).iter().find_map(|inner| self.under(inner, depth - 1));
        };

        let layers = document.layers.iter().flatten().map(Descriptor::member).collect();
        Some(Manifest { config: config.member(), layers: Some(layers) })
            .filter(|image| self.accepts(image))
    }

    /// The config of an attestation or a signature has no real platform.
    fn accepts(&mut self, image: &Manifest) -> bool {
        let config = self.members.bytes(&image.config);
        self.note(config.and_then(|json| Description::parse(&json))).is_some()
    }

    fn note<T>(&mut self, result: Result<T>) -> Option<T> {
        result.map_err(|why| _ = self.problem.get_or_insert(why)).ok()
    }
}

impl Descriptor {
    fn member(&self) -> String {
        format!("blobs/{}", self.digest.replace(':', "/"))
    }

    fn may_run_here(&self) -> bool {
        let is_known = |kind: &str| MEDIA_TYPES.iter().any(|ending| kind.ends_with(ending));
        let matches = |platform: &Platform| is_this_platform(&platform.os, &platform.architecture);

        self.media_type.as_deref().is_none_or(is_known)
            && self.platform.as_ref().is_none_or(matches)
    }

    fn needs_newer_cpu(&self) -> bool {
        self.platform.as_ref().is_some_and(|it| !BASE_VARIANTS.contains(&it.variant.as_str()))
    }
}

/// The entries of an index that may lead to the image, the most portable first.
fn candidates(index: OciDocument) -> Vec<Descriptor> {
    let suitable = index.manifests.into_iter().flatten().filter(Descriptor::may_run_here);
    let (newer, mut base): (Vec<_>, Vec<_>) = suitable.partition(Descriptor::needs_newer_cpu);

    base.extend(newer);
    base
}

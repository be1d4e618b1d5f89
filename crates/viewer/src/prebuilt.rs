//! Finds ready-made WebAssembly for the guide's figures, so that they play without a compiler.
//!
//! Release packages install the whole built site next to the binary. A source install only has the
//! tour, whose pages embed a few of the site's files under the same names.

use std::fs;
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::Value;

use crate::pieces::Piece;
use crate::server::Answer;
use crate::site::is_plain;

/// Where packages put the site, relative to the binary's directory or to that directory's parent.
const SITE: &str = "share/splitbrain/site";

/// The path and content of the file that says which library a site was built with.
pub(crate) fn version_file() -> (&'static str, String) {
    ("stage/version.txt", format!("{:016x}", splitbrain_sources::library_fingerprint()))
}

/// The names of a piece's modules, if they were all built for this version of the piece.
pub(crate) fn modules(program: &Path, id: &str, piece: &Piece) -> Option<Value> {
    let mut built: Value = serde_json::from_slice(&read(program, &format!("{id}.json"))?).ok()?;
    let modules = built.as_object_mut()?.remove("modules")?;
    let exists = |module: &Value| {
        let name = format!("{}.wasm.gz", module.as_str().unwrap_or_default());
        installed(program, &name).is_some() || embedded(&name).is_some()
    };
    let is_current = built["source"] == piece.source;
    (is_current && modules.as_object()?.values().all(exists)).then_some(modules)
}

/// Serves a compressed module, such as `raft_basic_simulated.wasm.gz`.
pub(crate) fn module(program: &Path, name: &str) -> Option<Answer> {
    let name = Some(name).filter(|name| is_plain(name) && name.ends_with(".wasm.gz"))?;
    Some(Answer::scripted("application/gzip", read(program, name)?))
}

/// Serves a page of the tour as a download. The Raft game saves a win into a copy of its page.
pub(crate) fn tour_page(name: &str) -> Option<Answer> {
    let page = splitbrain_sources::text(&format!("tour/{name}"))?;
    Some(Answer::scripted("application/octet-stream", page).saved_as(name.into()))
}

/// Reads a file from the site's `stage` directory.
fn read(program: &Path, name: &str) -> Option<Vec<u8>> {
    match installed(program, name) {
        Some(file) => fs::read(file).ok(),
        None => BASE64_STANDARD.decode(embedded(name)?).ok(),
    }
}

fn installed(program: &Path, name: &str) -> Option<PathBuf> {
    // npm, pipx and uv start the binary through a symbolic link.
    let program = program.canonicalize().ok()?;
    let prefixes = program.ancestors().skip(1).take(2);
    let (file, version) = version_file();
    // Someone may have upgraded the binary, but not the site.
    let is_current =
        |site: &PathBuf| fs::read_to_string(site.join(file)).is_ok_and(|it| it == version);
    let site = prefixes.map(|prefix| prefix.join(SITE)).find(is_current)?;
    Some(site.join("stage").join(name)).filter(|file| file.is_file())
}

/// Finds a file's Base64 text in the tour. xtask/src/tour/page.rs writes one file per line.
fn embedded(name: &str) -> Option<&'static str> {
    let start = format!("<script id=\"stage/{name}\"");
    let pages = splitbrain_sources::files().filter(|(path, _)| path.starts_with("tour/"));
    let line = pages.flat_map(|(_, page)| page.lines()).find(|line| line.starts_with(&start))?;
    line.split_once('>')?.1.strip_suffix("</script>")
}

//! Finds ready-made WebAssembly for the guide's figures, so that they play without a compiler.
//!
//! Release packages install the whole built site next to the binary. A source install only has the
//! tour, whose pages embed a few of the site's files under the same names.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::pieces::Piece;
use crate::server::Answer;
use crate::site::is_plain;

/// Where packages put the site, relative to the binary's directory or to that directory's parent.
const SITE: &str = "share/splitbrain/site";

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
        None => decode_base64(embedded(name)?),
    }
}

fn installed(program: &Path, name: &str) -> Option<PathBuf> {
    // npm, pipx and uv start the binary through a symbolic link.
    let program = program.canonicalize().ok()?;
    let prefixes = program.ancestors().skip(1).take(2);
    prefixes.map(|prefix| prefix.join(SITE).join("stage").join(name)).find(|file| file.is_file())
}

/// Finds a file's Base64 text in the tour. xtask/src/tour/page.rs writes one file per line.
fn embedded(name: &str) -> Option<&'static str> {
    let start = format!("<script id=\"stage/{name}\"");
    let pages = splitbrain_sources::files().filter(|(path, _)| path.starts_with("tour/"));
    let line = pages.flat_map(|(_, page)| page.lines()).find(|line| line.starts_with(&start))?;
    line.split_once('>')?.1.strip_suffix("</script>")
}

fn decode_base64(text: &str) -> Option<Vec<u8>> {
    let (mut bytes, mut buffer, mut bits) = (Vec::new(), 0_u16, 0);
    for digit in text.trim_end_matches('=').bytes() {
        let value = match digit {
            b'A'..=b'Z' => digit - b'A',
            b'a'..=b'z' => digit - b'a' + 26,
            b'0'..=b'9' => digit - b'0' + 52,
            b'+' => 62,
            b'/' => 63,
            _ => return None,
        };
        (buffer, bits) = ((buffer << 6) | u16::from(value), bits + 6);
        if bits >= 8 {
            bits -= 8;
            bytes.push((buffer >> bits).to_le_bytes()[0]);
        }
    }
    Some(bytes)
}

//! Writes `OUT_DIR/nodes.rs`: the nodes of this library, from their descriptions in `nodes/`.
//!
//! A library for TOML would make `cargo demo` slower. The few values that are needed here are texts
//! and lists of texts, which Rust writes in the same way. `crates/simulator/subjects/tests` checks them.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

const NODES: &str = "../../../nodes";

fn main() -> io::Result<()> {
    // A new node of this library adds a line there.
    println!("cargo::rerun-if-changed=src/lib.rs");
    let mut rows = Vec::new();
    // A lab folder has this package only for its Raft, and has no descriptions.
    let folder = Path::new(NODES).exists().then(|| fs::read_dir(NODES)).transpose()?;
    for entry in folder.into_iter().flatten() {
        let (name, file) = entry.map(|it| (it.file_name(), it.path().join("node.toml")))?;
        let Ok(text) = fs::read_to_string(&file) else { continue };
        if let Some(row) = row(&name.to_string_lossy(), &text) {
            println!("cargo::rerun-if-changed={}", file.display());
            rows.push(row);
        }
    }
    rows.sort();
    let rows: String = rows.into_iter().map(|(_, row)| row).collect();
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?);
    fs::write(out.join("nodes.rs"), format!("nodes! {{ $\n{rows}}}\n"))
}

/// The position of a node, and its line for the macro `nodes`; `None` if it is not simulated, or if
/// its source is not in this library.
fn row(name: &str, text: &str) -> Option<(u32, String)> {
    let value = |key: &str| {
        let rest = text.split("\n[").next()?.split_once(&format!("{key} = "))?.1;
        let end = if rest.starts_with('[') { rest.find(']')? + 1 } else { rest.find('\n')? };
        Some(&rest[..end])
    };
    let kind = match value("kind")? {
        "\"reference\"" => "Reference",
        "\"broken\"" => "Broken",
        "\"variant\"" => "Variant",
        _ => return None,
    };
    let path = value("type")?.trim_matches('"');
    let module = Path::new("src").join(path.split("::").next()?).with_extension("rs");
    let [breaks, promises] = ["breaks", "promises"].map(|key| value(key).unwrap_or("[]"));
    let (source, summary) = (value("source")?, value("summary")?);
    // Programs know a type by the name with which it was released.
    let name = value("formerly").map_or(name, |former| former.trim_matches('"'));
    let row = format!("{name:?} {kind} {path}, {source}, {breaks}, {promises}, {summary};\n");
    module.exists().then_some((value("order")?.parse().ok()?, row))
}

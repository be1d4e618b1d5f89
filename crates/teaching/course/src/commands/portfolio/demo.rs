//! The stage on the page of an exported store: a reader crashes and cuts the learner's own code.
//!
//! IDEA        The store and the simulator are compiled to one WebAssembly module. If that fails,
//!             as without the target, the page has the films of the same scripts instead.
//! RULES       The page is one file that loads nothing, so it works from a clone.
//! READ NEXT   crates/viewer/web/stage/portfolio.js

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use splitbrain_builder::{fallback, workspace};

use super::demo_scenarios;
use super::export_files::INDEX;
use super::markdown::data;
use super::sections::Portfolio;
use crate::commands::grading::outcome::last_lines;
use crate::commands::grading::rerun::Rerun;
use crate::commands::lab::snapshot::Snapshot;
use crate::commands::lab::{Lab, manifest, paths};
use crate::commands::store::provided;
use crate::project::STORE;

const TARGET: &str = "wasm32-unknown-unknown";
const WEB: &str = "crates/viewer/web/";

/// Returns the demo's data as JSON, and any warnings for the learner.
pub(super) fn stage(portfolio: &Portfolio<'_>, name: &str, desk: &Path) -> Result<(Value, String)> {
    let (lab, step) = (portfolio.lab, portfolio.folders[0]);
    let mut store = lab.snapshot(step);
    let (program, templates) = if portfolio.provided().node {
        provided::replace_node(&mut store, "page/node.rs")?;
        (Rerun::of_copy(lab, step, &store)?, demo_scenarios::LOG)
    } else if portfolio.passes(provided::REPLICATION_STEP) {
        (Rerun::new(lab, step)?, demo_scenarios::REPLICATED)
    } else {
        (Rerun::new(lab, step)?, demo_scenarios::SINGLE)
    };
    let (mut recorded, mut warnings) = (Vec::new(), String::new());
    for template in templates {
        match demo_scenarios::record(&program, *template, name, desk)? {
            Some(scenario) => recorded.push(scenario),
            None => {
                warnings += &format!(
                    "The demo omits the {} scenario, because your store didn't serve its requests \
                     in time.\n",
                    template.0
                );
            }
        }
    }
    let scripts = Vec::from_iter(recorded.iter().map(|it| &it.script));
    let mut data = json!({ "node": name, "scripts": scripts });
    match module(lab, &store, name, &desk.join("page")) {
        Ok(module) => data["module"] = BASE64_STANDARD.encode(&module).into(),
        Err(why) => {
            data["films"] = recorded.iter().map(|it| BASE64_STANDARD.encode(&it.film)).collect();
            let why = format!("{why:#}");
            _ = writeln!(warnings, "The demo can only play recorded runs: {}", why.trim_end());
        }
    }
    if !warnings.is_empty() {
        fallback::permit(&warnings)?;
    }
    Ok((data, warnings))
}

/// Compiles the store and the engine of the stage in this folder.
fn module(lab: &Lab, store: &Snapshot, name: &str, folder: &Path) -> Result<Vec<u8>> {
    let files =
        Command::new("rustc").args(["--print", "target-libdir", "--target", TARGET]).output()?;
    ensure!(
        Path::new(String::from_utf8_lossy(&files.stdout).trim()).is_dir(),
        "to make it interactive, run 'rustup target add {TARGET}' and export again."
    );
    let package = folder.join(STORE);
    let _ = fs::remove_dir_all(&package);
    store.write_to(folder)?;
    let main = store.text(&Path::new(STORE).join("src/main.rs"));
    let types = main.split_once("store::main::<").and_then(|(_, rest)| rest.split_once(">("));
    let node = types
        .and_then(|(types, _)| types.split_once(','))
        .context("could not find the node type in main.rs")?
        .1;
    let root = format!("{main}\n{}", entry_point(name, node)?);
    paths::write(&package.join("src/main.rs"), root)?;
    let sources = std::path::absolute(lab.root.join(paths::LIBRARY))?;
    paths::write(&package.join(manifest::FILE), manifest::of_module(&store.manifest, &sources))?;
    paths::write(&package.join("Cargo.lock"), splitbrain_sources::lock())?;
    let mut cargo = Command::new("cargo");
    cargo.current_dir(&package).args(["build", "--release", "--quiet", "--target", TARGET]);
    cargo.args(["--target-dir", "../target"]).stdin(Stdio::null());
    workspace::forget_this_package(&mut cargo);
    let output = cargo.output()?;
    let said = last_lines(&String::from_utf8_lossy(&output.stderr), 8);
    ensure!(output.status.success(), "failed to compile the store for the browser:\n{said}");
    Ok(fs::read(folder.join(format!("target/{TARGET}/release/module.wasm")))?)
}

/// The functions that the page calls, for a store with this name and node type.
fn entry_point(name: &str, node: &str) -> Result<String> {
    let buffer = splitbrain_sources::text("crates/viewer/engine/buffer.rs");
    let buffer = buffer.context("an embedded source file is missing")?;

    Ok(format!(
        "mod page_buffer {{
{buffer}}}

#[unsafe(no_mangle)]
extern \"C\" fn play() -> bool {{
    let program = splitbrain::store::staged::<{node}>({name:?});
    page_buffer::respond(|order| {{
        splitbrain_runner::stage::film(&program, &order.to_string()).map_err(|why| why.to_string())
    }})
}}
"
    ))
}

/// The page of a portfolio, with the demo before its second section.
pub(super) fn page(plain: &str, stage: &Value) -> String {
    let style = splitbrain_sources::text(&format!("{WEB}stage/stage.css")).unwrap_or_default();
    // No text in JSON can end the script if it has no `<`.
    let [imports, stage] =
        [&json!({ "imports": modules() }), stage].map(|it| it.to_string().replace('<', "\\u003c"));
    let mut parts = format!(
        "<style>{style}.stage .last a{{display:none}}</style>\n<h2>Try it in your browser</h2>\n<div id=\"play\"></div>\n"
    );
    _ = write!(
        parts,
        "<script type=\"importmap\">{imports}</script>\n\
         <script type=\"application/json\" id=\"store\">{stage}</script>\n\
         <script type=\"module\">import \"web/stage/portfolio.js\";</script>\n"
    );
    let allowed =
        "script-src 'unsafe-inline' 'wasm-unsafe-eval' data:; connect-src data:; style-src";
    let page = plain.replacen("style-src", allowed, 1);
    let page = page.replacen("<title>", "<base href=\"../../\">\n<title>", 1);
    // With a base URL, a link to a fragment would leave the page.
    let mut page = page.replace("<a href=\"#", &format!("<a href=\"{INDEX}#"));
    let at = page.match_indices("<h2").nth(1).map_or(page.len(), |(at, _)| at);
    page.insert_str(at, &parts);
    page
}

/// The scripts that the page needs, each as an address that contains it.
fn modules() -> BTreeMap<String, String> {
    let (mut all, mut open) = (BTreeMap::new(), vec![String::from("stage/portfolio.js")]);
    while let Some(file) = open.pop() {
        let text =
            |file: &str| splitbrain_sources::text(&format!("{WEB}{file}")).unwrap_or_default();
        if all.contains_key(&format!("web/{file}")) {
            continue;
        }
        // Comments name files, too, but only for their types.
        let lines = text(&file).lines().filter(|line| !line.starts_with("/** @typedef {import("));
        let source = Vec::from_iter(lines).join("\n").replace("import.meta.url", "location.href");
        let pieces = source.split('\'').map(|piece| match beside(&file, piece) {
            Some(other) if other.ends_with(".js") => {
                open.push(other.clone());
                format!("web/{other}")
            }
            Some(other) if other.ends_with(".css") => data("text/css", text(&other).as_bytes()),
            _ => piece.into(),
        });
        let source = Vec::from_iter(pieces).join("'");
        all.insert(
            format!("web/{file}"),
            format!("data:text/javascript;base64,{}", BASE64_STANDARD.encode(source.as_bytes())),
        );
    }
    all
}

/// The file that a relative address in `file` names.
fn beside(file: &str, address: &str) -> Option<String> {
    let mut parts = Vec::from_iter(file.split('/'));
    parts.pop();
    for part in Some(address).filter(|it| it.starts_with("./") || it.starts_with("../"))?.split('/')
    {
        match part {
            "." => {}
            ".." => _ = parts.pop()?,
            name => parts.push(name),
        }
    }
    Some(parts.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_has_each_script_that_another_one_imports() {
        let all = modules();
        assert!(all.contains_key("web/stage/views/sequence.js") && all.contains_key("web/dom.js"));
        for (name, address) in all {
            assert!(address.len() > 100, "{name} does not exist");
        }
    }
}

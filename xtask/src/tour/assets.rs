//! Bundles the script and the styles that all pages share.
//!
//! Browsers don't let a page on disk import modules or fetch files, so the script is a classic one,
//! and data comes as scripts too: see crates/viewer/web/site/assets.js.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::Files;
use crate::dist::output;
use crate::tree::Tree;

const WEB: &str = "crates/viewer/web";
/// The lock file pins its version, so every machine generates the same bytes.
const ESBUILD: &str = "target/web/node_modules/.bin/esbuild";
/// In the order of the cascade. Each widget's own styles come last.
const STYLES: [&str; 15] = [
    "theme.css",
    "chat/chat.css",
    "guide.css",
    "stage/stage.css",
    "stage/recorded.css",
    "rules/rules.css",
    "scaling/scaling.css",
    "tour/tour.css",
    "tour/opening.css",
    "tour/pins.css",
    "tour/map.css",
    "tickets/story.css",
    "tickets/drawing.css",
    "cases/cases.css",
    "widgets/widgets.css",
];
const GLOBAL: &str = "(globalThis.splitbrainAssets ??= {})";

pub(super) fn all(tree: &Tree) -> Result<Files> {
    let css = stylesheet(tree)?;
    // A page on disk can't read its stylesheet either, so saving it needs this copy.
    let styles = json!({ "guide": css, "theme": tree.text(&format!("{WEB}/theme.css"))? });
    Ok(Files::from([
        ("assets/guide.js".into(), script(tree)?),
        ("assets/styles.js".into(), data_script("styles", &styles)),
        ("assets/guide.css".into(), css),
        ("assets/store.html".into(), tree.text(&format!("{WEB}/progress/store.html"))?),
    ]))
}

/// A script that provides one value. It can also stand inside a `<script>` element.
pub(crate) fn data_script(name: &str, value: &Value) -> String {
    // With one entry per line, Git stores only the entries that have changed.
    let json = match value {
        Value::Array(items) => {
            let lines: Vec<String> = items.iter().map(Value::to_string).collect();
            format!("[\n{}\n]", lines.join(",\n"))
        }
        Value::Object(fields) => {
            let line = |(key, field)| format!("{}: {field}", json!(key));
            format!("{{\n{}\n}}", fields.iter().map(line).collect::<Vec<_>>().join(",\n"))
        }
        _ => value.to_string(),
    };
    format!("{GLOBAL}.{name} = {};\n", json.replace('<', "\\u003c"))
}

/// The value that [`data_script`] was given.
pub(super) fn data_value(script: &str) -> Option<Value> {
    let (_, json) = script.strip_prefix(GLOBAL)?.split_once(" = ")?;
    serde_json::from_str(json.strip_suffix(";\n")?).ok()
}

fn stylesheet(tree: &Tree) -> Result<String> {
    let shared = STYLES.map(|name| format!("{WEB}/{name}"));
    let widgets = tree.ending("/style.css").filter(|file| file.contains("/web/widgets/"));
    let files = shared.iter().map(String::as_str).chain(widgets);
    let css: String = files.map(|file| tree.text(file)).collect::<Result<_>>()?;
    ensure!(!css.contains("</style"), "the styles cannot be inlined");
    Ok(css)
}

/// The script is one function, so that it can save a copy of its own source.
fn script(tree: &Tree) -> Result<String> {
    let mut esbuild = tree.program(&tree.root.join(ESBUILD).to_string_lossy(), &[]);
    esbuild.arg(format!("{WEB}/tour/main.js"));
    esbuild.args(["--bundle", "--minify", "--format=iife", "--charset=utf8", "--line-limit=500"]);
    // Only the pages of `splitbrain view` use their own address to find files.
    esbuild.arg("--define:import.meta.url=\"\"");
    let bundle = output(&mut esbuild)?;
    ensure!(!bundle.contains("</script") && !bundle.contains("<!--"), "cannot inline the script");
    Ok(format!("({GLOBAL}.main = function () {{\n{bundle}}})();\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_survives_inside_a_script_element() {
        for value in [json!("a = b;\n"), json!(["</script>", 1]), json!({ "<!--": { "a": [] } })] {
            let script = data_script("name", &value);
            assert!(!script.contains('<'), "{script}");
            assert_eq!(data_value(&script), Some(value));
        }
    }
}

//! Serves the guide. Its pages are the tour's files, so every figure plays without a compiler.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use percent_encoding::percent_decode_str;
use splitbrain_sources::tour;

use crate::server::Answer;

/// crates/viewer/web/site/host.js reads this tag.
const NO_HOST: &str = "<meta name=\"host\" content=\"\">";
const HOST: &str = "<meta name=\"host\" content=\"view\">";

/// A page or an asset. A page's name may leave out `.html`.
pub(crate) fn file(name: &str) -> Option<Answer> {
    match name.rsplit_once('.') {
        Some((_, "css")) => Some(Answer::tour("text/css; charset=utf-8", tour::file(name)?)),
        Some((_, "js")) => Some(Answer::tour("text/javascript; charset=utf-8", tour::file(name)?)),
        Some((_, "svg")) => picture(name),
        _ => page(name.strip_suffix(".html").unwrap_or(name)),
    }
}

/// A page as a download. The playground saves a win in the Raft game into such a copy.
pub(crate) fn download(file_name: &str) -> Option<Answer> {
    let page = tour::standalone_page(file_name)?;
    Some(Answer::scripted("application/octet-stream", page).saved_as(file_name.into()))
}

/// A compressed WebAssembly module, such as `nodes.wasm.gz`.
pub(crate) fn module(file_name: &str) -> Option<Answer> {
    let name = file_name.strip_suffix(".wasm.gz")?;
    let script = tour::file(&format!("assets/{name}.js"))?;
    let base64 = script.split_once(" = \"")?.1.strip_suffix("\";\n")?;
    Some(Answer::scripted("application/gzip", BASE64_STANDARD.decode(base64).ok()?))
}

/// Whether this build has the figures' module. A source package may have had no room for it.
pub(crate) fn has_nodes() -> bool {
    tour::file("assets/nodes.js").is_some()
}

/// A figure's static picture, such as `figures/abd.svg`, from the page that has it inline.
fn picture(path: &str) -> Option<Answer> {
    let attribute = format!("<img data-src=\"{path}\"");
    let mut pages = splitbrain_sources::files_in("tour/");
    let (_, image) = pages.find_map(|(_, page)| page.split_once(&attribute))?;
    let (_, url) = image.split_once(" src='data:image/svg+xml,")?;
    let (encoded, _) = url.split_once('\'')?;
    Some(Answer::svg(&percent_decode_str(encoded).decode_utf8_lossy()))
}

fn page(name: &str) -> Option<Answer> {
    let file_name = match name {
        "" | "preface" => "index.html".into(),
        _ => format!("{name}.html"),
    };
    let page = tour::file(&file_name)?.replacen(NO_HOST, HOST, 1);
    Some(Answer::tour("text/html; charset=utf-8", page))
}

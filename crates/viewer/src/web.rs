//! The scripts and styles of the pages, built into the program.
//!
//! RULES       Only files that the program contains are served: from the program or, while
//!             somebody works on the pages, from a folder.

use std::borrow::Cow;
use std::path::Path;

use crate::server::Answer;
use crate::site::Site;

/// The folder of the files.
const WEB: &str = "crates/viewer/web/";

/// The icon: two halves of a circle that are cut off from each other.
pub(crate) const ICON: &str = "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 32 32\">\
<path d=\"M14 3a13 13 0 0 0 0 26z\" fill=\"#113eb2\"/>\
<path d=\"M18 3a13 13 0 0 1 0 26z\" fill=\"#c73b00\"/></svg>";

/// The names of the scripts, styles and pages.
fn names() -> impl Iterator<Item = &'static str> {
    let names = splitbrain_sources::paths().filter_map(|path| path.strip_prefix(WEB));
    names.filter(|name| [".css", ".html", ".js"].iter().any(|end| name.ends_with(end)))
}

/// The page with this name, with the key of the site.
pub(crate) fn page(name: &str, site: &Site) -> Option<Answer> {
    let text = text(name, site.scripts.as_deref())?;
    Some(Answer::scripted("text/html; charset=utf-8", text.replace("KEY", &site.key)))
}

/// The file with this name.
pub(crate) fn file(name: &str, folder: Option<&Path>) -> Option<Answer> {
    let kind = match name.rsplit_once('.')?.1 {
        "css" => "text/css; charset=utf-8",
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "json" => "application/json",
        "svg" => "image/svg+xml",
        _ => "text/plain; charset=utf-8",
    };
    Some(Answer::scripted(kind, text(name, folder)?.as_bytes()))
}

fn text(name: &str, folder: Option<&Path>) -> Option<Cow<'static, str>> {
    let name = names().find(|known| *known == name)?;
    let text = splitbrain_sources::text(&format!("{WEB}{name}"))?;
    let newer = folder.and_then(|folder| std::fs::read_to_string(folder.join(name)).ok());
    Some(newer.map_or_else(|| without_comments(text), Cow::Owned))
}

/// The text without indentation, and without comments that have lines of their own. Comments make
/// up a quarter of the scripts, and each saved page contains all scripts. Empty lines stay in their
/// place, so line numbers stay right.
fn without_comments(text: &str) -> Cow<'static, str> {
    let mut out = String::with_capacity(text.len());
    let mut is_inside = false;
    for line in text.lines() {
        let code = line.trim();
        let end = code.find("*/").map(|at| at + 2);
        let is_whole = end.is_none_or(|end| end == code.len());
        is_inside |= code.starts_with("/*") && is_whole;
        if !is_inside && !code.starts_with("//") {
            out += code;
        }
        out.push('\n');
        is_inside &= end.is_none();
    }
    out.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_names_are_read() {
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path().to_owned();
        std::fs::write(folder.join("api.js"), "new").unwrap();
        std::fs::write(folder.join("secret"), "no").unwrap();
        for name in names() {
            assert!(text(name, None).is_some_and(|text| text.len() > 100), "{name}");
        }
        assert_eq!(text("api.js", Some(&folder)).as_deref(), Some("new"));
        assert_eq!(text("style.css", Some(&folder)), text("style.css", None));
        for name in ["secret", "../secret", "./api.js", ""] {
            assert_eq!(text(name, Some(&folder)), None, "{name}");
        }
    }

    #[test]
    fn only_comments_are_left_out() {
        let check = |text, kept| assert_eq!(without_comments(text), kept, "{text}");
        check("/** a\n * b\n */\nlet c;", "\n\n\nlet c;\n");
        check("/** a */\nlet b = /** c */ (d); // e\n// f", "\nlet b = /** c */ (d); // e\n\n");
        check("/** a */ (b);\n  c();", "/** a */ (b);\nc();\n");
    }
}

//! Library analyses in the portfolio, and their verification.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use pulldown_cmark::{Event, LinkType, Tag, TagEnd};
use splitbrain_term::text::shown;
use splitbrain_term::{write_err, write_out};

use super::markdown::text;
use crate::commands::analysis::{
    Analysis, BUG_REPORT, Conclusion, DIRECTORY, GUIDED, WRITE_UP, section_events,
};
use crate::commands::grading::foreign::printable;
use crate::commands::grading::real_servers;

/// An excerpt ends with the paragraph that reaches this length.
const EXCERPT_BYTES: usize = 600;
const UNCONFINED: &str = "\
warning: with --real, each analysis installs packages and runs its author's
commands. They are NOT sandboxed, and can access your files and the network.
";

/// The conclusions of the completed analyses. Warns about the others.
pub(super) fn claims(root: &Path) -> Result<Vec<Conclusion>> {
    let mut claims = Vec::new();
    for analysis in Analysis::all(root) {
        match analysis.completed() {
            Some(conclusion) => claims.push(conclusion),
            None => write_err(&format!(
                "warning: left out an unfinished or changed analysis\n  To include it, run: splitbrain check {DIRECTORY}/{}\n",
                analysis.name
            ))?,
        }
    }
    Ok(claims)
}

/// Adds the number of analyses to a description such as `2 exercises`, which may be empty.
pub(super) fn counted(others: String, claims: &[Conclusion]) -> String {
    let separator = if others.is_empty() { "" } else { ", plus " };
    match claims.len() {
        0 => others,
        1 => format!("{others}{separator}1 library analysis"),
        count => format!("{others}{separator}{count} library analyses"),
    }
}

pub(super) fn markdown(root: &Path, claims: &[Conclusion]) -> String {
    let mut out = String::new();
    for claim @ Conclusion { name, version, promise, finding, .. } in claims {
        let analysis = || Analysis::named(root, name);
        let result = excerpt(&analysis().and_then(|it| it.write_up()).unwrap_or_default(), name);
        let [version, mut promise, verdict] =
            [version, promise, &claim.to_string()].map(|it| text(it));
        if let Some(url) = analysis().ok().and_then(|it| link_target(&it.promise_url().ok()?, name))
        {
            _ = write!(promise, " ([source]({url}))");
        }
        _ = writeln!(out, "### {} {version}\n", title(claim));
        if name == GUIDED {
            out +=
                "*A known bug, which I rediscovered with the course's starter code and hints.*\n\n";
        }
        _ = write!(
            out,
            "{result}\n\n- **Promise:** {promise}\n- **Test result:** {verdict}.\n- **Details:** \
             [write-up]({DIRECTORY}/{name}/{WRITE_UP}), [test]({DIRECTORY}/{name}/system.toml)"
        );
        out.extend(
            finding.iter().map(|_| format!(", [bug report]({DIRECTORY}/{name}/{BUG_REPORT})")),
        );
        if let Some(url) = analysis().ok().and_then(|analysis| analysis.upstream_url()) {
            let url = text(&url);
            _ = write!(out, "\n- **Reported upstream:** [{url}](<{url}>)");
        }
        out += "\n\n";
    }
    out
}

/// The library's name. The guided one's package is called `redis`, which sounds like the server.
pub(super) fn title(claim: &Conclusion) -> String {
    text(if claim.name == GUIDED { GUIDED } else { &claim.library })
}

/// The first paragraphs of a write-up's result, with no markup except links and inline code.
fn excerpt(write_up: &str, name: &str) -> String {
    let (mut out, mut link) = (String::new(), None);
    for event in section_events(write_up, "Result") {
        match event {
            Event::Code(code) if !code.contains('`') && !out.ends_with('`') => {
                _ = write!(out, "`{}`", printable(&code));
            }
            Event::Text(words) | Event::Code(words) => {
                out.extend(words.split_inclusive(' ').map(text));
            }
            Event::Start(Tag::Link { link_type, dest_url, .. }) if link_type != LinkType::Email => {
                link = link_target(&dest_url, name);
                out.extend(link.iter().map(|_| '['));
            }
            Event::End(TagEnd::Link) => out.extend(link.take().map(|url| format!("]({url})"))),
            Event::SoftBreak | Event::HardBreak => out.push(' '),
            Event::Start(Tag::List(_))
            | Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::Heading(_))
                if !out.ends_with('\n') =>
            {
                if out.len() >= EXCERPT_BYTES {
                    break;
                }
                out += "\n\n";
            }
            _ => {}
        }
    }
    out.trim().into()
}

/// Adapts a link in a write-up for the portfolio, if it leads to a web page or a file.
fn link_target(url: &str, name: &str) -> Option<String> {
    let base = match url.split_once(':') {
        Some(("http" | "https", _)) => String::new(),
        Some(_) => return None,
        None if url.starts_with('/') => String::new(),
        None if url.starts_with('#') => format!("{DIRECTORY}/{name}/{WRITE_UP}"),
        None => format!("{DIRECTORY}/{name}/"),
    };
    Some(format!("<{base}{}>", text(url)))
}

/// Returns how many claims are false. Only runs the tests if it gets a `scratch` directory.
pub(super) fn verify(
    root: &Path,
    claims: &[Conclusion],
    scratch: Option<&Path>,
    stop: &AtomicBool,
) -> Result<usize> {
    if scratch.is_some() && !claims.is_empty() {
        write_err(UNCONFINED)?;
    }
    let mut refuted = 0;
    for claim in claims {
        let name = shown(&claim.name, 40);
        let line = Analysis::named(root, &claim.name).and_then(|analysis| {
            analysis.check_unchanged(claim)?;
            let Some(scratch) = scratch else { return Ok(real_servers::not_repeated(&name)) };
            analysis.verify(claim, &scratch.join(DIRECTORY).join(&claim.name), stop)?;
            let caveat = analysis.write_up_problem()?.map_or("", |_| "; unfinished write-up");
            Ok(format!("✓ {name:<20} {claim}{caveat}\n"))
        });
        ensure!(!stop.load(Ordering::Relaxed), "interrupted");
        refuted += usize::from(line.is_err());
        write_out(&printable(&line.unwrap_or_else(|why| format!("✗ {name:<20} {why:#}\n"))))?;
    }
    Ok(refuted)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::portfolio::markdown::html;

    #[test]
    fn an_excerpt_keeps_paragraphs_code_and_safe_links() {
        let write_up = "## Result\n<!-- How? -->\n`a<b` [hangs](https://example.org/a_b#c).\n\nSee <b>[this](app.py), not [that](javascript:x).\n## Limits\nz";
        assert_eq!(
            html(&excerpt(write_up, "x"), Path::new(".")),
            "<p><code>a&lt;b</code> <a href=\"https://example.org/a_b#c\">hangs</a>.</p>\n<p>See <a href=\"analyses/x/app.py\">this</a>, not that.</p>\n"
        );
        let long = "word ".repeat(200);
        assert_eq!(excerpt(&format!("## Result\n{long}\n\nMore."), "x"), long.trim());
    }
}

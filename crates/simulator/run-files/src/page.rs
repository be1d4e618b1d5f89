//! A verdict as one self-contained HTML file, without scripts, fonts or requests.

use pulldown_cmark::{Event, HeadingLevel, Parser, Tag, TagEnd};
use splitbrain_checkers::explain;
use splitbrain_checkers::show::place::escaped;
use splitbrain_checkers::show::{Shown, drawing, lines, theme, title};
use splitbrain_core::{Finding, OperationId, Proof, Validity, Verdict};
use splitbrain_term::text::{count, shown};

/// The maximum number of findings that are drawn. The others are only counted.
const FINDINGS_MAX: usize = 50;

/// The contents of a page.
#[derive(Clone, Copy, Debug)]
pub struct Page<'a> {
    /// The name of the history: a file name.
    pub title: &'a str,
    /// The object and the model: `cas-register, linearizable`.
    pub model: &'a str,
    /// The number of operations in the history.
    pub operations: u64,
    /// The verdict of the judges.
    pub verdict: &'a Verdict,
}

const STYLE: &str = "\
body{margin:0;background:var(--page);color:var(--ink);font:16px/1.5 system-ui,-apple-system,\
'Segoe UI',Roboto,sans-serif}
main{max-width:1040px;margin:0 auto;padding:24px 20px 64px}
h1{font-size:24px;margin:0 0 4px;overflow-wrap:anywhere}
h2{font-size:19px;margin:40px 0 8px}
h3,h4,h5{font-size:16px;margin:20px 0 4px}
.verdict{font-weight:700}
.invalid,.finding{color:var(--bad)}
.valid{color:var(--vote-reply)}
.quiet,summary{color:var(--muted)}
figure{margin:16px 0;overflow-x:auto}
figure svg{display:block;min-width:720px;width:100%;height:auto}
pre{background:var(--grid);padding:12px 14px;overflow-x:auto;border-radius:6px;font:13px/1.45 \
ui-monospace,SFMono-Regular,Menlo,Consolas,monospace}
code{background:var(--grid);padding:1px 4px;border-radius:3px}
summary{cursor:pointer;margin:12px 0}
details>*:not(summary){margin-left:14px}
table{border-collapse:collapse}
td{padding:2px 16px 2px 0;vertical-align:top}
";

/// Returns the page as HTML.
pub fn page(what: &Page<'_>, show: &dyn Fn(OperationId) -> Shown) -> String {
    let Page { title, model, operations, verdict } = what;
    let title = escaped(&shown(title, 200));
    let validity = verdict.validity();
    let mut body = format!(
        "<h1>{title}</h1>\n<p><span class=\"verdict {validity}\">{} {validity}</span> <span \
         class=\"quiet\">{} operations, checked as {}</span></p>\n",
        match validity {
            Validity::Valid => "✓",
            Validity::Invalid => "✗",
            Validity::Unknown => "?",
        },
        count(*operations),
        escaped(&shown(model, 80))
    );
    for why in &verdict.undecided {
        body += &format!("<p>Inconclusive: {}</p>\n", escaped(&shown(why, 1_000)));
    }
    let mut explained: Vec<&str> = Vec::new();
    for finding in verdict.findings.iter().take(FINDINGS_MAX) {
        body += &section(finding, show, !explained.contains(&&*finding.id));
        explained.push(&finding.id);
    }
    let more = verdict.findings.len().saturating_sub(FINDINGS_MAX);
    if more > 0 {
        body += &format!("<p class=\"quiet\">and {} more findings</p>\n", count(more as u64));
    }
    if !verdict.remarks.is_empty() {
        body += "<h2>Remarks</h2>\n<table>\n";
        for (name, value) in &verdict.remarks {
            let (name, value) = (shown(name, 80), shown(value, 1_000));
            body += &format!("<tr><td>{}<td>{}\n", escaped(&name), escaped(&value));
        }
        body += "</table>\n";
    }
    document(&format!("{validity}: {title}"), &body)
}

/// Returns a self-contained page with this title and this body. Both must already be HTML.
pub fn document(title: &str, body: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <meta http-equiv=\"Content-Security-Policy\" \
         content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <title>{title}</title>\n<style>\n{}{STYLE}</style>\n\
         <body class=\"sb\"><main>\n{body}</main>\n",
        theme::css(),
    )
}

/// Returns the `explain` page of a finding as HTML that can be unfolded.
pub fn meaning(id: &str) -> Option<String> {
    Some(format!(
        "<details><summary>What {} means</summary>\n{}</details>\n",
        escaped(&shown(id, 40)),
        explanation(explain(id)?)
    ))
}

/// Renders an `explain` page below the page's own headings. Links become plain text, because their
/// targets are not in this file.
fn explanation(markdown: &str) -> String {
    let lower = |level: HeadingLevel| {
        HeadingLevel::try_from(level as usize + 2).unwrap_or(HeadingLevel::H6)
    };
    let events = Parser::new(markdown).filter_map(|event| match event {
        Event::Start(Tag::Link { .. }) | Event::End(TagEnd::Link) => None,
        Event::Start(Tag::Heading { level, id, classes, attrs }) => {
            Some(Event::Start(Tag::Heading { level: lower(level), id, classes, attrs }))
        }
        Event::End(TagEnd::Heading(level)) => Some(Event::End(TagEnd::Heading(lower(level)))),
        // The style of `<code>` is meant for words in a sentence.
        Event::Start(Tag::CodeBlock(_)) => Some(Event::Html("<pre>".into())),
        Event::End(TagEnd::CodeBlock) => Some(Event::Html("</pre>\n".into())),
        Event::Html(text) | Event::InlineHtml(text) => Some(Event::Text(text)),
        other => Some(other),
    });

    let mut html = String::new();
    pulldown_cmark::html::push_html(&mut html, events);
    html
}

/// Returns the HTML of one finding: its sentence, its drawing and its steps. The first finding of
/// each kind also gets its explanation.
fn section(finding: &Finding, show: &dyn Fn(OperationId) -> Shown, is_first: bool) -> String {
    let steps = lines(finding, show, 110).join("\n");
    let meaning = if is_first { meaning(&finding.id).unwrap_or_default() } else { String::new() };
    let title = title(&finding.id).map_or(String::new(), |title| format!(": {title}"));
    let legend = match &finding.proof {
        Some(Proof::Cycle(_)) => {
            "<p class=\"quiet\">Each arrow points to an operation that must come later. The \
             arrows form a cycle, so no order explains what was read.</p>\n"
        }
        Some(Proof::Stuck { .. }) => {
            "<p class=\"quiet\">The numbers show the longest valid order of the operations. Those \
             marked ✗ cannot be placed anywhere in that order.</p>\n"
        }
        None => "",
    };
    format!(
        "<h2><span class=\"finding\">✗ {}</span>{}</h2>\n<p>{}</p>\n<figure>\n{}</figure>\n\
         {legend}<pre>{}</pre>\n{meaning}",
        escaped(&shown(&finding.id, 40)),
        escaped(&title),
        escaped(&shown(&finding.sentence, 2_000)),
        drawing(finding, show),
        escaped(&steps)
    )
}

#[cfg(test)]
mod tests {
    use splitbrain_core::End;

    use super::*;

    /// A page with two findings of one kind, and `text` wherever a history can put its own words.
    fn page_with(id: &'static str, text: &str) -> String {
        let finding = Finding::new(id, text).operations([OperationId(0)]);
        let verdict = Verdict { findings: vec![finding.clone(), finding], ..Verdict::default() };
        let show = |_| Shown {
            lane: text.into(),
            text: text.repeat(50),
            invoked: 0,
            completed: Some(1),
            end: End::Ok,
        };

        page(&Page { title: text, model: text, operations: 1, verdict: &verdict }, &show)
    }

    #[test]
    fn a_page_needs_nothing_else_and_explains_each_finding_once() {
        for id in splitbrain_checkers::ids() {
            let html = page_with(id, "read x");
            assert_eq!(html.matches("<figure>").count(), 2);
            assert_eq!(html.matches("<summary>").count(), 1);
            for request in ["src=", "href=", "url(http", "@import", "<script"] {
                assert!(!html.contains(request), "{id}: {request}");
            }
        }
    }

    #[test]
    fn text_from_a_history_never_becomes_markup() {
        let hostile = "\"/></text></svg><script>alert(1)</script>\u{202e}\u{1b}[31m&amp;";
        let html = page_with(hostile, hostile);
        assert!(!html.contains("<script>") && !html.contains(['\u{202e}', '\u{1b}']));
    }

    #[test]
    fn an_explanation_fits_into_a_page() {
        assert_eq!(
            explanation("# A\n\n[*b*](c.md) <d>\n\n```text\n1 < 2\n```\n"),
            "<h3>A</h3>\n<p><em>b</em> &lt;d&gt;</p>\n<pre>1 &lt; 2\n</pre>\n"
        );
    }
}

//! The architecture diagram at the top of a portfolio, with each layer coloured by who wrote it.

use std::fmt::Write as _;

use super::mechanisms::Implemented;

const WIDTH: usize = 760;
const SERVER_WIDTH: usize = 208;
const GAP: usize = 48;
const TOP: usize = 82;
const ROW: usize = 38;

const OWN: &str = r##"fill="#1f5fbf""##;
const PROVIDED: &str = r##"fill="#eef0f3" stroke="#667085" stroke-dasharray="4 3""##;
const OUTLINE: &str = r##"fill="none" stroke="#667085""##;

/// The layers from top to bottom, and whether every store has them.
const LAYERS: [(&str, bool); 8] = [
    ("Redis protocol server", true),
    ("Extra commands", false),
    ("Admission control", false),
    ("Transactions", false),
    ("Sharding", false),
    ("Key-value state machine", true),
    ("Consensus", false),
    ("Write-ahead log", true),
];

pub(super) fn svg(implemented: &[Implemented], servers: usize) -> String {
    let layers = Vec::from_iter(LAYERS.into_iter().filter_map(|(name, is_required)| {
        let parts = || implemented.iter().filter(|it| it.mechanism.layer == name);
        (is_required || parts().count() > 0).then(|| (name, parts().any(|it| it.is_own)))
    }));
    let (middle, server_height) = (WIDTH / 2, 34 + layers.len() * ROW);
    let height = TOP + server_height + 46;
    let mut out = format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" role="img" font-family="sans-serif" font-size="14" text-anchor="middle" fill="#1f2430">
<title>The layers of each server, and where their code came from</title>
<marker id="a" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto-start-reverse"><path d="M0 0L8 4L0 8z" fill="#667085"/></marker>
"##
    );
    out += &rectangle([0, 0, WIDTH, height], r#"fill="white""#);
    out += &rectangle([middle - 60, 12, 120, 30], OUTLINE);
    out += &label([middle, 32], "redis-cli", r#"font-family="monospace""#);
    let left = (WIDTH + GAP - servers * (SERVER_WIDTH + GAP)) / 2;
    for server in 0..servers {
        let x = left + server * (SERVER_WIDTH + GAP);
        let centre = x + SERVER_WIDTH / 2;
        let arrow = format!(r#"{OUTLINE} marker-end="url(#a)""#);
        _ = writeln!(out, r#"<path d="M{middle} 42V60H{centre}V{TOP}" {arrow}/>"#);
        out += &rectangle([x, TOP, SERVER_WIDTH, server_height], OUTLINE);
        out += &label([centre, TOP + 20], &format!("Server n{}", server + 1), "");
        for (row, (name, is_own)) in layers.iter().enumerate() {
            let y = TOP + 30 + row * ROW;
            let (fill, ink) = if *is_own { (OWN, r#"fill="white""#) } else { (PROVIDED, "") };
            out += &rectangle([x + 10, y, SERVER_WIDTH - 20, ROW - 6], fill);
            out += &label([centre, y + 21], name, ink);
            if *name == "Consensus" && server > 0 {
                let path = format!("M{x} {}h-{GAP}", y + 16);
                _ = writeln!(out, r#"<path d="{path}" {arrow} marker-start="url(#a)"/>"#);
            }
        }
    }
    for (x, fill, text) in
        [(190, OWN, "Added in this project"), (390, PROVIDED, "Provided by the course")]
    {
        out += &rectangle([x, height - 30, 22, 16], fill);
        out += &label([x + 30, height - 17], text, r#"text-anchor="start""#);
    }
    out + "</svg>\n"
}

fn rectangle([x, y, width, height]: [usize; 4], style: &str) -> String {
    format!("<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" rx=\"5\" {style}/>\n")
}

fn label([x, y]: [usize; 2], text: &str, style: &str) -> String {
    format!("<text x=\"{x}\" y=\"{y}\" {style}>{text}</text>\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::portfolio::mechanisms::ALL;

    #[test]
    fn only_the_layer_of_an_own_mechanism_is_highlighted() {
        for (mechanism, is_own) in ALL.iter().flat_map(|it| [(it, true), (it, false)]) {
            let svg = svg(&[Implemented { mechanism, is_own }], 3);
            // The legend has one more box.
            assert_eq!(svg.matches(OWN).count(), if is_own { 4 } else { 1 }, "{}", mechanism.test);
        }
    }
}

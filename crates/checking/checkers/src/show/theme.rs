//! The one source of the looks of all pictures: colours, and the styles of roles and of messages.
//!
//! The colours were found by a search. They are distinct for colour-blind people, and have a
//! contrast of at least 3:1 to the page. A test of the viewer writes them and the styles into its
//! theme.css and looks.js, and another one checks the contrast.

/// The name of a colour, and its values on a light and on a dark page.
pub type Colour = (&'static str, &'static str, &'static str);

/// All colours.
pub const PALETTE: [Colour; 18] = [
    ("page", "#ffffff", "#12161b"),
    ("panel", "#f6f7f9", "#181d24"),
    ("grid", "#e8ebef", "#232a34"),
    ("rule", "#c4ccd6", "#3a4553"),
    ("edge", "#7c8794", "#76828f"),
    ("muted", "#5b6675", "#98a4b3"),
    ("ink", "#1b2330", "#e6ebf2"),
    ("blue", "#113eb2", "#547ef2"),
    ("cyan", "#00a1c2", "#5debf8"),
    ("plum", "#692165", "#b66c98"),
    ("green", "#00826a", "#7dc295"),
    ("amber", "#d38200", "#fed852"),
    ("bad", "#c73b00", "#ff6a3d"),
    ("bad-band", "#fdeee7", "#3a1c12"),
    ("band-0", "#dfeaf9", "#16263a"),
    ("band-1", "#fbeccf", "#33270f"),
    ("band-2", "#dcf1e8", "#12302a"),
    ("band-3", "#f3e2ee", "#33203a"),
];

/// The fonts of all texts.
pub const SANS: &str = "system-ui, -apple-system, 'Segoe UI', Roboto, 'DejaVu Sans', sans-serif";

/// Roles that mean the same have the same colour in every run: the colour, and the first words of
/// their names.
pub const ROLES: [(&str, &[&str]); 3] = [
    ("panel", &["follower", "backup", "replica", "secondary", "idle", "member", "participant"]),
    ("band-0", &["leader", "primary", "head", "coordinator", "master", "king"]),
    ("band-1", &["candidate"]),
];
/// The colours that all other roles take in turn.
pub const OTHER_ROLES: [&str; 2] = ["band-2", "band-3"];

/// The style of a message's line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Look {
    /// The colour.
    pub tone: &'static str,
    /// The lengths of the dashes and of the gaps between them.
    pub dash: &'static [u8],
}

/// The types of messages between nodes take these colours in turn, the most frequent type first.
pub const TONES: [&str; 4] = ["blue", "green", "plum", "cyan"];
/// Each turn through the colours has the next of these dashes.
pub const DASHES: [&[u8]; 4] = [&[], &[7, 4], &[2, 3], &[9, 3, 2, 3]];
/// A message of a client.
pub const REQUEST: Look = Look { tone: "amber", dash: &[] };
/// A message to a client.
pub const ANSWER: Look = Look { tone: "amber", dash: &[7, 4] };
/// A message that never arrives.
pub const LOST: Look = Look { tone: "bad", dash: &[] };
/// A lie.
pub const LIE: Look = Look { tone: "bad", dash: &[3, 2] };

/// The colours of pages, and of [`STYLE`]: some of the palette's, with the names of their uses.
pub const THEME: [Colour; 15] = [
    named("page", 0),
    named("ink", 6),
    named("muted", 5),
    named("rule", 3),
    named("grid", 2),
    named("request", 7),
    named("response", 8),
    named("vote", 9),
    named("vote-reply", 10),
    named("client", 11),
    named("bad", 12),
    named("band-0", 14),
    named("band-1", 15),
    named("band-2", 16),
    named("band-3", 17),
];

const fn named(name: &'static str, at: usize) -> Colour {
    (name, PALETTE[at].1, PALETTE[at].2)
}

/// Returns [`THEME`] as custom properties of CSS, for light and dark pages.
pub fn css() -> String {
    rules(&THEME) + "\n"
}

pub(super) fn rules(all: &[Colour]) -> String {
    let colours = |pick: fn(&Colour) -> &'static str| -> String {
        all.iter().map(|colour| format!("--{}:{};", colour.0, pick(colour))).collect()
    };
    format!(
        ".sb{{{}}}\n@media(prefers-color-scheme:dark){{.sb{{{}}}}}",
        colours(|colour| colour.1),
        colours(|colour| colour.2)
    )
}

/// Classes for a program's own diagrams, with the colours of [`css`].
pub const STYLE: &str = "\
.sb text{font:11px system-ui,-apple-system,'Segoe UI',Roboto,sans-serif;fill:var(--ink);\
font-variant-numeric:tabular-nums}
.sb .page,.sb .page-disc,.sb .break{fill:var(--page)}
.sb .id{font-size:13px;font-weight:700;fill:var(--bad)}
.sb .title{font-size:13px}
.sb .name{font-size:13px;font-weight:600;text-anchor:end}
.sb .tick{fill:var(--muted);text-anchor:middle}
.sb .halo{paint-order:stroke;stroke:var(--page);stroke-width:4px;stroke-linejoin:round}
.sb .quiet,.sb .fault-text{fill:var(--muted)}
.sb .op-text{font-size:12px}
.sb .bad-text,.sb .wrong-text{fill:var(--bad)}
.sb .role{font-weight:600}
.sb line,.sb path{fill:none}
.sb .grid{stroke:var(--grid)}
.sb .rule{stroke:var(--rule)}
.sb .lane{stroke:var(--muted);stroke-width:1.25}
.sb .part{stroke:var(--ink);stroke-width:1.5}
.sb .wall{stroke:var(--muted);stroke-width:2;stroke-dasharray:1 5;stroke-linecap:round}
.sb .fault{fill:url(#sb-hatch);stroke:var(--rule)}
.sb .pause{fill:url(#sb-hatch);stroke:var(--muted)}
.sb .pause-bar{stroke:var(--ink);stroke-width:2.5}
.sb .down{fill:url(#sb-down);stroke:var(--bad)}
.sb .restart{stroke:var(--ink);stroke-width:1.75}
.sb .op{stroke:var(--muted)}
.sb .ok{fill:var(--grid)}
.sb .fail,.sb .unknown{fill:var(--page);stroke-dasharray:4 3}
.sb .wrong{stroke:var(--bad);stroke-width:2}
.sb .m{stroke:var(--tone);stroke-width:1.75}
.sb .m .head{fill:var(--tone);stroke:none}
.sb .m.dash .message{stroke-dasharray:6 4}
.sb .m .copy{stroke-width:1;stroke-dasharray:2 3}
.sb .chatter{opacity:.55}
.sb .request{--tone:var(--request)}
.sb .response{--tone:var(--response)}
.sb .vote{--tone:var(--vote)}
.sb .vote-reply{--tone:var(--vote-reply)}
.sb .client{--tone:var(--client)}
.sb .lost{--tone:var(--bad);opacity:1}
.sb .lost.chatter{opacity:.7}
.sb .cross{stroke:var(--bad);stroke-width:2.25;stroke-linecap:round}
.sb .timer{stroke:var(--muted);fill:none}
.sb .synced{stroke:var(--ink);stroke-width:3}
.sb .note{fill:var(--ink)}
.sb path.violated{fill:var(--bad)}
.sb .band-0{fill:var(--band-0)}
.sb .band-1{fill:var(--band-1)}
.sb .band-2{fill:var(--band-2)}
.sb .band-3{fill:var(--band-3)}
.sb .on-0{stroke:var(--band-0)}
.sb .on-1{stroke:var(--band-1)}
.sb .on-2{stroke:var(--band-2)}
.sb .on-3{stroke:var(--band-3)}
.sb .edge{stroke:var(--muted)}
.sb .hatch{stroke:var(--rule);stroke-width:2}
.sb .hatch-bad{stroke:var(--bad);stroke-width:1.5;opacity:.6}
";

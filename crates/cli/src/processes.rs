//! What `test` and `chaos` say about a user's program: its name, the faults that hit it, and its
//! traceback.

use std::ffi::OsStr;
use std::path::Path;

use splitbrain_core::{Finding, Validity, Verdict};
use splitbrain_judges::show::visible::{count, plural, shown, wrapped};
use splitbrain_lab::runs;
use splitbrain_maelstrom::effect::Effect;
use splitbrain_maelstrom::host::Traceback;

/// The width of a line of the verdict, without its indentation.
const COLUMNS: usize = 78;
/// With more nodes than this, a row has their number in place of their names.
const NAMES_MAX: usize = 5;

/// Interpreters, without the version numbers at the end of their names.
const INTERPRETERS: [&str; 20] = [
    "python", "pypy", "uv", "node", "deno", "bun", "tsx", "ruby", "java", "bash", "sh", "perl",
    "php", "lua", "luajit", "go", "elixir", "julia", "bb", "env",
];

/// The name of a program. For an interpreter, this is the name of the file that it runs.
pub(crate) fn name(program: &Path, args: &[impl AsRef<OsStr>]) -> String {
    let name = |program: &Path| {
        program.file_name().unwrap_or(program.as_os_str()).to_string_lossy().into_owned()
    };
    let own = name(program);
    let family = own.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.' || c == '-');
    if !INTERPRETERS.contains(&family) {
        return own;
    }
    let mut args = args.iter().map(AsRef::as_ref);
    let module = args.clone().skip_while(|arg| *arg != "-m").nth(1);
    let file = args.find(|arg| Path::new(arg).is_file());
    file.or(module).map_or(own, |program| name(Path::new(program)))
}

/// The lines about the faults that took effect in a cluster of this size: a row for each kind. A
/// failure has little room, and gets one sentence.
pub(crate) fn effects(effects: &[Effect], nodes: u16, verdict: &Verdict) -> Vec<String> {
    let at_once = |effect: &Effect| match effect.at_once {
        0 | 1 => String::new(),
        all if all == usize::from(nodes) => format!(", all {all} at once"),
        some => format!(", up to {some} of {nodes} at once"),
    };
    if verdict.validity() == Validity::Invalid {
        let brief = |it: &Effect| format!("{} ×{}{}", it.kind, count(it.hit), at_once(it));
        let kinds: Vec<String> = effects.iter().filter(|it| it.begun > 0).map(brief).collect();
        let text = format!("took effect: {}", kinds.join(" · "));
        return if kinds.is_empty() { Vec::new() } else { wrapped(&text, COLUMNS, 2) };
    }
    let line = |effect: &Effect| {
        let names = Vec::from_iter(effect.nodes.iter().map(String::as_str)).join(" ");
        let whom = match effect.nodes.len() {
            0 => String::new(),
            ..=NAMES_MAX if names.len() < 3 * NAMES_MAX => format!(" {names}"),
            many => format!(" {}", plural(many as u64, "node")),
        };
        let (hit, begun) = (count(effect.hit), count(effect.begun));
        row(effect.kind, &format!("{hit} of {begun} hit{whom}{}", at_once(effect)))
    };
    effects.iter().filter(|effect| effect.begun > 0).map(line).collect()
}

/// A line in the columns of the verdict's table.
pub(crate) fn row(name: &str, value: &str) -> String {
    shown(&format!("{name:<25}  {value}"), COLUMNS)
}

/// The lines about the first of these tracebacks that no finding quotes. `folder` is the folder of
/// the run, if it has the nodes' logs.
pub(crate) fn traceback(
    all: &[Traceback],
    findings: &[Finding],
    folder: Option<&Path>,
) -> Vec<String> {
    let is_quoted = |it: &Traceback| {
        findings
            .iter()
            .any(|finding| finding.id == "PROTO-EXIT" && finding.sentence.contains(&it.error))
    };
    let mut unquoted = all.iter().filter(|it| !is_quoted(it));
    let Some(Traceback { node, line, error, place, .. }) = unquoted.next() else {
        return Vec::new();
    };
    let others = match unquoted.count() {
        0 => String::new(),
        more => format!(", and so did {}", plural(more as u64, "other node")),
    };
    let mut lines = vec![shown(&format!("{node} wrote a traceback to stderr{others}:"), COLUMNS)];
    let mut details = wrapped(error, COLUMNS - 2, 2);
    details.extend(place.iter().map(|place| format!("at {place}")));
    let log = |folder| runs::short(folder).join(format!("node-logs/{node}.log"));
    details.extend(folder.map(|folder| format!("see {}:{line}", log(folder).display())));
    lines.extend(details.iter().map(|text| format!("  {}", shown(text, COLUMNS - 2))));
    lines
}

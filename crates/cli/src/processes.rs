//! What `test` and `chaos` say about a user's program: its name, the faults that hit it, its
//! errors, its symptom and its traceback.

use std::ffi::OsStr;
use std::path::Path;

use splitbrain_core::account::{Account, Errors};
use splitbrain_core::symptom::Symptom;
use splitbrain_core::{Described, Finding, OperationId, Validity, Verdict, remark};
use splitbrain_maelstrom::effect::Effect;
use splitbrain_maelstrom::host::Traceback;
use splitbrain_report::Step;
use splitbrain_term::text::{clock, count, plural, shown, wrapped};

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
        let brief = |it: &Effect| format!("{} ×{}{}", it.label(), count(it.hit), at_once(it));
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
        row(effect.label(), &format!("{hit} of {begun} hit{whom}{}", at_once(effect)))
    };
    effects.iter().filter(|effect| effect.begun > 0).map(line).collect()
}

/// A sentence about the requests that got an error or no answer, if there are any.
pub(crate) fn refusals(
    all: u64,
    [refused, unanswered]: [u64; 2],
    errors: &Errors,
) -> Option<String> {
    let were =
        |number: u64| format!("{} {}", count(number), if number == 1 { "was" } else { "were" });
    let silence = (unanswered > 0).then(|| format!("{} never answered", were(unanswered)));
    let refusal = errors.most_frequent().map(|(text, times)| match refused.max(times) {
        all if all == times => format!("{} rejected with: {text}", were(all)),
        all => format!("{} rejected, {} of them with: {text}", were(all), count(times)),
    });
    let what: Vec<String> = silence.into_iter().chain(refusal).collect();
    (!what.is_empty()).then(|| format!("of {}, {}", plural(all, "request"), what.join(", ")))
}

/// Notes it if the clients have sent far fewer requests than the user has asked for.
pub(crate) fn account_rate(account: &mut Account, [sent, wanted]: [u64; 2], has_faults: bool) {
    /// Fewer requests vary too much.
    const MANY: u64 = 1_000;
    // Clients also wait for nodes that a fault has hit.
    if wanted >= MANY && sent * if has_faults { 10 } else { 2 } < wanted {
        let [sent, wanted] = [sent, wanted].map(count);
        account.pass_over(
            "--rate",
            &format!(
                "clients sent only {sent} of {wanted} requests because they were waiting for \
                 responses"
            ),
        );
    }
}

/// The verdict as its screen tells it: the symptom takes the place of the worst finding's proof.
pub(crate) fn as_told(verdict: &Verdict, symptom: Option<&Symptom>, all: &[Described]) -> Verdict {
    let mut verdict = verdict.clone();
    let Some((symptom, finding)) = symptom.zip(verdict.findings.first_mut()) else {
        return verdict;
    };
    let told = |id: OperationId| {
        let Described { process, node, request, invoked, .. } = &all[id.index()];
        format!("{process}'s {} on {node} at {}", shown(request, 28), clock(*invoked))
    };
    let told = Finding::new("", symptom.sentence(&told)).operations([symptom.write, symptom.read]);
    *finding = Finding { id: finding.id.clone(), ..told };
    verdict.findings.truncate(1);
    verdict.remarks.push((remark::HEADLINE.into(), symptom.headline()));
    verdict
}

/// The command that explains a finding, or else its symptom.
pub(crate) fn explanation(finding: &Finding, symptom: Option<&Symptom>) -> Step {
    let id = symptom.filter(|it| !it.is_in(&finding.id)).map_or(&*finding.id, |it| it.page());
    Step {
        command: format!("splitbrain explain {id}"),
        what: "what it means and how to fix it".into(),
    }
}

/// A line in the columns of the verdict's table.
pub(crate) fn row(name: &str, value: &str) -> String {
    shown(&format!("{name:<25}  {value}"), COLUMNS)
}

/// The lines about the first of these tracebacks that no finding quotes. `folder` has the nodes'
/// logs.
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
    let log = |folder: &Path| folder.join(format!("{node}.log"));
    details.extend(folder.map(|folder| format!("see {}:{line}", log(folder).display())));
    lines.extend(details.iter().map(|text| format!("  {}", shown(text, COLUMNS - 2))));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_refused_is_told_in_a_sentence() {
        let mut errors = Errors::default();
        assert_eq!(refusals(9, [0, 0], &errors), None);
        ["rare", "not now", "not now"].into_iter().for_each(|text| errors.count_text(text, 1));
        assert_eq!(
            refusals(9, [3, 1], &errors).unwrap(),
            "of 9 requests, 1 was never answered, 3 were rejected, 2 of them with: not now"
        );
    }
}

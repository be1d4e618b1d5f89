//! Findings as GitHub Actions workflow commands, which annotate their lines in a pull request.

use std::path::Path;

use splitbrain_term::text::shown;

use super::code::Code;
use super::power_cuts::PowerCuts;
use super::rows::Formatter;
use super::screen::timeline_lines;
use super::verdict::Verdict;

/// `workspace` is the root of the repository. A finding without a line in it gets no annotation.
pub(crate) fn annotations(verdict: &Verdict<'_>, workspace: &Path) -> String {
    let races = verdict.races.iter().map(|it| &it.0);
    let all = [verdict].into_iter().chain(verdict.others.iter().flatten()).chain(races);
    all.filter_map(|it| annotation(it, workspace)).collect()
}

fn annotation(verdict: &Verdict<'_>, workspace: &Path) -> Option<String> {
    let (result, failure) = verdict.failure()?;
    let formatter = Formatter::new(verdict.system, result);
    let lost_change = PowerCuts::new(&formatter, failure).frame();
    let frame = lost_change.or_else(|| Code::new(&formatter, failure).frame())?;
    let is_copy = verdict.system.name_in_image(&frame.path).is_some();
    let path =
        if is_copy { verdict.system.directory.join(&frame.file) } else { frame.path.clone() };
    let path = path.canonicalize().ok()?;
    let file = path.strip_prefix(workspace.canonicalize().ok()?).ok()?.to_str()?;
    let level = if failure.fails_test(verdict.system) { "error" } else { "warning" };
    let message = format!("{}\n\n{}", failure.finding.sentence, timeline_lines(verdict).join("\n"));
    let (file, title, message) = (property(file), property(failure.id()), data(&message));
    Some(format!("::{level} file={file},line={},title={title}::{message}\n", frame.line))
}

fn data(text: &str) -> String {
    let lines: Vec<String> = text.split('\n').map(|line| shown(line, usize::MAX)).collect();
    lines.join("\n").replace('%', "%25").replace('\n', "%0A")
}

fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_file_name_cannot_end_its_command() {
        assert_eq!(super::property("a,b::%0A\r\x1b\n"), "a%2Cb%3A%3A%250A\\r\\u{1b}%0A");
    }
}

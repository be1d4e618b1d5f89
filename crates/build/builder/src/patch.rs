//! Patches: each one plants a bug in a copy of a source file.
//!
//! PROBLEM     A planted bug must be easy to read, and must not leave a switch in the reference. If
//!             the reference changes and the bug no longer fits, the build must fail.
//! IDEA        A patch file has headers that describe the bug, and hunks as in a unified diff, but
//!             without line numbers. The old lines of a hunk determine where it applies.
//! RULES       1. The old lines of each hunk occur in the file exactly once: no fuzz, no offsets.
//!             2. A patch changes few lines: the caller says how many. A replaced line counts once.
//!             3. Every problem is an error that names the patch and the hunk.

/// The most lines that a planted bug may change.
pub const BUG_LINES_MAX: usize = 10;

/// A patch that was read but not yet applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patch {
    /// The file that the patch changes, from its line `--- file`.
    pub file: String,
    /// Its lines `# key: value`.
    pub headers: Vec<(String, String)>,
    hunks: Vec<Hunk>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Hunk {
    /// Each line with its sign: a space, `-` or `+`.
    lines: Vec<(char, String)>,
    old: Vec<String>,
    new: Vec<String>,
}

impl Patch {
    /// Reads a patch: lines `# key: value`, a line `--- file`, and hunks that begin with `@@`. It
    /// may change `lines_max` lines.
    pub fn parse(text: &str, lines_max: usize) -> Result<Self, String> {
        let mut patch = Self { file: String::new(), headers: Vec::new(), hunks: Vec::new() };
        for (number, line) in (1..).zip(text.lines()) {
            let place = |why: &str| format!("line {number}: {why}: {line:?}");
            if let Some(hunk) = patch.hunks.last_mut().filter(|_| !line.starts_with("@@")) {
                hunk.take(line).map_err(|why| place(&why))?;
            } else if let Some(header) = line.strip_prefix("# ") {
                let pair =
                    header.split_once(": ").ok_or_else(|| place("expected `# key: value`"))?;
                patch.headers.push((pair.0.into(), pair.1.trim().into()));
            } else if let Some(file) = line.strip_prefix("--- ") {
                patch.file = file.trim().into();
            } else if line.starts_with("@@") {
                patch.hunks.push(Hunk::default());
            } else if !line.is_empty() {
                return Err(place("expected a header, `--- file` or `@@`"));
            }
        }
        patch.check(lines_max)?;
        Ok(patch)
    }

    /// Reads a patch with several lines `--- file`, as one patch for each. The first has the
    /// headers.
    pub fn parse_all(text: &str, lines_max: usize) -> Result<Vec<Self>, String> {
        let ends = text.match_indices("\n--- ").map(|(at, _)| at + 1);
        let ends = ends.skip(usize::from(!text.starts_with("--- "))).chain([text.len()]);
        let mut begin = 0;
        let parts = ends.map(|end| &text[std::mem::replace(&mut begin, end)..end]);
        let parse = |(number, part)| {
            Self::parse(part, lines_max).map_err(|why| format!("file {number}: {why}"))
        };
        (1..).zip(parts).map(parse).collect()
    }

    fn check(&self, lines_max: usize) -> Result<(), String> {
        if self.file.is_empty() {
            return Err("missing `--- file` line".into());
        }
        let changed: usize = self.hunks.iter().map(Hunk::changed_lines).sum();
        if changed == 0 || changed > lines_max {
            return Err(format!("{changed} changed lines; expected 1 to {lines_max}"));
        }
        Ok(())
    }

    /// The value of the header `key`.
    pub fn header(&self, key: &str) -> Result<&str, String> {
        let mut found = self.headers.iter().filter(|(name, _)| name == key);
        match (found.next(), found.next()) {
            (Some((_, value)), None) if !value.is_empty() => Ok(value),
            (Some(_), _) => Err(format!("the header `# {key}:` is empty or appears twice")),
            (None, _) => Err(format!("the header `# {key}: ...` is missing")),
        }
    }

    /// The lines of each hunk, with their signs: a space, `-` or `+`.
    pub fn hunks(&self) -> Vec<Vec<(char, String)>> {
        self.hunks.iter().map(|hunk| hunk.lines.clone()).collect()
    }

    /// The text with every hunk applied.
    pub fn apply(&self, text: &str) -> Result<String, String> {
        let mut lines: Vec<String> = text.lines().map(String::from).collect();
        for (number, hunk) in (1..).zip(&self.hunks) {
            let length = hunk.old.len();
            let at = hunk.place(&lines).map_err(|why| format!("hunk {number} {why}"))?;
            lines.splice(at..at + length, hunk.new.iter().cloned());
        }
        lines.push(String::new());
        Ok(lines.join("\n"))
    }
}

impl Hunk {
    /// Reads one line of the hunk. An empty line stands for an empty line of context.
    fn take(&mut self, line: &str) -> Result<(), String> {
        let mut rest = line.chars();
        let sign = rest.next().unwrap_or(' ');
        let rest = rest.as_str();
        if !matches!(sign, ' ' | '-' | '+') {
            return Err("hunk lines must start with a space, `-` or `+`".into());
        }
        if sign != '+' {
            self.old.push(rest.into());
        }
        if sign != '-' {
            self.new.push(rest.into());
        }
        self.lines.push((sign, rest.into()));
        Ok(())
    }

    /// A replaced line counts once.
    fn changed_lines(&self) -> usize {
        let count = |wanted| self.lines.iter().filter(|(sign, _)| *sign == wanted).count();
        count('-').max(count('+'))
    }

    /// The index in `lines` at which the old lines begin.
    fn place(&self, lines: &[String]) -> Result<usize, String> {
        if self.old.is_empty() {
            return Err(
                "has no context lines or removed lines, so its position in the file is unknown"
                    .into(),
            );
        }
        let mut places =
            (0..lines.len()).filter(|at| lines[*at..].starts_with(&self.old)).map(|at| at + 1);
        match (places.next(), places.next()) {
            (Some(line), None) => Ok(line - 1),
            (Some(one), Some(other)) => {
                Err(format!("is ambiguous: it matches at line {one} and at line {other}"))
            }
            (None, _) => Err(format!("does not apply: could not find these lines\n{self}")),
        }
    }
}

impl std::fmt::Display for Hunk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.old.iter().try_for_each(|line| writeln!(f, "  | {line}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "one\ntwo\n\nthree\ntwo\nfour\n";

    fn patch(hunks: &str) -> Result<Patch, String> {
        let text = format!("# breaks: SET-LOST\n# mistake: m: n\n--- a/b.rs\n{hunks}");
        Patch::parse(&text, BUG_LINES_MAX)
    }

    fn applied(hunks: &str) -> Result<String, String> {
        patch(hunks).and_then(|patch| patch.apply(SOURCE))
    }

    #[test]
    fn headers_and_file_are_read() {
        let patch = patch("@@\n-one\n").unwrap();
        assert_eq!((patch.file.as_str(), patch.header("mistake")), ("a/b.rs", Ok("m: n")));
        assert!(patch.header("source").unwrap_err().contains("missing"));
    }

    #[test]
    fn hunks_keep_their_lines_in_order() {
        let hunks = patch("@@\n-one\n+  1\n\n@@\n two\n-four\n").unwrap().hunks();
        let line = |sign, text: &str| (sign, text.to_owned());

        assert_eq!(hunks[0], [line('-', "one"), line('+', "  1"), line(' ', "")]);
        assert_eq!(hunks[1..], [[line(' ', "two"), line('-', "four")]]);
    }

    #[test]
    fn a_patch_may_change_several_files() {
        let all = Patch::parse_all("# a: b\n--- c\n@@\n-one\n--- d\n@@\n-four\n", 1).unwrap();
        assert_eq!((all[0].header("a"), &*all[0].file, &*all[1].file), (Ok("b"), "c", "d"));
        assert_eq!(all[1].apply("one\nfour\n").unwrap(), "one\n");
    }

    #[test]
    fn every_hunk_is_applied() {
        let text = applied("@@\n-one\n+1\n two\n\n@@ here\n two\n-four\n+4\n+5\n").unwrap();
        assert_eq!(text, "1\ntwo\n\nthree\ntwo\n4\n5\n");
    }

    #[test]
    fn what_does_not_fit_exactly_once_is_refused() {
        for (hunks, why) in [
            ("@@\n-one\n@@\n-five\n", "hunk 2 does not apply"),
            ("@@\n-on\n", "hunk 1 does not apply"),
            ("@@\n-two\n", "hunk 1 is ambiguous: it matches at line 2 and at line 5"),
            ("@@\n+new\n", "hunk 1 has no context"),
        ] {
            let error = applied(hunks).unwrap_err();
            assert!(error.contains(why), "{hunks:?}: {error}");
        }
    }

    #[test]
    fn what_is_no_patch_is_refused() {
        for (text, why) in [
            ("# breaks SET-LOST\n", "line 1: expected `# key: value`"),
            ("@@\n-one\n", "missing `--- file` line"),
            ("--- a\nrubbish\n", "line 2: expected a header"),
            ("--- a\n@@\n one\n", "0 changed lines"),
            ("--- a\n@@\n*one\n", "line 3: hunk lines must start with"),
            ("--- a\n@@\nédouard\n", "line 3: hunk lines must start with"),
        ] {
            let error = Patch::parse(text, BUG_LINES_MAX).unwrap_err();
            assert!(error.contains(why), "{text:?}: {error}");
        }
        let long = format!("--- a\n@@\n one\n{}", "+x\n".repeat(11));
        assert!(Patch::parse(&long, 10).unwrap_err().contains("11 changed lines"));
        assert!(Patch::parse(&long, 11).is_ok());
    }
}

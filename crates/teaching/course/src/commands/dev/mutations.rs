//! Slips: copies of a program with one small mistake each, such as people make when they are not
//! careful.
//!
//! PROBLEM     Planted bugs are only those that somebody has thought of.
//! IDEA        Change each comparison, each condition, each effect of a program, one at a time
//!             (DeMillo, Lipton and Sayward 1978). The text of the program is enough for that,
//!             because the formatter puts one statement on a line, and blanks around operators.
//! CAVEATS     Some slips do not compile. The build shows which.

/// A program with one slip in it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Slip {
    /// The number of the line.
    pub(super) line: usize,
    /// The line as it was, without its indent.
    pub(super) source: String,
    /// What was done to it: `<= for <`.
    pub(super) change: String,
    /// The whole program.
    pub(super) program: String,
}

/// The replacements. The blanks distinguish operators from generics, arrows and closures.
const SWAPS: [(&str, &str); 13] = [
    (" < ", " <= "),
    (" <= ", " < "),
    (" > ", " >= "),
    (" >= ", " > "),
    (" == ", " != "),
    (" != ", " == "),
    (" && ", " || "),
    (" || ", " && "),
    (" + 1", " + 0"),
    (" - 1", " - 0"),
    (".majority()", ".majority() - 1"),
    (".max(", ".min("),
    (".min(", ".max("),
];

/// The beginnings of lines without an effect on the algorithm. Some of them only report what the
/// node does.
const NOTHING_DONE: [&str; 9] = [
    "//",
    "#[",
    "use ",
    "const ",
    "cx.role(",
    "cx.note(",
    "cx.agree(",
    "cx.always(",
    "cx.sometimes(",
];

/// All slips in the nodes of a program. Its `show_shapes` and its `main` are not changed.
pub(super) fn slips(program: &str) -> Vec<Slip> {
    let lines: Vec<&str> = program.lines().collect();
    let end = lines.iter().position(|line| line.starts_with("fn main()")).unwrap_or(lines.len());
    let mut slips = Vec::new();
    let show = lines.iter().position(|line| line.starts_with("    fn show_shapes(")).unwrap_or(end);
    let show = show..show + lines[show..].iter().take_while(|line| **line != "    }").count();
    for at in (0..end).filter(|at| !show.contains(at)) {
        let source = lines[at].trim();
        if NOTHING_DONE.iter().any(|start| source.starts_with(start)) {
            continue;
        }
        let mut add = |length: usize, change: String, new: String| {
            let mut changed: Vec<&str> = lines[..at].to_vec();
            changed.push(&new);
            changed.extend(&lines[at + length..]);
            slips.push(Slip {
                line: at + 1,
                source: source.to_owned(),
                change,
                program: changed.join("\n") + "\n",
            });
        };
        for (old, new) in SWAPS {
            for place in places(lines[at], old) {
                let (before, after) = (&lines[at][..place], &lines[at][place + old.len()..]);
                // `+ 1` must not match `+ 10`.
                if !(old.ends_with('1') && after.starts_with(|c: char| c.is_ascii_digit())) {
                    let change = format!("{} for {}", new.trim(), old.trim());
                    add(1, change, format!("{before}{new}{after}"));
                }
            }
        }
        if let Some(negated) = negated(lines[at]) {
            add(1, "not so".into(), negated);
        }
        if let Some(length) = statement(&lines[at..end]) {
            add(length, "left out".into(), String::new());
        }
        if let Some((arm, effect)) = lines[at].split_once(" => ")
            && is_effect(effect)
            && effect.ends_with("),")
        {
            add(1, "left out".into(), format!("{arm} => (),"));
        }
    }
    slips
}

/// The positions of `what` in the code of a line, without its strings and comments.
fn places(line: &str, what: &str) -> Vec<usize> {
    let is_code = |place: &usize| {
        let before = &line[..*place];
        before.matches('"').count().is_multiple_of(2) && !before.contains("//")
    };
    line.match_indices(what).map(|(place, _)| place).filter(is_code).collect()
}

/// The line with its condition negated, if the line contains a complete condition.
fn negated(line: &str) -> Option<String> {
    let code = line.trim_start();
    let (before, rest) = if let Some(rest) = code.strip_prefix("&& ") {
        ("&& ", rest)
    } else {
        let place = *places(line, "if ").first()?;
        (&line[line.len() - code.len()..place + 3], &line[place + 3..])
    };
    let (condition, after) = match (rest.strip_suffix(" {"), rest.split_once(" => ")) {
        (Some(condition), _) => (condition, " {"),
        (None, Some((condition, _))) => (condition, &rest[condition.len()..]),
        (None, None) if before == "&& " => (rest, ""),
        (None, None) => return None,
    };
    if condition.starts_with("let ") || condition.is_empty() {
        return None;
    }
    let indent = &line[..line.len() - code.len()];
    Some(format!("{indent}{before}!({condition}){after}"))
}

/// Whether the code is there for its effect, and not for its value.
fn is_effect(code: &str) -> bool {
    code.starts_with("cx.") || code.starts_with("self.")
}

/// The number of lines of the statement that begins here, if the statement can be left out.
fn statement(lines: &[&str]) -> Option<usize> {
    let indent = |line: &str| line.len() - line.trim_start().len();
    if !is_effect(lines[0].trim_start()) {
        return None;
    }
    let ends = |line: &&str| line.ends_with(';') && indent(line) == indent(lines[0]);
    let length = 1 + lines.iter().position(ends)?;
    // Only the last line may have the same indentation. Otherwise this is a value, and the next
    // lines belong to another statement.
    let inner = lines.get(1..length - 1).unwrap_or_default();
    inner.iter().all(|line| indent(line) > indent(lines[0])).then_some(length)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROGRAM: &str = r#"const N: u64 = 1 + 1;
fn on(&mut self) {
    if self.a < b {
        cx.sync();
        cx.role("leader");
        cx.reply_error(
            id, "1 < 2",
        );
    }
    match it {
        A if votes.len() >= cx.majority() => cx.send(a, 10), // 1 < 2
        B => self.go(x + 10),
    }
    self.last()
}
    fn show_shapes(&self) {
        if a < b {}
    }
fn main() { if a < b {} }
"#;

    #[test]
    fn every_slip_is_made_once() {
        let told: Vec<String> =
            slips(PROGRAM).iter().map(|slip| format!("{} {}", slip.line, slip.change)).collect();
        let wanted = [
            "3 <= for <",
            "3 not so",
            "4 left out",
            "6 left out",
            "11 > for >=",
            "11 .majority() - 1 for .majority()",
            "11 not so",
            "12 left out",
        ];
        assert_eq!(told, wanted);
    }

    #[test]
    fn the_rest_of_the_program_stays() {
        let all = slips(PROGRAM);
        assert_eq!(all[0].program, PROGRAM.replacen("a < b", "a <= b", 1));
        assert_eq!(all[1].program, PROGRAM.replacen("if self.a < b", "if !(self.a < b)", 1));
        let guard = "A if !(votes.len() >= cx.majority()) => cx.send";
        assert!(all[6].program.contains(guard), "{}", all[6].program);
        assert!(!all[3].program.contains("reply_error") && all[3].program.contains("    }\n"));
        assert!(all[7].program.contains("B => (),\n"));
    }
}

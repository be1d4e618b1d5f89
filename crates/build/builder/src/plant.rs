//! Plants several bugs in one source file, each of them switched off.
//!
//! PROBLEM     A node or a judge must not contain switches for bugs. But a build for each bug would
//!             take the tests hours.
//! IDEA        Each patched function gets several bodies: the original one, and one for each bug.
//!             Whenever it is called, it asks which bug is switched on.
//! RULES       A patch changes only the bodies of functions. The file is formatted by rustfmt, so
//!             the indentation shows where a function ends.
//! CAVEATS     A patched function must not return `impl Trait`, because its bodies would have
//!             different types. It must not be `const`, either.

/// A file with one bug.
#[derive(Debug)]
pub struct Planted {
    /// The name of the bug, for errors.
    pub name: String,
    /// The result of `crate::planted::number()` that switches the bug on.
    pub number: usize,
    /// The text of the file with this bug.
    pub text: String,
}

/// The text of the file with all bugs.
pub fn plant(text: &str, bugs: &[Planted]) -> Result<String, String> {
    let clean = parts(text);
    let mut patched = Vec::new();
    for Planted { name, number, text } in bugs {
        let parts = parts(text);
        let is_same = |(a, b): (&Part<'_>, &Part<'_>)| a.is_body && b.is_body || a == b;
        if parts.len() != clean.len() || !clean.iter().zip(&parts).all(is_same) {
            return Err(format!("{name} changes code outside function bodies"));
        }
        let is_changed = |at: &usize| clean[*at] != parts[*at];
        if (1..clean.len()).filter(is_changed).any(|at| !may_switch(&clean[at - 1])) {
            return Err(format!(
                "cannot apply {name}: patches cannot change a const fn or a function that \
                 returns impl Trait"
            ));
        }
        patched.push((number, parts));
    }
    let mut planted = String::new();
    for (at, part) in clean.iter().enumerate() {
        let own = patched.iter().filter(|(_, parts)| parts[at] != *part);
        let arms: String = own.map(|(number, parts)| arm(**number, &parts[at].text())).collect();
        if arms.is_empty() {
            planted += &part.text();
        } else {
            let text = part.text();
            planted += &format!("match crate::planted::number() {{\n{arms}_ => {{\n{text}}}\n}}\n");
        }
    }
    Ok(planted)
}

/// Whether the function whose signature ends these lines can have several bodies.
fn may_switch(before: &Part<'_>) -> bool {
    let begin = before.lines.iter().rposition(|line| is_function(line)).unwrap_or(0);
    let signature = before.lines[begin..].concat();
    let result = signature.rsplit_once("->").map_or("", |(_, result)| result);
    !signature.contains("const fn") && !result.contains("impl ")
}

/// The body with one bug. The compiler accepts whatever the bug leaves unused.
fn arm(number: usize, body: &str) -> String {
    const ALLOWED: &str = "unused, clippy::all, clippy::pedantic, reason = \"a planted bug\"";
    format!("{number} => {{\n{{\n#![allow({ALLOWED})]\n{body}}}\n}}\n")
}

/// The lines of a function's body, or the lines between two bodies.
#[derive(PartialEq, Default, Debug)]
struct Part<'a> {
    is_body: bool,
    lines: Vec<&'a str>,
}

impl Part<'_> {
    fn text(&self) -> String {
        self.lines.iter().flat_map(|line| [line, "\n"]).collect()
    }
}

/// Divides a file into the bodies of its functions and the lines between them. A function within a
/// function is a part of its body.
fn parts(text: &str) -> Vec<Part<'_>> {
    let (mut parts, mut part) = (Vec::new(), Part::default());
    // The indentation of the current function.
    let mut function = None;
    for line in text.lines() {
        let indent = line.len() - line.trim_start().len();
        if function.is_none() && is_function(line) {
            function = Some(indent);
        }
        let is_own = function == Some(indent);
        if part.is_body && is_own && line.trim() == "}" {
            parts.push(std::mem::take(&mut part));
            function = None;
        }
        part.lines.push(line);
        if part.is_body || !is_own || function.is_none() {
            continue;
        }
        if line.ends_with('{') {
            parts.push(std::mem::take(&mut part));
            part.is_body = true;
        } else if line.ends_with(['}', ';']) {
            function = None;
        }
    }
    parts.push(part);
    parts
}

/// Whether a function begins in this line.
fn is_function(line: &str) -> bool {
    let mut words = line.split_whitespace();
    words.find(|word| !word.starts_with("pub") && *word != "const") == Some("fn")
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLEAN: &str = "\
use a;

impl A {
    pub(crate) fn one(
        &self,
    ) -> u8 {
        if self.x {
            1
        }
    }

    fn two(&self) {}
}

fn three() -> bool {
    true
}
";

    fn planted(bugs: &[(&str, &str)]) -> Result<String, String> {
        let bug = |(number, (old, new)): (usize, &(&str, &str))| {
            assert!(CLEAN.contains(old), "{old}");
            Planted { name: format!("bug {number}"), number, text: CLEAN.replace(old, new) }
        };
        plant(CLEAN, &(1..).zip(bugs).map(bug).collect::<Vec<_>>())
    }

    #[test]
    fn a_file_without_bugs_stays_as_it_is() {
        assert_eq!(planted(&[]).unwrap(), CLEAN);
    }

    #[test]
    fn a_function_gets_a_body_for_each_bug() {
        let text = planted(&[("1", "2"), ("true", "false"), ("self.x", "true")]).unwrap();
        let squeezed = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let allowed =
            "#![allow(unused, clippy::all, clippy::pedantic, reason = \"a planted bug\")]";
        for part in [
            &format!(
                "match crate::planted::number() {{ 1 => {{ {{ {allowed} if self.x {{ 2 }} }} }}"
            ),
            &format!(
                "}} 3 => {{ {{ {allowed} if true {{ 1 }} }} }} _ => {{ if self.x {{ 1 }} }} }} }}"
            ),
            &format!("number() {{ 2 => {{ {{ {allowed} false }} }} _ => {{ true }} }} }}"),
            "fn two(&self) {} }",
        ] {
            assert!(squeezed.contains(part), "{part}\n{squeezed}");
        }
    }

    #[test]
    fn a_function_that_cannot_have_two_bodies_is_refused() {
        for signature in ["const fn three() -> bool", "fn three() -> impl Copy"] {
            let clean = CLEAN.replace("fn three() -> bool", signature);
            let bug = Planted { name: "a".into(), number: 1, text: clean.replace("true", "false") };
            assert!(
                plant(&clean, &[bug]).unwrap_err().contains("cannot change a const fn"),
                "{signature}"
            );
        }
    }

    #[test]
    fn a_bug_outside_of_functions_is_refused() {
        for (old, new) in [("use a;", "use b;"), ("two(&self)", "two(self)"), ("three", "four")] {
            assert!(
                planted(&[(old, new)]).unwrap_err().starts_with("bug 1 changes code outside"),
                "{new}"
            );
        }
    }
}

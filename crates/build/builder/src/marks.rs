//! One source for the solution of an exercise and for its skeleton.
//!
//! IDEA        Comments in `solution.rs` mark the lines that only one of the two has.
//! RULES       Lines between `//<` and `//>`, and a line that ends with ` //<`, are only in the
//!             solution. A line `//| text` is only in the skeleton, as `text`.
//!             In the solution of the project, the same marks have the number of a stage, and may
//!             be nested: `//<4` for lines from stage 4 on, and `//|4 text` for a line before it.
//!             With the name of a step, they mark the lines that a learner writes in it.

/// The two texts in a `solution.rs`, without marks.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Unmarked {
    /// The solution.
    pub solution: String,
    /// The skeleton. It equals the solution if there are no marks.
    pub skeleton: String,
}

/// Separates the solution from the skeleton.
///
/// # Errors
/// When a mark lacks its partner.
pub fn unmarked(text: &str) -> Result<Unmarked, String> {
    let (mut both, mut open) = (Unmarked::default(), None);
    let add = |text: &mut String, line: &str| text.extend([line, "\n"]);
    for (number, line) in (1..).zip(text.lines()) {
        let (indent, code) = line.split_at(line.len() - line.trim_start().len());
        match (code, open) {
            ("//<", None) => open = Some(number),
            ("//>", Some(_)) => open = None,
            ("//<", Some(_)) => return Err(format!("line {number}: `//<` after `//<`")),
            ("//>", None) => return Err(format!("line {number}: `//>` without `//<`")),
            _ => match (code.strip_prefix("//|"), line.strip_suffix(" //<")) {
                (Some(own), _) => {
                    let line = format!("{indent}{}", own.strip_prefix(' ').unwrap_or(own));
                    add(&mut both.skeleton, line.trim_end());
                }
                (None, Some(line)) => add(&mut both.solution, line.trim_end()),
                (None, None) if open.is_some() => add(&mut both.solution, line),
                (None, None) => {
                    add(&mut both.solution, line);
                    add(&mut both.skeleton, line);
                }
            },
        }
    }
    open.map_or(Ok(both), |number| Err(format!("line {number}: `//<` without `//>`")))
}

/// A file of the project's solution at the end of a stage; empty if it does not exist yet.
///
/// # Errors
/// When a mark lacks its partner or its number.
pub fn at_stage(text: &str, stage: usize) -> Result<String, String> {
    at_step(text, stage, &|step| step.starts_with(char::is_lowercase).then_some(true))
}

/// The same with only some steps solved. `is_solved` returns `None` for a name that is no step.
///
/// # Errors
/// When a mark lacks its partner, or names neither a stage nor a step.
pub fn at_step(
    text: &str,
    stage: usize,
    is_solved: &dyn Fn(&str) -> Option<bool>,
) -> Result<String, String> {
    let mut lines: Vec<String> = Vec::new();
    // The line of each open mark, and whether its stage is reached.
    let mut open: Vec<(usize, bool)> = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        let is_reached = |mark: &str| match mark.parse::<usize>() {
            Ok(first) => Ok(first <= stage),
            Err(_) => {
                is_solved(mark).ok_or_else(|| format!("line {number}: unknown step {mark:?}"))
            }
        };
        let (indent, code) = line.split_at(line.len() - line.trim_start().len());
        let own = if code == "//>" {
            open.pop().ok_or_else(|| format!("line {number}: `//>` without `//<`"))?;
            None
        } else if let Some(mark) = code.strip_prefix("//<") {
            open.push((number, is_reached(mark)?));
            None
        } else {
            let (code, from) = code.rsplit_once(" //<").unwrap_or((code, "0"));
            let old = code.strip_prefix("//|").map(|it| it.split_once(' ').unwrap_or((it, "")));
            let is_over = old.map_or(Ok(false), |(until, _)| is_reached(until))?;
            (is_reached(from)? && !is_over).then(|| old.map_or(code, |(_, code)| code))
        };
        let Some(code) = own.filter(|_| open.iter().all(|mark| mark.1)) else { continue };
        // What is left out leaves no gap.
        if code.starts_with('}') {
            lines.pop_if(|last| last.is_empty());
        }
        if !code.is_empty() || lines.last().is_some_and(|it| !it.is_empty() && !it.ends_with('{')) {
            lines.push(format!("{indent}{code}").trim_end().into());
        }
    }
    if let Some((number, _)) = open.pop() {
        return Err(format!("line {number}: `//<` without `//>`"));
    }
    lines.pop_if(|last| last.is_empty());
    Ok(lines.iter().flat_map(|line| [line, "\n"]).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_text_gets_its_own_lines() {
        let marked =
            "use a; //<\nfn f() {\n    //<\n    b();\n    //>\n    //| // TODO\n    //|\n}\n";
        let Unmarked { solution, skeleton } = unmarked(marked).unwrap();
        assert_eq!(solution, "use a;\nfn f() {\n    b();\n}\n");
        assert_eq!(skeleton, "fn f() {\n    // TODO\n\n}\n");
    }

    #[test]
    fn each_stage_gets_its_own_lines() {
        let marked = "//<2\na\n\n  //|4 b\n//<3\nc\nd //<4\n//>\n\n//|4 e //<3\n//>\n";
        let stages = [1, 2, 3, 4].map(|stage| at_stage(marked, stage).unwrap());
        assert_eq!(stages, ["", "a\n\n  b\n", "a\n\n  b\nc\n\ne\n", "a\n\nc\nd\n"]);
        for wrong in ["a\n//<2", "a\n//>", "a\nb //<", "a\n//| b"] {
            assert!(at_stage(wrong, 1).unwrap_err().starts_with("line 2"), "{wrong:?}");
        }
    }

    #[test]
    fn no_order_of_marks_leaves_one_behind() {
        let lines = ["//<2", "//<3", "//>", "é //<3", " //|3 é", "//|2", "", "}"];
        for number in 0..8_usize.pow(4) {
            let text = [0, 3, 6, 9].map(|shift| lines[(number >> shift) % 8]).join("\n");
            let stages = [1, 2, 3].map(|stage| at_stage(&text, stage));
            assert!(stages.iter().all(|it| it.is_ok() == stages[0].is_ok()), "{text:?}");
            assert!(stages.iter().flatten().all(|it| !it.contains("//")), "{text:?}");
        }
    }

    #[test]
    fn a_mark_needs_its_partner() {
        for (text, line) in [("a\n//<\n", "line 2"), ("//>\n", "line 1"), ("//<\n//<\n", "line 2")]
        {
            assert!(unmarked(text).unwrap_err().starts_with(line), "{text:?}");
        }
    }
}

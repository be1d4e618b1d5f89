//! Hints for the compiler errors that people who are new to Rust run into most often.

use crate::commands::without_colours;

/// The first hint whose patterns all occur in an error is shown, so specific ones come first.
const HINTS: [(&[&str], &str); 17] = [
    (
        &["E0423", "module `echo`"],
        "\
There is no variable named `echo` yet, because the pattern `echo: _` discards the request's text. \
Change that line to:\n    let Request::Echo { echo } = request;",
    ),
    (
        &["E0502", "self", "votes"],
        "\
`votes` borrows part of `self`, so you cannot call a method on `self` while you are still using \
it. Insert the vote, then count a copy:\n    votes.insert(from);\n    let votes = votes.clone();",
    ),
    (&["E0502"], OVERLAPPING_BORROWS),
    (&["E0499"], OVERLAPPING_BORROWS),
    (&["E0503"], OVERLAPPING_BORROWS),
    (&["E0506"], OVERLAPPING_BORROWS),
    (
        &["E0382"],
        "\
Passing a value to a function or looping over it moves it, so you cannot use it again. Use \
`value.clone()` where it is moved, or compute what you need, such as its length, beforehand.",
    ),
    (
        &["E0507"],
        "\
You only have a reference to this value, so you cannot take it. Copy it with `.clone()`, or use \
`std::mem::take(&mut value)` to take it and leave an empty one behind.",
    ),
    (&["E0277", "HashMap<"], UNORDERED),
    (&["E0277", "HashSet<"], UNORDERED),
    (
        &["E0277", "f64: "],
        "\
The simulator compares and hashes a node's state, which does not work for floats. Store an \
integer in a smaller unit instead, such as microseconds or thousandths.",
    ),
    (
        &["#[derive("],
        "\
The simulator copies, compares and prints your state and messages, so every type in them needs \
this line above its definition:\n    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]",
    ),
    (
        &["E0308", "found `&"],
        "\
This is a reference, but the value itself is needed. Write `*value` for a number or `NodeId`, \
`value.to_string()` for a string, or `value.clone()` for anything else.",
    ),
    (
        &["E0308", "found `Option<"],
        "\
This expression returns an `Option`. If you do not need its result, end it with a semicolon. \
Otherwise, handle the missing case first:\n    let Some(value) = map.get(&key) else { return };",
    ),
    (
        &["E0308"],
        "\
Rust does not convert types implicitly. Use `&value` for a reference, `Some(value)` for an \
`Option`, or a cast such as `value as u64` for another integer type. If the compiler found `()`, \
look for a stray semicolon or a missing `else`.",
    ),
    (
        &["E0004"],
        "\
A `match` must cover every variant. If you added a message or a timer, add an arm for it. To \
ignore it for now, end the match with `_ => {}`.",
    ),
    (
        &["E0063"],
        "\
Every field needs a value when you create a struct. If you added a field to your node, initialize \
it in `start`. `Default::default()` gives zero, `None` or an empty collection.",
    ),
];

const OVERLAPPING_BORROWS: &str = "\
While a value is borrowed for writing, no other code may use it, and calling a method borrows all \
of `self`. Copy what you need into a local variable first, or loop over a copy:\n    \
for item in self.items.clone() { self.handle(item); }";

const UNORDERED: &str = "\
A node cannot contain a `HashMap` or `HashSet`, because their random order would make runs \
impossible to replay. Use `BTreeMap` or `BTreeSet` from `std::collections` instead.";

/// The hint for an error as the compiler prints it, if there is one.
pub(crate) fn hint(error: &str) -> Option<String> {
    let error = without_colours(error);
    let known = HINTS.iter().find(|(patterns, _)| patterns.iter().all(|it| error.contains(it)));
    if let Some((_, hint)) = known {
        return Some(format!("Hint: {hint}\n"));
    }
    let (code, _) = error.strip_prefix("error[")?.split_once(']')?;
    Some(format!("Hint: Run 'rustc --explain {code}' for an explanation with examples.\n"))
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::process::{Command, Stdio};

    use super::*;

    fn check(code: &str, expected: &str) {
        let mut rustc = Command::new("rustc");
        rustc.args(["-", "--crate-type=lib", "--emit=metadata=-", "--color=always", "-Awarnings"]);
        rustc.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut rustc = rustc.spawn().unwrap();
        rustc.stdin.take().unwrap().write_all(code.as_bytes()).unwrap();
        let error = String::from_utf8(rustc.wait_with_output().unwrap().stderr).unwrap();
        assert!(hint(&error).is_some_and(|it| it.contains(expected)), "{error}");
    }

    #[test]
    fn real_compiler_errors_get_their_hints() {
        check("mod echo {} fn f() { echo; }", "`echo: _`");
        check(
            "struct A(u8); impl A { fn g(&self) {} fn f(&mut self) {\n\
             let votes = &mut self.0; self.g(); *votes = 1; } }",
            "count a copy",
        );
        check("fn f(a: &mut Vec<u8>) { for b in a.iter() { a.push(*b) } }", "loop over a copy");
        check("fn f(a: String) { drop(a); drop(a) }", "moves it");
        check("#[derive(Hash)] struct A(std::collections::HashSet<u8>);", "BTreeSet");
        check("#[derive(Hash)] struct A(f64);", "floats");
        check("struct B; #[derive(Hash)] struct A(B);", "above its definition");
        check("fn f(a: &u8) -> u8 { a }", "`*value`");
        check("fn f(a: Option<u8>) -> u8 { a }", "missing case");
        check("fn f() { g() }", "rustc --explain E0425");
    }
}

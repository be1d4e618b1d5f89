//! Makes `println!` and its relatives part of the run that is shown.
//!
//! PROBLEM     A handler runs in hundreds of clusters, twice in some, and again for each attempt to
//!             shrink one. What it prints there is of no use.
//! IDEA        Compile a copy whose main file begins with macros of the same names. In the
//!             simulator, they hand their words to the story; elsewhere, they print. They stand in
//!             the line of the first item, so all lines keep their numbers.

use crate::commands::lab::paths;
use crate::commands::lab::snapshot::Snapshot;
use crate::folder::Folder;

const NAMES: [&str; 4] = ["print", "println", "eprint", "eprintln"];

const PRINT: &str = "#[allow(unused_macros)] macro_rules! NAME { () => { NAME!(\"\") }; \
    ($($words:tt)*) => { match format_args!($($words)*) { words => \
    if !::splitbrain::story::printed(words) { ::std::NAME!(\"{words}\") } } }; } ";
const DBG: &str = "#[allow(unused_macros)] macro_rules! dbg { \
    ($value:expr $(,)?) => { match $value { value => { \
    eprintln!(\"{} = {:?}\", stringify!($value), &value); value } } }; \
    ($($other:tt)*) => { ::std::dbg!($($other)*) }; } ";

/// Whether the program prints, apart from the store's server.
pub(crate) fn are_in(snapshot: &Snapshot, folder: &Folder) -> bool {
    let server = paths::home(folder).join("src/server");
    let files = snapshot.files.keys().filter(|it| !it.with_extension("").starts_with(&server));
    let mut lines =
        files.filter(|it| snapshot.is_code(it)).flat_map(|it| snapshot.text(it).lines());
    lines.any(|line| !line.trim_start().starts_with("//") && is_print(line))
}

/// Whether this line of Rust prints.
pub(crate) fn is_print(line: &str) -> bool {
    ["print!", "println!", "dbg!"].iter().any(|name| line.contains(name))
}

/// The main file with the macros.
pub(crate) fn caught_in(main: &str) -> String {
    let is_head =
        |line: &&str| ["//", "#!["].iter().any(|it| line.starts_with(it)) || line.trim().is_empty();
    let (head, rest) =
        main.split_at(main.split_inclusive('\n').take_while(is_head).map(str::len).sum());
    format!("{head}{}{DBG}{rest}", NAMES.map(|name| PRINT.replace("NAME", name)).concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_lines_keep_their_numbers() {
        let copy = caught_in("//! A node.\n\n#![allow(unused)]\nuse a::b;\nfn main() {}\n");
        let lines: Vec<&str> = copy.lines().collect();
        assert!(lines[3].contains("macro_rules! println") && lines[3].ends_with(" use a::b;"));
        assert_eq!((lines[2], lines[4]), ("#![allow(unused)]", "fn main() {}"));
    }
}

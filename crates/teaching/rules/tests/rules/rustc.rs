//! Asks the real compiler about many expressions at once.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use crate::function::{self, ITEMS, SETS};
use crate::generate::Case;

/// Parsing each function in a macro keeps a syntax error from hiding the later ones.
const ISOLATE: &str = "macro_rules! isolate { ($($tokens:tt)*) => { $($tokens)* } }";

const PRINT: &str = r#"fn print(run: &dyn Fn() -> String) {
    match std::panic::catch_unwind(std::panic::AssertUnwindSafe(run)) {
        Ok(value) => println!("{value}"),
        Err(panic) => match panic.downcast_ref::<&str>() {
            Some(message) => println!("panic: {message}"),
            None => println!("panic: {}", panic.downcast_ref::<String>().unwrap()),
        },
    }
}"#;

/// Returns rustc's first error for each case that it rejects, by the case's index.
pub(crate) fn errors(cases: &[&Case]) -> BTreeMap<usize, String> {
    let directory = tempfile::tempdir().expect("there is a temporary directory");
    let mut errors = BTreeMap::new();

    // rustc skips its later passes after an error, so repeat without the cases that have one.
    loop {
        let source = functions(cases, &errors);
        let Err(output) = compile(directory.path(), &source, &["--crate-type=lib", "--emit=mir"])
        else {
            return errors;
        };

        let known = errors.len();
        for line in output.lines().filter(|line| line.contains(": error")) {
            let number = line.split(':').nth(1).and_then(|number| number.parse::<usize>().ok());
            if let Some(index) = number.and_then(|number| number.checked_sub(2)) {
                errors.entry(index).or_insert_with(|| line.to_owned());
            }
        }
        assert!(errors.len() > known, "no case explains these errors:\n{output}");
    }
}

/// Runs each case with each set of inputs, and returns what they print, if all of them compile.
pub(crate) fn results(cases: &[&Case]) -> Option<Vec<String>> {
    let directory = tempfile::tempdir().expect("there is a temporary directory");
    let names: String = (0..cases.len()).map(|index| format!("Node::case_{index}, ")).collect();
    let calls = (0..SETS).map(|set| format!("print(&|| case({}));", function::arguments(set)));

    let source = format!(
        "{}{PRINT} fn main() {{ std::panic::set_hook(Box::new(|_| ())); for case in [{names}] {{ {} }} }}",
        functions(cases, &BTreeMap::new()),
        calls.collect::<String>(),
    );
    compile(directory.path(), &source, &[]).ok()?;

    let output = Command::new(directory.path().join("cases")).output().expect("the program starts");
    Some(String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect())
}

/// The case with index 0 is on line 2.
fn functions(cases: &[&Case], left_out: &BTreeMap<usize, String>) -> String {
    let mut source = format!("{ITEMS} {ISOLATE}\n");

    for (index, case) in cases.iter().enumerate() {
        if !left_out.contains_key(&index) {
            let function = function::source(&format!("case_{index}"), &case.text, case.gives);
            source += &format!("isolate! {{ {function} }}");
        }
        source.push('\n');
    }

    source
}

fn compile(directory: &Path, source: &str, options: &[&str]) -> Result<(), String> {
    fs::write(directory.join("cases.rs"), source).expect("the directory is writable");

    let mut rustc = Command::new("rustc");
    rustc.current_dir(directory).args(options);
    rustc.args(["cases.rs", "--edition=2024", "--error-format=short", "--allow=warnings"]);

    let output = rustc.output().expect("rustc is installed");
    if output.status.success() {
        Ok(())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into())
    }
}

//! Compares verdicts, values and panics with those of rustc.

use std::collections::BTreeMap;

use splitbrain_rules::{ErrorKind, Rule};

use crate::function::{self, SETS};
use crate::generate::{self, Case};
use crate::rustc;

const BATCH: u64 = 4_000;

/// The classes of cases, and how many of each a batch must have.
const CLASSES: [(&str, usize); 6] = [
    ("always gives a value", 1_000),
    ("panics for some input", 150),
    ("type error", 150),
    ("other invalid", 300),
    ("literal out of range", 25),
    ("constant panic", 25),
];

#[test]
#[expect(clippy::print_stdout, reason = "the counts show what the test covers")]
fn generated_expressions_mean_what_they_mean_to_rustc() {
    let batches = if std::env::var_os("SLOW").is_some() { 10 } else { 1 };

    for batch in 0..batches {
        let cases: Vec<Case> = (batch * BATCH..(batch + 1) * BATCH).map(generate::case).collect();
        let counts = compare(&cases);
        println!("batch {batch}: {counts:?}");

        for (class, minimum) in CLASSES {
            assert!(counts.get(class) >= Some(&minimum), "too few of `{class}`: {counts:?}");
        }
        assert!(counts["unsupported"] < cases.len() / 4, "too many are unsupported: {counts:?}");
    }
}

#[test]
fn corners_of_the_language_mean_what_they_mean_to_rustc() {
    let lines = include_str!("corners.txt").lines();
    let texts = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));

    compare(&texts.map(|text| Case { text: text.to_owned(), gives: "bool" }).collect::<Vec<_>>());
}

/// Asserts both guarantees, and returns the number of cases in each class.
pub(crate) fn compare(cases: &[Case]) -> BTreeMap<&'static str, usize> {
    let mut counts = BTreeMap::new();
    let mut accepted: Vec<(&Case, Rule)> = Vec::new();
    let mut invalid: Vec<(&Case, String)> = Vec::new();

    for case in cases {
        let class = match function::compile(&case.text, case.gives) {
            Ok(rule) => {
                let panics =
                    (0..SETS).any(|set| function::evaluate(&rule, set).starts_with("panic"));
                accepted.push((case, rule));
                if panics { "panics for some input" } else { "always gives a value" }
            }
            Err(error) if error.kind == ErrorKind::Invalid => {
                let class = class_of(&error.message);
                invalid.push((case, error.message));
                class
            }
            Err(_) => "unsupported",
        };
        *counts.entry(class).or_default() += 1;
    }

    let differences = [wrongly_rejected(&invalid), wrongly_accepted(&accepted)].concat();
    assert!(
        differences.is_empty(),
        "{} differences:\n{}",
        differences.len(),
        differences.join("\n")
    );
    counts
}

fn class_of(message: &str) -> &'static str {
    match message {
        _ if message.contains("always panic") => "constant panic",
        _ if message.contains("doesn't fit") => "literal out of range",
        _ if message.contains(", found `") => "type error",
        _ => "other invalid",
    }
}

fn wrongly_rejected(invalid: &[(&Case, String)]) -> Vec<String> {
    let errors = rustc::errors(&invalid.iter().map(|(case, _)| *case).collect::<Vec<_>>());
    let compiled = invalid.iter().enumerate().filter(|(index, _)| !errors.contains_key(index));

    compiled
        .map(|(_, (case, message))| {
            format!("{}\n  is a valid {}, but: {message}", case.text, case.gives)
        })
        .collect()
}

fn wrongly_accepted(accepted: &[(&Case, Rule)]) -> Vec<String> {
    let cases: Vec<&Case> = accepted.iter().map(|(case, _)| *case).collect();

    let Some(results) = rustc::results(&cases) else {
        let errors = rustc::errors(&cases);
        assert!(!errors.is_empty(), "the program around the cases does not compile");

        let describe = |(index, error): (usize, String)| {
            format!("{}\n  is accepted, but: {error}", cases[index].text)
        };
        return errors.into_iter().map(describe).collect();
    };
    assert_eq!(results.len(), cases.len() * SETS);

    let mut differences = Vec::new();
    for ((case, rule), real) in accepted.iter().zip(results.chunks(SETS)) {
        let ours: Vec<String> = (0..SETS).map(|set| function::evaluate(rule, set)).collect();

        if !ours.iter().zip(real).all(|(ours, real)| is_alike(ours, real)) {
            differences.push(format!("{}\n  gives {ours:?}, but should give {real:?}", case.text));
        }
    }
    differences
}

/// The message of `clamp` depends on the type and on the version of Rust.
fn is_alike(ours: &str, real: &str) -> bool {
    ours == real
        || ours.starts_with("panic: min > max")
            && real.starts_with("panic: ")
            && real.contains("min")
}

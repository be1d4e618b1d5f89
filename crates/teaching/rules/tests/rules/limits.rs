//! No text causes a panic, a deep recursion or unbounded work.

use fastrand::Rng;
use splitbrain_rules::ErrorKind;

use crate::function::{SETS, compile, evaluate};
use crate::generate::{self, STRAY_TOKENS};

/// Text that nests when it is repeated before and after a value.
const NESTING: [(&str, &str); 28] = [
    ("(", ")"),
    ("{", "}"),
    ("[", "]"),
    ("!", ""),
    ("&", ""),
    ("*", ""),
    ("- ", ""),
    ("||", ""),
    ("|a,b|", ""),
    ("<", ""),
    ("..", ""),
    (".. ", ""),
    ("a=", ""),
    ("if ", ""),
    ("match ", ""),
    ("&mut ", ""),
    ("a::<b,", ""),
    ("1+", ""),
    ("", "?"),
    ("", "()"),
    ("", ".a"),
    ("", "[0]"),
    ("", " as u8"),
    ("Some(", ")"),
    ("a<", ">"),
    ("a<&mut &", ">"),
    ("a@", ""),
    ("a(", ")"),
];

#[test]
fn long_text_is_too_large() {
    assert!(compile(&format!("{:500}", "ready"), "bool").is_ok());

    check_too_large(&format!("{:501}", "ready"), "at most 500 characters");
}

#[test]
fn deep_nesting_is_too_large() {
    for (before, after) in NESTING {
        let times = 495 / (before.len() + after.len());

        check_too_large(&format!("{}1{}", before.repeat(times), after.repeat(times)), "nested");
    }
}

#[test]
fn long_flat_rules_are_not_too_deep() {
    for text in [["term <= last.0"; 12].join(" && "), ["term == 1"; 12].join(" || ")] {
        assert!(compile(&text, "bool").is_ok(), "{text}");
    }
}

/// The page's stack has 1 MB, but its optimized code needs only a fraction of what this build does.
#[test]
fn any_depth_fits_into_a_small_stack() {
    let nest = || {
        for (before, after) in NESTING {
            for times in (4..32).chain((32..128).step_by(8)) {
                let nested = format!("{}a{}", before.repeat(times), after.repeat(times));

                // The text may be read as an expression, a type or a pattern.
                survive(&format!("{{ let a = 1; {nested} }}"), "u8");
                survive(&format!("1 as {nested}"), "u8");
                survive(&format!("matches!(1, {nested})"), "bool");
            }
        }
    };

    std::thread::Builder::new().stack_size(1536 * 1024).spawn(nest).unwrap().join().unwrap();
}

#[test]
fn costly_rules_are_too_large() {
    let two_passes = "mine.iter().enumerate().all(|(i, a)| \
        theirs.iter().enumerate().all(|(j, b)| i != j || a <= b))";
    assert!(compile(two_passes, "bool").is_ok());

    let passes = "a.iter().all(|_| a.iter().all(|_| a.iter().all(|_| ready)))";
    check_too_large(&format!("{{ let a = [{}]; {passes} }}", "1,".repeat(12)), "too long to run");

    for doubled in ["let a = (a, a);", "let a = [a, a];"] {
        check_too_large(
            &format!("{{ let a = 1; {} a == a }}", doubled.repeat(30)),
            "too many parts",
        );
    }

    // Each type is small when it is written, and grows when the next one becomes known.
    let names = ["a", "b", "c", "d", "e", "f", "g"];
    let unknowns = names.map(|name| format!("let {name} = None;")).concat();
    let links = names.windows(2).map(|it| format!("{0} == Some(({1}, {1}, {1}))", it[0], it[1]));
    let links = links.collect::<Vec<_>>().join(" && ");
    check_too_large(&format!("{{ {unknowns} {links} }}"), "too many parts");

    let (value, pattern) = (["step"; 12].join(","), ["0|1|_"; 12].join(","));
    check_too_large(&format!("match ({value}) {{ ({pattern}) => true }}"), "too many cases");
}

#[test]
fn damaged_text_never_causes_a_panic() {
    let odd = [
        "\"", "\\", "'", "/*", "//", "\n", "é", "\u{202e}", "(", ")", "}", "0x", "1e", "b", "r",
        ".0.0",
    ];
    let pieces: Vec<&str> = STRAY_TOKENS.split(' ').chain(odd).collect();

    for seed in 0..5_000 {
        let mut rng = Rng::with_seed(seed);
        let mut case = generate::case(seed);

        for _ in 0..rng.usize(1..4) {
            let start = case.text.floor_char_boundary(rng.usize(..=case.text.len()));
            let end = case.text.floor_char_boundary(start + rng.usize(..4));
            case.text.replace_range(start..end, pieces[rng.usize(..pieces.len())]);
        }
        survive(&case.text, case.gives);
    }
}

/// Runs `text` if it compiles, and otherwise checks that the page can show the error.
fn survive(text: &str, gives: &str) {
    match compile(text, gives) {
        Ok(rule) => (0..SETS).for_each(|set| drop(evaluate(&rule, set))),
        Err(error) => {
            assert!(text.get(error.place.clone()).is_some(), "{text}: {error:?}");
            assert!(!error.message.ends_with('.'), "{text}: {error}");
        }
    }
}

fn check_too_large(text: &str, message: &str) {
    let Err(error) = compile(text, "bool") else { panic!("{text}: accepted") };

    assert_eq!(error.kind, ErrorKind::TooLarge, "{text}: {error}");
    assert!(error.message.contains(message), "{text}: {error}");
}

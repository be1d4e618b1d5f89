//! Mistakes of learners that are not about the exercise itself. Each of them must lead to a short
//! and helpful message.

use std::fs;

use anyhow::{Context, Result, ensure};

use super::{Learner, SOURCE};

/// A mistake in the echo node: the code in place of its answer, the exit status of `check`, and
/// parts of the message.
struct Mistake {
    name: &'static str,
    code: &'static str,
    status: i32,
    says: &'static [&'static str],
}

/// The line that is replaced.
const ANSWER: &str = "        cx.reply(id, Response::EchoOk { echo });\n";
/// Stands for the file and the number of that line.
const PLACE: &str = "echo.rs:LINE";
/// The maximum number of lines of a verdict, which must fit a terminal.
const LINES: usize = 24;

const MISTAKES: [Mistake; 10] = [
    Mistake {
        name: "does not compile",
        code: "cx.reply(id, Response::EchoOk { echo: 7 });",
        status: 3,
        says: &["mismatched types", PLACE],
    },
    Mistake {
        name: "panics",
        code: "let last = echo.chars().nth(500).unwrap();\n\
               cx.reply(id, Response::EchoOk { echo: last.into() });",
        status: 1,
        says: &["NODE-PANIC", PLACE],
    },
    Mistake {
        name: "loops forever",
        code: "while !echo.is_empty() { std::hint::black_box(&echo); }\n\
               cx.reply(id, Response::EchoOk { echo });",
        status: 1,
        says: &["NODE-SPIN", "a handler did not return"],
    },
    Mistake {
        name: "allocates without end",
        // The handler returns, so a slow machine cannot turn this into a timeout.
        code: "std::hint::black_box(vec![1_u8; 1 << 20].leak());\n\
               cx.reply(id, Response::EchoOk { echo });",
        status: 3,
        says: &["memory"],
    },
    Mistake {
        name: "prints",
        code: "println!(\"asked {echo}\");\n\
               cx.reply(id, Response::EchoOk { echo: \"?\".into() });",
        status: 1,
        says: &["printed", "n1: asked Please echo"],
    },
    Mistake {
        name: "sends to itself",
        code: "cx.send(cx.id(), ());\ncx.reply(id, Response::EchoOk { echo });",
        status: 0, // a message to itself does not use the network, and does not count
        says: &["messages per operation 0"],
    },
    Mistake {
        name: "floods",
        code: "for _ in 0..20_000 { cx.broadcast(()); }\ncx.reply(id, Response::EchoOk { echo });",
        status: 1,
        says: &["LIVE-RUNAWAY"],
    },
    Mistake {
        name: "answers twice",
        code: "cx.reply(id, Response::EchoOk { echo: echo.clone() });\n\
               cx.reply(id, Response::EchoOk { echo });",
        status: 1,
        says: &["NODE-REPLY-TWICE", PLACE],
    },
    Mistake {
        name: "answers an unknown request",
        code: "let id = RequestId { sequence: id.sequence + 9_999, ..id };\n\
               cx.reply(id, Response::EchoOk { echo });",
        status: 1,
        says: &["NODE-REPLY-UNKNOWN"],
    },
    Mistake {
        name: "uses the system's clock",
        code: "let now = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap();\n\
               cx.reply(id, Response::EchoOk { echo: format!(\"{echo}{now:?}\") });",
        status: 1,
        says: &["NODE-NONDET"],
    },
];

/// Makes each mistake, and checks the result.
pub(super) fn check(learner: &Learner, solution: &str) -> Result<()> {
    let (before, _) = solution.split_once(ANSWER).context("the echo has another answer")?;
    let place = format!("echo.rs:{}", before.lines().count() + 1);
    for Mistake { name, code, status, says } in MISTAKES {
        fs::write(learner.lab.join(SOURCE), solution.replace(ANSWER, &format!("{code}\n")))
            .with_context(|| format!("write {SOURCE}"))?;
        let (said, took) = learner.check("check", status).with_context(|| name.to_owned())?;
        for part in says.iter().map(|part| if *part == PLACE { &place } else { *part }) {
            ensure!(said.contains(part), "{name}: the message should contain {part:?}:\n{said}");
        }
        let lines = said.lines().count();
        ensure!(lines <= LINES, "{name}: {lines} lines are too many:\n{said}");
        println!("{name:<30} {:<24} {took} s", said.split_whitespace().nth(2).unwrap_or_default());
    }
    Ok(())
}

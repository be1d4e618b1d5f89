//! The `tap` exercise: a host that parses raw frames and replies to ARP requests and pings.
//!
//! A real device needs privileges that not every machine grants, and a real kernel never sends a
//! corrupt frame. The checker therefore replays frames recorded from Linux, along with modified
//! copies. It compares each reply field by field, ignoring values that a host is free to choose.
//! Linux's own replies to the recorded frames pass these checks.
//!
//! Read `wire.rs` first, then `case.rs`, `rules.rs`, `dissect.rs` and `live.rs`.

mod case;
mod dissect;
mod host;
#[cfg(target_os = "linux")]
#[doc(hidden)] // for the program of `splitbrain serve tap`
pub mod live;
mod rules;
#[cfg(test)]
mod tests;
mod wire;

use std::process::ExitCode;

use splitbrain::task::{Draw, Finding, Task, Thousandths};

use case::Case;
pub use host::Host;
use host::New;

/// The exercise's `main` function, which grades the host `H`.
pub fn exercise<H: Host + 'static>() -> ExitCode {
    Replay(host::new::<H>).main()
}

/// The task has no type parameter, so that it is not recompiled after each save.
struct Replay(New);

impl Replay {
    fn main(&self) -> ExitCode {
        splitbrain::task::main(self)
    }
}

impl Task for Replay {
    type Input = Case;
    type Output = Vec<Option<Vec<u8>>>;

    fn name(&self) -> &str {
        "tap"
    }

    fn draw(&self, draw: Draw) -> Case {
        Case::draw(draw)
    }

    fn call(&self, case: &Case) -> Self::Output {
        let mut host = self.0(case.card);
        case.frames.iter().map(|it| host::answer(&mut *host, case.card, &it.bytes)).collect()
    }

    fn check(&self, case: &Case, answers: &Self::Output) -> Option<Finding> {
        let mut pairs = case.frames.iter().zip(answers);
        pairs.find_map(|(frame, answer)| rules::check(case.card, &frame.bytes, answer.as_deref()))
    }

    fn smaller(&self, case: &Case) -> Vec<Case> {
        case.smaller()
    }

    fn describe(&self, case: &Case, answers: Option<&Self::Output>, _: usize) -> Vec<String> {
        let Some((frame, earlier)) = case.frames.split_last() else { return Vec::new() };
        let mut lines = vec![dissect::card(case.card)];
        lines.extend(earlier.last().map(|before| format!("Earlier, it got {}.", before.origin)));
        lines.push(format!("It gets {}:", frame.origin));
        lines.extend(dissect::lines("in", case.card.device, Some(&frame.bytes)));
        if let Some(answer) = answers.and_then(|answers| answers.last()) {
            lines.extend(dissect::lines("out", case.card.device, answer.as_deref()));
        }
        lines
    }

    fn costs(&self, case: &Case, answers: &Self::Output) -> Vec<(&'static str, Thousandths)> {
        let extra = answers.iter().flatten().map(|it| rules::extra_bytes(case.card.device, it));
        vec![("extra-bytes", Thousandths(extra.max().unwrap_or(0) as u64 * 1_000))]
    }
}

//! `echo`: the response must repeat the text of the request.

use splitbrain_core::workload::echo::{Echo, Request, Response};
use splitbrain_core::{History, Operation, Verdict};

use crate::Judge;
use crate::cases::Cases;
use crate::details::Details;

impl Judge for Echo {
    const NEEDS_MESSAGES: bool = false;

    /// Finds `ECHO-WRONG`: the response has another text.
    fn judge(history: &History<Self>) -> Verdict {
        let answer = |(at, operation): (usize, &Operation<Self>)| {
            let Request::Echo { echo: asked } = &operation.request;
            let Some(Response::EchoOk { echo: said }) = operation.response() else { return None };
            Some((at, (asked != said).then(|| [quoted(asked), quoted(said)])))
        };
        judge(history.operations.iter().enumerate().filter_map(answer), history)
    }
}

/// A response, by the index of its operation. If the response is wrong, it comes with the text that
/// was sent and the text that came back.
pub type Answer = (usize, Option<[String; 2]>);

/// Judges the responses.
pub fn judge(answers: impl Iterator<Item = Answer>, details: &dyn Details) -> Verdict {
    let mut verdict = Verdict::default();
    let mut wrong = Cases::new("ECHO-WRONG");
    let mut answered = false;
    for (at, texts) in answers {
        answered = true;
        let Some([asked, said]) = texts else { continue };
        let sentence = || {
            let (process, when) = (details.process(at), details.at_begin(at));
            let (whom, who) = match details.node(at) {
                Some(node) => (format!(" {node}"), format!("{node} said")),
                None => (String::new(), "was told".into()),
            };
            format!("{process} asked{whom}{when} to echo {asked}, and {who} {said}")
        };
        wrong.add(sentence, [at]);
    }
    wrong.into_verdict(&mut verdict);
    if !answered {
        verdict.undecided.push("no request got a response".into());
    }
    verdict
}

/// The text in quotes, with escapes. The end of a long text is cut off, and its length follows: two
/// such texts may differ only in their ends.
pub fn quoted(text: &str) -> String {
    const SHOWN: usize = 60;
    let shown: String = text.chars().take(SHOWN).collect();
    match shown.len() < text.len() {
        true => format!("{shown:?}… ({} bytes)", text.len()),
        false => format!("{shown:?}"),
    }
}

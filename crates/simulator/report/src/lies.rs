//! Marks the false messages of a trace, so that a reader can tell them from honest ones.

use std::borrow::Cow;

use splitbrain_core::{EventKind, MessageId, Remark, Trace};

/// The word before the name of a false message.
const MARK: &str = "LIE ";

/// The trace for a listing or a diagram in a terminal: each message that a lying node has made up
/// or repeated has `LIE` before its name.
pub fn with_lies_marked(trace: &Trace) -> Cow<'_, Trace> {
    let mut marked = Cow::Borrowed(trace);
    for message in lies(trace).filter(|message| message.index() < trace.messages.len()) {
        let text = &mut marked.to_mut().messages[message.index()];
        if text.body.starts_with(&text.label) {
            text.body.insert_str(0, MARK);
        }
        text.label.insert_str(0, MARK);
    }
    marked
}

/// A lie is sent directly after the note about it. After a note about a withheld message, the next
/// message is an honest one.
pub fn lies(trace: &Trace) -> impl Iterator<Item = MessageId> {
    trace.events.windows(2).filter_map(|pair| match (pair[0].kind, pair[1].kind) {
        (EventKind::Note { text }, EventKind::Send { message, .. }) => {
            let is_sent = matches!(Remark::of(trace.text(text)), Some(Remark::Sent(_)));
            (pair[0].lane == pair[1].lane && is_sent).then_some(message)
        }
        _ => None,
    })
}

//! Lines of JSON: the bodies of Maelstrom's messages.

use splitbrain_core::Outcome;
use splitbrain_core::workload::Workload;
use splitbrain_maelstrom::protocol::{Head, shown, with_field};
use splitbrain_maelstrom::read_answer;

use super::{Answer, Dialect, Parsed};

pub(in crate::chaos) fn dialect<W: Workload>() -> Dialect<W> {
    Dialect { write: write::<W>, read: read::<W> }
}

/// Reads whether a request outside the history has succeeded.
pub(in crate::chaos) fn success(bytes: &[u8]) -> Parsed<bool> {
    Ok(line(bytes)?.map(|(length, (head, _))| (length, head.kind != "error")))
}

fn write<W: Workload>(request: &W::Request, number: u64, to: &mut Vec<u8>) {
    let body = serde_json::to_string(request).expect("a request has a JSON form");
    to.extend_from_slice(with_field(body, "msg_id", number).as_bytes());
    to.push(b'\n');
}

fn read<W: Workload>(bytes: &[u8], request: &W::Request, number: u64) -> Answer<W> {
    let Some((length, (head, body))) = line(bytes)? else { return Ok(None) };
    if let Some(other) = head.in_reply_to.filter(|other| *other != number) {
        return Err(format!(
            "the server replied to message {other}, but the pending message is {number}"
        ));
    }
    let outcome = match read_answer::<W>(request, &head, body)? {
        Ok(response) => Outcome::Ok(response),
        Err((code, text)) if code.is_definite() => Outcome::Failed { code, text },
        Err(_) => Outcome::Unknown,
    };
    Ok(Some((length, outcome)))
}

fn line(bytes: &[u8]) -> Parsed<(Head<'_>, &str)> {
    let Some(end) = bytes.iter().position(|byte| *byte == b'\n') else { return Ok(None) };
    let line = bytes[..end].trim_ascii();
    let wrong = |why: &str| {
        let hint =
            if line.starts_with(b"-") { "does the server need --protocol redis?" } else { why };
        format!("its response `{}` is not JSON with a `type` field ({hint})", shown(line))
    };
    let body = std::str::from_utf8(line).map_err(|_| wrong("not UTF-8"))?;
    let head = Head::parse(body).map_err(|malformed| wrong(&malformed.why))?;
    Ok(Some((end + 1, (head, body))))
}

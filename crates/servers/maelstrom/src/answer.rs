//! Parses the answers of nodes, each together with its request.

use serde::Deserialize;
use splitbrain_core::ErrorCode;
use splitbrain_core::workload::Workload;

use crate::protocol::{Head, shown};

/// An answer: a response, or an error with its code and text.
pub(crate) type Answer<W> = Result<<W as splitbrain_core::Api>::Response, (ErrorCode, String)>;

/// Parses `body`, the answer to `request`.
///
/// # Errors
/// When `body` is neither a response to this request nor an error; the sentence says why.
pub fn read<W: Workload>(
    request: &W::Request,
    head: &Head<'_>,
    body: &str,
) -> Result<Answer<W>, String> {
    let asked = serde_json::to_string(request).unwrap_or_default();
    let wrong = |why: String| {
        let answer = shown(body.as_bytes());
        format!("it answered `{asked}` with `{answer}`: {why} (see Maelstrom's doc/workloads.md)")
    };
    if head.kind == "error" {
        let text = head.text.as_deref().unwrap_or("").to_owned();
        return match head.code {
            Some(code) => Ok(Err((ErrorCode(code), text))),
            None => Err(wrong("an error must have a numeric `code`".into())),
        };
    }
    let expected =
        Head::parse(&asked).map_or_else(|_| String::new(), |it| format!("{}_ok", it.kind));
    if head.kind != expected {
        return Err(wrong(format!("expected the type `{expected}`, or `error`")));
    }
    if W::HAS_REGISTERS && reads_nothing(body) {
        return Ok(Err((ErrorCode::KEY_DOES_NOT_EXIST, String::new())));
    }
    serde_json::from_str(body).map(Ok).map_err(|error| wrong(error.to_string()))
}

/// Whether the answer to a read has the value `null`. Some programs send it in place of an error
/// when the key does not exist.
fn reads_nothing(body: &str) -> bool {
    #[derive(Deserialize)]
    struct Read {
        value: (),
    }
    serde_json::from_str(body).is_ok_and(|Read { value: () }| true)
}

#[cfg(test)]
mod tests {
    use splitbrain_core::workload::lin_kv::LinKv;

    use super::*;
    use splitbrain_core::workload::lin_kv::{Request, Response};

    #[test]
    fn a_read_of_null_finds_no_value() {
        let answer = |body: &str| {
            read::<LinKv>(&Request::Read { key: 1 }, &Head::parse(body).unwrap(), body)
        };
        let missing = ErrorCode::KEY_DOES_NOT_EXIST;
        assert_eq!(answer(r#"{"type":"read_ok","value":null}"#), Ok(Err((missing, "".into()))));
        let seven = Ok(Ok(Response::ReadOk { value: 7 }));
        assert_eq!(answer(r#"{"type":"read_ok","value":7}"#), seven);
        assert!(answer(r#"{"type":"read_ok"}"#).unwrap_err().contains("missing field `value`"));
    }
}

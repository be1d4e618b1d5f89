//! Requests in words, as scenarios and the stage have them.

use super::Workload;

/// Reads a request as people write it and as diagrams show it: `write x=1`, `cas x: 1 2`, `add 3`.
/// Every request can also be written as JSON.
#[doc(hidden)]
pub fn read_request<W: Workload>(text: &str) -> Result<W::Request, String> {
    let wrong = |why: &dyn ToString| {
        format!("{text:?} is not a valid {} request: {}", W::NAME, why.to_string())
    };
    if text.starts_with('{') {
        return serde_json::from_str(text).map_err(|why| wrong(&why));
    }
    let (verb, numbers) = words(text);
    let known = W::SCENARIO_REQUESTS.iter().find(|(name, _)| *name == verb);
    known.and_then(|(_, make)| make(&numbers?)).ok_or_else(|| {
        let verbs: Vec<&str> = W::SCENARIO_REQUESTS.iter().map(|(name, _)| *name).collect();
        wrong(&if verbs.is_empty() {
            "use JSON".into()
        } else {
            format!("use {}", verbs.join(", "))
        })
    })
}

/// The first word of a request, and the numbers after it. A key or a node stands for its
/// number.
fn words(text: &str) -> (&str, Option<Vec<u64>>) {
    let mut words = text.split([' ', '=', ':', '→']).filter(|word| !word.is_empty());
    let number = |word: &str| match word {
        "x" => Some(0),
        "y" => Some(1),
        "z" => Some(2),
        other => other.trim_start_matches(['k', 'n']).parse().ok(),
    };
    (words.next().unwrap_or_default(), words.map(number).collect())
}

#[cfg(test)]
mod tests {
    use crate::workload::echo::Echo;
    use crate::workload::lin_kv::{LinKv, Request};

    use super::*;

    #[test]
    fn a_request_is_words_or_json() {
        let cas = Ok(Request::Cas { key: 1, from: 2, to: 3 });
        assert_eq!(read_request::<LinKv>("cas y: 2→3"), cas);
        assert_eq!(read_request::<LinKv>(r#"{"type": "cas", "key": 1, "from": 2, "to": 3}"#), cas);
        let wrong = "\"wrte x=1\" is not a valid lin-kv request: use read, write, cas";
        assert_eq!(read_request::<LinKv>("wrte x=1"), Err(wrong.into()));
        assert!(read_request::<LinKv>("write x").is_err());
        assert!(read_request::<Echo>("echo 1").unwrap_err().ends_with("use JSON"));
    }
}

//! The requests of `lin-kv`, and the answers of the built-in server.
//!
//! PROBLEM     A lost write shows only if somebody reads the key later, before the next write. And
//!             a judge needs long for keys with thousands of operations.
//! IDEA        Some dozen keys are in use at a time, each for several seconds. Then another one
//!             takes its place. At the end of the run, all keys are read once more.

use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{ErrorCode, Outcome, Rng};

use super::source::{Last, Source};

/// The number of keys in use at any moment.
const KEYS_AT_ONCE: usize = 24;
/// The number of operations on one key.
const OPERATIONS_PER_KEY: u32 = 80;

/// Draws the requests of all clients.
#[derive(Debug)]
pub(super) struct Requests {
    rng: Rng,
    used: Vec<Used>,
    /// The number of keys so far.
    keys: u64,
    /// Whether some writes are compare-and-sets.
    pub(super) compares: bool,
    /// The last value that was written. Each value is written once.
    value: u64,
}

/// A key in use.
#[derive(Clone, Copy, Debug)]
struct Used {
    key: u64,
    operations: u32,
    /// The value of the last write, for a compare-and-set.
    last: u64,
}

impl Requests {
    pub(super) const fn new(rng: Rng) -> Self {
        Self { rng, used: Vec::new(), keys: 0, compares: true, value: 0 }
    }
}

impl Source<LinKv> for Requests {
    fn next(&mut self) -> Request {
        let place = usize::try_from(self.rng.below(KEYS_AT_ONCE as u64)).unwrap_or(0);
        let is_over = |used: &Used| used.operations >= OPERATIONS_PER_KEY;
        if self.used.get(place).is_none_or(is_over) {
            let place = place.min(self.used.len());
            let fresh = Used { key: self.keys, operations: 0, last: 0 };
            self.used.splice(place..self.used.len().min(place + 1), [fresh]);
            self.keys += 1;
        }
        let place = place.min(self.used.len() - 1);
        let Used { key, operations, last } = &mut self.used[place];
        *operations += 1;
        let kind = self.rng.below(5);
        if kind < 2 {
            return Request::Read { key: *key };
        }
        self.value += 1;
        let from = std::mem::replace(last, self.value);
        let (key, value) = (*key, self.value);
        if kind < 4 || !self.compares {
            Request::Write { key, value }
        } else {
            Request::Cas { key, from, to: value }
        }
    }

    fn last(&self, _: usize) -> Last<Request> {
        Last::Shared((0..self.keys).map(|key| Request::Read { key }).collect())
    }
}

/// Reads the answer to a request. Returns its length and its meaning; `None` if it is not complete.
pub(super) fn read(bytes: &[u8], request: &Request) -> Option<(usize, Outcome<Response>)> {
    let end = bytes.windows(2).position(|end| end == b"\r\n")?;
    let (line, length) = (String::from_utf8_lossy(&bytes[..end]), end + 2);
    let failed = |code, text: &str| Outcome::Failed { code, text: text.into() };
    let outcome = match (line.split_at_checked(1)?, request) {
        (("+", _), Request::Write { .. }) => Outcome::Ok(Response::WriteOk),
        (("+", _), Request::Cas { .. }) => Outcome::Ok(Response::CasOk),
        (("$", "-1"), Request::Read { .. }) => failed(ErrorCode::KEY_DOES_NOT_EXIST, ""),
        (("$", "-1"), _) => failed(ErrorCode::PRECONDITION_FAILED, ""),
        (("$", digits), _) => {
            let whole = length + digits.parse::<usize>().ok()? + 2;
            let value = String::from_utf8_lossy(bytes.get(length..whole - 2)?);
            // Clients write only numbers. Any other value counts as a number that no client writes,
            // so that the judge reports it.
            let value = value.parse().unwrap_or(u64::MAX);
            return (bytes.len() >= whole)
                .then_some((whole, Outcome::Ok(Response::ReadOk { value })));
        }
        (("-", text), _) if text.starts_with("CLUSTERDOWN") => {
            failed(ErrorCode::TEMPORARILY_UNAVAILABLE, text)
        }
        _ => Outcome::Unknown,
    };
    Some((length, outcome))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_read_when_they_are_complete() {
        let get = Request::Read { key: 1 };
        let whole = b"$2\r\n17\r\n+OK\r\n";
        for length in 0..8 {
            assert_eq!(read(&whole[..length], &get), None, "{length} bytes");
        }
        assert_eq!(read(whole, &get), Some((8, Outcome::Ok(Response::ReadOk { value: 17 }))));
        let set = Request::Write { key: 1, value: 2 };
        assert_eq!(read(&whole[8..], &set), Some((5, Outcome::Ok(Response::WriteOk))));
        let code = |bytes: &[u8], request| match read(bytes, request) {
            Some((_, Outcome::Failed { code, .. })) => Some(code),
            _ => None,
        };
        assert_eq!(code(b"$-1\r\n", &get), Some(ErrorCode::KEY_DOES_NOT_EXIST));
        assert_eq!(
            code(b"-CLUSTERDOWN no\r\n", &set),
            Some(ErrorCode::TEMPORARILY_UNAVAILABLE),
            "nothing was written"
        );
        assert_eq!(read(b"-UNKNOWN no\r\n", &set), Some((13, Outcome::Unknown)));
    }

    #[test]
    fn a_key_is_used_for_a_while_and_every_value_is_new() {
        let mut requests = Requests::new(Rng::new(1));
        let mut values = std::collections::BTreeSet::new();
        let mut per_key = std::collections::BTreeMap::new();
        for _ in 0..20_000 {
            let request = requests.next();
            *per_key.entry(request.key()).or_insert(0) += 1;
            if let Request::Write { value, .. } | Request::Cas { to: value, .. } = request {
                assert!(values.insert(value));
            }
        }
        assert!(per_key.values().all(|count| *count <= OPERATIONS_PER_KEY));
        assert_eq!(per_key.len() as u64, requests.keys);
    }
}

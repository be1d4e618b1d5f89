//! The slots of Redis Cluster: redirections, and transactions whose keys stay in one slot.
//!
//! PROBLEM     Other servers know only keys that are numbers, and nothing says beforehand that a
//!             server is a Redis Cluster.
//! IDEA        Its answers do. From then on, transactions use new keys in a few groups, and the
//!             keys of a group have the same hash tag, as in `{3}1000019`.

use splitbrain_core::workload::txn_list_append::{Op, Request};

/// The first key with a tag, and the number of tags.
const FIRST: u64 = 1_000_000_000;
const GROUPS: u64 = 8;

/// The name of a key in a transaction.
pub(super) fn name(key: u64) -> String {
    if key < FIRST { key.to_string() } else { format!("{{{}}}{key}", key % GROUPS) }
}

/// The slot and the port in each redirection of an answer: `-MOVED 3999 127.0.0.1:6381`.
fn redirections(answer: &[u8]) -> impl Iterator<Item = (&str, u16)> {
    answer.split(|byte| *byte == b'\n').filter_map(|line| {
        let (slot, address) =
            str::from_utf8(line.strip_prefix(b"-MOVED ")?).ok()?.split_once(' ')?;
        Some((slot, address.trim_end().rsplit(':').next()?.parse().ok()?))
    })
}

/// The port of the server to which an answer sends the whole request.
pub(in crate::chaos) fn moved_to(answer: &[u8]) -> Option<u16> {
    redirections(answer).next().map(|(_, port)| port).filter(|_| !has_several(answer))
}

/// Whether an answer shows that the keys of a transaction have several slots.
pub(in crate::chaos) fn has_several(answer: &[u8]) -> bool {
    let first = redirections(answer).next();
    redirections(answer).any(|other| Some(other) != first)
        || answer.split(|byte| *byte == b'\n').any(|line| line.starts_with(b"-CROSSSLOT"))
}

/// The same transaction on the keys of a group, which this number chooses.
pub(in crate::chaos) fn in_group(Request::Txn { mut txn }: Request, number: u64) -> Request {
    for Op::Read { key, .. } | Op::Append { key, .. } in &mut txn {
        *key = FIRST + *key * GROUPS + number % GROUPS;
    }
    Request::Txn { txn }
}

/// The reads that replace a last read: one for each group, and one for each key without a tag.
pub(in crate::chaos) fn last_reads(read: &Request) -> Vec<Request> {
    let Request::Txn { txn } = read;
    let alone = txn.iter().map(|op| Request::Txn { txn: vec![op.clone()] });
    (0..GROUPS).map(|group| in_group(read.clone(), group)).chain(alone).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_follows_a_redirection_only_as_a_whole() {
        let moved = |slot| format!("-MOVED {slot} 127.0.0.1:7002\r\n");
        assert_eq!(
            moved_to(format!("+OK\r\n{0}{0}-EXECABORT\r\n", moved(5)).as_bytes()),
            Some(7_002)
        );
        let several = format!("+OK\r\n{}{}", moved(5), moved(6));
        assert!(has_several(several.as_bytes()) && moved_to(several.as_bytes()).is_none());
        assert!(has_several(b"+QUEUED\r\n-CROSSSLOT Keys\r\n") && !has_several(b"-MOVED\r\n"));
    }

    #[test]
    fn the_keys_of_a_transaction_share_their_tag() {
        let txn = vec![Op::Read { key: 0, list: None }, Op::Append { key: 2, element: 1 }];
        let Request::Txn { txn } = in_group(Request::Txn { txn }, 11);
        let names = txn.iter().map(|(Op::Read { key, .. } | Op::Append { key, .. })| name(*key));
        assert_eq!(names.collect::<Vec<_>>(), ["{3}1000000003", "{3}1000000019"]);
    }
}

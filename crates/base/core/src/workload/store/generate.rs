//! What the clients of a store ask.
//!
//! IDEA        Each kind of key shows one kind of error best. A register (x, z, k4, …) shows an old
//!             value. A list of numbers (y, k3, k5, …) shows a write that is lost or executed
//!             twice, and the order of transactions. Accounts (a0 to a5) show half a transaction.

use super::op::OK;
use super::{Op, Request, Response, Store, Value};
use crate::NodeId;
use crate::workload::{Draw, Fact, Spelling, Workload, key_name};

/// The keys of the accounts.
pub const ACCOUNTS: [&str; 6] = ["a0", "a1", "a2", "a3", "a4", "a5"];
/// Each account begins at 0, and has this much credit.
const FLOOR: i64 = -30;
/// New keys replace the old ones after so many requests, so that lists stay short.
const ERA: u32 = 1_000;
const KEYS_MAX: u64 = 64;
const LENGTH_MAX: u64 = 10;
/// So many clients in a row share the last reads of all keys.
const LAST_READERS: u64 = 3;
/// Under load, values are so long that moving them is most of a machine's work.
const LOAD_BYTES: usize = 1_000;

impl Workload for Store {
    const NAME: &'static str = "store";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("read", |words| words.try_into().ok().map(|[key]: [u64; 1]| one(read(key)))),
        ("write", |words| words.try_into().ok().map(|[key, to]: [u64; 2]| one(write(key, to)))),
        ("append", |words| words.try_into().ok().map(|[key, it]: [u64; 2]| one(append(key, it)))),
        ("join", |words| node(words).map(Request::Join)),
        ("leave", |words| node(words).map(Request::Leave)),
    ];

    fn generate(draw: Draw) -> Request {
        let mut rng = draw.key.derive(u64::MAX).derive(draw.index.into()).rng();
        let length = draw.sizes.transaction.map_or(1, u64::from).min(LENGTH_MAX);
        match if length < 2 { 0 } else { rng.below(10) } {
            0..=2 => one(single(draw)),
            3..=6 => {
                let count = rng.between(2, length);
                let op = |at| {
                    let key = first_key(draw) + rng.below(keys(draw) / 2) * 2 + 1;
                    if rng.below(2) == 0 { read(key) } else { append(key, value(draw) + at) }
                };
                Request::Txn((0..count).map(op).collect())
            }
            7 | 8 => {
                let payer = *rng.pick(&ACCOUNTS);
                let others: Vec<&str> = ACCOUNTS.into_iter().filter(|it| *it != payer).collect();
                let amount = rng.between(1, 20).cast_signed();
                // The operation that can fail comes last, so the first one must be undone.
                Request::Txn(vec![
                    Op::Add { key: (*rng.pick(&others)).into(), amount, floor: None },
                    Op::Add { key: payer.into(), amount: -amount, floor: Some(FLOOR) },
                ])
            }
            _ => audit(),
        }
    }

    /// Half of the users read a register, and the others write it. Longer transactions stay.
    fn for_key(request: Request, key: u64) -> Request {
        let Request::Txn(ops) = &request else { return request };
        match &ops[..] {
            [Op::Read { .. }] => one(read(2 * key)),
            [Op::Write { value, .. } | Op::Append { value, .. } | Op::Cas { to: value, .. }] => {
                let value = value.clone() + &" ".repeat(LOAD_BYTES.saturating_sub(value.len()));
                one(Op::Write { key: key_name(2 * key), value })
            }
            _ => request,
        }
    }

    fn last(draw: Draw) -> Option<Request> {
        let has_accounts = draw.sizes.transaction.is_some_and(|length| length > 1);
        let turn = u64::from(draw.index) % (LAST_READERS + u64::from(has_accounts));
        let key = first_key(draw) + (keys(draw) - 1).saturating_sub(turn);
        Some(if turn == LAST_READERS { audit() } else { one(read(key)) })
    }

    fn follow_up(request: &Request, _: &Response) -> Option<Request> {
        let Request::Txn(ops) = request else { return None };
        let key = key_number(ops.first()?.key())?;
        (key % KEYS_MAX >= LAST_READERS).then(|| one(read(key - LAST_READERS)))
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Txn(ops) if ops.iter().all(Op::is_read))
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Txn(_) if *request == audit() => "read all accounts".into(),
            Request::Txn(ops) => {
                ops.iter().map(|op| format!("{op:?}")).collect::<Vec<_>>().join(", ")
            }
            Request::Join(node) => format!("join {node}"),
            Request::Leave(node) => format!("leave {node}"),
        }
    }

    fn describe_response(response: &Response) -> String {
        let Response::TxnOk(results) = response else { return String::new() };
        let shown = |result: &Value| match result.as_deref() {
            Some(list) if list.ends_with(' ') && !list.ends_with("  ") => {
                format!("{{{}}}", list.trim_end())
            }
            Some(OK) if results.len() == 1 => String::new(),
            Some(text) => text.trim_end().into(),
            None if results.len() > 1 => "-".into(),
            None => "no value".into(),
        };
        results.iter().map(shown).collect::<Vec<_>>().join(", ")
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        let Request::Txn(ops) = request else { return Vec::new() };
        let result = |at: usize| match response? {
            Response::TxnOk(results) => results.get(at)?.as_deref(),
            Response::JoinOk | Response::LeaveOk => None,
        };
        ops.iter().enumerate().filter_map(|(at, op)| fact(op, result(at))).collect()
    }
}

fn fact(op: &Op, result: Option<&str>) -> Option<Fact> {
    let key = key_number(op.key())?;
    match op {
        Op::Write { value, .. } | Op::Cas { to: value, .. } => {
            Some(Fact::Writes { key, value: number(value)? })
        }
        Op::Append { value, .. } => number(value).map(Fact::Adds),
        Op::Read { .. } if key % 2 == 0 => Some(Fact::Reads { key, value: number(result?)? }),
        Op::Read { .. } => {
            let list = elements(result?)?;
            (0..list.len())
                .find(|at| list[..*at].contains(&list[*at]))
                .map(|at| Fact::SeesTwice(list[at]))
        }
        Op::Delete { .. } | Op::Add { .. } => None,
    }
}

/// The number of a register or a list.
pub fn key_number(key: &str) -> Option<u64> {
    let number = match key {
        "x" => 0,
        "y" => 1,
        "z" => 2,
        other => other.strip_prefix('k')?.parse().ok().filter(|it| key_name(*it) == key)?,
    };
    Some(number)
}

/// The number in a register, or in an append.
pub fn number(value: &str) -> Option<u64> {
    value.split(' ').next()?.parse().ok()
}

/// The numbers in a list.
pub fn elements(list: &str) -> Option<Vec<u64>> {
    list.strip_suffix(' ')?.split(' ').map(|element| element.parse().ok()).collect()
}

/// An operation by itself. A compare-and-set expects what the last write has planned.
fn single(draw: Draw) -> Op {
    let plan = |draw: Draw| {
        let mut rng = draw.rng();
        (first_key(draw) + rng.below(keys(draw)), rng.below(6))
    };
    match plan(draw) {
        (key, 0..=2) => read(key),
        (key, _) if key % 2 == 1 => append(key, value(draw)),
        (key, 3 | 4) => write(key, value(draw)),
        (key, _) => {
            let mut earlier = (1..64).filter_map(|back| draw.earlier(back));
            let from = earlier.find(|it| matches!(plan(*it), (of, 3..) if of == key));
            let (from, to) = (from.map_or(0, value).to_string(), value(draw).to_string());
            Op::Cas { key: key_name(key), from, to }
        }
    }
}

fn keys(draw: Draw) -> u64 {
    draw.sizes.keys.map_or(4, u64::from).clamp(2, KEYS_MAX)
}

fn first_key(draw: Draw) -> u64 {
    u64::from(draw.index / ERA) * KEYS_MAX
}

/// The first of the values that only this request writes. A story finds a value in messages by its
/// digits, so values are larger than the usual terms and indexes.
fn value(draw: Draw) -> u64 {
    (u64::from(draw.index) + 100) * LENGTH_MAX
}

fn node(words: &[u64]) -> Option<NodeId> {
    let [number] = *words else { return None };
    u16::try_from(number.checked_sub(1)?).ok().map(NodeId)
}

fn one(op: Op) -> Request {
    Request::Txn(vec![op])
}

fn audit() -> Request {
    Request::Txn(ACCOUNTS.map(|key| Op::Read { key: key.into() }).into())
}

fn read(key: u64) -> Op {
    Op::Read { key: key_name(key) }
}

fn write(key: u64, value: u64) -> Op {
    Op::Write { key: key_name(key), value: value.to_string() }
}

fn append(key: u64, element: u64) -> Op {
    Op::Append { key: key_name(key), value: format!("{element} ") }
}

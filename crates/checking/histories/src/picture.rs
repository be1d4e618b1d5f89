//! Histories in the form of text pictures, for tests:
//!
//! ```text
//! c1 n1  |-w1-|
//! c2 n2         |-w2-->            never ends
//! c3 n1         |-w3-?             gives up
//! c4 n3           |-r1-| |-!r2-|   the second belongs to the last phase
//! ```
//!
//! Each column is 10 ms. The text between the bars depends on the workload.

use splitbrain_core::workload::{
    bank, broadcast, cache, chat, contracts, dht, echo, g_counter, g_set, kafka, ledger, lin_kv,
    pn_counter, txn_list_append, txn_rw_register, unique_ids,
};
use splitbrain_core::{
    Api, ErrorCode, History, Operation, Outcome, ProcessId, SharedSort, Stamp, Time, ms,
};

/// A workload with a notation for its operations.
pub(crate) trait Drawn: Api {
    /// Parses the request, and the outcome if the operation ends.
    fn parse(text: &str) -> (Self::Request, Outcome<Self::Response>);
}

/// Parses a picture.
pub(crate) fn history<W: Drawn>(picture: &str) -> History<W> {
    let rows: Vec<&str> = picture.lines().map(str::trim_start).collect();
    let mut operations = Vec::new();
    for (number, row) in rows.iter().enumerate() {
        let stamp = |column: usize| Stamp {
            order: u32::try_from(column * rows.len() + number).unwrap(),
            at: Time::ZERO + ms(10 * column as u64),
        };
        let mut names = row.split_whitespace();
        let process: u32 = names.next().unwrap().strip_prefix('c').unwrap().parse().unwrap();
        let node = names.next().unwrap().parse().unwrap();
        let mut at = row.find('|').unwrap();
        while row[at..].starts_with('|') {
            let end = at + 1 + row[at + 1..].find(['|', '>', '?']).expect("an operation ends");
            let text = row[at + 1..end].trim_matches('-');
            let (request, outcome) = W::parse(text.trim_start_matches('!'));
            let (completed, outcome) = match &row[end..=end] {
                "|" => (Some(stamp(end)), outcome),
                "?" => (Some(stamp(end)), Outcome::Unknown),
                _ => (None, Outcome::Unknown),
            };
            operations.push(Operation {
                process: ProcessId(process - 1),
                node,
                request,
                invoked: stamp(at),
                completed,
                outcome,
                last: text.starts_with('!'),
            });
            at = row[end + 1..].find('|').map_or(row.len(), |next| end + 1 + next);
        }
    }
    operations.shared_sort_by_key(|operation| operation.invoked.order);
    History { operations }
}

fn failed<T>(code: ErrorCode) -> Outcome<T> {
    Outcome::Failed { code, text: String::new() }
}

/// Removes a final `!`, which marks a definite failure.
fn failing<R>(text: &str, response: R) -> (&str, Outcome<R>) {
    match text.strip_suffix('!') {
        Some(text) => (text, failed(ErrorCode::TEMPORARILY_UNAVAILABLE)),
        None => (text, Outcome::Ok(response)),
    }
}

fn numbers(list: &str) -> Vec<u64> {
    list.split(',').filter(|item| !item.is_empty()).map(|item| item.parse().unwrap()).collect()
}

/// `w1`, `r1`, `rnil` and `c1:2` are operations on the key x. `y/r1` reads the key y, and `z/r1`
/// the key z. `w1!` fails. `c1:2!` finds another value, and `c1:2!nil` finds none.
impl Drawn for lin_kv::LinKv {
    fn parse(text: &str) -> (lin_kv::Request, Outcome<lin_kv::Response>) {
        use lin_kv::{Request, Response};
        let (key, text) = match text.split_once('/') {
            None => (0, text),
            Some((key, text)) => ("xyz".find(key).expect("a key is called x, y or z"), text),
        };
        let key = key as u64;
        let (kind, rest) = text.split_at(1);
        match kind {
            "w" => {
                let (value, outcome) = failing(rest, Response::WriteOk);
                (Request::Write { key, value: value.parse().unwrap() }, outcome)
            }
            "r" if rest == "nil" => (Request::Read { key }, failed(ErrorCode::KEY_DOES_NOT_EXIST)),
            "r" => {
                let value = rest.parse().unwrap_or(0);
                (Request::Read { key }, Outcome::Ok(Response::ReadOk { value }))
            }
            _ => {
                let (rest, outcome) = match rest.split_once('!') {
                    None => (rest, Outcome::Ok(Response::CasOk)),
                    Some((rest, "nil")) => (rest, failed(ErrorCode::KEY_DOES_NOT_EXIST)),
                    Some((rest, _)) => (rest, failed(ErrorCode::PRECONDITION_FAILED)),
                };
                let (from, to) = rest.split_once(':').unwrap();
                let (from, to) = (from.parse().unwrap(), to.parse().unwrap());
                (Request::Cas { key, from, to }, outcome)
            }
        }
    }
}

/// `a1`, `a1!` (fails), `r1,2`.
impl Drawn for g_set::GSet {
    fn parse(text: &str) -> (g_set::Request, Outcome<g_set::Response>) {
        use g_set::{Request, Response};
        if let Some(list) = text.strip_prefix('r') {
            return (Request::Read, Outcome::Ok(Response::ReadOk { value: numbers(list) }));
        }
        let (element, outcome) = failing(&text[1..], Response::AddOk);
        (Request::Add { element: element.parse().unwrap() }, outcome)
    }
}

/// `p3:7` pays coin 3 to 7, and `p3:7!` is refused. `r3:7,4:8` shows two payments.
impl Drawn for ledger::Ledger {
    fn parse(text: &str) -> (ledger::Request, Outcome<ledger::Response>) {
        use ledger::{Payment, Request, Response};
        let payment = |text: &str| {
            let (coin, to) = text.split_once(':').unwrap();
            Payment { coin: coin.parse().unwrap(), to: to.parse().unwrap() }
        };
        if let Some(list) = text.strip_prefix('r') {
            let payments = list.split(',').filter(|item| !item.is_empty()).map(payment).collect();
            return (Request::Read, Outcome::Ok(Response::ReadOk { payments }));
        }
        let (text, outcome) = failing(&text[1..], Response::PayOk);
        (Request::Pay(payment(text)), outcome)
    }
}

/// `w7v1` writes x=7, which becomes version 1, and `r7v1` reads this row. `r7v1@20` reads a row
/// that the database had at 20 ms, and not at the start. `w7v1!` is refused, and `r0v0!nil` finds
/// no key. In `y/r7v1` the request is for y, but the row is still that of x.
impl Drawn for cache::Cache {
    fn parse(text: &str) -> (cache::Request, Outcome<cache::Response>) {
        use cache::{Request, Response};
        let (key, text) = text.strip_prefix("y/").map_or((0, text), |text| (1, text));
        let (row, error) = text[1..].split_once('!').unzip();
        let numbers = numbers(&row.unwrap_or(&text[1..]).replace(['v', '@'], ","));
        let (value, at_ns) = (numbers[0], numbers.get(2).unwrap_or(&0) * 1_000_000);
        let row =
            serde_json::json!({"key": 0, "value": value, "version": numbers[1], "at_ns": at_ns});
        let row = serde_json::from_value(row).unwrap();
        let (request, response) = match &text[..1] {
            "r" => (Request::Read { key }, Response::ReadOk { row }),
            _ => (Request::Write { key, value }, Response::WriteOk { row }),
        };
        match error {
            None => (request, Outcome::Ok(response)),
            Some("nil") => (request, failed(ErrorCode::KEY_DOES_NOT_EXIST)),
            Some(_) => (request, failed(ErrorCode::TEMPORARILY_UNAVAILABLE)),
        }
    }
}

/// `s7` stores 7, and `s7!` is refused. `f7=7` looks up the key of 7 and finds 7, and `f7=` finds
/// nothing.
impl Drawn for dht::Dht {
    fn parse(text: &str) -> (dht::Request, Outcome<dht::Response>) {
        use dht::{Request, Response};
        if let Some(find) = text.strip_prefix('f') {
            let (key, value) = find.split_once('=').unwrap();
            let request = Request::Find { key: dht::hash(key.parse().unwrap()) };
            return (request, Outcome::Ok(Response::FindOk { value: value.parse().ok() }));
        }
        let (text, outcome) = failing(&text[1..], Response::StoreOk);
        (Request::Store { value: text.parse().unwrap() }, outcome)
    }
}

/// `7p12:5` is transaction 7, in which 1 pays 5 coins to 2. In the same way, `d` is a deposit, `f`
/// releases it, `t12:9` gives 9 tokens to 2 and to itself, `s1:5` steals from the escrow, `k1:5`
/// tries the same with the token, and `l1` is an endless loop. The answer is `done` with gas 10.
/// `=r` reverts, `=g` is out of gas, `=x` refuses, and a number after the letter is the gas:
/// `7p12:5=d12`. `7p12:5!` fails.
///
/// `r7,8r9/1=5,2t=9#3` shows that transaction 7 was done, and 8 reverted with gas 9. Afterwards, 1
/// has 5 coins, 2 has 9 tokens, and the digest is 3. All other accounts are as at the beginning.
impl Drawn for contracts::Contracts {
    fn parse(text: &str) -> (contracts::Request, Outcome<contracts::Response>) {
        use contracts::{Request, Response};
        if let Some(read) = text.strip_prefix('r') {
            let (read, digest) = read.split_once('#').unwrap_or((read, "0"));
            let (receipts, changes) = read.split_once('/').unwrap_or((read, ""));
            let receipts = receipts.split(',').filter(|item| !item.is_empty()).map(receipt);
            let digest = digest.parse().unwrap();
            let (receipts, holdings) = (receipts.collect(), holdings(changes));
            return (Request::Read, Outcome::Ok(Response::ReadOk { receipts, holdings, digest }));
        }
        let (text, answer) = text.split_once('=').unwrap_or((text, "d"));
        let answer = receipt(&format!("0{answer}"));
        let answer = Response::TransactOk { outcome: answer.outcome, gas: answer.gas };
        let (text, outcome) = failing(text, answer);
        (Request::Transact(transaction(text)), outcome)
    }
}

fn transaction(text: &str) -> contracts::Transaction {
    use contracts::Contracts;
    let kind = text.find(char::is_alphabetic).unwrap();
    let (who, value) = text[kind + 1..].split_once(':').unwrap_or((&text[kind + 1..], "0"));
    let digit = |nth: usize| who.get(nth..=nth).map_or(0, |digit| digit.parse().unwrap());
    let (from, other, value) = (digit(0), digit(1), value.parse().unwrap());
    let (to, value, input) = match &text[kind..=kind] {
        "d" => (Contracts::ESCROW, value, vec![other]),
        "f" => (Contracts::ESCROW, 0, vec![other]),
        "t" => (Contracts::TOKEN, 0, vec![value, other, from]),
        "s" => (Contracts::THIEF, value, vec![Contracts::ESCROW]),
        "k" => (Contracts::THIEF, value, vec![Contracts::TOKEN]),
        "l" => (Contracts::ENDLESS, 0, Vec::new()),
        _ => (other, value, Vec::new()),
    };
    let (id, gas) = (text[..kind].parse().unwrap(), Contracts::ENOUGH_GAS);
    contracts::Transaction { id, from, to, value, gas, input }
}

/// `7`, `7r`, `7g1000`
fn receipt(text: &str) -> contracts::Receipt {
    use contracts::{Contracts, Outcome};
    let end = text.find(char::is_alphabetic).unwrap_or(text.len());
    let (outcome, usual) = match text.get(end..=end) {
        Some("r") => (Outcome::Reverted, 10),
        Some("g") => (Outcome::OutOfGas, Contracts::ENOUGH_GAS),
        Some("x") => (Outcome::Refused, 0),
        _ => (Outcome::Done, 10),
    };
    let gas = text.get(end + 1..).and_then(|gas| gas.parse().ok()).unwrap_or(usual);
    contracts::Receipt { id: text[..end].parse().unwrap(), outcome, gas }
}

fn holdings(changes: &str) -> Vec<contracts::Holding> {
    use contracts::{Contracts, Holding};
    let (coins, tokens) = (Contracts::COINS, Contracts::TOKENS);
    let person = |account| (account, Holding { account, coins, tokens });
    let mut all: std::collections::BTreeMap<u64, Holding> =
        (1..=Contracts::PEOPLE).map(person).collect();
    for change in changes.split(',').filter(|item| !item.is_empty()) {
        let (account, amount) = change.split_once('=').unwrap();
        let id = account.trim_end_matches('t').parse().unwrap();
        let holding = all.entry(id).or_insert(Holding { account: id, coins: 0, tokens: 0 });
        let kind = if account.ends_with('t') { &mut holding.tokens } else { &mut holding.coins };
        *kind = amount.parse().unwrap();
    }
    all.into_values().collect()
}

/// `a1`, `a1!` (fails), `r1,2`, `t` (topology).
impl Drawn for broadcast::Broadcast {
    fn parse(text: &str) -> (broadcast::Request, Outcome<broadcast::Response>) {
        use broadcast::{Request, Response};
        if text == "t" {
            let topology = std::collections::BTreeMap::new();
            return (Request::Topology { topology }, Outcome::Ok(Response::TopologyOk));
        }
        if let Some(list) = text.strip_prefix('r') {
            return (Request::Read, Outcome::Ok(Response::ReadOk { messages: numbers(list) }));
        }
        let (message, outcome) = failing(&text[1..], Response::BroadcastOk);
        (Request::Broadcast { message: message.parse().unwrap() }, outcome)
    }
}

/// `a1`, `a1!` (fails), `r1,2`, `1b2` (before), `1a2` (after), `1c2` (concurrent), `1na2` (not
/// after), `1nb2` (not before), `1x2` (refused).
impl Drawn for chat::Chat {
    fn parse(text: &str) -> (chat::Request, Outcome<chat::Response>) {
        use chat::{Relation, Request, Response};
        if let Some(list) = text.strip_prefix('r') {
            return (Request::Read, Outcome::Ok(Response::ReadOk { messages: numbers(list) }));
        }
        if let Some(post) = text.strip_prefix('a') {
            let (message, outcome) = failing(post, Response::PostOk);
            return (Request::Post { message: message.parse().unwrap() }, outcome);
        }
        let said = text.trim_matches(|c: char| c.is_ascii_digit());
        let (first, second) = text.split_once(said).unwrap();
        let request =
            Request::Compare { first: first.parse().unwrap(), second: second.parse().unwrap() };
        let relation = match said {
            "b" => Relation::Before,
            "a" => Relation::After,
            "c" => Relation::Concurrent,
            "na" => Relation::NotAfter,
            "nb" => Relation::NotBefore,
            _ => return (request, failed(ErrorCode::KEY_DOES_NOT_EXIST)),
        };
        (request, Outcome::Ok(Response::CompareOk { relation }))
    }
}

/// `5xy` transfers 5 from x to y, and `5xy!` is refused. `x45` reads a balance of 45 in x, and `x!`
/// is refused. The accounts are x, y, z, u, v and w.
impl Drawn for bank::Bank {
    fn parse(text: &str) -> (bank::Request, Outcome<bank::Response>) {
        use bank::{Request, Response};
        let account = |text: &str| "xyzuvw".find(text).expect("there is such an account") as u64;
        if !text.starts_with(|it: char| it.is_ascii_digit()) {
            let balance = text[1..].trim_end_matches('!').parse().unwrap_or(0);
            let (_, outcome) = failing(text, Response::BalanceOk { balance });
            return (Request::Balance { account: account(&text[..1]) }, outcome);
        }
        let (text, outcome) = failing(text, Response::TransferOk);
        let (amount, accounts) = text.split_at(text.len() - 2);
        let (from, to) = (account(&accounts[..1]), account(&accounts[1..]));
        (Request::Transfer { from, to, amount: amount.parse().unwrap() }, outcome)
    }
}

/// `a1`, `a1!` (fails), `r5`.
impl Drawn for g_counter::GCounter {
    fn parse(text: &str) -> (g_counter::Request, Outcome<g_counter::Response>) {
        use g_counter::{Request, Response};
        if let Some(value) = text.strip_prefix('r') {
            let value = value.parse().unwrap_or(0);
            return (Request::Read, Outcome::Ok(Response::ReadOk { value }));
        }
        let (delta, outcome) = failing(&text[1..], Response::AddOk);
        (Request::Add { delta: delta.parse().unwrap() }, outcome)
    }
}

/// `a1`, `a-1!` (fails), `r-5`.
impl Drawn for pn_counter::PnCounter {
    fn parse(text: &str) -> (pn_counter::Request, Outcome<pn_counter::Response>) {
        use pn_counter::{Request, Response};
        if let Some(value) = text.strip_prefix('r') {
            let value = value.parse().unwrap_or(0);
            return (Request::Read, Outcome::Ok(Response::ReadOk { value }));
        }
        let (delta, outcome) = failing(&text[1..], Response::AddOk);
        (Request::Add { delta: delta.parse().unwrap() }, outcome)
    }
}

/// `hello` gets its own text back. `hello=help` gets another text.
impl Drawn for echo::Echo {
    fn parse(text: &str) -> (echo::Request, Outcome<echo::Response>) {
        let (asked, said) = text.split_once('=').unwrap_or((text, text));
        let response = echo::Response::EchoOk { echo: said.into() };
        (echo::Request::Echo { echo: asked.into() }, Outcome::Ok(response))
    }
}

/// `17` gets this id.
impl Drawn for unique_ids::UniqueIds {
    fn parse(text: &str) -> (unique_ids::Request, Outcome<unique_ids::Response>) {
        let response = unique_ids::Response::GenerateOk { id: unique_ids::Id::from(text) };
        (unique_ids::Request::Generate, Outcome::Ok(response))
    }
}

/// `s17@3` sends 17, which gets offset 3. `s17!` fails. `p2=2:17,4:18` polls from offset 2, and
/// `p2=` shows nothing. `c3` commits offset 3, and `c3!` fails. `l3` lists the committed offset 3,
/// and `l` lists none. `y/p2=` polls the log y; otherwise the log is x. `p0=+y/p2=` polls both.
impl Drawn for kafka::Kafka {
    fn parse(text: &str) -> (kafka::Request, Outcome<kafka::Response>) {
        use kafka::{LogName, Record, Request, Response};
        let log = |text: &str| LogName(u64::from(text.starts_with("y/")));
        let (key, bare) = (log(text), text.trim_start_matches("y/"));
        let one = |rest: &str| -> std::collections::BTreeMap<LogName, u64> {
            rest.parse().ok().map(|offset| (key, offset)).into_iter().collect()
        };
        let (kind, rest) = bare.split_at(1);
        match kind {
            "s" => {
                let (msg, offset) = rest.split_once('@').unwrap_or((rest, "0"));
                let response = Response::SendOk { offset: offset.parse().unwrap() };
                let (msg, outcome) = failing(msg, response);
                (Request::Send { key, msg: msg.parse().unwrap() }, outcome)
            }
            "c" => {
                let (offset, outcome) = failing(rest, Response::CommitOffsetsOk);
                (Request::CommitOffsets { offsets: one(offset) }, outcome)
            }
            "l" => {
                let response = Response::ListCommittedOffsetsOk { offsets: one(rest) };
                (Request::ListCommittedOffsets { keys: vec![key] }, Outcome::Ok(response))
            }
            _ => {
                let mut offsets = std::collections::BTreeMap::new();
                let mut msgs = std::collections::BTreeMap::new();
                for part in text.split('+') {
                    let poll = part.trim_start_matches("y/").strip_prefix('p').unwrap();
                    let (from, shown) = poll.split_once('=').unwrap();
                    let record = |pair: &str| {
                        let (offset, message) = pair.split_once(':').unwrap();
                        Record(offset.parse().unwrap(), message.parse().unwrap())
                    };
                    let records = shown.split(',').filter(|it| !it.is_empty()).map(record);
                    let records: Vec<_> = records.collect();
                    offsets.insert(log(part), from.parse().unwrap());
                    msgs.insert(log(part), records);
                }
                (Request::Poll { offsets }, Outcome::Ok(Response::PollOk { msgs }))
            }
        }
    }
}

/// `a1+r1,2+y/r` appends 1 to x, reads [1 2] in x, and reads nothing in y. `a1!` fails. `a1=a2`
/// gets the response to another request.
impl Drawn for txn_list_append::TxnListAppend {
    fn parse(text: &str) -> (txn_list_append::Request, Outcome<txn_list_append::Response>) {
        use txn_list_append::{Op, Request, Response};
        let op = |text: &str| {
            let (key, text) = text.strip_prefix("y/").map_or((0, text), |text| (1, text));
            match text.split_at(1) {
                ("a", element) => Op::Append { key, element: element.parse().unwrap() },
                (_, list) => {
                    let list = numbers(list);
                    Op::Read { key, list: (!list.is_empty()).then_some(list) }
                }
            }
        };
        let ops = |text: &str| text.split('+').map(op).collect::<Vec<_>>();
        let (asked, answered) = text.split_once('=').unwrap_or((text, text.trim_end_matches('!')));
        let (asked, outcome) = failing(asked, Response::TxnOk { txn: ops(answered) });
        let mut txn = ops(asked);
        for op in &mut txn {
            if let Op::Read { list, .. } = op {
                *list = None;
            }
        }
        (Request::Txn { txn }, outcome)
    }
}

/// `w1+r1+y/r` writes 1 to x, reads 1 in x, and reads nothing in y. `w1!` fails. `w1=w2` gets the
/// response to another request.
impl Drawn for txn_rw_register::TxnRwRegister {
    fn parse(text: &str) -> (txn_rw_register::Request, Outcome<txn_rw_register::Response>) {
        use txn_rw_register::{Op, Request, Response};
        let op = |text: &str| {
            let (key, text) = text.strip_prefix("y/").map_or((0, text), |text| (1, text));
            match text.split_at(1) {
                ("w", value) => Op::Write { key, value: value.parse().unwrap() },
                (_, value) => Op::Read { key, value: value.parse().ok() },
            }
        };
        let ops = |text: &str| text.split('+').map(op).collect::<Vec<_>>();
        let (asked, answered) = text.split_once('=').unwrap_or((text, text.trim_end_matches('!')));
        let (asked, outcome) = failing(asked, Response::TxnOk { txn: ops(answered) });
        let mut txn = ops(asked);
        for op in &mut txn {
            if let Op::Read { value, .. } = op {
                *value = None;
            }
        }
        (Request::Txn { txn }, outcome)
    }
}

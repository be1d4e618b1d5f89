//! All workloads that a history file can have, with the fields of their requests and responses.
//!
//! PROBLEM     In Jepsen, each operation has one value, whose meaning depends on the function. In
//!             splitbrain's files, each part has a name: `{"type":"cas","from":1,"to":2}`.
//! IDEA        One table lists the fields that form the value, in order. Without fields, there is
//!             no value. A single field is the value itself. Several fields form a list.
//! RULES       The type of a response is the type of its request with `_ok` at the end. The field
//!             `key` always contains the key.
//! READ NEXT   ours.rs; docs/internals/formats/histories.md has an example of each

use crate::Value;

/// A function of a workload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Form {
    /// The name, which is also the type of the request.
    pub function: &'static str,
    /// The fields of the request, without `key`.
    pub request: &'static [&'static str],
    /// The fields of the response.
    pub response: &'static [&'static str],
}

const fn form(
    function: &'static str,
    request: &'static [&'static str],
    response: &'static [&'static str],
) -> Form {
    Form { function, request, response }
}

const READ: Form = form("read", &[], &["value"]);
const ADD: Form = form("add", &["element"], &[]);
const COUNT: Form = form("add", &["delta"], &[]);
const WRITE: Form = form("write", &["value"], &[]);
const CAS: Form = form("cas", &["from", "to"], &[]);
const TXN: Form = form("txn", &["txn"], &["txn"]);

/// All workloads with their functions.
const WORKLOADS: &[(&str, &[Form])] = &[
    ("echo", &[form("echo", &["echo"], &["echo"])]),
    ("unique-ids", &[form("generate", &[], &["id"])]),
    (
        "broadcast",
        &[
            form("topology", &["topology"], &[]),
            form("broadcast", &["message"], &[]),
            form("read", &[], &["messages"]),
        ],
    ),
    (
        "chat",
        &[
            form("post", &["message"], &[]),
            form("read", &[], &["messages"]),
            form("compare", &["first", "second"], &["relation"]),
        ],
    ),
    ("g-set", &[ADD, READ]),
    ("g-counter", &[COUNT, READ]),
    ("pn-counter", &[COUNT, READ]),
    ("lin-kv", &[READ, WRITE, CAS]),
    ("register", &[READ, WRITE]),
    ("cas-register", &[READ, WRITE, CAS]),
    ("multi-register", &[TXN]),
    (
        "key-value",
        &[
            form("get", &[], &["value"]),
            form("put", &["value"], &[]),
            form("append", &["value"], &[]),
            form("delete", &[], &[]),
            CAS,
            form("incr", &["delta"], &["value"]),
            form("decr", &["delta"], &["value"]),
            form("get-and-add", &["delta"], &["value"]),
        ],
    ),
    (
        "versioned-kv",
        &[
            form("versioned-get", &[], &["value", "version"]),
            form("versioned-put", &["value", "version"], &[]),
        ],
    ),
    (
        "set",
        &[ADD, form("remove", &["element"], &[]), form("contains", &["element"], &["value"]), READ],
    ),
    ("counter", &[COUNT, READ, form("add-and-get", &["delta"], &["value"])]),
    (
        "queue",
        &[
            form("enqueue", &["value"], &[]),
            form("dequeue", &[], &["value"]),
            form("drain", &[], &["value"]),
        ],
    ),
    ("stack", &[form("push", &["value"], &[]), form("pop", &[], &["value"])]),
    ("mutex", &[form("acquire", &[], &[]), form("release", &[], &[])]),
    ("lock", &[form("acquire", &[], &["token"]), form("release", &["token"], &[])]),
    ("log", &[form("append", &["value"], &["offset"]), READ]),
    ("txn-list-append", &[TXN]),
    ("txn-rw-register", &[TXN]),
    (
        "bank",
        &[
            form("transfer", &["from", "to", "amount"], &[]),
            form("balance", &["account"], &["balance"]),
            READ,
        ],
    ),
    ("ledger", &[form("pay", &["coin", "to"], &[]), form("read", &[], &["payments"])]),
    ("dht", &[form("store", &["value"], &[]), form("find", &[], &["value"])]),
    (
        "contracts",
        &[
            form("transact", &["id", "from", "to", "value", "gas", "input"], &["outcome", "gas"]),
            form("read", &[], &["receipts", "holdings", "digest"]),
        ],
    ),
    ("long-fork", &[TXN]),
    ("comments", &[WRITE, READ]),
    (
        "kafka",
        &[
            form("send", &["msg"], &["offset"]),
            form("poll", &["offsets"], &["msgs"]),
            form("commit_offsets", &["offsets"], &[]),
            form("list_committed_offsets", &["keys"], &["offsets"]),
        ],
    ),
    (
        "etcd",
        &[
            form("range", &["range"], &["answer"]),
            form("commit", &["txn"], &["answer"]),
            form("grant", &["lease"], &["answer"]),
            form("revoke", &["lease"], &["answer"]),
            form("compact", &["revision"], &["answer"]),
            form("defragment", &[], &["answer"]),
        ],
    ),
];

/// Whether a function reads or changes the data of any data type.
pub(super) fn is_function(name: &str) -> bool {
    let mut all = WORKLOADS.iter().flat_map(|(_, forms)| *forms);
    let is_formed = all.any(|form| form.function == name);
    is_formed && !matches!(name, "compact" | "defragment")
        || matches!(name, "assign" | "subscribe" | "crash")
}

/// The names of all workloads.
pub fn workloads() -> impl Iterator<Item = &'static str> {
    WORKLOADS.iter().map(|(name, _)| *name)
}

/// The functions of a workload.
pub fn forms(workload: &str) -> Option<&'static [Form]> {
    WORKLOADS.iter().find(|(name, _)| *name == workload).map(|(_, forms)| *forms)
}

/// Combines the fields of a request or a response into one value.
pub(crate) fn joined(names: &[&str], body: &Value) -> Result<Value, String> {
    let field = |name: &str| body.field(name).cloned();
    match names {
        [] => Ok(Value::Nil),
        [name] => field(name).ok_or_else(|| format!("the field {name:?} is missing")),
        names => {
            // A compare-and-set that expects an empty register may omit `from`.
            let is_cas = names == CAS.request;
            let missing = |name: &&str| match field(name) {
                None if is_cas && *name == "from" => Ok(Value::Nil),
                field => field.ok_or_else(|| format!("the field {name:?} is missing")),
            };
            names.iter().map(missing).collect::<Result<_, _>>().map(Value::List)
        }
    }
}
/// Splits a value into the fields of a request or a response.
pub(crate) fn split(names: &[&str], value: &Value) -> Result<Vec<(Value, Value)>, String> {
    let key = |name: &str| Value::text(name);
    match names {
        [] => Ok(Vec::new()),
        [name] => Ok(vec![(key(name), value.clone())]),
        names => match value.list() {
            Some(items) if items.len() == names.len() => {
                Ok(names.iter().map(|name| key(name)).zip(items.iter().cloned()).collect())
            }
            // Jepsen's bank test uses a map: {:from 0, :to 1, :amount 5}.
            _ if names.iter().all(|name| value.field(name).is_some()) => {
                let field =
                    |name: &&str| (key(name), value.field(name).cloned().unwrap_or_default());
                Ok(names.iter().map(field).collect())
            }
            _ => Err(format!("the value must be a list of {}", names.join(", "))),
        },
    }
}

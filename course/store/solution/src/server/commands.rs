//! Translates Redis commands into store operations, and their results into replies.

use splitbrain::ErrorCode;
use splitbrain::store::{Op, Request, Value};

use super::resp::Reply;

const NAMES: &str = "PING GET SET DEL APPEND INCR INCRBY MGET MSET MULTI EXEC DISCARD JOIN LEAVE";
const NOT_AN_INTEGER: &str = "value is not an integer or out of range";

pub enum Command {
    Query(Query),
    Multi,
    Exec,
    Discard,
    /// An operator's request to add or remove a machine.
    Admin(Request),
}

/// A command that can be part of a transaction.
pub struct Query {
    pub ops: Vec<Op>,
    format: Format,
}

/// How to combine the results of a query's operations into one reply.
enum Format {
    Fixed(Reply),
    Value,
    Values,
    Integer,
    /// The number of keys that had a value.
    Count,
}

impl Command {
    pub fn parse(args: &[Vec<u8>]) -> Result<Self, String> {
        let parts: Result<Vec<&str>, _> = args.iter().map(|arg| str::from_utf8(arg)).collect();
        let parts = parts.map_err(|_| "commands, keys and values must be UTF-8")?;
        let (name, arguments) = parts.split_first().ok_or("the command is empty")?;
        Ok(match (name.to_ascii_uppercase().as_str(), arguments) {
            ("MULTI", []) => Self::Multi,
            ("EXEC", []) => Self::Exec,
            ("DISCARD", []) => Self::Discard,
            //|operations // TODO store-operations: parse `JOIN n4` and `LEAVE n1` as `Admin`
            //|operations // commands.
            //<operations
            ("JOIN", [node]) => Self::Admin(Request::Join(node.parse()?)),
            ("LEAVE", [node]) => Self::Admin(Request::Leave(node.parse()?)),
            //>
            (name, _) => Self::Query(Query::parse(name, arguments)?),
        })
    }
}

impl Query {
    fn parse(name: &str, arguments: &[&str]) -> Result<Self, String> {
        let keys = arguments.iter().map(|key| String::from(*key));
        let write = |pair: &[&str]| Op::Write { key: pair[0].into(), value: pair[1].into() };
        let add = |key: &str, amount| vec![Op::Add { key: key.into(), amount, floor: None }];
        let (format, ops) = match (name, arguments) {
            ("PING", []) => (Format::Fixed(Reply::Status("PONG")), Vec::new()),
            ("PING", &[text]) => (Format::Fixed(Reply::Value(Some(text.into()))), Vec::new()),
            ("GET", &[key]) => (Format::Value, vec![Op::Read { key: key.into() }]),
            //|commands ("SET", [_, _]) => {
            //|commands     (Format::Fixed(Reply::Status("OK")), vec![write(arguments)])
            //|commands }
            //|commands // TODO store-commands: parse the remaining commands.
            //<commands
            ("MGET", [_, ..]) => (Format::Values, keys.map(|key| Op::Read { key }).collect()),
            ("DEL", [_, ..]) => (Format::Count, keys.map(|key| Op::Delete { key }).collect()),
            ("SET", [_, _]) | ("MSET", [_, ..]) if arguments.len().is_multiple_of(2) => {
                (Format::Fixed(Reply::Status("OK")), arguments.chunks(2).map(write).collect())
            }
            ("APPEND", &[key, value]) => {
                (Format::Integer, vec![Op::Append { key: key.into(), value: value.into() }])
            }
            ("INCR", [key]) => (Format::Integer, add(key, 1)),
            ("INCRBY", [key, by]) => {
                (Format::Integer, add(key, by.parse().map_err(|_| NOT_AN_INTEGER)?))
            }
            //>
            ("SET", [_, _, _, ..]) => return Err("SET options are not supported".into()),
            _ if NAMES.split(' ').any(|known| known == name) => {
                return Err(format!("wrong number of arguments for '{name}'"));
            }
            _ => return Err(format!("unknown command '{name:.40}'; try one of {NAMES}")),
        };
        Ok(Self { ops, format })
    }

    /// Builds the reply, consuming this query's share of the transaction's results.
    pub fn reply(self, results: &mut impl Iterator<Item = Value>) -> Reply {
        let mut own: Vec<Value> = results.take(self.ops.len()).collect();
        match self.format {
            Format::Fixed(reply) => reply,
            Format::Value => Reply::Value(own.pop().flatten()),
            //|commands // TODO store-commands: handle the remaining reply formats.
            //|commands _ => Reply::error("not implemented"),
            //<commands
            Format::Values => Reply::Array(own.into_iter().map(Reply::Value).collect()),
            Format::Integer => {
                let number = own.pop().flatten().and_then(|text| text.parse().ok());
                number.map_or_else(|| Reply::error(NOT_AN_INTEGER), Reply::Integer)
            }
            Format::Count => Reply::Integer(own.iter().map(|old| i64::from(old.is_some())).sum()),
            //>
        }
    }
}

/// Converts a node error into a reply. `TRYAGAIN` guarantees that nothing was executed.
pub fn error_reply((code, text): (ErrorCode, String)) -> Reply {
    let reason = if text.is_empty() { code.to_string() } else { text };
    //|commands // TODO store-commands: choose between `ERR`, `TRYAGAIN` and `UNKNOWN`.
    //|commands Reply::Error(format!("TRYAGAIN {reason}"))
    //<commands
    match code {
        ErrorCode::MALFORMED_REQUEST => Reply::error(NOT_AN_INTEGER),
        ErrorCode::NOT_SUPPORTED | ErrorCode::NODE_NOT_FOUND => Reply::error(&reason),
        _ if code.is_definite() => Reply::Error(format!("TRYAGAIN {reason}: nothing was executed")),
        _ => Reply::Error(format!("UNKNOWN {reason}: the command may still be executed")),
    }
    //>
}

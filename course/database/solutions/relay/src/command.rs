//! The five commands, and what they do to the data.

use anyhow::Result;
use redb::ReadableTable;

use crate::resp::Response;

/// The table of keys and values, open for writing.
pub type Data<'txn> = redb::Table<'txn, &'static [u8], &'static [u8]>;

pub enum Command<'a> {
    Ping,
    Get { key: &'a [u8] },
    Set { key: &'a [u8], value: &'a [u8] },
    Del { key: &'a [u8] },
    Incr { key: &'a [u8] },
}

impl<'a> Command<'a> {
    /// Returns `None` if the name is unknown, or the number of arguments is wrong.
    pub fn parse(arguments: &[&'a [u8]]) -> Option<Self> {
        let (name, operands) = arguments.split_first()?;

        match (name.to_ascii_uppercase().as_slice(), operands) {
            (b"PING", []) => Some(Self::Ping),
            (b"GET", [key]) => Some(Self::Get { key }),
            (b"SET", [key, value]) => Some(Self::Set { key, value }),
            (b"DEL", [key]) => Some(Self::Del { key }),
            (b"INCR", [key]) => Some(Self::Incr { key }),
            _ => None,
        }
    }

    /// Fails only if the disk does. Every server must get the same result from the same data.
    pub fn execute(self, data: &mut Data) -> Result<Response> {
        match self {
            Self::Ping => Ok(Response::Status("PONG")),
            Self::Get { key } => {
                let value = data.get(key)?.map(|stored| stored.value().to_vec());
                Ok(Response::Value(value))
            }
            Self::Set { key, value } => {
                data.insert(key, value)?;
                Ok(Response::Status("OK"))
            }
            Self::Del { key } => {
                let existed = data.remove(key)?.is_some();
                Ok(Response::Integer(existed.into()))
            }
            Self::Incr { key } => increment(data, key),
        }
    }
}

fn increment(data: &mut Data, key: &[u8]) -> Result<Response> {
    let old = match data.get(key)? {
        Some(stored) => parse_integer(stored.value()),
        None => Some(0),
    };

    let Some(new) = old.and_then(|number| number.checked_add(1)) else {
        return Ok(Response::Error("value is not an integer or out of range"));
    };

    data.insert(key, new.to_string().as_bytes())?;
    Ok(Response::Integer(new))
}

fn parse_integer(bytes: &[u8]) -> Option<i64> {
    str::from_utf8(bytes).ok()?.parse().ok()
}

//! The commands whose answers never change.

use super::glob;
use crate::resp::Reply;
use crate::store::Bytes;

/// The answer to a command that does not depend on the connection. `commands` is the table of all
/// commands.
///
/// # Errors
/// The text of the error for the client.
pub(super) fn fixed(
    name: &str,
    words: &[&[u8]],
    commands: &[(&str, usize, usize)],
) -> Result<Reply, String> {
    let first = words.first().map(|word| String::from_utf8_lossy(word).to_lowercase());
    match (name, first.as_deref()) {
        ("ping", None) => Ok(Reply::Simple("PONG")),
        ("ping" | "echo", Some(_)) => Ok(Reply::Text(words[0].into())),
        ("select", Some("0")) => Ok(Reply::Simple("OK")),
        ("select", _) if Bytes::from(words[0]).integer().is_none() => {
            Err("ERR value is not an integer or out of range".into())
        }
        ("select", _) => Err("ERR DB index is out of range".into()),
        ("auth", _) => Err("ERR this server has no passwords".into()),
        ("config", Some("get")) if words.len() == 1 => {
            Err("ERR wrong number of arguments for 'config|get' command".into())
        }
        ("config", Some("get")) => Ok(Reply::Map(settings(&words[1..]))),
        ("config", _) => {
            Err("ERR settings can only be changed on the server's command line".into())
        }
        ("command", Some("count")) => {
            Ok(Reply::Number(i64::try_from(commands.len()).unwrap_or(i64::MAX)))
        }
        ("command", Some("list")) => {
            Ok(Reply::List(commands.iter().map(|(name, ..)| (*name).into()).collect()))
        }
        // Tools show these texts as hints. They also work without them.
        ("command", Some("docs")) => Ok(Reply::Map(Vec::new())),
        _ => Ok(Reply::List(Vec::new())),
    }
}

/// The settings that `redis-benchmark` prints.
fn settings(words: &[&[u8]]) -> Vec<(Reply, Reply)> {
    let known = [("save", ""), ("appendonly", "yes"), ("maxmemory", "0"), ("databases", "1")];
    let is_asked = |(name, _): &(&str, &str)| {
        words.iter().any(|word| glob::matches(&word.to_ascii_lowercase(), name.as_bytes()))
    };
    known.into_iter().filter(is_asked).map(|(name, value)| (name.into(), value.into())).collect()
}

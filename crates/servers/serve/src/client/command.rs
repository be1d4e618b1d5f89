//! The commands, as requests to the store.

use splitbrain_core::NodeId;

use super::fixed::fixed;
use super::scan::Scan;
use crate::resp::Reply;
use crate::store::{Answer, Bytes, Change, Condition, Read, Request, Write};

/// What a command does.
#[derive(Debug)]
pub(super) enum Does {
    /// The store answers.
    Read(Read, Shape),
    /// The store answers.
    Write(Write, Shape),
    /// The store answers with keys.
    Scan(Scan),
    /// The server sends a piece of a state that has the entry with this index.
    Backup(u64),
    /// The answer is always the same.
    Reply(Reply),
    /// It ends a transaction, and the store answers.
    Exec(Vec<Request>, Vec<Form>),
    /// It is about the connection or the server: see connecting.rs.
    Connect(Connect),
    /// It ends the connection.
    Quit,
}

/// What a command of a transaction answers.
#[derive(Debug)]
pub(super) enum Form {
    /// The store's next answer, in this form.
    Asked(Shape),
    /// Always the same.
    Fixed(Reply),
}

/// A command about the connection or the server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Connect {
    Client,
    Hello,
    Info,
}

/// The form of an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Shape {
    Plain,
    /// 1 if it was done, and 0 if not.
    Flag,
    /// The type of a value: all of them are strings.
    Type,
}

impl Shape {
    pub(super) fn reply(self, answer: Answer) -> Reply {
        let text = |value: Option<Bytes>| value.map_or(Reply::Null, Reply::Text);
        match (self, answer) {
            (Self::Type, Answer::Number(0)) => Reply::Simple("none"),
            (Self::Type, _) => Reply::Simple("string"),
            (Self::Flag, Answer::Done) => Reply::Number(1),
            (Self::Flag, Answer::Refused) => Reply::Number(0),
            (_, Answer::Done) => Reply::Simple("OK"),
            (_, Answer::Refused) => Reply::Null,
            (_, Answer::Number(number)) => Reply::Number(number),
            (_, Answer::Value(value)) => text(value),
            (_, Answer::Values(values)) => Reply::List(values.into_iter().map(text).collect()),
            (_, Answer::NoNumber) => {
                Reply::Error("ERR value is not an integer or out of range".into())
            }
            (_, Answer::Impossible(why)) => Reply::Error(format!("ERR {why}")),
            (_, Answer::All(answers)) => {
                Reply::List(answers.into_iter().map(|answer| Self::Plain.reply(answer)).collect())
            }
            (_, Answer::TooLong) => {
                Reply::Error("ERR values are limited to 1 MiB, and responses to 8 MiB".into())
            }
        }
    }
}

/// All commands, each with its smallest and largest number of arguments.
pub(super) const COMMANDS: &[(&str, usize, usize)] = &[
    ("append", 2, 2),
    ("auth", 1, MANY),
    ("backup", 0, 1),
    ("client", 1, MANY),
    ("command", 0, MANY),
    ("config", 1, MANY),
    ("dbsize", 0, 0),
    ("decr", 1, 1),
    ("decrby", 2, 2),
    ("del", 1, MANY),
    ("discard", 0, 0),
    ("echo", 1, 1),
    ("exec", 0, 0),
    ("exists", 1, MANY),
    ("get", 1, 1),
    ("hello", 0, MANY),
    ("incr", 1, 1),
    ("incrby", 2, 2),
    ("info", 0, MANY),
    ("members", 0, MANY),
    ("mget", 1, MANY),
    ("mset", 2, MANY),
    ("multi", 0, 0),
    ("ping", 0, MANY),
    ("quit", 0, MANY),
    ("scan", 1, MANY),
    ("select", 1, 1),
    ("set", 2, MANY),
    ("setnx", 2, 2),
    ("strlen", 1, 1),
    ("type", 1, 1),
    ("unlink", 1, MANY),
];
const MANY: usize = usize::MAX;

/// The meaning of a command with these arguments.
///
/// # Errors
/// If there is no such command, or not with so many arguments or these options. Other errors are
/// answers: as in Redis, they do not cancel a transaction. Some clients look for Redis' words.
pub(super) fn find(name: &[u8], words: &[&[u8]]) -> Result<Does, String> {
    let lower = String::from_utf8_lossy(name).to_lowercase();
    let Some((name, least, most)) = COMMANDS.iter().find(|(known, ..)| *known == lower) else {
        let shown = |word: &&[u8]| format!("'{}' ", word[..word.len().min(128)].escape_ascii());
        let words: String = words.iter().take(16).map(shown).collect();
        let name = name[..name.len().min(128)].escape_ascii();
        return Err(format!("ERR unknown command '{name}', with args beginning with: {words}"));
    };
    if !(least..=most).contains(&&words.len()) {
        return Err(wrong_number(name));
    }
    if *name == "set" {
        supported(&words[2..])?;
    }
    Ok(meaning(name, words).unwrap_or_else(|why| Does::Reply(Reply::Error(why))))
}

fn meaning(name: &str, words: &[&[u8]]) -> Result<Does, String> {
    let bytes = |at: usize| Bytes::from(words[at]);
    let all = || words.iter().copied().map(Bytes::from).collect();
    let write = |write| Ok(Does::Write(write, Shape::Plain));
    let read = |read| Ok(Does::Read(read, Shape::Plain));
    match name {
        "get" => read(Read::Get(bytes(0))),
        "mget" => read(Read::GetAll(all())),
        "exists" => read(Read::Exist(all())),
        "strlen" => read(Read::Length(bytes(0))),
        "dbsize" => read(Read::Count),
        "type" => Ok(Does::Read(Read::Exist(all()), Shape::Type)),
        "set" => write(Write::Set(bytes(0), bytes(1), condition(&words[2..])?)),
        "setnx" => Ok(Does::Write(Write::Set(bytes(0), bytes(1), Condition::Missing), Shape::Flag)),
        "scan" => Scan::parse(words).map(Does::Scan),
        "backup" if words.is_empty() => read(Read::Position),
        "backup" => Ok(Does::Backup(amount(&bytes(0))?.cast_unsigned())),
        "ping" if words.len() > 1 => Err(wrong_number(name)),
        "mset" if words.len() % 2 == 1 => Err(wrong_number(name)),
        "mset" => {
            let pair = |pair: &[&[u8]]| (pair[0].into(), pair[1].into());
            write(Write::SetAll(words.chunks_exact(2).map(pair).collect()))
        }
        "members" if words.is_empty() => read(Read::Members),
        "members" => write(Write::Members(change(words)?)),
        "append" => write(Write::Append(bytes(0), bytes(1))),
        "incr" => write(Write::Add(bytes(0), 1)),
        "decr" => write(Write::Add(bytes(0), -1)),
        "incrby" => write(Write::Add(bytes(0), amount(&bytes(1))?)),
        "decrby" => {
            let amount = amount(&bytes(1))?.checked_neg().ok_or("ERR decrement would overflow")?;
            write(Write::Add(bytes(0), amount))
        }
        "del" | "unlink" => write(Write::Delete(all())),
        "client" => Ok(Does::Connect(Connect::Client)),
        "hello" => Ok(Does::Connect(Connect::Hello)),
        "info" => Ok(Does::Connect(Connect::Info)),
        "quit" => Ok(Does::Quit),
        other => fixed(other, words, COMMANDS).map(Does::Reply),
    }
}

const NO_NUMBER: &str = "ERR value is not an integer or out of range";

fn amount(word: &Bytes) -> Result<i64, String> {
    word.integer().ok_or_else(|| NO_NUMBER.into())
}

fn wrong_number(name: &str) -> String {
    format!("ERR wrong number of arguments for '{name}' command")
}

/// The words after `MEMBERS`.
fn change(words: &[&[u8]]) -> Result<Change, String> {
    let words: Vec<_> = words.iter().map(|word| String::from_utf8_lossy(word)).collect();
    let server = |word: &str| match word.parse::<NodeId>() {
        Ok(node) if node != NodeId::N0 => Ok(node),
        _ => Err(format!("ERR invalid server name {word:?}: expected n1, n2, ...")),
    };
    let address = |word: &str| word.parse().map_err(|why| format!("ERR {why}"));
    let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
    match (words[0].to_ascii_lowercase().as_str(), &words[1..]) {
        ("remove", [node]) => Ok(Change::Remove(server(node)?)),
        ("cancel", []) => Ok(Change::Cancel),
        ("join", [node, at]) => Ok(Change::Join(server(node)?, address(at)?, None)),
        ("join", [node, at, gone]) => {
            Ok(Change::Join(server(node)?, address(at)?, Some(server(gone)?)))
        }
        _ => Err(
            "ERR expected MEMBERS, MEMBERS REMOVE n3 or MEMBERS CANCEL. To add a server, start it \
             with --join"
                .into(),
        ),
    }
}

/// Refuses the options of `SET` that Redis has and the store lacks.
fn supported(mut options: &[&[u8]]) -> Result<(), String> {
    while let [option, rest @ ..] = options {
        let option = String::from_utf8_lossy(option).to_lowercase();
        if ["ex", "px", "exat", "pxat", "keepttl", "get"].contains(&option.as_str()) {
            return Err(format!(
                "ERR option '{option}' is not supported: SET key value [NX | XX | IFEQ value]"
            ));
        }
        options = if option == "ifeq" { rest.get(1..).unwrap_or_default() } else { rest };
    }
    Ok(())
}

/// The condition after `SET key value`.
fn condition(words: &[&[u8]]) -> Result<Condition, String> {
    let all_are = |option: &[u8]| words.iter().all(|word| word.eq_ignore_ascii_case(option));
    match words {
        [] => Ok(Condition::Always),
        _ if all_are(b"nx") => Ok(Condition::Missing),
        _ if all_are(b"xx") => Ok(Condition::Present),
        [option, value] if option.eq_ignore_ascii_case(b"ifeq") => {
            Ok(Condition::Equal((*value).into()))
        }
        _ => Err("ERR syntax error".into()),
    }
}

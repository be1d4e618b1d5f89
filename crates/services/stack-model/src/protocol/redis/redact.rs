//! Redacts Redis commands and replies, where only its position ties a value to its name.

use super::commands::Command;
use super::frame::Frame;
use crate::protocol::decoder::{CallClass, ProtocolEvent, report_secret};
use crate::text::secrets::{HIDDEN, Secrecy, field_secrecy, secrecy};

/// Where a reply may have secrets. Maps are always searched.
pub(super) enum Rule {
    Plain,
    /// The command mentions a password, so any part of the reply may be one.
    Everything,
    /// The value of a field or key with this secrecy.
    Value(Secrecy),
    /// Arrays alternate between names and values.
    Pairs,
    /// One rule for each item of an array.
    Items(Vec<Self>),
}

impl Rule {
    /// The rule for the value of a field or key.
    fn of(name: &str) -> Self {
        match (field_secrecy(name), secrecy(name)) {
            (Secrecy::None, Secrecy::All) => Self::Everything,
            (secrecy, _) => Self::Value(secrecy),
        }
    }
}

/// The arguments to display, and the rule for the reply.
pub(super) fn command(command: &Command, events: &mut Vec<ProtocolEvent>) -> (Vec<String>, Rule) {
    let (name, mut args) = (&*command.name, command.args.clone());
    let login = match name {
        "AUTH" => args.last(),
        "HELLO" if command.has_arg(1, "AUTH") => args.get(3),
        _ => None,
    };
    events.extend(login.cloned().map(ProtocolEvent::Secret));
    let pairs = match name {
        "GETSET" | "SET" | "SETNX" => vec![(0, 1)],
        "PSETEX" | "SETEX" => vec![(0, 2)],
        "CONFIG" if !command.has_arg(0, "SET") => Vec::new(),
        "CONFIG" | "HMSET" | "HSET" | "HSETEX" | "HSETNX" | "MSET" | "MSETNX" | "XADD" => {
            (1..args.len()).rev().step_by(2).map(|value| (value - 1, value)).collect()
        }
        _ => Vec::new(),
    };
    for (field, value) in pairs {
        let secrecy = field_secrecy(command.arg(field));
        if let Some(value) = args.get_mut(value).filter(|it| secrecy.covers(it)) {
            report_secret(&std::mem::replace(value, HIDDEN.into()), events);
        }
    }
    let precedes_secret = |arg: &String| {
        ["AUTH", "AUTH2"].iter().any(|it| arg.eq_ignore_ascii_case(it))
            || secrecy(arg) == Secrecy::All
    };
    let shown = match name {
        "AUTH" => Some(0),
        "ACL" => Some(1),
        _ => args.iter().position(precedes_secret).map(|at| at + 1),
    };
    let is_cut = shown.is_some_and(|it| it < args.len());
    args.truncate(shown.unwrap_or(usize::MAX));
    args.extend(is_cut.then(|| HIDDEN.into()));
    let is_secret = is_cut || name == "ACL" || secrecy(command.arg(0)) == Secrecy::All;
    let values =
        |skip| Rule::Items(command.args.iter().skip(skip).map(|it| Rule::of(it)).collect());
    let rule = match name {
        _ if command.class() == CallClass::Housekeeping => Rule::Plain,
        "GET" | "GETDEL" | "GETEX" | "GETSET" => Rule::of(command.arg(0)),
        "MGET" => values(0),
        "HMGET" if secrecy(command.arg(0)) != Secrecy::All => values(1),
        _ if is_secret => Rule::Everything,
        "HGET" | "JSON.GET" => Rule::of(command.arg(1)),
        "CONFIG" | "HGETALL" | "HSCAN" => Rule::Pairs,
        "HRANDFIELD" if command.has_arg(2, "WITHVALUES") => Rule::Pairs,
        _ if args.last().is_some_and(|it| field_secrecy(it) == Secrecy::All) => Rule::Everything,
        _ if ["X", "EVAL", "FCALL", "FT."].iter().any(|it| name.starts_with(it)) => Rule::Pairs,
        _ => Rule::Plain,
    };
    (args, rule)
}

pub(super) fn reply(frame: &mut Frame<'_>, rule: &Rule, events: &mut Vec<ProtocolEvent>) {
    match (&mut *frame, rule) {
        (error, _) if error.is_error() => {}
        (_, Rule::Everything) => *frame = Frame::Redacted,
        (Frame::Bulk(bytes), Rule::Value(secrecy)) => {
            let value = String::from_utf8_lossy(bytes);
            if secrecy.covers(&value) {
                report_secret(&value, events);
                *frame = Frame::Redacted;
            }
        }
        (Frame::Aggregate(_, items), Rule::Items(rules)) => {
            items.iter_mut().zip(rules).for_each(|(item, rule)| reply(item, rule, events));
        }
        (Frame::Aggregate(tag, items), _) => {
            let has_names = *tag == b'%' || matches!(rule, Rule::Pairs);
            for pair in items.chunks_mut(2) {
                if has_names && let [Frame::Bulk(name), value @ Frame::Bulk(_)] = pair {
                    reply(value, &Rule::of(&String::from_utf8_lossy(name)), events);
                }
                pair.iter_mut().for_each(|item| reply(item, rule, events));
            }
        }
        _ => {}
    }
}

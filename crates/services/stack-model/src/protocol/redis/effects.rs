//! Reads from the reply to a Redis write whether it changed anything.

use super::commands::Command;
use super::frame::Frame;
use crate::protocol::effect::DataEffect;

/// The commands that reply with the number of changes, or with 0 if their condition is not met.
const COUNT_CHANGES: &str = "\
    COPY DEL EXPIRE EXPIREAT HDEL HSETNX LINSERT LPUSHX LREM MOVE MSETNX PERSIST PEXPIRE \
    PEXPIREAT PFADD RENAMENX RPUSHX SADD SETNX SMOVE SREM UNLINK XACK XDEL XTRIM ZREM \
    ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE";

/// How to read a command's reply.
#[derive(Clone, Copy)]
pub(super) enum Reply {
    /// It is nil or an empty list if there was nothing to do.
    Value,
    /// It is not positive if there was nothing to do.
    Count,
    /// It counts the new members, but not the updated ones.
    NewMembers,
    /// It is the previous value, which is nil for a new key.
    OldValue,
    /// The same, but the command only applies if there was none, as with `SET … NX GET`.
    OldValueIfMissing,
    /// It is whatever a script returns.
    Arbitrary,
    /// It is `OK` whether or not there was anything to do.
    Silent,
    /// With these arguments, the command only reads.
    Nothing,
}

impl Reply {
    pub(super) fn of(command: &Command) -> Self {
        let has_option =
            |keyword: &str| (2..command.args.len()).any(|index| command.has_arg(index, keyword));
        // The options of `ZADD` come between its key and its first score.
        let is_flag = |index: &usize| command.arg(*index).parse::<f64>().is_err();
        let has_flag = |keyword: &str| {
            (1..command.args.len()).take_while(is_flag).any(|index| command.has_arg(index, keyword))
        };
        match &*command.name {
            "EVAL" | "EVALSHA" | "FCALL" => Self::Arbitrary,
            "GETEX" if command.args.len() == 1 => Self::Nothing,
            "LTRIM" => Self::Silent,
            // An empty result deletes the destination, if there was one.
            name if name.starts_with(['S', 'Z']) && name.ends_with("STORE") => Self::NewMembers,
            "GETSET" => Self::OldValue,
            "SET" if has_option("GET") && has_option("NX") => Self::OldValueIfMissing,
            "SET" if has_option("GET") && !has_option("XX") => Self::OldValue,
            "ZADD" | "GEOADD" if has_flag("INCR") => Self::Value,
            "ZADD" | "GEOADD" if has_flag("NX") || has_flag("CH") => Self::Count,
            "ZADD" | "GEOADD" => Self::NewMembers,
            name if COUNT_CHANGES.split(' ').any(|listed| listed == name) => Self::Count,
            _ => Self::Value,
        }
    }

    pub(super) fn effect(self, reply: &Frame<'_>) -> DataEffect {
        let is_nil = matches!(reply, Frame::Null);
        let is_empty_list = matches!(reply, Frame::Aggregate(_, items) if items.is_empty());
        let is_zero_or_less = matches!(reply, Frame::Scalar([b':', b'0' | b'-', ..]));
        match self {
            // A script keeps what it wrote before an error.
            Self::Arbitrary => DataEffect::Unknown,
            _ if reply.is_error() => DataEffect::Unchanged,
            Self::Nothing => DataEffect::Unchanged,
            Self::Silent => DataEffect::Unknown,
            Self::Value if is_nil || is_empty_list => DataEffect::Unchanged,
            Self::Count if is_zero_or_less => DataEffect::Unchanged,
            Self::NewMembers if is_zero_or_less => DataEffect::Unknown,
            Self::OldValueIfMissing if !is_nil => DataEffect::Unchanged,
            _ => DataEffect::Changed,
        }
    }
}

/// The effects of a transaction's writes, from the reply to its `EXEC`. The other commands in
/// `queued` are `None`.
pub(super) fn of_transaction(queued: &[Option<Reply>], exec: &Frame<'_>) -> Vec<DataEffect> {
    let Frame::Aggregate(_, results) = exec else { return Vec::new() };
    let commands = queued.iter().zip(results);
    commands.filter_map(|(reply, result)| Some(reply.as_ref()?.effect(result))).collect()
}

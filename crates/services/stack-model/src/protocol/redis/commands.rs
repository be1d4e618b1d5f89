//! What each Redis command does, and where its key is. An unknown command is a write.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use splitbrain_core::Fingerprint;

use crate::protocol::decoder::CallClass;

const READS: &str = "\
    BITCOUNT BITFIELD_RO BITPOS DBSIZE DUMP EVALSHA_RO EVAL_RO EXISTS EXPIRETIME FCALL_RO \
    GEODIST GEOHASH GEOPOS GEORADIUSBYMEMBER_RO GEORADIUS_RO GEOSEARCH GET GETBIT GETRANGE \
    HEXISTS HEXPIRETIME HGET HGETALL HKEYS HLEN HMGET HPEXPIRETIME HPTTL HRANDFIELD HSCAN \
    HSTRLEN HTTL HVALS JSON.GET JSON.MGET KEYS LASTSAVE LCS LINDEX LLEN LPOS LRANGE MEMORY MGET \
    MONITOR OBJECT PEXPIRETIME PFCOUNT PSUBSCRIBE PTTL PUBSUB RANDOMKEY ROLE SCAN SCARD SDIFF \
    SINTER SINTERCARD SISMEMBER SMEMBERS SMISMEMBER SORT_RO SRANDMEMBER SSCAN SSUBSCRIBE STRLEN \
    SUBSCRIBE SUBSTR SUNION TIME TOUCH TTL TYPE XINFO XLEN XPENDING XRANGE XREAD XREVRANGE ZCARD \
    ZCOUNT ZDIFF ZINTER ZINTERCARD ZLEXCOUNT ZMSCORE ZRANDMEMBER ZRANGE ZRANGEBYLEX \
    ZRANGEBYSCORE ZRANK ZREVRANGE ZREVRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK ZSCAN ZSCORE ZUNION";

pub(super) struct Command {
    /// In uppercase.
    pub(super) name: String,
    pub(super) args: Vec<String>,
}

impl Command {
    /// An argument, or an empty string if it is missing.
    pub(super) fn arg(&self, index: usize) -> &str {
        self.args.get(index).map_or("", String::as_str)
    }

    pub(super) fn has_arg(&self, index: usize, keyword: &str) -> bool {
        self.arg(index).eq_ignore_ascii_case(keyword)
    }

    /// Its class outside a transaction.
    pub(super) fn class(&self) -> CallClass {
        static SET: LazyLock<BTreeSet<&str>> = LazyLock::new(|| READS.split(' ').collect());
        match &*self.name {
            "ASKING" | "AUTH" | "CLIENT" | "COMMAND" | "ECHO" | "HELLO" | "INFO" | "PING"
            | "QUIT" | "READONLY" | "READWRITE" | "REPLCONF" | "RESET" | "SELECT" => {
                CallClass::Housekeeping
            }
            "DISCARD" | "MULTI" | "PUNSUBSCRIBE" | "SCRIPT" | "SUNSUBSCRIBE" | "UNSUBSCRIBE"
            | "UNWATCH" | "WATCH" => CallClass::Control,
            "CONFIG" if self.has_arg(0, "GET") => CallClass::Read,
            name if SET.contains(name) => CallClass::Read,
            _ => CallClass::Write,
        }
    }

    pub(super) fn is_blocking(&self) -> bool {
        match &*self.name {
            "BLMOVE" | "BLMPOP" | "BLPOP" | "BRPOP" | "BRPOPLPUSH" | "BZMPOP" | "BZPOPMAX"
            | "BZPOPMIN" | "MONITOR" | "PSUBSCRIBE" | "SSUBSCRIBE" | "SUBSCRIBE" | "WAIT"
            | "WAITAOF" => true,
            "XREAD" | "XREADGROUP" => self.stream_option("BLOCK") < self.stream_option("STREAMS"),
            _ => false,
        }
    }

    /// Replaces a script with its hash and omits all keys but the first, which would crowd out the
    /// values. Returns the command's name, followed by that hash.
    pub(super) fn abbreviate(&mut self) -> String {
        if !self.name.starts_with("EVAL") || self.args.len() < 2 {
            return self.name.clone();
        }
        let hash = Fingerprint::of(&self.args[0]).0 >> 48;
        let keys = self.args[1].parse().unwrap_or(0).min(self.args.len() - 2);
        self.args.splice(2 + keys.min(1)..2 + keys, (keys > 1).then(|| "…".into()));
        self.args.drain(..2);
        format!("{} #{hash:04x}", self.name)
    }

    /// The subcommand or function that precedes the key, and the first key.
    pub(super) fn target(&self) -> (Option<String>, &str) {
        match &*self.name {
            "XREAD" | "XREADGROUP" => (None, self.arg(self.stream_option("STREAMS") + 1)),
            "LMPOP" | "SINTERCARD" | "ZDIFF" | "ZINTER" | "ZINTERCARD" | "ZMPOP" | "ZUNION" => {
                (None, self.arg(1))
            }
            "BLMPOP" | "BZMPOP" | "MIGRATE" => (None, self.arg(2)),
            "BITOP" | "MEMORY" | "OBJECT" | "XGROUP" | "XINFO" => {
                (Some(self.arg(0).to_uppercase()), self.arg(1))
            }
            "FCALL" | "FCALL_RO" => {
                (Some(self.arg(0).into()), if self.arg(1) == "0" { "" } else { self.arg(2) })
            }
            "AUTH" | "ECHO" | "SCAN" => (None, ""),
            _ => (None, self.arg(0)),
        }
    }

    /// The index of an `XREAD` option, or the number of arguments if it is missing.
    fn stream_option(&self, keyword: &str) -> usize {
        let first = if self.has_arg(0, "GROUP") { 3 } else { 0 };
        (first..self.args.len()).find(|it| self.has_arg(*it, keyword)).unwrap_or(self.args.len())
    }
}

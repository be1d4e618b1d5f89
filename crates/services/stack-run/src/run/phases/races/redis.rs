//! Undoes what requests have stored in Redis, so that a restored database has no stale cache.
//! `values` compares it.

mod values;

use std::collections::BTreeSet;

use litemap::LiteMap;
use splitbrain_stack_model::config::{Role, Target};
use splitbrain_stack_model::ids::{ConnectionId, HostId};
use splitbrain_stack_model::time::SECOND;
pub(super) use values::{Values, ValuesSnapshot};

use crate::backend::RawRequest;
use crate::record::Call;
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// The commands that caches, counters and locks use. Queues must survive a restore.
const VALUE_WRITES: [&str; 8] =
    ["SET", "PSETEX", "INCR", "DECR", "HSET", "HMSET", "HINCRBY", "SADD"];

/// Copies the keys from the setup into one hash, in the last of the default databases.
const SAVE: &str = "for db = 0, 14 do redis.call('select', db) \
    for _, key in ipairs(redis.call('keys', '*')) do \
    local value = redis.call('dump', key) redis.call('select', 15) \
    redis.call('hset', 'splitbrain:saved', db .. ':' .. key, value) redis.call('select', db) end end";
const RESTORE: &str = "for _, key in ipairs(KEYS) do redis.call('select', 15) \
    local value = redis.call('hget', 'splitbrain:saved', ARGV[1] .. ':' .. key) \
    redis.call('select', ARGV[1]) redis.call('del', key) \
    if value then redis.call('restore', key, 0, value) end end";

/// Copies every key into the hash `ARGV[1]`, and its remaining time to live into a second one.
const CHECKPOINT: &str = "for db = 0, 14 do redis.call('select', db) \
    for _, key in ipairs(redis.call('keys', '*')) do \
    local value, ttl = redis.call('dump', key), redis.call('pttl', key) redis.call('select', 15) \
    redis.call('hset', ARGV[1] .. ':' .. db, key, value) \
    redis.call('hset', ARGV[1] .. ':ttl:' .. db, key, math.max(ttl, 0)) \
    redis.call('select', db) end end";
/// Leaves streams alone, because deleting one would disconnect its consumers.
const REWIND: &str = "for db = 0, 14 do redis.call('select', 15) local saved, ttls = {}, {} \
    for _, key in ipairs(redis.call('hkeys', ARGV[1] .. ':' .. db)) do \
    saved[key] = redis.call('hget', ARGV[1] .. ':' .. db, key) \
    ttls[key] = redis.call('hget', ARGV[1] .. ':ttl:' .. db, key) end redis.call('select', db) \
    for _, key in ipairs(redis.call('keys', '*')) do \
    if redis.call('type', key).ok == 'stream' or redis.call('dump', key) == saved[key] \
    then saved[key] = nil else redis.call('del', key) end end \
    for key, value in pairs(saved) do redis.call('restore', key, ttls[key], value) end end";

/// A checkpoint of all Redis servers.
pub(super) struct SavedKeys {
    name: String,
    written: LiteMap<(HostId, String), BTreeSet<String>>,
}

#[derive(Default)]
pub(super) struct Keys {
    checkpoints: usize,
    /// The keys that have been written since the last restore, by server and database.
    written: LiteMap<(HostId, String), BTreeSet<String>>,
    /// The database that each connection has selected.
    selected: LiteMap<ConnectionId, String>,
}

impl Keys {
    pub(super) fn save(run: &mut Run<'_>) -> Result<(), Halt> {
        send_to_all(run, &["EVAL", SAVE, "0"])
    }

    pub(super) fn checkpoint(&mut self, run: &mut Run<'_>) -> Result<SavedKeys, Halt> {
        self.checkpoints += 1;
        let name = format!("splitbrain:checkpoint:{}", self.checkpoints);
        send_to_all(run, &["EVAL", CHECKPOINT, "0", &name])?;
        Ok(SavedKeys { name, written: self.written.clone() })
    }

    pub(super) fn rewind(&mut self, run: &mut Run<'_>, saved: &SavedKeys) -> Result<(), Halt> {
        self.written.clone_from(&saved.written);
        send_to_all(run, &["EVAL", REWIND, "0", &saved.name])
    }

    pub(super) fn add(&mut self, call: &Call) {
        let verb = &call.kind.signature.verb;
        if verb == "SELECT" {
            self.selected
                .extend(call.text.split(' ').nth(1).map(|it| (call.connection, it.into())));
        } else if call.parent.is_some() && VALUE_WRITES.iter().any(|it| verb.starts_with(it)) {
            let database = self.database_of(call);
            self.written
                .entry((call.to, database))
                .or_default()
                .insert(call.resource.name().into());
        }
    }

    pub(super) fn database_of(&self, call: &Call) -> String {
        self.selected.get(&call.connection).map_or("0", |it| it).into()
    }

    pub(super) fn restore(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        for ((server, database), keys) in std::mem::take(&mut self.written) {
            let (count, keys) =
                (keys.len().to_string(), Vec::from_iter(keys.iter().map(String::as_str)));
            ask(run, server, &[&["EVAL", RESTORE, &count], &keys[..], &[&database]].concat())?;
        }
        Ok(())
    }
}

fn send_to_all(run: &mut Run<'_>, command: &[&str]) -> Result<(), Halt> {
    let system = run.system;
    let mut servers = system.hosts_in(Role::Machine).filter(|host| {
        system.program(*host).protocol.is_some_and(|it| it.name == "redis")
            && !system.replication.is_replica(*host)
    });
    servers.try_for_each(|server| ask(run, server, command).map(drop))
}

/// Returns all that the server sends before it closes the connection.
fn ask(run: &mut Run<'_>, server: HostId, command: &[&str]) -> Result<String, Halt> {
    let encode = |words: &[&str]| {
        let items = words.iter().map(|it| format!("${}\r\n{it}\r\n", it.len()));
        format!("*{}\r\n{}", words.len(), String::from_iter(items))
    };
    let password = Some(&run.system.program(server).login.password).filter(|it| !it.is_empty());
    let login = password.map(|it| encode(&["AUTH", it])).unwrap_or_default();
    let text = login + &encode(command) + &encode(&["QUIT"]);

    let Some(from) = run.world.clients().next() else { return Ok(String::new()) };
    let id = run.world.request(RawRequest {
        from,
        to: Target::Host(server),
        method: String::new(),
        bytes: text.into(),
    });
    run.world.requests.start_tap(id, true);
    run.until(SECOND, |run| run.world.requests.get(id).response.is_some())?;
    Ok(String::from_utf8_lossy(&run.world.requests.drain_tap(id).bytes).into())
}

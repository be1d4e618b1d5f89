//! Undoes what requests have stored in Redis, so that a restored database has no stale cache.

use std::collections::BTreeSet;

use litemap::LiteMap;
use splitbrain_stack_model::config::{Role, Target};
use splitbrain_stack_model::ids::{ConnectionId, HostId};
use splitbrain_stack_model::time::SECOND;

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

#[derive(Default)]
pub(super) struct Keys {
    /// The keys that have been written since the last restore, by server and database.
    written: LiteMap<(HostId, String), BTreeSet<String>>,
    /// The database that each connection has selected.
    selected: LiteMap<ConnectionId, String>,
}

impl Keys {
    pub(super) fn save(run: &mut Run<'_>) -> Result<(), Halt> {
        let system = run.system;
        let mut servers = system.hosts_in(Role::Machine).filter(|host| {
            system.program(*host).protocol.is_some_and(|it| it.name == "redis")
                && !system.replication.is_replica(*host)
        });
        servers.try_for_each(|server| send(run, server, &["EVAL", SAVE, "0"]))
    }

    pub(super) fn add(&mut self, call: &Call) {
        let verb = &call.kind.signature.verb;
        if verb == "SELECT" {
            self.selected
                .extend(call.text.split(' ').nth(1).map(|it| (call.connection, it.into())));
        } else if call.parent.is_some() && VALUE_WRITES.iter().any(|it| verb.starts_with(it)) {
            let database = self.selected.get(&call.connection).map_or("0", |it| it).into();
            self.written
                .entry((call.to, database))
                .or_default()
                .insert(call.resource.name().into());
        }
    }

    pub(super) fn restore(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        for ((server, database), keys) in std::mem::take(&mut self.written) {
            let (count, keys) =
                (keys.len().to_string(), Vec::from_iter(keys.iter().map(String::as_str)));
            send(run, server, &[&["EVAL", RESTORE, &count], &keys[..], &[&database]].concat())?;
        }
        Ok(())
    }
}

fn send(run: &mut Run<'_>, server: HostId, command: &[&str]) -> Result<(), Halt> {
    let encode = |words: &[&str]| {
        let items = words.iter().map(|it| format!("${}\r\n{it}\r\n", it.len()));
        format!("*{}\r\n{}", words.len(), String::from_iter(items))
    };
    let password = Some(&run.system.program(server).login.password).filter(|it| !it.is_empty());
    let text = password.map(|it| encode(&["AUTH", it])).unwrap_or_default() + &encode(command);
    let Some(from) = run.world.clients().next() else { return Ok(()) };
    let id = run.world.request(RawRequest {
        from,
        to: Target::Host(server),
        method: String::new(),
        bytes: text.into(),
    });
    run.until(SECOND, |run| run.world.requests.get(id).response.is_some()).map(drop)
}

//! The rows that each commit changed on PostgreSQL.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::folder;
use super::stack::{check, read, write};

const SCHEMA: &str = r#"
create table t (id int primary key, n int, body text);
alter table t alter body set storage external;
insert into t values (1, null, repeat('x', 9000));
create table keyless (a int, b int);
create table api_tokens (id int, value text);
create schema s;
create table s."a: ""b" ("c[d" text, e int[], f bit(2), g bytea, h float8);
create database "other one";
\c "other one"
create table t (name text primary key);
"#;

/// Each call is followed by its changes, in which `#` marks the key.
const CALLS: &str = r#"
update t set n = 5; -- update t #id=1>1 n=NULL>5
update t set id = 2, n = null; -- update t #id=1>2 n=5>NULL
begin; --
insert into keyless values (1, 2); --
savepoint a; --
delete from t; --
rollback to a; --
update keyless set b = 3; --
commit; -- insert keyless a=>1 b=>2, update keyless b=2>3
delete from keyless; -- delete keyless a=1> b=3>
insert into api_tokens values (1, md5('')); -- insert api_tokens id=>1 value=>***
insert into s."a: ""b" values (e'é''\n new-tuple: \\', '{1,2}', '10', 'hi', 'NaN'); -- insert s.a: "b c[d=>é' new-tuple: \ e=>{1,2} f=>10 g=>hi h=>NaN
truncate keyless, api_tokens; -- truncate keyless, truncate api_tokens
create table late (id int primary key, n int); --
insert into late values (0, 1); -- insert late #id=>0 n=>1
update late set n = 2; -- update late #id=0>0 n=1>2
insert into late select generate_series(1, 5000); -- 1000 rows
update late set n = 3 where id = 0; -- update late #id=0>0 n=>3
alter table t rename to renamed; --
update renamed set n = 6; -- update renamed #id=2>2 n=NULL>6
\c "other one"
insert into t values ('NULL'); -- insert t #name=>'NULL'
\c :second
insert into u values (1); -- insert u n=>1
\c :without_module
insert into u values (2); --
"#;

/// Sends several transactions at once, all of which compete for one row.
const PIPELINING_CLIENT: &str = r#"
import socket, struct, sys, time

def message(tag: bytes, body: str) -> bytes:
    return tag + struct.pack(">I", len(body) + 5) + body.encode() + b"\0"

def exchange(server: socket.socket, messages: list[bytes]) -> None:
    server.sendall(b"".join(messages))
    received = b""
    while received.count(b"Z\0\0\0\5") < len(messages):
        if not (data := server.recv(9999)):
            raise ConnectionError
        received += data

for batch in range(30):
    try:
        with socket.create_connection((sys.argv[1], 5432), 1) as server:
            exchange(server, [message(b"", "\0\3\0\0user\0postgres\0")])
            tags = [f"{sys.argv[2]}-{batch}-{it}" for it in range(3)]
            exchange(server, [message(b"Q", f"update t set tag = '{it}'") for it in tags])
    except OSError:
        time.sleep(0.2)
"#;

fn system(name: &str, files: &[(&str, &str)]) -> PathBuf {
    let here = folder(name);
    files.iter().for_each(|(name, text)| write(&here, name, text));
    here
}

fn calls(here: &Path) -> Vec<Value> {
    let json = read(here.join(".splitbrain/runs/latest/calls.json"));
    list(&serde_json::from_str::<Value>(&json).expect("it is JSON")["calls"]).into()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("it is a list")
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or("")
}

fn changes(call: &Value) -> String {
    let column = |it: &Value| {
        let mark = if it["is_key"] == true { "#" } else { "" };
        format!(" {mark}{}={}>{}", text(&it["name"]), text(&it["old"]), text(&it["new"]))
    };
    let rows = Vec::from_iter(list(&call["changes"]).iter().map(|it| {
        let columns = String::from_iter(list(&it["columns"]).iter().map(column));
        format!("{} {}{columns}", text(&it["kind"]), text(&it["table"]))
    }));
    if rows.len() > 2 { format!("{} rows", rows.len()) } else { rows.join(", ") }
}

#[test]
fn commits_have_old_and_new_values() {
    let config = r#"
        machines.db = "postgres"
        machines.second = { preset = "postgres", user = "shop" }
        machines.bare = { preset = "postgres", settings.dynamic_library_path = "/missing" }
        setup.schema = "psql {db} -f schema.sql"
        setup.others = "for it in {second} {bare}; do psql $it -c 'create table u (n int)'; done"
        clients.client = "psql {db} -v second={second} -v without_module={bare} -qf calls.sql"
        test.time = "3s"
    "#;
    let files = [("system.toml", config), ("schema.sql", SCHEMA), ("calls.sql", CALLS)];
    let here = system("row-values", &files);
    check(&here, "sim system.toml --seed 0 --observe --no-races", 0, &[]);
    let expected = CALLS.lines().filter_map(|it| Some(it.split_once("; --")?.1.trim()));
    assert_eq!(Vec::from_iter(calls(&here).iter().map(changes)), Vec::from_iter(expected));
}

#[test]
fn overlapping_commits_go_to_their_own_calls_across_a_crash() {
    let config = r#"
        machines.db = "postgres"
        setup.schema = "psql {db} -c 'create table t as select null::text as tag'"
        clients.client = { run = "/usr/bin/python3 -S client.py {db.host} {id}", copies = 3 }
    "#;
    let here = system("row-overlaps", &[("system.toml", config), ("client.py", PIPELINING_CLIENT)]);
    check(&here, "sim system.toml --seed 1 --faults crash --observe --no-races", 0, &[]);
    let updates = calls(&here).into_iter().filter(|it| text(&it["request"]).starts_with("update"));
    let (served, others): (Vec<_>, Vec<_>) = updates.partition(|it| it["succeeded"] == true);
    assert!(served.len() > 50 && !others.is_empty(), "{} {}", served.len(), others.len());
    for call in served.iter().chain(others.iter().filter(|it| !changes(it).is_empty())) {
        let [change] = list(&call["changes"]) else { panic!("{call}") };
        let tag = text(&change["columns"][0]["new"]);
        assert_eq!(call["request"], format!("update t set tag = '{tag}'"));
    }
}

//! The same requests to the store and to `redis-server`: the answers must be the same.
//!
//! What differs on purpose is listed in docs/operate/servers.md, and in `DIFFERENT`.

use std::collections::BTreeSet;
use std::io::{BufRead as _, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::process::{Child, Command, Stdio};

use splitbrain_core::Key;

use super::servers::Servers;
use super::{Client, until};
use crate::programs::require;

/// The words with which the commands for values and numbers are tried.
const KEYS: &[&str] = &["a", "b", "A", r#""""#, r#""\x00\xff\r\n""#];
const VALUES: &[&str] = &[
    "0",
    "1",
    "-1",
    "-0",
    "+1",
    "01",
    "1.0",
    "1e3",
    r#"" 1""#,
    r#""1 ""#,
    r#""""#,
    "x",
    "nx",
    "XX",
    "9223372036854775807",
    "9223372036854775806",
    "-9223372036854775808",
    "9223372036854775808",
    r#""\x00\xff\r\n""#,
];
const OF_VALUES: &[&str] = &[
    "append", "dbsize", "decr", "decrby", "del", "echo", "exists", "get", "incr", "incrby", "mget",
    "mset", "ping", "SET", "set", "setnx", "strlen", "type", "unlink", "nope",
];

/// Each script has its own connection. `;` separates its requests.
const SAME: &[&str] = &[
    r#"set q "a b"; get q; set q 'a "b'; get q; set q "\x41\xZ\"\\\a\b\t\q"; get q"#,
    r#"set q 'it\'s \n'; get q; set q a"b c"; get q; echo ''; echo "";   echo   x  "#,
    r#"echo "a"#,
    r#"echo "a"b"#,
    "echo 'a",
    "multi; multi; incr t; exec; exec; discard; multi; exec",
    "multi; incr t; multi x; exec; multi; incr t; discard x; exec; get t",
    "multi; incr t; exec x; exec; exec x; get t",
    "multi; select 1; select x; ping a b; mset a 1 b; incrby t x; set t 1 nx xx; incr t; exec",
    "select 0; select 1; select -1; select x; select; quit x",
    "client getname; client setname me; client getname; client setname 'a b'; client",
    r#"client setname ""; client getname"#,
    "config get appendonly; config get DATABASE?; config get nope; config get; config",
    "hello 1; hello 4; hello x; auth",
    "scan; scan x; scan 0 count 0; scan 0 count x; scan 0 count; scan 0 nope 1; scan 0 match",
];

/// Requests whose answers have the same type, but describe the server.
const ALIKE: &[&str] = &[
    "hello",
    "hello 2",
    "hello 3",
    "hello 3 nope",
    "info",
    "info server",
    "client id",
    "client info",
    "client list",
    "client nope",
    "command count",
    "command list",
    "auth x",
    "auth a b c",
];

/// Scripts whose last answer differs on purpose, and the beginning of the store's.
const DIFFERENT: &[(&str, &str)] = &[
    ("set e 1 ex 9", "-ERR option 'ex' is not supported"),
    ("set e 1 get", "-ERR option 'get' is not supported"),
    ("multi; set e 1 ex 9; exec", "-EXECABORT"),
    ("multi; client id; exec", "-EXECABORT"),
    ("multi; scan 0; exec", "-EXECABORT"),
    ("set e 1; set e 2 ifeq 1", "+OK"),
    ("scan 7", "-ERR invalid cursor"),
    ("config set maxmemory 0", "-ERR settings can only be changed"),
    ("command", "*0"),
    ("members", "*1"),
    ("backup", ":"),
];

struct Both {
    servers: Servers,
    redis: Child,
}

impl Both {
    fn start(name: &str) -> Self {
        require("redis-server");
        let mut servers = Servers::new(name);
        servers.start(0, &["--peers", &format!("n1={}", servers.address(0))]);
        let mut redis = Command::new("redis-server");
        redis.args(["--bind", "127.0.0.1", "--databases", "1", "--appendonly", "yes", "--port"]);
        redis.arg((servers.port + 1).to_string()).current_dir(&servers.folder);
        let redis = redis.stdout(Stdio::null()).spawn().expect("it can be started");
        let both = Self { servers, redis };
        both.servers.until_ready(0);
        until(|| TcpStream::connect((Ipv4Addr::LOCALHOST, both.servers.port + 1)).is_ok());
        both
    }

    /// A client of the store, and one of Redis.
    fn clients(&self) -> [Client; 2] {
        [0, 1].map(|server| self.servers.client(server))
    }
}

impl Drop for Both {
    fn drop(&mut self) {
        _ = self.redis.kill().and_then(|()| self.redis.wait());
    }
}

/// Sends a line. Returns the lines of the whole answer.
fn ask(client: &mut Client, line: &str) -> Vec<String> {
    client.0.get_mut().write_all(format!("{line}\r\n").as_bytes()).expect("the server reads");
    let (mut lines, mut missing) = (Vec::new(), 1);
    while missing > 0 {
        let mut head = Vec::new();
        client.0.read_until(b'\n', &mut head).expect("the server answers");
        let count: usize = String::from_utf8_lossy(&head[1..]).trim().parse().unwrap_or(0);
        lines.push(head.trim_ascii_end().escape_ascii().to_string().replace("\\'", "'"));
        missing -= 1;
        match head[0] {
            b'*' => missing += count,
            b'%' => missing += 2 * count,
            b'$' | b'=' if head != b"$-1\r\n" => {
                let mut value = vec![0; count + 2];
                client.0.read_exact(&mut value).expect("the server answers");
                lines.push(value[..count].escape_ascii().to_string());
            }
            _ => {}
        }
    }
    lines
}

fn ask_both(clients: &mut [Client; 2], line: &str) -> [Vec<String>; 2] {
    clients.each_mut().map(|client| ask(client, line))
}

#[test]
fn random_commands_with_edge_values_get_the_answers_of_redis() {
    let both = Both::start("redis-values");
    let (mut clients, mut rng) = (both.clients(), Key::new(0).rng());
    let mut any = |words: &[&'static str]| {
        words[usize::try_from(rng.below(words.len() as u64)).expect("there are few")]
    };
    let mut kinds = BTreeSet::new();
    for number in 0..8_000 {
        let line = match number % 40 {
            _ if number == 4_000 => {
                ask_both(&mut clients, "hello 3");
                continue;
            }
            30 => "multi".into(),
            33 => any(&["exec", "exec", "exec", "discard"]).into(),
            _ => {
                let shape = any(&["", "k", "k", "k", "kv", "kv", "kv", "kvv", "kvkv"]);
                let words = shape.chars().map(|word| any(if word == 'k' { KEYS } else { VALUES }));
                let words = words.collect::<Vec<_>>().join(" ");
                format!("{} {words}", any(OF_VALUES))
            }
        };
        let [ours, theirs] = ask_both(&mut clients, &line);
        // The error for an unknown command quotes its arguments, each server in its own way.
        let told = |lines: &[String]| lines.concat().split(", with args").next().map(String::from);
        assert_eq!(told(&ours), told(&theirs), "request {number}: {line}");
        kinds.insert(ours[0].chars().take(20).collect::<String>());
    }
    for kind in ["-ERR increment or de", "-ERR decrement would", "-EXECABORT Transacti", "*2", "_"]
    {
        assert!(kinds.contains(kind), "{kind} is not among {kinds:?}");
    }
}

#[test]
fn quotes_transactions_and_connections_are_as_in_redis() {
    let both = Both::start("redis-scripts");
    let mut wrong = Vec::new();
    for script in SAME {
        let mut clients = both.clients();
        let answers = script.split(';').map(|line| (line, ask_both(&mut clients, line)));
        wrong.extend(answers.filter(|(_, [ours, theirs])| ours != theirs));
    }
    for line in ALIKE {
        let answers = ask_both(&mut both.clients(), line);
        wrong.extend((answers[0][0][..1] != answers[1][0][..1]).then_some((*line, answers)));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    for (script, begin) in DIFFERENT {
        let mut clients = both.clients();
        let answers: Vec<_> = script.split(';').map(|line| ask_both(&mut clients, line)).collect();
        let [ours, theirs] = answers.last().expect("a script has a request");
        assert!(ours[0].starts_with(begin) && ours != theirs, "{script}: {ours:?} {theirs:?}");
    }
    let scripts =
        [OF_VALUES, SAME, ALIKE].concat().into_iter().chain(DIFFERENT.iter().map(|it| it.0));
    let requests = scripts.flat_map(|script| script.split(';'));
    let tried: BTreeSet<&str> =
        requests.filter_map(|line| line.split_whitespace().next()).collect();
    let offered = ask(&mut both.servers.client(0), "command list");
    for command in offered.iter().skip(2).step_by(2) {
        assert!(tried.contains(command.as_str()), "{command} is not compared");
    }
}

/// All keys that a scan with these options finds, in order.
fn scan(client: &mut Client, options: &str) -> Vec<String> {
    let (mut cursor, mut keys) = ("0".to_owned(), Vec::new());
    loop {
        let answer = ask(client, &format!("scan {cursor} {options}"));
        keys.extend(answer.iter().skip(5).step_by(2).cloned());
        cursor.clone_from(&answer[2]);
        if cursor == "0" {
            keys.sort();
            return keys;
        }
    }
}

#[test]
fn a_scan_finds_the_keys_that_redis_finds() {
    let both = Both::start("redis-scan");
    let (mut clients, mut rng) = (both.clients(), Key::new(1).rng());
    let mut text = |signs: &str, most: u64| -> String {
        let length = 1 + rng.below(most);
        let mut place = || usize::try_from(rng.below(signs.len() as u64)).expect("there are few");
        (0..length).map(|_| char::from(signs.as_bytes()[place()])).collect()
    };
    for _ in 0..300 {
        ask_both(&mut clients, &format!("set {} 1", text(r"aabbc-*]\", 4)));
    }
    let fixed =
        ["", "count 1", "COUNT 99999999999", "type string", "type list", "match *a count 3"];
    let drawn = (0..400).map(|_| format!("count 500 match {}", text(r"aabc***??[[]]^-\", 6)));
    let mut found = 0;
    for options in fixed.map(String::from).into_iter().chain(drawn) {
        let [ours, mut theirs] = clients.each_mut().map(|client| scan(client, &options));
        theirs.dedup(); // Redis may return a key twice
        assert_eq!(ours, theirs, "{options}");
        found += usize::from(!ours.is_empty());
    }
    assert!(found > 100, "{found} scans have found a key");
}

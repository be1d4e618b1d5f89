//! Records a visit with curl, and finds a bug with the resulting request list.

use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::stack::{check, read, write};
use super::{SPLITBRAIN, folder};

const SYSTEM: &str = r#"
[machines]
db = "postgres"
web = { run = "python3 app.py", env = { DATABASE_URL = "{db}" } }
[setup]
schema = "psql {db} -f schema.sql"
"#;
/// Both guesses are wrong here: a handle must be unique, and a title must not be.
const SCHEMA: &str = "
create table users (email text unique, handle text unique, title text check (title = 'Dr'));
create table carts (id serial primary key);
create table orders (cart int);";
const SIGN_UP: &str = r#"
token=$(visit $URL/signup | grep -oE '[0-9a-f]{32}')
visit $URL/logo.png
visit $URL/signup -d "csrf_token=$token&email=ann@example.com&handle=ann&title=Dr" --data-urlencode 'password=hunter"$2'
printf '\377\0' > list.bin
visit $URL/carts -F list=@list.bin
if visit -H 'Host: elsewhere.test' $URL/signup; then exit 1; fi"#;
const CHECK_OUT: &str = r#"
visit $URL/graphql -H 'Content-Type: application/json' -d '{"query": "mutation Checkout($cartId: Int) {checkout(cart: $cartId)}", "variables": {"cartId": 1}}'"#;

fn shop(name: &str) -> PathBuf {
    let here = folder(name);
    write(&here, "app.py", include_str!("record/app.py"));
    write(&here, "schema.sql", SCHEMA);
    write(&here, "system.toml", SYSTEM);
    here
}

fn record(here: &Path, script: &str, status: i32) -> String {
    record_until(Signal::SIGINT, here, script, Some(status))
}

fn record_until(signal: Signal, here: &Path, script: &str, status: Option<i32>) -> String {
    let mut command = Command::new(SPLITBRAIN);
    command.args(["init", "system.toml", "--record", "--port=0"]).current_dir(here);
    let mut recorder = command.stdout(Stdio::piped()).spawn().expect("it starts");
    let mut lines =
        BufReader::new(recorder.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    let line = lines.find(|it| it.contains("http://")).expect("it prints a URL");
    let url = line.split_whitespace().next().expect("the line has a URL");
    let script =
        format!("visit() {{ curl -fsS -m 120 --noproxy '*' -b jar -c jar \"$@\"; }}{script}");
    let visit =
        Command::new("sh").args(["-ec", &script]).env("URL", url).current_dir(here).status();
    kill(Pid::from_raw(recorder.id().cast_signed()), signal).expect("it is running");
    let output = Vec::from_iter(lines).join("\n");
    assert_eq!(recorder.wait().expect("it exits").code(), status, "{output}");
    assert!(visit.expect("sh starts").success(), "{output}");
    output
}

#[test]
fn a_recorded_checkout_leads_to_its_race() {
    let here = shop("record-race");
    let output = record(&here, &format!("{SIGN_UP}{CHECK_OUT}"), 0);
    assert!(output.contains("unique     email and handle\n"), "{output}");
    assert!(output.contains("wrote to   carts, orders and users"), "{output}");
    assert!(!read(here.join("system.toml")).contains("hunter"));
    assert_eq!(read(here.join(".gitignore")), ".env.visitor\n");
    check(&here, "sim system.toml --for 1ms", 2, &["raise or remove --for"]);
    check(&here, "sim system.toml --only-races", 1, &["RACE-DATA", "mutation Checkout"]);
}

#[test]
fn the_first_request_that_differs_is_named() {
    let here = shop("record-differs");
    let visit = CHECK_OUT.replace("\"cartId\": 1", "\"cartId\": 7");
    let output = record(&here, &visit, 2);
    assert!(output.contains("Request 1 differs in the second replay"), "{output}");
    assert!(output.contains("already ordered"), "{output}");
    check(&here, "sim system.toml --seed 0", 2, &["mutation Checkout"]);
}

#[test]
fn a_visit_survives_a_killed_recorder() {
    let here = shop("record-killed");
    // The last request is only answered once the one before it is in the journal.
    record_until(
        Signal::SIGKILL,
        &here,
        &format!("{SIGN_UP}{CHECK_OUT}\nvisit $URL/logo.png"),
        None,
    );
    assert_eq!(read(here.join("system.toml")), SYSTEM);
    let import = "init system.toml --har .splitbrain/visits/visit-1.har";
    check(&here, import, 0, &["Saved 4 requests", "matched the recorded statuses and writes"]);
    assert!(!here.join(".splitbrain/visits/visit-1.har").exists());
}

#[test]
fn live_connections_work_and_are_named() {
    let here = folder("record-live");
    write(&here, "live.js", include_str!("record/live.js"));
    write(&here, "visit.py", include_str!("record/live_visit.py"));
    write(&here, "system.toml", "[machines]\nweb = 'node live.js'\n");
    let output = record(&here, "\npython3 visit.py $URL", 2);
    assert!(output.contains("none of your writes"), "{output}");

    let output = record(&here, "\npython3 visit.py $URL --writes", 0);
    assert!(output.contains("not saved  WebSocket /chat and event stream /events"), "{output}");
    let list = read(here.join("system.toml"));
    assert!(
        list.find("/endless") < list.find("/ask") && list.matches("stream = true").count() == 1,
        "{list}"
    );
    check(&here, "sim system.toml --seed 0", 0, &["WebSocket /chat, which visitor cannot repeat"]);
    assert_eq!(here.join(".splitbrain/visits").read_dir().unwrap().count(), 0);
}

#[test]
fn a_response_over_the_limit_is_inconclusive() {
    let here = folder("record-limit");
    let server = "require('http').createServer((_, it) => it.end('x'.repeat(17e6))).listen(process.env.PORT)";
    write(&here, "large.js", server);
    write(&here, "system.toml", "machines.web = 'node large.js'\n");
    let output = record(&here, "\ntest $(visit $URL/all | wc -c) = 17000000", 2);
    assert!(output.contains("The list lacks GET /all"), "{output}");
    let list = "clients.reader.requests = [{ get = '{web}/all' }]\ntest.time = '100ms'\n";
    write(&here, "system.toml", &(read(here.join("system.toml")) + list));
    check(&here, "sim system.toml --seed 0", 2, &["cannot read the response", "16 MiB"]);
}

//! What an owner does with a finding: read it, pass it to a script, export it and accept it.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder, told};

const TRIALS: &str = "sim system.toml --only-races";
const PASSWORD: &str = "open-Sesame-77";
const KEY: &str = "marmalade77";
const SYSTEM: &str = r#"
[machines]
db = "postgres"
app = { run = "/usr/bin/python3 shop.py", env.DATABASE_URL = "{db}" }

[setup]
schema = "psql {db} -v ON_ERROR_STOP=1 -f schema.sql"

[clients.buyer]
requests = [{ post = "{app}/carts", capture.cart = "id" }, { post = "{app}/carts/{cart}/checkout" }]
"#;
const SCHEMA: &str = "
    create table carts (id serial primary key, paid bool not null default false);
    create table payments (id serial primary key, cart int references carts);
    create table stock (product text primary key, warehouse text, available int, has_sold bool);
    insert into stock values ('jasmine-tea', 'rotterdam', 100000, true);
";

fn shop() -> PathBuf {
    let here = folder("findings");
    write(&here, "shop.py", &read(format!("{ROOT}/crates/cli/tests/machines/findings/shop.py")));
    write(&here, "schema.sql", SCHEMA);
    write(&here, "system.toml", SYSTEM);
    here
}

/// The JSON and the text of a failing test.
fn failure(here: &Path) -> (Value, String) {
    let mut sim = Command::new(SPLITBRAIN);
    let output =
        sim.args(TRIALS.split(' ')).arg("--json").current_dir(here).output().expect("it starts");

    let text = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(1), "{text}");
    (serde_json::from_slice(&output.stdout).expect("it prints JSON"), text)
}

/// Accepts the finding through the run that its JSON names.
fn accept(here: &Path, verdict: &Value, expected: &str) {
    let replay = verdict["next"][0]["command"].as_str().expect("it has a command");
    let replay = replay.strip_prefix("splitbrain ").expect("it is a whole command");
    check(here, &format!("{replay} --accept known"), 0, &[expected]);
}

#[test]
fn an_accepted_payment_race_does_not_hide_a_stock_race_on_the_same_route() {
    let here = shop();
    let (payment, text) = failure(&here);
    assert_eq!(payment["accept"]["data"], json!(["payments"]), "{text}");
    assert!(payment["races"][0]["fix"].as_str().unwrap().contains("FOR UPDATE"), "{payment}");

    accept(&here, &payment, "[accepted.race-data-post-carts-checkout]");
    accept(&here, &payment, "already covers");

    let (stock, text) = failure(&here);
    assert_eq!(stock["accept"]["data"], json!(["stock.available"]), "{text}");
    assert!(text.contains("> 28  sql.execute(\"update stock set available"), "{text}");
    assert!(text.contains("product='jasmine-tea'") && text.contains("warehouse='rotterdam'"));

    accept(&here, &stock, "[accepted.race-data-post-carts-checkout-2]");
    check(&here, TRIALS, 0, &["checkout (RACE-DATA): known", "checkout-2 (RACE-DATA): known"]);
}

#[test]
fn the_write_after_a_stale_read_is_blamed_instead_of_its_consequence() {
    let schema = "
        create table orders (id serial, status text default 'placed', credit int default 10);
        create table entries (order_id int);
        create table stock (available int);
        insert into stock values (100);";
    let ship_and_cancel = r#"{cart}/ship" }, { post = "{app}/orders/{cart}/cancel", expect = 409"#;

    for (requests, damage, statement) in [
        (ship_and_cancel, "stock", "update orders set status = 'shipped'"),
        ("{cart}/refund\"", "entries", "update orders set credit"),
    ] {
        let here = folder(&format!("findings-{damage}"));
        write(&here, "shop.py", include_str!("findings/depot.py"));
        write(&here, "schema.sql", schema);
        let system = SYSTEM.replace("/carts", "/orders").replace("{cart}/checkout\"", requests);
        write(&here, "system.toml", &system);

        let (_, text) = failure(&here);
        assert!(text.contains(&format!("{damage}: ")), "{text}");
        let quoted = text.lines().find(|line| line.trim_start().starts_with("> "));
        assert!(quoted.is_some_and(|line| line.contains(statement)), "{text}");
    }
}

/// The shop of `club.py`, which keeps its orders in a table with this name.
fn club(test: &str, orders: &str) -> PathBuf {
    let system = format!(
        r#"
        env = {{ ORDERS = "{orders}", FIXED = "0" }}
        machines.app = "/usr/bin/python3 club.py serve"
        setup.seed = "/usr/bin/python3 club.py seed"
        clients.member.headers.X-Club-Key = "{KEY}"
        clients.member.requests = [
            {{ get = "{{app}}/", capture.csrf = "input csrf" }},
            {{ post = "{{app}}/login", form = {{ csrf = "{{csrf}}", password = "{PASSWORD}" }} }},
            {{ post = "{{app}}/carts", capture.cart = "cart.id" }},
            {{ post = "{{app}}/carts/{{cart}}/checkout" }},
        ]
        "#
    );

    let here = folder(&format!("findings-{test}"));
    write(&here, "club.py", include_str!("findings/club.py"));
    write(&here, "system.toml", &system);
    here
}

/// Runs `reproduce.py` against the club, outside the simulator.
fn reproduce(here: &Path, fixed: &str, options: &[&str]) -> (i32, String) {
    let python = |words: &[&str]| {
        let mut python = Command::new("/usr/bin/python3");
        let variables =
            [("ORDERS", "orders"), ("FIXED", fixed), ("PORT", "0"), ("RACE_PASSWORD", PASSWORD)];
        python.args(words).envs(variables).env("RACE_X_CLUB_KEY", KEY).current_dir(here);
        python
    };
    if !here.join("club.db").exists() {
        told(&mut python(&["club.py", "seed"]));
    }

    let mut server =
        python(&["club.py", "serve"]).stdout(Stdio::piped()).spawn().expect("it starts");
    let mut lines = BufReader::new(server.stdout.take().expect("it is piped")).lines();
    let port = lines.next().and_then(Result::ok).expect("it prints its port");

    let url = format!("http://127.0.0.1:{port}");
    let result = told(python(&["reproduce.py", &url, "--attempts", "8"]).args(options));
    server.kill().and_then(|()| server.wait()).expect("it stops");
    result
}

#[test]
fn an_exported_script_shows_a_race_natively_until_it_is_fixed() {
    let here = club("script", "orders");
    check(&here, TRIALS, 1, &["RACE-DATA", "POST /carts/*/checkout"]);
    check(&here, "convert latest --to python -o reproduce.py", 0, &[]);
    assert!(!read(here.join("reproduce.py")).contains(PASSWORD));

    check(&here, "convert latest --to markdown -o report.md", 0, &[]);
    let report = read(here.join("report.md"));
    assert!(report.contains("CLUB_KEY=VALUE python3 reproduce.py URL --sql"), "{report}");
    assert!(!report.contains(KEY), "{report}");
    assert!(report.lines().take(48).any(|line| line == "## Details"), "{report}");

    let sql = ["--sql", "sqlite3 club.db"];
    let (status, text) = reproduce(&here, "0", &sql);
    assert!(status == 1 && text.contains("2.0 instead of 1.0"), "{text}");
    let (status, text) = reproduce(&here, "1", &sql);
    assert!(status == 0 && text.contains("showed in 0 of 8 attempts"), "{text}");

    // Both requests get a 200 either way, so only the database can show it.
    let (status, text) = reproduce(&here, "0", &[]);
    assert!(status == 2 && text.contains("--sql"), "{text}");
}

#[test]
fn how_a_table_is_used_decides_whether_it_is_compared_and_its_name_does_not() {
    let here = club("names", "sessions");
    check(&here, TRIALS, 1, &["RACE-DATA", "the table sessions", "only records attempts"]);

    write(&here, "system.toml", &read(here.join("system.toml")).replace("= \"0\"", "= \"1\""));
    check(&here, &format!("{TRIALS} --verbose"), 0, &["races in visitors"]);
}

//! What an owner does with a finding: read it, pass it to a script, and accept it.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder};

const TRIALS: &str = "sim system.toml --only-races";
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
    assert_eq!(stock["accept"]["data"], json!(["stock"]), "{text}");
    assert!(text.contains("> 28  sql.execute(\"update stock set available"), "{text}");
    assert!(text.contains("product='jasmine-tea'") && text.contains("warehouse='rotterdam'"));

    accept(&here, &stock, "[accepted.race-data-post-carts-checkout-2]");
    check(&here, TRIALS, 0, &["checkout (RACE-DATA): known", "checkout-2 (RACE-DATA): known"]);
}

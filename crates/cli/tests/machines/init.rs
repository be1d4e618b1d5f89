//! From a project's own files to a finding, and the `system.toml` keys that drafts rely on.

use std::fs;
use std::os::unix::fs::symlink;

use super::folder;
use super::shops::sh;
use super::stack::{ROOT, check, read, write};

const COMPOSE: &str = "
services:
  db:
    image: postgres:17
    environment: {POSTGRES_USER: wallet, POSTGRES_PASSWORD: hunter2, POSTGRES_DB: money}
    volumes: [./api/schema.sql:/docker-entrypoint-initdb.d/1.sql]
  web:
    build: api
    environment: [DATABASE_URL=postgresql://wallet:hunter2@db/money]
    ports: [8000:80]
";

#[test]
fn a_draft_finds_the_double_charge_after_two_edits() {
    let here = folder("init-wallet");
    fs::create_dir_all(here.join("api/.venv/bin")).unwrap();
    // Only the Python on `PATH` is sure to have psycopg2.
    sh(&here, r#"ln -s "$(python3 -c 'import sys; print(sys.executable)')" api/.venv/bin/python3"#);
    for name in ["app.py", "schema.sql"] {
        write(&here.join("api"), name, &read(format!("{ROOT}/demos/wallet/{name}")));
    }
    write(&here, "compose.yaml", COMPOSE);
    write(&here, "api/Dockerfile", "FROM python\nWORKDIR /app\nCOPY . .\nCMD python /app/app.py");
    check(
        &here,
        "init system.toml --host",
        0,
        &["compose.yaml, api/Dockerfile", "python3 app.py", "--record"],
    );
    let draft = read(here.join("system.toml")).replace(
        r#"get = "{web}/""#,
        r#"name = "create", post = "{web}/charge", json = { id = "{unique}", amount = 1 }"#,
    ) + "[checks]\nonce = { exactly-once = 'create', sql = 'select id from charges' }";
    write(&here, "system.toml", &draft);
    check(
        &here,
        "sim system.toml --faults lost-answer --short-runs --shrink 0",
        1,
        &["ONCE-DUPLICATE"],
    );
}

#[test]
fn a_drafted_task_gets_its_variables_and_its_own_database() {
    let here = folder("init-task");
    let compose = "
services:
  db: {image: postgres}
  web: {build: ., command: serve, depends_on: {load: {condition: service_completed_successfully}}}
  load:
    image: postgres
    command: /load.sh
    volumes: [./load.sh:/load.sh]
    environment: [URL=postgres://db/billing, QUEUE=new $NAME]";
    let script = r#"
if [ "$DEMO" ]; then QUEUE=demo; fi
echo "$QUEUE in $(psql -At "$URL" -c 'select current_database()')"
exit 1"#;
    write(&here, "compose.yaml", compose);
    write(&here, "load.sh", script);
    write(&here, ".env", "NAME=orders");
    check(&here, "init system.toml --host", 0, &["sh load.sh"]);
    check(&here, "sim system.toml", 3, &["new orders in billing"]);
}

#[test]
fn init_follows_no_symlink_out_of_the_project() {
    let (here, outside) = (folder("init-links"), folder("init-outside"));
    write(&outside, "Procfile", "web: serve");
    symlink(outside.join("Procfile"), here.join("Procfile")).unwrap();
    symlink(outside.join("new.toml"), here.join("link.toml")).unwrap();
    check(&here, "init link.toml", 3, &["already exists"]);
    check(&here, "init system.toml", 0, &["from a template"]);
}

#[test]
fn programs_get_their_login_env_file_and_host_names() {
    let here = folder("init-login");
    write(&here, ".env", "A=shared\nB=shared\nC=shared\nD.E=dotted");
    write(&here, "own.env", "\u{feff}B='{own}'\r\nC=own\r\n");
    let file = r#"
        env-file = ".env"
        env.C = "table"
        machines.db = { preset = "postgres", user = "Ann-1", password = "p@ss", publish = 6500 }
        machines.cache = { preset = "redis", password = "p@ss" }
        clients.client = "true"
        [setup.show]
        env-file = "own.env"
        run = """
        echo $A $B $C $(printenv D.E) \
            $(psql -At postgresql://{db.location} -c 'select user, current_database()') \
            $(psql -At -h db -U {db.user} -c 'select 1') \
            $(psql -At -h localhost -p 6500 -U postgres -c 'select 2') \
            $(redis-cli --no-auth-warning -h cache -a {cache.password} ping) \
            $(redis-cli -h cache ping)
        psql -h db -U bob"""
    "#;
    write(&here, "system.toml", file);
    check(
        &here,
        "sim system.toml",
        3,
        &["shared {own} table dotted Ann-1|Ann-1 1 2 PONG NOAUTH", "set `user`"],
    );
    check(&here, "chaos system.toml", 3, &["`publish`"]);
    write(&here, "own.env", "\nB='");
    check(&here, "sim system.toml", 3, &["own.env:2: the closing quote is missing"]);
}

#[test]
fn a_service_on_another_port_is_told_which_port_to_set() {
    let here = folder("init-port");
    write(
        &here,
        "system.toml",
        "machines.app = 'redis-server --port 3000'\nclients.c = 'true {app}'\ntest.recovery = '1s'",
    );
    check(&here, "sim system.toml", 3, &["port = 3000"]);
}

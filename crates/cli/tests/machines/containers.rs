//! Compose files and images. Podman gets them from a store of its own, in which `build.sh` has put
//! stand-ins for the official images.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use super::shops::sh;
use super::stack::{ROOT, read, write};
use super::{SPLITBRAIN, folder, told};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/machines/containers");

/// The variables that make Podman use that store. The first use builds the images.
static PODMAN: LazyLock<[(&str, String); 3]> = LazyLock::new(|| {
    let store = Path::new(ROOT).canonicalize().expect("it exists").join("target/images");
    std::fs::create_dir_all(&store).expect("it can be made");
    let lock = std::fs::File::create(store.join("lock")).expect("it can be made");
    lock.lock().expect("it can be locked");
    let path = store.display();
    if !store.join("storage.conf").exists() {
        let roots = format!("graphroot = \"{path}/graph\"\nrunroot = \"{path}/run\"");
        write(&store, "storage.conf", &format!("[storage]\ndriver = \"overlay\"\n{roots}\n"));
    }
    let variables = [
        ("CONTAINERS_STORAGE_CONF", format!("{path}/storage.conf")),
        ("BUILDAH_ISOLATION", "chroot".into()),
        ("SPLITBRAIN_ENGINE", "podman".into()),
    ];
    let (status, text) = told(Command::new(format!("{FIXTURES}/build.sh")).envs(variables.clone()));
    assert_eq!(status, 0, "{text}");
    variables
});

/// Runs a shell command, in which `splitbrain` is the program under test.
fn check(here: &Path, line: &str, status: i32, expected: &[&str]) -> String {
    let script = format!("splitbrain() {{ '{SPLITBRAIN}' \"$@\"; }}\n{line}");
    let mut shell = Command::new("sh");
    let (actual, text) = told(shell.args(["-c", &script]).current_dir(here).envs(PODMAN.clone()));
    assert_eq!(actual, status, "{line}: {text}");
    for phrase in expected {
        assert!(text.contains(phrase), "{line}: no {phrase:?} in {text}");
    }
    text
}

fn project(name: &str, files: &[(&str, &str)]) -> PathBuf {
    let here = folder(&format!("containers-{name}"));
    for (file, text) in files {
        write(&here, file, text);
    }
    here
}

/// Its image has the same first layers in every test, so they are only built once.
fn wallet(name: &str) -> PathBuf {
    let here = project(name, &[]);
    sh(&here, &format!("tar -cC {ROOT}/demos/compose --exclude .splitbrain . | tar -x"));
    here
}

fn append(here: &Path, file: &str, text: &str) {
    write(here, file, &(read(here.join(file)) + text));
}

#[test]
fn the_wallets_double_charge_is_found_with_lines_and_rows_and_its_replay_is_checked() {
    let here = wallet("wallet");
    let report = ["ONCE-DUPLICATE", "app.py:11 in charge", "accounts[ann].balance 100000 → 99990"];
    check(&here, "splitbrain sim compose.yaml --no-races", 1, &report);
    let text = check(&here, "splitbrain replay 1", 1, &["identical"]);
    assert!(!text.contains("setup") && !text.contains("Unpacking"), "{text}");
    check(&here, "splitbrain replay 1 --at 10 -- psql -Atc 'table charges'", 0, &["client-1|10"]);
    assert!(
        read(here.join(".splitbrain/runs/latest/system-recipe.json"))
            .contains("\"app\": \"sha256:")
    );

    let insert = "    sql.execute(\"insert into charges";
    let once = "    sql.execute('lock charges; select from charges where id = %s', (id,))\n    \
                if sql.rowcount:\n        return\n";
    write(&here, "app.py", &read(here.join("app.py")).replace(insert, &format!("{once}{insert}")));
    check(&here, "splitbrain replay 1", 0, &["What changed: the image of app (it was sha256:"]);
}

#[test]
fn the_shops_race_is_found_in_node_behind_tini() {
    let here = project("shop", &[]);
    let left_out = "--exclude node_modules --exclude .splitbrain";
    sh(&here, &format!("tar -cC {ROOT}/demos/shop/express {left_out} . | tar -x"));
    sh(&here, &format!("cp {ROOT}/demos/shop/schema.sql {FIXTURES}/shop/* ."));
    sh(
        &here,
        "npm ci --omit=dev --no-audit --no-fund --ignore-scripts; patch -p1 < bugs/lost-update.patch",
    );
    check(&here, "splitbrain sim system.toml --only-races", 1, &["RACE-DATA", "stock.js:11"]);
    check(&here, "splitbrain replay latest", 1, &["stock[tea].available", "identical"]);
}

#[test]
fn an_entrypoint_drops_root_with_sudo() {
    let config = r#"
        machines.app = { build = ".", port = 80 }
        clients.client = "curl -fs {app} | grep nobody"
    "#;
    let image = r#"
        FROM debian:12-slim
        RUN apt-get update && apt-get install -y --no-install-recommends busybox sudo
        CMD ["sudo", "-u", "nobody", "sh", "-c", "cd /tmp; whoami > index.html; busybox httpd -f"]
    "#;
    let here = project("sudo", &[("system.toml", config), ("Dockerfile", image)]);

    check(&here, "splitbrain sim system.toml --seed 0", 0, &["passed"]);
}

#[test]
fn archives_run_without_an_engine_a_shell_or_glibc_beside_a_host_program() {
    let config = r#"
        machines.musl = { image = "musl.tar.gz", port = 80, run = "test ! -e /obsolete && chown web /etc && su web -c hello" }
        machines.bare = { image = "bare.tar" }
        clients.client = "curl -fs {musl} | grep 101 && curl -fs {bare} | grep 65532"
    "#;
    let bare = "FROM scratch\nCOPY --from=alpine:3 /bin/hello-static /\nUSER 65532\nEXPOSE 80\nCMD [\"/hello-static\"]";
    let here = project("archives", &[("system.toml", config), ("Dockerfile", bare)]);
    let save = "podman save alpine:3 | gzip > musl.tar.gz && podman build -t bare . && podman save --format oci-archive -o bare.tar bare";
    check(&here, save, 0, &[]);
    check(
        &here,
        "SPLITBRAIN_ENGINE=none splitbrain sim system.toml --seed 0",
        0,
        &["1 run passed"],
    );
    check(&here, "splitbrain chaos system.toml", 3, &["containers only run in a simulation"]);
    write(&here, "bare.tar", "FROM scratch");
    check(&here, "splitbrain sim system.toml", 3, &["system.toml:3", "it is not an image"]);
    write(&here, "system.toml", &config.replace("bare.tar", "bare"));
    check(
        &here,
        "SPLITBRAIN_ENGINE=none splitbrain sim system.toml",
        3,
        &["needs Docker or Podman"],
    );
}

#[test]
fn mounts_are_private_copies_and_what_differs_from_docker_is_named() {
    let compose = r#"
services:
  fill:
    image: alpine:3
    command: sh -c 'cat /run/secrets/word > /www/index.html'
    volumes: ["pages:/www"]
    secrets: [word]
  web.1:
    image: alpine:3
    command: sh -c 'echo changed > /notes/note && ! touch /config/new && ! ls /var/run/docker.sock && exec httpd -f -h /www'
    volumes: ["pages:/www", "./notes:/notes", "./notes:/config:ro", "/var/run/docker.sock:/var/run/docker.sock"]
    networks: { default: { aliases: [shop] } }
    expose: [80]
    mem_limit: 1g
    depends_on: { fill: { condition: service_completed_successfully } }
  worker:
    image: alpine:3
    command: sleep 1000
    volumes: ["pages:/www"]
    healthcheck: { test: "wget -qO- shop | grep $$WORD" }
    environment: { WORD: sesame }
    depends_on: [web.1]
  watcher:
    image: alpine:3
    command: sleep 1000
    depends_on: { worker: { condition: service_healthy } }
volumes: { pages: }
secrets: { word: { file: word.txt } }
"#;
    let config = "compose = 'compose.yaml'\ntest.ignore-keys = ['*.mem_limit', 'web.1.volumes:/var/run/docker.sock']\nclients.client = { in = 'worker', run = 'wget -qO- web.1 | grep sesame' }";
    let here = project(
        "mounts",
        &[("compose.yaml", compose), ("system.toml", config), ("word.txt", "sesame")],
    );
    sh(&here, "mkdir notes && echo original > notes/note");
    let gaps = ["the effect of web.1.mem_limit and web.1.volumes:/var/run/docker.sock"];
    check(&here, "splitbrain sim system.toml --seed 0", 0, &gaps);
    assert_eq!(read(here.join("notes/note")), "original\n");
    write(&here, "word.txt", "other");
    check(
        &here,
        "splitbrain sim system.toml --seed 0",
        3,
        &["word.txt changed", "worker is unhealthy", "health check"],
    );
}

#[test]
fn services_start_as_in_docker_and_checks_see_their_live_volumes() {
    let compose = r#"
services:
  conf:
    image: alpine:3
    command: sh -c 'echo protected-mode no > /conf/redis.conf'
    volumes: ["conf:/conf"]
  cache:
    image: redis:7
    command: redis-server /conf/redis.conf
    volumes: ["conf:/conf:ro"]
    depends_on: { conf: { condition: service_completed_successfully } }
  app:
    build: .
    command: sh -c 'trap "" USR1; kill -USR1 0; echo start >> /shared/starts; nslookup mailer; exec hello'
    volumes: ["shared:/shared"]
    expose: [80]
  worker:
    build: .
    scale: 2
    command: sh -c 'test -e /id/name || hostname > /id/name; grep $$HOSTNAME /id/name && touch /shared/a /shared/b && exec sleep 1000'
    volumes: ["shared:/shared", /id]
    secrets: [key]
  mail: { image: mailhog, container_name: mailer }
volumes: { conf: , shared: }
secrets: { key: { file: key.txt } }
"#;
    let config = r#"
        compose = "compose.yaml"
        stubs.mail = "smtp"
        clients.client = { in = "worker", run = "wget -qO- app && echo QUIT | nc mailer {mail.port} | grep 220" }
        checks.live = { in = "app", run = "test -e /shared/a && test $(wc -l < /shared/starts) = 2" }
    "#;
    let dockerfile = "FROM alpine:3\nHEALTHCHECK CMD wget -qO- localhost";
    let files = [("compose.yaml", compose), ("system.toml", config), ("Dockerfile", dockerfile)];
    let here = project("starting", &files);
    write(&here, "key.txt", "Zq81mVd0pLx3Tt7w\n");
    check(&here, "splitbrain sim system.toml --seed 0", 0, &["1 run passed"]);
    write(&here, "system.toml", &config.replace("wget -qO- app", "! cat /run/secrets/key"));
    let text = check(&here, "splitbrain sim system.toml --seed 0", 1, &["***"]);
    assert!(!text.contains("Zq81"), "{text}");
}

#[test]
fn the_secrets_of_a_compose_file_and_its_build_reach_no_output() {
    let compose = r#"
services:
  web:
    build: { context: ., args: { NPM_TOKEN: Zq81arg } }
    command: sh -c 'echo using $$(cat /built /admin /run/secrets/word /code) $$(cut -d= -f2 /conf/db.ini) $$(cut -d= -f2 /vars /app/.env /pay.ini) $$MAPS_KEY $$OTHER; exec hello'
    environment: { ADMIN_PASSWORD_FILE: /admin, OTHER: "${SHELL_TOKEN}" }
    volumes: ["./admin.txt:/admin", "./prod.vars:/vars", "./conf:/conf"]
    secrets: [word]
    configs: [code, { source: pay, target: /pay.ini }]
    expose: [80]
secrets: { word: { file: word.txt } }
configs: { code: { content: Zq81config }, pay: { file: pay.ini } }
"#;
    let dockerfile = "FROM alpine:3\nARG NPM_TOKEN\nENV MAPS_KEY=Zq81image\nCOPY .env /app/\n\
                      RUN echo $NPM_TOKEN > /built\n";
    let files = [
        ("compose.yaml", compose),
        ("Dockerfile", dockerfile),
        ("system.toml", "compose = 'compose.yaml'\nclients.client.requests = [{ get = '{web}/' }]"),
        ("admin.txt", "Zq81file\n"),
        ("word.txt", "sesame\n"),
        ("prod.vars", "MAIL_PASSWORD=Zq81mounted\nREGION=eu-west-1\n"),
        (".env", "SESSION_SECRET=Zq81copied\n"),
        ("pay.ini", "api_key=Zq81setting\n"),
    ];
    let here = project("secrets", &files);
    sh(&here, "mkdir conf && echo password=Zq81directory > conf/db.ini");
    write(
        &here,
        "podman",
        "#!/bin/sh\necho \"$@\" >> arguments\nPATH=${PATH#*:} exec podman \"$@\"",
    );
    sh(&here, "chmod +x podman");
    let sim = "export SHELL_TOKEN=Zq81shell PATH=$PWD:$PATH
               splitbrain sim system.toml --seed 0 --junit junit.xml";
    let search =
        "grep NPM_TOKEN arguments && ! grep -r -e Zq81 -e sesame .splitbrain junit.xml arguments";

    check(&here, sim, 0, &[]);
    check(&here, search, 0, &[]);
    let log = read(here.join(".splitbrain/runs/latest/logs/web.log"));
    assert!(log.contains("using *** *** *** *** *** *** eu-west-1 *** *** *** ***"), "{log}");

    append(&here, "Dockerfile", "RUN echo got $(cat /built) and $MAPS_KEY; false");
    let text = check(&here, sim, 3, &["got *** and ***"]);
    assert!(!text.contains("Zq81"), "{text}");
    check(&here, search, 0, &[]);
}

#[test]
fn a_power_cut_only_loses_what_a_volume_has_not_synced() {
    let service = format!("/usr/bin/python3 -S {ROOT}/crates/cli/tests/machines/service.py");
    let config = format!(
        r#"
        env = {{ REDIS = "{{db.address}}", APP = "{{app.address}}" }}
        machines.db = {{ image = "redis:7", settings = {{ appendonly = "yes", appendfsync = "no" }} }}
        machines.app = "{service} serve"
        clients.client = "{service} {{id}}"
        checks.kept = {{ exactly-once = "add", in = "db", run = "redis-cli -u {{db}} smembers ids", within = "1s" }}
        "#
    );
    let here = project("power", &[("system.toml", &config)]);
    let cut = "splitbrain sim system.toml --runs 3 --inject at=1 for=1 power-cut db";
    check(&here, cut, 1, &["ONCE-LOST"]);
    write(&here, "system.toml", &config.replace("\"no\"", "\"always\""));
    check(&here, cut, 0, &[]);
}

#[test]
fn a_power_cut_restores_a_file_that_was_removed_from_a_volume() {
    let script = "if [ -e /data/ready ]; then rm /data/file || exit 1; else touch /data/file /data/ready; fi; exec hello";
    let compose = format!(
        "services: {{ app: {{ image: 'alpine:3', volumes: [/data], expose: [80], command: [sh, -c, '{script}'] }} }}"
    );
    let config = "compose = 'compose.yaml'\nclients.client.requests = [{ get = '{app}/' }]";
    let here = project("removed", &[("compose.yaml", &compose), ("system.toml", config)]);
    // The service only starts if the file is there, which it is not after an ordinary crash.
    let inject = "splitbrain sim system.toml --runs 3 --shrink 0 --inject at=0.5 for=0.1";
    check(&here, &format!("{inject} crash app"), 1, &["can't remove '/data/file'"]);
    check(&here, &format!("{inject} power-cut app"), 0, &[]);
}

#[test]
fn a_deploy_rolls_out_another_image_and_a_database_starts_from_a_dump() {
    let here = wallet("deploy");
    sh(&here, "sed -i '/initdb.d/d' compose.yaml; gzip schema.sql; mkdir v2; cp Dockerfile v2");
    sh(&here, "sed 's/set balance = balance/set funds = funds/' app.py > v2/app.py");
    let deploy = r#"
[machines]
db.dump = "schema.sql.gz"
app.copies = 2

[deploy.v2]
migrate = { in = "db", run = "psql {db} -c 'alter table accounts rename balance to funds'" }
rollout.app.build = "v2"
"#;
    append(&here, "system.toml", deploy);
    check(&here, "splitbrain sim system.toml --runs 2 --no-races", 1, &["DEPLOY-", "balance"]);
    sh(
        &here,
        "sed 's/^import json/import sys, json/' app.py > v2/app.py; sed -i '/^migrate/d' system.toml",
    );
    check(&here, "splitbrain sim system.toml --runs 1 --calm", 0, &["v2"]);
}

#[test]
fn sqlite_in_a_volume_is_compared() {
    let here = wallet("sqlite");
    sh(&here, &format!("cp {FIXTURES}/sqlite/* ."));
    let report = ["RACE-DATA", "app.py:", "likes"];
    check(&here, "splitbrain sim system.toml --only-races", 1, &report);
}

#[test]
fn an_edit_in_an_image_only_repeats_the_trials_of_its_request() {
    let here = wallet("changed");
    let note =
        "def note(sql, id, amount):\n    sql.execute('select 1 from charges')\n\nclass Wallet";
    let code = read(here.join("app.py")).replace("class Wallet", note);
    let code = code.replace("charge(db.cursor()", "globals()[self.path[1:]](db.cursor()");
    write(&here, "app.py", &code);
    let config = r#"
        compose = "compose.yaml"
        clients.client.requests = [
            { post = "{app}/charge", json = { id = "{unique}", amount = 10 } },
            { post = "{app}/note", json = { id = "{unique}", amount = 10 } },
        ]
    "#;
    write(&here, "system.toml", config);
    let changed = "splitbrain sim system.toml --only-races --changed";
    check(&here, changed, 0, &[]);
    write(&here, "app.py", &code.replace("select 1", "select 2"));
    check(&here, changed, 0, &["Building", "reused", "POST /note"]);
}

#[test]
fn a_rebuild_that_reuses_the_first_layers_has_the_new_files_and_its_health_check() {
    let dockerfile = "FROM docker.io/library/debian:12-slim\nCOPY files /files\n\
                      HEALTHCHECK --interval=1s CMD true\nCMD [\"sleep\", \"infinity\"]\n";
    let compose = "services:\n  app: { build: ., init: true }\n  \
                   task: { build: ., command: ls /files, depends_on: { app: { condition: service_healthy } } }\n";
    let config = "compose = 'compose.yaml'\nclients.c = { in = 'app', run = 'ls /files; exit 1' }";
    let files = [("Dockerfile", dockerfile), ("compose.yaml", compose), ("system.toml", config)];
    let here = project("rebuilt", &files);
    let test = "splitbrain sim system.toml --seed 0";

    let unique = "$(date +%N)";
    check(
        &here,
        &format!("mkdir files; echo {unique} > files/first-file; {test}"),
        1,
        &["first-file"],
    );
    let text = check(&here, test, 1, &["first-file"]);
    assert!(!text.contains("Building"), "{text}");

    let text = check(
        &here,
        &format!("mv files/first-file files/second-file; {test}"),
        1,
        &["second-file", "the new layers of"],
    );
    assert!(!text.contains("first-file second-file"), "{text}");
}

#[test]
fn init_points_to_the_compose_file_unless_there_is_no_engine() {
    let here = wallet("init");
    sh(&here, "rm system.toml");
    write(&here, "compose.override.yaml", "services: { admin: { image: adminer, ports: [8080] } }");
    check(&here, "splitbrain sim compose.yaml", 2, &["admin left out", "--record"]);
    let draft = read(here.join("system.toml"));
    assert!(draft.contains(r#"compose = ["compose.yaml", "compose.override.yaml"]"#), "{draft}");
    let har = r#"{"log": {"entries": [{"startedDateTime": "2025-01-01T00:00:00Z",
        "request": {"method": "POST", "url": "http://localhost:8000/charge", "headers": [],
            "postData": {"mimeType": "application/json", "text": "{\"id\": \"a\", \"amount\": 1}"}},
        "response": {"status": 200, "headers": [], "content": {}}}]}}"#;
    write(&here, "visit.har", har);
    check(&here, "splitbrain init system.toml --har visit.har", 0, &[]);
    check(&here, "splitbrain sim compose.yaml --only-races", 0, &["races"]);
    let without_engine = "SPLITBRAIN_ENGINE=none splitbrain init host.toml";
    check(&here, without_engine, 0, &["Neither Docker nor Podman", "PostgreSQL"]);
    check(&here, "splitbrain init other.toml --host", 0, &["PostgreSQL"]);
    write(&here, "compose.yaml", "services: { app: { imaeg: x } }");
    check(&here, "splitbrain sim system.toml", 3, &["system.toml:", "imaeg"]);
}

#[test]
fn a_bundles_source_map_leads_to_the_projects_file() {
    let code = r#"require("node:http").createServer(async (request, response) => {
  await fetch(process.env.PAY + "/charges", { method: "POST" });
  response.end();
}).listen(3000);
"#;
    let config = r#"
        machines.app = { build = ".", port = 3000, env.PAY = "{pay}" }
        stubs.pay."POST /charges".json.id = 1
        clients.buyer.requests = [{ post = "{app}/buy" }]
    "#;
    let dockerfile = "FROM node:18\nWORKDIR /srv\nCOPY . .\nCMD [\"node\", \"dist/main.js\"]";
    let here = project("maps", &[("system.toml", config), ("Dockerfile", dockerfile)]);
    sh(&here, "mkdir src dist");
    write(&here, "src/shop.js", code);
    write(&here, "dist/main.js", &format!("{code}//# sourceMappingURL=main.js.map"));
    let webpack = ("", "webpack://shop/./src/shop.js");
    for (root, source) in [webpack, ("../src", "shop.js"), ("/", "shop.js")] {
        let map = serde_json::json!({
            "version": 3, "sourceRoot": root, "sources": [source], "sourcesContent": [code],
            "names": [], "mappings": "AAAA;AACA;AACA;AACA",
        });
        write(&here, "dist/main.js.map", &map.to_string());
        let observe = "splitbrain sim system.toml --seed 0 --observe";
        check(
            &here,
            &format!("{observe} && cat .splitbrain/runs/latest/story.txt"),
            0,
            &["shop.js:2"],
        );
    }
}

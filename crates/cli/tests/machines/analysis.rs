//! Library analyses, as a learner works on them. These tests install real packages.

#[path = "analysis/starters.rs"]
mod starters;

use std::path::{Path, PathBuf};

use super::folder;
use super::shops::sh;
use super::stack::{check, read, write};

const SERVICE: &str = r#"
const db = new (require("ioredis"))(process.env.DATABASE_URL).on("error", () => {});
require("node:http").createServer(async (request, response) => {
  try {
    const order = (await request.toArray()).join("");
    await db.rpush("orders", order);
  } catch {
    response.statusCode = 500;
  }
  response.end();
}).listen(process.env.PORT, "127.0.0.1");
"#;

/// Returns a new lab, and a new analysis in it.
fn start(name: &str) -> (PathBuf, PathBuf) {
    let lab = folder(&format!("analysis-{name}"));
    check(&lab, "init .", 0, &[]);
    check(&lab, &format!("init analyses/{name}"), 0, &["analyses/README.md"]);
    (lab.clone(), lab.join("analyses").join(name))
}

#[track_caller]
fn edit(here: &Path, file: &str, old: &str, new: &str) {
    let text = read(here.join(file));
    assert!(text.contains(old), "{file} lacks {old}");
    write(here, file, &text.replace(old, new));
}

fn choose(here: &Path, registry: &str, version: &str) {
    check(here, "check .", 3, &["exact version"]);
    edit(here, "analysis.toml", "\"pip\"", &format!("{registry:?}"));
    edit(here, "analysis.toml", "version = \"", &format!("version = \"{version}"));
    edit(here, "analysis.toml", "promise = \"", "promise = \"Nothing is <b>lost</b>.");
    edit(here, "analysis.toml", "url = \"", "url = \"https://example.org");
    edit(here, "analysis.toml", "runs = 12", "runs = 3");
}

fn publish(lab: &Path, here: &Path) {
    check(lab, "report", 3, &["unfinished"]);
    edit(here, "README.md", "-->", "-->\nI will write this part later.");
    check(here, "check", 1, &["Placeholders and repeated text don't count"]);
    check(lab, "report", 3, &["unfinished"]);
    for heading in ["Promise", "Test", "Result", "Ruled out", "Limits"] {
        let section = format!("## {heading}\n\nThis is what I found out. See {heading}.");
        edit(here, "README.md", &format!("## {heading}"), &section);
    }
    check(here, "check", 0, &["text in every section"]);
    check(lab, "report", 0, &["1 library analysis", "verify --real"]);
    assert!(!read(lab.join("README.md")).contains("this part later"));
    sh(lab, "git init -q && git add -A && git checkout-index -a --prefix=clone/");
    check(lab, "verify clone", 2, &["need --real"]);
}

#[test]
fn each_step_of_the_guided_analysis_has_the_result_that_its_text_describes() {
    let (lab, here) = &start("redis-py");
    let text = ["HINTS.md", "README.md"].map(|it| read(lab.join("analyses").join(it))).concat();
    let hint = |start: &str| text.lines().find(|it| it.starts_with(start)).unwrap();
    check(here, "check .", 1, &["TODO", "must pass without faults"]);

    edit(here, "system.toml", "[checks]", &format!("[checks]\n{}", hint("notes = ")));
    let body = "report('invoke', 'write', user, note); \
                report('info' if request('PUT', user, note) is None else 'ok', 'write', user, note) #";
    edit(here, "client.py", "raise", body);
    check(here, "check .", 1, &["LIN-", "with redis 4.5.5", "your own test"]);

    edit(here, "system.toml", "db = \"redis\"", hint("db = "));
    check(here, "check .", 1, &["doesn't find the bug yet"]);

    // This service fails after any error, but only if it sees the old version number.
    let honest = read(here.join("app.py"));
    let cheat = "try: await asyncio.wait_for(asyncio.shield(db.ping()), 0.1)\n        \
                 except Exception:\n            if __import__('redis').VERSION[2] == 1: return 'x'\n        if method";
    edit(here, "app.py", "if method", cheat);
    check(here, "check .", 1, &["only the known bug is fixed"]);

    write(here, "app.py", &honest.replace("db.get(path)", "asyncio.wait_for(db.get(path), 1)"));
    check(here, "check .", 1, &["You found the bug", "needs at least 5 words"]);
    assert!(read(here.join("for-maintainers/issue.md")).contains("**4.5.5 passes**"));
    assert!(read(here.join("bug-report.md")).contains("\nredis 4.5.1\n"));
    let replay = check(here, "replay bug-report.md", 1, &["LIN-PHANTOM-READ"]);
    let summary = replay.rsplit("\n✗ ").next().unwrap();
    assert!(summary.contains("500 TimeoutError"), "the cancelled request is missing: {summary}");
    publish(lab, here);
    check(lab, "verify --real clone", 0, &["4.5.1 fails with LIN-", "4.5.5 passes"]);
}

/// `inspect` only reads the file, so nothing connects to these addresses.
#[test]
fn a_fixed_address_rules_out_a_reproduction() {
    let here = &folder("analysis-addresses");
    let write_system = |env: &str, checks: &str| {
        let programs = "machines.db = 'redis'\nmachines.app = 'serve {port}'\n\
                        clients.client = 'visit {app}'";
        write(here, "system.toml", &format!("{programs}\n[env]\n{env}\n[checks]\n{checks}"));
    };

    for (env, checks) in [
        ("URL = 'redis://{db.host}:6379'", ""),
        ("REDIS_HOST = '{db.host}'", ""),
        ("PGHOST = 'db'", ""),
        ("BROKER = 'host:9092'", ""),
        ("URL = 'postgres://{db.user}@somehost/x'", ""),
        ("URL = '{db}'", "stored.run = 'redis-cli -u redis://cache.example ping | grep PONG'"),
    ] {
        write_system(env, checks);
        check(here, "init system.toml --inspect", 3, &["servers outside the test"]);
    }

    write_system("URL = '{db}'", "");
    check(here, "init system.toml --inspect", 0, &[]);
}

#[test]
fn the_output_of_a_reproduction_is_redacted() {
    let here = &folder("analysis-secrets");
    let system = "machines.app = 'serve {port}'\nclients.client = 'visit {app}'\n\
                  env.API_TOKEN = 'k7Qz-made-up-93xW'";
    write(here, "system.toml", system);
    write(here, "output.txt", "Attempt 1: k7Qz-made-up-93xW was rejected");

    let output =
        check(here, "init system.toml --inspect --redact output.txt", 0, &["was rejected"]);
    assert!(!output.contains("k7Qz"), "{output}");
}

#[test]
fn the_reproduction_claims_no_more_than_it_has_seen() {
    let harness = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../course/analysis/reproduction");
    let here = &folder("analysis-harness");
    write(here, "tests.py", include_str!("analysis/harness_tests.py"));
    sh(here, &format!("PYTHONPATH='{}' python3 -B tests.py", harness.display()));
}

#[test]
fn a_passing_analysis_must_catch_a_planted_bug() {
    let (lab, here) = &start("ioredis");
    choose(here, "npm", "5.11.1");
    edit(here, "system.toml", "python3 app.py", "node app.js");
    write(here, "app.js", SERVICE);
    check(here, "check .", 1, &["show that it can fail"]);
    edit(
        here,
        "app.js",
        "await db",
        "if (!(process.env.PLANTED_BUG && order.endsWith('3'))) await db",
    );
    check(here, "check .", 1, &["does catch your planted bug"]);
    publish(lab, here);
    assert!(!read(lab.join("report.html")).contains("<b>lost"));

    edit(lab, "clone/report.html", "finding&quot;: null", "finding&quot;: &quot;ONCE-LOST&quot;");
    check(lab, "verify --real clone", 1, &["differs from the report: 5.11.1 passes"]);
    edit(lab, "clone/analyses/ioredis/app.js", "500", "503");
    check(lab, "verify clone", 1, &["changed after the report"]);
}

#[test]
fn a_cargo_analysis_must_use_its_library_and_pass_with_a_workaround() {
    let (_, here) = &start("itoa");
    choose(here, "cargo", "1.0.15");
    let manifest = "package = { name = 'app', edition = '2024' }\nbin = [{ name = 'app', path = 'app.rs' }]\n[workspace]\n";
    write(here, "Cargo.toml", manifest);
    write(here, "app.rs", "fn main() { print!(\"{}\", 1); }");
    write(
        here,
        "client.sh",
        "n=$(target/debug/app); while :; do redis-cli -u $1 incrby n $n || failed=1; [ -z $failed ] || redis-cli -u $1 set failed 1 || :; sleep 0.1; done",
    );
    let system = "machines.db = 'redis'\nclients.client = 'sh -e client.sh {db}'\n\
                  checks.ok = { run = 'test $(redis-cli -u {db} exists failed) = 0', within = '100ms' }";
    write(here, "system.toml", system);
    check(here, "check .", 1, &["also passes when itoa is removed"]);
    edit(here, "app.rs", "1", "itoa::Buffer::new().format(1)");
    check(here, "check .", 1, &["with WORKAROUND=1", "rule out a mistake"]);
    edit(here, "client.sh", "failed=1", "[ $WORKAROUND ] || failed=1");
    check(here, "check .", 1, &["passes 3 runs with WORKAROUND=1"]);
}

//! Clients that print no operations, and stubs for external APIs.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::stack::{ROOT, check, read, write};
use super::{folder, told};

const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/machines/clients");
const SIM: &str = "sim system.toml --threads 1 --faults lost-answer --seed 1";
const OBSERVED: &str = "exactly-once = 'POST /charges', id = 'id'";
const CURL: &str = r#"
    run = '''curl -fsS -m 2 --retry 1 --retry-all-errors {app}/charges -d '{"id": "c{seed}"}' '''
    repeat = true
"#;
const REQUESTS: &str = "requests = [
    { post = '{app}/login', form.user = 'a&b', once = true, capture.token = 'auth.token' },
    { name = 'charge', post = '{app}/charges', json.id = '{uuid}', headers.Authorization = 'Bearer {token}' },
]";

fn ledger(name: &str, flags: &str, client: &str, rule: &str) -> PathBuf {
    let here = folder(name);
    let text = format!(
        "machines.app = '/usr/bin/python3 -S {FILES}/ledger.py {flags}'
        checks.once = {{ {rule}, run = 'curl -fsS {{app}}/charges' }}
        test = {{ time = '1s', recovery = '5s' }}
        [clients.user]
        {client}"
    );
    write(&here, "system.toml", &text);
    here
}

fn edit(here: &Path, file: &str, old: &str, new: &str) {
    write(here, file, &read(here.join(file)).replace(old, new));
}

#[test]
fn a_request_list_logs_in_and_finds_a_double_charge_in_both_engines() {
    let here = ledger("request-list", "login", REQUESTS, "exactly-once = 'charge'");
    check(&here, "chaos system.toml --faults lost-answer", 1, &["ONCE-DUPLICATE"]);
    check(&here, SIM, 1, &["ONCE-DUPLICATE"]);
    assert!(!check(&here, "replay", 1, &["POST /login"]).contains("t0ken-value"));
    write(&here, "kept.json", &read(here.join(".splitbrain/runs/latest/system-recipe.json")));
    edit(&here, "system.toml", "py login", "py login dedup");
    check(&here, "replay kept.json", 0, &["as saved, without faults"]);
    check(&here, "sim system.toml --seed 0", 0, &["POST /login: 1 × 200"]);
    check(&here, SIM, 0, &[]);
    edit(&here, "system.toml", "auth.token", "jwt");
    check(&here, SIM, 3, &["cannot capture {token}", "its fields are auth"]);
}

#[test]
fn operations_are_taken_from_the_requests_of_curl() {
    let here = ledger("observed", "", CURL, OBSERVED);
    check(&here, SIM, 1, &["ONCE-DUPLICATE", "user's POST /charges c"]);
    edit(&here, "system.toml", "ledger.py", "ledger.py dedup");
    check(&here, SIM, 0, &[]);
    edit(&here, "system.toml", "id = 'id'", "id = 'ref'");
    check(&here, SIM, 2, &["has no field \"ref\"; its fields are id"]);
}

#[test]
fn a_repeated_client_shows_that_a_service_does_not_recover() {
    let here = ledger("repeated", "sticks", CURL, OBSERVED);
    check(&here, &format!("{SIM} --shrink 0"), 1, &["LIVE-NO-PROGRESS"]);
}

#[test]
fn a_suite_that_faults_interrupt_is_repeated_and_passes() {
    let client =
        format!("run = 'node --test {FILES}/suite.test.mjs'\nenv.APP = '{{app}}'\nrepeat = true");
    let text = check(
        &ledger("suite", "", &client, OBSERVED),
        SIM,
        0,
        &["ignored", "is listed: fetch failed"],
    );
    assert!(!text.contains("had exited") && !text.contains("gave up"), "{text}");
}

#[test]
fn a_suite_that_fails_late_or_only_when_repeated_is_reported() {
    let client = r#"run = '''curl -fsS {app} && sleep 5 && curl -fsS {app}/charges -d '{"id": "same"}' '''
        repeat = true"#;
    let here = ledger("late", "dedup", client, OBSERVED);
    check(&here, SIM, 1, &["CHECK-FAILED", "409", "failed when it was repeated"]);
    edit(&here, "system.toml", "dedup", "");
    check(&here, SIM, 1, &["ONCE-DUPLICATE", "sent this ID again after"]);
}

#[test]
fn a_stub_is_trusted_in_the_simulation_and_reachable_by_url_in_real_time() {
    let here = folder("stub");
    let text = format!(
        r#"
        machines.app = '/usr/bin/python3 -S {FILES}/ledger.py'
        clients.user.requests = [{{ get = '{{app}}' }}, {{ put = '{{mail}}/to/ann', json.n = 1 }}]
        checks.sent = '''curl -fsS {{mail}}/__requests | grep -F '"body":{{"n":1}}' '''
        test = {{ date = '2099-01-01', time = '500ms' }}
        [stubs.mail]
        host = 'api.mail.test'
        'PUT /to/{{name}}'.body = 'hello {{request.name}}'
        [setup]
        large = 'head -c 2000000 /dev/zero | curl -fsS -T - https://api.mail.test/to/bo | grep "hello bo"'
        plain = 'curl -fsS -X PUT http://api.mail.test/to/bo'
        bundle = 'curl -fsS -X PUT --cacert cacert.pem https://api.mail.test:8443/to/bo'
        node = '''node -e 'fetch("https://api.mail.test/to/bo", {{ method: "PUT" }})' '''
        "#
    );
    write(&here, "system.toml", &text);
    write(&here, "cacert.pem", "");
    check(&here, "sim system.toml --calm --runs 1", 0, &[]);
    assert_eq!(read(here.join("cacert.pem")), "");
    write(&here, "system.toml", text.split("[setup]").next().unwrap());
    let chaos = "chaos system.toml --faults lost-answer --runs 2";
    check(&here, chaos, 3, &["would call the real API"]);
    edit(&here, "system.toml", "ledger.py", "ledger.py {mail}");
    check(&here, chaos, 0, &[]);
}

#[test]
fn the_payment_demo_charges_twice_until_it_has_an_idempotency_key() {
    let here = folder("payments");
    for name in ["app.py", "requirements.txt", "system.toml"] {
        write(&here, name, &read(format!("{ROOT}/demos/payments/{name}")));
    }
    let install = "-m pip install --quiet --no-compile --target . -r requirements.txt";
    let (status, text) = told(Command::new("python3").current_dir(&here).args(install.split(' ')));
    assert_eq!(status, 0, "{text}");
    let expected = ["ONCE-DUPLICATE", "app → stripe POST /v1/payment_intents"];
    assert!(!check(&here, SIM, 1, &expected).contains("not deterministic"));
    assert!(!check(&here, "replay", 1, &expected).contains("differ"));
    edit(&here, "app.py", "amount=amount,", "amount=amount, idempotency_key=order,");
    check(&here, "replay", 0, &[]);
    check(&here, SIM, 0, &[]);
}

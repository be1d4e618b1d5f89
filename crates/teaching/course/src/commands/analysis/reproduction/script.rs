//! Generates `reproduce.py` from `system.toml` and the recipe of a failing run.
//!
//! The harness implements only the common settings and faults. Anything else is an error, because a
//! script that silently left it out would run a different test.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use serde_json::{Value, json};
use toml::Spanned;

const MACHINE_KEYS: &str = "run env copies preset settings survives protocol";
const CLIENT_KEYS: &str = "run env copies repeat requests retries timeout backoff";
const REQUEST_KEYS: &str = "name get post put patch delete body json retries timeout backoff";
const METHODS: [&str; 5] = ["get", "post", "put", "patch", "delete"];
const CHECK_KEYS: &str = "run sql on exactly-once at-least-once model within during";
const STEP_KEYS: &str = "run env";
/// The tables that only steer splitbrain's search.
const IGNORED_TABLES: [&str; 3] = ["test", "races", "source"];
const PRESETS: [&str; 3] = ["redis", "postgres", "postgresql"];
const FAULT_KINDS: &str = "lost-answer reset delay partition crash power-cut pause restart \
                           truncated-response idle-close blackhole";
const NO_PROGRESS: &str = "LIVE-NO-PROGRESS";
const COLUMNS: usize = 100;

/// What the script must show.
pub(crate) struct Failure<'a> {
    pub(crate) finding: &'a str,
    /// The entry in `[checks]` that failed, unless a built-in check did.
    pub(crate) check: Option<&'a str>,
    pub(crate) recipe: &'a Value,
    pub(crate) has_workaround: bool,
}

/// Setup steps run in the order of the file, which a plain table forgets.
#[derive(Deserialize)]
struct SetupOrder {
    #[serde(default)]
    setup: BTreeMap<Spanned<String>, toml::Value>,
}

/// Returns the script, or the reason why this failure can't have one.
pub(crate) fn script(system_toml: &str, failure: &Failure<'_>) -> Result<String> {
    let system: BTreeMap<String, Value> = toml::from_str(system_toml)?;
    for key in system.keys().map(String::as_str) {
        let is_used = ["env", "machines", "setup", "clients", "checks"].contains(&key);
        ensure!(is_used || IGNORED_TABLES.contains(&key), "system.toml uses '{key}'");
    }

    let table = |name: &str| system.get(name).unwrap_or(&Value::Null);
    let machines = programs(table("machines"), MACHINE_KEYS)?;
    let clients = programs(table("clients"), CLIENT_KEYS)?;
    check_presets(&machines, &json!(system))?;
    check_requests(&clients)?;

    let mut setup = programs(table("setup"), STEP_KEYS)?;
    let order = toml::from_str::<SetupOrder>(system_toml)?.setup;
    setup.sort_by_key(|(name, _)| {
        order.keys().find(|key| key.get_ref() == name).map(|key| key.span().start)
    });

    let env = table("env").as_object().into_iter().flatten();
    let env = Vec::from_iter(env.map(|(name, value)| (name.clone(), value.clone())));
    let checks = checks(table("checks"), failure)?;

    let mut text = String::from(
        "\"\"\"Reproduces a failure on real servers. It needs Python 3.9 or later.\"\"\"\n\n\
         from harness import Call, Fault, Test, main\n\ntest = Test(\n",
    );
    let tables = [
        ("env", env),
        ("machines", machines),
        ("setup", setup),
        ("clients", clients),
        ("checks", checks),
    ];
    for (name, entries) in tables.iter().filter(|(_, entries)| !entries.is_empty()) {
        let entries = entries.iter().map(|(key, value)| entry(key, value, 8));
        _ = writeln!(text, "    {name}={},", multiline(('{', '}'), entries, 4));
    }

    _ = writeln!(text, "    faults={},", multiline(('[', ']'), faults(failure.recipe)?, 4));

    // Clients that stop early would look like a system that never recovers.
    let request_limits = &failure.recipe["calls"];
    if failure.check.is_none() {
        text += "    must_recover=True,\n";
    } else if request_limits.as_object().is_some_and(|limits| !limits.is_empty()) {
        _ = writeln!(text, "    request_limits={},", python(request_limits));
    }
    if failure.has_workaround {
        text += "    has_workaround=True,\n";
    }
    Ok(text + ")\n\nmain(test)\n")
}

/// The entries of a table, with the shorthand for commands and presets expanded.
fn programs(table: &Value, keys: &str) -> Result<Vec<(String, Value)>> {
    let expand = |(name, entry): (&String, &Value)| {
        let entry = match entry.as_str() {
            Some(preset) if PRESETS.contains(&preset) => json!({ "preset": preset }),
            Some(command) => json!({ "run": command }),
            None => entry.clone(),
        };
        check_keys(name, &entry, keys)?;
        Ok((name.clone(), entry))
    };
    table.as_object().into_iter().flatten().map(expand).collect()
}

fn check_keys(name: &str, entry: &Value, supported: &str) -> Result<()> {
    for key in entry.as_object().into_iter().flat_map(serde_json::Map::keys) {
        ensure!(supported.split(' ').any(|known| known == key), "{name} uses '{key}'");
    }
    Ok(())
}

fn check_presets(machines: &[(String, Value)], system: &Value) -> Result<()> {
    let system = system.to_string();

    for (name, machine) in machines {
        let is_other_preset = |word: &str| ["mysql", "mariadb", "rabbitmq", "etcd"].contains(&word);
        ensure!(
            !machine["run"].as_str().is_some_and(is_other_preset),
            "{name} is not Redis or PostgreSQL"
        );
        let Some(preset) = machine["preset"].as_str() else { continue };
        ensure!(PRESETS.contains(&preset), "{name} is not Redis or PostgreSQL");

        // A program that knows only the host uses the standard port, which the proxy doesn't have.
        let is_mentioned = |part| system.contains(&format!("{{{name}{part}}}"));
        let has_port = ["", ".port", ".address", ".location"].into_iter().any(is_mentioned);
        ensure!(has_port, "the programs don't get the address of {name} from a placeholder");
    }
    Ok(())
}

fn check_requests(clients: &[(String, Value)]) -> Result<()> {
    for (name, client) in clients {
        for request in client["requests"].as_array().into_iter().flatten() {
            check_keys(name, request, REQUEST_KEYS)?;

            // The harness sends each request to the port in its URL, on this computer.
            let url = METHODS.iter().find_map(|method| request[method].as_str());
            let mut parts = url.unwrap_or_default().trim_start_matches("http://").split(['/', '?']);
            let has_own_port = parts.next().is_some_and(|address| address.ends_with('}'));
            ensure!(has_own_port, "{name} sends a request to a fixed address");

            let text = request.to_string();
            for placeholder in ["{number}", "{uuid-", "{env."] {
                ensure!(!text.contains(placeholder), "{name} uses '{placeholder}'");
            }
        }
    }
    Ok(())
}

/// The check that failed. If the system got stuck instead, any check may show that.
fn checks(table: &Value, failure: &Failure<'_>) -> Result<Vec<(String, Value)>> {
    let Some(name) = failure.check else {
        ensure!(failure.finding == NO_PROGRESS, "only splitbrain can detect {}", failure.finding);
        return Ok(programs(table, CHECK_KEYS).unwrap_or_default());
    };

    let checks = programs(&json!({ name: table[name] }), CHECK_KEYS)?;
    let model = table[name]["model"].as_str();
    ensure!(model.is_none_or(|model| model == "register"), "{name} needs splitbrain's checker");
    Ok(checks)
}

/// The faults that fired, as Python expressions.
fn faults(recipe: &Value) -> Result<Vec<String>> {
    let has_fired =
        |index: usize| recipe["hit"].as_array().is_some_and(|fired| fired.contains(&json!(index)));
    let planned = recipe["faults"].as_array().into_iter().flatten().enumerate();

    let (mut faults, mut last_episode) = (Vec::new(), None);
    for (_, fault) in planned.filter(|(index, _)| has_fired(*index)) {
        let kind = fault["kind"].as_str().unwrap_or_default();
        ensure!(FAULT_KINDS.split(' ').any(|known| known == kind), "it needs the fault '{kind}'");

        let mut arguments =
            vec![python(&fault["kind"]), format!("seconds={}", seconds(&fault["lasts_ms"]))];
        arguments.extend([target(&fault["whom"])?, trigger(&fault["when"])?]);
        if fault["forever"] == true {
            arguments.push("forever=True".into());
        }

        // Only the faults of a long run have episodes, and wait for each other.
        let episode = fault["episode"].as_u64();
        match last_episode {
            Some(_) if last_episode == episode => arguments.push("after=\"previous fault\"".into()),
            Some(_) => arguments.push("after=\"recovery\"".into()),
            None => {}
        }
        last_episode = episode;

        faults.push(format!("Fault{}", multiline(('(', ')'), arguments, 8)));
    }
    Ok(faults)
}

fn target(whom: &Value) -> Result<String> {
    let between = &whom["between"];

    Ok(if whom.is_string() {
        format!("target={}", python(whom))
    } else if whom["machine"].is_string() {
        format!("machines=[{}]", python(&whom["machine"]))
    } else if whom["group"].is_array() {
        format!("machines={}", python(&whom["group"]))
    } else if between.is_object() {
        let [from, to, both_ways] = ["from", "to", "and_back"].map(|key| python(&between[key]));
        format!("between=[{from}, {to}], both_ways={both_ways}")
    } else {
        bail!("a fault hits {whom}")
    })
}

fn trigger(when: &Value) -> Result<String> {
    if when["at_ms"].is_number() {
        return Ok(format!("at={}", seconds(&when["at_ms"])));
    }

    let (message, trigger) = match &when["request"] {
        Value::Null => ("response", &when["answer"]),
        request => ("request", request),
    };
    let call = trigger["call"].as_str().and_then(|name| call(name, &trigger["nth"]));
    Ok(format!("{message}={}", call.with_context(|| format!("a fault starts at {when}"))?))
}

/// Turns a name such as `app → db: EXEC of SET user:*` into the words that the proxy looks for.
fn call(name: &str, nth: &Value) -> Option<String> {
    let (programs, signature) = name.split_once(": ")?;
    let (caller, callee) = programs.split_once(" → ")?;

    // A transaction without a write is named `EXEC of`.
    let signature = signature.strip_suffix(" of").unwrap_or(signature);
    let (request, last_write) = signature.split_once(" of ").unwrap_or((signature, ""));

    // `*` stands for an ID, and `#1f2e` for a script. Neither is on the wire.
    let words = |text: &str| {
        let words =
            text.split([' ', '*']).filter(|word| !word.is_empty() && !word.starts_with('#'));
        python(&json!(Vec::from_iter(words)))
    };

    let mut call =
        format!("Call({}, {}, {}, nth={nth}", json!(caller), json!(callee), words(request));
    if !last_write.is_empty() {
        _ = write!(call, ", preceded_by={}", words(last_write));
    }
    Some(call + ")")
}

fn seconds(milliseconds: &Value) -> f64 {
    std::time::Duration::from_millis(milliseconds.as_u64().unwrap_or_default()).as_secs_f64()
}

/// An entry of a dictionary, on several lines if it doesn't fit on one.
fn entry(key: &str, value: &Value, indent: usize) -> String {
    let line = format!("{}: {}", json!(key), python(value));

    match value.as_object() {
        Some(table) if indent + line.len() >= COLUMNS => {
            let entries = table.iter().map(|(key, value)| entry(key, value, indent + 4));
            format!("{}: {}", json!(key), multiline(('{', '}'), entries, indent))
        }
        _ => line,
    }
}

fn multiline(
    (open, close): (char, char),
    items: impl IntoIterator<Item = String>,
    indent: usize,
) -> String {
    let (margin, mut text) = (" ".repeat(indent), String::from(open));
    for item in items {
        _ = write!(text, "\n{margin}    {item},");
    }
    format!("{text}\n{margin}{close}")
}

/// A Python literal. JSON's strings and numbers are valid Python.
fn python(value: &Value) -> String {
    match value {
        Value::Null => "None".into(),
        Value::Bool(true) => "True".into(),
        Value::Bool(false) => "False".into(),
        Value::Number(_) | Value::String(_) => value.to_string(),
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(python)).join(", ")),
        Value::Object(table) => {
            let entries =
                table.iter().map(|(key, value)| format!("{}: {}", json!(key), python(value)));
            format!("{{{}}}", Vec::from_iter(entries).join(", "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SYSTEM: &str = r#"
        env.URL = "{db}"
        machines = { db = "redis", app = "./app" }
        setup = { schema = "./schema", rows = "./rows" }
        clients.client = { run = "./client {app}", repeat = true }
        checks = { stored = "./stored", other = { followed-by = "db: SET" } }
    "#;

    fn generate(system: &str, recipe: &Value) -> Result<String> {
        let check = Some("stored");
        script(system, &Failure { finding: "CHECK-FAILED", check, recipe, has_workaround: false })
    }

    #[test]
    fn the_script_has_the_failed_check_and_the_faults_that_fired() {
        let fault = |kind: &str, when: Value, whom: Value, episode: u32| {
            let mut fault = json!({ "kind": kind, "when": when, "whom": whom, "lasts_ms": 1500 });
            fault["episode"] = episode.into();
            fault
        };
        let at = |call: &str| json!({ "answer": { "call": call, "nth": 2 } });
        let faults = [
            fault("lost-answer", at("app → db: EXEC of SET user:*:name"), json!("link"), 1),
            fault("disk-full", json!({ "at_ms": 1 }), json!({ "machine": "db" }), 1),
            fault("pause", at("app → db: EVALSHA #b7be lock"), json!("caller"), 1),
            fault("crash", json!({ "at_ms": 250 }), json!({ "machine": "db" }), 2),
        ];

        let recipe = json!({ "faults": faults, "hit": [0, 2, 3], "calls": { "client": 4 } });
        let script = generate(SYSTEM, &recipe).unwrap();
        let script = Vec::from_iter(script.split_whitespace()).join(" ");
        for expected in [
            r#""db": {"preset": "redis"}"#,
            r#""repeat": True"#,
            r#"request_limits={"client": 4}"#,
            r#"setup={ "schema": {"run": "./schema"}, "rows": {"run": "./rows"}, }"#,
            r#"checks={ "stored": {"run": "./stored"}, }"#,
            r#"response=Call("app", "db", ["EXEC"], nth=2, preceded_by=["SET", "user:", ":name"]), )"#,
            r#"Call("app", "db", ["EVALSHA", "lock"], nth=2), after="previous fault", )"#,
            r#"Fault( "crash", seconds=1.5, machines=["db"], at=0.25, after="recovery", )"#,
        ] {
            assert!(script.contains(expected), "{expected} is not in {script}");
        }
        assert!(!script.contains("must_recover"), "{script}");
    }

    #[test]
    fn a_read_only_transaction_is_found_by_its_commit() {
        let expected = r#"Call("app", "db", ["EXEC"], nth=1)"#;
        assert_eq!(call("app → db: EXEC of", &json!(1)).as_deref(), Some(expected));
    }

    #[test]
    fn there_is_no_script_for_a_test_that_the_harness_would_change() {
        for (old, new, expected) in [
            ("env.URL", "stubs.mail.host = 'x'\nenv.URL", "uses 'stubs'"),
            ("\"redis\"", "{ preset = 'redis', publish = 6379 }", "db uses 'publish'"),
            ("\"redis\"", "'mysql'", "db is not Redis or PostgreSQL"),
            ("repeat = true", "requests = [{ get = 'http://{app.host}:80/' }]", "a fixed address"),
            ("{db}", "db", "the address of db"),
            ("\"./stored\"", "{ model = 'set' }", "needs splitbrain's checker"),
        ] {
            let error = generate(&SYSTEM.replace(old, new), &Value::Null).expect_err(new);
            assert!(error.to_string().contains(expected), "{error}");
        }

        let recipe = json!({ "faults": [{ "kind": "clock-jump" }], "hit": [0] });
        assert!(generate(SYSTEM, &recipe).unwrap_err().to_string().contains("'clock-jump'"));
    }
}

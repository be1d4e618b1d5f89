//! A key that is not simulated keeps a test from passing, and no key is unaccounted for.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::Project;

/// Another test keeps this page the same as the table in the code.
const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/compose-keys.md");
const COMPOSE: &str = r#"
services:
  web: { image: box, command: httpd -f -h /etc, expose: [80], mem_limit: 1g, cpus: 2, x-own: 1 }
  admin: { image: box, privileged: true }
"#;
const SYSTEM: &str = "machines.admin = false
clients.visitor.requests = [{ get = '{web}/passwd', expect = 200 }]
";

#[test]
fn a_key_that_is_not_simulated_is_inconclusive_until_it_is_ignored() {
    let project = Project::new("inconclusive", COMPOSE, &["web"], SYSTEM);
    project.sim("", 2, &["does not follow web.mem_limit", r#"ignore-keys = ["web.mem_limit"]"#]);

    let system = format!("{SYSTEM}test.ignore-keys = ['web.mem_limit']");
    Project::new("ignored", COMPOSE, &["web"], &system).sim("", 0, &["effect of web.mem_limit"]);
}

#[test]
fn a_finding_and_a_failed_start_mention_the_key() {
    let note = "Docker may differ, because the simulation does not follow web.mem_limit";

    let system = format!("{SYSTEM}checks.never = {{ in = 'web', run = 'false' }}");
    Project::new("key-and-finding", COMPOSE, &["web"], &system).sim("", 1, &[note]);

    let compose = COMPOSE.replace("httpd -f -h /etc", "sh -c 'exit 7'");
    Project::new("key-and-start", &compose, &["web"], SYSTEM).sim("", 2, &[note, "ignore-keys"]);
}

/// Compose validates files with the specification's schema, so its executable contains that.
#[test]
fn the_table_has_every_key_that_the_installed_compose_accepts() {
    let executable = std::fs::read(compose_executable()).unwrap();
    let text = String::from_utf8_lossy(&executable);
    let title = text.find(r#""title": "Compose Specification""#).unwrap();
    let start = text[..title].rfind('{').unwrap();
    let mut values = serde_json::Deserializer::from_str(&text[start..]).into_iter::<Value>();
    let schema = values.next().unwrap().unwrap();

    let mut keys = BTreeSet::new();
    collect_keys(&schema, &schema, "", &mut keys);
    assert!(keys.len() > 200 && keys.contains("services.*.volumes.bind.propagation"));

    let listed = listed_keys();
    let is_listed = |key: &str| listed.iter().any(|listed| listed.decides_about(key));
    assert!(!is_listed("services.*.volumes.bind.other"));

    keys.retain(|key| !is_listed(key));
    assert!(keys.is_empty(), "add these to config/compose_keys/table.rs: {keys:?}");
}

struct ListedKey {
    path: String,
    is_simulated: bool,
}

impl ListedKey {
    /// To simulate a key says nothing about the keys inside it.
    fn decides_about(&self, key: &str) -> bool {
        let mut parts = self.path.split('.').zip(key.split('.'));
        let is_inside = key.split('.').count() > self.path.split('.').count();
        parts.all(|(own, other)| own == "*" || own == other) && !(is_inside && self.is_simulated)
    }
}

fn listed_keys() -> Vec<ListedKey> {
    let page = std::fs::read_to_string(PAGE).expect("the page exists");
    let (service, top_level) = page.split_once("## Top-level").expect("it has two tables");

    let mut listed = Vec::new();
    for (prefix, table) in [("services.*.", service), ("", top_level)] {
        for row in table.lines().filter_map(|line| line.strip_prefix("| `")) {
            let (keys, rest) = row.split_once("` | ").expect("a row has several cells");
            let is_simulated = rest.starts_with("Simulated");
            let paths = keys.split("`, `").flat_map(expand).map(|key| format!("{prefix}{key}"));
            listed.extend(paths.map(|path| ListedKey { path, is_simulated }));
        }
    }
    listed
}

fn expand(keys: &str) -> Vec<String> {
    let Some((start, rest)) = keys.split_once('{') else { return vec![keys.into()] };
    let (choices, end) = rest.split_once('}').expect("the brace is closed");
    choices.split(", ").flat_map(|choice| expand(&format!("{start}{choice}{end}"))).collect()
}

fn compose_executable() -> PathBuf {
    let home = PathBuf::from(std::env::var_os("HOME").unwrap_or_default()).join(".docker");
    let system =
        ["/usr/local/lib", "/usr/libexec", "/usr/lib"].map(|it| Path::new(it).join("docker"));
    let plugins = [home].into_iter().chain(system).map(|directory| directory.join("cli-plugins"));

    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut files = plugins.chain(std::env::split_paths(&path)).map(|it| it.join("docker-compose"));
    files.find(|file| file.is_file()).expect("Docker Compose is installed")
}

fn collect_keys(schema: &Value, node: &Value, prefix: &str, keys: &mut BTreeSet<String>) {
    let referenced = node["$ref"].as_str().and_then(|path| schema.pointer(&path[1..]));
    let choices = ["oneOf", "anyOf", "allOf"].into_iter().filter_map(|kind| node[kind].as_array());
    for inner in choices.flatten().chain(referenced).chain(node.get("items")) {
        collect_keys(schema, inner, prefix, keys);
    }

    for (name, inner) in node["properties"].as_object().into_iter().flatten() {
        keys.insert(format!("{prefix}{name}"));
        collect_keys(schema, inner, &format!("{prefix}{name}."), keys);
    }

    let patterns = node["patternProperties"].as_object().into_iter().flatten();
    for inner in patterns.map(|(_, inner)| inner).chain(node.get("additionalProperties")) {
        collect_keys(schema, inner, &format!("{prefix}*."), keys);
    }
}

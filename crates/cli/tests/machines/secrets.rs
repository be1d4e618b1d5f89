//! Plants generated secrets in a visit, a test suite, an env file and a Compose file, and then
//! searches everything that splitbrain prints or writes for them.
//!
//! The search covers every file in the project's directory, so a new kind of file needs no change
//! here. `cargo xtask tidy` makes sure that a new message passes through the same redactor.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use serde_json::{Value, json};
use splitbrain_core::Rng;
use walkdir::{DirEntry, WalkDir};

use super::stack::{check, read, write};
use super::{SPLITBRAIN, folder, told};

const SYSTEM: &str = r#"
[machines]
db = "postgres"
web = { run = "/usr/bin/python3 app.py", env-file = ".env", env.DB = "{db}" }
[setup]
schema = "psql {db} -c 'create table notes (body text)'"
[checks]
no-notes.sql = "select body from notes"
[test]
time = "100ms"
"#;
/// The user's own files, and those that `init` keeps the recorded secrets in.
const PRIVATE: [&str; 5] = [".env", ".env.visitor", ".env.suite", "compose.yaml", "visit.har"];
/// Sends the visit as a test suite would.
const SUITE: &str = r#"
import json, os
from urllib.request import ProxyHandler, Request, build_opener

for request in [entry["request"] for entry in json.load(open("visit.har"))["log"]["entries"]]:
    url = request["url"].replace("http://localhost:3000", os.environ["BASE_URL"])
    headers = {header["name"]: header["value"] for header in request.get("headers", [])}
    body = request.get("postData")
    headers.update({"Content-Type": body["mimeType"]} if body else {})
    build_opener(ProxyHandler({})).open(Request(url, body and body["text"].encode(), headers)).read()
"#;
/// These need a Compose file and a test suite.
const DRAFTS: [(&str, i32); 3] = [
    ("init draft.toml --host", 0),
    ("init suite.toml --record --port=0 -- /usr/bin/python3 suite.py", 0),
    ("init suite.toml --record --port=0 --check -- /usr/bin/python3 suite.py", 0),
];
const COMMANDS: [(&str, i32); 5] = [
    ("init system.toml --har visit.har", 0),
    ("sim system.toml --seed 0 --observe --junit junit.xml", 1),
    ("sim system.toml --seed 0 --json", 1),
    ("replay latest", 1),
    ("replay latest --keep planted", 0),
];
/// These take longer than all the others, so only the first seed runs them.
const CAMPAIGN: [(&str, i32); 2] = [
    ("campaign system.toml --seeds 0..1 --shrink 0 --short-runs --out results", 1),
    ("merge results --json", 1),
];

/// Each secret has cores of letters and digits, which every kind of escaping leaves readable. A
/// password has two, so that hiding only a part of it is noticed.
struct Planter {
    rng: Rng,
    cores: Vec<String>,
}

impl Planter {
    fn core(&mut self, length: usize) -> String {
        let alphabets = ["ABCDEFGHJK", "23456789", "mnpqrstuvw"];
        let letter = |at: usize| char::from(*self.rng.pick(alphabets[at % 3].as_bytes()));
        let core: String = (0..length).map(letter).collect();
        self.cores.push(core.clone());
        core
    }

    /// A secret that only its name or its input element gives away.
    fn password(&mut self) -> String {
        let punctuation = ["", " ", "\"", "&", "+", "/", "%41", "<", "é", "\\", "'", "=", "#"];
        let [first, second, third] = [(); 3].map(|()| *self.rng.pick(&punctuation));
        format!("p{first}{}{second}{}{third}y", self.core(9), self.core(5))
    }

    /// A secret that only its value gives away.
    fn key(&mut self) -> String {
        match *self.rng.pick(&["ghp_", "whsec_", "xoxb-", ""]) {
            "" => self.core(24),
            prefix => format!("{prefix}{}", self.core(9)),
        }
    }

    fn name(&mut self) -> &'static str {
        let names = ["password", "user[pwd]", "Passwort", "recoveryCode", "api_key", "iban"];
        self.rng.pick::<&'static str>(&names)
    }
}

fn form(fields: &[(&str, &str)]) -> String {
    let encode = |text: &str| -> String {
        let byte = |byte: u8| match byte {
            b' ' => "+".into(),
            _ if byte.is_ascii_alphanumeric() => char::from(byte).into(),
            _ => format!("%{byte:02X}"),
        };
        text.bytes().map(byte).collect()
    };
    let fields = fields.iter().map(|(name, value)| format!("{}={}", encode(name), encode(value)));
    fields.collect::<Vec<_>>().join("&")
}

fn post(path: &str, media_type: &str, body: &str, extra: &str) -> Value {
    json!({
        "request": {
            "method": "POST",
            "url": format!("http://localhost:3000{path}"),
            "headers": [{ "name": "X-Extra", "value": extra }],
            "postData": { "mimeType": media_type, "text": body },
        },
        "response": { "status": 200 },
    })
}

fn visit(planter: &mut Planter) -> Value {
    let inputs =
        r#"<input type="password" name="tajne"><input name="nr" autocomplete="cc-number">"#;
    let page = json!({
        "request": { "method": "GET", "url": "http://localhost:3000/" },
        "response": { "status": 200, "content": { "mimeType": "text/html", "text": inputs } },
    });
    let [typed, card, named, in_json] = [(); 4].map(|()| planter.password());
    let fields = [("tajne", &*typed), ("nr", &*card), (planter.name(), &*named)];
    let document = json!({
        planter.name(): in_json,
        "memo": format!("it was {typed}, I think"),
        "url": format!("https://hooks.test/{}", planter.key()),
    });
    let pem = format!("-----BEGIN {0}\n{1}\n-----END {0}", "PRIVATE KEY-----", planter.core(30));
    let upload = format!(
        "--b\r\nContent-Disposition: form-data; name=\"f\"; filename=\"f.yml\"\r\n\r\n\
         password: {}\n{pem}\n\r\n--b--\r\n",
        planter.core(9)
    );
    let path =
        format!("/hooks/{}?{}", planter.key(), form(&[(planter.name(), &planter.password())]));
    json!({ "log": { "entries": [
        page,
        post("/files", "multipart/form-data; boundary=b", &upload, "none"),
        post("/login", "application/x-www-form-urlencoded", &form(&fields), "none"),
        post(&path, "application/json", &document.to_string(), &format!("v1 {}", planter.key())),
    ] } })
}

fn write_project(here: &Path, planter: &mut Planter) {
    let password = planter.password().replace('\\', "\\\\").replace('"', "\\\"");
    let [hook, literal] = [(); 2].map(|()| planter.core(9));
    let [key, in_command] = [(); 2].map(|()| planter.key());
    let env = format!(
        "PLANTED='SENHA MAPS HOOK_SECRET'\nSENHA=\"{password}\"\nMAPS={key}\nHOOK_SECRET={hook}\n"
    );
    let compose = format!(
        "services:
  web:
    build: .
    ports: ['8000:8000']
    env_file: .env
    command: python app.py --maps ${{MAPS}} --other {in_command} --same {literal}
    environment:
      API_TOKEN: {literal}
      CALLBACK: http://web:8000/hook/${{HOOK_SECRET}}?again={literal}
      DATABASE_URL: postgres://ann:${{HOOK_SECRET}}@db/shop?application_name=${{MAPS}}
      NOTE: {hook}
  db:
    image: postgres:16
"
    );
    write(here, ".env", &env);
    write(here, "compose.yaml", &compose);
    write(here, "Dockerfile", "FROM python:3.12\nCOPY . .\n");
    write(here, "requirements.txt", "");
    write(here, "app.py", include_str!("secrets/app.py"));
    write(here, "system.toml", SYSTEM);
    write(here, "suite.toml", SYSTEM);
    write(here, "suite.py", SUITE);
    write(here, "visit.har", &visit(planter).to_string());
}

/// The core itself, its hex, and what its Base64 looks like at each of the three offsets.
fn traces(core: &str) -> Vec<String> {
    let stretches = (0..3).filter_map(|skipped| core.get(skipped..skipped + 6));
    let in_base64 = stretches.map(|stretch| STANDARD_NO_PAD.encode(stretch));
    [core.into(), hex::encode(core)].into_iter().chain(in_base64).collect()
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = WalkDir::new(directory).into_iter().map(|entry| entry.expect("it can be read"));
    entries.filter(|entry| entry.file_type().is_file()).map(DirEntry::into_path).collect()
}

fn leaks(text: &str, cores: &[String]) -> Vec<String> {
    let has_trace =
        |line: &&str| cores.iter().flat_map(|core| traces(core)).any(|it| line.contains(&it));
    text.lines().filter(has_trace).map(|line| line.chars().take(600).collect()).take(3).collect()
}

#[test]
fn planted_secrets_reach_no_output() {
    for seed in 0..3 {
        let here = folder(&format!("secrets-{seed}"));
        let mut planter = Planter { rng: Rng::new(seed), cores: Vec::new() };
        write_project(&here, &mut planter);

        let mut outputs = Vec::new();
        let campaign = CAMPAIGN.into_iter().filter(|_| seed == 0);
        for (words, expected) in DRAFTS.into_iter().chain(COMMANDS).chain(campaign) {
            let mut command = Command::new(SPLITBRAIN);
            command.args(words.split(' ')).current_dir(&here);
            let (status, text) =
                told(command.env("GITHUB_ACTIONS", "true").env("GITHUB_WORKSPACE", &here));
            assert_eq!(status, expected, "seed {seed}: {words}: {text}");
            outputs.push((words.to_owned(), text));
        }
        for path in files(&here).iter().filter(|path| !PRIVATE.iter().any(|it| path.ends_with(it)))
        {
            let text = String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned();
            outputs.push((path.display().to_string(), text));
        }

        let all_leaks: Vec<_> = outputs
            .iter()
            .map(|(name, text)| (name, leaks(text, &planter.cores)))
            .filter(|(_, lines)| !lines.is_empty())
            .collect();
        assert!(all_leaks.is_empty(), "seed {seed}, {:?}: {all_leaks:#?}", planter.cores);
        // The search would have found them, and the reports did show the places where they were.
        assert!(!leaks(&read(here.join(".env.visitor")), &planter.cores).is_empty());
        assert!(!leaks(&read(here.join(".env.suite")), &planter.cores).is_empty());
        assert!(
            read(here.join(format!(".splitbrain/runs/0001-secrets-{seed}/bug-report.md")))
                .contains("***")
        );
        assert!(read(here.join(".splitbrain/.gitignore")).starts_with("*\n"));
    }
}

/// It prints each secret without its name, and returns whatever it is sent.
const SELF_LOADING_APP: &str = r#"
import json, os, sys
from http.server import BaseHTTPRequestHandler, HTTPServer

env = dict(line.strip().split("=", 1) for line in open("../.env") if "=" in line)
files = [os.environ["ADMIN_PASSWORD_FILE"], env["TLS_KEY_PATH"], sys.argv[2]]
values = [open(file).read().strip() for file in files]
values += [env["MAPS_TOKEN"], json.load(open(os.environ["SETTINGS"]))["pay"]["apiKey"]]
text = " ".join(["using", *values, "in", env["REGION"]])
print(text, flush=True)

class App(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

HTTPServer(("", int(os.environ["PORT"])), App).serve_forever()
"#;

#[test]
fn secrets_that_a_host_program_reads_from_files_reach_no_output() {
    let here = folder("secrets-in-files");
    let mut planter = Planter { rng: Rng::new(0), cores: Vec::new() };
    let [admin, tls, hook, maps, pay] = [(); 5].map(|()| planter.core(9));
    let system = r#"
        [machines.web]
        run = "/usr/bin/python3 app.py --token-file hook"
        directory = "server"
        env = { ADMIN_PASSWORD_FILE = "admin", SETTINGS = "pay.json" }
        [checks]
        fails = { run = "cat server/admin; false", within = "10ms" }
    "#;
    let visit = post("/notes", "application/json", &json!({ "memo": admin }).to_string(), "none");
    let inputs = [
        (".env", format!("not a variable\nMAPS_TOKEN={maps}\nTLS_KEY_PATH=tls\nREGION=eu-west-1")),
        ("server/admin", format!("{admin}\n")),
        ("server/tls", tls),
        ("server/hook", hook),
        ("server/pay.json", json!({ "pay": { "apiKey": pay } }).to_string()),
        ("visit.har", json!({ "log": { "entries": [visit] } }).to_string()),
    ];
    fs::create_dir(here.join("server")).unwrap();
    inputs.iter().for_each(|(name, text)| write(&here, name, text));
    write(&here, "server/app.py", SELF_LOADING_APP);
    write(&here, "system.toml", system);

    let mut all = String::new();
    for (words, status) in &COMMANDS {
        all += &check(&here, words, *status, &[]);
    }
    let is_input = |path: &PathBuf| inputs.iter().any(|(name, _)| path.ends_with(name));
    for path in files(&here).iter().filter(|it| !is_input(it) && !it.ends_with(".env.visitor")) {
        all += &String::from_utf8_lossy(&fs::read(path).unwrap());
    }

    assert_eq!(leaks(&all, &planter.cores), [""; 0]);
    assert!(all.contains("using *** *** *** *** *** in eu-west-1"), "{all}");
    let run = here.join(".splitbrain/runs/latest").metadata().unwrap();
    assert_eq!(run.mode() & 0o077, 0, "other users can read the run");
}

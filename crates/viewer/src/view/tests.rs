//! Every page exists, every link leads somewhere, data is what docs/internals/design/viewer.md
//! says, and requests from other sites are refused.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::{Value, json};
use splitbrain_report::trace_file::TraceFile;

use super::*;

mod changes;
mod manual;
mod references;

/// Serves a site until the tests end. Returns the port.
fn serving(site: Site, patience: Duration) -> u16 {
    let (listener, _) = listen(0, "").expect("a free port");
    let address = listener.local_addr().expect("an address");
    assert_eq!(address.ip(), Ipv4Addr::LOCALHOST);
    #[expect(clippy::disallowed_methods, reason = "the server runs while the test sends requests")]
    std::thread::spawn(move || {
        let rules = Rules { patience, key: &site.key };
        server::serve(&listener, rules, |request| answer(request, &site))
    });
    address.port()
}

/// Serves the guide, without any runs.
fn served() -> u16 {
    serving(Site::new("none".into()), PATIENCE)
}

fn ask_bytes(port: u16, request: &str) -> Vec<u8> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("it listens");
    stream.write_all(request.as_bytes()).expect("it reads");
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer);
    answer
}

fn ask(port: u16, request: &str) -> String {
    String::from_utf8_lossy(&ask_bytes(port, request)).into()
}

fn get(port: u16, path: &str) -> String {
    ask(port, &format!("GET {path} HTTP/1.1\r\nHost: localhost:{port}\r\n\r\n"))
}

/// The values of this attribute on a page.
fn values<'a>(page: &'a str, attribute: &str) -> Vec<&'a str> {
    let begins = format!(" {attribute}=\"");
    page.split(&begins).skip(1).filter_map(|rest| rest.split('"').next()).collect()
}

#[test]
fn every_link_leads_somewhere() {
    let port = served();
    let mut left = vec![String::from("/")];
    let mut seen = BTreeSet::new();
    let mut anchors = BTreeSet::new();
    let mut wanted = BTreeSet::new();
    while let Some(path) = left.pop() {
        if !seen.insert(path.clone()) {
            continue;
        }
        let page = get(port, &path);
        assert!(page.starts_with("HTTP/1.1 200"), "{path}: {page:.40}");
        anchors.extend(values(&page, "id").into_iter().map(|id| format!("{path}#{id}")));
        // A script points the guide's links to the manual at this server.
        let in_manual = values(&page, "data-manual").into_iter();
        let in_manual = in_manual.map(|target| format!("/manual/{target}").replace("/README", ""));
        let others = [values(&page, "href"), values(&page, "src")].concat();
        let is_html = page.contains("Content-Type: text/html");
        for link in in_manual.chain(others.into_iter().map(String::from)).filter(|_| is_html) {
            let link = link.as_str();
            if link.contains(':')
                || ["../docs/", "../crates/", "../nodes/"].iter().any(|it| link.starts_with(it))
            {
                continue;
            }
            let folder = &path[..=path.rfind('/').unwrap_or(0)];
            let whole = match link {
                link if link.starts_with('/') => link.into(),
                link if link.starts_with('#') => format!("{path}{link}"),
                link => format!("{folder}{link}"),
            };
            left.push(whole.split('#').next().unwrap_or_default().into());
            if whole.contains('#') && !whole.contains("#design=") {
                wanted.insert(whole);
            }
        }
    }
    for name in guide::names() {
        let file = if name == "preface" { "index" } else { name };
        assert!(seen.contains(&format!("/guide/{file}.html")), "nothing leads to {name}");
    }
    let missing: Vec<_> = wanted.difference(&anchors).collect();
    assert!(missing.is_empty() && wanted.len() > 100, "no such places: {missing:?}");
}

#[test]
fn others_are_refused() {
    let port = served();
    let with_host = |host: &str| ask(port, &format!("GET / HTTP/1.1\r\n{host}\r\n"));
    let here = format!("Host: 127.0.0.1:{port}\r\n");
    assert!(with_host(&here).starts_with("HTTP/1.1 200"));
    let wrong = [
        "Host: evil.example\r\n".into(),
        format!("Host: evil.example:{port}\r\n"),
        format!("Host: 127.0.0.1.evil.example:{port}\r\n"),
        "Host: 127.0.0.1\r\n".into(),
        format!("{here}Host: evil.example\r\n"),
        String::new(),
    ];
    for host in wrong {
        assert!(with_host(&host).starts_with("HTTP/1.1 403"), "{host:?}");
    }
    for request in ["POST / HTTP/1.1", "OPTIONS /api/v1/runs HTTP/1.1", "DELETE / HTTP/1.1"] {
        let answer = ask(port, &format!("{request}\r\n{here}\r\n"));
        assert!(answer.starts_with("HTTP/1.1 405"), "{request}: {answer}");
    }
    let with = |header: &str| ask(port, &format!("GET / HTTP/1.1\r\n{here}{header}\r\n\r\n"));
    let link = "Sec-Fetch-Mode: navigate\r\nSec-Fetch-Dest: document";
    for (header, status) in [
        (format!("Origin: http://127.0.0.1:{port}"), 200),
        (format!("Origin: http://localhost:{port}"), 403),
        (format!("Origin: https://127.0.0.1:{port}"), 403),
        ("Origin: http://127.0.0.1".into(), 403),
        ("Origin: null".into(), 403),
        ("Origin: http://evil.example".into(), 403),
        ("Sec-Fetch-Site: same-origin".into(), 200),
        ("Sec-Fetch-Site: none".into(), 200),
        ("Sec-Fetch-Site: same-site".into(), 403),
        ("Sec-Fetch-Site: cross-site".into(), 403),
        (format!("Sec-Fetch-Site: cross-site\r\n{link}"), 200),
        ("Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: navigate".into(), 403),
        ("Content-Length: 100000".into(), 413),
        ("Transfer-Encoding: chunked".into(), 413),
    ] {
        assert!(with(&header).starts_with(&format!("HTTP/1.1 {status}")), "{header}");
    }
    assert!(ask(port, "nonsense\r\n\r\n").starts_with("HTTP/1.1 400"));
    let whole = ask(port, &format!("GET http://evil.example/ HTTP/1.1\r\n{here}\r\n"));
    assert!(whole.starts_with("HTTP/1.1 400"), "{whole}");
    assert!(ask(port, &format!("GET /{}", "x".repeat(9_000))).starts_with("HTTP/1.1 431"));
}

/// No address leads to a file that is not in a list.
#[test]
fn no_path_leads_outside() {
    let port = serving(Site::new(EXAMPLES.into()), PATIENCE);
    let tops = [
        "/",
        "/guide/",
        "/guide/assets/",
        "/guide/figures/",
        "/tour/",
        "/runs/",
        "/web/",
        "/api/v1/runs/",
    ];
    let names = ["../Cargo.toml", "%2e%2e/x", "..", "latest", "/etc/passwd", "..\\x", "%00", "x//"];
    for path in tops.iter().flat_map(|top| names.map(|name| format!("{top}{name}"))) {
        let answer = get(port, &path);
        assert!(answer.starts_with("HTTP/1.1 404"), "{path}");
        assert!(!answer.contains("splitbrain-cli"), "{path}: {answer}");
    }
}

/// Every answer forbids other sites to use it, and its page to load anything from elsewhere.
#[test]
fn every_answer_has_its_rules() {
    let port = served();
    let here = format!("Host: localhost:{port}\r\n");
    let answers = [
        get(port, "/"),
        get(port, "/nowhere"),
        get(port, "/api/v1/runs"),
        get(port, "/api/v1/nothing"),
        ask(port, "GET / HTTP/1.1\r\n\r\n"),
        ask(port, &format!("GET / HTTP/1.1\r\n{here}Content-Length: 9\r\n\r\n")),
    ];
    for answer in answers {
        let head = answer.split("\r\n\r\n").next().unwrap_or_default();
        for header in [
            "Content-Security-Policy: default-src 'none'; base-uri 'none'; form-action 'none'; \
             frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types worker; ",
            "Cross-Origin-Opener-Policy: same-origin\r\n",
            "Cross-Origin-Resource-Policy: same-origin\r\n",
            "Referrer-Policy: no-referrer\r\n",
            "X-Content-Type-Options: nosniff\r\n",
            "X-Frame-Options: DENY\r\n",
        ] {
            assert!(head.contains(header), "{header} is missing: {head}");
        }
        assert!(!head.contains("Access-Control"), "{head}");
        assert!(!head.contains("'unsafe-inline'") || !head.contains("script-src"), "{head}");
    }
}

/// A connection that sends one byte after the other does not keep the server busy for long.
#[test]
fn a_slow_request_is_dropped() {
    let port = serving(Site::new("none".into()), Duration::from_millis(100));
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("it listens");
    stream.set_read_timeout(Some(Duration::from_millis(20))).expect("it is not zero");
    let is_closed = (0..100).any(|_| {
        let is_sent = stream.write_all(b"G").is_ok();
        let read = stream.read(&mut [0]);
        !is_sent || !matches!(&read, Err(why) if why.kind() == std::io::ErrorKind::WouldBlock)
    });
    assert!(is_closed, "it still waits");
}

/// The folder of example files, shown as if each were a kept run.
const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/traces");

fn body(answer: &str) -> &str {
    answer.split_once("\r\n\r\n").map_or("", |(_, body)| body)
}

#[test]
fn data_is_what_the_docs_say() {
    let temporary = tempfile::tempdir().unwrap();
    let runs = temporary.path().to_owned();
    let folder = runs.join("0007-primary-backup");
    std::fs::create_dir_all(&folder).expect("a folder can be made");
    let file = Path::new(EXAMPLES).join("split-brain.sbt");
    std::fs::copy(&file, folder.join(runs::TRACE)).expect("it is there");
    std::fs::write(folder.join("verdict.json"), "{}").expect("it can be written");
    let mut site = Site::new(runs.clone());
    site.file = Some(Path::new(EXAMPLES).join("every-kind.jsonl"));
    let port = serving(site, PATIENCE);
    let data = |path: &str| -> Value {
        let answer = get(port, &format!("/api/v1/{path}"));
        serde_json::from_str(body(&answer)).unwrap_or_else(|why| panic!("{path}: {why}: {answer}"))
    };
    let list = data("runs");
    let names = ["every-kind.jsonl", "0007-primary-backup"];
    assert_eq!([&list["runs"][0]["name"], &list["runs"][1]["name"]], names);
    let run = data("runs/0007-primary-backup");
    assert_eq!(run["finding"]["id"], "LIN-LOST-WRITE");
    assert_eq!(run["about"]["findings"][0]["sentence"], run["finding"]["sentence"]);
    assert_eq!(run["counts"]["nodes"], 2);
    let whole = ask_bytes(
        port,
        &format!("GET /api/v1/runs/{}/trace HTTP/1.1\r\nHost: localhost:{port}\r\n\r\n", names[1]),
    );
    let bytes = std::fs::read(&file).expect("it is there");
    assert!(whole.ends_with(&bytes), "the trace is the file itself");
    let trace = TraceFile::read(&bytes).expect("it is a trace file").trace;
    for (number, event) in trace.events.iter().enumerate() {
        let told = data(&format!("runs/{}/events/{number}", names[1]));
        assert_eq!(told["number"], number);
        assert_eq!(told["lane"], trace.lane(event.lane));
        assert_eq!(told["event"], json!(event)["event"]);
    }
    let sent = |path: &str| get(port, &format!("/api/v1/runs/{path}")).len();
    assert!(sent("every-kind.jsonl/trace?bodies=no") < sent("every-kind.jsonl/trace"));
    assert_eq!(data("runs/7")["error"], "no run \"7\"");
    assert_eq!(data("runs/0007-primary-backup/events/9999")["error"], "no such event");
    assert_eq!(data("runs/0007-primary-backup/recipe")["error"], "this run has no recipe");
    assert_eq!(data("runs/0007-primary-backup/chart")["error"], "this run has no chart");
    let chart = splitbrain_report::chart::Chart::new(Duration::from_secs(1));
    runs::write_chart(&folder, &chart).expect("it can be written");
    assert_eq!(data("runs/0007-primary-backup")["has_chart"], true);
    assert_eq!(body(&get(port, "/api/v1/runs/0007-primary-backup/chart")), chart.svg());
    assert!(data("findings/LIN-LOST-WRITE")["page"].as_str().is_some_and(|it| it.len() > 100));
    let page = get(port, "/runs/0007-primary-backup/text");
    assert!(page.starts_with("HTTP/1.1 200") && page.contains("LIN-LOST-WRITE"), "{page}");
}

//! A list must send the bytes that were recorded.

use splitbrain_core::Rng;
use splitbrain_stack_lists::body_draft::upload_path;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_model::config::{self, Builtin, variable_values};
use splitbrain_stack_model::messages::http::{CookieJar, Message, Reader, read_multipart};

use super::{SYSTEM, exchange, translate};

const FORM: &str = "application/x-www-form-urlencoded";

/// The first request of a list, as a server receives it.
pub(super) fn sent(draft: &ClientDraft) -> Message {
    let text = format!("{SYSTEM}{}", draft.to_toml("v"));
    let mut system = config::parse(&text).unwrap_or_else(|why| panic!("{why}\n{text}"));
    let builtin = system.programs.iter_mut().find_map(|program| program.builtin.take());
    let Some(Builtin::Client(mut list)) = builtin else { panic!("{text}") };
    let read = |path: &str| {
        Ok(draft.uploads.iter().find(|(name, _)| upload_path("v", name) == path).unwrap().1.clone())
    };
    list.load_files(&read).unwrap();
    let values = variable_values(&draft.credentials);
    let cookies = CookieJar::default();
    let sender = system.sender("80", &cookies, 0);
    let mut reader = Reader::default();
    reader.push(&list.requests[0].render(sender, &|name| values[name].clone()));
    reader.next().unwrap().unwrap()
}

fn post(content_type: &str, body: &[u8]) -> Exchange {
    let mut exchange = exchange(&format!("POST /a|content-type: {content_type}| => 200"));
    exchange.request.body = body.into();
    exchange
}

/// Returns the list.
#[track_caller]
fn assert_faithful(content_type: &str, body: &str) -> String {
    let draft = translate(&[post(content_type, body.as_bytes())]).draft;
    let (request, list) = (sent(&draft), draft.to_toml("v"));
    assert!(request.body == body.as_bytes(), "{body:.300}\n{list}");
    assert_eq!(request.header("content-type"), Some(content_type));
    list
}

fn pick<'a>(rng: &mut Rng, choices: &[&'a str]) -> &'a str {
    rng.pick::<&str>(choices)
}

fn json(rng: &mut Rng, depth: usize, space: &str) -> String {
    let scalars = [
        "1.50",
        "1E+3",
        "-0",
        "-0.0",
        "12345678901234567890123",
        "7",
        "null",
        "true",
        r#""""#,
        r#""é {a} {{b}}""#,
        r#""\u00e9\/""#,
        r#""it's \"so\"\n""#,
        r#""'''""#,
        "\"\u{7f}\"",
    ];
    let keys = ["z", "a", "m.n", "", "{k}", "é"];
    let count = rng.below(4);
    let mut children = |with_key: bool| {
        let child = |_| {
            let key =
                if with_key { format!("\"{}\":{space}", pick(rng, &keys)) } else { String::new() };
            key + &json(rng, depth + 1, space)
        };
        (0..count).map(child).collect::<Vec<_>>().join(&format!(",{space}"))
    };
    match (depth, count) {
        (0, 1) | (2, 2) => format!("[{}]", children(false)),
        (0, _) | (1, 0 | 2) => format!("{{{}}}", children(true)),
        _ => pick(rng, &scalars).into(),
    }
}

#[test]
fn generated_json_and_forms_keep_every_byte() {
    let names = ["z", "a", "rows%5B%5D%5Bx%5D", "rows[][x]", "b+c", "%E9"];
    let values = ["=1", "=", "", "=x+y", "=x%20y", "=%7Ba%7D", "={a}", "=%c3%a9", "=%E9", "=*~%7E"];
    let mut tables = 0;
    for seed in 0..400 {
        let rng = &mut Rng::new(seed);
        let space = pick(rng, &["", "", " ", "\r\n"]);
        let content_type = pick(rng, &["application/json", "application/json;charset=UTF-8"]);
        tables +=
            usize::from(assert_faithful(content_type, &json(rng, 0, space)).contains("json."));
        let fields =
            (0..rng.below(4)).map(|_| format!("&{}{}", pick(rng, &names), pick(rng, &values)));
        let form = format!("q=1{}", fields.collect::<String>());
        tables += usize::from(assert_faithful(FORM, &form).contains("form."));
    }
    assert!((100..700).contains(&tables), "both ways of writing a body must be tried: {tables}");
}

#[test]
fn secrets_keep_their_place_and_type() {
    assert_faithful("application/json", r#"{"z":"a\"b","pin":1234,"password":"a\"b c"}"#);
    assert_faithful("application/json", r#"{"a":"\u00e9\/\ud83d\ude00 q7W9e8R7t6Y5u4I3o2P1"}"#);
    assert_faithful("application/json", r#"{"text":"cut \ud83d"}"#);
    assert_faithful(FORM, "z=1&password=a%26b+c&y=2&z=3");
}

#[test]
fn a_large_body_moves_into_a_file() {
    let photo = format!("data:image/png;base64,{}", "iVBORw0KGgo/".repeat(20_000));
    let rows = r#"{"password":"hunter2"},"#.repeat(3_000);
    for (content_type, body) in [
        ("application/json", format!(r#"{{"photo":"{photo}","password":"hunter2"}}"#)),
        ("application/json", format!(r#"[{rows}{{"password":"hunter3"}}]"#)),
        (FORM, format!("photo={}&password=hunter2", photo.replace('/', "%2F"))),
        ("text/xml", format!("<a>{}<password>hunter2</password></a>", "<b>c</b>".repeat(20_000))),
    ] {
        assert!(assert_faithful(content_type, &body).len() < 500);
        let draft = translate(&[post(content_type, body.as_bytes())]).draft;
        assert!(
            draft.uploads.values().all(|file| !String::from_utf8_lossy(file).contains("hunter"))
        );
        assert!(draft.private_uploads.is_empty());
    }
}

#[test]
fn parts_keep_their_order_and_bytes() {
    let long = "x ".repeat(20_000);
    let parts: [(&str, &[u8]); 5] = [
        ("z\"; filename=\"a.bin", b"\xff\0"),
        ("a", b"1"),
        ("m", b"caf\xe9"),
        ("a", b"{2}"),
        ("b", long.as_bytes()),
    ];
    for count in [3, 5] {
        let mut body = Vec::new();
        for (name, bytes) in &parts[..count] {
            let head = format!("--b\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n");
            body.extend([head.as_bytes(), bytes, b"\r\n"].concat());
        }
        let recorded =
            [post("multipart/form-data; boundary=b", &[&body[..], b"--b--\r\n"].concat())];
        let request = sent(&translate(&recorded).draft);
        let [expected, actual] = [&recorded[0].request, &request].map(|message| {
            let parts = read_multipart(message).unwrap().into_iter();
            parts.map(|part| (part.name, part.file, part.bytes)).collect::<Vec<_>>()
        });
        assert!(expected == actual);
    }
}

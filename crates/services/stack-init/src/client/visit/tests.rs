//! Made-up visits, and the lists that they must produce.

mod fidelity;
mod har;
mod secrets;

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use splitbrain_stack_lists::exchange::{Exchange, Visit};
use splitbrain_stack_lists::replay::Standard;
use splitbrain_stack_lists::translate::{Guesses, Hints, Translation, Translations};
use splitbrain_stack_model::config::{self, Request};
use splitbrain_stack_model::messages::http::Message;

use super::edit;

const SYSTEM: &str = "[machines]\nweb = 'serve'\n";

/// `start|name: value|...|body`, where a body that isn't JSON or HTML is a form.
fn message(text: &str) -> Message {
    let parts = Vec::from_iter(text.split('|'));
    let (method, target) = parts[0].split_once(' ').unwrap_or_default();
    let (body, headers) = parts[1..].split_last().unwrap_or((&"", &[]));
    let mut headers = Vec::from_iter(headers.iter().map(|it| it.split_once(": ").unwrap()));
    if body.starts_with(char::is_alphabetic) {
        headers.push(("content-type", "application/x-www-form-urlencoded"));
    }
    Message {
        method: method.into(),
        target: target.into(),
        status: parts[0].parse().unwrap_or(0),
        headers: headers.into_iter().map(|it| (it.0.into(), it.1.into())).collect(),
        body: body.as_bytes().into(),
    }
}

fn exchange(text: &str) -> Exchange {
    let (request, response) = text.split_once(" => ").unwrap();
    let (request, response) = (message(request), message(response));
    let (machine, origin) = ("web".into(), "http://shop.test".into());
    Exchange { machine, origin, request, response, ..Exchange::default() }
}

fn translate(exchanges: &[Exchange]) -> Translation {
    let stop = AtomicBool::new(false);
    let system = config::parse(&format!("{SYSTEM}[clients]\nv = 'visit'")).unwrap();
    let hints = Hints::default();
    Translations::new(exchanges, &system, &hints, &stop).translate(&Guesses::default()).unwrap()
}

fn compare(
    recorded: Option<&Exchange>,
    replayed: &Exchange,
    pass: u64,
) -> Option<(String, String)> {
    let standard =
        recorded.map_or(Standard::Success, |it| Standard::Visit(std::slice::from_ref(it)));
    standard.compare((0, &Request::default()), replayed, pass)
}

/// The list must contain each expected text, unless that starts with `!`.
#[track_caller]
fn check(exchanges: &[&str], expected: &[&str]) {
    let mut visit = Visit::default();
    exchanges.iter().for_each(|it| visit.add(exchange(it)));
    let list = translate(&visit.exchanges).draft.to_toml("v");
    let text = format!("{SYSTEM}{list}");
    assert_eq!(config::config_error(&text), None, "{list}");
    assert_eq!(edit::without_client(&text, "v"), SYSTEM);
    for it in expected {
        assert_eq!(list.contains(it.trim_start_matches('!')), !it.starts_with('!'), "{it}\n{list}");
    }
}

#[test]
fn a_csrf_token_is_found_wherever_frameworks_put_it() {
    for (response, expression) in [
        ("<INPUT value='k3J9xQ2mPz81LwVb&#43;' type=hidden name=_csrf>", "input _csrf"),
        ("<meta name=csrf-token content=k3J9xQ2mPz81LwVb+>", "meta csrf-token"),
        ("<script>a = { csrf: 'k3J9xQ2mPz81LwVb+' }</script>", "text csrf: '{}'"),
        ("set-cookie: XSRF=k3J9xQ2mPz81LwVb%2B; Path=/|", "cookie.XSRF as decoded"),
        ("content-type: text/html|", "input _csrf"),
        ("<input type=hidden name=_csrf value=before1TheFormWasRejected>", "input _csrf"),
        (
            "<form action=/a><input type=hidden name=_csrf value=x></form><form action=/pay><input type=hidden name=_csrf value=k3J9xQ2mPz81LwVb+>",
            "input _csrf in /pay",
        ),
    ] {
        check(
            &[
                &format!("GET / => 200|{response}"),
                "POST /pay|a=1&_csrf=k3J9xQ2mPz81LwVb%2B => 200",
            ],
            &[&format!("capture.csrf = \"{expression}\""), "_csrf = \"{csrf}\"", "!k3J9"],
        );
    }
}

#[test]
fn a_token_without_digits_is_linked() {
    check(
        &[
            "GET / => 200|<input type=hidden name=csrf_token value=kqzwmxrtbvl>",
            r#"POST /login|csrf_token=kqzwmxrtbvl => 200|{"token":"pfhgndcsjwy"}"#,
            "POST /pay|authorization: Bearer pfhgndcsjwy| => 200",
        ],
        &["csrf_token = \"{csrf}\"", "Bearer {token}", "!env."],
    );
}

#[test]
fn two_users_keep_their_own_cookies() {
    check(
        &[
            "POST /login|user=ann&password=hunter22 => 200|set-cookie: sid=ann1234|",
            "POST /login|user=bob&password=hunter22 => 200|set-cookie: sid=bob1234|",
            "POST /pay|cookie: sid=ann1234| => 200",
            "POST /thank|cookie: sid=bob1234| => 200",
        ],
        &[
            "capture.token = \"cookie.sid\"",
            "cookies.sid = \"\"",
            "/pay\"\ncookies.sid = \"{token}\"",
            "!1234",
        ],
    );
}

#[test]
fn equal_ids_are_told_apart_by_their_names() {
    check(
        &[
            r#"GET /products => 200|[{"id":1}]"#,
            r#"POST /projects|{} => 201|{"data":{"id":1,"owner":{"id":1}}}"#,
            "POST /projects/1/tasks|{} => 302|location: http://shop.test/tasks/1/|",
            r#"PUT /tasks/1.json?page=1|{"projectId":"1","task":1,"product":1,"count":1} => 200"#,
        ],
        &[
            "/projects/{project}/tasks",
            "/tasks/{task}.json?page=1",
            "\"data.id as string\"",
            "\"location /tasks/{}/ as number\"",
            "json.product = 1",
            "json.count = 1",
        ],
    );
}

#[test]
fn a_new_item_is_found_in_a_list_by_its_title() {
    for (list, expression) in [
        ("<a href=/notes/1>Old</a><a href=/notes/2>Buy milk</a>", "link /notes/{} before"),
        ("<p>Old<a href=/notes/1></a><p>Buy milk<a href=/notes/2></a>", "link /notes/{} after"),
        (r#"[{"id":1},{"id":2,"title":"Buy milk"}]"#, "*.id with"),
    ] {
        check(
            &[
                "POST /notes|title=Buy+milk => 204",
                &format!("GET /notes => 200|{list}"),
                "DELETE /notes/2 => 204",
            ],
            &[&format!("\"{expression} Buy milk {{number}}\""), "/notes/{note}"],
        );
    }
    check(
        &[
            "POST /new|title=Buy+milk => 302|location: /posts/buy-milk|",
            "GET /posts/buy-milk => 200",
        ],
        &["/posts/{post}"],
    );
}

#[test]
fn a_checkbox_is_not_the_source_of_an_id() {
    check(
        &[
            "POST /projects|name=Home => 200|<h1>Home</h1><input type=checkbox name=another_task value=1>",
            "POST /tasks|title=Milk => 200|<a href='/?task_id=1'>Milk</a>",
            "GET /?task_id=1 => 200",
        ],
        &["link /?task_id={} before Milk{number}", "!another_task"],
    );
}

#[test]
fn short_codes_and_lookalike_fields_are_linked_correctly() {
    check(
        &[
            "GET /submit => 302|location: /submit/dvB2iX|",
            "GET /submit/dvB2iX => 200|<input type=hidden name=issues value=1>",
            "POST /issues|a=b => 302|location: /issues/1|",
            "GET /issues/1 => 200|<a href=/talks/SLRWHH></a><form action=/a><input type=hidden name=token value=x><form action=/a><input type=hidden name=token value=k3J9xQ2mPz81LwVb>",
            "POST /talks/SLRWHH|token=k3J9xQ2mPz81LwVb => 200",
        ],
        &["!dvB2iX", "!SLRWHH", "location /issues/{}", "input token in /a"],
    );
}

#[test]
fn credentials_never_reach_the_list() {
    for request in [
        "POST /login|user%5Bemail%5D=hunter%40a.test&user%5Bpassword%5D=hunter2",
        r#"POST /signup|{"user":{"password1":"hunter2","note":null}}"#,
        r#"POST /graphql|{"query":"mutation { login(password: \"hunter2\") { id } }"}"#,
        "POST /soap|<a><Password>hunter2</Password></a>",
        "GET /a?api_key=hunter2&user%5Bpwd%5D=hunter3",
        "GET /a?key=hunter2&tokens[0]=hunter3&db=redis%3A%2F%2F%3Ahunter4%40db",
        r#"POST /a|{"apiKeys":["hunter2"],"passwords":["hunter3"],"credentials":"hunter4"}"#,
        r#"POST /a|{"secrets":{"stripe":"hunter2"},"config":"{\"tokens\":[\"hunter+3\"]}"}"#,
        r#"POST /a|{"url":"postgres://u:hunter2@db/x","name":"at amqp://u:a@hunter3@mq"}"#,
        r#"POST /a|[{"name":"password","value":"hunter2"},{"Key":"API_KEY","Value":"hunter3"}]"#,
        "POST /a|s[0][name]=password&s[0][value]=hunter2",
        r#"POST /q|{"query":"mutation($p:String){a(password: $p)}","variables":{"p":"hunter2"}}"#,
        "POST /a;jsessionid=hunter2?b=1|referer: http://shop.test/;JSESSIONID=hunter3|a=1",
        "GET /a?input=%7B%22token%22:%22hunter2%22%7D",
        "POST /signup|password=hunter2&retype=hunter2",
        r#"POST /a|{"name":"Host=db;User Id=sa;Password=hunter2;","b":"db:\n  password: hunter3"}"#,
        r#"POST /a|{"env":[["DB_PASSWORD","hunter2"]]}"#,
        "POST /signup|pass1=hunter2&pass2=hunter2",
        r#"POST /signup|{"confirm":"hunter@12345","password":"hunter@12345"}"#,
        "GET /a|authorization: Basic hunter2|cookie: old=hunter2|x-api-key: hunter3|",
        "POST /a|referer: http://shop.test/reset?token=hunter2|a=1",
    ] {
        check(&[&format!("{request} => 200")], &["{env.", "!hunter", "!shop.test"]);
    }
}

#[test]
fn fields_near_credentials_stay_in_the_list() {
    let body = r#"{"max_tokens":4096,"url":"http://a:80?to=b@c","tokens":[{"type":"read"}],"name":"color","value":"blue"}"#;
    check(&[&format!("POST /a|{body} => 200")], &["!{env."]);
}

#[test]
fn a_session_in_a_path_is_linked_and_never_shown() {
    let request = "POST /notes/7;jsessionid=hunter2 => 200";
    check(
        &["POST /notes => 302|location: /notes/7;jsessionid=hunter2|", request],
        &["/notes/{note};jsessionid={token}", "!hunter"],
    );
    assert_eq!(super::summary::exchange_line(&exchange(request)), "  200 POST /notes/7\n");
}

#[test]
fn a_json_upload_is_sent_with_its_credentials_but_saved_without() {
    let json = r#"{"password":"a\"hunter2","note_id":7}"#;
    let exchanges = [
        exchange(r#"POST /notes => 201|{"id":7}"#),
        exchange(&format!(
            "POST /a|content-type: multipart/form-data; boundary=b|--b\r\nContent-Disposition: form-data; name=\"u\"; filename=\"blob\"\r\nContent-Type: application/json\r\n\r\n{json}\r\n--b--\r\n => 200"
        )),
    ];
    let draft = translate(&exchanges).draft;
    let text = format!("{SYSTEM}{}", draft.to_toml("v"));
    assert!(draft.uploads.is_empty() && !text.contains("hunter"), "{text}");
    let builtin = config::parse(&text).unwrap().programs.into_iter().find_map(|it| it.builtin);
    let Some(config::Builtin::Client(list)) = builtin else { panic!("{text}") };
    let (_, body) = list.requests[1].content.render(&[], &|name| {
        name.strip_prefix("env.").map_or("8", |it| &draft.credentials[it]).into()
    });
    let body = String::from_utf8(body).unwrap();
    assert!(body.contains(&json.replace('7', "8")) && body.contains("filename=\"blob\""), "{body}");
}

#[test]
fn ids_in_a_list_are_linked_or_reported() {
    let [first, second] = [r#"POST /notes => 201|{"id":41}"#, r#"POST /notes => 201|{"id":42}"#];
    for (request, fixed) in [
        (r#"POST /notes-done|{"ids":[41,42],"count":3}"#, ""),
        ("POST /notes/archive?ids=41,42", ""),
        ("POST /notes/archive|ids[]=41&ids[]=42", ""),
        ("DELETE /notes/41,42", ""),
        (r#"POST /q|{"query":"mutation {deleteNotes(ids: [41, 42])}"}"#, ""),
        (r#"POST /tags|{"ids":[41,42],"shop_id":9}"#, "ids=41 ids=42 shop_id=9"),
        ("POST /notes/41/tags?ids=41,42", "tags_ids=41 tags_ids=42"),
    ] {
        let texts = [first, second, &format!("{request} => 200")];
        check(&texts, if fixed.is_empty() { &["{note}", "{note_2}"] } else { &["!{note_2}"] });
        let exchanges = texts.map(exchange);
        let found = translate(&exchanges);
        assert_eq!(Vec::from_iter(found.fixed_ids).join(" "), fixed);
    }
}

#[test]
fn fragments_and_pages_about_assets_are_kept() {
    check(
        &["GET /assets/new => 200", "POST /assets|next=%2F%23%2Fhome&text=%2Fclose+%2312 => 200"],
        &["/assets/new", "\"/#/home\"", "\"/close #12\""],
    );
}

#[test]
fn a_replay_notices_a_rejection_with_the_same_status() {
    for (recorded, response) in [
        (Some("302|location: /step2|"), "302|location: /step1|"),
        (Some("302|location: /|"), "302|location: /?error=taken|"),
        (Some(r#"200|{"errors":{}}"#), r#"200|{"errors":{"email":"taken"}}"#),
        (None, r#"200|{"success":false}"#),
    ] {
        let recorded = recorded.map(|it| exchange(&format!("POST / => {it}")));
        let reply = Exchange { response: message(response), ..Exchange::default() };
        assert!(compare(recorded.as_ref(), &reply, 2).is_some(), "{response}");
    }
}

#[test]
fn graphql_errors_and_assets_are_left_out() {
    check(
        &[
            "GET /app.js => 200",
            r#"POST /q|{"query":"mutation {broken}"} => 200|{"errors":[{"message":"no"}]}"#,
            r#"POST /q|{"query":"mutation {createNote{id}}"} => 200|{"data":{"createNote":{"id":"7"}}}"#,
            r#"POST /q|{"query":"mutation {deleteNote(id: 7)}"} => 200|{}"#,
        ],
        &["!app.js", "!broken", "createNote{{id}}", "(id: {note})", "graphql = true"],
    );
}

#[test]
fn a_replay_must_match_the_status_redirect_and_tables() {
    let tables = |names: &str| names.split_whitespace().map(String::from).collect();
    let recorded = exchange("POST /pay => 302|location: /orders/1|");
    let recorded = Exchange { tables: tables("orders tags sessions shop_sessions"), ..recorded };
    for (response, written, pass, differs) in [
        ("302|location: /orders/2|", "orders tags", 1, false),
        ("302|location: /orders/2|", "orders", 1, true),
        ("302|location: /orders/2|", "orders", 2, false),
        ("302|location: /orders/2|", "sessions shop_sessions", 2, true),
        ("302|location: /orders/new|", "orders tags", 1, true),
        ("200", "orders tags", 1, true),
    ] {
        let reply = Exchange {
            response: message(response),
            tables: tables(written),
            ..Exchange::default()
        };
        let found = compare(Some(&recorded), &reply, pass);
        assert_eq!(found.is_some(), differs, "{response} {written} {pass}");
    }
}

#[test]
fn a_replay_must_repeat_a_write_whose_effect_is_unknown() {
    let possible_writes = BTreeSet::from(["orders".to_owned()]);
    let recorded =
        Exchange { possible_writes: possible_writes.clone(), ..exchange("POST / => 200") };
    let without = Exchange { response: message("200"), ..Exchange::default() };
    assert!(compare(Some(&recorded), &without, 1).is_some());
    let with = Exchange { possible_writes, ..without };
    assert!(compare(Some(&recorded), &with, 1).is_none());
}

#[test]
fn a_write_waits_a_second_if_its_visitor_did() {
    const MS: u64 = 1_000_000;
    let visit = [
        ("GET /", 0),
        ("POST /a", 40_000),
        ("GET /", 40_900),
        ("POST /b", 41_200),
        ("POST /c", 41_300),
    ];
    let visit =
        visit.map(|(it, ms)| Exchange { sent: ms * MS, ..exchange(&format!("{it} => 200")) });

    let Translation { draft, shortened_pauses, .. } = translate(&visit);
    let pauses = Vec::from_iter(draft.requests.iter().map(|it| it["pause"].as_str().unwrap_or("")));
    assert_eq!(pauses, ["", "1s", "", "1s", ""]);
    assert_eq!(Vec::from_iter(shortened_pauses), [1, 2, 3]);
}

#[test]
fn edits_keep_the_rest_of_the_file() {
    let rest = "\n# Mine\n[test] # too\nsettle = '1s'\n";
    let text = format!("[clients.v]\n# TODO\nrequests = [\n  {{ get = '/' }},\n]\n{rest}");
    assert_eq!(edit::without_client(&text, "v"), rest);
    assert_eq!(edit::without_client("[clients]\nv = 'a'\nw = 'b'", "v"), "[clients]\nw = 'b'\n");
    let inline = "clients = { v = 'a', w = 'b' }\n";
    assert_eq!(edit::without_client(inline, "v"), inline);
}

#[test]
fn pages_that_share_a_path_are_told_apart() {
    let recorded = exchange("POST /?action=save&id=1 => 302|location: /?action=show&id=1|");
    assert_eq!(super::summary::exchange_line(&recorded), "  302 POST /?action=save\n");
    let writer = Exchange { tables: ["tasks".into()].into(), ..recorded.clone() };
    assert!(super::summary::exchange_line(&writer).ends_with("save wrote to tasks\n"));
    for (query, differs) in [("action=show&id=2", false), ("action=login", true)] {
        let response = message(&format!("302|location: /?{query}|"));
        let reply = Exchange { response, ..Exchange::default() };
        assert_eq!(compare(Some(&recorded), &reply, 1).is_some(), differs);
    }
}

#[test]
fn braces_in_a_key_are_not_a_placeholder() {
    for body in [r#"{"a{name}":1}"#, r#"[{"b":{"a{name}":null}}]"#, "a%7Bname%7D=1"] {
        check(&[&format!("POST /a|{body} => 200")], &["\"a{name}\""]);
    }
}

#[test]
fn a_long_value_is_linked_inside_any_other() {
    const KEY: &str = "9f86d081884c7d659a2feaa0c55ad015";
    for (response, expression) in [
        (format!("<pre>http://{KEY}@a/events</pre>"), "text http://{}@"),
        (format!(r#"{{"dsn":"http://{KEY}@a"}}"#), "text http://{}@"),
        (format!("link: </next?c={KEY}>; rel=next|"), "header link next?c={}>"),
    ] {
        for request in [
            format!("POST /a|x-client-auth: Client version=7, key={KEY}|"),
            format!("POST /a|authorization: Custom user:{KEY}|"),
            format!("GET /files/upload-{KEY}.txt"),
            format!(r#"POST /a|{{"note":"see {KEY}, please"}}"#),
        ] {
            check(
                &[&format!("POST /keys => 200|{response}"), &format!("{request} => 200")],
                &[expression, "!9f86", "!{env."],
            );
        }
    }
}

#[test]
fn a_cookie_from_a_script_is_kept_unless_it_predates_the_visit() {
    check(
        &["GET /|cookie: old=1| => 200", "POST /a|cookie: old=1; zone=Europe/Oslo| => 200"],
        &["cookies.zone = \"Europe/Oslo\"", "!old"],
    );
}

#[test]
fn only_a_stream_that_is_read_is_left_out() {
    let mut visit = Visit::default();
    for text in [
        "GET /chat/9f86d081884c7d659a2f|upgrade: websocket| => 101",
        "GET /events => 200|content-type: text/event-stream|",
        "POST /ask|accept: text/event-stream|q=1 => 200|content-type: text/event-stream|",
    ] {
        visit.add(exchange(text));
    }
    assert_eq!(
        Vec::from_iter(&visit.live_connections),
        ["WebSocket /chat/***", "event stream /events"]
    );
    assert_eq!((visit.exchanges.len(), visit.gaps().len()), (1, 0));
}

#[test]
fn a_visit_without_its_writes_has_a_gap() {
    let socket = exchange("GET /chat|upgrade: websocket| => 101");
    for (lost, reason) in [
        (exchange("POST /a => 500"), "They failed"),
        (exchange("PROPPATCH /a => 200"), "unsupported method"),
        (Exchange { has_sent_messages: true, ..socket }, "through a socket"),
        (
            Exchange { read_error: Some("it is too large".into()), ..exchange("GET /b => 200") },
            "GET /b",
        ),
    ] {
        let mut visit = Visit::default();
        visit.add(exchange("GET / => 200"));
        assert!(visit.gaps().is_empty());
        visit.add(lost);
        assert!(visit.gaps().concat().contains(reason), "{reason}");
    }
}

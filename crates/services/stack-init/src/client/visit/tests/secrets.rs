//! Secrets that only their input, their value or another request gives away.

use std::fs;

use splitbrain_stack_model::config::{self, Builtin};

use super::fidelity::sent;
use super::{SYSTEM, check, exchange, translate};
use crate::client::visit::move_secrets;

#[test]
fn an_input_makes_its_field_secret() {
    for input in ["type=password name=a[tajne]", "autocomplete=one-time-code id=tajne"] {
        for body in ["a[tajne]=hunter", r#"{"a":{"tajne":"hunter"}}"#] {
            check(
                &[&format!("GET / => 200|<input {input}>"), &format!("POST /|{body} => 200")],
                &["{env.PASSWORD}", "!hunter"],
            );
        }
    }
}

#[test]
fn a_secret_is_recognized_by_its_value() {
    let key = format!("{}_live_hunterhunter", "sk");
    for (value, telling) in
        [(key.as_str(), "hunter"), ("q7W9e8R7t6Y5u4I3o2P1", "q7W9e8"), ("4000056655665556", "5566")]
    {
        for request in [
            format!(r#"POST /a|{{"name":"{value}"}}"#),
            format!("POST /a|url=https://hooks.test/T1/{value}"),
            format!("POST /a|text=use+{value}+now"),
            format!("GET /a/{value}?b={value}"),
            format!("GET /a|x-thing: v1 {value}|"),
        ] {
            check(&[&format!("{request} => 200")], &[&format!("!{telling}")]);
        }
    }
}

#[test]
fn a_secret_is_also_found_in_other_requests_and_encodings() {
    let login = "POST /login|password=Tu%22lip+77 => 200";
    for body in [
        "memo=Tu%22lip+77",
        "next=%2Fa%3Fb%3DTu%2522lip%252077",
        r#"{"a":"{\"b\":\"Tu\\\"lip 77\"}"}"#,
        r#"{"a":"VHUibGlwIDc3"}"#,
    ] {
        let other = format!("POST /a|{body} => 200");
        check(&[&other, login], &["!lip", "!VHUibG"]);
    }
}

#[test]
fn an_upload_that_cannot_be_edited_is_ignored_by_git() {
    let mut upload = exchange("PUT /a => 200");
    upload.request.body = b"\0 Tulip-77".into();
    let draft = translate(&[upload, exchange("POST /login|password=Tulip-77 => 200")]).draft;
    assert_eq!(Vec::from_iter(draft.private_uploads), ["1-body"]);

    let head = "--b\r\nContent-Disposition: form-data; name=\"f\"; filename=\"f.csv\"";
    let mut table = exchange("POST /a|content-type: multipart/form-data; boundary=b| => 200");
    table.request.body = format!("{head}\r\n\r\nuser,password\nann,hunter\r\n--b--\r\n").into();
    assert_eq!(Vec::from_iter(translate(&[table]).draft.private_uploads), ["1-f.csv"]);
}

#[test]
fn a_kept_value_is_shown_and_can_be_moved_out() {
    for request in [
        "POST /a|z=1&odd=Blue+Sky%21",
        "POST /a|odd=Blue%20Sky%21&z=1&odd=other",
        r#"POST /a|{"z":"Blue Sky!","a":{"odd":"Blue Sky!"}}"#,
        r#"POST /a|{"z": null, "odd": ["Blue Sky!", 12345]}"#,
        "GET /a/Blue%20Sky%21?odd=Blue%20Sky%21",
    ] {
        let mut translation = translate(&[exchange(&format!("{request} => 200"))]);
        assert!(translation.kept.contains(&("odd".into(), "Blue Sky!".into())), "{request}");
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("system.toml");
        fs::write(&file, format!("{SYSTEM}{}", translation.draft.to_toml("v"))).unwrap();

        assert!(move_secrets(&file, None, &["even".into()]).is_err());
        move_secrets(&file, None, &["odd".into()]).unwrap();
        let text = fs::read_to_string(&file).unwrap();
        assert!(!text.contains("Sky") && !text.contains("12345"), "{text}");
        assert_eq!(fs::read_to_string(directory.path().join(".gitignore")).unwrap(), ".env.v\n");

        let system = config::read(&file).unwrap();
        let client = system.programs.iter().find(|program| program.name == "v").unwrap();
        let Some(Builtin::Client(list)) = &client.builtin else { panic!("{text}") };
        let values = client.list_values(&[]);
        let (_, body) = list.requests[0].content.render(&[], &|name| values[name].clone());
        translation.draft.credentials.clear();
        let before = String::from_utf8(sent(&translation.draft).body).unwrap();
        assert_eq!(String::from_utf8(body).unwrap(), before.replace("%20", "+"));
        let mut report = String::from("Blue+Sky%21");
        system.secrets.hide(&mut report);
        assert_eq!(report, "***");
    }
}

#[test]
fn a_text_upload_is_sent_with_its_secrets_but_saved_without() {
    for text in ["db:\n  password: Hunter2-yaml\n", "ann,4000056655665556\n"] {
        let head = "--b\r\nContent-Disposition: form-data; name=\"f\"; filename=\"f.txt\"";
        let mut upload = exchange("POST /a|content-type: multipart/form-data; boundary=b| => 200");
        upload.request.body = format!("{head}\r\n\r\n{text}\r\n--b--\r\n").into();
        let draft = translate(&[upload]).draft;
        let list = draft.to_toml("v");
        assert!(draft.uploads.is_empty() && !list.contains("Hunter") && !list.contains("5566"));
        assert!(String::from_utf8(sent(&draft).body).unwrap().contains(text));
    }
}

#[test]
fn headers_cookies_and_texts_are_among_the_kept_values() {
    let visit = ["GET / => 200", "POST /a|x-team: red|cookie: who=ann|<code>Tulip</code> => 200"];
    let kept = translate(&visit.map(exchange)).kept;
    assert_eq!(Vec::from_iter(kept.iter().map(|(name, _)| name)), ["body", "X-Team", "who"]);
}

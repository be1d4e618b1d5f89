//! Tests the HAR reader with the quirks of each exporter.

use serde_json::{Value, json};

use super::*;

fn export(entries: &[Value]) -> String {
    json!({ "log": { "entries": entries } }).to_string()
}

fn get(url: &str, time: &str) -> Value {
    json!({ "startedDateTime": time, "request": { "method": "GET", "url": url } })
}

fn request(length: usize, body: &Value) -> Message {
    let headers = json!([{ "name": "Content-Length", "value": length.to_string() }]);
    let request =
        json!({ "method": "POST", "url": "http://a", "headers": headers, "postData": body });
    parse(export(&[json!({ "request": request })]).into()).unwrap().remove(0).request
}

fn response(response: Value) -> Result<Message> {
    let mut entry = get("http://a", "");
    entry["response"] = response;
    Ok(parse(export(&[entry]).into())?.remove(0).response)
}

#[test]
fn http_entries_are_returned_in_start_order() {
    let text = export(&[
        get("HTTP://ann:secret@Shop.test:80?a=B#top", "2024-01-01T10:00:00.5Z"),
        get("blob:http://shop.test/1", "2024-01-01T10:00:00Z"),
        get("https://[::1]:8443/a@b", "2024-01-01T11:00:00+01:00"),
    ]);
    let entries = parse(text.into()).unwrap();
    let urls = Vec::from_iter(entries.iter().map(|it| [&it.origin, &it.request.target]));
    assert_eq!(urls, [["https://[::1]:8443", "/a@b"], ["http://shop.test", "/?a=B"]]);
}

#[test]
fn cookies_and_redirects_become_headers() {
    let pair = |name, value| json!({ "name": name, "value": value });
    for fields in [
        json!({ "headers": [pair(":status", "303"), pair("Set-Cookie", "a=1\nb=2"), pair("Location", "/x")], "cookies": [pair("a", "1")] }),
        json!({ "cookies": [pair("a", "1"), pair("b", "2")], "redirectURL": "/x", "headers": null }),
    ] {
        let expected = [("set-cookie", "a=1"), ("set-cookie", "b=2"), ("location", "/x")];
        assert_eq!(
            response(fields).unwrap().headers,
            expected.map(|it| (it.0.into(), it.1.into()))
        );
    }
}

#[test]
fn response_bodies_are_decoded_or_marked_as_missing() {
    let content = |content: Value| response(json!({ "status": -1, "content": content }));
    let decoded = content(json!({ "text": "aGVs\nbG8=", "encoding": "base64" })).unwrap();
    assert_eq!((decoded.status, &*decoded.body), (0, &b"hello"[..]));
    assert_eq!(content(json!({ "size": 230.0 })).unwrap().header("content-length"), Some("230"));
    assert!(content(json!({ "text": "<p>", "encoding": "base64" })).is_err());
    assert!(content(json!({ "_file": "1.html" })).is_err());
}

#[test]
fn forms_are_rebuilt_from_their_fields() {
    for value in ["a+b%2B%2541", "a b+%41"] {
        let form = request(13, &json!({ "params": [{ "name": "q", "value": value }] }));
        assert_eq!(form.data(), json!({ "q": "a b+%41" }));
    }
    let file = json!({ "name": "f", "fileName": "a.txt", "value": "hi" });
    let form = request(0, &json!({ "mimeType": "multipart/form-data", "params": [file] }));
    assert!(String::from_utf8(form.body).unwrap().contains("filename=\"a.txt\"\r\n\r\nhi\r\n--"));
}

#[test]
fn firefox_uploads_keep_their_bytes() {
    assert_eq!(request(4, &json!({ "text": "\u{89}PNG" })).body, b"\x89PNG");
    assert_eq!(request(5, &json!({ "text": "Café" })).body, "Café".as_bytes());
    let text = "Content-Type: multipart/form-data; boundary=b\r\nContent-Length: 5\r\n\r\n--b--";
    let form = request(0, &json!({ "mimeType": "", "text": text }));
    assert_eq!(form.header("content-type"), Some("multipart/form-data; boundary=b"));
    assert_eq!(form.body, b"--b--");
}

#[test]
fn other_encodings_and_surrounding_text_are_accepted() {
    let text =
        format!("\u{feff}$ cat {{a}}.har\r\nonInputData({});", export(&[get("http://a/é", "")]));
    for bytes in [text.encode_utf16().flat_map(u16::to_le_bytes).collect(), text.into_bytes()] {
        assert_eq!(parse(bytes).unwrap()[0].request.target, "/é");
    }
}

#[test]
fn errors_name_the_cause_but_no_values() {
    for (text, expected) in [
        ("PK\x03\x04", "compressed"),
        ("<html>", "no JSON object"),
        ("{\"openapi\": 3}", "missing field `log`"),
        ("title\n{\"log\": \"hunter2\"}", "line 2"),
        (&export(&[]).repeat(2), "several exports"),
    ] {
        let error = parse(text.into()).unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn a_file_above_the_limit_is_rejected() {
    let temporary = tempfile::tempdir().unwrap();
    let file = temporary.path().join("large.har");
    File::create(&file).unwrap().set_len(BYTES_MAX + 1).unwrap();
    let result = read(&file);
    assert!(format!("{:#}", result.unwrap_err()).contains("limit of 128 MiB"));
}

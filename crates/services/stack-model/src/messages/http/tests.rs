//! Tests of message framing, field lookup and escaping.

use serde_json::json;

use super::template::Lookup;
use super::*;

/// Feeds the text one byte at a time, and then closes the stream.
fn read(mut reader: Reader, text: &str) -> Result<Vec<Message>, String> {
    let mut messages = Vec::new();
    for byte in text.bytes() {
        reader.push(&[byte]);
        messages.extend(reader.next()?);
    }
    reader.close();
    messages.extend(reader.next()?);
    Ok(messages)
}

#[test]
fn only_complete_responses_are_returned() {
    let bodies = |method, rest: &str| {
        let text = format!("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\n{rest}");
        read(Reader::for_response(method), &text)
            .map(|all| Vec::from_iter(all.into_iter().map(|it| it.body)))
    };
    let chunked = "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n1;x\r\nb\r\n";
    for rest in ["Content-Length: 2\r\n\r\nab", "\r\nab", &format!("{chunked}0\r\nA: b\r\n\r\n")] {
        assert_eq!(bodies("GET", rest).unwrap(), [b"ab"], "{rest}");
    }
    for rest in ["Content-Length: 3\r\n\r\nab", chunked, &format!("{chunked}ffffffffffffffff\r\n")]
    {
        assert!(bodies("GET", rest).unwrap().is_empty(), "{rest}");
    }
    assert_eq!(bodies("HEAD", "Content-Length: 3\r\n\r\n").unwrap(), [b""]);
    assert!(bodies("GET", "Content-Length: -1\r\n\r\n").is_err());
}

#[test]
fn values_survive_a_round_trip_through_every_part_of_a_request() {
    let value = "é &a=b/\"+%41{x}\r\nX: y";
    let lookup: Lookup<'_> = &|_| value.into();
    let (data, route) = (json!({ "a": { "b": "{x}" } }), Route::parse("PUT /*/{p}").unwrap());
    for body in [Body::Json(data.clone().into()), Body::Form(data.into())] {
        let content = Content {
            headers: vec![("Key".into(), "{x}".into())],
            body: Some(body),
            ..Content::default()
        };
        let (headers, body) = content.render(&[("key", "default")], lookup);
        let url = expand_url("/a b/{x}?q={x}", lookup);
        let text =
            format!("PUT {url} HTTP/1.1\r\n{headers}\r\n{}", String::from_utf8(body).unwrap());
        let request = &read(Reader::default(), &text.repeat(2)).unwrap()[1];
        assert!(route.matches(request) && !Route::parse("PUT /*").unwrap().matches(request));
        for name in ["a.b", "a[b]", "p", "q"] {
            assert_eq!(route.field(request, name), Some(value.into()), "{name} in {text}");
        }
        assert_eq!(request.field("header.KEY"), Some(value.replace("\r\n", "  ").into()));
        assert_eq!(request.field("header.X"), None);
    }
}

#[test]
fn a_route_matches_whole_segments() {
    let route = Route::parse("POST /orders/{id}/pay").unwrap();
    for (method, target, expected) in [
        ("POST", "/orders/7/pay", true),
        ("POST", "/orders/7/pay/?next=/a", true),
        ("PUT", "/orders/7/pay", false),
        ("POST", "/orders/pay", false),
        ("POST", "/orders/7/payment", false),
        ("POST", "/orders/7/pay/now", false),
    ] {
        let request =
            Message { method: method.into(), target: target.into(), ..Message::default() };
        assert_eq!(route.matches(&request), expected, "{method} {target}");
    }
}

//! RESP3, replies that are not one per command, and secrets in Redis data.

use super::{calls, check, commands, decoded};

fn replies(requests: &str, responses: Vec<u8>) -> Vec<String> {
    calls(&[commands(requests), responses]).1.into_iter().map(|it| it.text).collect()
}

#[test]
fn resp3_is_decoded_in_wire_order() {
    for (wire, text) in [
        ("%2 +z :1 +a ~3 +c +b +a ", "{z: 1, a: [c b a]}"),
        ("|1 +ttl :3 *4 ,1.5 #f (123 =6 txt:hi ", "[1.5 false 123 hi]"),
        ("%1 *1 _ *? $? ;2 ab ;1 c ;0 . ", "{[nil]: [abc]}"),
    ] {
        let turns = [commands("get a"), wire.replace(' ', "\r\n").into()];
        check(&turns, &["Read GET a: GET a", &format!("Success {text}")]);
    }
}

#[test]
fn subscriptions_do_not_shift_replies() {
    let wire = commands(
        "subscribe a 1, subscribe b 2, message a x, subscribe c 3, unsubscribe a 2, \
         unsubscribe b 1, unsubscribe c 0",
    );
    for tag in ["*", ">"] {
        let wire = [String::from_utf8_lossy(&wire).replace('*', tag).into(), commands("message")];
        let replies = replies("subscribe a b, subscribe c, unsubscribe, keys m*", wire.concat());
        assert_eq!(
            replies,
            ["[subscribe a 1]", "[subscribe c 3]", "[unsubscribe a 2]", "[message]"]
        );
    }
    assert_eq!(
        replies("monitor, ping", b"+OK\r\n+17.1 [0 lua]\r\n+PONG\r\n".into()),
        ["OK", "PONG"]
    );
}

#[test]
fn commands_without_a_reply_do_not_shift_replies() {
    let sent = commands("client reply off, incr a, client reply on, client reply skip, incr b");
    let (requests, responses) =
        calls(&[[sent, b"\r\nINCR c\r\n".into()].concat(), b"+OK\r\n-WRONGTYPE no\r\n".into()]);
    let answered = requests.iter().filter(|it| it.stream == responses[0].stream);
    assert_eq!(Vec::from_iter(answered.map(|it| &it.text)), ["CLIENT reply on", "INCR c"]);
    assert_eq!((requests.len(), responses[1].code.as_deref()), (4, Some("WRONGTYPE")));
}

#[test]
fn commands_are_named_after_their_key() {
    for (command, expected, is_blocking) in [
        ("xread block 0 streams jobs $", "Read XREAD jobs", true),
        ("xreadgroup group block c streams q >", "Write XREADGROUP q", false),
        ("hlen a", "Read HLEN a", false),
        ("brpop a 0", "Write BRPOP a", true),
    ] {
        let it = calls(&[commands(command)]).0.remove(0);
        assert_eq!(
            (&*format!("{:?} {}", it.class, it.signature), it.is_blocking),
            (expected, is_blocking)
        );
    }
}

#[test]
fn secrets_are_redacted_and_learned() {
    for (command, wire) in [
        ("hget u password", "$4 plum "),
        ("get u:api_key", "$4 plum "),
        ("hmget u name password", "*2 $3 ann $4 plum "),
        ("hgetall u", "*2 $8 password $4 plum "),
        ("hgetall u", "%1 $5 token $4 plum "),
        ("xrange s - +", "*1 *2 $3 1-0 *2 $3 pwd $4 plum "),
        ("multi, hget u password, exec", "+OK +QUEUED *1 $4 plum "),
        ("hset u api_key plum name ann", ":2 "),
        ("hello 3 auth ann plum setname x", "+OK "),
    ] {
        let mut events = decoded(&[commands(command), wire.replace(' ', "\r\n").into()], 5);
        events.retain(|it| it.contains("plum") || it.starts_with("Secret"));
        assert_eq!(events, ["Secret(\"plum\")"], "{command}");
    }
}

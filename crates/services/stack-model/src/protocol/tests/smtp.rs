//! SMTP conversations.

use super::*;

/// `|` ends a line. The server speaks first.
fn check_smtp(turns: &[&str], expected: &[&str]) -> Vec<Vec<u8>> {
    let turns =
        Vec::from_iter([&""].into_iter().chain(turns).map(|it| it.replace('|', "\r\n").into()));
    for piece in [usize::MAX, 7, 3, 2] {
        let mut events = decoded(&turns, piece);
        events.retain(|it| !it.starts_with("Success") && !it.starts_with("Housekeeping"));
        assert_eq!(events, expected, "in pieces of {piece}");
    }
    turns
}

#[test]
fn a_message_has_its_accepted_recipients_and_decoded_subject() {
    let turns = [
        "220-mail|220 ready|",
        "mail from:<a> SIZE=9|RCPT TO:<b>|rcpt to: c|DATA|",
        "250 ok|550-no such|550 user|250|354 go|",
        "subject: =?iso-8859-1?q?Gr=FC=DFe?=| =?utf-8?b?IOKckw==?=||..|QUIT|.|QUIT|",
        "451 later|221 bye|",
    ];
    let expected = [
        "Control RCPT: RCPT TO:<b>",
        "Control RCPT: RCPT to: c",
        "Rejected 550 no such",
        "Write SEND: SEND to c \"Grüße ✓\"",
        "Failed 451 later",
    ];
    check_smtp(&turns, &expected);
}

#[test]
fn credentials_are_redacted() {
    let (plain, login) = ("AGFubgBodW50ZXIy", "aHVudGVyMg==");
    for (turns, encoded) in [
        (&["220|", "AUTH PLAIN AGFubgBodW50ZXIy|"][..], plain),
        (&["220|", "auth plain|", "334|", "AGFubgBodW50ZXIy|"], plain),
        (&["220|", "AUTH LOGIN|", "334|", "YW5u|", "334|", "aHVudGVyMg==|"], login),
    ] {
        let turns = check_smtp(turns, &[&format!("Secret({encoded:?})"), "Secret(\"hunter2\")"]);
        assert_eq!(decoded(&turns, usize::MAX).pop().unwrap(), "Housekeeping AUTH: AUTH ***");
    }
}

#[test]
fn ftp_and_tls_are_not_decoded() {
    for (request, is_opaque) in
        [("EHLO a\r\n", false), ("USER ann\r\n", true), ("\x16\x03\x01", true)]
    {
        let mut decoder = ConnectionDecoder::default();
        assert_eq!(decoder.feed(Side::Callee, b"220 ready\r\n"), []);
        assert_eq!(decoder.feed(Side::Caller, request.as_bytes()).len(), 1);
        assert_eq!(decoder.is_opaque, is_opaque, "{request}");
    }
}

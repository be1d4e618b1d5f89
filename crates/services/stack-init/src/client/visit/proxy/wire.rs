//! The few changes that the recorder makes to requests and responses as it passes them on.

use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_model::messages::http::{Message, Reader};

const HOP_HEADERS: [&str; 2] = ["connection", "keep-alive"];

/// Asks for a complete, uncompressed response, in which tokens and IDs can be found.
pub(super) fn encode_request(exchange: &Exchange) -> Vec<u8> {
    let request = &exchange.request;
    let mut omitted = vec!["accept-encoding", "content-length", "transfer-encoding"];
    let mut added = String::new();
    if !exchange.is_upgrade() {
        omitted.extend(HOP_HEADERS.into_iter().chain(["upgrade"]));
        added = format!("connection: close\r\ncontent-length: {}\r\n", request.body.len());
    }
    if !exchange.is_write() {
        omitted.extend(["if-none-match", "if-modified-since"]);
    }
    let mut head = format!("{} {} HTTP/1.1\r\n", request.method, request.target);
    for (name, value) in request.headers.iter().filter(|(name, _)| !omitted.contains(&&**name)) {
        head += &format!("{name}: {value}\r\n");
    }
    [head.as_bytes(), added.as_bytes(), b"\r\n", &request.body].concat()
}

/// Removes the head of the final response from a buffer, once it is complete.
pub(super) fn take_head(buffer: &mut Vec<u8>) -> Option<Vec<u8>> {
    loop {
        let blank_line =
            |at: &usize| [&b"\n\r\n"[..], b"\n\n"].iter().any(|end| buffer[..*at].ends_with(end));
        let length = (1..=buffer.len()).find(blank_line)?;
        let head: Vec<u8> = buffer.drain(..length).collect();
        if is_upgraded(&head) || !status(&head).starts_with(b"1") {
            return Some(head);
        }
    }
}

pub(super) fn parse_head(head: &[u8]) -> Message {
    if is_upgraded(head) {
        return Message { status: 101, ..Message::default() };
    }
    let mut reader = Reader::for_response("HEAD");
    reader.push(head);
    reader.next().ok().flatten().unwrap_or_default()
}

/// Tells the browser not to reuse the connection. It must not cache a page either, because one that
/// it takes from its cache would be missing from the list.
pub(super) fn head_for_browser(head: &[u8], is_asset: bool) -> Vec<u8> {
    if is_upgraded(head) {
        return head.into();
    }
    let is_replaced = |line: &[u8]| {
        let name = line.split(|byte| *byte == b':').next().unwrap_or_default();
        HOP_HEADERS.iter().any(|header| name.eq_ignore_ascii_case(header.as_bytes()))
            || !is_asset && name.eq_ignore_ascii_case(b"cache-control")
    };
    let lines = head.split_inclusive(|byte| *byte == b'\n');
    let kept = lines.filter(|line| !line.trim_ascii().is_empty() && !is_replaced(line));
    let cache = if is_asset { "" } else { "cache-control: no-store\r\n" };
    let added = format!("{cache}connection: close\r\n\r\n");
    kept.flatten().copied().chain(added.bytes()).collect()
}

pub(super) fn error_response(status: u16, why: &str) -> Vec<u8> {
    let body = format!("splitbrain: {why}\n");
    let headers = "content-type: text/plain\r\nconnection: close";
    let length = body.len();
    format!("HTTP/1.1 {status} \r\n{headers}\r\ncontent-length: {length}\r\n\r\n{body}").into()
}

/// Whether bytes from the browser start a WebSocket message, rather than a ping or a goodbye.
pub(super) fn is_message(frame: &[u8]) -> bool {
    const TEXT: u8 = 1;
    const BINARY: u8 = 2;
    frame.first().is_some_and(|first| matches!(first & 0x0f, TEXT | BINARY))
}

fn is_upgraded(head: &[u8]) -> bool {
    status(head).starts_with(b"101")
}

fn status(head: &[u8]) -> &[u8] {
    head.split(|byte| *byte == b' ').nth(1).unwrap_or_default()
}

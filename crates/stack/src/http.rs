//! Whole HTTP/1 messages, for the code that sends, answers or looks inside them. The decoder in
//! protocol/http.rs keeps only a summary of each message.
//!
//! Both use `framing.rs` to find the end of a body. Start reading at `message.rs`.

mod content;
mod framing;
mod message;
mod route;
#[cfg(test)]
mod tests;

pub(crate) use content::{Body, Content, Lookup, expand, expand_url, placeholders};
pub(crate) use framing::{Framing, HEADERS_MAX, is_bodiless};
pub(crate) use message::{Message, Reader};
pub(crate) use route::Route;

/// Reads any bytes as requests and as responses, for the fuzzer.
pub(crate) fn read_any(bytes: &[u8]) {
    for mut reader in [Reader::default(), Reader::for_response("GET")] {
        reader.push(bytes);
        while let Ok(Some(message)) = reader.next() {
            _ = (message.field("a[0].b"), message.cookies().count());
        }
    }
}

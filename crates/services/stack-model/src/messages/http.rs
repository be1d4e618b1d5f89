//! Whole HTTP/1 messages, for the code that sends, answers or looks inside them. The decoder in
//! protocol/http.rs keeps only a summary of each message.
//!
//! Both use `framing.rs` to find the end of a body. Start reading at `message.rs`.

mod action;
mod capture;
mod content;
mod cookie_date;
mod cookies;
mod form;
mod framing;
mod graphql;
mod json_text;
mod message;
mod multipart;
mod page;
mod route;
mod template;
#[cfg(test)]
mod tests;
mod url;

pub use action::{action, names_call};
pub use capture::{Captures, JsonMatch};
pub use content::{Body, Content};
pub use cookies::{CookieJar, CookieScope};
pub use form::{
    form_decode, form_decode_template, form_encode, form_encode_template, map_literals,
};
pub use framing::is_bodiless;
pub(crate) use framing::{Framing, HEADERS_MAX};
pub(crate) use graphql::OPERATION_HEADER;
pub use graphql::{graphql_error, graphql_operation};
pub use json_text::{JsonStep, JsonText, is_json, json_children, json_scalar, map_json_scalars};
pub use message::{MESSAGE_MAX, Message, Reader};
pub use multipart::{Part, read_multipart};
pub use page::{Element, ElementKind};
pub use route::Route;
pub(crate) use template::{Lookup, expand_url};
pub use template::{escape, expand, placeholders};
pub use url::{UrlPart, split_origin, url_parts};

/// Reads any bytes as requests and as responses, for the fuzzer.
pub(crate) fn read_any(bytes: &[u8]) {
    for mut reader in [Reader::default(), Reader::for_response("GET")] {
        reader.push(bytes);
        while let Ok(Some(message)) = reader.next() {
            _ = (message.field("a[0].b"), message.cookies().count());
            _ = action(&message.target, &String::from_utf8_lossy(&message.body));
            _ = (read_multipart(&message), graphql_operation(&message.data()));
            let scope = CookieScope { machine: "", target: &message.target, now: 0 };
            CookieJar::default().receive(scope, &message);
            let text = String::from_utf8_lossy(&message.body);
            if is_json(&text) {
                assert_eq!(map_json_scalars(&text, &mut |_, literal| Some(literal.into())), text);
            }
            _ = form_encode_template(&form_decode_template(&text));
            _ = Captures::of(&message).get(message.header("c").unwrap_or("link /{} after a"));
        }
    }
}

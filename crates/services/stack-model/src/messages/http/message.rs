//! Reads HTTP/1 messages from a byte stream, and finds values in them.

use httparse::{EMPTY_HEADER, Status};
use serde_json::{Map, Value};
use splitbrain_term::text::shown;

use super::form::form_decode;
use super::framing::{Framing, HEADERS_MAX, is_bodiless};

pub const MESSAGE_MAX: usize = 16 << 20;

/// A request has no status, and a response has no method or target.
#[derive(Clone, Default, Debug)]
pub struct Message {
    pub method: String,
    pub target: String,
    pub status: u16,
    /// The names are in lowercase.
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

/// Reads requests, unless it was created with [`Reader::for_response`].
#[derive(Default)]
pub struct Reader {
    request_method: Option<String>,
    buffer: Vec<u8>,
    /// The message whose body is still arriving.
    partial: Option<(Message, Framing)>,
    is_closed: bool,
}

impl Message {
    pub fn path(&self) -> &str {
        self.target.split('?').next().unwrap_or("")
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|it| it.0.eq_ignore_ascii_case(name)).map(|it| &*it.1)
    }

    /// The names and values of the cookies that a response sets.
    pub fn cookies(&self) -> impl Iterator<Item = (&str, &str)> {
        let headers = self.headers.iter().filter(|it| it.0 == "set-cookie");
        headers.filter_map(|it| it.1.split(';').next()?.trim().split_once('='))
    }

    pub fn query(&self) -> Value {
        form(self.target.split_once('?').map_or("", |it| it.1))
    }

    /// The body as JSON. A form becomes an object, and anything else a string.
    pub fn data(&self) -> Value {
        let text = String::from_utf8_lossy(&self.body);
        let is_form = self.header("content-type").is_some_and(|it| it.contains("urlencoded"));
        // JSON comes first, because `curl -d` labels every body as a form.
        serde_json::from_str(text.trim_start_matches('\u{feff}'))
            .unwrap_or_else(|_| if is_form { form(&text) } else { text.as_ref().into() })
    }

    /// Finds a field such as `items.0.id` in the body or query, or `header.NAME` or `cookie.NAME`.
    pub fn field(&self, name: &str) -> Option<Value> {
        self.head_field(name).or_else(|| find(&self.data(), name).or(find(&self.query(), name)))
    }

    pub(super) fn head_field(&self, name: &str) -> Option<Value> {
        let value = match name.split_once('.')? {
            ("header", name) => self.header(name),
            ("cookie", name) => self.cookies().find(|it| it.0 == name).map(|it| it.1),
            _ => None,
        };
        value.map(Value::from)
    }

    /// Where a response sends the client. Scripts such as htmx use headers like `HX-Redirect`.
    pub fn location(&self) -> Option<&str> {
        let scripted = self.headers.iter().find(|it| it.0.ends_with("-redirect"));
        self.header("location").or(scripted.map(|it| &*it.1))
    }

    /// The end of a sentence about a field that the message lacks. It lists names but no values.
    pub fn describe_missing(&self, name: &str) -> String {
        const NAMES_MAX: usize = 12;
        let sources = [self.data(), self.query()];
        let names = sources.iter().filter_map(Value::as_object).flat_map(Map::keys);
        match Vec::from_iter(names.take(NAMES_MAX).map(|it| shown(it, 40))).join(", ") {
            names if names.is_empty() => {
                format!("has no field {name:?}, or any JSON or form fields")
            }
            names => format!("has no field {name:?}; its fields are {names}"),
        }
    }
}

fn form(text: &str) -> Value {
    let pairs = text.split('&').filter_map(|it| it.split_once('='));
    Map::from_iter(pairs.map(|(name, value)| (form_decode(name), form_decode(value).into()))).into()
}

/// `a.b` and `a[b]` mean the same, because forms spell nested fields with brackets.
pub(super) fn find(data: &Value, name: &str) -> Option<Value> {
    fn parts(name: &str) -> impl Iterator<Item = &str> {
        name.split(['.', '[', ']']).filter(|it| !it.is_empty())
    }
    let nested = parts(name).try_fold(data, |value, part| match value {
        Value::Array(items) => items.get(part.parse::<usize>().ok()?),
        _ => value.get(part),
    });
    let flat = || Some(data.as_object()?.iter().find(|it| parts(it.0).eq(parts(name)))?.1);
    nested.or_else(flat).filter(|it| !it.is_null()).cloned()
}

impl Reader {
    pub fn for_response(request_method: &str) -> Self {
        Self { request_method: Some(request_method.into()), ..Self::default() }
    }

    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Marks the end of the stream, which completes a response that has no declared length.
    pub const fn close(&mut self) {
        self.is_closed = true;
    }

    /// Returns true once for each request whose sender is waiting for `100 Continue`.
    pub fn take_expectation(&mut self) -> bool {
        let headers = self.partial.as_mut().map(|(message, _)| &mut message.headers);
        headers.is_some_and(|all| all.extract_if(.., |it| it.0 == "expect").count() > 0)
    }

    /// The message whose head has arrived, with as much of its body as there is so far.
    pub fn take_partial(&mut self) -> Option<Message> {
        self.partial.take().map(|(message, _)| message)
    }

    /// The next complete message. After an error, the rest of the stream cannot be read.
    #[expect(
        clippy::should_implement_trait,
        reason = "reading can fail, and more may arrive later"
    )]
    pub fn next(&mut self) -> Result<Option<Message>, String> {
        if self.buffer.len() + self.partial.as_ref().map_or(0, |it| it.0.body.len()) > MESSAGE_MAX {
            return Err(format!("the message is larger than {} MiB", MESSAGE_MAX >> 20));
        }
        while self.partial.is_none() {
            let head = self.read_head().map_err(|why| format!("it is not HTTP/1: {why}"))?;
            let Some(head) = head else { return Ok(None) };
            if !(100..200).contains(&head.status) {
                let framing = self.framing(&head)?;
                self.partial = Some((head, framing));
            }
        }
        Ok(if self.read_body()? { self.partial.take().map(|(message, _)| message) } else { None })
    }

    fn read_head(&mut self) -> Result<Option<Message>, httparse::Error> {
        let (mut headers, mut message) = ([EMPTY_HEADER; HEADERS_MAX], Message::default());
        let (parsed, headers) = if self.request_method.is_some() {
            let mut head = httparse::Response::new(&mut headers);
            let parsed = head.parse(&self.buffer)?;
            message.status = head.code.unwrap_or(0);
            (parsed, head.headers)
        } else {
            let mut head = httparse::Request::new(&mut headers);
            let parsed = head.parse(&self.buffer)?;
            message.method = head.method.unwrap_or("").into();
            message.target = head.path.unwrap_or("").into();
            (parsed, head.headers)
        };
        let Status::Complete(length) = parsed else { return Ok(None) };
        for header in headers {
            let value = String::from_utf8_lossy(header.value).trim().into();
            message.headers.push((header.name.to_ascii_lowercase(), value));
        }
        self.buffer.drain(..length);
        Ok(Some(message))
    }

    fn framing(&self, head: &Message) -> Result<Framing, &'static str> {
        Ok(match (&self.request_method, head.header("content-length")) {
            (Some(method), _) if is_bodiless(method, head.status) => Framing::COMPLETE,
            _ if head.header("transfer-encoding").is_some() => Framing::Chunk(0),
            (_, Some(length)) => {
                Framing::Length(length.parse().map_err(|_| "its Content-Length is not a number")?)
            }
            (Some(_), None) => Framing::UntilClose,
            (None, None) => Framing::COMPLETE,
        })
    }

    /// Returns whether the body is complete.
    fn read_body(&mut self) -> Result<bool, String> {
        let Some((message, framing)) = &mut self.partial else { return Ok(false) };
        let mut offset = 0;
        while let (consumed @ 1.., content) =
            framing.consume(&self.buffer[offset..]).map_err(|_| "it has an invalid chunk size")?
        {
            message.body.extend_from_slice(content);
            offset += consumed;
        }
        self.buffer.drain(..offset);
        Ok(*framing == Framing::COMPLETE || *framing == Framing::UntilClose && self.is_closed)
    }
}

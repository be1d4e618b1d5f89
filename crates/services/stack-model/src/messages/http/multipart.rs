//! Reads and writes `multipart/form-data` bodies (RFC 7578).

use httparse::{EMPTY_HEADER, Status, parse_headers};
use memchr::memmem;

use super::message::Message;

#[derive(Default)]
pub struct Part {
    pub name: String,
    /// For an upload, its file name and media type.
    pub file: Option<(String, String)>,
    pub bytes: Vec<u8>,
}

/// Returns `None` unless the message is a complete multipart form.
pub fn read_multipart(message: &Message) -> Option<Vec<Part>> {
    let delimiter = format!("\r\n--{}", parameter(message.header("content-type")?, "boundary")?);
    let body = [b"\r\n", &message.body[..]].concat();
    let starts = Vec::from_iter(memmem::find_iter(&body, &delimiter));
    body[starts.last()? + delimiter.len()..].strip_prefix(b"--")?;
    starts.windows(2).map(|it| part(body.get(it[0] + delimiter.len() + 2..it[1])?)).collect()
}

/// Returns the `Content-Type` and the body.
pub(super) fn write(parts: &[Part]) -> (String, Vec<u8>) {
    let mut boundary = String::from("splitbrain");
    while parts.iter().any(|it| memmem::find(&it.bytes, boundary.as_bytes()).is_some()) {
        boundary = boundary.repeat(2);
    }
    let quoted = |text: &str| text.replace('"', "%22").replace(char::is_control, " ");
    let mut body = Vec::new();
    for Part { name, file, bytes } in parts {
        let file = String::from_iter(file.iter().map(|(name, media_type)| {
            format!("; filename=\"{}\"\r\nContent-Type: {}", quoted(name), quoted(media_type))
        }));
        let head = format!("Content-Disposition: form-data; name=\"{}\"{file}", quoted(name));
        body.extend(
            [format!("--{boundary}\r\n{head}\r\n\r\n").as_bytes(), bytes, b"\r\n"].concat(),
        );
    }
    body.extend(format!("--{boundary}--\r\n").bytes());
    (format!("multipart/form-data; boundary={boundary}"), body)
}

fn part(bytes: &[u8]) -> Option<Part> {
    let mut headers = [EMPTY_HEADER; 8];
    let Status::Complete((length, headers)) = parse_headers(bytes, &mut headers).ok()? else {
        return None;
    };
    let header = |name: &str| {
        let found = headers.iter().find(|it| it.name.eq_ignore_ascii_case(name))?;
        Some(String::from_utf8_lossy(found.value).into_owned())
    };
    let (disposition, media_type) = (header("content-disposition")?, header("content-type"));
    Some(Part {
        name: parameter(&disposition, "name")?.into(),
        file: parameter(&disposition, "filename")
            .map(|it| (it.into(), media_type.unwrap_or("text/plain".into()))),
        bytes: bytes[length..].into(),
    })
}

fn parameter<'a>(header: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = header.split(';').filter_map(|it| it.trim().split_once('='));
    Some(pairs.find(|it| it.0.eq_ignore_ascii_case(name))?.1.trim_matches('"'))
}

//! The named parts of a URL, and patterns such as `/orders/{}/items/*` that select one of them.

use percent_encoding::percent_decode_str;

/// Java servers put this parameter in the path until they know that a browser accepts cookies.
const SESSION: &str = ";jsessionid=";

/// A path segment or a query parameter.
pub struct UrlPart<'a> {
    /// The parameter's name, or the previous segment.
    pub name: &'a str,
    pub is_parameter: bool,
    /// What precedes the value, such as `/` or `&page=`.
    pub prefix: &'a str,
    pub encoded: &'a str,
}

impl UrlPart<'_> {
    pub fn value(&self) -> String {
        let spaced = self.encoded.replace('+', if self.is_parameter { " " } else { "+" });
        percent_decode_str(&spaced).decode_utf8_lossy().into()
    }
}

/// Splits a URL into its origin, which may be empty, and its path and query.
pub fn split_origin(url: &str) -> (&str, &str) {
    let url = url.split('#').next().unwrap_or("");
    let rest = url.strip_prefix("http://").or(url.strip_prefix("https://"));
    let path = rest.map_or(url, |it| &it[it.find(['/', '?']).unwrap_or(it.len())..]);
    url.split_at(url.len() - path.len())
}

/// The parts add up to the URL without its origin. An extension such as `.json` is its own part.
pub fn url_parts(url: &str) -> Vec<UrlPart<'_>> {
    let (mut rest, mut parts) = (split_origin(url).1, Vec::<UrlPart<'_>>::new());
    let mut is_parameter = false;
    while !rest.is_empty() {
        if !is_parameter && starts_with_session(rest) {
            let (part, next) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
            let (prefix, encoded) = part.split_at(SESSION.len());
            parts.push(UrlPart { name: "jsessionid", is_parameter: true, prefix, encoded });
            rest = next;
            continue;
        }
        is_parameter |= rest.starts_with('?');
        let separators: &[char] = if is_parameter { &['&'] } else { &['/', '?'] };
        let start = usize::from(is_parameter || rest.starts_with('/'));
        let end = rest[start..].find(separators).map_or(rest.len(), |it| it + start);
        let mut semicolons = rest[..end].match_indices(';').map(|it| it.0);
        let end =
            semicolons.find(|it| !is_parameter && starts_with_session(&rest[*it..])).unwrap_or(end);
        let (mut name, mut encoded) = (parts.last().map_or("", |it| it.encoded), &rest[start..end]);
        if is_parameter {
            (name, encoded) = encoded.split_once('=').unwrap_or(("", encoded));
        }
        let prefix = &rest[..end - encoded.len()];
        let stem = encoded.strip_suffix(".json").filter(|it| !is_parameter && !it.is_empty());
        encoded = stem.unwrap_or(encoded);
        rest = &rest[prefix.len() + encoded.len()..];
        parts.push(UrlPart { name, is_parameter, prefix, encoded });
    }
    parts
}

fn starts_with_session(text: &str) -> bool {
    text.get(..SESSION.len()).is_some_and(|it| it.eq_ignore_ascii_case(SESSION))
}

/// If the URL matches, the value at the pattern's `{}`. The URL may have further parameters.
pub(super) fn select(pattern: &[UrlPart<'_>], url: &str) -> Option<String> {
    let (parts, mut selected) = (url_parts(url), String::new());
    let mut segments = parts.iter().filter(|it| !it.is_parameter);
    for wanted in pattern {
        let part = match wanted.is_parameter {
            true => parts.iter().find(|it| it.is_parameter && it.name == wanted.name)?,
            false => segments.next()?,
        };
        match wanted.encoded {
            "{}" => selected = part.value(),
            "*" => {}
            _ if wanted.value() == part.value() => {}
            _ => return None,
        }
    }
    segments.next().is_none().then_some(selected)
}

//! Takes a recorded request apart into the keys that describe it in `system.toml`.

use serde_json::{Value, json};
use splitbrain_stack_model::messages::http::{Message, action, escape, split_origin};

use super::{Position, Translator};
use crate::body_draft::BodyDraft;
use crate::credentials::Credentials;
use crate::exchange::Exchange;
use crate::regex;
use crate::sources::{Source, Wanted};
use crate::values;

/// These describe the browser and its request. Frameworks use the last four against cross-site
/// requests.
const VERBATIM_HEADERS: [&str; 8] = [
    "accept",
    "accept-language",
    "content-type",
    "user-agent",
    "sec-fetch-dest",
    "sec-fetch-mode",
    "sec-fetch-site",
    "x-requested-with",
];

impl Translator<'_, '_> {
    pub(super) fn request(&mut self, exchange: &Exchange) -> Value {
        let Exchange { machine, request, response, .. } = exchange;
        self.credentials = Credentials::of(request, self.secret_fields);
        self.is_write = exchange.is_write();
        self.is_graphql = exchange.graphql().is_some();
        self.is_login = self.credentials.has_password() && !is_signup(request);
        let url = format!("{{{machine}}}{}", self.url(&request.target));
        let mut fields = json!({ request.method.to_lowercase(): url });
        if request.body.is_empty() && request.header("content-length").is_some_and(|it| it != "0") {
            let note = format!(
                "The export lacks the body of {} {url}. Add it, or use --record instead.",
                request.method
            );
            self.result.draft.notes.push(note);
        }
        let body = self.body(request);
        for (name, value) in &request.headers {
            if name == "content-type" && body.as_ref().is_some_and(|body| implies(body, value)) {
                continue;
            }
            if let Some(template) = self.header(name, value, machine) {
                let slot = &mut fields["headers"][title_case(name)];
                let earlier = slot.as_str().map(|earlier| format!("{earlier}, "));
                *slot = (earlier.unwrap_or_default() + &template).into();
            }
        }
        for (name, value) in sent_cookies(request) {
            if let Some(template) = self.scripted_cookie(name, value, machine) {
                fields["cookies"][name] = template.into();
            }
        }
        for name in self.cookies_of_others(exchange) {
            fields["cookies"][name] = "".into();
        }
        if self.is_graphql && matches!(body, Some(BodyDraft::Json(_))) {
            fields["graphql"] = true.into();
        }
        if response.status >= 400 {
            fields["expect"] = response.status.into();
        }

        let position = self.current();
        if let Some(status) = self.guesses.conflicts.get(&position) {
            fields["expect"] = json!([response.status, status]);
        }
        if let seconds @ 1.. = self.pause() {
            fields["pause"] = format!("{seconds}s").into();
        }
        self.result.draft.bodies.extend(body.map(|body| (position, body)));
        fields
    }

    /// Returns `None` for a header that only describes the connection or the browser's cache.
    fn header(&mut self, name: &str, value: &str, machine: &str) -> Option<String> {
        let origin = format!("http://localhost:{{{machine}.port}}");
        Some(match (name, value.split_once(' ')) {
            _ if VERBATIM_HEADERS.contains(&name) => escape(value),
            ("if-none-match" | "if-modified-since", _) if !self.is_write => return None,
            _ if is_about_connection(name) => return None,
            ("origin", _) if value == "null" => value.into(),
            ("origin", _) => origin,
            // Apps check where a form came from, and often redirect back to it.
            ("referer", _) => {
                let is_write = std::mem::take(&mut self.is_write);
                let path = self.url(split_origin(value).1);
                self.is_write = is_write;
                origin + &path
            }
            ("authorization", Some((scheme, token))) => {
                format!("{} {}", escape(scheme), self.text(name, token, Position::Head))
            }
            _ => {
                let template = match self.template(name, value, Position::Head) {
                    Some(template) => template,
                    None if values::is_random(value) || name.ends_with("-key") => {
                        self.credential(name, value, Position::Head)
                    }
                    None => self.embedded(value),
                };
                self.note_if_kept(&title_case(name), value, &template);
                template
            }
        })
    }

    /// The cookies that an earlier login has got, if this is a login without them. The service
    /// might otherwise end the first user's session.
    fn cookies_of_others(&self, exchange: &Exchange) -> Vec<String> {
        let has_cookies = sent_cookies(&exchange.request).next().is_some();
        if !self.credentials.has_password() || has_cookies {
            return Vec::new();
        }

        let earlier = self.exchanges[..self.current()].iter();
        let writes = earlier.filter(|it| it.machine == exchange.machine && it.is_write());
        let cookies = writes.flat_map(|write| write.response.cookies());
        let renewed = |name: &str| exchange.response.cookies().any(|cookie| cookie.0 == name);
        cookies.filter(|(name, _)| renewed(name)).map(|(name, _)| name.to_owned()).collect()
    }

    /// The client keeps the cookies that responses set. Any other cookie was either set by a
    /// script, or is left over from an earlier visit.
    fn scripted_cookie(&mut self, name: &str, value: &str, machine: &str) -> Option<String> {
        let mut earlier =
            self.exchanges[..self.current()].iter().filter(|it| it.machine == machine);
        let setters = self.exchanges[..self.current()].iter().enumerate().rev();
        let mut setters = setters.filter(|(_, it)| it.machine == machine).filter_map(|(at, it)| {
            it.response.cookies().find(|cookie| cookie.0 == name).map(|cookie| (at, cookie.1))
        });
        if let Some((_, latest)) = setters.next() {
            // A test may have several users, whereas a client keeps only the latest one's cookie.
            let (response, _) = setters.find(|(_, older)| *older == value && latest != value)?;
            let source = Source {
                response,
                expression: escape(&format!("cookie.{name}")),
                is_number: false,
            };
            return Some(self.capture(source, name, value, Position::Head));
        }

        let wanted = Wanted { request: self.current(), name, value, labels: &self.labels };
        let is_random = values::is_random(value);
        if let Some(source) = is_random.then(|| self.sources.find(&wanted)).flatten() {
            return Some(self.capture(source, name, value, Position::Head));
        }
        let first = earlier.next()?;
        if sent_cookies(&first.request).any(|(other, _)| other == name) {
            return None;
        }
        // A session that an asset or a failed request has started would be stale in a replay.
        if is_random || values::is_credential(name) {
            return self.known.get(value).cloned();
        }
        let template = self.text(name, value, Position::Head);
        self.note_if_kept(name, value, &template);
        Some(template)
    }
}

/// Whether a header never has a value from an earlier response, apart from the cookies.
pub(crate) fn is_about_transport(name: &str) -> bool {
    let is_about_page = ["origin", "referer"].contains(&name);
    is_about_page || VERBATIM_HEADERS.contains(&name) || is_about_connection(name)
}

fn is_about_connection(name: &str) -> bool {
    let ignored = regex!(
        r"[^\w-]|^(sec-|proxy-|upgrade|trace|sentry-|x-forwarded-)|^(|host|cookie|connection|keep-alive|content-length|transfer-encoding|accept-encoding|cache-control|pragma|priority|purpose|dnt|te|expect|baggage|alt-used|http2-settings)$"
    );
    ignored.is_match(name)
}

pub(crate) fn sent_cookies(request: &Message) -> impl Iterator<Item = (&str, &str)> {
    let headers = request.headers.iter().filter(|(name, _)| name == "cookie");
    headers.flat_map(|(_, cookies)| cookies.split(';')).filter_map(|it| it.trim().split_once('='))
}

/// Whether the client sends this `Content-Type` with such a body anyway.
fn implies(body: &BodyDraft, content_type: &str) -> bool {
    match body {
        BodyDraft::Json(_) => content_type == "application/json",
        BodyDraft::Form(_) => content_type == "application/x-www-form-urlencoded",
        BodyDraft::Multipart(_) => true,
        _ => false,
    }
}

/// A signup has a password too, but it says so or asks for the password twice.
pub(crate) fn is_signup(request: &Message) -> bool {
    const SEARCHED_MAX: usize = 16 << 10;
    let body = String::from_utf8_lossy(&request.body[..request.body.len().min(SEARCHED_MAX)]);
    let text = format!("{} {} {body}", request.path(), action(&request.target, ""));
    regex!(
        r"(?i)regist|sign.?up|create.?(user|account)|confirm|password2|^\S*/(users|accounts|join)/? "
    )
    .is_match(&text)
}

fn title_case(name: &str) -> String {
    let words = name.split_inclusive('-').map(|it| it[..1].to_uppercase() + &it[1..]);
    words.collect()
}

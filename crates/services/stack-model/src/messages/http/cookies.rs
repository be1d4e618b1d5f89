//! A client's cookies, with the rules of RFC 6265 for their paths, expiry and order.
//!
//! The `cookie` crate parses them, except for their dates, of which it knows only a few formats.
//! The jars that build on it, such as `cookie_store`, read the real clock and iterate in random
//! order, so a run with one of them could not be replayed.

use std::cmp::Reverse;

use cookie::Cookie;
use splitbrain_core::SharedSort;

use super::cookie_date;
use super::message::Message;

/// Browsers keep about as many for each site.
const COOKIES_MAX: usize = 180;

#[derive(Clone, Default)]
pub struct CookieJar {
    /// In the order of their creation.
    cookies: Vec<Stored>,
}

#[derive(Clone)]
struct Stored {
    machine: String,
    name: String,
    value: String,
    path: String,
    /// In seconds since 1970.
    expires: i64,
}

/// The request that cookies are sent with, or received for.
#[derive(Clone, Copy)]
pub struct CookieScope<'a> {
    pub machine: &'a str,
    /// The path, which may have a query.
    pub target: &'a str,
    /// In seconds since 1970.
    pub now: i64,
}

impl CookieJar {
    pub fn clear(&mut self) {
        self.cookies.clear();
    }

    /// Stores the cookies that a response sets, and removes those that it deletes.
    pub fn receive(&mut self, scope: CookieScope<'_>, response: &Message) {
        // Like a browser, this corrects `Expires` for a server whose clock is wrong.
        let server_time = response.header("date").and_then(cookie_date::parse).unwrap_or(scope.now);
        for (_, header) in response.headers.iter().filter(|(name, _)| name == "set-cookie") {
            let Ok(cookie) = Cookie::parse(header.as_str()) else { continue };
            let max_age = cookie.max_age().map(time::Duration::whole_seconds);
            let until_expiry = expiry(header).map(|at| at - server_time);
            let path = cookie.path().filter(|path| path.starts_with('/'));
            self.store(Stored {
                path: path.unwrap_or_else(|| default_path(scope.target)).into(),
                expires: scope.now.saturating_add(max_age.or(until_expiry).unwrap_or(i64::MAX)),
                ..Stored::permanent(scope, cookie.name(), cookie.value())
            });
        }
        self.cookies.retain(|cookie| cookie.expires > scope.now);
        self.cookies.drain(..self.cookies.len().saturating_sub(COOKIES_MAX));
    }

    /// Sets a cookie for every path, as a script would.
    pub(crate) fn set(&mut self, scope: CookieScope<'_>, name: &str, value: &str) {
        self.store(Stored::permanent(scope, name, value));
    }

    /// The value of a request's `Cookie` header.
    pub(crate) fn header(&self, scope: CookieScope<'_>) -> String {
        let path = scope.target.split('?').next().unwrap_or_default();
        let applies = |cookie: &&Stored| {
            cookie.machine == scope.machine && cookie.expires > scope.now && cookie.covers(path)
        };
        let mut cookies: Vec<&Stored> = self.cookies.iter().filter(applies).collect();
        cookies.shared_sort_by_key(|cookie| Reverse(cookie.path.len()));
        let pairs = cookies.iter().map(|cookie| format!("{}={}", cookie.name, cookie.value));
        pairs.collect::<Vec<_>>().join("; ")
    }

    /// Whether it has gained no cookie with a value since an earlier copy was made.
    pub fn has_only_values_of(&self, earlier: &Self) -> bool {
        self.cookies.iter().all(|cookie| {
            let is_same = |old: &Stored| old.is_replaced_by(cookie) && old.value == cookie.value;
            cookie.value.trim_matches('"').is_empty() || earlier.cookies.iter().any(is_same)
        })
    }

    fn store(&mut self, cookie: Stored) {
        match self.cookies.iter_mut().find(|old| old.is_replaced_by(&cookie)) {
            Some(old) => *old = cookie,
            None => self.cookies.push(cookie),
        }
    }
}

impl Stored {
    fn permanent(scope: CookieScope<'_>, name: &str, value: &str) -> Self {
        Self {
            machine: scope.machine.into(),
            name: name.into(),
            value: value.into(),
            path: "/".into(),
            expires: i64::MAX,
        }
    }

    fn is_replaced_by(&self, other: &Self) -> bool {
        self.machine == other.machine && self.name == other.name && self.path == other.path
    }

    fn covers(&self, path: &str) -> bool {
        let Some(rest) = path.strip_prefix(&self.path) else { return false };
        rest.is_empty() || rest.starts_with('/') || self.path.ends_with('/')
    }
}

/// A cookie without a `Path` belongs to the directory of the request.
fn default_path(target: &str) -> &str {
    let path = target.split('?').next().unwrap_or_default();
    match path.rsplit_once('/') {
        Some(("", _)) | None => "/",
        Some((directory, _)) => directory,
    }
}

/// The last valid `Expires` attribute of a `Set-Cookie` header.
fn expiry(header: &str) -> Option<i64> {
    let attributes = header.split(';').skip(1).filter_map(|attribute| attribute.split_once('='));
    let dates = attributes.filter(|(name, _)| name.trim().eq_ignore_ascii_case("expires"));
    dates.filter_map(|(_, date)| cookie_date::parse(date)).last()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_700_000_000;

    fn scope(target: &str, seconds: i64) -> CookieScope<'_> {
        CookieScope { machine: "web", target, now: NOW + seconds }
    }

    fn jar(headers: &[&str]) -> CookieJar {
        let headers = headers.iter().map(|header| header.split_once(": ").unwrap());
        let headers = headers.map(|(name, value)| (name.into(), value.into())).collect();
        let mut jar = CookieJar::default();
        jar.receive(scope("/shop/cart?next=/a/b", 0), &Message { headers, ..Message::default() });
        jar
    }

    #[test]
    fn a_cookie_is_only_sent_below_its_path() {
        let headers = ["set-cookie: z=; Path=/", "set-cookie: b=\"2\"", "set-cookie: z=3; Path=/a"];
        let jar = jar(&headers);
        assert_eq!(jar.header(scope("/shop?x=1", 0)), "b=\"2\"; z=");
        assert_eq!(jar.header(scope("/shopping", 0)), "z=");
        assert_eq!(jar.header(scope("/a/b", 0)), "z=3; z=");
        assert_eq!(jar.header(CookieScope { machine: "api", ..scope("/", 0) }), "");
    }

    #[test]
    fn a_cookie_expires_on_the_simulated_clock() {
        let headers = [
            "date: Sat, 01 Jan 2000 00:00:00 GMT",
            "set-cookie: a=1; Max-Age=10; Expires=Thu, 01 Jan 1970 00:00:01 GMT",
            "set-cookie: b=2; expires=Sat, 01-Jan-2000 00:01:00 GMT",
            "set-cookie: c=3",
            "set-cookie: d=gone; EXPIRES = 1 January 1970 0:0:0 -0000; expires=never",
            "set-cookie: c=deleted; Max-Age=0",
        ];
        let jar = jar(&headers);
        let sent = [9, 10, 60].map(|seconds| jar.header(scope("/shop", seconds)));
        assert_eq!(sent, ["a=1; b=2", "b=2", ""]);
    }
}

//! The parameters with which an app chooses a handler, as in `/?controller=Task&action=save`.

use super::url::{split_origin, url_parts};

/// In the order in which they appear in a request's name.
const PARAMETERS: [&str; 13] = [
    "option",
    "module",
    "controller",
    "route",
    "rest_route",
    "r",
    "op",
    "task",
    "view",
    "do",
    "cmd",
    "action",
    "method",
];
/// The others are often data, such as a payment's `method`, unless one script serves many pages.
const ON_ANY_PATH: [&str; 2] = ["controller", "action"];
const SCRIPT_EXTENSIONS: [&str; 4] = [".php", ".cgi", ".pl", ".ashx"];
const VALUE_MAX: usize = 64;

/// The routing parameters in a URL and a form, written as a query. Most requests have none.
pub fn action(url: &str, body: &str) -> String {
    let path = split_origin(url).1.split('?').next().unwrap_or("");
    let is_script =
        ["", "/"].contains(&path) || SCRIPT_EXTENSIONS.iter().any(|it| path.ends_with(it));
    if !is_script && !url.contains('?') {
        return String::new();
    }
    let form = format!("?{}", if is_script && !body.contains(['"', '<']) { body } else { "" });
    let parts = Vec::from_iter(url_parts(url).into_iter().chain(url_parts(&form)));
    let names = PARAMETERS.iter().filter(|it| is_script || ON_ANY_PATH.contains(it));
    let found = names.filter_map(|name| {
        let part = parts.iter().find(|it| it.is_parameter && it.name.eq_ignore_ascii_case(name))?;
        Some(format!("{}={}", part.name, handler(&part.value())?))
    });
    found.enumerate().map(|(at, it)| format!("{}{it}", if at == 0 { '?' } else { '&' })).collect()
}

/// Whether a name in `system.toml` refers to a call. A name without an action covers all of them.
pub fn names_call(name: &str, call: &str) -> bool {
    let is_action = |rest: &str| rest.starts_with('?') && name.contains(" /");
    call.strip_prefix(name).is_some_and(|rest| rest.is_empty() || is_action(rest))
}

/// A value with `*` for each segment that could be an ID, unless nothing else is left.
fn handler(value: &str) -> Option<String> {
    let is_name =
        |text: &str| text.chars().all(|it| it.is_ascii_alphabetic() || "-_.".contains(it));
    let segments = value.split('/').map(|it| if is_name(it) { it } else { "*" });
    let name = Vec::from_iter(segments).join("/");
    (name.len() <= VALUE_MAX && name.contains(char::is_alphabetic)).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_routing_parameters_name_a_request() {
        for (url, body, expected) in [
            ("/?action=save&id=7&controller=Task", "title=a", "?controller=Task&action=save"),
            ("/backend.php", "method=add&op=Pref_Labels", "?op=Pref_Labels&method=add"),
            ("/index.php?r=post%2F17%2Fedit", "", "?r=post/*/edit"),
            ("/api?Action=Send&method=card", "", "?Action=Send"),
            ("/pay?a=b", "action=buy", ""),
            ("/action/save?a=b", "", ""),
            ("/?task=17&action=&q=tea", "", ""),
            ("/", r#"{"url":"/?a&action=save&b"}"#, ""),
        ] {
            assert_eq!(action(url, body), expected, "{url} {body}");
        }
    }

    #[test]
    fn a_name_without_an_action_covers_all_of_them() {
        let names = ["POST /a", "POST /a?do=add", "POST /a?do=ad", "POST /"];
        assert_eq!(names.map(|it| names_call(it, "POST /a?do=add")), [true, true, false, false]);
    }
}

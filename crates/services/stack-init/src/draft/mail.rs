//! Replaces a project's mail catcher or mail provider with the SMTP stub.

use crate::project::compose::Service;
use crate::project::regex;
use crate::project::sensitive::DUMMY;

pub(crate) fn is_catcher(service: &Service) -> bool {
    let known = regex!(r"mail-?(hog|pit|dev|catcher|crab|slurper)|smtp4dev|inbucket|greenmail");
    known.is_match(&service.name)
        || known.is_match(service.image_name())
        || ["smtp", "postfix", "exim"].contains(&service.image_name())
}

/// Whether a variable holds the address of the outgoing mail server.
pub(crate) fn is_address(name: &str, value: &str) -> bool {
    setting("", name, value).is_some_and(|it| it == "{}" || it.starts_with("{.host}"))
}

/// The value that makes an app send its mail to `stub`, without TLS or real credentials.
pub(crate) fn setting(stub: &str, name: &str, value: &str) -> Option<String> {
    if regex!(r"^smtps?(\+\w+)?://").is_match(value) {
        return Some(format!("{{{stub}}}"));
    }
    let name = name.to_ascii_uppercase().replace('.', "_");
    if regex!("IMAP|POP3|INBOUND|INCOMING").is_match(&name) || value.contains("://") {
        return None;
    }
    let parts = regex!(r"^(?:.*_)?(SMTP|E?MAIL|MAILER)_+(?:(?:HOST|SERVER|OPTIONS|AUTH)_+)?(\w+)$")
        .captures(&name)?;
    let is_tls = regex!(r"^((USE|ENABLE|REQUIRE|FORCE)_?)?((START)?TLS|SSL|SECURE)(_ENABLED?)?$");
    Some(match (&parts[1], &parts[2]) {
        (_, "HOST" | "HOSTNAME" | "SERVER") | ("SMTP", "ADDR" | "ADDRESS") => {
            let port =
                if value.contains(':') { format!(":{{{stub}.port}}") } else { String::new() };
            format!("{{{stub}.host}}{port}")
        }
        (_, "PORT") => format!("{{{stub}.port}}"),
        ("SMTP", "URL") | ("MAILER", "DSN") => format!("{{{stub}}}"),
        (_, "PASSWORD" | "PASS") if !value.is_empty() => DUMMY.into(),
        (_, "ENCRYPTION") if ["tls", "ssl"].contains(&value) => String::new(),
        (_, switch) if is_tls.is_match(switch) => {
            let opposites = [
                ("true", "false"),
                ("True", "False"),
                ("TRUE", "FALSE"),
                ("1", "0"),
                ("yes", "no"),
                ("on", "off"),
            ];
            opposites.iter().find(|it| it.0 == value)?.1.into()
        }
        _ => return None,
    })
}

//! Redacts a `system.toml`, and keeps it runnable wherever it only refers to a secret.

use std::ops::Range;

use splitbrain_stack_model::messages::http::{expand, placeholders};
use splitbrain_stack_model::text::secrets::Secrets;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// What may come before the credentials in an `Authorization` header.
const SCHEMES: [&str; 4] = ["", "basic", "bearer", "token"];

pub(super) fn redacted(config: &str, secrets: &Secrets) -> String {
    let mut selectors = Vec::new();
    if let Ok(file) = DeTable::parse(config)
        && let Some(clients) = file.get_ref().get("clients")
    {
        find_selectors(clients.get_ref(), &mut selectors);
    }

    let mut text = config.to_owned();
    secrets.hide_unless(&mut text, |value| {
        let is_selector = selectors.iter().any(|it| it.start <= value.start && value.end <= it.end);
        // Only a value that the file's parser has checked is sure to be a placeholder.
        let line = config[..value.start].rsplit('\n').next().unwrap_or_default();
        is_selector || !line.contains('#') && is_reference(&config[value.clone()])
    });
    text
}

/// Whether a value only consists of placeholders, as in `Bearer {token}`.
fn is_reference(value: &str) -> bool {
    let rest = expand(value, &|_| "".into()).trim().to_ascii_lowercase();
    !placeholders(value).is_empty() && SCHEMES.contains(&rest.as_str())
}

/// Finds the values in a request's `capture` table, which say where a response has a secret.
fn find_selectors(value: &DeValue<'_>, selectors: &mut Vec<Range<usize>>) {
    let items = value.as_array().into_iter().flatten();
    for request in items {
        let captures = request.get_ref().get("capture").and_then(|it| it.get_ref().as_table());
        selectors.extend(captures.into_iter().flat_map(|it| it.values()).map(Spanned::span));
    }

    for inner in value.as_table().into_iter().flat_map(|table| table.values()) {
        find_selectors(inner.get_ref(), selectors);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_and_captures_stay_but_secrets_go() {
        let harmless = r#"
            [clients.visitor]
            headers.Authorization = "Bearer {token}"
            requests = [
              { post = "{app}/login", json = { password = "{unique}" }, capture.token = "data.jwt" },
            ]
        "#;
        assert_eq!(redacted(harmless, &Secrets::default()), harmless);

        let literal = harmless.replace("{token}", "s3cr3t-k3y").replace("{unique}", "hunter2{id}");
        let text = redacted(&literal, &Secrets::default());
        assert!(!text.contains("s3cr3t") && !text.contains("hunter2"), "{text}");
    }
}

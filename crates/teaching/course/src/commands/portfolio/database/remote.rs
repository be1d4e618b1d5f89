//! Finds the web address of a repository from its Git remote, which may contain a password.

use std::path::Path;

use crate::commands::portfolio::repository::{check_url, git};

pub(super) fn address(root: &Path) -> Option<String> {
    let remotes = git(root, &["remote"])?;
    let name = remotes.lines().find(|name| *name == "origin").or_else(|| remotes.lines().next())?;

    web_address(&git(root, &["remote", "get-url", "--", name])?)
}

/// Returns `None` for a local path, and for anything that might not be safe to publish.
fn web_address(remote: &str) -> Option<String> {
    let (scheme, (authority, path)) = match remote.split_once("://") {
        Some((scheme, rest)) => (scheme, rest.split_once('/')?),
        None => ("ssh", remote.split_once(':')?),
    };

    let host = authority.rsplit('@').next()?;
    let host = match scheme {
        "https" | "http" => host,
        "ssh" | "git" => host.split(':').next()?,
        _ => return None,
    };

    // A password with a slash in it would end up in the path.
    let is_plain = host.contains('.') && !host.contains('/') && !path.contains('@');
    let path = path.split(['?', '#']).next()?.trim_matches('/').trim_end_matches(".git");
    let address = format!("https://{host}/{path}");

    (is_plain && check_url(&address).is_ok()).then_some(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_no_credentials() {
        for remote in [
            "git@example.org:sam/db.git",
            "ssh://git@example.org:2222/sam/db.git",
            "https://sam:p@ss@example.org/sam/db.git/",
            "https://example.org/sam/db?token=secret",
        ] {
            assert_eq!(web_address(remote).as_deref(), Some("https://example.org/sam/db"));
        }

        for remote in ["../db", "file:///a.b/db", "work:sam/db", "https://s.m:se/cret@a.org/db"] {
            assert_eq!(web_address(remote), None, "{remote}");
        }
    }
}

//! `splitbrain credentials`: certificates and users for real servers in a network.

use std::fmt::Write as _;
use std::os::unix::fs::DirBuilderExt as _;

use anyhow::{Context as _, Result, ensure};
use splitbrain_serve::{Role, add_user, has_users, make_certificates};
use splitbrain_term::write_out;

use crate::options::credentials::Credentials;

/// The user of clients that send only a password.
const DEFAULT: &str = "default";

pub(crate) fn credentials(options: &Credentials) -> Result<u8> {
    let Credentials { folder, peers, hosts, .. } = options;
    let is_asked = !peers.is_empty() || options.user.is_some();
    ensure!(is_asked, "specify servers with --peers, or a user with --user");
    let mut private = std::fs::DirBuilder::new();
    let made = private.recursive(true).mode(0o700).create(folder);
    made.with_context(|| folder.display().to_string())?;
    let mut text = String::new();
    if !peers.is_empty() {
        for file in make_certificates(folder, peers, hosts)? {
            writeln!(text, "{}", file.display())?;
        }
    }
    let first = (!has_users(folder)).then_some(DEFAULT);
    if let Some(name) = options.user.as_deref().or(first) {
        let password = options.password_stdin.then(password).transpose()?;
        let is_given = password.is_some();
        let usual = if name == DEFAULT { Role::Admin } else { Role::Write };
        let password = add_user(folder, name, options.role.unwrap_or(usual), password)?;
        writeln!(text, "{}", folder.join("users").display())?;
        if !is_given {
            writeln!(text, "The password for user '{name}' is {password}")?;
        }
    }
    write_out(&text)?;
    Ok(0)
}

/// Reads a password from standard input.
pub(crate) fn password() -> Result<String> {
    let mut line = String::new();
    std::io::stdin().read_line(&mut line)?;
    let password = line.trim_end_matches(['\r', '\n']);
    ensure!(!password.is_empty(), "expected a password on standard input");
    Ok(password.into())
}

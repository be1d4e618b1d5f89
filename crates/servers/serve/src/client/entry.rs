//! Who a client is, and what it may do.
//!
//! RULES       1. Before a client has logged in, it can do nothing but log in. Its requests must be
//!                short.
//!             2. Web pages can make a browser send requests to any port. Such a request begins
//!                with lines of HTTP, but commands for this server may follow. So the server closes
//!                the connection at the first line of HTTP.
//!             3. A new server has a certificate in place of a password. With it, the server can
//!                only join the cluster, and only under the name in the certificate.

use super::Client;
use super::command::Does;
use crate::security::{Login, Role, is_of};
use crate::store::{Change, Write};

/// The first words of lines that only a browser sends.
const OF_BROWSERS: [&str; 2] = ["post", "host:"];
/// The user of those who type only a password.
const DEFAULT: &str = "default";
/// Commands for operators.
const OF_ADMINS: [&str; 3] = ["backup", "config", "members"];

/// What follows after a login.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Then {
    Done,
    /// A HELLO with these words.
    Hello(Vec<Vec<u8>>),
}

/// Whether a line begins as those of a browser do (rule 2).
pub(crate) fn is_of_browser(line: &[u8]) -> bool {
    let first = line.split(u8::is_ascii_whitespace).next().unwrap_or_default();
    OF_BROWSERS.iter().any(|word| first.eq_ignore_ascii_case(word.as_bytes()))
}

impl Client {
    /// The login in this request, if it contains one.
    pub(super) fn login(&self, name: &str, words: &[&[u8]]) -> Option<(Login, Then)> {
        let login = |name: &[u8], password: &[u8]| Login {
            name: String::from_utf8_lossy(name).into_owned(),
            password: password.to_vec(),
        };
        match (name, words) {
            _ if !self.has_passwords => None,
            ("auth", [password]) => Some((login(DEFAULT.as_bytes(), password), Then::Done)),
            ("auth", [name, password]) => Some((login(name, password), Then::Done)),
            ("hello", [version, options @ ..]) => {
                let mut at = 0;
                while let Some(option) = options.get(at) {
                    if option.eq_ignore_ascii_case(b"auth") {
                        let [name, password] = options.get(at + 1..at + 3)? else { return None };
                        let others = [&[*version], &options[..at], &options[at + 3..]].concat();
                        let others = others.into_iter().map(<[u8]>::to_vec).collect();
                        return Some((login(name, password), Then::Hello(others)));
                    }
                    at += 2; // SETNAME, and the name
                }
                None
            }
            _ => None,
        }
    }

    /// Whether the client may use this command.
    ///
    /// # Errors
    /// The text of the error for the client. Client libraries know these words.
    pub(super) fn may(&self, name: &str, does: &Does) -> Result<(), String> {
        if let Does::Write(Write::Members(Change::Join(node, ..)), _) = does
            && self.certificate.as_ref().is_some_and(|shown| is_of(shown, *node))
        {
            return Ok(()); // rule 3
        }
        let needed = match does {
            _ if OF_ADMINS.contains(&name) => Role::Admin,
            Does::Write(..) => Role::Write,
            _ => Role::Read,
        };
        match self.role {
            Some(role) if role >= needed => Ok(()),
            Some(_) => {
                Err(format!("NOPERM this user has no permissions to run the '{name}' command"))
            }
            None if ["auth", "quit"].contains(&name) => Ok(()),
            None if name == "hello" => Err("NOAUTH HELLO must be called with the client already \
                                            authenticated, otherwise the HELLO <proto> AUTH <user> \
                                            <pass> option can be used to authenticate the client"
                .into()),
            None => Err("NOAUTH Authentication required.".into()),
        }
    }
}

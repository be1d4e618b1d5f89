//! The address of a server, with the user and the password or the token in it.
//!
//! RULES       No error repeats a part of a password.

use anyhow::{Context as _, Result, ensure};
use async_nats::{ConnectOptions, ServerAddr};
use percent_encoding::percent_decode_str;

/// The server that this text names, and the options with which a client logs in there.
pub(crate) fn read(text: &str) -> Result<(ServerAddr, ConnectOptions)> {
    let after_scheme = text.split_once("://").map_or(text, |(_, rest)| rest);
    // These characters end the host of a URL. So a part of the password would be taken for it.
    ensure!(
        after_scheme.rsplit_once('@').is_none_or(|(login, _)| !login.contains(['/', '?', '#'])),
        "special characters in the queue password or token must be escaped: write %2F for /, %3F \
         for ? and %23 for #"
    );
    let address: Option<ServerAddr> = text.parse().ok();
    let address = address.filter(|address| !address.host().is_empty());
    let address = address.context("expected a queue address like nats://10.0.0.1:4222")?;
    let options = ConnectOptions::new();
    let options = match (address.username(), address.password()) {
        (Some(user), Some(password)) => {
            options.user_and_password(decoded(user)?, decoded(password)?)
        }
        (Some(token), None) => options.token(decoded(token)?),
        (None, _) => options,
    };
    Ok((address, options))
}

/// The text with `@` for `%40`, and so on. A `%` without two hexadecimal digits stands for itself.
fn decoded(text: &str) -> Result<String> {
    let text = percent_decode_str(text).decode_utf8().ok().map(String::from);
    text.context("the queue user, password or token is not UTF-8: write %25 for %")
}

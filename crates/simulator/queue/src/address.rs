//! The address of a server, with the user and the password or the token in it.
//!
//! RULES       No error repeats a part of a password.

use anyhow::{Context as _, Result, ensure};
use async_nats::{ConnectOptions, ServerAddr};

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
    let digit = |byte: &u8| u8::try_from(char::from(*byte).to_digit(16)?).ok();
    let (mut bytes, mut rest) = (Vec::new(), text.as_bytes());
    while let [first, others @ ..] = rest {
        rest = others;
        if let (b'%', [high, low, after @ ..]) = (first, others)
            && let (Some(high), Some(low)) = (digit(high), digit(low))
        {
            bytes.push(high * 16 + low);
            rest = after;
        } else {
            bytes.push(*first);
        }
    }
    let text = String::from_utf8(bytes).ok();
    text.context("the queue user, password or token is not UTF-8: write %25 for %")
}

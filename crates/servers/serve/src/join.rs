//! Joining: a new server asks a running cluster to take it.
//!
//! IDEA        Any member takes the request, as from any other client. Its answer contains what a
//!             server must know to begin: store/membership.rs. If the cluster has passwords, the
//!             certificate of the new server replaces one.

use std::io;

use splitbrain_core::NodeId;

use crate::Address;
use crate::net::Net;
use crate::remote::{Remote, foreign};
use crate::security::Tls;
use crate::store::Invitation;

/// Asks a member to take the server `me` at the address `at`.
pub(crate) fn ask(
    member: &Address,
    (me, at): (NodeId, &Address),
    replace: Option<NodeId>,
    net: &Net,
) -> io::Result<Invitation> {
    if at.is_unspecified() {
        return Err(io::Error::other(format!(
            "other servers cannot reach {me} at {at}. Pass a specific address with --listen"
        )));
    }
    let asked = || {
        let (me, at, gone) = (me.to_string(), at.to_string(), replace.map(|it| it.to_string()));
        let words: Vec<&str> =
            ["MEMBERS", "JOIN", &me, &at].into_iter().chain(gone.as_deref()).collect();
        let lines =
            Remote::connect(member, net.tls().map(Tls::client), net.reach())?.ask(&words)?;
        let lines = lines.iter().map(|line| String::from_utf8_lossy(line).into_owned());
        Invitation::read(&lines.collect::<Vec<_>>()).ok_or_else(foreign)
    };
    asked().map_err(|error| io::Error::other(format!("{member}: {error}")))
}

//! Placeholders such as `{port}`, in the command line of a server and in orders.
//!
//! An argument stays a single argument, even if a value contains spaces.

use std::net::SocketAddr;
use std::path::PathBuf;

use splitbrain_core::NodeId;
use splitbrain_proxy::placeholders::{Syntax, Template};

/// What is added to a command line without placeholders.
const DEFAULT: &str =
    "--id {id} --listen {listen} --peer-listen {peer-listen} --peers {peers} --data {data}";
const NAMES: &str = "{id} {index} {count} {members} {data} {listen} {port} {peer-listen} \
                     {peer-port} {extra-port} {peers} {peer:n1} {peer-port:n1} {advertised} \
                     {advertised-peers}";

/// The values of the placeholders for one server.
#[derive(Clone, Debug)]
pub(super) struct Values {
    pub(super) node: NodeId,
    /// The number of servers that are in service at first.
    pub(super) members: u16,
    pub(super) data: PathBuf,
    pub(super) listen: SocketAddr,
    pub(super) peer_listen: SocketAddr,
    pub(super) extra: SocketAddr,
    /// The addresses at which this server reaches all servers.
    pub(super) peers: Vec<SocketAddr>,
    /// The addresses at which every server reaches them.
    pub(super) advertised: Vec<SocketAddr>,
}

/// The arguments, and the default ones if they have no placeholder.
pub(super) fn completed(arguments: &[String], spare: u16) -> Vec<String> {
    let mut all = arguments.to_vec();
    if !uses(arguments, |_| true) {
        let members = ["--members", "{members}"].into_iter().filter(|_| spare > 0);
        all.extend(DEFAULT.split(' ').chain(members).map(String::from));
    }
    all
}

/// Whether an argument has a placeholder with such a name.
pub(super) fn uses(arguments: &[String], is_it: fn(&str) -> bool) -> bool {
    let others = |name: &str| (!is_it(name)).then(String::new);
    arguments.iter().any(|argument| expand(argument, &others).is_err())
}

/// Expands the placeholders in `text`, or returns the first name that has no value.
fn expand<'a>(text: &'a str, value: &dyn Fn(&str) -> Option<String>) -> Result<String, &'a str> {
    let template = Template::parse(text, Syntax::Arguments, |name| value(name).ok_or(name))?;
    Ok(template.expand(String::clone))
}

impl Values {
    /// The text with these values in place of its placeholders.
    pub(super) fn fill(&self, text: &str) -> Result<String, String> {
        expand(text, &|name| self.value(name)).map_err(|name| {
            format!(
                "unknown placeholder {{{name}}}; use one of {NAMES}, or {{{{ for a literal brace"
            )
        })
    }

    fn value(&self, name: &str) -> Option<String> {
        let list = |addresses: &[SocketAddr]| {
            let pairs = NodeId::all(u16::MAX).zip(addresses);
            Vec::from_iter(pairs.map(|(node, at)| format!("{node}={at}"))).join(",")
        };
        let peer = |name: &str| self.peers.get(name.parse::<NodeId>().ok()?.index());
        Some(match name {
            "id" => self.node.to_string(),
            "index" => self.node.0.to_string(),
            "count" => self.peers.len().to_string(),
            "members" => {
                Vec::from_iter(NodeId::all(self.members).map(|it| it.to_string())).join(",")
            }
            "data" => self.data.display().to_string(),
            "listen" => self.listen.to_string(),
            "port" => self.listen.port().to_string(),
            "peer-listen" => self.peer_listen.to_string(),
            "peer-port" => self.peer_listen.port().to_string(),
            "extra-port" => self.extra.port().to_string(),
            "peers" => list(&self.peers),
            "advertised" => self.advertised.get(self.node.index())?.to_string(),
            "advertised-peers" => list(&self.advertised),
            _ => match name.split_once(':')? {
                ("peer", name) => peer(name)?.to_string(),
                ("peer-port", name) => peer(name)?.port().to_string(),
                _ => return None,
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Rng;

    use super::super::{Order, parse_injection};
    use super::*;

    #[test]
    fn only_names_in_braces_are_replaced() {
        let fill = |text| expand(text, &|name| (name == "id").then(|| "{x} y".into()));
        assert_eq!(fill(r#"{"a":{"b":"{id}"}}"#).unwrap(), r#"{"a":{"b":"{x} y"}}"#);
        assert_eq!(fill("{{id} {} {").unwrap(), "{id} {} {");
        assert_eq!(fill("{id}{Peer_port}"), Err("Peer_port"));
    }

    #[test]
    fn any_text_can_be_escaped_and_none_causes_a_panic() {
        let pieces: Vec<&str> =
            "{|}|id|é| |at=|for=|to=|1|e99|-|n1|n0|kill |=".split('|').collect();
        let mut rng = Rng::new(1);
        for _ in 0..20_000 {
            let text: String = (0..rng.below(12)).map(|_| *rng.pick(&pieces)).collect();
            _ = (text.parse::<Order>(), parse_injection(&text, 3), expand(&text, &|_| None));
            assert_eq!(expand(&text.replace('{', "{{"), &|_| None), Ok(text));
        }
    }
}

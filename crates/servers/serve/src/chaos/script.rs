//! Orders as people write them: settings, then words, as in `at=5 adds=n4 JOIN n4`.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use splitbrain_core::{NodeId, quantity};

/// The largest number of seconds in a setting.
const SECONDS_MAX: u64 = 100_000;

/// A request of an operator, which is repeated until it succeeds. It is read from a text such as
/// `at=5 to=n2 removes=n1 LEAVE n1`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Order {
    /// Its earliest time.
    pub(super) at: Duration,
    /// Its receiver. Without one, the servers in service take turns.
    pub(super) to: Option<NodeId>,
    /// The spare server that is in service after it.
    pub(super) adds: Option<NodeId>,
    /// The server that is gone after it, with its folder.
    pub(super) removes: Option<NodeId>,
    pub(super) request: String,
}

/// The settings at the beginning of a text, and the words after them.
struct Line<'a> {
    settings: BTreeMap<&'a str, &'a str>,
    rest: &'a str,
}

impl FromStr for Order {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let line = Line::read(text, &["at", "to", "adds", "removes"])?;
        if line.rest.is_empty() {
            return Err("expected a request, as in 'at=5 adds=n4 JOIN n4'".into());
        }
        let server = |name| line.settings.get(name).copied().map(node).transpose();
        Ok(Self {
            at: line.seconds("at")?.unwrap_or_default(),
            to: server("to")?,
            adds: server("adds")?,
            removes: server("removes")?,
            request: line.rest.into(),
        })
    }
}

fn node(name: &str) -> Result<NodeId, String> {
    name.parse().map_err(|_| format!("unknown server {name:?}; servers are named n1, n2, ..."))
}

impl<'a> Line<'a> {
    fn read(text: &'a str, known: &[&str]) -> Result<Self, String> {
        let (mut settings, mut rest) = (BTreeMap::new(), text.trim());
        loop {
            let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
            let Some((name, value)) = word.split_once('=').filter(|_| !word.starts_with('{'))
            else {
                return Ok(Self { settings, rest });
            };
            if !known.contains(&name) {
                return Err(format!(
                    "unknown setting {name:?}; expected one of {}",
                    known.join(", ")
                ));
            }
            if settings.insert(name, value).is_some() {
                return Err(format!("{name} is given twice"));
            }
            rest = after.trim_start();
        }
    }

    fn seconds(&self, name: &str) -> Result<Option<Duration>, String> {
        let Some(text) = self.settings.get(name) else { return Ok(None) };
        let span = quantity::time(text, Duration::from_secs(1));
        let span = span.filter(|span| span.as_secs() <= SECONDS_MAX).map(Some);
        span.ok_or_else(|| format!("{name} takes 0 to {SECONDS_MAX} seconds, not {text:?}"))
    }
}

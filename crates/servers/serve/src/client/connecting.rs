//! What client libraries ask when they connect, and what tools ask about the server.

use super::command::Connect;
use super::{About, Client};
use crate::resp::Reply;
use crate::store::Bytes;

/// The version of Redis whose commands and answers these are.
const REDIS: &str = "7.0.0";

impl Client {
    /// Executes a command about the connection or the server.
    pub(super) fn connect(&mut self, what: Connect, words: &[&[u8]]) -> Reply {
        match what {
            Connect::Hello => self.hello(words).unwrap_or_else(Reply::Error),
            Connect::Client => self.client(words),
            Connect::Info => Reply::from(info(&self.about).as_str()),
        }
    }

    fn hello(&mut self, words: &[&[u8]]) -> Result<Reply, String> {
        let (mut version, mut name) = (self.version, None);
        let mut rest = words;
        if let Some((word, options)) = words.split_first() {
            version = match *word {
                b"2" => 2,
                b"3" => 3,
                _ if Bytes::from(*word).integer().is_none() => {
                    return Err("ERR Protocol version is not an integer or out of range".into());
                }
                _ => return Err("NOPROTO unsupported protocol version".into()),
            };
            rest = options;
        }
        while let Some((option, values)) = rest.split_first() {
            rest = match (&*option.to_ascii_lowercase(), values) {
                (b"setname", [new, rest @ ..]) => {
                    name = Some(new.to_vec());
                    rest
                }
                (b"auth", [_, _, ..]) => return Err("ERR this server has no passwords".into()),
                _ => return Err("ERR syntax error in HELLO".into()),
            };
        }
        self.version = version;
        self.name = name.unwrap_or_else(|| std::mem::take(&mut self.name));
        Ok(Reply::Map(vec![
            ("server".into(), "splitbrain".into()),
            ("version".into(), REDIS.into()),
            ("proto".into(), Reply::Number(version.into())),
            ("id".into(), Reply::Number(self.about.connection.into())),
            ("mode".into(), "standalone".into()),
            ("role".into(), "master".into()),
            ("modules".into(), Reply::List(Vec::new())),
        ]))
    }

    fn client(&mut self, words: &[&[u8]]) -> Reply {
        let command = String::from_utf8_lossy(words[0]).to_lowercase();
        match (&*command, &words[1..]) {
            ("id", []) => Reply::Number(self.about.connection.into()),
            ("getname", []) if self.name.is_empty() => Reply::Null,
            ("getname", []) => Reply::Text(self.name.as_slice().into()),
            ("setname", [name]) if !name.iter().all(u8::is_ascii_graphic) => Reply::Error(
                "ERR Client names cannot contain spaces, newlines or special characters.".into(),
            ),
            ("setname", [name]) => {
                self.name = name.to_vec();
                Reply::Simple("OK")
            }
            ("setinfo", [_, _]) => Reply::Simple("OK"),
            ("info" | "list", _) => {
                let name = self.name.escape_ascii();
                let line =
                    format!("id={} name={name} resp={}\n", self.about.connection, self.version);
                Reply::from(line.as_str())
            }
            _ => Reply::Error(format!(
                "ERR unknown subcommand '{}'",
                words[0][..words[0].len().min(128)].escape_ascii()
            )),
        }
    }
}

/// The text of INFO. Some libraries wait for the line `loading:0`.
fn info(about: &About) -> String {
    let About { node, nodes, port, .. } = about;
    format!(
        "# Server\r\nserver_name:splitbrain\r\nsplitbrain_version:{}\r\nredis_version:{REDIS}\r\n\
         redis_mode:standalone\r\nprocess_id:{}\r\ntcp_port:{port}\r\n\r\n\
         # Persistence\r\nloading:0\r\naof_enabled:1\r\n\r\n\
         # Cluster\r\ncluster_enabled:0\r\nnode:{node}\r\nnodes:{nodes}\r\n",
        env!("CARGO_PKG_VERSION"),
        std::process::id(),
    )
}

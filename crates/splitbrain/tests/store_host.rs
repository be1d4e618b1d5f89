//! The host of real servers: what survives a restart, and bytes that are no messages.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain::store::host::{Action, Host, Place};
use splitbrain::store::{Request, Response, Store};
use splitbrain::{Context, Node, NodeId, RequestId, Wal};
use splitbrain_core::Rng;
use splitbrain_core::encoding::{decode, encode};

/// For each request, it appends one entry with a sync, and one without.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Scribe;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    Map(BTreeMap<RequestId, Option<String>>),
    Inside(Box<Self>),
    Sparse {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        first: Option<u8>,
        second: u8,
    },
}

impl Node for Scribe {
    type Api = Store;
    type Message = Message;
    type Timer = ();
    type Disk = Wal<(), u8>;

    fn start(cx: &mut Context<Self>) -> Self {
        let (shards, is_spare) = (cx.parameter("shards", 1), cx.is_spare(cx.id()));
        cx.note(format!("{:?} {shards} {is_spare}", cx.disk.log()));
        Self
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.disk.append(1);
        cx.sync();
        cx.reply(id, Response::JoinOk);
        cx.disk.append(2);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        cx.send(from, message);
    }
}

fn start(id: u16, records: &[Vec<u8>]) -> std::io::Result<(Host<Scribe>, Vec<Action<()>>)> {
    Host::start(&Place::new(NodeId(id), 2, &[NodeId(0)])?, records)
}

#[test]
fn synced_writes_survive_and_no_id_returns() {
    let mut ids = BTreeSet::new();
    for machine in [0, 1] {
        let mut log = Vec::new();
        for (round, entries) in ["[]", "[1, 2, 1]", "[1, 2, 1, 1, 2, 1]"].iter().enumerate() {
            let (mut host, mut actions) = start(machine, &log).unwrap();
            assert!(actions.contains(&Action::Print(format!("{entries} 18 {}", machine == 1))));
            for _ in 0..2 {
                let (id, more) = host.on_request(Request::Join(NodeId(1)));
                assert!(ids.insert(id));
                assert!(matches!(more[..], [.., Action::Sync(_), Action::Reply(..)]));
                actions.extend(more);
            }
            let record = |action| if let Action::Sync(bytes) = action { Some(bytes) } else { None };
            log.extend(actions.into_iter().filter_map(record));
            if round == 1 {
                log = host.snapshot();
            }
            let error = start(1 - machine, &log).err().unwrap();
            assert!(error.to_string().contains("the log belongs to"), "{error}");
        }
    }
}

#[test]
fn any_bytes_are_a_message_or_an_error() {
    let (mut host, mut rng) = (start(0, &[]).unwrap().0, Rng::new(1));
    let map = Message::Map([(RequestId { client: 1, sequence: 2 }, Some("é".into()))].into());
    let nested = Message::Inside(map.into());
    for message in [&nested, &Message::Sparse { first: None, second: 7 }] {
        let bytes = encode(message).unwrap();
        assert_eq!(decode::<Message>(&bytes).as_ref(), Ok(message));
        assert!(host.on_message(NodeId(2), &bytes).is_err());
        assert!((0..bytes.len()).all(|end| host.on_message(NodeId(1), &bytes[..end]).is_err()));
        let is_accepted = |_: &u32| {
            let mut change =
                |byte| if rng.below(12) == 0 { rng.next_u64().to_le_bytes()[0] } else { byte };
            host.on_message(NodeId(1), &Vec::from_iter(bytes.iter().map(|it| change(*it)))).is_ok()
        };
        assert!((1..20_000).contains(&(0..20_000).filter(is_accepted).count()));
    }
    // Nothing may be nested until the stack overflows.
    let deep = encode(&nested).unwrap()[..3].repeat(100_000);
    assert!(decode::<Message>(&deep).unwrap_err().contains("too deeply"));
    assert!((0..=255).all(|byte| decode::<serde_json::Value>(&vec![byte; 100_000]).is_err()));
}

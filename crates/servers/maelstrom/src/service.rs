//! The services that programs may call by name [maelstrom doc/services.md]: `lin-kv`, `seq-kv`,
//! `lww-kv` and `lin-tso`.
//!
//! PROBLEM     A node that is built on a store has the guarantees of the store, and no more.
//! IDEA        Three key-value stores have the same interface and different guarantees. Each store
//!             is as weak as its guarantee allows, on purpose: everything that may happen does
//!             happen.
//! RULES       `lin-kv`   Every call sees all calls that were answered before it was made.
//!             `seq-kv`   All calls fit into one order, which keeps each client's own order; but a
//!                        call may take place in the past. This has two surprising effects. First,
//!                        a client that only reads may see old values for a while, even long after
//!                        all other clients have stopped. Each read picks at random one of the last
//!                        32 states, but no state older than the client has already seen. Second, a
//!                        *write* that would change nothing in such a past state takes place there.
//!                        So writing the same value again may not restore it. A client that must
//!                        see the latest state writes a new value first.
//!             `lww-kv`   There are two replicas. Each call goes to a random one, after a random
//!                        merge. The later timestamp wins, and the other write is lost.
//!             `lin-tso`  Returns the numbers from 0 upwards, each of them once.
//! CAVEATS     As in Maelstrom, only `lin-kv` and `seq-kv` support `create_if_not_exists`, and a
//!             missing field counts as `null`. An invalid request is answered with an error (10 or
//!             12), where Maelstrom does not answer.

use std::collections::{BTreeMap, VecDeque};

use serde::Deserialize;
use serde_json::value::RawValue;
use splitbrain_core::{ErrorCode, Rng};

use crate::protocol::Head;

/// The number of past states that `seq-kv` keeps.
const PAST: usize = 32;
/// The number of replicas of `lww-kv`.
const REPLICAS: usize = 2;

/// A service of Maelstrom.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Service {
    /// The linearizable store.
    LinKv,
    /// The sequentially consistent store.
    SeqKv,
    /// The store where the last write wins.
    LwwKv,
    /// The source of timestamps.
    LinTso,
}

impl Service {
    /// Every service.
    pub const ALL: [Self; 4] = [Self::LinKv, Self::SeqKv, Self::LwwKv, Self::LinTso];

    /// The name that messages are sent to.
    pub const fn name(self) -> &'static str {
        match self {
            Self::LinKv => "lin-kv",
            Self::SeqKv => "seq-kv",
            Self::LwwKv => "lww-kv",
            Self::LinTso => "lin-tso",
        }
    }

    /// The service with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|service| service.name() == name)
    }
}

/// The four services with their data.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Services {
    linear: Store,
    sequential: Sequential,
    replicas: [Replica; REPLICAS],
    next_timestamp: u64,
    rng: Rng,
}

/// A key or a value: JSON in its canonical form, so that equal values have equal texts. Numbers
/// keep all their digits.
type Json = String;
type Store = BTreeMap<Json, Json>;

/// A request. A missing field counts as `null`, because some languages leave out such fields.
struct Request {
    what: What,
    key: Json,
    /// The expected value of a compare-and-set.
    from: Json,
    /// The new value.
    to: Json,
    creates: bool,
}

/// The operation of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum What {
    Read,
    Write,
    Cas,
    Ts,
}

/// The effect of a request on one key with a given value.
enum Step {
    /// The answer; nothing changes.
    Answer(Answer),
    /// The new value, and the answer.
    Set(Json, Answer),
}

/// The fields of an answer, without braces.
type Answer = String;

impl Services {
    /// New services, which make their random choices with `rng`.
    pub fn new(rng: Rng) -> Self {
        Self {
            linear: Store::new(),
            sequential: Sequential::default(),
            replicas: Default::default(),
            next_timestamp: 0,
            rng,
        }
    }

    /// Performs the request in `body` for `client`, and returns the body of the answer.
    pub fn handle(&mut self, service: Service, client: &str, body: &str) -> String {
        let head = Head::parse(body);
        let request = match head.as_ref().map(|head| &*head.kind) {
            Ok("read") => Request::parse(What::Read, body),
            Ok("write") => Request::parse(What::Write, body),
            Ok("cas") => Request::parse(What::Cas, body),
            Ok("ts") => Request::parse(What::Ts, body),
            Ok(other) => Err((ErrorCode::NOT_SUPPORTED, format!("no operation {other:?}"))),
            Err(malformed) => Err((ErrorCode::NOT_SUPPORTED, malformed.why.clone())),
        };
        let mut answer = match request {
            Ok(request) => self.perform(service, client, request),
            Err((code, why)) => refusal(code, &format!("{} cannot do this: {why}", service.name())),
        };
        if let Some(asked) = head.ok().and_then(|head| head.msg_id) {
            answer += &format!(",\"in_reply_to\":{asked}");
        }
        format!("{{{answer}}}")
    }

    fn perform(&mut self, service: Service, client: &str, request: Request) -> Answer {
        match (service, request.what) {
            (Service::LinTso, What::Ts) => {
                self.next_timestamp += 1;
                format!(r#""type":"ts_ok","ts":{}"#, self.next_timestamp - 1)
            }
            (Service::LinTso, _) | (_, What::Ts) => {
                let text = format!("{} has no such operation", service.name());
                refusal(ErrorCode::NOT_SUPPORTED, &text)
            }
            (Service::LinKv, _) => match request.step(self.linear.get(&request.key)) {
                Step::Answer(answer) => answer,
                Step::Set(value, answer) => {
                    self.linear.insert(request.key, value);
                    answer
                }
            },
            (Service::SeqKv, _) => self.sequential.perform(client, &request, &mut self.rng),
            (Service::LwwKv, _) => self.perform_at_some_replica(request),
        }
    }

    fn perform_at_some_replica(&mut self, request: Request) -> Answer {
        let mut pick = || usize::try_from(self.rng.below(REPLICAS as u64)).unwrap_or(0);
        let (from, to, at) = (pick(), pick(), pick());
        let source = self.replicas[from].clone();
        self.replicas[to].merge(source);
        let request = Request { creates: false, ..request };
        let replica = &mut self.replicas[at];
        match request.step(replica.values.get(&request.key).map(|(_, value)| value)) {
            Step::Answer(answer) => answer,
            Step::Set(value, answer) => {
                replica.values.insert(request.key, (replica.clock, value));
                replica.clock += 1;
                answer
            }
        }
    }
}

impl Request {
    fn parse(what: What, body: &str) -> Result<Self, (ErrorCode, String)> {
        #[derive(Deserialize)]
        struct Fields<'a> {
            #[serde(borrow)]
            key: Option<&'a RawValue>,
            #[serde(borrow)]
            value: Option<&'a RawValue>,
            #[serde(borrow)]
            from: Option<&'a RawValue>,
            #[serde(borrow)]
            to: Option<&'a RawValue>,
            #[serde(borrow)]
            create_if_not_exists: Option<&'a RawValue>,
        }
        let malformed =
            |error: serde_json::Error| (ErrorCode::MALFORMED_REQUEST, error.to_string());
        let fields: Fields<'_> = serde_json::from_str(body).map_err(malformed)?;
        let json = |field: Option<&RawValue>| {
            field.map_or(Ok("null".into()), |raw| canonical(raw.get())).map_err(malformed)
        };
        Ok(Self {
            what,
            key: json(fields.key)?,
            from: json(fields.from)?,
            to: json(if what == What::Write { fields.value } else { fields.to })?,
            creates: !matches!(&*json(fields.create_if_not_exists)?, "null" | "false"),
        })
    }

    fn step(&self, current: Option<&Json>) -> Step {
        let set = |answer: &str| Step::Set(self.to.clone(), format!(r#""type":"{answer}""#));
        let refuse = |code, text: &str| Step::Answer(refusal(code, text));
        match (self.what, current) {
            (What::Read, Some(value)) => {
                Step::Answer(format!(r#""type":"read_ok","value":{value}"#))
            }
            (What::Write, _) => set("write_ok"),
            (What::Cas, Some(value)) if *value == self.from => set("cas_ok"),
            (What::Cas, None) if self.creates => set("cas_ok"),
            (What::Cas, Some(value)) => {
                let text = format!("current value {value} is not {}", self.from);
                refuse(ErrorCode::PRECONDITION_FAILED, &text)
            }
            (What::Read | What::Cas, None) => {
                refuse(ErrorCode::KEY_DOES_NOT_EXIST, "key does not exist")
            }
            (What::Ts, _) => refuse(ErrorCode::NOT_SUPPORTED, "not a key-value operation"),
        }
    }
}

fn refusal(code: ErrorCode, text: &str) -> Answer {
    format!(r#""type":"error","code":{},"text":{}"#, code.0, serde_json::Value::from(text))
}

/// The canonical form of a JSON value: no spaces, and fields in the order of their names. `1` is
/// not equal to `1.0`, as in Maelstrom.
fn canonical(json: &str) -> serde_json::Result<Json> {
    let all = |items: Vec<String>| items.join(",");
    Ok(match json.as_bytes().first() {
        Some(b'[') => {
            let items: Vec<&RawValue> = serde_json::from_str(json)?;
            let items = items.into_iter().map(|item| canonical(item.get()));
            format!("[{}]", all(items.collect::<serde_json::Result<_>>()?))
        }
        Some(b'{') => {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(json)?;
            let field = |(name, value): (String, &RawValue)| {
                Ok(format!("{}:{}", serde_json::to_string(&name)?, canonical(value.get())?))
            };
            let fields = fields.into_iter().map(field);
            format!("{{{}}}", all(fields.collect::<serde_json::Result<_>>()?))
        }
        Some(b'-' | b'0'..=b'9') if !json.contains(['.', 'e', 'E']) && json != "-0" => json.into(),
        _ => serde_json::from_str::<serde_json::Value>(json)?.to_string(),
    })
}

/// The data of `seq-kv`: one order of all writes, and the position of each client in it.
///
/// A past state is computed from the oldest kept state and the writes after it. So no state is
/// copied.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Sequential {
    /// The state before the writes of `recent`.
    oldest: Store,
    recent: VecDeque<(Json, Json)>,
    /// The number of all writes so far.
    writes: u64,
    /// The number of writes that each client has certainly seen.
    seen: BTreeMap<String, u64>,
}

impl Sequential {
    /// The value of `key` after the first `writes` writes. This state must not be older than
    /// `oldest`.
    fn value(&self, key: &str, writes: u64) -> Option<&Json> {
        let since = self.recent.len() - usize::try_from(self.writes - writes).unwrap_or(0);
        let later = self.recent.iter().take(since).rev().find(|(other, _)| other == key);
        later.map(|(_, value)| value).or_else(|| self.oldest.get(key))
    }

    fn perform(&mut self, client: &str, request: &Request, rng: &mut Rng) -> Answer {
        let key = &request.key;
        let kept_from = self.writes - self.recent.len() as u64;
        let low = self.seen.get(client).copied().unwrap_or(0).max(kept_from);
        let at = rng.between(low, self.writes);
        let past = self.value(key, at);
        let answer = match request.step(past) {
            Step::Answer(answer) => Some(answer),
            Step::Set(value, answer) => (past == Some(&value)).then_some(answer),
        };
        if let Some(answer) = answer {
            self.seen.insert(client.into(), at);
            return answer;
        }
        // The request would change the past. So it takes place now, even if the result is another
        // one.
        match request.step(self.value(key, self.writes)) {
            Step::Answer(answer) => {
                self.seen.insert(client.into(), self.writes);
                answer
            }
            Step::Set(value, answer) => {
                self.recent.push_back((key.clone(), value));
                self.writes += 1;
                if self.recent.len() >= PAST
                    && let Some((key, value)) = self.recent.pop_front()
                {
                    self.oldest.insert(key, value);
                }
                self.seen.insert(client.into(), self.writes);
                answer
            }
        }
    }
}

/// One replica of `lww-kv`: each value with the Lamport time of its write.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Replica {
    clock: u64,
    values: BTreeMap<Json, (u64, Json)>,
}

impl Replica {
    /// Takes over the values that were written later at `other`, or at the same time.
    fn merge(&mut self, other: Self) {
        self.clock = self.clock.max(other.clock);
        for (key, theirs) in other.values {
            match self.values.get_mut(&key) {
                Some(ours) if ours.0 > theirs.0 => {}
                Some(ours) => *ours = theirs,
                None => {
                    self.values.insert(key, theirs);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    struct Client(Services);

    impl Client {
        fn ask(&mut self, service: Service, client: &str, body: &Value) -> Value {
            let answer = self.0.handle(service, client, &body.to_string());
            serde_json::from_str(&answer).unwrap()
        }
        fn read(&mut self, service: Service, client: &str) -> Value {
            self.ask(service, client, &json!({"type": "read", "key": "x"}))["value"].take()
        }
        fn write(&mut self, service: Service, client: &str, value: u64) {
            let body = json!({"type": "write", "key": "x", "value": value});
            assert_eq!(self.ask(service, client, &body), json!({"type": "write_ok"}));
        }
    }

    fn client(seed: u64) -> Client {
        Client(Services::new(Rng::new(seed)))
    }

    #[test]
    fn lin_kv_is_a_store_with_compare_and_set() {
        let mut c = client(0);
        let mut ask = |body: Value| c.ask(Service::LinKv, "n1", &body);
        assert_eq!(
            ask(json!({"type": "read", "key": [1], "msg_id": 9})),
            json!({"type": "error", "code": 20, "text": "key does not exist", "in_reply_to": 9})
        );
        let mut cas = |from: u64, to: u64, create: bool| {
            let body = json!({"type": "cas", "key": [1], "from": from, "to": to,
                "create_if_not_exists": create});
            ask(body)["code"].take()
        };
        assert_eq!(cas(1, 2, false), 20, "no key");
        assert_eq!(cas(1, 2, true), Value::Null, "made");
        assert_eq!(cas(1, 3, true), 22, "another value");
        assert_eq!(cas(2, 3, false), Value::Null, "set");
        assert_eq!(
            ask(json!({"type": "read", "key": [1]})),
            json!({"type": "read_ok", "value": 3})
        );
        assert_eq!(ask(json!({"type": "read"}))["code"], 20, "a field that is missing is null");
        assert_eq!(ask(json!({"type": "delete", "key": 1}))["code"], 10);
        assert_eq!(ask(json!({"type": "ts"}))["code"], 10);
    }

    #[test]
    fn values_keep_their_digits_and_what_is_missing_is_null() {
        let mut services = Services::new(Rng::new(0));
        let long = "1208925819614629174706177";
        for service in [Service::LinKv, Service::SeqKv, Service::LwwKv] {
            let mut ask = |body: &str| services.handle(service, "n1", &format!("{{{body}}}"));
            let write = format!(r#""type":"write","key":"k","value":[{long}, {{"b":1,"a":2.50}}]"#);
            let read = format!(r#"{{"type":"read_ok","value":[{long},{{"a":2.5,"b":1}}]}}"#);
            // Repeated until both replicas have the value.
            for _ in 0..40 {
                assert_eq!(ask(&write), r#"{"type":"write_ok"}"#);
            }
            assert_eq!(ask(r#""type":"read","key":"k""#), read);
            let off_by_one = r#""type":"cas","key":"k","from":1208925819614629174706176,"to":1"#;
            assert!(ask(off_by_one).contains(r#""code":22"#));
        }
        let mut ask = |body: &str| services.handle(Service::LinKv, "n1", body);
        let made = ask(r#"{"type":"cas","key":"new","to":5,"create_if_not_exists":true}"#);
        assert_eq!(made, r#"{"type":"cas_ok"}"#, "without `from`");
        assert!(ask(r#"{"type":"cas","key":"new","to":6}"#).contains("5 is not null"));
        ask(r#"{"type":"write","key":"new"}"#);
        assert_eq!(ask(r#"{"type":"read","key":"new"}"#), r#"{"type":"read_ok","value":null}"#);
        assert_eq!(ask(r#"{"type":"cas","key":"new","to":6}"#), r#"{"type":"cas_ok"}"#);
    }

    #[test]
    fn lin_tso_counts() {
        let mut c = client(0);
        for ts in 0..3 {
            let answer = c.ask(Service::LinTso, "n1", &json!({"type": "ts"}));
            assert_eq!(answer, json!({"type": "ts_ok", "ts": ts}));
        }
        assert_eq!(c.ask(Service::LinTso, "n1", &json!({"type": "read", "key": 1}))["code"], 10);
    }

    #[test]
    fn seq_kv_may_be_old_but_never_goes_back() {
        let mut stale = 0;
        for seed in 0..50 {
            let mut c = client(seed);
            let mut last = 0;
            for value in 1..100 {
                c.write(Service::SeqKv, "n1", value);
                let read = c.read(Service::SeqKv, "n2").as_u64().unwrap_or(0);
                assert!(read >= last, "seed {seed}: {read} after {last}");
                assert!(read == 0 || read + PAST as u64 > value, "kept no longer than {PAST}");
                assert_eq!(c.read(Service::SeqKv, "n1"), value, "a client sees its own writes");
                stale += u32::from(read != value);
                last = read;
            }
        }
        assert!(stale > 500, "only {stale} reads of 4,950 were stale");
    }

    /// The example of Maelstrom's doc/services.md: the second write of 1 takes place in the past.
    #[test]
    fn seq_kv_may_lose_a_write_that_changes_nothing_in_the_past() {
        let outcome = |seed| {
            let mut c = client(seed);
            c.write(Service::SeqKv, "n1", 1);
            let cas = json!({"type": "cas", "key": "x", "from": 1, "to": 2});
            // n2 may see the state before n1's write, and then gets the error that the key does not
            // exist.
            if c.ask(Service::SeqKv, "n2", &cas)["type"] != "cas_ok" {
                return None;
            }
            c.write(Service::SeqKv, "n1", 1);
            c.read(Service::SeqKv, "n2").as_u64()
        };
        let outcomes: Vec<_> = (0..100).filter_map(outcome).collect();
        assert!(outcomes.contains(&2) && outcomes.contains(&1), "{outcomes:?}");
    }

    #[test]
    fn lww_kv_loses_writes_but_its_replicas_agree_in_the_end() {
        let mut lost = 0;
        for seed in 0..50 {
            let mut c = client(seed);
            for value in 1..10 {
                c.write(Service::LwwKv, &format!("n{value}"), value);
            }
            // After sixty random merges, each replica has received the data of the other.
            for _ in 0..60 {
                c.read(Service::LwwKv, "n1");
            }
            let last = c.read(Service::LwwKv, "n1");
            assert!((0..20).all(|_| c.read(Service::LwwKv, "n2") == last), "seed {seed}");
            lost += u32::from(last != 9);
        }
        assert!(lost > 0, "the last write was lost in no run");
    }
}

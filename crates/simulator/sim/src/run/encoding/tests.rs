//! Tests of the encoding: honest types survive it, and others gain nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

use serde::Deserialize;
use splitbrain_core::workload::lin_kv::Request;
use splitbrain_core::{NodeId, ms};

use super::*;

/// Declares types with the derives of a message.
macro_rules! messages {
    ($($type:item)*) => {$(
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        $type
    )*};
}

messages! {
    enum Plain { Unit, One(NodeId), Two(i8, bool), Named { term: u64, entries: Vec<Request> } }
    #[serde(tag = "type")]
    enum Tagged { Unit, Inner(Plain), Named { all: Vec<Plain>, by: BTreeMap<(u8, u8), Wrapped> } }
    struct Wrapped(Option<Option<()>>);
    #[serde(untagged)]
    enum Untagged { Left { left: u8 }, Right { right: u8 } }
    struct Sparse {
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        first: Vec<u8>,
        second: u8,
    }
    struct Forgetful { term: u64, #[serde(skip)] log: Vec<u64> }
}

fn size<M: Data + Serialize + DeserializeOwned>(mut message: M) -> Result<u64, String> {
    Encoding::new().wire(0).size(&mut message)
}

#[test]
fn a_value_costs_its_width_and_one_byte() {
    assert_eq!(size(7_u64), Ok(9));
    assert_eq!(size((-7_i16, i128::MIN, u128::MAX)), Ok(2 + 3 + 17 + 17));
    assert_eq!(size(String::from("kůň")), Ok(2 + 5));
    assert_eq!(size(std::ffi::CString::from(c"abc")), Ok(6 + 3));
    assert_eq!(size(BTreeSet::from([1_u32, 2, 3])), Ok(2 + 3 * 5));
    assert_eq!(size(Plain::Named { term: 1, entries: Vec::new() }), Ok(3 + 2 + 9 + 2));
}

#[test]
fn derived_types_need_no_names() {
    let entries = vec![Request::Read { key: 1 }, Request::Cas { key: 1, from: 2, to: 3 }];
    let all = vec![
        Plain::Unit,
        Plain::One(NodeId(11)),
        Plain::Two(-1, true),
        Plain::Named { term: u64::MAX, entries },
    ];
    let by = [((0, 0), None), ((0, 1), Some(None)), ((1, 0), Some(Some(())))];
    let by = by.into_iter().map(|(key, value)| (key, Wrapped(value))).collect();
    let mut tagged = Vec::from_iter(all.iter().cloned().map(Tagged::Inner));
    tagged.extend([Tagged::Unit, Tagged::Named { all: all.clone(), by }]);
    let mut wire = Encoding::new().wire(0);
    wire.size(&mut (all, tagged, ms(1_500), 'ř', Ok::<u8, ()>(255))).unwrap();
    assert!(!wire.encoder.has_names);
}

#[test]
fn names_are_sent_if_decoding_needs_them() {
    assert_eq!(size(Untagged::Right { right: 1 }), Ok(2 + 7 + 2));
    assert_eq!(size(Sparse { first: Vec::new(), second: 1 }), Ok(2 + 8 + 2));
}

#[test]
fn a_field_that_is_left_out_is_found() {
    let why = size(Forgetful { term: 1, log: vec![7] }).unwrap_err();
    assert!(why.contains("but decoded as Forgetful { term: 1, log: [] }"), "{why}");
}

/// Leaves its content out of everything that could show the loss.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Hidden(#[serde(skip)] Vec<u64>, u8);

impl PartialEq for Hidden {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Hidden {}

impl PartialOrd for Hidden {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Hidden {
    fn cmp(&self, _: &Self) -> std::cmp::Ordering {
        std::cmp::Ordering::Equal
    }
}

impl Hash for Hidden {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

#[test]
fn what_is_not_encoded_does_not_arrive() {
    let lost = |seed| {
        let mut wire = Encoding::new().wire(seed);
        let mut messages = vec![Hidden(vec![7], 0); 1_000];
        messages.iter_mut().for_each(|message| assert_eq!(wire.size(message), Ok(4)));
        messages.iter().filter(|message| message.0.is_empty()).count()
    };
    assert_eq!((lost(8), lost(9)), (1_000, 60 + 1_000 / 61));
}

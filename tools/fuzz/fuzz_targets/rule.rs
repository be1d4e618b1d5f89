//! No text that a reader types causes a panic, and every error points into the text.

#![no_main]

use libfuzzer_sys::fuzz_target;
use splitbrain_rules::{Input, Rule, Scope, Value};

fuzz_target!(|text: &str| {
    let numbers = [0, 3, u64::MAX.into()].map(Value::Int);
    let inputs = [
        ("term", "u64", Value::Int(u64::MAX.into())),
        ("step", "i8", Value::Int(-128)),
        ("last", "(usize, bool)", Value::Tuple(vec![Value::Int(2), Value::Bool(true)])),
        ("mine", "&[u64]", Value::Slice(numbers.into())),
        ("from", "NodeId", Value::opaque(1)),
        ("self.voted_for", "Option<NodeId>", Value::Option(Some(Box::new(Value::opaque(2))))),
    ];
    let offer =
        |(text, ty, _): &(&str, &str, _)| Input { text: (*text).into(), ty: ty.parse().unwrap() };

    for gives in ["bool", "u64"] {
        let scope = Scope {
            inputs: inputs.iter().map(offer).collect(),
            gives: gives.parse().unwrap(),
            other_words: vec!["Ordering".into(), "cx".into()],
        };

        let place = match Rule::compile(text, &scope) {
            Ok(rule) => {
                rule.evaluate(&inputs.clone().map(|(.., value)| value)).err().map(|it| it.place)
            }
            Err(error) => Some(error.place),
        };
        assert!(place.is_none_or(|place| text.get(place).is_some()));
    }
});

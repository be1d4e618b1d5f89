//! The values of `{unique}`, `{uuid}` and `{number}`.

use serde_json::Value;
use splitbrain_core::Key;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::HostId;

/// Each host has its own range of numbers, and all of them fit in a 32-bit column.
const NUMBERS_PER_HOST: u64 = 10_000_000;

/// A host's nth ID in the format that the placeholder asks for, or `None` for other placeholders.
pub fn id(system: &System, host: HostId, nth: u64, placeholder: &str) -> Option<Value> {
    let number = (host.0 as u64 + 1) * NUMBERS_PER_HOST + nth;
    // A request list that needs several UUIDs numbers them.
    let (placeholder, number) = match placeholder.strip_prefix("uuid-") {
        Some(index) => ("uuid", number + (u64::from(index.parse::<u16>().ok()?) << 32)),
        None => (placeholder, number),
    };
    Some(match placeholder {
        "unique" => format!("{}-{nth}", system.name(host)).into(),
        "number" => number.into(),
        "uuid" => {
            let bits = |index, count: u32| Key::new(number).at(index) >> (64 - count);
            let [a, b, c, d, e] = [bits(0, 32), bits(1, 16), bits(2, 12), bits(3, 12), bits(4, 48)];
            format!("{a:08x}-{b:04x}-4{c:03x}-8{d:03x}-{e:012x}").into()
        }
        _ => return None,
    })
}

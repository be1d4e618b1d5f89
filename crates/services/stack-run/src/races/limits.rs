//! Finds the numbers that may limit how often a request is accepted, and searches for the value
//! that leaves room for exactly one more.

use serde_json::Value;
use splitbrain_stack_model::config::Request;
use splitbrain_stack_model::messages::http::Body;
use splitbrain_stack_model::recipe::pair::{LimitPlace, Pair, PairKind};
use splitbrain_stack_model::text::{bare, words};

use super::step::Step;
use super::tables::Table;
use super::trial::A;
use super::vary::walk;

const LIMITS: [&str; 14] = [
    "allowance",
    "available",
    "cap",
    "capacity",
    "inventory",
    "limit",
    "max",
    "maximum",
    "places",
    "quota",
    "seats",
    "slots",
    "spots",
    "stock",
];
const PLACES_MAX: usize = 2;
const PROBES_MAX: usize = 16;

/// How many of two requests in a row were accepted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Room {
    None,
    One,
    More,
}

fn is_limit(name: &str) -> bool {
    words(name).iter().any(|word| LIMITS.contains(&word.as_str()))
}

/// The fields of the earlier requests that look like limits, or else such columns.
pub(crate) fn places(steps: &[Step], tables: &[Table], pair: &Pair) -> Vec<LimitPlace> {
    let step = &steps[pair.steps[A]];
    // Otherwise, each user creates an object with a limit of its own.
    let shares_objects = pair.kind.shares_object() || !pair.kind.has_two_users();
    let last =
        if let PairKind::SharedObject(creator) = pair.kind { creator + 1 } else { pair.steps[A] };
    let mut places = Vec::new();
    for (position, earlier) in steps[..last].iter().enumerate().rev() {
        let is_related = earlier.footprint.written.is_empty()
            || !earlier.footprint.written.is_disjoint(&step.footprint.touched);
        if shares_objects && earlier.session == step.session && earlier.writes && is_related {
            let fields = limit_fields(&earlier.request).into_iter();
            places.extend(fields.map(|pointer| LimitPlace::Field { step: position, pointer }));
        }
    }
    if places.is_empty() {
        let is_read = |table: &&Table| {
            step.footprint.touched.contains(&table.name)
                || table.is_sqlite() && step.commits_to_sqlite
        };
        for table in tables.iter().filter(|table| table.is_compared).filter(is_read) {
            let columns = table.numeric_columns().into_iter().filter(|name| is_limit(name));
            let table = &table.name;
            places
                .extend(columns.map(|column| LimitPlace::Column { table: table.clone(), column }));
        }
    }
    places.truncate(PLACES_MAX);
    places
}

fn limit_fields(request: &Request) -> Vec<String> {
    let mut pointers = Vec::new();
    if let Some(fields) = request.content.body.as_ref().and_then(Body::fields) {
        walk(&fields, "", &mut |pointer, value| {
            if is_limit(pointer) && bare(value).parse::<u64>().is_ok_and(|number| number > 1) {
                pointers.push(pointer.to_owned());
            }
        });
    }
    pointers
}

/// The request with another number in one field.
pub(crate) fn lowered(request: &Request, pointer: &str, limit: u64) -> Request {
    let mut request = request.clone();
    if let Some(body) = &mut request.content.body {
        let is_text =
            body.fields().is_some_and(|it| it.pointer(pointer).is_some_and(Value::is_string));
        let value = if is_text { limit.to_string().into() } else { limit.into() };
        body.set_field(pointer, &value);
    }
    request
}

/// The lowest limit that accepts a request, and the room that it leaves. `probe` tries a limit.
pub(crate) fn search<E>(
    mut probe: impl FnMut(u64) -> Result<Room, E>,
) -> Result<Option<(u64, Room)>, E> {
    let mut too_low = 0;
    let mut too_high = None;
    for _ in 0..PROBES_MAX {
        let limit = match too_high {
            Some(high) if high == too_low + 1 => return Ok(Some((high, Room::More))),
            Some(high) => u64::midpoint(too_low, high),
            None => (2 * too_low).max(1),
        };
        match probe(limit)? {
            Room::None => too_low = limit,
            Room::One => return Ok(Some((limit, Room::One))),
            Room::More => too_high = Some(limit),
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_search_ends_with_room_for_one_request() {
        for (taken, quantity) in [(0, 1), (1, 1), (37, 1), (200, 1), (3, 5)] {
            let room = |limit: u64| match limit.saturating_sub(taken) / quantity {
                0 => Ok::<_, ()>(Room::None),
                1 => Ok(Room::One),
                _ => Ok(Room::More),
            };
            let (limit, _) = search(room).unwrap().unwrap();
            assert_eq!(room(limit), Ok(Room::One), "{taken} taken, {quantity} each");
        }
        assert_eq!(search(|_| Ok::<_, ()>(Room::More)), Ok(Some((1, Room::More))));
        assert_eq!(search(|_| Ok::<_, ()>(Room::None)), Ok(None));
    }
}

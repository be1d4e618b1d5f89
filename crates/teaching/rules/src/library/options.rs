//! The methods of `Option`, and those of `bool` that create one.

use super::{Call, Method, Outcome, Parameter, closure, function, value};
use crate::infer::Ty;
use crate::value::Value;

const NONE: Value = Value::Option(None);

pub(super) fn bool_method(name: &str, free: &Ty) -> Option<Method> {
    Some(match name {
        "then_some" => function([value(free)], &free.option(), |call| {
            Ok(Value::option(call.receiver.is_true().then(|| call.argument().clone())))
        }),
        "then" => function([closure([], free)], &free.option(), |call| {
            call.receiver.is_true().then(|| (call.closure)(&[])).transpose().map(Value::option)
        }),
        _ => return None,
    })
}

pub(super) fn method(name: &str, held: &Ty, free: &Ty) -> Option<Method> {
    let (this, mapped) = (&held.option(), &free.option());
    let test = [closure([held], &Ty::Bool)];

    Some(match (name, held) {
        ("is_some", _) => function([], &Ty::Bool, |call| Ok(Value::Bool(call.receiver != NONE))),
        ("is_none", _) => function([], &Ty::Bool, |call| Ok(Value::Bool(call.receiver == NONE))),
        ("is_some_and", _) => function(test, &Ty::Bool, |call| map_or(&call, Value::Bool(false))),
        ("is_none_or", _) => function(test, &Ty::Bool, |call| map_or(&call, Value::Bool(true))),
        ("unwrap", _) => function([], held, |call| {
            get(&call).ok_or_else(|| call.panic("called `Option::unwrap()` on a `None` value"))
        }),
        ("expect", _) => function([Parameter::Message], held, |call| {
            get(&call).ok_or_else(|| call.panic(call.message))
        }),
        ("unwrap_or", _) => function([value(held)], held, |call| {
            Ok(get(&call).unwrap_or_else(|| call.argument().clone()))
        }),
        ("unwrap_or_else", _) => function([closure([], held)], held, |call| {
            get(&call).map_or_else(|| (call.closure)(&[]), Ok)
        }),
        ("unwrap_or_default", Ty::Int(_) | Ty::SomeInt(_)) => {
            function([], held, |call| Ok(get(&call).unwrap_or(Value::Int(0))))
        }
        ("unwrap_or_default", Ty::Bool) => {
            function([], held, |call| Ok(get(&call).unwrap_or(Value::Bool(false))))
        }
        ("unwrap_or_default", Ty::Tuple(pair)) if matches!(**pair, [Ty::Int(_), Ty::Int(_)]) => {
            function(
                [],
                held,
                |call| Ok(get(&call).unwrap_or(Value::Tuple(vec![Value::Int(0); 2]))),
            )
        }
        ("flatten" | "unwrap_or_default", Ty::Option(_)) => {
            function([], held, |call| Ok(get(&call).unwrap_or(NONE)))
        }
        ("map", _) => function([closure([held], free)], mapped, |call| {
            get(&call).map(|held| call.apply(&held)).transpose().map(Value::option)
        }),
        ("map_or", _) => function([value(free), closure([held], free)], free, |call| {
            map_or(&call, call.argument().clone())
        }),
        ("and_then", _) => function([closure([held], mapped)], mapped, |call| map_or(&call, NONE)),
        ("filter", _) => function([closure([&held.reference()], &Ty::Bool)], this, |call| {
            Ok(if map_or(&call, NONE)?.is_true() { call.receiver } else { NONE })
        }),
        ("or", _) => function([value(this)], this, |call| {
            Ok(if call.receiver == NONE { call.argument().clone() } else { call.receiver })
        }),
        ("copied" | "cloned", Ty::Ref(target)) => {
            function([], &target.option(), |call| Ok(call.receiver))
        }
        _ => return None,
    })
}

fn get(call: &Call<'_>) -> Option<Value> {
    call.receiver.parts().first().cloned()
}

fn map_or(call: &Call<'_>, default: Value) -> Outcome {
    call.receiver.parts().first().map_or(Ok(default), |held| call.apply(held))
}

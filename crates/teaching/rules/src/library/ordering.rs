//! The methods of `Ord`, `PartialEq` and `Clone`, which every type has, and those of `Ordering`.

use std::cmp::Ordering;

use super::{Call, Method, Parameter, closure, function, value};
use crate::infer::Ty;
use crate::value::Value;

pub(super) fn trait_method(name: &str, this: &Ty) -> Option<Method> {
    // A method that takes `&self` uses a reference as it is, and borrows anything else.
    let borrowed = this.target().reference();
    let other = [Parameter::Exactly(borrowed.clone())];
    let test = |run| function(other, &Ty::Bool, run);

    Some(match name {
        "max" => {
            function([value(this)], this, |call| Ok(call.argument().clone().max(call.receiver)))
        }
        "min" => {
            function([value(this)], this, |call| Ok(call.argument().clone().min(call.receiver)))
        }
        "clamp" => function([value(this), value(this)], this, |call| {
            let (min, max) = (call.arguments.part(0), call.arguments.part(1));
            if min > max {
                return Err(call.panic(&format!("min > max. min = {min}, max = {max}")));
            }
            Ok((&call.receiver).clamp(min, max).clone())
        }),
        "cmp" => function([value(&borrowed)], &Ty::Ordering, |call| {
            Ok(Value::opaque(call.receiver.cmp(call.argument())))
        }),
        "eq" => test(|call| Ok(Value::Bool(call.receiver == *call.argument()))),
        "ne" => test(|call| Ok(Value::Bool(call.receiver != *call.argument()))),
        "lt" => test(|call| Ok(Value::Bool(call.receiver < *call.argument()))),
        "le" => test(|call| Ok(Value::Bool(call.receiver <= *call.argument()))),
        "gt" => test(|call| Ok(Value::Bool(call.receiver > *call.argument()))),
        "ge" => test(|call| Ok(Value::Bool(call.receiver >= *call.argument()))),
        "clone" => {
            let is_slice = matches!(this.target(), Ty::Slice(_));
            function([], if is_slice { this } else { this.target() }, |call| Ok(call.receiver))
        }
        _ => return None,
    })
}

pub(super) fn method(name: &str) -> Option<Method> {
    let this = &Ty::Ordering;
    let test = |run| function([], &Ty::Bool, run);

    Some(match name {
        "is_eq" => test(|call| Ok(Value::Bool(order(&call).is_eq()))),
        "is_ne" => test(|call| Ok(Value::Bool(order(&call).is_ne()))),
        "is_lt" => test(|call| Ok(Value::Bool(order(&call).is_lt()))),
        "is_le" => test(|call| Ok(Value::Bool(order(&call).is_le()))),
        "is_gt" => test(|call| Ok(Value::Bool(order(&call).is_gt()))),
        "is_ge" => test(|call| Ok(Value::Bool(order(&call).is_ge()))),
        "reverse" => function([], this, |call| Ok(Value::opaque(order(&call).reverse()))),
        "then" => function([value(this)], this, |call| {
            Ok(if order(&call).is_eq() { call.argument().clone() } else { call.receiver })
        }),
        "then_with" => function([closure([], this)], this, |call| {
            if order(&call).is_eq() { (call.closure)(&[]) } else { Ok(call.receiver) }
        }),
        _ => return None,
    })
}

fn order(call: &Call<'_>) -> Ordering {
    call.receiver.to_opaque().unwrap_or(Ordering::Equal)
}

//! The methods of the integer types.

use super::{Call, Method, Outcome, function, value};
use crate::arithmetic::{Operator, Overflow, Unary};
use crate::infer::{Ty, U32};
use crate::types::IntType;
use crate::value::Value;

pub(super) fn method(name: &str, int: IntType) -> Option<Method> {
    let this = &Ty::Int(int);

    Some(match name {
        "abs" if int.is_signed() => function([], this, |call| match call.receiver.int() {
            0.. => Ok(call.receiver),
            _ => Unary::Negate.apply(&call.receiver, call.int).map_err(|it| call.panic(it)),
        }),
        "abs_diff" => function([value(this)], &Ty::Int(int.unsigned()), |call| {
            calculate(&call, |a, b, _| Ok((a - b).abs()))
        }),
        "pow" => function([value(&U32)], this, |call| {
            calculate(&call, |a, b, int| Operator::Mul.calculate(power(a, b), 1, int))
        }),
        "div_ceil" if !int.is_signed() => function([value(this)], this, |call| {
            calculate(&call, |a, b, int| Ok(Operator::Div.calculate(a, b, int)? + (a % b).signum()))
        }),
        "midpoint" => {
            function([value(this)], this, |call| calculate(&call, |a, b, _| Ok((a + b) / 2)))
        }
        "rem_euclid" => function([value(this)], this, |call| {
            calculate(&call, |a, b, int| Ok(Operator::Rem.calculate(a, b, int)?.rem_euclid(b)))
        }),
        "is_multiple_of" if !int.is_signed() => function([value(this)], &Ty::Bool, |call| {
            let (a, b) = (call.receiver.int(), call.argument().int());
            Ok(Value::Bool(a.checked_rem(b).unwrap_or(a) == 0))
        }),
        "leading_zeros" => function([], &U32, |call| {
            let unused_bits = i128::BITS - call.int.bits();
            Ok(Value::Int((bits(&call).leading_zeros() - unused_bits).into()))
        }),
        "count_ones" => function([], &U32, |call| Ok(Value::Int(bits(&call).count_ones().into()))),
        _ => return None,
    })
}

/// The methods that say what happens on overflow.
pub(super) fn bounded(name: &str, int: IntType) -> Option<Method> {
    let this = &Ty::Int(int);
    let option = &this.option();
    let operand = [value(if name.ends_with("_pow") { &U32 } else { this })];

    Some(match name {
        "checked_add" => function(operand, option, |call| Ok(checked(&call, i128::saturating_add))),
        "checked_sub" => function(operand, option, |call| Ok(checked(&call, i128::saturating_sub))),
        "checked_mul" => function(operand, option, |call| Ok(checked(&call, i128::saturating_mul))),
        "checked_pow" => function(operand, option, |call| Ok(checked(&call, power))),
        "saturating_add" => {
            function(operand, this, |call| Ok(clamped(&call, i128::saturating_add)))
        }
        "saturating_sub" => {
            function(operand, this, |call| Ok(clamped(&call, i128::saturating_sub)))
        }
        "saturating_mul" => {
            function(operand, this, |call| Ok(clamped(&call, i128::saturating_mul)))
        }
        "saturating_pow" => function(operand, this, |call| Ok(clamped(&call, power))),
        "wrapping_add" => function(operand, this, |call| Ok(wrapped(&call, i128::wrapping_add))),
        "wrapping_sub" => function(operand, this, |call| Ok(wrapped(&call, i128::wrapping_sub))),
        "wrapping_mul" => function(operand, this, |call| Ok(wrapped(&call, i128::wrapping_mul))),
        "wrapping_pow" => {
            function(operand, this, |call| Ok(wrapped(&call, |a, b| a.wrapping_pow(exponent(b)))))
        }
        _ => return None,
    })
}

fn calculate(
    call: &Call<'_>,
    operation: fn(i128, i128, IntType) -> Result<i128, Overflow>,
) -> Outcome {
    let result = operation(call.receiver.int(), call.argument().int(), call.int);

    result.map(Value::Int).map_err(|overflow| call.panic(overflow))
}

fn checked(call: &Call<'_>, operation: fn(i128, i128) -> i128) -> Value {
    let result = operation(call.receiver.int(), call.argument().int());

    Value::option(call.int.holds(result).then_some(Value::Int(result)))
}

fn clamped(call: &Call<'_>, operation: fn(i128, i128) -> i128) -> Value {
    let result = operation(call.receiver.int(), call.argument().int());

    Value::Int(result.clamp(call.int.min(), call.int.max()))
}

fn wrapped(call: &Call<'_>, operation: fn(i128, i128) -> i128) -> Value {
    Value::Int(call.int.wrap(operation(call.receiver.int(), call.argument().int())))
}

/// The receiver's bits, without sign extension.
fn bits(call: &Call<'_>) -> i128 {
    call.int.unsigned().wrap(call.receiver.int())
}

fn power(base: i128, to: i128) -> i128 {
    base.saturating_pow(exponent(to))
}

fn exponent(number: i128) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

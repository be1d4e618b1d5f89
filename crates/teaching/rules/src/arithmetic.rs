//! Rust's operators, with the overflow checks of a debug build.

use crate::types::IntType;
use crate::value::Value;

/// The message of a panic.
pub(crate) type Overflow = &'static str;

/// A binary operator that always evaluates both operands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    Add,
    Sub,
    Mul,
    Div,
    Rem,
    BitAnd,
    BitOr,
    BitXor,
    Shl,
    Shr,
    Eq,
    Ne,
    Lt,
    Le,
    Gt,
    Ge,
}

/// An operation on one value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unary {
    Not,
    Negate,
    Cast,
}

impl Operator {
    pub(crate) fn compares(self) -> bool {
        matches!(self, Self::Eq | Self::Ne | Self::Lt | Self::Le | Self::Gt | Self::Ge)
    }

    /// `int` is the type of the result, if that is a number.
    pub(crate) fn apply(
        self,
        left: &Value,
        right: &Value,
        int: IntType,
    ) -> Result<Value, Overflow> {
        Ok(Value::Bool(match (self, left) {
            (Self::Eq, _) => left == right,
            (Self::Ne, _) => left != right,
            (Self::Lt, _) => left < right,
            (Self::Le, _) => left <= right,
            (Self::Gt, _) => left > right,
            (Self::Ge, _) => left >= right,
            (_, Value::Bool(_)) => self.calculate(left.int(), right.int(), IntType::U8)? == 1,
            _ => return self.calculate(left.int(), right.int(), int).map(Value::Int),
        }))
    }

    /// Both operands must fit into 64 bits.
    pub(crate) fn calculate(self, a: i128, b: i128, int: IntType) -> Result<i128, Overflow> {
        let checked = |result, overflow| if int.holds(result) { Ok(result) } else { Err(overflow) };
        let can_shift = (0..int.bits().into()).contains(&b);

        match self {
            Self::Add => checked(a + b, "attempt to add with overflow"),
            Self::Sub => checked(a - b, "attempt to subtract with overflow"),
            Self::Mul => checked(a.saturating_mul(b), "attempt to multiply with overflow"),
            Self::Div if b == 0 => Err("attempt to divide by zero"),
            Self::Div => checked(a / b, "attempt to divide with overflow"),
            Self::Rem if b == 0 => Err("attempt to calculate the remainder with a divisor of zero"),
            Self::Rem if int.holds(a / b) => Ok(a % b),
            Self::Rem => Err("attempt to calculate the remainder with overflow"),
            Self::BitAnd => Ok(a & b),
            Self::BitOr => Ok(a | b),
            Self::BitXor => Ok(a ^ b),
            Self::Shl if can_shift => Ok(int.wrap(a << b)),
            Self::Shl => Err("attempt to shift left with overflow"),
            Self::Shr if can_shift => Ok(a >> b),
            Self::Shr => Err("attempt to shift right with overflow"),
            Self::Eq | Self::Ne | Self::Lt | Self::Le | Self::Gt | Self::Ge => {
                self.apply(&Value::Int(a), &Value::Int(b), int).map(|holds| holds.int())
            }
        }
    }
}

impl Unary {
    /// `int` is the type of the result, if that is a number.
    pub(crate) fn apply(self, value: &Value, int: IntType) -> Result<Value, Overflow> {
        match (self, value) {
            (Self::Not, Value::Bool(truth)) => Ok(Value::Bool(!truth)),
            (Self::Not, _) => Ok(Value::Int(int.wrap(!value.int()))),
            (Self::Negate, _) if int.holds(-value.int()) => Ok(Value::Int(-value.int())),
            (Self::Negate, _) => Err("attempt to negate with overflow"),
            (Self::Cast, _) => Ok(Value::Int(int.wrap(value.int()))),
        }
    }
}

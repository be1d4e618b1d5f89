//! The 256-bit arithmetic that targets and work need.

use std::fmt;
use std::iter::Sum;
use std::ops::{Add, AddAssign, Shl, Shr};

/// An unsigned 256-bit integer. Shifts drop the bits that do not fit, and addition saturates.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct U256 {
    high: u128,
    low: u128,
}

impl U256 {
    /// The smallest value.
    pub const ZERO: Self = Self { high: 0, low: 0 };
    /// The largest value.
    pub const MAX: Self = Self { high: u128::MAX, low: u128::MAX };

    /// Reads a number whose least significant byte comes first.
    pub fn from_le_bytes(bytes: [u8; 32]) -> Self {
        let (halves, _) = bytes.as_chunks();
        Self { low: u128::from_le_bytes(halves[0]), high: u128::from_le_bytes(halves[1]) }
    }

    /// The number of bits, without leading zeros.
    pub const fn bit_len(self) -> u32 {
        match self.high {
            0 => 128 - self.low.leading_zeros(),
            high => 256 - high.leading_zeros(),
        }
    }

    /// Returns `self * factor / divisor` rounded down, or [`Self::MAX`] if that does not fit.
    ///
    /// # Panics
    /// If `divisor` is zero.
    #[must_use]
    pub fn mul_div(self, factor: u32, divisor: u32) -> Self {
        const LIMB: u128 = (1 << 64) - 1;
        let mut limbs = [self.low & LIMB, self.low >> 64, self.high & LIMB, self.high >> 64, 0];
        let (mut carry, mut remainder) = (0, 0);
        for limb in &mut limbs {
            let product = *limb * u128::from(factor) + carry;
            (*limb, carry) = (product & LIMB, product >> 64);
        }
        for limb in limbs.iter_mut().rev() {
            let dividend = remainder << 64 | *limb;
            (*limb, remainder) = (dividend / u128::from(divisor), dividend % u128::from(divisor));
        }
        match limbs {
            [a, b, c, d, 0] => Self { low: b << 64 | a, high: d << 64 | c },
            _ => Self::MAX,
        }
    }

    /// The expected number of hashes needed to meet this target: 2²⁵⁶ / (target + 1).
    #[must_use]
    pub fn work(self) -> Self {
        // 2²⁵⁶ does not fit, so the long division starts with one divisor already subtracted.
        let one = Self::from(1);
        let (divisor, mut remainder, mut quotient) = (self + one, self.complement(), one);
        for shift in (0..=256 - divisor.bit_len()).rev() {
            if remainder >= divisor << shift {
                remainder = (remainder.complement() + (divisor << shift)).complement();
                quotient += one << shift;
            }
        }
        quotient
    }

    /// Encodes this target as the `bits` of a header, rounding it down.
    pub fn to_compact(self) -> u32 {
        // The size leaves room for the sign bit.
        let size = if self == Self::ZERO { 0 } else { self.bit_len() / 8 + 1 };
        let mantissa = if size < 3 { self << (8 * (3 - size)) } else { self >> (8 * (size - 3)) };
        size << 24 | u32::try_from(mantissa.low).expect("only three bytes remain")
    }

    const fn complement(self) -> Self {
        Self { high: !self.high, low: !self.low }
    }
}

impl From<u32> for U256 {
    fn from(value: u32) -> Self {
        Self { high: 0, low: value.into() }
    }
}

impl Add for U256 {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        let (low, carry) = self.low.overflowing_add(other.low);
        let (high, overflow) = self.high.carrying_add(other.high, carry);
        if overflow { Self::MAX } else { Self { high, low } }
    }
}

impl AddAssign for U256 {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl Sum for U256 {
    fn sum<I: Iterator<Item = Self>>(values: I) -> Self {
        values.fold(Self::ZERO, Add::add)
    }
}

impl Shl<u32> for U256 {
    type Output = Self;

    fn shl(self, bits: u32) -> Self {
        let Self { high, low } = self;
        match bits {
            ..128 => Self { high: high << bits | low.unbounded_shr(128 - bits), low: low << bits },
            _ => Self { high: low.unbounded_shl(bits - 128), low: 0 },
        }
    }
}

impl Shr<u32> for U256 {
    type Output = Self;

    fn shr(self, bits: u32) -> Self {
        let Self { high, low } = self;
        match bits {
            ..128 => Self { high: high >> bits, low: low >> bits | high.unbounded_shl(128 - bits) },
            _ => Self { high: 0, low: high.unbounded_shr(bits - 128) },
        }
    }
}

impl fmt::Display for U256 {
    /// Writes all 64 hex digits, so that a target lines up with a hash.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}{:032x}", self.high, self.low)
    }
}

impl fmt::Debug for U256 {
    /// Writes small values, such as work, in decimal, and large ones in hex.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.high == 0 { write!(f, "{}", self.low) } else { write!(f, "{self}") }
    }
}

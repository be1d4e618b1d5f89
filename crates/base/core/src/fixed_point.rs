//! Logarithms in integers: every machine computes the same random durations.
//!
//! A fixed-point number is a `u64` with 32 bits before the point and 32 bits after it.

/// The number 1 in fixed point.
pub const ONE: u64 = 1 << 32;
/// The natural logarithm of 2, in fixed point.
const LN_2: u64 = 2_977_044_472;

/// Converts 64 random bits to an exponentially distributed value: the time until the next event, if
/// events are independent and the average time between them is `mean`.
#[inline]
pub const fn exponential(mean: u64, bits: u64) -> u64 {
    multiply(mean, negative_ln(bits))
}

/// Multiplies `value` by a fixed-point factor.
#[expect(clippy::cast_possible_truncation, reason = "larger values are saturated first")]
pub const fn multiply(value: u64, factor: u64) -> u64 {
    let product = (value as u128 * factor as u128) >> 32;
    if product > u64::MAX as u128 { u64::MAX } else { product as u64 }
}

/// Returns the negative natural logarithm of a number in (0, 1], which the random bits represent.
/// The result is in fixed point, from 0 to about 44.4.
const fn negative_ln(bits: u64) -> u64 {
    // -ln(u) = ln 2 * (leading zeros + 1 - log2(mantissa)), the mantissa in [1, 2).
    let u = bits | 1;
    let zeros = u.leading_zeros();
    let mantissa = (u << zeros) >> 31; // in [2^32, 2^33)
    let log2 = log2_of_mantissa(mantissa);
    let whole = (zeros as u64 + 1) << 32;
    multiply(whole - log2, LN_2)
}

/// Returns the logarithm to base 2 of a fixed-point number in [1, 2). Each squaring gives one bit.
const fn log2_of_mantissa(mut x: u64) -> u64 {
    let (mut result, mut bit) = (0, ONE >> 1);
    while bit > ONE >> 17 {
        x = multiply(x, x);
        let carry = x >> 33; // 1 if x is at least 2; a branch would be mispredicted half the time
        x >>= carry;
        result |= bit * carry;
        bit >>= 1;
    }
    result
}

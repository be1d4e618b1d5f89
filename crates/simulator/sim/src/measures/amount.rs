//! Fixed-point numbers, which let simulations avoid floating-point arithmetic.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A number with three decimal places, serialized as an integer or as a string such as `"99.9"`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct Amount(u64);

impl Amount {
    /// Creates an amount from an integer.
    pub const fn whole(value: u64) -> Self {
        Self(value.saturating_mul(1_000))
    }

    /// Returns the amount in thousandths.
    pub const fn thousandths(self) -> u64 {
        self.0
    }

    /// The number of so many thousandths.
    #[doc(hidden)]
    pub const fn from_thousandths(thousandths: u64) -> Self {
        Self(thousandths)
    }

    /// The number rounded up to one decimal, or without one if it is whole. A number below 1 may
    /// have three.
    #[doc(hidden)]
    pub fn brief(self) -> String {
        let (whole, part, tenths) = (self.0 / 1_000, self.0 % 1_000, self.0.div_ceil(100));
        match part {
            0 => whole.to_string(),
            _ if part.is_multiple_of(100) || whole > 0 => {
                format!("{}.{}", tenths / 10, tenths % 10)
            }
            _ => format!("{whole}.{part:03}"),
        }
    }

    pub(super) fn ratio(value: u128, by: u64) -> Option<Self> {
        Some(Self(u64::try_from((value * 1_000).checked_div(by.into())?).unwrap_or(u64::MAX)))
    }

    /// The number with at most so many decimals, of three.
    fn cut(self, decimals: usize) -> String {
        let part = format!("{:03}", self.0 % 1_000);
        let text = format!("{}.{}", self.0 / 1_000, part[..decimals].trim_end_matches('0'));
        text.trim_end_matches('.').into()
    }
}

impl fmt::Display for Amount {
    /// Formats the amount with about four digits.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.cut(match self.0 {
            0..10_000 => 3,
            10_000..100_000 => 2,
            100_000..1_000_000 => 1,
            _ => 0,
        }))
    }
}

impl FromStr for Amount {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (whole, part) = text.split_once('.').unwrap_or((text, ""));
        let digits = format!("{whole}{part:0<3}");
        let is_plain =
            !whole.is_empty() && part.len() <= 3 && digits.bytes().all(|it| it.is_ascii_digit());
        let number = digits.parse().ok().filter(|_| is_plain);
        number.map(Self).ok_or_else(|| {
            format!("expected a number with at most three decimal places, found {text:?}")
        })
    }
}

impl Serialize for Amount {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&self.cut(3))
    }
}

impl<'de> Deserialize<'de> for Amount {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = match serde_json::Value::deserialize(from)? {
            serde_json::Value::String(text) => text,
            other => other.to_string(),
        };
        text.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brief_numbers_are_rounded_up() {
        let shown = [0, 12_000, 8_500, 8_501, 500, 1, 1_999].map(|it| Amount(it).brief());
        assert_eq!(shown, ["0", "12", "8.5", "8.6", "0.5", "0.001", "2.0"]);
    }

    #[test]
    fn numbers_have_at_most_three_decimals() {
        let read = |text: &str| text.parse().map(Amount::thousandths).ok();
        assert_eq!(
            ["0", "12", "8.5", "0.125", "", "1.2345", "1.x", "-1"].map(read),
            [Some(0), Some(12_000), Some(8_500), Some(125), None, None, None, None]
        );
    }
}

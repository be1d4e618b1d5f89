//! Turns bytes back into a value. The bytes say what kind each value is, which serde needs for
//! enums with `#[serde(tag = "type")]`.

use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, MapAccess, SeqAccess, VariantAccess, Visitor,
};
use serde::forward_to_deserialize_any;

use super::format::{
    BYTES, END, Error, FALSE, LIST, MAP, NONE, SIGNED, SOME, TEXT, TRUE, UNIT, UNSIGNED, VARIANT,
};

/// Reads values from bytes.
#[derive(Debug)]
pub struct Decoder<'de> {
    rest: &'de [u8],
    /// How many more values may be nested in the present one.
    depth_left: u32,
}

/// A simple value, or the beginning of one with parts.
enum Token<'de> {
    Unit,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    WideUnsigned(u128),
    WideSigned(i128),
    Text(&'de str),
    Bytes(&'de [u8]),
    None,
    Some,
    List,
    Map,
    Variant,
}

/// Reads a value inside another one. A function with a closure would be compiled for each type.
macro_rules! nested {
    ($decoder:ident, $inner:ident => $read:expr) => {{
        let $inner = $decoder.descend()?;
        let value = $read;
        $decoder.depth_left += 1;
        value
    }};
}

impl<'de> Decoder<'de> {
    /// A decoder for bytes that an [`Encoder`](super::Encoder) has written.
    pub const fn new(bytes: &'de [u8]) -> Self {
        Self::within(bytes, u32::MAX)
    }

    /// For bytes from outside, which could nest values until the stack overflows.
    pub(super) const fn within(bytes: &'de [u8], depth: u32) -> Self {
        Self { rest: bytes, depth_left: depth }
    }

    pub(super) const fn is_done(&self) -> bool {
        self.rest.is_empty()
    }

    fn descend(&mut self) -> Result<&mut Self, Error> {
        let left = self.depth_left.checked_sub(1);
        self.depth_left = left.ok_or_else(|| Error::new("the values are nested too deeply"))?;
        Ok(self)
    }

    fn token(&mut self) -> Result<Token<'de>, Error> {
        Ok(match self.take(1)?[0] {
            UNIT => Token::Unit,
            FALSE => Token::Bool(false),
            TRUE => Token::Bool(true),
            NONE => Token::None,
            SOME => Token::Some,
            LIST => Token::List,
            MAP => Token::Map,
            VARIANT => Token::Variant,
            TEXT => {
                let text = self.take(self.rest.iter().take_while(|byte| **byte != END).count())?;
                self.end()?;
                Token::Text(str::from_utf8(text).map_err(|_| unexpected())?)
            }
            BYTES if !self.is_at(BYTES) => {
                let Token::Unsigned(length) = self.token()? else { return Err(unexpected()) };
                Token::Bytes(self.take(usize::try_from(length).map_err(|_| unexpected())?)?)
            }
            kind if (SIGNED + 1..=SIGNED + 16).contains(&kind) => {
                let unused = 128 - 8 * (kind - SIGNED);
                let number = (self.number(kind - SIGNED)? << unused).cast_signed() >> unused;
                i64::try_from(number).map_or(Token::WideSigned(number), Token::Signed)
            }
            kind if (UNSIGNED + 1..=UNSIGNED + 16).contains(&kind) => {
                let number = self.number(kind - UNSIGNED)?;
                u64::try_from(number).map_or(Token::WideUnsigned(number), Token::Unsigned)
            }
            _ => return Err(unexpected()),
        })
    }

    fn number(&mut self, width: u8) -> Result<u128, Error> {
        let mut digits = [0; 16];
        digits[..usize::from(width)].copy_from_slice(self.take(width.into())?);
        Ok(u128::from_le_bytes(digits))
    }

    fn take(&mut self, length: usize) -> Result<&'de [u8], Error> {
        let (taken, rest) = self.rest.split_at_checked(length).ok_or_else(unexpected)?;
        self.rest = rest;
        Ok(taken)
    }

    fn is_at(&self, byte: u8) -> bool {
        self.rest.first() == Some(&byte)
    }

    /// Takes this byte, if it is the next one.
    fn skips(&mut self, byte: u8) -> bool {
        self.is_at(byte) && self.take(1).is_ok()
    }

    fn end(&mut self) -> Result<(), Error> {
        if self.skips(END) { Ok(()) } else { Err(unexpected()) }
    }

    /// Reads a list or a map.
    fn parts<V: Visitor<'de>>(&mut self, token: &Token<'_>, to: V) -> Result<V::Value, Error> {
        let value = match token {
            Token::List => nested!(self, inner => to.visit_seq(inner)),
            Token::Map => nested!(self, inner => to.visit_map(inner)),
            _ => Err(unexpected()),
        }?;
        self.end()?;
        Ok(value)
    }
}

fn unexpected() -> Error {
    Error::new("Deserialize expects data that Serialize did not write")
}

/// Methods that expect a list or a map. They leave out the other cases of `deserialize_any`, which
/// would be compiled for each type in a learner's messages.
macro_rules! with_parts {
    ($($method:ident($($type:ty),*)),*) => {$(
        fn $method<V: Visitor<'de>>(self, $(_: $type,)* to: V) -> Result<V::Value, Error> {
            let token = self.token()?;
            self.parts(&token, to)
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Decoder<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, to: V) -> Result<V::Value, Error> {
        match self.token()? {
            Token::Unit => to.visit_unit(),
            Token::Bool(is_true) => to.visit_bool(is_true),
            Token::Unsigned(number) => to.visit_u64(number),
            Token::Signed(number) => to.visit_i64(number),
            Token::WideUnsigned(number) => to.visit_u128(number),
            Token::WideSigned(number) => to.visit_i128(number),
            Token::Text(text) => to.visit_borrowed_str(text),
            Token::Bytes(bytes) => to.visit_borrowed_bytes(bytes),
            Token::None => to.visit_none(),
            Token::Some => nested!(self, inner => to.visit_some(inner)),
            Token::Variant => nested!(self, inner => to.visit_map(OneEntry(inner, false))),
            token @ (Token::List | Token::Map) => self.parts(&token, to),
        }
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, to: V) -> Result<V::Value, Error> {
        match self.token()? {
            Token::Unsigned(index) => to.visit_u64(index),
            Token::Text(name) => to.visit_str(name),
            _ => Err(unexpected()),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, to: V) -> Result<V::Value, Error> {
        if self.skips(NONE) {
            return to.visit_none();
        }
        self.skips(SOME);
        nested!(self, inner => to.visit_some(inner))
    }

    fn deserialize_newtype_struct<V>(self, _: &str, to: V) -> Result<V::Value, Error>
    where
        V: Visitor<'de>,
    {
        to.visit_newtype_struct(self)
    }

    fn deserialize_enum<V>(self, _: &str, _: &[&str], to: V) -> Result<V::Value, Error>
    where
        V: Visitor<'de>,
    {
        if self.skips(VARIANT) {
            nested!(self, inner => to.visit_enum(inner))
        } else {
            Err(unexpected())
        }
    }

    with_parts!(deserialize_seq(), deserialize_map(), deserialize_struct(&str, &[&str]));
    with_parts!(deserialize_tuple(usize), deserialize_tuple_struct(&str, usize));

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct ignored_any
    }
}

impl<'de> SeqAccess<'de> for Decoder<'de> {
    type Error = Error;

    fn next_element_seed<S>(&mut self, seed: S) -> Result<Option<S::Value>, Error>
    where
        S: DeserializeSeed<'de>,
    {
        Ok(if self.is_at(END) { None } else { Some(seed.deserialize(self)?) })
    }
}

impl<'de> MapAccess<'de> for Decoder<'de> {
    type Error = Error;

    fn next_key_seed<S>(&mut self, seed: S) -> Result<Option<S::Value>, Error>
    where
        S: DeserializeSeed<'de>,
    {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }
}

impl<'de> EnumAccess<'de> for &mut Decoder<'de> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        Ok((seed.deserialize(&mut *self)?, self))
    }
}

impl<'de> VariantAccess<'de> for &mut Decoder<'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        if self.skips(UNIT) { Ok(()) } else { Err(unexpected()) }
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    with_parts!(tuple_variant(usize), struct_variant(&[&str]));
}

/// A variant as a map with one entry, which is how serde stores a variant of an unknown type. The
/// flag says whether the key has been read.
struct OneEntry<'a, 'de>(&'a mut Decoder<'de>, bool);

impl<'de> MapAccess<'de> for OneEntry<'_, 'de> {
    type Error = Error;

    fn next_key_seed<S>(&mut self, seed: S) -> Result<Option<S::Value>, Error>
    where
        S: DeserializeSeed<'de>,
    {
        if std::mem::replace(&mut self.1, true) { Ok(None) } else { self.0.next_key_seed(seed) }
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.0.next_value_seed(seed)
    }
}

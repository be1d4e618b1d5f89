//! Turns a value into bytes.
//!
//! CAVEATS     Generic functions are compiled into a learner's program, without optimisation. So
//!             they are short here, and leave the work to functions that are not generic.

use std::fmt::{self, Write as _};

use serde::Serialize;
use serde::ser::{self, Serializer};

use super::format::{
    BYTES, END, Error, FALSE, LIST, MAP, NONE, SIGNED, SOME, TEXT, TRUE, UNIT, UNSIGNED, VARIANT,
};

type Done = Result<(), Error>;

/// Writes values as bytes.
#[derive(Default, Debug)]
pub struct Encoder {
    /// The bytes so far.
    pub bytes: Vec<u8>,
    /// Whether fields and variants are written with their names.
    pub has_names: bool,
}

impl Encoder {
    fn byte(&mut self, byte: u8) -> &mut Self {
        self.bytes.push(byte);
        self
    }

    fn text(&mut self, text: &str) {
        self.byte(TEXT).bytes.extend_from_slice(text.as_bytes());
        self.byte(END);
    }

    fn formatted(&mut self, text: &dyn fmt::Display) -> Done {
        write!(self.byte(TEXT), "{text}").map_err(|_| Error::new("failed to format a string"))?;
        self.byte(END);
        Ok(())
    }

    fn number(&mut self, kind: u8, digits: &[u8]) {
        let width = u8::try_from(digits.len()).expect("a number has at most 16 bytes");
        self.byte(kind + width).bytes.extend_from_slice(digits);
    }

    fn variant(&mut self, index: u32, name: &str) -> &mut Self {
        self.byte(VARIANT);
        match u8::try_from(index) {
            _ if self.has_names => self.text(name),
            Ok(index) => self.number(UNSIGNED, &[index]),
            Err(_) => self.number(UNSIGNED, &index.to_le_bytes()),
        }
        self
    }

    fn fields(&mut self) -> &mut Self {
        self.byte(if self.has_names { MAP } else { LIST })
    }

    fn field(&mut self, name: &str) -> &mut Self {
        if self.has_names {
            self.text(name);
        }
        self
    }
}

impl fmt::Write for Encoder {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.bytes.extend_from_slice(text.as_bytes());
        Ok(())
    }
}

macro_rules! numbers {
    ($kind:ident: $($method:ident $type:ty),*) => {$(
        fn $method(self, number: $type) -> Done {
            self.number($kind, &number.to_le_bytes());
            Ok(())
        }
    )*};
}

impl Serializer for &mut Encoder {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    numbers!(UNSIGNED: serialize_u8 u8, serialize_u16 u16, serialize_u32 u32, serialize_u64 u64);
    numbers!(SIGNED: serialize_i8 i8, serialize_i16 i16, serialize_i32 i32, serialize_i64 i64);
    numbers!(UNSIGNED: serialize_u128 u128);
    numbers!(SIGNED: serialize_i128 i128);

    fn serialize_f32(self, number: f32) -> Done {
        self.serialize_f64(number.into())
    }

    fn serialize_f64(self, _: f64) -> Done {
        Err(Error::new("floats are not supported; use integers"))
    }

    fn serialize_bool(self, is_true: bool) -> Done {
        self.byte(if is_true { TRUE } else { FALSE });
        Ok(())
    }

    fn serialize_char(self, letter: char) -> Done {
        self.formatted(&letter)
    }

    fn serialize_str(self, text: &str) -> Done {
        self.text(text);
        Ok(())
    }

    fn collect_str<T: fmt::Display + ?Sized>(self, text: &T) -> Done {
        self.formatted(&text)
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Done {
        let length = u32::try_from(bytes.len()).map_err(|_| Error::new("it is too long"))?;
        self.byte(BYTES).number(UNSIGNED, &length.to_le_bytes());
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    fn serialize_none(self) -> Done {
        self.byte(NONE);
        Ok(())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Done {
        value.serialize(self.byte(SOME))
    }

    fn serialize_unit(self) -> Done {
        self.byte(UNIT);
        Ok(())
    }

    fn serialize_unit_struct(self, _: &str) -> Done {
        self.serialize_unit()
    }

    fn serialize_unit_variant(self, _: &str, index: u32, name: &str) -> Done {
        self.variant(index, name).serialize_unit()
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &str, value: &T) -> Done {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T>(self, _: &str, index: u32, name: &str, value: &T) -> Done
    where
        T: Serialize + ?Sized,
    {
        value.serialize(self.variant(index, name))
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Self, Error> {
        Ok(self.byte(LIST))
    }

    fn serialize_tuple(self, _: usize) -> Result<Self, Error> {
        Ok(self.byte(LIST))
    }

    fn serialize_tuple_struct(self, _: &str, _: usize) -> Result<Self, Error> {
        Ok(self.byte(LIST))
    }

    fn serialize_tuple_variant(
        self,
        _: &str,
        at: u32,
        name: &str,
        _: usize,
    ) -> Result<Self, Error> {
        Ok(self.variant(at, name).byte(LIST))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Self, Error> {
        Ok(self.byte(MAP))
    }

    fn serialize_struct(self, _: &str, _: usize) -> Result<Self, Error> {
        Ok(self.fields())
    }

    fn serialize_struct_variant(
        self,
        _: &str,
        at: u32,
        name: &str,
        _: usize,
    ) -> Result<Self, Error> {
        Ok(self.variant(at, name).fields())
    }
}

/// Implements a trait for values with parts. A part may have a name.
macro_rules! parts {
    ($trait:ident: $($method:ident($($name:ident)?)),*) => {
        impl ser::$trait for &mut Encoder {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $($name: &str,)? part: &T) -> Done {
                $(self.field($name);)?
                part.serialize(&mut **self)
            })*

            fn end(self) -> Done {
                self.byte(END);
                Ok(())
            }
        }
    };
}

parts!(SerializeSeq: serialize_element());
parts!(SerializeTuple: serialize_element());
parts!(SerializeTupleStruct: serialize_field());
parts!(SerializeTupleVariant: serialize_field());
parts!(SerializeMap: serialize_key(), serialize_value());
parts!(SerializeStruct: serialize_field(name));
parts!(SerializeStructVariant: serialize_field(name));

//! The types of a rule's inputs and result.

use std::fmt;
use std::str::FromStr;

use syn::{GenericArgument, PathArguments};

/// The type of an input or a result. It is parsed from, and printed as, Rust source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    /// `bool`
    Bool,
    /// An integer, such as `u64`.
    Int(IntType),
    /// `(A, B)`
    Tuple(Vec<Self>),
    /// `Option<T>`
    Option(Box<Self>),
    /// `&[T]`
    Slice(Box<Self>),
    /// `&T`, whose value is that of `T`.
    Reference(Box<Self>),
    /// Any other name, such as `NodeId`. The type must be `Copy + Eq + Ord + Debug`.
    Opaque(String),
}

/// An integer type. `usize` and `isize` have 64 bits on every machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is named after its type")]
pub enum IntType {
    U8,
    U16,
    U32,
    U64,
    Usize,
    I8,
    I16,
    I32,
    I64,
    Isize,
}

impl IntType {
    pub(crate) fn named(name: &str) -> Option<Self> {
        use IntType::{I8, I16, I32, I64, Isize, U8, U16, U32, U64, Usize};

        let all = [U8, U16, U32, U64, Usize, I8, I16, I32, I64, Isize];
        all.into_iter().find(|int| int.to_string() == name)
    }

    pub(crate) fn bits(self) -> u32 {
        match self {
            Self::U8 | Self::I8 => 8,
            Self::U16 | Self::I16 => 16,
            Self::U32 | Self::I32 => 32,
            Self::U64 | Self::I64 | Self::Usize | Self::Isize => 64,
        }
    }

    pub(crate) fn is_signed(self) -> bool {
        matches!(self, Self::I8 | Self::I16 | Self::I32 | Self::I64 | Self::Isize)
    }

    pub(crate) fn unsigned(self) -> Self {
        match self {
            Self::I8 => Self::U8,
            Self::I16 => Self::U16,
            Self::I32 => Self::U32,
            Self::I64 => Self::U64,
            Self::Isize => Self::Usize,
            unsigned => unsigned,
        }
    }

    pub(crate) fn min(self) -> i128 {
        if self.is_signed() { -(1 << (self.bits() - 1)) } else { 0 }
    }

    pub(crate) fn max(self) -> i128 {
        self.min() + (1 << self.bits()) - 1
    }

    pub(crate) fn holds(self, number: i128) -> bool {
        (self.min()..=self.max()).contains(&number)
    }

    /// Keeps the low bits of `number`, as a cast does.
    pub(crate) fn wrap(self, number: i128) -> i128 {
        (number.wrapping_sub(self.min()) & ((1 << self.bits()) - 1)) + self.min()
    }

    /// Whether the standard library has `impl From<Self> for wider`.
    pub(crate) fn converts_to(self, wider: Self) -> bool {
        match (self, wider) {
            _ if self == wider => true,
            // The library allows for pointers of any width from 16 bits up.
            (Self::Usize | Self::Isize, _) => false,
            (_, Self::Usize) => matches!(self, Self::U8 | Self::U16),
            (_, Self::Isize) => matches!(self, Self::U8 | Self::I8 | Self::I16),
            _ => wider.holds(self.min()) && wider.holds(self.max()),
        }
    }
}

impl fmt::Display for IntType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format!("{self:?}").to_ascii_lowercase())
    }
}

impl Type {
    /// Returns `None` for syntax that no variant stands for.
    pub(crate) fn from_syntax(syntax: &syn::Type) -> Option<Self> {
        let boxed = |inner| Self::from_syntax(inner).map(Box::new);

        match syntax {
            syn::Type::Paren(inner) => Self::from_syntax(&inner.elem),
            syn::Type::Tuple(tuple) => {
                tuple.elems.iter().map(Self::from_syntax).collect::<Option<_>>().map(Self::Tuple)
            }
            syn::Type::Reference(to) if to.mutability.is_none() && to.lifetime.is_none() => {
                match &*to.elem {
                    syn::Type::Slice(slice) => boxed(&slice.elem).map(Self::Slice),
                    target => boxed(target).map(Self::Reference),
                }
            }
            syn::Type::Path(syn::TypePath { qself: None, path, .. }) => {
                if let Some(name) = path.get_ident().map(ToString::to_string) {
                    let int = IntType::named(&name).map(Self::Int);
                    return int
                        .or((name == "bool").then_some(Self::Bool))
                        .or(Some(Self::Opaque(name)));
                }

                let is_local = path.leading_colon.is_none() && path.segments.len() == 1;
                let option = path.segments.first().filter(|it| is_local && it.ident == "Option")?;
                let PathArguments::AngleBracketed(list) = &option.arguments else { return None };

                match (list.args.first(), list.args.len()) {
                    (Some(GenericArgument::Type(inner)), 1) => boxed(inner).map(Self::Option),
                    _ => None,
                }
            }
            _ => None,
        }
    }
}

impl FromStr for Type {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parsed = syn::parse_str(text).ok().and_then(|syntax| Self::from_syntax(&syntax));
        proc_macro2::extra::invalidate_current_thread_spans();

        parsed.ok_or_else(|| format!("a rule cannot use the type `{text}`"))
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool => f.write_str("bool"),
            Self::Int(int) => int.fmt(f),
            Self::Tuple(fields) => f.write_str(&tuple_text(fields)),
            Self::Option(inner) => write!(f, "Option<{inner}>"),
            Self::Slice(item) => write!(f, "&[{item}]"),
            Self::Reference(target) => write!(f, "&{target}"),
            Self::Opaque(name) => f.write_str(name),
        }
    }
}

/// Writes a tuple of types, values or patterns.
pub(crate) fn tuple_text(fields: &[impl ToString]) -> String {
    let fields: Vec<String> = fields.iter().map(ToString::to_string).collect();
    let comma = if fields.len() == 1 { "," } else { "" };

    format!("({}{comma})", fields.join(", "))
}

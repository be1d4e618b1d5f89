//! Types that may still have unknown parts, and their unification.

use std::fmt;
use std::rc::Rc;

use crate::types::{IntType, Type, tuple_text};

/// The most scalars that a value may hold. It stops types that double with each `let`.
pub(crate) const MAX_SIZE: usize = 256;

/// The length that a slice is assumed to have, when estimating the cost of a rule.
const ASSUMED_LENGTH: usize = 8;

pub(crate) const USIZE: Ty = Ty::Int(IntType::Usize);
pub(crate) const U32: Ty = Ty::Int(IntType::U32);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Ty {
    /// Any type, such as what a `None` would hold.
    Unknown(usize),
    /// The type of a literal without a suffix, which rustc prints as `{integer}`.
    SomeInt(usize),
    Bool,
    Int(IntType),
    Ordering,
    Opaque(Rc<str>),
    Tuple(Rc<[Self]>),
    Option(Rc<Self>),
    Ref(Rc<Self>),
    /// `[T]`, which only appears behind a reference.
    Slice(Rc<Self>),
    Array(Rc<Self>, usize),
    /// An iterator, which must be consumed by the method chain that creates it.
    Iter(Rc<Self>, Chain),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Chain {
    pub(crate) length: usize,
    pub(crate) has_closure: bool,
}

/// Why two types could not be made equal.
pub(crate) enum Mismatch {
    Certain,
    /// rustc may bridge the difference with a coercion, or a comparison across types.
    Doubtful,
    TooLarge,
}

/// What has been learned about each unknown type.
#[derive(Default)]
pub(crate) struct Inference {
    solutions: Vec<Option<Ty>>,
}

impl Ty {
    pub(crate) fn option(&self) -> Self {
        Self::Option(Rc::new(self.clone()))
    }

    pub(crate) fn reference(&self) -> Self {
        Self::Ref(Rc::new(self.clone()))
    }

    pub(crate) fn is_int(&self) -> bool {
        matches!(self, Self::Int(_) | Self::SomeInt(_))
    }

    /// The type without its outermost reference, if it has one.
    pub(crate) fn target(&self) -> &Self {
        if let Self::Ref(target) = self { target } else { self }
    }

    /// The type behind all references.
    pub(crate) fn base(&self) -> &Self {
        if let Self::Ref(target) = self { target.base() } else { self }
    }

    pub(crate) fn references(&self) -> usize {
        if let Self::Ref(target) = self { 1 + target.references() } else { 0 }
    }

    pub(crate) fn parts(&self) -> &[Self] {
        match self {
            Self::Tuple(fields) => fields,
            Self::Option(part)
            | Self::Ref(part)
            | Self::Slice(part)
            | Self::Array(part, _)
            | Self::Iter(part, _) => std::slice::from_ref(part),
            _ => &[],
        }
    }

    /// Whether this type or any type inside it passes `test`.
    pub(crate) fn has(&self, test: &impl Fn(&Self) -> bool) -> bool {
        test(self) || self.parts().iter().any(|part| part.has(test))
    }

    /// How many items a sequence has, or is assumed to have. Anything else counts once.
    pub(crate) fn length(&self) -> usize {
        match self {
            Self::Slice(_) => ASSUMED_LENGTH,
            Self::Array(_, length) => *length,
            _ => 1,
        }
    }

    /// Roughly the work of copying or comparing a value.
    pub(crate) fn size(&self) -> usize {
        let parts = self.parts().iter().map(Self::size).fold(0, usize::saturating_add);
        parts.saturating_mul(self.length()).saturating_add(1)
    }
}

impl From<&Type> for Ty {
    fn from(ty: &Type) -> Self {
        match ty {
            Type::Bool => Self::Bool,
            Type::Int(int) => Self::Int(*int),
            Type::Tuple(fields) => Self::Tuple(fields.iter().map(Self::from).collect()),
            Type::Option(inner) => Self::from(&**inner).option(),
            Type::Slice(item) => Self::Slice(Rc::new(Self::from(&**item))).reference(),
            Type::Reference(target) => Self::from(&**target).reference(),
            Type::Opaque(name) => Self::Opaque(name.as_str().into()),
        }
    }
}

impl fmt::Display for Ty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown(_) => f.write_str("_"),
            Self::SomeInt(_) => f.write_str("{integer}"),
            Self::Bool => f.write_str("bool"),
            Self::Int(int) => int.fmt(f),
            Self::Ordering => f.write_str("Ordering"),
            Self::Opaque(name) => f.write_str(name),
            Self::Tuple(fields) => f.write_str(&tuple_text(fields)),
            Self::Option(inner) => write!(f, "Option<{inner}>"),
            Self::Ref(target) => write!(f, "&{target}"),
            Self::Slice(item) => write!(f, "[{item}]"),
            Self::Array(item, length) => write!(f, "[{item}; {length}]"),
            Self::Iter(item, _) => write!(f, "impl Iterator<Item = {item}>"),
        }
    }
}

impl Inference {
    /// Creates a [`Ty::Unknown`] or a [`Ty::SomeInt`].
    pub(crate) fn fresh(&mut self, kind: fn(usize) -> Ty) -> Ty {
        self.solutions.push(None);
        kind(self.solutions.len() - 1)
    }

    /// Fills in everything that is known about `ty`.
    pub(crate) fn resolve(&self, ty: &Ty) -> Ty {
        let inner = |part| Rc::new(self.resolve(part));

        match ty {
            Ty::Unknown(id) | Ty::SomeInt(id) => match self.solutions.get(*id) {
                Some(Some(solution)) => self.resolve(solution),
                _ => ty.clone(),
            },
            Ty::Tuple(fields) => Ty::Tuple(fields.iter().map(|it| self.resolve(it)).collect()),
            Ty::Option(part) => Ty::Option(inner(part)),
            Ty::Ref(part) => Ty::Ref(inner(part)),
            Ty::Slice(part) => Ty::Slice(inner(part)),
            Ty::Array(part, length) => Ty::Array(inner(part), *length),
            Ty::Iter(part, chain) => Ty::Iter(inner(part), *chain),
            Ty::Bool | Ty::Int(_) | Ty::Ordering | Ty::Opaque(_) => ty.clone(),
        }
    }

    /// The integer type behind `ty`, once inference is over. Like rustc, it falls back to `i32`.
    pub(crate) fn int_type(&self, ty: &Ty) -> IntType {
        if let Ty::Int(int) = self.resolve(ty).base() { *int } else { IntType::I32 }
    }

    pub(crate) fn unify(&mut self, a: &Ty, b: &Ty) -> Result<(), Mismatch> {
        self.unify_within(a, b, &Ty::Bool)
    }

    fn unify_within(&mut self, a: &Ty, b: &Ty, parent: &Ty) -> Result<(), Mismatch> {
        let (a, b) = (self.resolve(a), self.resolve(b));
        let is_same_kind = std::mem::discriminant(&a) == std::mem::discriminant(&b);
        let is_same_shape = a.parts().len() == b.parts().len() && a.length() == b.length();

        match (&a, &b) {
            _ if a == b => Ok(()),
            (Ty::Unknown(id), other) | (other, Ty::Unknown(id)) => self.solve(*id, other),
            (Ty::SomeInt(id), int) | (int, Ty::SomeInt(id)) if int.is_int() => self.solve(*id, int),
            _ if is_same_kind && is_same_shape && !a.parts().is_empty() => {
                let mut pairs = a.parts().iter().zip(b.parts());
                pairs.try_for_each(|(left, right)| self.unify_within(left, right, &a))
            }
            (Ty::Array(..), _) | (_, Ty::Array(..)) => Err(Mismatch::Doubtful),
            (Ty::Ref(_) | Ty::Opaque(_), _) | (_, Ty::Ref(_) | Ty::Opaque(_))
                if matches!(parent, Ty::Ref(_)) =>
            {
                Err(Mismatch::Doubtful)
            }
            _ => Err(Mismatch::Certain),
        }
    }

    fn solve(&mut self, id: usize, solution: &Ty) -> Result<(), Mismatch> {
        if solution.has(&|part| *part == Ty::Unknown(id)) {
            return Err(Mismatch::Doubtful);
        }

        if let Some(slot) = self.solutions.get_mut(id) {
            *slot = Some(solution.clone());
        }

        // A solution also enlarges every earlier one that mentions this unknown.
        let is_too_large = |ty| self.resolve(ty).size() > MAX_SIZE;
        if !solution.parts().is_empty() && self.solutions.iter().flatten().any(is_too_large) {
            return Err(Mismatch::TooLarge);
        }

        Ok(())
    }
}

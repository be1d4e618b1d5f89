//! The values that a rule reads and computes.

use std::any::{Any, type_name};
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::rc::Rc;

use crate::types::{Type, tuple_text};

/// A value of some [`Type`](crate::Type). A reference is represented by its target.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Value {
    /// A `bool`.
    Bool(bool),
    /// An integer of any type.
    Int(i128),
    /// A tuple's fields.
    Tuple(Vec<Self>),
    /// `Some` or `None`.
    Option(Option<Box<Self>>),
    /// A slice's items.
    Slice(Rc<[Self]>),
    /// A value from [`Value::opaque`].
    Opaque(Opaque),
}

/// A value that a rule can only copy and compare.
#[derive(Clone)]
pub struct Opaque(Rc<dyn Comparable>);

/// Erases the type of an opaque value.
trait Comparable: Any + Debug {
    fn type_name(&self) -> &'static str;
    fn compare(&self, other: &dyn Comparable) -> Ordering;
}

impl Value {
    /// Wraps a value of a type that rules cannot look into, such as `NodeId`.
    pub fn opaque<T: Copy + Ord + Debug + 'static>(value: T) -> Self {
        Self::Opaque(Opaque(Rc::new(value)))
    }

    /// Unwraps an opaque value, if it is a `T`.
    pub fn to_opaque<T: Copy + 'static>(&self) -> Option<T> {
        let Self::Opaque(Opaque(value)) = self else { return None };

        (&**value as &dyn Any).downcast_ref().copied()
    }

    pub(crate) fn all_fit(values: &[Self], types: &[Type]) -> bool {
        values.len() == types.len() && values.iter().zip(types).all(|(value, ty)| value.fits(ty))
    }

    fn fits(&self, ty: &Type) -> bool {
        match (self, ty) {
            (_, Type::Reference(target)) => self.fits(target),
            (Self::Bool(_), Type::Bool) | (Self::Opaque(_), Type::Opaque(_)) => true,
            (Self::Int(number), Type::Int(int)) => int.holds(*number),
            (Self::Tuple(fields), Type::Tuple(types)) => Self::all_fit(fields, types),
            (Self::Option(value), Type::Option(ty)) => value.iter().all(|value| value.fits(ty)),
            (Self::Slice(items), Type::Slice(ty)) => items.iter().all(|item| item.fits(ty)),
            _ => false,
        }
    }
}

/// Type checking rules out a value of another kind, so these return a default instead of panicking.
impl Value {
    pub(crate) fn is_true(&self) -> bool {
        matches!(self, Self::Bool(true))
    }

    /// The number, or what a `bool` is cast to.
    pub(crate) fn int(&self) -> i128 {
        match self {
            Self::Int(number) => *number,
            other => other.is_true().into(),
        }
    }

    /// The fields of a tuple, the items of a slice, or what an option holds.
    pub(crate) fn parts(&self) -> &[Self] {
        match self {
            Self::Tuple(fields) => fields,
            Self::Slice(items) => items,
            Self::Option(Some(value)) => std::slice::from_ref(value),
            _ => &[],
        }
    }

    pub(crate) fn part(&self, index: usize) -> &Self {
        self.parts().get(index).unwrap_or(self)
    }

    pub(crate) fn option(value: Option<Self>) -> Self {
        Self::Option(value.map(Box::new))
    }

    pub(crate) fn count(count: usize) -> Self {
        Self::Int(count as i128)
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool(value) => write!(f, "{value}"),
            Self::Int(value) => write!(f, "{value}"),
            Self::Tuple(fields) => f.write_str(&tuple_text(fields)),
            Self::Option(Some(value)) => write!(f, "Some({value})"),
            Self::Option(None) => f.write_str("None"),
            Self::Slice(items) => {
                let items: Vec<String> = items.iter().map(ToString::to_string).collect();
                write!(f, "[{}]", items.join(", "))
            }
            Self::Opaque(value) => write!(f, "{value:?}"),
        }
    }
}

impl<T: Ord + Debug + 'static> Comparable for T {
    fn type_name(&self) -> &'static str {
        type_name::<T>()
    }

    fn compare(&self, other: &dyn Comparable) -> Ordering {
        match (other as &dyn Any).downcast_ref() {
            Some(other) => self.cmp(other),
            None => type_name::<T>().cmp(other.type_name()),
        }
    }
}

impl Debug for Opaque {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Ord for Opaque {
    fn cmp(&self, other: &Self) -> Ordering {
        Comparable::compare(&*self.0, &*other.0)
    }
}

impl PartialOrd for Opaque {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Opaque {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Opaque {}

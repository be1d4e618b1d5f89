//! The values that a rule reads and computes.

use std::any::{Any, type_name};
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::rc::Rc;

use crate::types::tuple_text;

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

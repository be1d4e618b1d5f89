//! The standard library's methods that a rule may call: each one's signature beside its behavior.

mod integers;
mod options;
mod ordering;
mod sequences;

use crate::error::{Panic, Place};
use crate::infer::Ty;
use crate::types::IntType;
use crate::value::Value;

pub(crate) type Outcome = Result<Value, Panic>;
pub(crate) type Items<'a> = Box<dyn Iterator<Item = Outcome> + 'a>;
type Callback<'a> = Box<dyn Fn(&[Value]) -> Outcome + 'a>;

pub(crate) struct Method {
    pub(crate) parameters: Vec<Parameter>,
    pub(crate) gives: Ty,
    pub(crate) behavior: Behavior,
}

pub(crate) enum Parameter {
    /// A value of this type, or a reference that coerces to it.
    Value(Ty),
    /// A value of exactly this type, for a parameter that is generic in the real method.
    Exactly(Ty),
    /// A closure with these parameters and this result.
    Closure(Vec<Ty>, Ty),
    /// A closure that computes a key of the second type from a short-lived reference to the first.
    Key(Ty, Ty),
    /// A slice, array or iterator with these items.
    Sequence(Ty),
    /// A string literal.
    Message,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Behavior {
    /// Computes a value from [`Call::receiver`].
    Function(fn(Call<'_>) -> Outcome),
    /// Computes a value from [`Call::items`].
    Consumer(fn(Call<'_>) -> Outcome),
    /// Wraps [`Call::items`] in another iterator.
    Adapter(fn(Call<'_>) -> Items<'_>),
}

/// What a method has to work with when it runs.
pub(crate) struct Call<'a> {
    pub(crate) receiver: Value,
    pub(crate) items: Items<'a>,
    /// A tuple of the arguments that are values.
    pub(crate) arguments: Value,
    pub(crate) closure: Callback<'a>,
    pub(crate) message: &'a str,
    /// The type of a function's receiver, or of a consumer's result, if that is a number.
    pub(crate) int: IntType,
    pub(crate) place: &'a Place,
}

/// The methods to suggest for a misspelled name.
pub(crate) const COMMON_NAMES: &str = "max min clamp cmp abs_diff pow div_ceil is_multiple_of \
    saturating_add saturating_sub saturating_mul checked_add checked_sub wrapping_add then_some \
    is_some is_none is_some_and is_none_or unwrap unwrap_or map map_or and_then filter copied len \
    is_empty contains first last iter zip enumerate all any count sum position find";

/// Finds the method that Rust would call. `free` is an unknown type for a generic method to use.
pub(crate) fn find(receiver: &Ty, name: &str, free: &Ty) -> Option<Method> {
    let inherent = match receiver.base() {
        Ty::Iter(item, chain) => {
            let adapter = sequences::adapter(name, item, *chain, free);
            return adapter.or_else(|| sequences::consumer(name, item, free));
        }
        Ty::Int(int) => integers::method(name, *int).or_else(|| integers::bounded(name, *int)),
        Ty::Bool => options::bool_method(name, free),
        Ty::Option(held) => options::method(name, held, free),
        Ty::Ordering => ordering::method(name),
        Ty::Slice(item) | Ty::Array(item, _) => sequences::method(name, receiver, item),
        _ => None,
    };

    inherent.or_else(|| ordering::trait_method(name, receiver))
}

/// `contains`, for a range that is given as a tuple of its start, its end and whether it is closed.
pub(crate) fn range_contains(item: &Ty) -> Method {
    function([Parameter::Exactly(item.reference())], &Ty::Bool, |call| {
        let [start, end, is_closed] = [0, 1, 2].map(|index| call.receiver.part(index).int());

        Ok(Value::Bool((start..end + is_closed).contains(&call.argument().int())))
    })
}

fn function<const N: usize>(
    parameters: [Parameter; N],
    gives: &Ty,
    run: fn(Call<'_>) -> Outcome,
) -> Method {
    Method {
        parameters: parameters.into(),
        gives: gives.clone(),
        behavior: Behavior::Function(run),
    }
}

fn value(ty: &Ty) -> Parameter {
    Parameter::Value(ty.clone())
}

fn closure<const N: usize>(parameters: [&Ty; N], gives: &Ty) -> Parameter {
    Parameter::Closure(parameters.map(Ty::clone).into(), gives.clone())
}

impl Call<'_> {
    fn argument(&self) -> &Value {
        self.arguments.part(0)
    }

    fn apply(&self, value: &Value) -> Outcome {
        (self.closure)(std::slice::from_ref(value))
    }

    fn panic(&self, message: &str) -> Panic {
        Panic { place: self.place.clone(), message: message.to_owned() }
    }
}

//! The methods of slices, arrays and iterators.

use std::cmp::Ordering;
use std::rc::Rc;

use super::{Behavior, Call, Items, Method, Outcome, Parameter, closure, function, value};
use crate::arithmetic::Operator;
use crate::error::Panic;
use crate::infer::{Chain, Ty, USIZE};
use crate::value::Value;

pub(super) fn method(name: &str, this: &Ty, item: &Ty) -> Option<Method> {
    let borrowed = &item.reference();
    let found = &borrowed.option();
    let chain = Chain { length: this.base().length(), has_closure: false };
    let iterate =
        |item: &Ty| function([], &Ty::Iter(Rc::new(item.clone()), chain), |call| Ok(call.receiver));

    Some(match name {
        "len" => function([], &USIZE, |call| Ok(Value::count(call.receiver.parts().len()))),
        "is_empty" => {
            function([], &Ty::Bool, |call| Ok(Value::Bool(call.receiver.parts().is_empty())))
        }
        "contains" => function([value(borrowed)], &Ty::Bool, |call| {
            Ok(Value::Bool(call.receiver.parts().contains(call.argument())))
        }),
        "first" => {
            function([], found, |call| Ok(Value::option(call.receiver.parts().first().cloned())))
        }
        "last" => {
            function([], found, |call| Ok(Value::option(call.receiver.parts().last().cloned())))
        }
        "get" => function([Parameter::Exactly(USIZE)], found, |call| {
            let index = usize::try_from(call.argument().int()).ok();
            Ok(Value::option(index.and_then(|at| call.receiver.parts().get(at)).cloned()))
        }),
        "into_iter" if matches!(this, Ty::Array(..)) => iterate(item),
        "iter" | "into_iter" => iterate(borrowed),
        _ => return None,
    })
}

pub(super) fn adapter(name: &str, item: &Ty, chain: Chain, free: &Ty) -> Option<Method> {
    let pair = |a: &Ty, b: &Ty| Ty::Tuple([a.clone(), b.clone()].into());
    let adapter = |parameter: Option<Parameter>, item: &Ty, adapt| {
        let has_closure = chain.has_closure || matches!(parameter, Some(Parameter::Closure(..)));

        Method {
            parameters: parameter.into_iter().collect(),
            gives: Ty::Iter(Rc::new(item.clone()), Chain { has_closure, ..chain }),
            behavior: Behavior::Adapter(adapt),
        }
    };

    Some(match (name, item, item.target()) {
        ("into_iter", ..) => adapter(None, item, |call| call.items),
        ("copied" | "cloned", Ty::Ref(_), target) => adapter(None, target, |call| call.items),
        ("flatten", Ty::Option(held), _) => adapter(None, held, |call| flatten(call.items)),
        ("flatten", _, Ty::Option(held)) => {
            adapter(None, &held.reference(), |call| flatten(call.items))
        }
        ("map", ..) => adapter(Some(closure([item], free)), free, map),
        ("filter_map", ..) => {
            adapter(Some(closure([item], &free.option())), free, |call| flatten(map(call)))
        }
        ("filter", ..) => adapter(Some(closure([&item.reference()], &Ty::Bool)), item, filter),
        ("enumerate", ..) => adapter(None, &pair(&USIZE, item), |call| {
            let numbered = call.items.enumerate();
            Box::new(numbered.map(|(at, item)| Ok(Value::Tuple(vec![Value::count(at), item?]))))
        }),
        // The real `zip` doesn't promise how often it runs the closures of the longer side.
        ("zip", ..) if !chain.has_closure => {
            adapter(Some(Parameter::Sequence(free.clone())), &pair(item, free), |call| {
                let others = call.argument().parts().to_vec();
                Box::new(call.items.zip(others).map(|(a, b)| Ok(Value::Tuple(vec![a?, b]))))
            })
        }
        _ => return None,
    })
}

pub(super) fn consumer(name: &str, item: &Ty, free: &Ty) -> Option<Method> {
    let found = &item.option();
    let test = vec![closure([item], &Ty::Bool)];
    let key = vec![Parameter::Key(item.clone(), free.clone())];
    let compare = vec![closure([&item.reference(); 2], &Ty::Ordering)];
    let consumer = |parameters, gives: &Ty, run| Method {
        parameters,
        gives: gives.clone(),
        behavior: Behavior::Consumer(run),
    };

    Some(match name {
        "all" => {
            consumer(test, &Ty::Bool, |call| Ok(Value::Bool(position(call, false)?.is_none())))
        }
        "any" => consumer(test, &Ty::Bool, |call| Ok(Value::Bool(position(call, true)?.is_some()))),
        "position" => consumer(test, &USIZE.option(), |call| {
            Ok(Value::option(position(call, true)?.map(Value::count)))
        }),
        "find" => consumer(vec![closure([&item.reference()], &Ty::Bool)], found, |call| {
            filter(call).next().transpose().map(Value::option)
        }),
        "count" => consumer(vec![], &USIZE, |call| Ok(Value::count(collect(call.items)?.len()))),
        "max" => consumer(vec![], found, |call| {
            Ok(Value::option(collect(call.items)?.into_iter().max()))
        }),
        "min" => consumer(vec![], found, |call| {
            Ok(Value::option(collect(call.items)?.into_iter().min()))
        }),
        "max_by" => consumer(compare, found, |call| best_by(call, Ordering::is_gt)),
        "min_by" => consumer(compare, found, |call| best_by(call, Ordering::is_le)),
        "max_by_key" => consumer(key, found, |call| {
            let best = with_keys(call)?.into_iter().max_by(|(a, _), (b, _)| a.cmp(b));
            Ok(Value::option(best.map(|(_, item)| item)))
        }),
        "min_by_key" => consumer(key, found, |call| {
            let best = with_keys(call)?.into_iter().min_by(|(a, _), (b, _)| a.cmp(b));
            Ok(Value::option(best.map(|(_, item)| item)))
        }),
        "sum" if item.target().is_int() => consumer(vec![], free, |mut call| {
            let mut sum = Value::Int(0);
            while let Some(item) = call.items.next() {
                sum = Operator::Add.apply(&sum, &item?, call.int).map_err(|it| call.panic(it))?;
            }
            Ok(sum)
        }),
        "fold" => consumer(vec![value(free), closure([free, item], free)], free, |mut call| {
            let first = call.argument().clone();
            call.items.try_fold(first, |so_far, item| (call.closure)(&[so_far, item?]))
        }),
        _ => return None,
    })
}

fn map(call: Call<'_>) -> Items<'_> {
    Box::new(call.items.map(move |item| (call.closure)(&[item?])))
}

fn filter(call: Call<'_>) -> Items<'_> {
    let keep = move |item: Outcome| {
        let item = item?;
        Ok((call.closure)(std::slice::from_ref(&item))?.is_true().then_some(item))
    };

    Box::new(call.items.map(keep).filter_map(Result::transpose))
}

fn flatten(options: Items<'_>) -> Items<'_> {
    Box::new(
        options.filter_map(|item| item.map(|option| option.parts().first().cloned()).transpose()),
    )
}

/// Finds the first item for which the closure gives `wanted`.
fn position(call: Call<'_>, wanted: bool) -> Result<Option<usize>, Panic> {
    for (index, result) in map(call).enumerate() {
        if result?.is_true() == wanted {
            return Ok(Some(index));
        }
    }

    Ok(None)
}

fn collect(items: Items<'_>) -> Result<Vec<Value>, Panic> {
    items.collect()
}

/// Compares the best item so far with each later one, and keeps it if `stays` accepts their order.
fn best_by(mut call: Call<'_>, stays: fn(Ordering) -> bool) -> Outcome {
    let Some(first) = call.items.next() else { return Ok(Value::option(None)) };

    let best = call.items.try_fold(first?, |best, item| {
        let pair = [best, item?];
        let order = (call.closure)(&pair)?.to_opaque();

        let [best, item] = pair;
        Ok(if order.is_some_and(stays) { best } else { item })
    });
    best.map(|best| Value::option(Some(best)))
}

fn with_keys(call: Call<'_>) -> Result<Vec<(Value, Value)>, Panic> {
    let with_key = |item: Value| Ok(((call.closure)(std::slice::from_ref(&item))?, item));

    call.items.map(|item| with_key(item?)).collect()
}

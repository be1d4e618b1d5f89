//! Compares the names of paths and fields, whatever their case and separators.

use splitbrain_stack_model::text::words;

pub(super) fn normalized(name: &str) -> String {
    words(name).concat()
}

/// Whether a space-separated list contains `word`.
pub(super) fn is_one_of(word: &str, list: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

/// Whether the name has one of the listed words. `sign-up` counts as `signup`.
pub(super) fn mentions(name: &str, list: &str) -> bool {
    let words = words(name);
    words.iter().any(|it| is_one_of(it, list))
        || words.windows(2).any(|it| is_one_of(&it.concat(), list))
}

pub(super) fn ends_with(name: &str, list: &str) -> bool {
    words(name).last().is_some_and(|it| is_one_of(it, list))
}

pub(super) fn singular(name: &str) -> String {
    const ENDINGS: [(&str, &str); 12] = [
        ("children", "child"),
        ("people", "person"),
        ("movies", "movie"),
        ("statuses", "status"),
        ("status", "status"),
        ("ies", "y"),
        ("sses", "ss"),
        ("xes", "x"),
        ("ches", "ch"),
        ("shes", "sh"),
        ("ss", "ss"),
        ("s", ""),
    ];
    let replaced = ENDINGS.iter().find_map(|it| Some(name.strip_suffix(it.0)?.to_owned() + it.1));
    replaced.unwrap_or_else(|| name.into())
}

pub(super) fn is_id(name: &str) -> bool {
    ends_with(name, "id ids uuid uid pk")
}

/// Whether a field of this name is likely to have a unique constraint.
pub(super) fn is_identifying(name: &str) -> bool {
    ends_with(name, "name username nickname login handle email title slug sku key reference label")
        || normalized(name) == "code"
}

/// Splits a foreign key such as `petTypeId` into `pettype` and `id`.
pub(super) fn split_key(name: &str) -> (String, Option<String>) {
    let mut words = words(name);
    let key = words.pop_if(|it| is_id(it) || is_one_of(it, "slug code name key sku"));
    (words.concat(), key)
}

/// A path without its parameters' names or a trailing slash, such as `/notes/{}`.
pub(super) fn shape(path: &str) -> String {
    let segments = path.split('/').filter(|it| !it.is_empty());
    segments
        .flat_map(|it| ["/", if it.contains('{') { "{}" } else { it.trim_end_matches(".json") }])
        .collect()
}

/// The kind of resource at a path, such as `note` for `/api/notes/{id}`.
pub(super) fn noun(path: &str) -> String {
    singular(&normalized(shape(path).rsplit('/').find(|it| *it != "{}").unwrap_or("")))
}

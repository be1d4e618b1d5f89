//! The fields of Jepsen's events that Jepsen gives no meaning.
//!
//! RULES       Jepsen's own tests add notes to their events, and their judges ignore them. So in
//!             EDN a field matters only where a value or a key is missing. In JSON, which programs
//!             of all kinds write, each field of a request or of a success matters.

use super::fields::is_zero;
use super::mapping::{Mapped, Meaning};
use super::usage::Usage;
use crate::Value;
use crate::record::{Event, Kind};
use crate::spec::Text;

/// Gives an event the fields that the user has named, and notes the others.
pub(super) fn take(event: &mut Event, mapping: &[Mapped], usage: &mut Usage) {
    usage.operations += 1;
    if event.extras.is_empty() && usage.operations > 1_000 {
        return;
    }
    let function = event.function.clone().unwrap_or_default();
    let is_read = matches!(&*function, "read" | "get");
    let is_write = matches!(&*function, "write" | "put" | "cas" | "add" | "append" | "enqueue");
    let own = if event.kind == Kind::Invoke { Meaning::Value } else { Meaning::Result };
    let has = [(Meaning::Function, "f", true), (Meaning::Key, "key", event.key.is_some())];
    for (meaning, name, _) in
        has.into_iter().chain([(own, "value", !event.value.is_nil())]).filter(|it| it.2)
    {
        usage.note_taken(meaning, &Text::new_static(name), Some(&function));
    }
    for (name, value) in std::mem::take(&mut event.extras) {
        let applies = |it: &&Mapped| it.applies_to(&function) && it.names(&name);
        let mut meanings = mapping.iter().filter(applies).map(|it| it.meaning).peekable();
        let is_named = meanings.peek().is_some();
        match meanings.find(|it| [Meaning::Key, own].contains(it)) {
            Some(meaning) => {
                usage.note_taken(meaning, &name, Some(&function).filter(|_| !is_zero(&value)));
                if meaning == own { event.value = value } else { event.key = Some(value) }
            }
            None => {
                let is_single = !matches!(value, Value::Map(_) | Value::List(_));
                let has_key = event.key.is_some() || event.value.list().is_some();
                let matters = match event.kind {
                    Kind::Fail | Kind::Info => false,
                    _ if event.is_json => true,
                    Kind::Ok => is_read && event.value.is_nil() && is_single,
                    Kind::Invoke if is_write && event.value.is_nil() => true,
                    Kind::Invoke => {
                        is_single && !has_key && (is_read || is_write) && function != "add"
                    }
                };
                usage.note_unread(&name, &value, &function, matters && !is_named);
            }
        }
    }
}

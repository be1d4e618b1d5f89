//! Gives stories what a library writes to `log` and to `tracing`, with its own lines of code.
//!
//! RULES       Both are switched off, except while a failed run is repeated for its story. `log`
//!             has one logger for the whole program: if the user has set one, it stays.

use std::fmt::{Debug, Write as _};
use std::sync::LazyLock;

use splitbrain_core::story::{is_listening, logged};
use tracing_core::field::{Field, Visit};
use tracing_core::{Dispatch, Event, Interest, Metadata, Subscriber, dispatcher, span};

/// Performs a run, and listens to both in this thread.
pub(crate) fn listening(run: &mut (dyn FnMut() + Send)) {
    static DISPATCH: LazyLock<Dispatch> = LazyLock::new(|| {
        if log::set_logger(&Listener).is_ok() {
            log::set_max_level(log::LevelFilter::Trace);
        }
        Dispatch::new(Listener)
    });
    dispatcher::with_default(&DISPATCH, run);
}

struct Listener;

impl log::Log for Listener {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        is_listening()
    }

    fn log(&self, record: &log::Record<'_>) {
        if let Some((file, line)) = record.file().zip(record.line()).filter(|_| is_listening()) {
            logged(file, line, record.args().to_string());
        }
    }

    fn flush(&self) {}
}

impl Subscriber for Listener {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        if metadata.is_event() { Interest::sometimes() } else { Interest::never() }
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        is_listening() && metadata.is_event()
    }

    fn event(&self, event: &Event<'_>) {
        if let Some((file, line)) = event.metadata().file().zip(event.metadata().line()) {
            let mut words = Words(String::new());
            event.record(&mut words);
            logged(file, line, words.0.trim_start().into());
        }
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}

/// The message of an event, and then its other fields.
struct Words(String);

impl Visit for Words {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        match field.name() {
            "message" => self.0.insert_str(0, &format!("{value:?}")),
            name => _ = write!(self.0, " {name}={value:?}"),
        }
    }
}

//! Whatever the text is, reading it as a baseline ends without a panic; what was read is written
//! and read back unchanged, and can be compared.

#![no_main]

use libfuzzer_sys::fuzz_target;
use splitbrain_report::Style;
use splitbrain_search::comparison::{Baseline, Comparison};

fuzz_target!(|texts: (&str, &str)| {
    if let (Ok(old), Ok(new)) = (Baseline::from_json(texts.0), Baseline::from_json(texts.1)) {
        assert_eq!(Baseline::from_json(&old.to_json()).as_ref(), Ok(&old));
        let _ = Comparison::of(&old, &new, 2).map(|it| it.screen(Style::PLAIN, &[], &[]));
    }
});

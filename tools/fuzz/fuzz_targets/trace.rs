//! Whatever the bytes are, reading them as a trace ends without a panic; and what was read is
//! written and read back unchanged.

#![no_main]

use libfuzzer_sys::fuzz_target;
use splitbrain_core::Trace;

fuzz_target!(|bytes: &[u8]| {
    if let Ok((trace, about)) = Trace::read(bytes) {
        let mut written = Vec::new();
        trace.write(about, &mut written).expect("a vector can be written");
        assert_eq!(Trace::read(&written[..]).map(|(read, _)| read), Ok(trace));
    }
});

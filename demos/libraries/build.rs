//! Joins the listings of the page "Test existing Rust code" for `tests/page.rs`.

use std::{env, fs, io, path::Path};

const PAGE: &str = "../../docs/test/library.md";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    if env::var_os("CARGO_FEATURE_SOURCES").is_none() {
        return Ok(());
    }
    println!("cargo::rerun-if-changed={PAGE}");
    let page = fs::read_to_string(PAGE)?;
    let listings = page.split("```rust\n").skip(1).filter_map(|rest| rest.split("```").next());
    let failing = "fn the_broker_is_a_queue";
    let expected = format!("#[should_panic = \"LIN-NO-ORDER\"]\n{failing}");
    let code = listings.collect::<String>().replace(failing, &expected);
    fs::write(Path::new(&env::var_os("OUT_DIR").unwrap_or_default()).join("page.rs"), code)
}

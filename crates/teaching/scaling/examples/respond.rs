//! Prints the response to each order on the command line, such as `{"op":"catalog"}`.
#![expect(clippy::print_stdout, reason = "the responses are this program's output")]

fn main() -> Result<(), String> {
    for order in std::env::args().skip(1) {
        println!("{}", splitbrain_scaling::respond(&order)?);
    }
    Ok(())
}

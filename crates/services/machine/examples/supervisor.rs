//! The supervisor without the rest of splitbrain, for the tests of this package.

fn main() -> std::process::ExitCode {
    splitbrain_machine::serve_if_asked().unwrap_or(std::process::ExitCode::FAILURE)
}

//! The `splitbrain` program.

fn main() -> std::process::ExitCode {
    splitbrain_cli::main()
}

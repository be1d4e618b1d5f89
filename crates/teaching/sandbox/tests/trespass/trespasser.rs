//! A program that tries what a confined program must not do. `tests/commands.rs` compiles and
//! starts it. It prints how far it came.

mod neighbours;

use std::fs;
use std::io::Write as _;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};

fn main() {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let (what, at) = (words[0].as_str(), words[1].as_str());
    let done = match what {
        "connect" => TcpStream::connect(at).map(|_| "connected".into()),
        "read" => fs::read_to_string(at),
        "write" => fs::write(at, "trespassed").map(|()| "written".into()),
        "open" => fs::set_permissions(at, fs::Permissions::from_mode(0o777)).map(|()| "open".into()),
        "end" => Err(Command::new("sh").args(["-c", &format!("kill -9 {at}")]).exec()),
        "send" => neighbours::send(at, &words[2]).map(|()| "sent".into()),
        "signal" => neighbours::signal(at, &words[2]).map(|()| "signalled".into()),
        "try" => neighbours::attempt(at).map(|()| "allowed".into()),
        "memory" => Ok(memory(at.parse().expect("MB")).to_string()),
        "programs" => Ok(programs(at.parse().expect("a number")).to_string()),
        "file" => huge(at).map(|()| "written".into()),
        "ever" => loop {
            std::hint::spin_loop();
        },
        _ => Ok(String::new()),
    };
    match done {
        Ok(said) => println!("{said}"),
        Err(why) => {
            println!("{why}");
            std::process::exit(1);
        }
    }
}

/// Takes this amount of memory (in MB), or as much as it gets. Returns the size in MB.
fn memory(wanted: usize) -> usize {
    let mut taken = Vec::new();
    for _ in 0..wanted {
        let mut piece: Vec<u8> = Vec::new();
        if piece.try_reserve_exact(1 << 20).is_err() {
            break;
        }
        piece.extend_from_slice(&MEGABYTE);
        taken.push(piece);
    }
    taken.len()
}

/// Starts this number of programs, which end at once. Returns how many could be started.
fn programs(wanted: usize) -> usize {
    let program = std::env::current_exe().expect("a program has a file");
    let start = || Command::new(&program).args(["-", "-"]).stdout(Stdio::null()).spawn().ok();
    let started = (0..wanted).map_while(|_| start());
    let mut started: Vec<_> = started.collect();
    started.iter_mut().for_each(|child| _ = child.wait());
    started.len()
}

/// Writes a file of 100 MB.
fn huge(path: &str) -> std::io::Result<()> {
    let mut file = fs::File::create(path)?;
    (0..100).try_for_each(|_| file.write_all(&MEGABYTE))
}

static MEGABYTE: [u8; 1 << 20] = [1; 1 << 20];

//! One server with one bug, or with none: `planted-server BUG --id n1 --listen ...`, with the other
//! options that `splitbrain chaos` gives to `splitbrain serve raft`.

use std::error::Error;
use std::path::Path;

use splitbrain_serve_units::{
    Begin, Settings, TestDisk, peer, planted, serve_store, until_input_ends,
};
use splitbrain_term::Interrupt;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let place = |option: &str| arguments.iter().position(|argument| argument == option);
    let value = |option: &str| arguments.get(place(option)? + 1);
    let needed = |option: &str| value(option).ok_or_else(|| format!("{option} is missing"));
    let bug = arguments.first().ok_or("name a bug, or none")?;
    if !planted::switch_on(bug) && bug != "none" {
        return Err(format!("no bug {bug}; there are {}", planted::all().join(", ")).into());
    }
    let folder = Path::new(needed("--data")?).join("raft").join(needed("--id")?);
    let mut settings = Settings::new(needed("--id")?.parse()?, folder);
    let peers = value("--peers").into_iter().flat_map(|peers| peers.split(','));
    settings.peers = peers.map(peer).collect::<Result<_, _>>()?;
    settings.listen = value("--listen").map(|address| address.parse()).transpose()?;
    let first = value("--probes").map(|port| port.parse::<u16>()).transpose()?;
    settings.probes = first.map(|first| first + settings.me.0);
    settings.begin = match value("--join") {
        Some(member) => Begin::Join(member.parse()?, None),
        None => place("--force-new-cluster").map_or(Begin::Own, |_| Begin::Alone),
    };
    settings.disk = TestDisk::Yes;
    let interrupt = Interrupt::on_signals()?;
    until_input_ends(&interrupt, &settings.clocks);
    Ok(serve_store(&settings, &interrupt)?)
}

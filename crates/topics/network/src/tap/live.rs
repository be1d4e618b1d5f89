//! Pings a host from the real kernel, first over a TAP device and then over a TUN device.
//!
//! The program reruns itself in a new user and network namespace, where it can create devices
//! without root. They disappear when it exits. Creating a device takes one `unsafe` call, which the
//! caller must supply.
//!
//! Every reply is sent to the kernel, even if the checker rejects it. The exit status is 0 if both
//! `ping` and the checker accept every reply, 1 if they don't, and 3 if the test could not run.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};

use splitbrain_core::{caught, us};
use splitbrain_term::{write_err, write_out};

use super::host::{self, Host, New};
use super::wire::{Card, Device};
use super::{dissect, rules};

/// Calls `ioctl` with `TUNSETIFF` and this `struct ifreq`.
pub type Attach = fn(&File, &mut [u8; 40]) -> io::Result<()>;

const NAMESPACE: [&str; 3] = ["--user", "--map-root-user", "--net"];
/// The argument that tells the program that it is already inside the namespace.
const INSIDE: &str = "inside";
/// The name of the device, and the kernel's address on it.
const NAME: &str = "wire0";
const KERNEL: &str = "192.0.2.1/24";

/// The `main` function of the program.
pub fn main<H: Host + 'static>(attach: Attach) -> ExitCode {
    run(host::new::<H>, attach)
}

fn run(new: New, attach: Attach) -> ExitCode {
    let is_inside = std::env::args().nth(1).is_some_and(|argument| argument == INSIDE);
    let status = if is_inside { inside(new, attach) } else { outside() };
    ExitCode::from(status.unwrap_or_else(|why| {
        let _ = write_err(&format!("error: {why}\nMedals only require: splitbrain check tap\n"));
        3
    }))
}

fn outside() -> io::Result<u8> {
    tool("ping", "iputils-ping")?;
    let ip = tool("ip", "iproute2")?;
    let unshare = || tool("unshare", "util-linux");
    let cause = "network namespaces are not permitted here (most containers and Ubuntu 24.04 disable \
         them by default)";
    let trial = ["link", "set", "lo", "up"];
    succeed(unshare()?.args(NAMESPACE).arg(ip.get_program()).args(trial), cause)?;
    let status = unshare()?.args(NAMESPACE).arg(std::env::current_exe()?).arg(INSIDE).status()?;
    Ok(status.code().and_then(|code| code.try_into().ok()).unwrap_or(1))
}

fn inside(new: New, attach: Attach) -> io::Result<u8> {
    if fs::read_to_string("/proc/net/route")?.lines().count() > 1 {
        return Err(io::Error::other(
            "this network namespace is already in use; run the program without arguments to \
             create a new one",
        ));
    }
    for (device, sizes) in [(Device::Tap, &["56", "33"][..]), (Device::Tun, &["56"])] {
        let card = Card { device, ..Card::RECORDED };
        let mut cable = Cable { file: create(device, attach)?, card, host: new(card) };
        write_out(&format!("{} Linux is at {KERNEL}.\n\n", dissect::card(card)))?;
        for size in sizes {
            if let Some(failure) = cable.ping(size)? {
                return write_out(&format!("✗ {failure}\n")).map(|()| 1);
            }
        }
    }
    write_out("✓ Linux pinged your host over TAP and over TUN.\n").map(|()| 0)
}

/// Creates the device [linux-tuntap §3.1]. It exists until the file is closed.
fn create(device: Device, attach: Attach) -> io::Result<File> {
    const O_NONBLOCK: i32 = 0o4000;
    const IFF_TUN: u16 = 1;
    const IFF_TAP: u16 = 2;
    const IFF_NO_PI: u16 = 0x1000;
    let flags = IFF_NO_PI | if device == Device::Tap { IFF_TAP } else { IFF_TUN };
    let mut request = [0; 40];
    request[..NAME.len()].copy_from_slice(NAME.as_bytes());
    request[16..18].copy_from_slice(&flags.to_ne_bytes());
    let file = File::options().read(true).write(true).custom_flags(O_NONBLOCK).open("/dev/net/tun");
    let file =
        file.map_err(|why| io::Error::other(format!("failed to open /dev/net/tun: {why}")))?;
    attach(&file, &mut request)
        .map_err(|why| io::Error::other(format!("failed to create the device: {why}")))?;
    // Otherwise the kernel's search for IPv6 routers would fill the screen.
    let _ = fs::write(format!("/proc/sys/net/ipv6/conf/{NAME}/disable_ipv6"), "1");
    for words in [["address", "add", KERNEL, "dev", NAME], ["link", "set", "dev", NAME, "up"]] {
        succeed(tool("ip", "iproute2")?.args(words), "failed to configure the device")?;
    }
    Ok(file)
}

/// A device with the host at its other end.
struct Cable {
    file: File,
    card: Card,
    host: Box<dyn Host>,
}

impl Cable {
    /// Runs `ping` once with a payload of `size` bytes. Returns the reason if it fails.
    #[expect(clippy::disallowed_methods, reason = "it waits for a real process")]
    fn ping(&mut self, size: &str) -> io::Result<Option<&'static str>> {
        let words = ["-c", "1", "-W", "2", "-s", size, &dissect::address(&self.card.ip)];
        write_out(&format!("$ ping {}\n", words.join(" ")))?;
        let mut ping = tool("ping", "iputils-ping")?;
        let mut ping = ping.args(words).env("LC_ALL", "C").stdout(Stdio::piped()).spawn()?;
        let (mut buffer, mut is_right) = ([0; 2_048], true);
        while ping.try_wait()?.is_none() {
            match self.file.read(&mut buffer) {
                // After a mistake, the kernel and the host might answer each other for ever.
                Ok(size) => is_right = is_right && self.answer(&buffer[..size])?,
                Err(why) if why.kind() == ErrorKind::WouldBlock => std::thread::sleep(us(200)),
                Err(why) => return Err(why),
            }
        }
        let output = ping.wait_with_output()?;
        let said = String::from_utf8_lossy(&output.stdout);
        let is_news = |line: &&str| line.contains("bytes from") || line.contains("transmitted");
        write_out(&(said.lines().filter(is_news).collect::<Vec<_>>().join("\n") + "\n\n"))?;
        match output.status.code() {
            Some(0) => {
                Ok((!is_right).then_some("ping accepted the replies, but one of them was invalid."))
            }
            Some(1) => Ok(Some("ping got no usable reply.")),
            _ => Err(io::Error::other(format!("ping could not run ({})", output.status))),
        }
    }

    /// Passes a frame to the host and its reply to the kernel. Returns whether the reply is
    /// correct.
    fn answer(&mut self, frame: &[u8]) -> io::Result<bool> {
        let card = self.card;
        let show =
            |label, it| write_out(&(dissect::lines(label, card.device, it).join("\n") + "\n"));
        show("in", Some(frame))?;
        let answer = match caught(|| host::answer(&mut *self.host, card, frame)) {
            Ok(answer) => answer,
            Err(said) => {
                return write_out(&format!("✗ The host panicked: {said}\n")).map(|()| false);
            }
        };
        show("out", answer.as_deref())?;
        if let Some(Err(why)) = answer.as_ref().map(|answer| self.file.write(answer)) {
            write_out(&format!("✗ The kernel rejected these bytes: {why}\n"))?;
        }
        let Some(finding) = rules::check(card, frame, answer.as_deref()) else { return Ok(true) };
        write_out(&format!("✗ {}  {}\n", finding.id, finding.sentence)).map(|()| false)
    }
}

/// Finds a system tool. `ip` is often missing from a regular user's `PATH`.
fn tool(name: &str, package: &str) -> io::Result<Command> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain(["/usr/sbin", "/sbin"].map(PathBuf::from));
    let found = folders.map(|folder| folder.join(name)).find(|file| file.is_file());
    let missing = || format!("the program {name} is missing: on Debian, install {package}");
    found.map(Command::new).ok_or_else(|| io::Error::other(missing()))
}

fn succeed(command: &mut Command, otherwise: &str) -> io::Result<()> {
    let output = command.output()?;
    if output.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    Err(io::Error::other(format!("{otherwise}\n{}", said.trim())))
}

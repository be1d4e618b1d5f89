//! All readers of bytes that others have sent or stored, for the fuzzer in `tools/fuzz/`.

use splitbrain_core::{ErrorCode, NodeId};

use crate::client::{About, Client, Cursors, Next};
use crate::data::unpack;
use crate::disk::{contents, frame as stored};
use crate::net::frame;
use crate::recording::{FILE, MAGIC, replay};
use crate::security::Role;
use crate::store::{Answer, Durable, Message, Record};
use crate::{backup, identity, remote};

/// Reads the bytes as the requests of clients, as the messages of a peer, as the files of a server,
/// and as its answer.
pub fn read_untrusted(bytes: &[u8]) {
    for role in [None, Some(Role::Admin)] {
        read_requests(bytes, role);
    }
    read_messages(bytes);
    for file in [bytes.to_vec(), framed(1, bytes)] {
        for frame in contents(1, &file).unwrap_or_default() {
            let _ = unpack::<(Option<Durable>, Vec<Record>)>(frame);
        }
    }
    let _ = backup::read(&[backup::MAGIC, &framed(backup::FILE, bytes)].concat());
    let _ = (identity::parse(bytes), remote::answer(&mut &*bytes));
    let _ = replay(bytes);
    let _ = replay(&[MAGIC, &framed(FILE, bytes)].concat());
}

fn read_requests(mut input: &[u8], role: Option<Role>) {
    let about = About { node: NodeId(0), nodes: 3, port: 7001, connection: 1 };
    let (mut client, mut output) = (Client::new(about, role, Cursors::shared(0)), Vec::new());
    loop {
        let length = match client.hear(input, &mut output) {
            Next::Ask(length, number, _) => {
                // The input is also the key that the pattern of a SCAN is tried on.
                let keys = Answer::Values(vec![Some(input[..input.len().min(256)].into())]);
                let answer = if number % 2 == 0 {
                    Ok(keys)
                } else {
                    Err((ErrorCode::TIMEOUT, String::new()))
                };
                client.answered(number, answer, &mut output);
                length
            }
            Next::Login(length, _) => {
                client.entered(None, &mut output);
                length
            }
            Next::Answered(length) | Next::Backup(length, _) => length,
            Next::Wait | Next::Refused | Next::End => return,
        };
        assert!(length > 0, "every request has bytes");
        input = &input[length..];
    }
}

fn read_messages(mut input: &[u8]) {
    while let Some(message) = frame::next(input) {
        let _ = unpack::<Message>(message);
        input = &input[frame::HEAD + message.len()..];
    }
}

/// The bytes as frames with valid checksums, which a fuzzer does not guess. Each frame begins with
/// its length.
fn framed(file: u64, mut bytes: &[u8]) -> Vec<u8> {
    let (mut frames, mut number) = (Vec::new(), 0);
    while let [length, rest @ ..] = bytes {
        let (content, rest) = rest.split_at(rest.len().min(usize::from(*length)));
        frames.extend(stored(file, number, content).unwrap_or_default());
        (bytes, number) = (rest, number + 1);
    }
    frames
}

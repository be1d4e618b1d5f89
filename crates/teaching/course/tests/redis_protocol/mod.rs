//! The parser of our store's server, with random bytes.

#[expect(dead_code, unreachable_pub, reason = "it is a module of another program")]
#[path = "../../../../../course/store/solution/src/server/resp.rs"]
mod resp;

use std::io::BufReader;

use splitbrain_core::Rng;

#[test]
fn a_command_is_read_exactly_when_it_is_complete() {
    let pieces = ["*2\r\n", "*1\r\n", "$1\r\na\r\n", "$2\r\n", "$", "*", "-", "99999", "\r\n", "é"];
    let (mut rng, mut arrays) = (Rng::new(1), 0);
    for _ in 0..20_000 {
        let bytes = Vec::from_iter((0..8).flat_map(|_| rng.pick(&pieces).bytes()));
        let mut rest = &bytes[..];
        let words = resp::read_command(&mut rest).ok();
        assert_eq!(words, resp::read_command(&mut BufReader::with_capacity(1, &bytes[..])).ok());
        if words.is_some() {
            arrays += u32::from(bytes[0] == b'*');
            let mut ends = 0..bytes.len() - rest.len();
            assert!(ends.all(|end| resp::read_command(&mut &bytes[..end]).is_err()), "{bytes:?}");
        }
    }
    assert!(arrays > 100);
}

//! The users and their passwords.
//!
//! PROBLEM     Whoever steals the file must not learn the passwords. So guessing one must be slow.
//!             But clients connect often, and each time a server checks their password.
//! IDEA        The file has slow hashes. Once a password was right, the server remembers a fast
//!             hash of it, with a random key that exists only in its memory.
//! READ NEXT   door.rs

use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroU32;
use std::path::Path;
use std::str::FromStr;
use std::sync::{Mutex, PoisonError};

use ring::rand::{SecureRandom as _, SystemRandom};
use ring::{digest, hmac, pbkdf2};
use splitbrain_text_file::read_file;

use super::{in_file, write_secret};

pub(super) const FILE: &str = "users";
/// OWASP's recommendation for this hash, if people choose the password.
const ROUNDS: NonZeroU32 = NonZeroU32::new(600_000).expect("it is more than zero");
/// The same for a random password: it has 128 bits, so nobody can guess it anyway.
const ROUNDS_OF_RANDOM: NonZeroU32 = NonZeroU32::new(1_000).expect("it is more than zero");
const HASH: &str = "pbkdf2-sha256";
const ALGORITHM: pbkdf2::Algorithm = pbkdf2::PBKDF2_HMAC_SHA256;

/// What a user may do. Each role includes the ones before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Role {
    /// Read keys.
    Read,
    /// Change keys.
    Write,
    /// Use the commands for operators.
    Admin,
}

const ROLES: [(&str, Role); 3] =
    [("read", Role::Read), ("write", Role::Write), ("admin", Role::Admin)];

impl FromStr for Role {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let role = ROLES.iter().find(|(name, _)| *name == text);
        let wrong = || format!("unknown role {text:?}: expected read, write or admin");
        role.map(|(_, role)| *role).ok_or_else(wrong)
    }
}

#[derive(Debug)]
struct User {
    role: Role,
    rounds: NonZeroU32,
    salt: Vec<u8>,
    hash: Vec<u8>,
}

/// All users.
#[derive(Debug)]
pub(crate) struct Users {
    all: BTreeMap<String, User>,
    /// The hash that is checked for an unknown user. No password matches it.
    nobody: User,
    key: hmac::Key,
    known: Mutex<BTreeMap<String, hmac::Tag>>,
}

impl Users {
    pub(super) fn read(folder: &Path) -> io::Result<Self> {
        let file = folder.join(FILE);
        let text = read_file(&file).map_err(|error| in_file(&file, error))?;
        Self::parse(&text).map_err(|error| in_file(&file, error))
    }

    fn parse(text: &str) -> Result<Self, String> {
        let mut all = BTreeMap::new();
        for (line, number) in text.lines().zip(1..) {
            if !line.trim().is_empty() && !line.starts_with('#') {
                let user = User::parse(line).map_err(|why| format!("line {number}: {why}"))?;
                all.insert(user.0, user.1);
            }
        }
        let (salt, hash) = (random::<16>()?.to_vec(), random::<32>()?.to_vec());
        let nobody = User { role: Role::Read, rounds: ROUNDS, salt, hash };
        let key = hmac::Key::new(hmac::HMAC_SHA256, &random::<32>()?);
        Ok(Self { all, nobody, key, known: Mutex::default() })
    }

    /// Whether this password was right before. Fast.
    pub(super) fn recognises(&self, name: &str, password: &[u8]) -> Option<Role> {
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        hmac::verify(&self.key, password, known.get(name)?.as_ref()).ok()?;
        self.all.get(name).map(|user| user.role)
    }

    /// Whether this password is right. Slow.
    pub(super) fn check(&self, name: &str, password: &[u8]) -> Option<Role> {
        let found = self.all.get(name);
        let User { rounds, salt, hash, .. } = found.unwrap_or(&self.nobody);
        pbkdf2::verify(ALGORITHM, *rounds, salt, password, hash).ok()?;
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        known.insert(name.into(), hmac::sign(&self.key, password));
        found.map(|user| user.role)
    }
}

impl User {
    fn parse(line: &str) -> Result<(String, Self), String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [name, role, secret] = words[..] else {
            return Err("expected a user name, a role and a hash".into());
        };
        let parts: Vec<&str> = secret.split(':').collect();
        let parsed = match parts[..] {
            [HASH, rounds, salt, hash] => {
                let hash = hex::decode(hash).ok().filter(|hash| hash.len() == 32);
                rounds.parse().ok().zip(hex::decode(salt).ok()).zip(hash)
            }
            _ => None,
        };
        let ((rounds, salt), hash) = parsed.ok_or("the hash is damaged")?;
        Ok((name.into(), Self { role: role.parse()?, rounds, salt, hash }))
    }
}

/// Whether the folder has a file with users.
pub fn has_users(folder: &Path) -> bool {
    folder.join(FILE).exists()
}

/// Adds a user, or replaces one. Without a password, it gets a random one. Returns the password.
///
/// # Errors
/// When the name is wrong, or the file cannot be read or written.
pub fn add_user(
    folder: &Path,
    name: &str,
    role: Role,
    password: Option<String>,
) -> io::Result<String> {
    let is_plain = name.bytes().all(|letter| letter.is_ascii_graphic());
    if name.is_empty() || name.starts_with('#') || !is_plain {
        return Err(io::Error::other(format!("{name:?}: a user name must be a single ASCII word")));
    }
    let (password, rounds) = match password {
        Some(password) => (password, ROUNDS),
        None => (hex::encode(random::<16>().map_err(io::Error::other)?), ROUNDS_OF_RANDOM),
    };
    let file = folder.join(FILE);
    let text = if has_users(folder) { read_file(&file)? } else { String::new() };
    let is_other = |line: &&str| line.split_whitespace().next() != Some(name);
    let mut lines: Vec<String> = text.lines().filter(is_other).map(String::from).collect();
    lines.push(line(name, role, &password, rounds).map_err(io::Error::other)?);
    write_secret(&file, &(lines.join("\n") + "\n"))?;
    Ok(password)
}

fn line(name: &str, role: Role, password: &str, rounds: NonZeroU32) -> Result<String, String> {
    let (salt, mut hash) = (random::<16>()?, [0; digest::SHA256_OUTPUT_LEN]);
    pbkdf2::derive(ALGORITHM, rounds, &salt, password.as_bytes(), &mut hash);
    let role = ROLES.iter().find(|(_, it)| *it == role).map_or("read", |(role, _)| role);
    Ok(format!("{name} {role} {HASH}:{rounds}:{}:{}", hex::encode(salt), hex::encode(hash)))
}

fn random<const LENGTH: usize>() -> Result<[u8; LENGTH], String> {
    let mut bytes = [0; LENGTH];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled
        .map(|()| bytes)
        .map_err(|_| "failed to get random bytes from the operating system".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_password_opens() {
        let fast = NonZeroU32::MIN;
        let text = [
            "# people".to_owned(),
            line("ann", Role::Admin, "secret", fast).unwrap(),
            line("bob", Role::Read, "secret", fast).unwrap(),
        ];
        assert_ne!(text[1].split(' ').next_back(), text[2].split(' ').next_back(), "salted");
        let users = Users::parse(&text.join("\n")).unwrap();
        assert_eq!(users.recognises("ann", b"secret"), None, "it was never checked");
        assert_eq!(users.check("ann", b"secret"), Some(Role::Admin));
        assert_eq!(users.recognises("ann", b"secret"), Some(Role::Admin));
        assert_eq!(users.recognises("bob", b"secret"), None);
        assert_eq!(users.check("bob", b"secret"), Some(Role::Read));
        for (name, password) in [("ann", "Secret"), ("ann", ""), ("eve", "secret")] {
            assert_eq!(users.check(name, password.as_bytes()), None, "{name} {password}");
            assert_eq!(users.recognises(name, password.as_bytes()), None, "{name} {password}");
        }
    }

    #[test]
    fn a_damaged_file_is_refused() {
        let good = line("ann", Role::Write, "secret", NonZeroU32::MIN).unwrap();
        assert!(Users::parse(&good).is_ok());
        for wrong in [
            "ann write",
            "ann owner pbkdf2-sha256:1:00:00",
            &good[..good.len() - 1],
            &good[..good.len() - 2],
            &good.replace("sha256:1", "sha256:0"),
            &good.replace("pbkdf2", "md5"),
        ] {
            let why = Users::parse(&format!("\n{wrong}")).unwrap_err();
            assert!(why.starts_with("line 2: "), "{wrong}: {why}");
        }
    }
}

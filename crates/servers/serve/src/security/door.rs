//! The door: lets clients in that know a password.
//!
//! RULES       1. Passwords that were right before are recognised at once. A thread checks all
//!                others, one after the other. So somebody who guesses many passwords does not
//!                delay clients whose passwords are recognised.
//!             2. After a wrong password, the client waits for its answer, and cannot go on. The
//!                wait does not depend on the user, so nobody learns which users exist.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use mio::Waker;

use super::users::{Role, Users};
use super::{Credentials, Tls};

/// The time from a wrong password to its answer.
const PENALTY: Duration = Duration::from_secs(1);
/// Nobody has a longer password, and the hash of one would take longer.
const PASSWORD_MAX: usize = 512;

/// A user's name and password, as a client has sent them.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Login {
    pub(crate) name: String,
    pub(crate) password: Vec<u8>,
}

/// Passwords must not appear in messages.
impl std::fmt::Debug for Login {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Login").field("name", &self.name).finish_non_exhaustive()
    }
}

/// A client, and the time at which it has sent a password.
type Knock = (Instant, u32);

/// The check of the clients' passwords.
#[derive(Debug)]
pub(crate) struct Door {
    credentials: Credentials,
    attempts: Sender<(Knock, Arc<Users>, Login)>,
    checked: Receiver<(Knock, Option<Role>)>,
    /// Clients whose passwords were recognised at once.
    welcome: Vec<(u32, Role)>,
    /// Clients with a wrong password, each with the time of its answer.
    refused: BTreeSet<(Instant, u32)>,
}

impl Door {
    /// Begins with these credentials. The waker tells the server of results.
    pub(crate) fn new(credentials: Credentials, waker: Waker) -> Self {
        let (attempts, next) = channel::<(Knock, Arc<Users>, Login)>();
        let (results, checked) = channel();
        std::thread::spawn(move || {
            for (knock, users, Login { name, password }) in next {
                let role = users.check(&name, &password);
                if results.send((knock, role)).is_err() || waker.wake().is_err() {
                    return; // the server has ended
                }
            }
        });
        let (welcome, refused) = (Vec::new(), BTreeSet::new());
        Self { credentials, attempts, checked, welcome, refused }
    }

    /// Checks the password of a client. [`results`](Self::results) has the result later.
    pub(crate) fn knock(&mut self, client: u32, login: Login) {
        let (users, knock) = (&self.credentials.users, (Instant::now(), client));
        if let Some(role) = users.recognises(&login.name, &login.password) {
            self.welcome.push((client, role));
        } else if login.password.len() > PASSWORD_MAX
            || self.attempts.send((knock, Arc::clone(users), login)).is_err()
        {
            self.refuse(knock);
        }
    }

    /// The clients whose passwords were checked. `None` is for a wrong one.
    pub(crate) fn results(&mut self) -> Vec<(u32, Option<Role>)> {
        let mut results: Vec<(u32, Option<Role>)> =
            self.welcome.drain(..).map(|(client, role)| (client, Some(role))).collect();
        while let Ok((knock, role)) = self.checked.try_recv() {
            match role {
                Some(_) => results.push((knock.1, role)),
                None => self.refuse(knock),
            }
        }
        let now = Instant::now();
        while self.refused.first().is_some_and(|(at, _)| *at <= now) {
            results.extend(self.refused.pop_first().map(|(_, client)| (client, None)));
        }
        results
    }

    /// The new certificates, if they have changed.
    pub(crate) fn renewed(&mut self) -> Option<Tls> {
        self.credentials.renew().then(|| self.credentials.tls().clone())
    }

    fn refuse(&mut self, (at, client): Knock) {
        self.refused.insert((at + PENALTY, client));
    }
}

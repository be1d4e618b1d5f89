//! The ledger state, which consists of the accounts and the transaction receipts.

pub(super) mod machine;

use std::collections::BTreeMap;

use splitbrain_core::Fingerprint;
use splitbrain_core::workload::contracts::{Contracts, Holding, Outcome, Receipt, Transaction};

use super::{Call, execute};

/// All accounts, sorted so that every node iterates over them in the same order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Accounts(BTreeMap<u64, Account>);

/// An account that belongs to a person or a contract.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct Account {
    /// The balance in coins.
    pub coins: u64,
    /// The contract's storage. Missing keys read as zero, and zeros are never stored.
    pub storage: BTreeMap<u64, u64>,
}

/// The genesis state, which gives every person some coins and tokens.
impl Default for Accounts {
    fn default() -> Self {
        let people = 1..=Contracts::PEOPLE;
        let person = || Account { coins: Contracts::COINS, storage: BTreeMap::new() };
        let tokens = people.clone().map(|person| (person, Contracts::TOKENS)).collect();
        let mut accounts: BTreeMap<u64, Account> = people.map(|id| (id, person())).collect();
        accounts.insert(Contracts::TOKEN, Account { coins: 0, storage: tokens });
        Self(accounts)
    }
}

impl Accounts {
    /// Returns an account's balance in coins.
    pub fn coins(&self, account: u64) -> u64 {
        self.0.get(&account).map_or(0, |account| account.coins)
    }

    /// Transfers coins between accounts.
    ///
    /// # Panics
    ///
    /// Panics if `from` has insufficient funds.
    pub fn pay(&mut self, from: u64, to: u64, coins: u64) {
        let left = self.coins(from).checked_sub(coins).expect("the caller has checked the balance");
        self.0.entry(from).or_default().coins = left;
        self.0.entry(to).or_default().coins += coins;
    }

    /// Reads a word from a contract's storage.
    pub fn load(&self, contract: u64, key: u64) -> u64 {
        self.0.get(&contract).and_then(|account| account.storage.get(&key)).copied().unwrap_or(0)
    }

    /// Writes a word to a contract's storage.
    pub fn store(&mut self, contract: u64, key: u64, value: u64) {
        let storage = &mut self.0.entry(contract).or_default().storage;
        if value == 0 {
            storage.remove(&key);
        } else {
            storage.insert(key, value);
        }
    }
}

/// The state of the ledger after a sequence of transactions.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct State {
    /// The accounts.
    pub accounts: Accounts,
    /// The receipts of the executed transactions, in order.
    pub receipts: Vec<Receipt>,
}

impl State {
    /// The receipt of a transaction, if it was executed.
    pub fn receipt(&self, id: u64) -> Option<Receipt> {
        self.receipts.iter().rfind(|receipt| receipt.id == id).copied()
    }

    /// Executes a transaction unless it is a duplicate. Calls `show` for each payment that a
    /// contract makes.
    pub fn apply(&mut self, transaction: &Transaction, show: &mut dyn FnMut(Call<'_>)) -> Receipt {
        if let Some(receipt) = self.receipt(transaction.id) {
            return receipt; // rule 2
        }
        let (outcome, gas) = execute(&mut self.accounts, transaction, show);
        let receipt = Receipt { id: transaction.id, outcome, gas };
        self.receipts.push(receipt);
        receipt
    }

    /// [wood2014 §4.1] The hash identifies the whole state (rule 5).
    pub fn digest(&self) -> u64 {
        Fingerprint::of(&self.accounts).0
    }

    /// The coins and tokens of each account that has any.
    pub fn holdings(&self) -> Vec<Holding> {
        let Accounts(accounts) = &self.accounts;
        let tokens = accounts.get(&Contracts::TOKEN).map(|account| &account.storage);
        let owners = tokens.into_iter().flat_map(BTreeMap::keys).chain(accounts.keys());
        let all: std::collections::BTreeSet<u64> = owners.copied().collect();
        let holdings = all.into_iter().map(|account| Holding {
            account,
            coins: self.accounts.coins(account),
            tokens: self.accounts.load(Contracts::TOKEN, account),
        });
        holdings.filter(|holding| holding.coins > 0 || holding.tokens > 0).collect()
    }
}

/// Serialization. Each number takes eight bytes, and each list is prefixed with its length.
impl State {
    /// Serializes the state as a snapshot.
    pub fn to_bytes(&self) -> Vec<u8> {
        let Accounts(accounts) = &self.accounts;
        let mut numbers = vec![accounts.len() as u64];
        for (id, Account { coins, storage }) in accounts {
            numbers.extend([*id, *coins, storage.len() as u64]);
            numbers.extend(storage.iter().flat_map(|(key, value)| [*key, *value]));
        }
        numbers.push(self.receipts.len() as u64);
        let code =
            |outcome| OUTCOMES.iter().position(|known| *known == outcome).unwrap_or(0) as u64;
        numbers.extend(
            self.receipts.iter().flat_map(|&Receipt { id, outcome, gas }| [id, code(outcome), gas]),
        );
        numbers.into_iter().flat_map(u64::to_le_bytes).collect()
    }

    /// Restores the state from a snapshot. An empty snapshot represents the genesis state.
    ///
    /// # Panics
    ///
    /// Panics if the snapshot is invalid. Snapshots are trusted, because they come from our own
    /// disk or from a peer.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        if bytes.is_empty() {
            return Self::default();
        }
        let mut numbers = bytes
            .chunks_exact(8)
            .map(|eight| u64::from_le_bytes(eight.try_into().expect("eight bytes each")));
        let mut next = || numbers.next().expect("the snapshot is complete");
        let mut accounts = BTreeMap::new();
        for _ in 0..next() {
            let (id, coins, length) = (next(), next(), next());
            let storage = (0..length).map(|_| (next(), next())).collect();
            accounts.insert(id, Account { coins, storage });
        }
        let mut receipts = Vec::new();
        for _ in 0..next() {
            let (id, outcome, gas) = (next(), next(), next());
            let outcome = OUTCOMES[usize::try_from(outcome).expect("one of four outcomes")];
            receipts.push(Receipt { id, outcome, gas });
        }
        Self { accounts: Accounts(accounts), receipts }
    }
}

/// A snapshot encodes each outcome as its index in this array.
const OUTCOMES: [Outcome; 4] =
    [Outcome::Done, Outcome::Reverted, Outcome::OutOfGas, Outcome::Refused];

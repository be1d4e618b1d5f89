//! The virtual machine that executes transactions and the contracts that they call.
//!
//! There is no general way to tell whether a program halts (Turing 1936), and an infinite loop
//! would stall every node. Each instruction therefore consumes *gas*, and a program is aborted when
//! its gas runs out.
//!
//! These are the instructions, with the values that they pop and push on either side of the arrow:
//!
//! ```text
//! 7                   pushes 7; `thief` pushes the thief contract's account
//! drop                pops the top value
//! add sub mul         a b → the result, which wraps on overflow or underflow
//! less equal          a b → 1 if a < b or a = b respectively, otherwise 0
//! not                 a → 1 if a is zero, otherwise 0
//! hash                a b → the hash of the pair
//! input               n → word n of the input, or 0
//! caller value gas    → the calling account, the coins sent, or the remaining gas
//! load                key → the value in this contract's storage, or 0
//! store               key value →
//! call                value input account → 1 if the call succeeded, otherwise 0
//! name:               defines a label
//! goto name           jumps to the label
//! if name             a → jumps to the label if a is not zero
//! stop revert         ends the call; `revert` also rolls back its changes
//! ```
//!
//! The Ethereum Virtual Machine has more instructions, memory as well as a stack, and gas costs
//! that are based on measurements.

use splitbrain_core::Fingerprint;
use splitbrain_core::workload::contracts::{Contracts, Outcome, Transaction};

use crate::contracts::{Accounts, listing, program};

/// The base gas cost of a transaction.
const BASE_GAS: u64 = 10;
/// The gas cost of reading or writing storage.
const STORAGE_GAS: u64 = 10;
/// The gas cost of calling another contract.
const CALL_GAS: u64 = 30;

/// A call from a person or contract to an account.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Call<'a> {
    /// The account that calls and pays.
    pub from: u64,
    /// The account that is called and paid.
    pub to: u64,
    /// The number of coins to transfer.
    pub value: u64,
    /// The input for the program.
    pub input: &'a [u64],
}

/// The reason that a call was rolled back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Halt {
    /// The program rejected the call or hit an error.
    Reverted,
    /// The call ran out of gas.
    OutOfGas,
}

/// Executes a transaction, and returns its outcome and the gas used.
///
/// Calls `show` whenever a contract starts a payment, even if that payment is later reverted.
pub fn execute(
    accounts: &mut Accounts,
    txn: &Transaction,
    show: &mut dyn FnMut(Call<'_>),
) -> (Outcome, u64) {
    let balance = accounts.coins(txn.from);
    let can_pay = txn.gas.checked_add(txn.value).is_some_and(|cost| cost <= balance);
    if !(can_pay && Contracts::can_sign(txn.from)) {
        return (Outcome::Refused, 0);
    }
    let mut gas = txn.gas;
    accounts.pay(txn.from, Contracts::FEES, gas); // [wood2014 §5] rule 3
    let to_call = Call { from: txn.from, to: txn.to, value: txn.value, input: &txn.input };
    let result = spend(&mut gas, BASE_GAS).and_then(|()| call(accounts, to_call, &mut gas, show));
    accounts.pay(Contracts::FEES, txn.from, gas);
    let outcome = match result {
        Ok(()) => Outcome::Done,
        Err(Halt::Reverted) => Outcome::Reverted,
        Err(Halt::OutOfGas) => Outcome::OutOfGas,
    };
    (outcome, txn.gas - gas)
}

/// Charges gas. If there is not enough, the remainder is forfeited.
const fn spend(gas: &mut u64, price: u64) -> Result<(), Halt> {
    match gas.checked_sub(price) {
        Some(left) => {
            *gas = left;
            Ok(())
        }
        None => {
            *gas = 0;
            Err(Halt::OutOfGas)
        }
    }
}

/// Transfers coins to an account and runs its program, rolling both back on failure.
fn call(
    accounts: &mut Accounts,
    call: Call<'_>,
    gas: &mut u64,
    show: &mut dyn FnMut(Call<'_>),
) -> Result<(), Halt> {
    if call.value > accounts.coins(call.from) {
        return Err(Halt::Reverted);
    }
    let before = accounts.clone();
    accounts.pay(call.from, call.to, call.value);
    let result = run(accounts, call, gas, show);
    if result.is_err() {
        *accounts = before; // [wood2014 §8] revert
    }
    result
}

fn run(
    accounts: &mut Accounts,
    call: Call<'_>,
    gas: &mut u64,
    show: &mut dyn FnMut(Call<'_>),
) -> Result<(), Halt> {
    let program: Vec<&str> = program(call.to).into_iter().flat_map(listing).collect();
    let mut stack = Stack::default();
    let mut next = 0;
    while let Some(instruction) = program.get(next) {
        next += 1;
        spend(gas, price(instruction))?;
        match *instruction {
            "stop" => return Ok(()),
            "revert" => return Err(Halt::Reverted),
            "if" if stack.pop()? == 0 => next += 1,
            "goto" | "if" => next = jump_target(&program, next)?,
            "caller" => stack.push(call.from),
            "value" => stack.push(call.value),
            "gas" => stack.push(*gas),
            "input" => {
                let nth = usize::try_from(stack.pop()?).unwrap_or(usize::MAX);
                stack.push(call.input.get(nth).copied().unwrap_or(0));
            }
            "load" => {
                let key = stack.pop()?;
                stack.push(accounts.load(call.to, key));
            }
            "store" => {
                let [key, value] = stack.pop_two()?;
                accounts.store(call.to, key, value);
            }
            "call" => {
                let (to, [value, word]) = (stack.pop()?, stack.pop_two()?);
                let inner = Call { from: call.to, to, value, input: &[word] };
                if value > 0 {
                    show(inner);
                }
                match self::call(accounts, inner, gas, show) {
                    Err(Halt::OutOfGas) => return Err(Halt::OutOfGas),
                    result => stack.push(u64::from(result.is_ok())),
                }
            }
            other => stack.compute(other)?,
        }
    }
    Ok(())
}

fn price(instruction: &str) -> u64 {
    match instruction {
        "load" | "store" => STORAGE_GAS,
        "call" => CALL_GAS,
        _ => 1,
    }
}

/// Returns the index of the label that the operand at `at` refers to.
fn jump_target(program: &[&str], at: usize) -> Result<usize, Halt> {
    let name = program.get(at).ok_or(Halt::Reverted)?;
    let is_label = |word: &&str| word.strip_suffix(':') == Some(name);
    program.iter().position(is_label).ok_or(Halt::Reverted)
}

#[derive(Default)]
struct Stack(Vec<u64>);

impl Stack {
    fn push(&mut self, number: u64) {
        self.0.push(number);
    }

    fn pop(&mut self) -> Result<u64, Halt> {
        self.0.pop().ok_or(Halt::Reverted)
    }

    /// Pops two values and returns them in the order in which they were pushed.
    fn pop_two(&mut self) -> Result<[u64; 2], Halt> {
        let last = self.pop()?;
        Ok([self.pop()?, last])
    }

    /// Executes an instruction that needs only the stack.
    fn compute(&mut self, instruction: &str) -> Result<(), Halt> {
        let number = match instruction {
            label if label.ends_with(':') => return Ok(()),
            "drop" => return self.pop().map(|_| ()),
            "thief" => Contracts::THIEF,
            "not" => u64::from(self.pop()? == 0),
            "add" => self.pop_two().map(|[a, b]| a.wrapping_add(b))?,
            "sub" => self.pop_two().map(|[a, b]| a.wrapping_sub(b))?,
            "mul" => self.pop_two().map(|[a, b]| a.wrapping_mul(b))?,
            "less" => self.pop_two().map(|[a, b]| u64::from(a < b))?,
            "equal" => self.pop_two().map(|[a, b]| u64::from(a == b))?,
            "hash" => Fingerprint::of(&self.pop_two()?).0,
            number => number.parse().map_err(|_| Halt::Reverted)?,
        };
        self.push(number);
        Ok(())
    }
}

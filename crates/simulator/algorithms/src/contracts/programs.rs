//! The built-in contracts: a token, two versions of an escrow, and two malicious programs.
//!
//! Each is written for the stack machine in `state/machine.rs`. For example, a number pushes itself
//! onto the stack, and `add` replaces the top two numbers with their sum. A `;` starts a comment.

use splitbrain_core::workload::contracts::Contracts;

/// Returns a contract's source code, or `None` if the account is not a contract.
pub const fn program(account: u64) -> Option<&'static str> {
    match account {
        Contracts::TOKEN => Some(TOKEN),
        Contracts::ESCROW => Some(ESCROW),
        Contracts::THIEF => Some(THIEF),
        Contracts::ENDLESS => Some(ENDLESS),
        Contracts::OLD_ESCROW => Some(OLD_ESCROW),
        _ => None,
    }
}

/// The instructions of a program, without comments.
pub fn listing(program: &str) -> impl Iterator<Item = &str> {
    program.lines().flat_map(|line| line.split(';').next().unwrap_or_default().split_whitespace())
}

/// A token contract, whose storage holds each account's balance. It takes an amount and two
/// accounts, and transfers that amount from the caller to each of them.
///
/// It checks the amount before doubling it, because a huge amount could overflow to a small one. In
/// 2018, an attacker used such an overflow to create 10^59 BeautyChain tokens.
const TOKEN: &str = "
    caller load   0 input         less if refuse
    caller load   0 input 2 mul   less if refuse
    caller    caller load    0 input 2 mul   sub store
    1 input   1 input load   0 input         add store
    2 input   2 input load   0 input         add store
    stop
refuse:
    revert
";

/// An escrow, which takes a seller as input. A call with coins deposits them for that seller, and a
/// call without coins releases the deposit. Deposits are keyed by the hash of caller and seller.
///
/// The seller may be a contract that re-enters the escrow while it is being paid, so the deposit
/// must be cleared first. This is the checks-effects-interactions pattern.
const ESCROW: &str = "
    value if deposit
    caller 0 input hash load   not if refuse   ; check: is there a deposit?
    caller 0 input hash load                   ; the coins to pay
    caller 0 input hash   0 store              ; effect: the deposit is gone
    0 0 input call   not if refuse             ; interaction: pay the seller
    stop
deposit:
    caller 0 input hash   caller 0 input hash load   value add store
    stop
refuse:
    revert
";

/// An escrow with a reentrancy bug: it pays the seller before clearing the deposit.
const OLD_ESCROW: &str = "
    value if deposit
    caller 0 input hash load   not if refuse   ; check: is there a deposit?
    caller 0 input hash load                   ; the coins to pay
    0 0 input call   not if refuse             ; interaction: pay the seller
    caller 0 input hash   0 store              ; effect: the deposit is gone
    stop
deposit:
    caller 0 input hash   caller 0 input hash load   value add store
    stop
refuse:
    revert
";

/// A reentrancy attack on the escrow given as input. It deposits coins for itself and then releases
/// them. The payment calls this program again with no input, and it keeps releasing the same
/// deposit while its gas lasts. If the deposit is rejected, it refunds its caller, unless it finds
/// that a failed call costs no gas.
const THIEF: &str = "
    0 input not if paid
    value   thief   0 input call        ; deposit
    gas
    0       thief   0 input call drop   ; release
    gas sub   45 less if kept           ; was this call free, because it failed?
    if kept                             ; was the deposit accepted?
    value   0       caller call drop    ; no: pay the coins back
    stop
paid:
    gas 250 less if enough
    0       thief   caller call drop    ; release again
enough:
    stop
kept:
";

const ENDLESS: &str = "
again:
    goto again
";

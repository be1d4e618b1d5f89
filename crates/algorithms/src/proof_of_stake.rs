//! Proof of stake: a ledger in which two thirds of the money decide what is final.
//!
//! PROBLEM     With proof of work, a payment is never final: more work can always replace it. And a
//!             vote of nodes is useless, because one person can run a thousand of them.
//! IDEA        Count money instead of nodes. Whoever deposits coins is a *validator*, and votes
//!             with the weight of this *stake*. Two thirds of the stake make a block final. Two
//!             such majorities have a third of the stake in common. So two contradicting blocks can
//!             be final only if a third of the stake has voted for both. The votes are signed: they
//!             prove who did this, and these validators lose their deposits [casper §2.1].
//! RULES       1. Time is divided into slots. In each one, a validator may add one block: the more
//!                stake it has, the more often.
//!             2. Every few blocks there is a *checkpoint*. Validators vote for a link from the
//!                last justified checkpoint, the *source*, to a later one, the *target*. With two
//!                thirds of the stake, the target is justified, too [casper §2].
//!             3. A justified checkpoint is final if a link with two thirds of the stake leads from
//!                it to the next checkpoint [casper §2].
//!             4. A validator votes once for each height, and no vote surrounds another one. Two
//!                votes that break this rule are evidence against their validator [casper §2].
//!             5. All follow the longest chain that contains the highest justified checkpoint
//!                [casper §2.2], and never leave a final checkpoint [casper §4.1].
//!             6. A payment is confirmed when its block is final. Then it is never reversed.
//!             7. A validator has its votes on disk before it sends them. So a restart does not
//!                make it vote twice.
//! MESSAGES    Pay    { payments }      to all: payments for your next block
//!             Blocks { blocks }        to all: my new block. Or the answer to Ask, oldest first
//!             Votes  { votes }         to all: the votes of my validators
//!             Ask    { block, known }  to the sender of a block whose predecessor is unknown: the
//!                                      chain up to this block, please. I know these blocks
//! COST        n - 1 messages for each block, and n² for each checkpoint. One sync for each on
//!             every node.
//! CAVEATS     The validators and their stakes never change, so nobody loses a deposit here: the
//!             paper's rules for validators that join and leave are missing. If a third of the
//!             stake is gone for ever, nothing becomes final any more. Clocks must be right to
//!             within a slot. In reality, nobody may know long before whose turn it is: Ethereum
//!             draws the validator of a slot from random numbers that all of them make together.
//!             There, signatures of thousands of validators are added up to one (BLS, the crate
//!             `blst`). Coins need no signatures, because no node here steals.
//! READ NEXT   signature.rs → proof_of_stake/stake.rs → block.rs → finality.rs → validator.rs →
//!             lies.rs

mod block;
mod finality;
mod stake;

mod lies;
mod validator;

pub use block::{Block, BlockId, Checkpoint, Link, SPACING, Tree, Vote};
pub use finality::Finality;
pub use stake::{Stakes, Validator};
pub use validator::{Message, ProofOfStake, Record, Timer};

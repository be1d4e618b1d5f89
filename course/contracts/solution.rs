//<
//! Smart contracts: every node executes the same programs in the same order. The state is copied
//! before each call, and restored if the call fails.
//>
//| //! Contracts: a ledger that executes programs.
//| //!
//| //! Read README.md in this directory first. There are five TODOs. The replication code at the end of
//| //! the file is complete except for the last TODO, which is for the *Efficient* medal.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::contracts::{
    Contracts, Holding, Outcome, Receipt, Request, Response, Transaction,
};
use splitbrain::workload::ledger::hash;
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The node that orders the transactions.
const SEQUENCER: NodeId = NodeId(0);
/// How often a node resubmits pending transactions and polls for new ones.
const RETRY_INTERVAL: Duration = ms(100);

//<
/// The gas costs of a transaction, a storage instruction and a call.
const TRANSACTION_GAS: u64 = 10;
//>
//| /// The gas costs of a transaction, a storage instruction and a call.
//| const _TRANSACTION_GAS: u64 = 10;
const STORAGE_GAS: u64 = 10;
const CALL_GAS: u64 = 30;

//<
const ESCROW: &str = "
    value if deposit
    caller 0 input hash load   not if reject   ; is there a deposit?
    caller 0 input hash load                   ; the coins to pay
    caller 0 input hash   0 store              ; clear the deposit
    0 0 input call   not if reject             ; pay the seller
    stop
deposit:
    caller 0 input hash   caller 0 input hash load   value add store
    stop
reject:
    revert
";
//>
//| /// TODO 4: the thief contract can drain this escrow.
//| const ESCROW: &str = "
//|     value if deposit
//|     caller 0 input hash load   not if reject   ; is there a deposit?
//|     caller 0 input hash load                   ; the coins to pay
//|     0 0 input call   not if reject             ; pay the seller
//|     caller 0 input hash   0 store              ; clear the deposit
//|     stop
//| deposit:
//|     caller 0 input hash   caller 0 input hash load   value add store
//|     stop
//| reject:
//|     revert
//| ";

const TOKEN: &str = "
    caller load   0 input         less if reject
    caller load   0 input 2 mul   less if reject
    caller    caller load    0 input 2 mul   sub store
    1 input   1 input load   0 input         add store
    2 input   2 input load   0 input         add store
    stop
reject:
    revert
";

const THIEF: &str = "
    0 input not if paid
    value   thief   0 input call        ; deposit the coins for the thief
    gas
    0       thief   0 input call drop   ; release them
    gas sub   45 less if kept           ; was this call free, because it failed?
    if kept                             ; was the deposit accepted?
    value   0       caller call drop    ; no: pay the coins back
    stop
paid:
    gas 250 less if enough
    0       thief   caller call drop    ; release them again
enough:
    stop
kept:
";

const ENDLESS: &str = "
again:
    goto again
";

fn program(account: u64) -> Vec<&'static str> {
    let text = match account {
        Contracts::ESCROW => ESCROW,
        Contracts::TOKEN => TOKEN,
        Contracts::THIEF => THIEF,
        Contracts::ENDLESS => ENDLESS,
        _ => "",
    };
    let code = text.lines().map(|line| line.split(';').next().unwrap_or_default());
    code.flat_map(str::split_whitespace).collect()
}

/// The account balances and each contract's storage.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct State {
    coins: BTreeMap<u64, u64>,
    storage: BTreeMap<(u64, u64), u64>,
}

/// The reason that a call failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Halt {
    Reverted,
    OutOfGas,
}

#[derive(Clone, Copy)]
struct Call<'a> {
    from: u64,
    to: u64,
    value: u64,
    input: &'a [u64],
}

/// The virtual machine.
impl State {
    fn new() -> Self {
        let people = 1..=Contracts::PEOPLE;
        let coins = people.clone().map(|person| (person, Contracts::COINS)).collect();
        let token = |person| ((Contracts::TOKEN, person), Contracts::TOKENS);
        Self { coins, storage: people.map(token).collect() }
    }

    fn coins(&self, account: u64) -> u64 {
        self.coins.get(&account).copied().unwrap_or(0)
    }

    fn load(&self, contract: u64, key: u64) -> u64 {
        self.storage.get(&(contract, key)).copied().unwrap_or(0)
    }

    fn transfer(&mut self, from: u64, to: u64, coins: u64) {
        self.coins.insert(from, self.coins(from) - coins);
        self.coins.insert(to, self.coins(to) + coins);
    }

    /// Executes a transaction, and returns its outcome and the gas used.
    fn execute(&mut self, tx: &Transaction) -> (Outcome, u64) {
        let cost = tx.gas.checked_add(tx.value);
        if !Contracts::can_sign(tx.from) || cost.is_none_or(|cost| cost > self.coins(tx.from)) {
            return (Outcome::Refused, 0);
        }
        //<
        let mut gas = tx.gas;
        self.transfer(tx.from, Contracts::FEES, gas);
        //>
        //| // TODO 1: gas is free here, and every transaction gets the same amount.
        //| let mut gas = 1_000;
        let call = Call { from: tx.from, to: tx.to, value: tx.value, input: &tx.input };
        //<
        let result = charge_gas(&mut gas, TRANSACTION_GAS).and_then(|()| self.call(call, &mut gas));
        self.transfer(Contracts::FEES, tx.from, gas);
        //>
        //| let result = self.call(call, &mut gas);
        let outcome = match result {
            Ok(()) => Outcome::Done,
            Err(Halt::Reverted) => Outcome::Reverted,
            Err(Halt::OutOfGas) => Outcome::OutOfGas,
        };
        //<
        (outcome, tx.gas - gas)
        //>
        //| (outcome, 0)
    }

    /// Transfers coins to an account and runs its program.
    fn call(&mut self, call: Call<'_>, gas: &mut u64) -> Result<(), Halt> {
        if call.value > self.coins(call.from) {
            return Err(Halt::Reverted);
        }
        //| // TODO 3: what if the program fails?
        let checkpoint = self.clone(); //<
        self.transfer(call.from, call.to, call.value);
        //<
        let result = self.run(call, gas);
        if result.is_err() {
            *self = checkpoint;
        }
        result
        //>
        //| self.run(call, gas)
    }

    fn run(&mut self, call: Call<'_>, gas: &mut u64) -> Result<(), Halt> {
        let program = program(call.to);
        let mut stack = Stack(Vec::new());
        let mut pc = 0;
        while let Some(instruction) = program.get(pc) {
            pc += 1;
            charge_gas(gas, gas_cost(instruction))?;
            match *instruction {
                "stop" => return Ok(()),
                "revert" => return Err(Halt::Reverted),
                "goto" => pc = jump_target(&program, pc)?,
                "if" if stack.pop()? == 0 => pc += 1,
                "if" => pc = jump_target(&program, pc)?,
                "caller" => stack.0.push(call.from),
                "value" => stack.0.push(call.value),
                "gas" => stack.0.push(*gas),
                "input" => {
                    let nth = usize::try_from(stack.pop()?).unwrap_or(usize::MAX);
                    stack.0.push(call.input.get(nth).copied().unwrap_or(0));
                }
                "load" => {
                    let key = stack.pop()?;
                    stack.0.push(self.load(call.to, key));
                }
                "store" => {
                    let (value, key) = (stack.pop()?, stack.pop()?);
                    self.storage.insert((call.to, key), value);
                }
                "call" => {
                    //<
                    let (to, input, value) = (stack.pop()?, stack.pop()?, stack.pop()?);
                    let call = Call { from: call.to, to, value, input: &[input] };
                    match self.call(call, gas) {
                        Err(Halt::OutOfGas) => return Err(Halt::OutOfGas),
                        result => stack.0.push(u64::from(result.is_ok())),
                    }
                    //>
                    //| let (_to, _input, _value) = (stack.pop()?, stack.pop()?, stack.pop()?);
                    //| // TODO 2: call the other contract.
                    //| stack.0.push(0);
                }
                other => stack.compute(other)?,
            }
        }
        Ok(())
    }
}

//<
/// Charges for the next step. If there is not enough gas, all that remains is consumed.
fn charge_gas(gas: &mut u64, gas_cost: u64) -> Result<(), Halt> {
    let left = gas.checked_sub(gas_cost);
    *gas = left.unwrap_or(0);
    left.map(|_| ()).ok_or(Halt::OutOfGas)
}
//>
//| /// Charges for the next step. TODO 1: this charges the same amount for every step.
//| fn charge_gas(gas: &mut u64, _gas_cost: u64) -> Result<(), Halt> {
//|     *gas = gas.checked_sub(1).ok_or(Halt::OutOfGas)?;
//|     Ok(())
//| }

fn gas_cost(instruction: &str) -> u64 {
    match instruction {
        "load" | "store" => STORAGE_GAS,
        "call" => CALL_GAS,
        _ => 1,
    }
}

/// Returns the position of the label that the operand at index `at` refers to.
fn jump_target(program: &[&str], at: usize) -> Result<usize, Halt> {
    let name = program.get(at).ok_or(Halt::Reverted)?;
    program.iter().position(|word| word.strip_suffix(':') == Some(name)).ok_or(Halt::Reverted)
}

struct Stack(Vec<u64>);

impl Stack {
    fn pop(&mut self) -> Result<u64, Halt> {
        self.0.pop().ok_or(Halt::Reverted)
    }

    /// Executes an instruction that needs only the stack.
    fn compute(&mut self, instruction: &str) -> Result<(), Halt> {
        let number = match instruction {
            label if label.ends_with(':') => return Ok(()),
            "drop" => return self.pop().map(|_| ()),
            "thief" => Contracts::THIEF,
            "not" => u64::from(self.pop()? == 0),
            "add" | "sub" | "mul" | "less" | "hash" => {
                let (b, a) = (self.pop()?, self.pop()?);
                match instruction {
                    "add" => a.wrapping_add(b),
                    "sub" => a.wrapping_sub(b),
                    "mul" => a.wrapping_mul(b),
                    "less" => u64::from(a < b),
                    _ => hash(&(a, b)),
                }
            }
            number => number.parse().map_err(|_| Halt::Reverted)?,
        };
        self.0.push(number);
        Ok(())
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Ledger {
    state: State,
    /// The receipts of the executed transactions, in log order.
    receipts: Vec<Receipt>,
    /// The client requests whose transactions have not been executed yet.
    waiting: BTreeMap<RequestId, Transaction>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Asks the sequencer to append a transaction to the log.
    Submit(Transaction),
    /// Asks the sequencer for the log from this index onwards.
    Fetch(usize),
    /// A section of the log and the index at which it starts.
    Log(usize, Vec<Transaction>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry,
}

/// Log replication.
impl Node for Ledger {
    type Api = Contracts;
    type Message = Message;
    type Timer = Timer;
    /// The sequencer's log. The other nodes fetch it after they start.
    type Disk = Wal<(), Transaction>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self { state: State::new(), receipts: Vec::new(), waiting: BTreeMap::new() };
        node.on_log(cx, 0, cx.disk.log().to_vec());
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Transact(transaction) => {
                self.waiting.insert(id, transaction.clone());
                // A node can send messages to itself.
                cx.send(SEQUENCER, Message::Submit(transaction));
            }
            Request::Read => {
                let (receipts, holdings) = (self.receipts.clone(), self.holdings());
                let digest = hash(&self.state);
                cx.reply(id, Response::ReadOk { receipts, holdings, digest });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Submit(transaction) => {
                let index = cx.disk.log().len();
                // Ignore duplicates, since nodes resubmit a transaction if the response is late.
                if cx.disk.log().iter().all(|known| known.id != transaction.id) {
                    cx.disk.append(transaction.clone());
                    cx.sync();
                    cx.broadcast(Message::Log(index, vec![transaction.clone()]));
                    self.on_log(cx, index, vec![transaction]);
                }
            }
            Message::Fetch(index) => {
                if let Some(rest) = cx.disk.log().get(index..).filter(|rest| !rest.is_empty()) {
                    cx.send(from, Message::Log(index, rest.to_vec()));
                }
            }
            Message::Log(index, transactions) => self.on_log(cx, index, transactions),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        for transaction in self.waiting.values() {
            cx.send(SEQUENCER, Message::Submit(transaction.clone()));
        }
        if cx.id() != SEQUENCER {
            //| // TODO 5: this fetches the whole log every time.
            //| cx.send(SEQUENCER, Message::Fetch(0));
            cx.send(SEQUENCER, Message::Fetch(self.receipts.len())); //<
        }
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("executed", self.receipts.len());
        shapes.table("coins", &self.state.coins);
    }
}

impl Ledger {
    /// Executes the transactions that are new to this node, and responds to their clients.
    fn on_log(&mut self, cx: &mut Context<Self>, index: usize, transactions: Vec<Transaction>) {
        for (index, tx) in (index..).zip(transactions) {
            if index != self.receipts.len() {
                continue;
            }
            let (outcome, gas) = self.state.execute(&tx);
            self.receipts.push(Receipt { id: tx.id, outcome, gas });
            for (client, _) in self.waiting.extract_if(.., |_, waiting| waiting.id == tx.id) {
                cx.reply(client, Response::TransactOk { outcome, gas });
            }
        }
    }

    fn holdings(&self) -> Vec<Holding> {
        let tokens = self.state.storage.keys().filter(|(id, _)| *id == Contracts::TOKEN);
        let mut all: Vec<u64> = tokens.map(|(_, owner)| *owner).collect();
        all.extend(self.state.coins.keys());
        all.sort_unstable();
        all.dedup();
        let holding = |account| Holding {
            account,
            coins: self.state.coins(account),
            tokens: self.state.load(Contracts::TOKEN, account),
        };
        all.into_iter().map(holding).collect()
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Ledger>()
}

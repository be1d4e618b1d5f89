//<
//! Contracts: all nodes execute the same programs in the same order. Before each call, the state is
//! copied, and a call that fails gets the copy back.
//>
//| //! Contracts: a ledger that executes programs.
//| //!
//| //! Read README.md in this folder first. There are five TODOs. The replication at the end of the
//| //! file is complete, except for the last TODO, which is for the medal *efficient*.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::contracts::{
    Contracts, Holding, Outcome, Receipt, Request, Response, Transaction,
};
use splitbrain::workload::ledger::hash;
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The node that puts the transactions in order.
const SEQUENCER: NodeId = NodeId(0);
/// The time after which a node asks again.
const ROUND: Duration = ms(100);

//<
/// The gas for a transaction, for an instruction with the storage, and for a call.
const TRANSACTION: u64 = 10;
//>
//| /// The gas for every transaction, for an instruction with the storage, and for a call.
//| const _TRANSACTION: u64 = 10;
const STORAGE: u64 = 10;
const CALL: u64 = 30;

//<
const ESCROW: &str = "
    value if deposit
    caller 0 input hash load   not if refuse   ; is there a deposit?
    caller 0 input hash load                   ; the coins to pay
    caller 0 input hash   0 store              ; the deposit is gone
    0 0 input call   not if refuse             ; pay the seller
    stop
deposit:
    caller 0 input hash   caller 0 input hash load   value add store
    stop
refuse:
    revert
";
//>
//| /// TODO 4: the thief robs this escrow.
//| const ESCROW: &str = "
//|     value if deposit
//|     caller 0 input hash load   not if refuse   ; is there a deposit?
//|     caller 0 input hash load                   ; the coins to pay
//|     0 0 input call   not if refuse             ; pay the seller
//|     caller 0 input hash   0 store              ; the deposit is gone
//|     stop
//| deposit:
//|     caller 0 input hash   caller 0 input hash load   value add store
//|     stop
//| refuse:
//|     revert
//| ";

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

/// The coins of each account, and the storage of each contract.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct State {
    coins: BTreeMap<u64, u64>,
    storage: BTreeMap<(u64, u64), u64>,
}

/// Why a call has changed nothing.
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

/// The machine.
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

    fn pay(&mut self, from: u64, to: u64, coins: u64) {
        self.coins.insert(from, self.coins(from) - coins);
        self.coins.insert(to, self.coins(to) + coins);
    }

    /// Executes a transaction. Returns how it ended, and the gas that it has used.
    fn execute(&mut self, it: &Transaction) -> (Outcome, u64) {
        let cost = it.gas.checked_add(it.value);
        if !Contracts::can_sign(it.from) || cost.is_none_or(|cost| cost > self.coins(it.from)) {
            return (Outcome::Refused, 0);
        }
        //<
        let mut gas = it.gas;
        self.pay(it.from, Contracts::FEES, gas);
        //>
        //| // TODO 1: the gas is free, and everybody gets the same.
        //| let mut gas = 1_000;
        let call = Call { from: it.from, to: it.to, value: it.value, input: &it.input };
        //<
        let result = spend(&mut gas, TRANSACTION).and_then(|()| self.call(call, &mut gas));
        self.pay(Contracts::FEES, it.from, gas);
        //>
        //| let result = self.call(call, &mut gas);
        let outcome = match result {
            Ok(()) => Outcome::Done,
            Err(Halt::Reverted) => Outcome::Reverted,
            Err(Halt::OutOfGas) => Outcome::OutOfGas,
        };
        //<
        (outcome, it.gas - gas)
        //>
        //| (outcome, 0)
    }

    /// Pays an account, and runs its program.
    fn call(&mut self, call: Call<'_>, gas: &mut u64) -> Result<(), Halt> {
        if call.value > self.coins(call.from) {
            return Err(Halt::Reverted);
        }
        //| // TODO 3: what if the program fails?
        let before = self.clone(); //<
        self.pay(call.from, call.to, call.value);
        //<
        let result = self.run(call, gas);
        if result.is_err() {
            *self = before;
        }
        result
        //>
        //| self.run(call, gas)
    }

    fn run(&mut self, call: Call<'_>, gas: &mut u64) -> Result<(), Halt> {
        let program = program(call.to);
        let mut stack = Stack(Vec::new());
        let mut next = 0;
        while let Some(instruction) = program.get(next) {
            next += 1;
            spend(gas, price(instruction))?;
            match *instruction {
                "stop" => return Ok(()),
                "revert" => return Err(Halt::Reverted),
                "goto" => next = place(&program, next)?,
                "if" if stack.pop()? == 0 => next += 1,
                "if" => next = place(&program, next)?,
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
                    //| // TODO 2: this contract calls another one.
                    //| stack.0.push(0);
                }
                other => stack.compute(other)?,
            }
        }
        Ok(())
    }
}

//<
/// Takes gas for the next step. If there is too little, all of it is lost.
fn spend(gas: &mut u64, price: u64) -> Result<(), Halt> {
    let left = gas.checked_sub(price);
    *gas = left.unwrap_or(0);
    left.map(|_| ()).ok_or(Halt::OutOfGas)
}
//>
//| /// Takes gas for the next step. TODO 1: this takes the same for every step.
//| fn spend(gas: &mut u64, _price: u64) -> Result<(), Halt> {
//|     *gas = gas.checked_sub(1).ok_or(Halt::OutOfGas)?;
//|     Ok(())
//| }

fn price(instruction: &str) -> u64 {
    match instruction {
        "load" | "store" => STORAGE,
        "call" => CALL,
        _ => 1,
    }
}

/// The place in the program that the instruction at `at` names.
fn place(program: &[&str], at: usize) -> Result<usize, Halt> {
    let name = program.get(at).ok_or(Halt::Reverted)?;
    program.iter().position(|it| it.strip_suffix(':') == Some(name)).ok_or(Halt::Reverted)
}

struct Stack(Vec<u64>);

impl Stack {
    fn pop(&mut self) -> Result<u64, Halt> {
        self.0.pop().ok_or(Halt::Reverted)
    }

    /// Executes an instruction that needs only the stack.
    fn compute(&mut self, instruction: &str) -> Result<(), Halt> {
        let number = match instruction {
            place if place.ends_with(':') => return Ok(()),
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
    /// The transactions that this node has executed, in their order.
    receipts: Vec<Receipt>,
    /// The clients that wait for their transactions.
    waiting: BTreeMap<RequestId, Transaction>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// To the sequencer: put this transaction into the log.
    Order(Transaction),
    /// To the sequencer: what comes after so many transactions?
    Missing(usize),
    /// These transactions come after so many others.
    Log(usize, Vec<Transaction>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Round,
}

/// The replication.
impl Node for Ledger {
    type Api = Contracts;
    type Message = Message;
    type Timer = Timer;
    /// The log of the sequencer. The other nodes ask for it when they start.
    type Disk = Wal<(), Transaction>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self { state: State::new(), receipts: Vec::new(), waiting: BTreeMap::new() };
        node.on_log(cx, 0, cx.disk.log().to_vec());
        cx.set_timer(Timer::Round, ROUND);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Transact(transaction) => {
                self.waiting.insert(id, transaction.clone());
                // A node may send to itself.
                cx.send(SEQUENCER, Message::Order(transaction));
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
            Message::Order(transaction) => {
                let place = cx.disk.log().len();
                // It comes again if an answer was late.
                if cx.disk.log().iter().all(|known| known.id != transaction.id) {
                    cx.disk.append(transaction.clone());
                    cx.sync();
                    cx.broadcast(Message::Log(place, vec![transaction.clone()]));
                    self.on_log(cx, place, vec![transaction]);
                }
            }
            Message::Missing(place) => {
                if let Some(rest) = cx.disk.log().get(place..).filter(|rest| !rest.is_empty()) {
                    cx.send(from, Message::Log(place, rest.to_vec()));
                }
            }
            Message::Log(place, transactions) => self.on_log(cx, place, transactions),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        cx.set_timer(Timer::Round, ROUND);
        for transaction in self.waiting.values() {
            cx.send(SEQUENCER, Message::Order(transaction.clone()));
        }
        if cx.id() != SEQUENCER {
            //| // TODO 5: this is the whole log, every time.
            //| cx.send(SEQUENCER, Message::Missing(0));
            cx.send(SEQUENCER, Message::Missing(self.receipts.len())); //<
        }
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("executed", self.receipts.len());
        shapes.table("coins", &self.state.coins);
    }
}

impl Ledger {
    /// Executes the transactions that are new to this node, and answers their clients.
    fn on_log(&mut self, cx: &mut Context<Self>, place: usize, transactions: Vec<Transaction>) {
        for (place, it) in (place..).zip(transactions) {
            if place != self.receipts.len() {
                continue;
            }
            let (outcome, gas) = self.state.execute(&it);
            self.receipts.push(Receipt { id: it.id, outcome, gas });
            for (client, _) in self.waiting.extract_if(.., |_, waiting| waiting.id == it.id) {
                cx.reply(client, Response::TransactOk { outcome, gas });
            }
        }
    }

    fn holdings(&self) -> Vec<Holding> {
        let tokens = self.state.storage.keys().filter(|(of, _)| *of == Contracts::TOKEN);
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

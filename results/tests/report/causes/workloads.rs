//! Random valid histories of three clients, with all kinds of update. Values repeat where the model allows that.

use super::calls::Call;
use checker::Model::{self, *};
use history::Outcome;
use serde_json::{Value, json};

pub const MODELS: [Model; 25] = [
    Decree,
    CasRegister,
    VersionedRegister,
    MaxRegister,
    MultiRegister,
    AppendString,
    Append,
    Set,
    Counter,
    EventualSet,
    EventualCounter,
    Queue,
    PriorityQueue,
    Stack,
    TotalQueue,
    Mutex,
    OwnedMutex,
    ReentrantMutex,
    FencedLock,
    Semaphore,
    ListAppend,
    RwRegister,
    ReadCommitted,
    Bank,
    Kafka,
];

/// A linear congruential generator with Knuth's constants.
pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }
}

/// The function, argument and result of a call.
type Step = (&'static str, Value, Value);

struct Object {
    model: Model,
    /// The elements, or the written values in their order.
    log: Vec<usize>,
    /// The number of updates so far.
    version: usize,
    polled: [usize; 3],
}

pub fn valid(model: Model, random: &mut Random) -> Vec<Call> {
    const UPDATES: usize = 12;
    let mut object = Object {
        model,
        log: Vec::new(),
        version: 0,
        polled: [0; 3],
    };
    let mut steps = Vec::new();
    if model == Semaphore {
        steps.push((0, ("permits", json!(1), json!(1))));
    }
    for _ in 0..UPDATES {
        for _ in 0..=random.below(2) {
            let client = random.below(3);
            steps.extend(object.read(client).map(|it| (client, it)));
        }
        steps.push((
            random.below(3),
            object.update(1 + random.below(4), random.below(3) == 0),
        ));
    }
    if model.removal_nouns().is_some() {
        steps.extend((0..=object.log.len()).map(|_| (0, object.update(0, true))));
    }
    let pause = steps.len();
    steps.extend((0..3).filter_map(|client| Some((client, object.read(client)?))));
    let call = |(index, (client, (f, argument, result))): (usize, (usize, Step))| {
        let start_ms = 400 * index as u64 + if index < pause { 0 } else { 30_000 };
        Call {
            client: client as u32,
            key: Value::Null,
            f: f.to_owned(),
            argument,
            result,
            outcome: Outcome::Ok,
            error: None,
            start_ms,
            end_ms: start_ms + 50,
            is_final: false,
        }
    };
    steps.into_iter().enumerate().map(call).collect()
}

impl Object {
    /// `is_other` selects the second kind of update, if the model has one.
    fn update(&mut self, small: usize, is_other: bool) -> Step {
        self.version += 1;
        let is_unique = matches!(
            self.model,
            ListAppend | RwRegister | ReadCommitted | Kafka | TotalQueue | MaxRegister | EventualSet
        );
        let value = if is_unique { self.version } else { small };
        let plain = |f, argument: Value| (f, argument.clone(), argument);
        let log = &mut self.log;
        let step = match (self.model, is_other) {
            (Stack, true) => return ("pop", Value::Null, json!(log.pop())),
            (Queue | TotalQueue | PriorityQueue, true) => {
                if self.model == PriorityQueue {
                    log.sort_unstable();
                }
                return (
                    "dequeue",
                    Value::Null,
                    json!((!log.is_empty()).then(|| log.remove(0))),
                );
            }
            (Set, _) if log.contains(&value) => {
                log.retain(|it| *it != value);
                return plain("remove", json!(value));
            }
            (Mutex | Semaphore | OwnedMutex | ReentrantMutex | FencedLock, _) => {
                let has_owner = !matches!(self.model, Mutex | Semaphore);
                let owner = |number: usize| json!(has_owner.then(|| format!("owner {number}")));
                match log.pop() {
                    Some(holder) => return plain("release", owner(holder)),
                    None if self.model == FencedLock => ("acquire", owner(value), json!(self.version)),
                    None => plain("acquire", owner(value)),
                }
            }
            (Decree, _) => ("propose", json!(value), json!(log.first().unwrap_or(&value))),
            (CasRegister, true) => plain("cas", json!([log.last(), value])),
            (CasRegister | MaxRegister, _) => plain("write", json!(value)),
            (VersionedRegister, _) => ("write", json!(value), json!({"version": self.version})),
            (MultiRegister | RwRegister | ReadCommitted, _) => plain("txn", json!([["w", "x", value]])),
            (ListAppend, _) => plain("txn", json!([["append", "x", value]])),
            (AppendString, true) => {
                log.clear();
                plain("put", json!(value.to_string()))
            }
            (AppendString, _) => plain("append", json!(value.to_string())),
            (Append, _) => plain("append", json!(value)),
            (Queue | TotalQueue | PriorityQueue, _) => plain("enqueue", json!(value)),
            (Stack, _) => plain("push", json!(value)),
            (Bank, _) => plain("transfer", json!({"from": 1, "to": 2, "amount": value})),
            (Kafka, _) => (
                "send",
                json!([["send", "x", value]]),
                json!([["send", "x", [value, value]]]),
            ),
            _ => plain("add", json!(value)),
        };
        log.push(value);
        step
    }

    fn read(&mut self, client: usize) -> Option<Step> {
        let log = &self.log;
        let sum: usize = log.iter().sum();
        let transaction = |found: Value| Some(("txn", json!([["r", "x", null]]), json!([["r", "x", found]])));
        let result = match self.model {
            MultiRegister | RwRegister | ReadCommitted => return transaction(json!(log.last())),
            ListAppend => return transaction(json!(log)),
            AppendString => {
                return Some((
                    "get",
                    Value::Null,
                    json!(String::from_iter(log.iter().map(usize::to_string))),
                ));
            }
            Kafka => {
                let new = &log[std::mem::replace(&mut self.polled[client], log.len())..];
                let messages = Vec::from_iter(new.iter().map(|it| [it, it]));
                return Some(("poll", json!([["poll"]]), json!([["poll", {"x": messages}]])));
            }
            Decree => json!(log.first()),
            CasRegister | MaxRegister => json!(log.last()),
            VersionedRegister => json!(log.last().map(|it| json!({"value": it, "version": self.version}))),
            Counter | EventualCounter => json!(sum),
            Bank => json!({"1": 100 - sum, "2": sum}),
            Append | Set | EventualSet => json!(log),
            _ => return None,
        };
        Some(("read", Value::Null, result))
    }
}

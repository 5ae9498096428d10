//! Reference implementation of queues, priority queues and stacks, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    queue: Collection { next: Next::Oldest, unique: true };
    queue_of_repeated_elements: Collection { next: Next::Oldest, unique: false };
    priority_queue: Collection { next: Next::Smallest, unique: true };
    priority_queue_of_repeated_elements: Collection { next: Next::Smallest, unique: false };
    stack: Collection { next: Next::Newest, unique: true };
    stack_of_repeated_elements: Collection { next: Next::Newest, unique: false };
}

/// The element to remove next.
pub enum Next {
    /// A queue.
    Oldest,
    /// A priority queue.
    Smallest,
    /// A stack.
    Newest,
}

/// A collection, as an array.
pub struct Collection {
    pub next: Next,
    /// Whether each element is added once.
    pub unique: bool,
}

impl Spec for Collection {
    fn model(&self) -> Model {
        match self.next {
            Next::Oldest => Model::Queue,
            Next::Smallest => Model::PriorityQueue,
            Next::Newest => Model::Stack,
        }
    }

    fn initial(&self) -> Value {
        json!([])
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let (add, remove) = match self.next {
            Next::Oldest => ("enqueue", "dequeue"),
            Next::Smallest => ("insert", "delete-min"),
            Next::Newest => ("push", "pop"),
        };
        if rng.random_bool(0.5) {
            return (remove, json!(null));
        }
        if self.unique {
            // A permutation of 0 to 10, so that elements are unique but not ascending.
            (add, json!(number * 7 % 11))
        } else {
            (add, json!(rng.random_range(1..=2)))
        }
    }

    fn final_read(&self) -> Option<(&'static str, Value)> {
        None
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        let elements = state.as_array_mut().unwrap();
        if ["enqueue", "insert", "push"].contains(&f) {
            elements.push(argument.clone());
            if matches!(self.next, Next::Smallest) {
                elements.sort_by_key(Value::as_i64);
            }
            return Response::Ok(argument.clone());
        }
        Response::Ok(match self.next {
            _ if elements.is_empty() => json!(null),
            Next::Newest => elements.remove(elements.len() - 1),
            Next::Oldest | Next::Smallest => elements.remove(0),
        })
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        match f {
            "dequeue" | "delete-min" | "pop" => match (rng.random_bool(0.3), self.unique) {
                (true, _) => json!(null),
                (false, true) => json!(rng.random_range(0..7) * 7 % 11),
                (false, false) => json!(rng.random_range(1..=2)),
            },
            _ => argument.clone(),
        }
    }
}

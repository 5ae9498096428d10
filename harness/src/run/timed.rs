//! The part of a run that has timed faults: the load, the other actors, and the final operations.

pub mod final_ops;
pub mod load;
pub mod operator;
pub mod rounds;
pub mod subscribers;

//! Model checking of the pure core. Messages arrive in every possible order, or are lost, duplicated or
//! delayed. Timers fire at any time. Nodes crash at any time and keep only their durable state.
//!
//! The model runs [`crate::instance`] itself, the code that runs in production. Its network is the set of all
//! messages ever sent: each may arrive at any later time, any number of times, or never.
//!
//! [`system`] is the model and [`tables`] its compact storage, [`properties`] must hold in every state,
//! [`scenario`] sets the bounds, [`bugs`] shows that each planted bug violates a property, and [`trace`]
//! formats the steps to a violation.

mod bugs;
mod properties;
mod scenario;
mod system;
mod tables;
mod trace;

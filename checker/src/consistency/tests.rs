//! `definition` decides each consistency model by brute force. `small` compares the checks with it on random
//! histories, `long` compares results for excerpts with results for the whole history, and `known` has fixed
//! histories.

mod definition;
mod known;
mod long;
mod random_history;
mod small;

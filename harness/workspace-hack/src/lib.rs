//! This crate has no code. Its manifest selects versions and features of indirect dependencies.

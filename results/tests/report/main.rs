//! Tests of all documents for whole histories: the verdict and its evidence, the terminal summary, the
//! report, and the escaping of hostile text.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod browser;
mod causes;
mod ci;
mod crashes;
mod drawing;
mod evidence;
mod evidence_links;
mod exports;
mod findings;
mod golden;
mod hostile;
mod interrupted;
mod large;
mod layout;
mod logs;
mod losses;
mod messages;
mod noise;
mod script;
mod sentences;
mod set_aside;
mod several;
mod standalone_svg;
mod stepped;
mod terms;
mod transactions;
mod undecided;

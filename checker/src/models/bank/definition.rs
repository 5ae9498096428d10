//! Declares the model `bank`.

use crate::model::anomalies::Anomalies;
use crate::model::results::{CONDITIONAL, updates};
use crate::model::{Definition, Inference};
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Scope, Severity};

pub(crate) static BANK: Definition = Definition {
    names: &["bank"],
    about: "transfer between accounts, and read of all balances; the total never changes",
    noun: "bank",
    property: "consistent",
    capabilities: &[
        Capability::Anomalies,
        Capability::Overdraft,
        Capability::WholeDatabase,
    ],
    functions: Some(&["transfer", "read"]),
    updates: updates! { "transfer": CONDITIONAL },
    kinds: &[kinds::ALL],
    inference: Inference::ByFunction(&["transfer"]),
    ..Definition::new(&Anomalies {
        find: |task| Ok(super::anomalies(task.history, &task.settings.promises)?.into()),
        response_problem: super::response_problem,
    })
};

const TRANSFER_LOST: Family = Family::new(Severity::DataLost, "lost acknowledged transfers").missing();
const NEGATIVE: Family = Family::new(Severity::UpdateUndone, "had negative balances");
const UNLISTED: Family = Family::new(Severity::UpdateUndone, "returned accounts without a balance");

declare_kinds! {
    WRONG_TOTAL: "bank.wrong-total", Family::IMPOSSIBLE_SUM, titled("the balances do not add up to the total");
    NO_BALANCE: "bank.no-balance", UNLISTED, titled("an account has no balance");
    OVERDRAFT: "bank.overdraft", NEGATIVE, titled("an account is overdrawn");
    DIVERGED: "bank.diverged", Family::DIVERGED, about(Scope::FinalState);
    UNEXPLAINED_BALANCE: "bank.unexplained-balance", Family::FROM_NOWHERE, about(Scope::FinalState);
    MISSING_TRANSFER: "bank.missing-transfer", Family::MISSING_AT_END, about(Scope::FinalState);
    LOST_TRANSFER: "bank.lost-transfer", TRANSFER_LOST, about(Scope::FinalState), titled("acknowledged transfers are lost");
}

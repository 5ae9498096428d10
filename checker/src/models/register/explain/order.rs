//! The reasons why the values of a register force one call before another.

use super::{Case, Op, Register, RegisterCall, value_found, value_written};
use crate::proof::parts::letter;
use history::Value;
use history::text::listed;

/// Explains why one call of a core must come before another, as the end of a sentence.
pub fn explain_order(
    register: &Register,
    core: &[&RegisterCall],
    first: usize,
    second: usize,
) -> Option<String> {
    let case = Case {
        register,
        name: "",
        core,
    };
    let found = |index: usize, found: Value| match core[index].input {
        Op::Read => format!("{} read {}", letter(index), case.show(found)),
        _ => format!("{} replaced {}", letter(index), case.show(found)),
    };
    // A third call of the core may have written the value. Without it the reason would not hold.
    let found_first = |value: Value| {
        let mut writers = (0..core.len()).filter(|index| value_written(core[*index]) == Some(value));
        match writers.find(|index| *index != first && *index != second) {
            Some(writer) => format!("{}, which {} had written", found(first, value), letter(writer)),
            None => found(first, value),
        }
    };
    // If a value may have been written several times, its reads say nothing about the order.
    let is_unique = |value: Value| case.is_unique(core[first], value);
    let (a, b) = (core[first], core[second]);
    let (one, other) = (letter(first), letter(second));
    match (value_found(a), value_written(a), value_found(b), value_written(b)) {
        (_, Some(written), Some(read), _) if written == read && is_unique(read) => {
            Some(format!("{}, which {one} had written.", found(second, read)))
        }
        (Some(read), _, _, Some(written)) if written != read && is_unique(read) => {
            let change = if register.is_deletion(written) {
                "deleted it".to_owned()
            } else {
                format!("replaced it by {}", case.show(written))
            };
            Some(format!("{}, and {other} {change}.", found_first(read)))
        }
        (Some(read), _, Some(later), _) if read != later && is_unique(read) => {
            let later = found(second, later);
            Some(format!("{}, and it was gone once {later}.", found_first(read)))
        }
        (_, Some(replaced), _, Some(written)) if is_unique(written) => {
            let reader = core.iter().position(|call| value_found(call) == Some(written))?;
            let found = format!("{}, which {other} had written", found(reader, written));
            Some(if register.is_deletion(replaced) {
                format!("{found}, and which {one} would have deleted.")
            } else {
                format!("{found}, not the value of {one}.")
            })
        }
        (Some(read), _, _, written) => {
            // The other calls account for the earlier writes of a repeated value.
            let others = (0..core.len()).filter(|index| ![first, second].contains(index));
            let earlier: Vec<String> = others
                .map(|it| core[it].precedes(b).then(|| letter(it)))
                .collect::<Option<_>>()?;
            let newer = written.or(value_found(b)).filter(|it| *it != read)?;
            let change = written.map_or_else(
                || found(second, newer),
                |_| format!("{other} wrote {}", case.show(newer)),
            );
            (!earlier.is_empty() && case.is_older(read, b, a)).then(|| {
                let (found, earlier, read) = (found(first, read), listed(&earlier, "and"), case.show(read));
                format!("{found}, but {change} after {earlier}, and no successful write of {read} followed.")
            })
        }
        _ => None,
    }
}

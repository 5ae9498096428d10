//! Leaves out transactions as long as those that remain contradict a level.

use crate::IsLate;

/// Removes all that is not needed to satisfy `is_bad`, first in large chunks. If `members` is bad,
/// so is the result, and nothing more can be left out of it, unless the time limit was reached.
///
/// `is_bad` must hold for a set whenever it holds for a part of it.
pub(crate) fn minimise(members: Vec<u32>, is_bad: &dyn Fn(&[u32]) -> bool, is_late: IsLate<'_>) -> Vec<u32> {
    let mut members = members;
    let mut chunk = (members.len() / 2).max(1);
    loop {
        let mut index = 0;
        while index < members.len() {
            if is_late() {
                return members;
            }
            let end = (index + chunk).min(members.len());
            let rest = [&members[..index], &members[end..]].concat();
            if !rest.is_empty() && is_bad(&rest) {
                members = rest;
            } else {
                index = end;
            }
        }
        if chunk == 1 {
            return members;
        }
        chunk /= 2;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_needed_remains() {
        let is_bad = |members: &[u32]| [17, 40, 41].iter().all(|needed| members.contains(needed));
        assert_eq!(minimise((0..100).collect(), &is_bad, &|| false), [17, 40, 41]);
        assert_eq!(minimise(vec![17, 40, 41], &is_bad, &|| false), [17, 40, 41]);
        assert_eq!(minimise(vec![5], &|_| true, &|| false), [5], "something remains");
        assert_eq!(minimise(vec![1, 2], &|_| true, &|| true), [1, 2]);
    }
}

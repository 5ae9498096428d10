//! Delta debugging: removes transactions as long as the remaining ones contradict a level.

use crate::IsLate;

/// Removes every member that is not needed to satisfy `is_bad`, starting with large chunks. If `members` is
/// bad, the result is bad too, and it is minimal unless the time limit was reached.
///
/// `is_bad` must be monotonic: if it holds for a set, it must hold for every superset.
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
    fn only_needed_members_remain() {
        let is_bad = |members: &[u32]| [17, 40, 41].iter().all(|needed| members.contains(needed));
        assert_eq!(minimise((0..100).collect(), &is_bad, &|| false), [17, 40, 41]);
        assert_eq!(minimise(vec![17, 40, 41], &is_bad, &|| false), [17, 40, 41]);
        assert_eq!(minimise(vec![5], &|_| true, &|| false), [5], "something remains");
        assert_eq!(minimise(vec![1, 2], &|_| true, &|| true), [1, 2]);
    }
}

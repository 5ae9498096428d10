//! Indices grouped in one flat array, such as the operations of a history grouped by key.

use history::History;

pub(crate) struct Groups {
    members: Vec<u32>,
    /// The index of the first member of each group, followed by the total length.
    starts: Vec<u32>,
}

impl Groups {
    /// Sorts pairs of a group and a member into `count` groups. Members keep their order.
    pub fn new(count: usize, pairs: impl Iterator<Item = (u32, u32)> + Clone) -> Groups {
        let mut starts = vec![0u32; count + 1];
        for (group, _) in pairs.clone() {
            starts[group as usize + 1] += 1;
        }
        for group in 1..starts.len() {
            starts[group] += starts[group - 1];
        }
        let mut next = starts.clone();
        let mut members = vec![0; starts[count] as usize];
        for (group, member) in pairs {
            let index = &mut next[group as usize];
            members[*index as usize] = member;
            *index += 1;
        }
        Groups { members, starts }
    }

    /// The numbers of the operations by key, in the order of their invocations.
    pub fn by_key(history: &History) -> Groups {
        let keys = history.operations.iter().map(|operation| operation.key);
        Groups::new(history.keys.len(), keys.zip(0..))
    }

    /// The indices of `History::watch_events` by subscription, in the order of their arrival.
    pub fn by_subscription(history: &History) -> Groups {
        let subscriptions = history.watch_events.iter().map(|event| event.subscription);
        Groups::new(history.subscriptions.len(), subscriptions.zip(0..))
    }

    /// The members of a group; none if there is no such group.
    pub fn get(&self, group: u32) -> &[u32] {
        match self.starts.get(group as usize..group as usize + 2) {
            Some(&[start, end]) => &self.members[start as usize..end as usize],
            _ => &[],
        }
    }
}

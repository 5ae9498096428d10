//! The proof of a violation of read atomic or causal consistency, from the texts of its transactions.
//!
//! Either a read missed the write of a visible transaction, or reads order the writes of visible transactions
//! in a cycle. [`crate::visibility`] defines the terms.

use super::CycleProof;
use crate::link::Link;
use crate::record::RecordStep;
use crate::{DataType, EdgeKind, Level};

impl<'h> CycleProof<'_, 'h> {
    /// The links of a cycle that the level forbids; `None` if there is none, or at the time limit.
    pub(super) fn cycle_of_visible_writes(mut self) -> Option<Vec<Link<'h>>> {
        self.keep_visibility_links();
        let mut implied = Vec::new();
        for writer in (0..self.members.len()).take_while(|_| !self.must_stop()) {
            let paths = self.paths(writer);
            for reader in (0..self.members.len()).filter(|reader| *reader != writer) {
                // A single link is cheaper than any longer path.
                let is_visible = |path: &Vec<Link<'h>>| self.level == Level::Causal || path.len() == 1;
                let Some(path) = self.path(&paths, reader).filter(is_visible) else {
                    continue;
                };
                if let Some(missed) = self.missed_write(writer, reader) {
                    return Some([vec![missed], path].concat());
                }
                implied.extend(self.implied_orders(writer, reader, &path));
            }
        }
        for (from, to, link) in implied {
            self.add(from, to, link);
        }
        self.cheapest_cycle()
    }

    /// Replaces all links with process-order links and read links.
    fn keep_visibility_links(&mut self) {
        self.edges.clear();
        self.known.clear();
        for one in 0..self.members.len() {
            for other in (0..self.members.len()).filter(|other| *other != one) {
                self.compare_times(one, other);
                let reads = self.external_reads(other).into_iter();
                let links = reads.filter_map(|read| self.read_link(one, other, read));
                for link in links.collect::<Vec<_>>() {
                    self.add(one, other, link);
                }
            }
        }
    }

    /// The reads that show writes of other transactions. A list shows them even after the reader's own append.
    fn external_reads(&self, reader: usize) -> Vec<&RecordStep<'h>> {
        let reader = &self.members[reader];
        match self.transactions.data {
            DataType::Lists => reader.steps.iter().filter(|step| !step.is_write).collect(),
            DataType::Registers => reader.reads().collect(),
        }
    }

    /// The wr link, if a read returned a value of `writer`.
    fn read_link(&self, writer: usize, reader: usize, read: &RecordStep<'h>) -> Option<Link<'h>> {
        let mut values = read.values.iter().rev();
        let value = values.find(|value| self.members[writer].has_written(read.key, value))?;
        let mut link = self.link(writer, reader, EdgeKind::Read);
        (link.key, link.value) = (read.key, *value);
        Some(link)
    }

    /// The rw link, if a list or an empty register lacks a value of `writer`.
    fn missed_write(&self, writer: usize, reader: usize) -> Option<Link<'h>> {
        let data = self.transactions.data;
        let reads = self.external_reads(reader).into_iter();
        let mut reads = reads.filter(|read| data == DataType::Lists || read.values.is_empty());
        let write = reads.find_map(|read| {
            let mut writes = self.members[writer].writes(data);
            writes.find(|write| write.key == read.key && !read.values.contains(&write.values[0]))
        })?;
        let mut link = self.link(reader, writer, EdgeKind::RW);
        (link.key, link.value) = (write.key, write.values[0]);
        Some(link)
    }

    /// The ww links from `writer`, which is visible to `reader` by `path`, to the transactions whose values the
    /// reader returned instead.
    fn implied_orders(
        &self,
        writer: usize,
        reader: usize,
        path: &[Link<'h>],
    ) -> Vec<(usize, usize, Link<'h>)> {
        let mut links = Vec::new();
        if self.transactions.data == DataType::Lists {
            return links;
        }
        for read in self.external_reads(reader) {
            let mut writes = self.members[writer].writes(DataType::Registers);
            let Some(write) = writes.find(|write| write.key == read.key) else {
                continue;
            };
            for later in (0..self.members.len()).filter(|later| ![writer, reader].contains(later)) {
                if let Some(returned) = self.read_link(later, reader, read) {
                    let mut link = self.link(writer, later, EdgeKind::WW);
                    (link.key, link.value, link.replaced) = (read.key, returned.value, write.values[0]);
                    link.because = [path, &[returned]].concat();
                    links.push((writer, later, link));
                }
            }
        }
        links
    }
}

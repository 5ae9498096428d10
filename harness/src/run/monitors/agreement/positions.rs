//! The values that the nodes have printed for each position, and what a difference between two of them proves.
//!
//! | the two lines | result |
//! |---|---|
//! | Neither can be mixed: it was one write of a node without threads, or nothing suggests mixing. | a disagreement |
//! | One is mixed, and its node has printed the other value in pieces. | a remark |
//! | One has remains of mixing, in a program that mixes, and few lines around it differ. | a remark |
//! | One may be mixed. | a doubt |
//! | One may be mixed, but many lines of its node differ without any remains of mixing. | a disagreement |
//!
//! Read next: `remains` for the signs of mixing inside a write.

use super::remains::{KEPT_LINES, RecentLines, Remains, Text, shape};
use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};

/// The approximate memory of each of the two maps of positions. It bounds the memory of a long run, and holds at least
/// 200,000 positions with lines of 60 bytes.
const REMEMBERED_BYTES: usize = 64 << 20;
/// The memory of a value, without its texts.
const VALUE_BYTES: usize = 200;
/// Further values of a position add nothing to the verdict.
const VALUES_MAX: usize = 16;
const SHAPES_MAX: usize = 256;
const SHAPE_BYTES_MAX: usize = 256;
/// A shape is usual if one in so many agreeing lines has it.
const LINES_PER_USUAL_SHAPE: usize = 10;
const OPEN_MAX: usize = 256;
/// A divergence lasts if a node has this many differences without remains, plus one for every two other differences.
const LASTING_MIN: usize = 3;
/// If more than one in so many of a node's matches is mixed, too little is left to compare, and further ones are doubts.
const MATCHES_PER_MIXED: usize = 5;
/// Within so many matches of a node, that many differences are no longer isolated, however long the run has been.
const NEAR_MATCHES: usize = 20;
const DENSE_MIN: usize = 8;

/// The index of a pattern, and the text of its group `at`.
type Position = (usize, String);

/// A line that matches a pattern.
#[derive(Clone, Debug)]
pub struct Printed {
    pub pattern: usize,
    pub node: usize,
    /// 0 for stdout, 1 for stderr.
    pub stream: usize,
    /// The number of writes that the line took.
    pub writes: u32,
    pub text: String,
    /// `None` if the value is the node.
    pub value: Option<String>,
    pub time_us: u64,
}

/// Two lines with different values for a position, in the order of their arrival.
#[derive(Clone, Debug)]
pub struct Difference {
    pub position: String,
    pub lines: [Printed; 2],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Excuse {
    Mixed,
    /// The expected value cannot be put together again.
    Damaged,
    MayBeMixed,
}

#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The first disagreement of each pattern.
    pub disagreements: Vec<Difference>,
    /// For each node and excuse, the first difference and the number of all.
    pub excused: BTreeMap<(usize, Excuse), (Difference, usize)>,
    tallies: BTreeMap<usize, Tally>,
}

/// The differences of one node.
#[derive(Clone, Debug, Default)]
struct Tally {
    /// Those without remains, and the other excused ones.
    unexplained: usize,
    others: usize,
    /// The latest ones: the number of each among the node's matches, and whether it is unexplained.
    latest: VecDeque<(usize, bool)>,
}

impl Tally {
    fn add(&mut self, ordinal: usize, is_unexplained: bool) {
        self.unexplained += usize::from(is_unexplained);
        self.others += usize::from(!is_unexplained);
        self.latest
            .retain(|(other, _)| other.abs_diff(ordinal) < NEAR_MATCHES && *other != ordinal);
        self.latest.push_back((ordinal, is_unexplained));
    }

    fn shows_divergence(&self) -> bool {
        let lately = self.latest.iter().filter(|(_, is_unexplained)| *is_unexplained);
        self.unexplained >= LASTING_MIN + self.others / 2 || lately.count() >= DENSE_MIN
    }
}

/// The first line with a value.
struct Value {
    line: Printed,
    /// The number of the line in its stream.
    number: usize,
    /// The number of the line among its node's matches.
    ordinal: usize,
    /// Whether a second node has printed the value.
    is_shared: bool,
    is_judged: bool,
}

/// A line of a difference.
struct Side<'a> {
    value: &'a Value,
    remains: Remains,
    /// Whether the line looks like many lines on which the nodes have agreed.
    is_usual: bool,
    may_be_mixed: bool,
}

#[derive(Default)]
pub struct Positions {
    /// A full map replaces `older`.
    values: HashMap<Position, Vec<Value>>,
    older: HashMap<Position, Vec<Value>>,
    bytes: usize,
    recent: Vec<[RecentLines; 2]>,
    /// The positions with a difference that is not judged yet, each with its time and the number of lines before it.
    open: VecDeque<(Position, u64, usize)>,
    lines: usize,
    /// Whether each node has had several threads or processes. `None` counts as true.
    has_threads: Vec<Option<bool>>,
    /// Whether a line has had an orphan. Such a program also mixes lines in ways that leave no clear remains.
    program_mixes: bool,
    /// Each pattern, with the numbers of writes of lines on which two nodes have agreed.
    usual_writes: HashSet<(usize, u32)>,
    /// The number of agreeing lines with each shape, and of all agreeing lines.
    shapes: HashMap<String, usize>,
    agreeing: usize,
    /// The matches of each node since the findings were last taken.
    matches: Vec<usize>,
    findings: Findings,
}

impl Positions {
    pub fn new(nodes: usize) -> Positions {
        Positions {
            recent: Vec::from_iter((0..nodes).map(|_| Default::default())),
            has_threads: vec![None; nodes],
            matches: vec![0; nodes],
            ..Positions::default()
        }
    }

    /// Adds a match of a line, before [`Positions::add_line`] gets the line. Returns whether the match agrees with another
    /// node's; if the value is the node, whether no other node has the position.
    pub fn add_match(&mut self, at: String, line: Printed) -> bool {
        let position = (line.pattern, at);
        let number = self.recent[line.node][line.stream].end();
        self.matches[line.node] += 1;
        let values = match self.older.get_mut(&position) {
            Some(values) => values,
            None => self.values.entry(position.clone()).or_default(),
        };
        let is_same = |it: &&mut Value| {
            it.line.value == line.value && (line.value.is_some() || it.line.node == line.node)
        };
        if let Some(same) = values.iter_mut().find(is_same) {
            let is_other_node = same.line.node != line.node;
            same.is_shared |= is_other_node;
            if is_other_node && line.writes > 1 {
                self.usual_writes.insert((position.0, line.writes));
            }
            self.agreeing += usize::from(is_other_node);
            if is_other_node && line.text.len() <= SHAPE_BYTES_MAX {
                let shape = shape(&line.text);
                if self.shapes.len() < SHAPES_MAX || self.shapes.contains_key(&shape) {
                    *self.shapes.entry(shape).or_default() += 1;
                }
            }
            return is_other_node || line.value.is_none();
        }
        let is_sole_claim = values.is_empty() && line.value.is_none();
        if values.len() == VALUES_MAX {
            return false;
        }
        if !values.is_empty() && self.open.iter().all(|(open, ..)| *open != position) {
            self.open.push_back((position, line.time_us, self.lines));
        }
        self.bytes += VALUE_BYTES + 2 * line.text.len();
        values.push(Value {
            ordinal: self.matches[line.node],
            line,
            number,
            is_shared: false,
            is_judged: false,
        });
        if self.bytes > REMEMBERED_BYTES {
            self.close_until(u64::MAX);
            self.older = std::mem::take(&mut self.values);
            self.bytes = 0;
        }
        is_sole_claim
    }

    /// Adds any line of a node's output.
    pub fn add_line(&mut self, node: usize, stream: usize, text: &str, is_match: bool) {
        self.recent[node][stream].push(text, is_match);
        self.lines += 1;
        if let Some(&(_, time_us, lines)) = self.open.front()
            && (self.open.len() > OPEN_MAX || self.lines - lines > KEPT_LINES / 2)
        {
            self.close_until(time_us);
        }
    }

    /// The nodes whose threads matter for an open difference, and are not known to be several.
    pub fn nodes_to_examine(&self) -> Vec<usize> {
        let is_needed = |node: &usize| !self.open.is_empty() && self.has_threads[*node] != Some(true);
        (0..self.has_threads.len()).filter(is_needed).collect()
    }

    pub fn set_threads(&mut self, node: usize, has_threads: bool) {
        self.has_threads[node] = Some(has_threads);
    }

    /// Judges the differences that have appeared until this time. Later output no longer excuses them.
    pub fn close_until(&mut self, time_us: u64) {
        let count = self.open.iter().take_while(|it| it.1 <= time_us).count();
        if count == 0 {
            return;
        }
        let mut findings = std::mem::take(&mut self.findings);
        self.judge_open(count, &mut findings);
        self.findings = findings;
        for (position, ..) in self.open.drain(..count) {
            let values = self.older.get_mut(&position).or(self.values.get_mut(&position));
            values.into_iter().flatten().for_each(|it| it.is_judged = true);
        }
    }

    /// The findings among the judged differences.
    pub fn findings(&self) -> &Findings {
        &self.findings
    }

    /// The findings if the nodes printed nothing more. The differences stay open.
    pub fn findings_so_far(&mut self) -> Findings {
        let mut findings = self.findings.clone();
        self.judge_open(self.open.len(), &mut findings);
        findings
    }

    /// Judges all differences, and returns the findings since the last call.
    pub fn take_findings(&mut self) -> Findings {
        self.close_until(u64::MAX);
        self.matches.fill(0);
        std::mem::take(&mut self.findings)
    }

    /// Begins new positions.
    pub fn reset(&mut self) {
        self.close_until(u64::MAX);
        self.values.clear();
        self.older.clear();
        self.bytes = 0;
        self.recent.fill_with(Default::default);
    }

    fn judge_open(&mut self, count: usize, findings: &mut Findings) {
        let open = || self.open.iter().map(|(position, ..)| position);
        let has_orphan = |pair| self.sides(pair).iter().any(|it| it.remains.has_orphan);
        self.program_mixes = self.program_mixes || open().flat_map(|it| self.pairs(it)).any(has_orphan);
        for (position, ..) in self.open.iter().take(count) {
            for pair in self.pairs(position) {
                self.judge(position, self.sides(pair), findings);
            }
        }
    }

    /// Pairs the most trustworthy value of a position with each other value.
    fn pairs(&self, position: &Position) -> Vec<[&Value; 2]> {
        let values = self.older.get(position).or(self.values.get(position));
        let values = values.map_or(&[][..], Vec::as_slice);
        let has_remains = |value: &Value| {
            let mut others = values.iter().filter(|other| !std::ptr::eq(*other, value));
            values.len() > 2 && others.any(|other| self.side(value, other).remains.exist())
        };
        let Some(best) =
            (0..values.len()).min_by_key(|&it| (!values[it].is_shared, has_remains(&values[it])))
        else {
            return Vec::new();
        };
        let others = (0..values.len()).filter(|&it| it != best);
        let pairs = others.map(|it| [&values[it.min(best)], &values[it.max(best)]]);
        pairs.filter(|[a, b]| !a.is_judged || !b.is_judged).collect()
    }

    fn sides<'a>(&self, [a, b]: [&'a Value; 2]) -> [Side<'a>; 2] {
        let mut sides = [self.side(a, b), self.side(b, a)];
        // If both nodes have extended the same value, neither has the other's value, but both have a newline left.
        let starts = [a, b].map(|it| it.line.as_text().value.chars().next());
        if starts[0] == starts[1]
            && a.line.node != b.line.node
            && sides.iter().all(|it| it.remains.has_lone_newline && !it.is_usual)
        {
            for side in &mut sides {
                (side.remains.has_fragment, side.may_be_mixed) = (true, true);
            }
        }
        sides
    }

    fn side<'a>(&self, value: &'a Value, other: &Value) -> Side<'a> {
        let (line, expected) = (&value.line, &other.line);
        let has_threads = self.has_threads[line.node] != Some(false);
        // Coroutines can mix the pieces of a line too. A position alone is wrong only in a line that looks different.
        let can_be_mixed = (has_threads || line.writes > 1)
            && (line.value.is_some() || shape(&line.text) != shape(&expected.text));
        let remains = if can_be_mixed {
            self.recent[line.node][line.stream].remains(value.number, line.as_text(), expected.as_text())
        } else {
            Remains::default()
        };
        // One print statement takes as many writes on one node as on the other.
        let has_odd_pieces = has_threads
            && line.writes > 1
            && line.writes != expected.writes
            && !self.usual_writes.contains(&(line.pattern, line.writes));
        let lookalikes = self.shapes.get(&shape(&line.text));
        let is_usual = lookalikes.is_some_and(|count| count * LINES_PER_USUAL_SHAPE >= self.agreeing);
        // Mixing that turns one usual line into another damages the lines around it.
        let is_undisturbed = other.is_shared && remains.has_usual_neighbours && !remains.has_value_near;
        let is_intact = is_usual && (value.is_shared || is_undisturbed);
        Side {
            value,
            remains,
            is_usual,
            may_be_mixed: can_be_mixed
                && (remains.exist()
                    || self.program_mixes && !is_intact
                    || has_odd_pieces && !value.is_shared),
        }
    }

    fn judge(&self, position: &Position, [a, b]: [Side<'_>; 2], findings: &mut Findings) {
        let difference = || Difference {
            position: position.1.clone(),
            lines: [a.value.line.clone(), b.value.line.clone()],
        };
        let orders = [(&a, &b), (&b, &a)];
        let is_outvoted = |(own, other): &(&Side<'_>, &Side<'_>)| !own.is_confirmed() || other.is_confirmed();
        let is_mixed = |(own, _): &&(&Side<'_>, &Side<'_>)| {
            let node = own.value.line.node;
            let earlier = findings.excused.get(&(node, Excuse::Mixed));
            let is_rare = earlier.is_none_or(|(_, count)| count * MATCHES_PER_MIXED <= self.matches[node]);
            let has_remains = own.remains.has_orphan || own.remains.exist() && !own.is_usual;
            self.program_mixes && has_remains && own.remains.has_value && is_rare
        };
        let mut suspects = Vec::from_iter(orders.into_iter().filter(is_outvoted));
        suspects.sort_by_key(|(own, _)| (own.is_usual, !own.remains.exist(), !own.may_be_mixed));
        let mixed = suspects.iter().find(is_mixed).map(|(own, _)| own.value.line.node);

        let mut is_disagreement = !a.may_be_mixed && !b.may_be_mixed;
        for (own, other) in &suspects {
            let is_doubtful = other.remains.exist() || self.program_mixes && other.remains.has_value_near;
            let is_trusted = other.is_confirmed() || !is_doubtful;
            let is_unexplained = is_trusted && !own.remains.exist() && !own.remains.has_value_near;
            let tally = findings.tallies.entry(own.value.line.node).or_default();
            tally.add(own.value.ordinal, is_unexplained);
            is_disagreement |= is_unexplained && tally.shows_divergence();
        }
        let likeliest = suspects[0].0.value.line.node;
        if is_disagreement {
            findings.excused.remove(&(likeliest, Excuse::MayBeMixed));
            if findings
                .disagreements
                .iter()
                .all(|it| it.lines[0].pattern != position.0)
            {
                findings.disagreements.push(difference());
            }
            return;
        }
        let is_damaged = |(own, _): &&(&Side<'_>, &Side<'_>)| {
            let is_isolated = findings.tallies[&own.value.line.node].latest.len() < DENSE_MIN;
            let has_pieces = own.remains.exist() || own.remains.has_value_near;
            // A wrong value can look like a mixed line, but leaves the lines around it intact.
            let looks_mixed = has_pieces && !(own.is_usual && own.remains.has_usual_neighbours);
            // A program's first mixed lines come before any proof that it mixes.
            let is_evident = own.value.line.writes > 1
                && own.remains.has_value_near
                && !own.is_usual
                && own.remains.exist();
            (self.program_mixes && looks_mixed || is_evident) && is_isolated
        };
        let key = match (mixed, suspects.iter().find(is_damaged)) {
            (Some(node), _) => (node, Excuse::Mixed),
            (None, Some((own, _))) => (own.value.line.node, Excuse::Damaged),
            (None, None) => (likeliest, Excuse::MayBeMixed),
        };
        findings.excused.entry(key).or_insert_with(|| (difference(), 0)).1 += 1;
    }
}

impl Side<'_> {
    /// Whether a second node has printed the value, and not because the threads of both have mixed it alike.
    fn is_confirmed(&self) -> bool {
        self.value.is_shared && !self.remains.has_orphan && (self.is_usual || !self.remains.exist())
    }
}

impl Printed {
    fn as_text(&self) -> Text<'_> {
        Text {
            line: &self.text,
            value: self.value.as_deref().unwrap_or_default(),
        }
    }
}

#[cfg(test)]
mod tests;

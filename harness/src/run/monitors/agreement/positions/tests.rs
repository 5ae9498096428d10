//! A property in both directions: whatever noise threads and buffers add, correct replicas are never accused, and a
//! divergence never passes unseen.

use super::*;

const NODES: usize = 3;

/// A linear congruential generator, so that the cases stay the same with every version of `rand`.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) % bound
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Buffer {
    /// Each piece is a write, as with `cerr`.
    None,
    /// The threads share a buffer that each newline flushes, as with `cout` and `endl`.
    Line,
    /// The same, but only 4 KiB flush it.
    Block,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    None,
    /// The last node has another value at one position.
    Once,
    /// The last node prints an empty value for each write.
    Skips,
    /// The last node loses the last character of each value.
    Truncates,
    /// The last node applies each command one position late.
    Shifts,
    /// The same, but only for the last 30 entries.
    ShiftsLate,
    /// The last node adds a digit to one value in fifty.
    Extends,
}

#[derive(Clone, Copy, Debug)]
struct Noise {
    buffer: Buffer,
    /// Of 1,000 pieces, so many are followed by a piece of another thread, in the middle of a line.
    switches: u64,
    has_blank_lines: bool,
    /// Chooses the text of the chatty threads.
    chatter: u64,
    entries: u64,
}

fn command(index: u64) -> String {
    match index % 3 {
        0 => format!("READ {}", index % 7),
        _ => format!("WRITE {} {}", index % 7, index * 37 % 1000),
    }
}

fn pieces(text: &str) -> VecDeque<String> {
    let pieces = text.split('|').filter(|it| !it.is_empty());
    pieces.chain(["\n"]).map(str::to_owned).collect()
}

fn applied(node: usize, index: u64, bug: Bug, noise: Noise) -> VecDeque<String> {
    let mut value = command(index);
    match if node == NODES - 1 { bug } else { Bug::None } {
        Bug::Once if index == noise.entries / 2 => value = "WRITE 9 0".to_owned(),
        Bug::Skips if value.starts_with('W') => value.clear(),
        Bug::Truncates => drop(value.pop()),
        Bug::Shifts => value = command(index - 1),
        Bug::ShiftsLate if index + 30 > noise.entries => value = command(index - 1),
        Bug::Extends if index.is_multiple_of(50) => value.push('7'),
        Bug::None | Bug::Once | Bug::Skips | Bug::ShiftsLate | Bug::Extends => {}
    }
    let end = if noise.has_blank_lines { "|\n" } else { "" };
    pieces(&format!("applied |{index}|: |{}{end}", value.replace(' ', "| |")))
}

fn chatter(noise: Noise, index: u64, random: &mut Random) -> VecDeque<String> {
    pieces(&match noise.chatter {
        0 => format!("request: |{}", command(index + random.below(3))),
        1 => "heartbeat".to_owned(),
        2 => format!("[|{}|] sent |{}| to |{}", index * 13, index, random.below(3)),
        _ => format!(
            "{}|.|{}| n|{}| got ack",
            index,
            random.below(1000),
            random.below(3)
        ),
    })
}

/// The writes of a node with one thread that applies entries, and two chatty threads.
fn writes(node: usize, bug: Bug, noise: Noise, random: &mut Random) -> Vec<String> {
    let mut threads: [VecDeque<String>; 3] = Default::default();
    let (mut writes, mut buffer) = (Vec::new(), String::new());
    let (mut index, mut running) = (0, 0);
    while index < noise.entries || threads.iter().any(|it| !it.is_empty()) {
        let is_preempted = random.below(1000) < noise.switches;
        if threads[running].is_empty() || is_preempted {
            // A thread that was preempted soon runs again.
            let waiting = (0..3).find(|&it| it != running && !threads[it].is_empty());
            running = waiting
                .filter(|_| random.below(4) > 0)
                .unwrap_or(random.below(3) as usize);
        }
        if threads[running].is_empty() && index < noise.entries {
            index += u64::from(running == 0);
            threads[running] = match running {
                0 => applied(node, index, bug, noise),
                _ => chatter(noise, index, random),
            };
        }
        buffer.extend(threads[running].pop_front());
        let is_due = match noise.buffer {
            Buffer::None => !buffer.is_empty(),
            Buffer::Line => buffer.ends_with('\n'),
            Buffer::Block => buffer.len() >= 4096,
        };
        if is_due {
            writes.push(std::mem::take(&mut buffer));
        }
    }
    writes.push(buffer);
    writes
}

fn lines(writes: &[String]) -> Vec<(String, u32)> {
    let (mut lines, mut line, mut count) = (Vec::new(), String::new(), 0);
    for piece in writes.iter().flat_map(|it| it.split_inclusive('\n')) {
        line += piece;
        count += 1;
        if line.ends_with('\n') {
            line.pop();
            lines.push((std::mem::take(&mut line), std::mem::take(&mut count)));
        }
    }
    lines
}

/// Matches `applied (?<at>\d+): (?<value>.*)`.
fn add(positions: &mut Positions, node: usize, text: &str, writes: u32) {
    let found = text.match_indices("applied ").find_map(|(start, words)| {
        let (at, value) = text[start + words.len()..].split_once(": ")?;
        at.parse::<u64>().is_ok().then_some((at, value))
    });
    if let Some((at, value)) = found {
        let line = Printed {
            pattern: 0,
            node,
            stream: 0,
            writes,
            text: text.to_owned(),
            value: Some(value.trim().to_owned()),
            time_us: positions.lines as u64,
        };
        positions.add_match(at.to_owned(), line);
    }
    positions.add_line(node, 0, text, found.is_some());
}

fn compare(bug: Bug, noise: Noise, random: &mut Random) -> Findings {
    let outputs = Vec::from_iter((0..NODES).map(|node| lines(&writes(node, bug, noise, random))));
    let mut positions = Positions::new(NODES);
    for index in 0..outputs.iter().map(Vec::len).max().unwrap() {
        for (node, output) in outputs.iter().enumerate() {
            if let Some((text, writes)) = output.get(index) {
                add(&mut positions, node, text, *writes);
            }
        }
    }
    positions.take_findings()
}

/// All kinds of noise, with these rates of switches.
fn noises(rates: &[u64], entries: u64) -> Vec<Noise> {
    let mut noises = Vec::new();
    for buffer in [Buffer::None, Buffer::Line, Buffer::Block] {
        for &switches in rates {
            noises.extend((0..8).map(|variant| Noise {
                buffer,
                switches,
                has_blank_lines: variant % 2 == 1,
                chatter: variant / 2,
                entries,
            }));
        }
    }
    noises
}

#[test]
fn no_noise_accuses_correct_replicas() {
    let mut random = Random(1);
    for noise in noises(&[0, 1, 10, 100], 100) {
        let findings = compare(Bug::None, noise, &mut random);
        assert!(findings.disagreements.is_empty(), "{noise:?}: {findings:?}");
        assert!(noise.switches > 0 || findings.excused.is_empty(), "{noise:?}");
    }
}

#[test]
fn two_nodes_that_mix_their_lines_alike_do_not_outvote_the_third() {
    let mut positions = Positions::new(NODES);
    for index in 0..40 {
        for node in 0..NODES {
            let lines = if index % 4 == 3 && node < 2 {
                [format!("applied {index}: timeout"), command(index)]
            } else {
                [
                    "timeout".to_owned(),
                    format!("applied {index}: {}", command(index)),
                ]
            };
            lines.iter().for_each(|line| add(&mut positions, node, line, 1));
        }
    }
    let findings = positions.take_findings();
    assert!(findings.disagreements.is_empty(), "{findings:?}");
    assert!(findings.excused.keys().all(|(node, _)| *node < 2), "{findings:?}");
}

#[test]
fn no_noise_hides_a_lasting_divergence() {
    let mut random = Random(2);
    for noise in noises(&[0, 10], 60) {
        for bug in [Bug::Skips, Bug::Truncates, Bug::Shifts] {
            let findings = compare(bug, noise, &mut random);
            assert!(!findings.disagreements.is_empty(), "{bug:?} {noise:?}");
        }
    }
}

#[test]
fn a_single_difference_is_a_disagreement_unless_the_program_mixes_and_is_always_shown() {
    let mut random = Random(3);
    for noise in noises(&[0, 3], 60) {
        let findings = compare(Bug::Once, noise, &mut random);
        let is_named = findings.excused.keys().any(|(node, _)| *node == NODES - 1);
        assert!(
            !findings.disagreements.is_empty() || noise.switches > 0 && is_named,
            "{noise:?}"
        );
    }
}

#[test]
fn a_long_run_adds_no_doubts_and_does_not_dilute_a_late_divergence() {
    let mut random = Random(4);
    let numbers_mix = |noise: &Noise| noise.chatter == 3 && noise.has_blank_lines;
    let mut has_damaged_line = false;
    for noise in noises(&[10], 2000).into_iter().filter(numbers_mix) {
        let findings = compare(Bug::None, noise, &mut random);
        let has = |excuse| findings.excused.keys().any(|(_, it)| *it == excuse);
        assert!(
            findings.disagreements.is_empty() && !has(Excuse::MayBeMixed),
            "{noise:?}: {findings:?}"
        );
        has_damaged_line |= has(Excuse::Damaged);
        assert!(
            !compare(Bug::ShiftsLate, noise, &mut random)
                .disagreements
                .is_empty(),
            "{noise:?}"
        );
        let rare = compare(Bug::Extends, noise, &mut random);
        let doubts = rare
            .excused
            .get(&(NODES - 1, Excuse::MayBeMixed))
            .map_or(0, |it| it.1);
        assert!(
            !rare.disagreements.is_empty() || doubts >= evidence::set_aside::RECURRING,
            "{noise:?}"
        );
    }
    assert!(has_damaged_line);
}

#[test]
fn a_line_with_a_piece_of_another_line_needs_no_earlier_proof_of_mixing() {
    let mut positions = Positions::new(NODES);
    for (index, node) in (0..30).flat_map(|index| (0..NODES).map(move |node| (index, node))) {
        let line = format!("applied {index}: {}", command(index));
        if (index, node) == (20, 0) {
            add(&mut positions, node, &format!("{line}tick"), 7);
            add(&mut positions, node, " 20 of node 0", 7);
        } else {
            add(&mut positions, node, &line, 6);
            add(&mut positions, node, &format!("tick {index} of node {node}"), 8);
        }
    }
    let findings = positions.take_findings();
    assert_eq!(
        Vec::from_iter(findings.excused.keys()),
        [&(0, Excuse::Damaged)],
        "{findings:?}"
    );
}

// The lines of the drawing: the sorted operations on each line, and which of them match the search.
// Long lines also have multi-resolution summaries of time intervals, so that a pixel with thousands
// of operations costs no more than a pixel with one.

const HIDDEN = 0, DIMMED = 1, FOUND = 2;
// Summary bits for several operations: one bit for non-matches, and one per outcome of the matches.
const SOME_DIMMED = 1, SOME_OK = 2, SOME_FAILED = 4, SOME_UNKNOWN = 8, SOME_FOUND = 14;
// Lines with fewer operations have no summaries. Otherwise an interval has about two operations,
// within these limits on the number of intervals.
const MANY_ON_A_LINE = 4096, INTERVALS_MAX = 32768, INTERVALS_MIN = 512;

// Operations on a line do not overlap, so starts and ends are both sorted. Each line keeps copies
// of both, because contiguous arrays make finding a pixel's operations much faster.
function linesOf({ scene, operations }) {
  const sizes = new Uint32Array(scene.lines.length);
  for (let i = 0; i < operations.count; i++) sizes[operations.line[i]]++;
  const lines = scene.lines.map(([name, node], index) => ({
    name, node, ids: new Uint32Array(sizes[index]), starts: new Float64Array(sizes[index]), ends: new Float64Array(sizes[index]),
    found: new Uint8Array(sizes[index]), intervals: [],
  }));
  const filled = new Uint32Array(scene.lines.length);
  for (let i = 0; i < operations.count; i++) lines[operations.line[i]].ids[filled[operations.line[i]]++] = i;
  for (const line of lines) {
    line.ids.forEach((id, index) => {
      if (operations.end[id] !== Infinity) return;
      const next = index + 1 < line.ids.length ? operations.start[line.ids[index + 1]] : scene.span[1];
      operations.end[id] = Math.max(operations.start[id], Math.min(next, scene.span[1]));
    });
    line.ids.forEach((id, index) => {
      line.starts[index] = operations.start[id];
      line.ends[index] = operations.end[id];
    });
    if (line.ids.length > MANY_ON_A_LINE) line.intervals = intervalsOf(line, scene.span);
  }
  return lines;
}

// Summaries of equal time intervals of a line, at levels from the narrowest to the widest, each
// twice as wide as the previous: the first operation that starts in an interval, the bits of its
// matches, and the longest duration.
function intervalsOf(line, [from, to]) {
  let count = INTERVALS_MIN;
  while (count < INTERVALS_MAX && count < line.ids.length / 2) count *= 2;
  const width = (to - from) / count;
  const narrowest = { from, width, first: new Uint32Array(count + 1), found: new Uint8Array(count), longest: new Float64Array(count) };
  let interval = 0;
  line.starts.forEach((start, index) => {
    const own = Math.max(0, Math.min(count - 1, Math.floor((start - from) / width)));
    while (interval < own) narrowest.first[++interval] = index;
    narrowest.longest[own] = Math.max(narrowest.longest[own], line.ends[index] - start);
  });
  narrowest.first.fill(line.ids.length, interval + 1);
  const all = [narrowest];
  for (let below = narrowest; below.found.length > INTERVALS_MIN; below = all.at(-1)) {
    const half = below.found.length / 2;
    all.push({
      from, width: 2 * below.width, found: new Uint8Array(half),
      first: Uint32Array.from({ length: half + 1 }, (_, index) => below.first[2 * index]),
      longest: Float64Array.from({ length: half }, (_, index) => Math.max(below.longest[2 * index], below.longest[2 * index + 1])),
    });
  }
  return all;
}

// Updates the matches of all lines, after a change of the search or the filters.
function updateFound(lines, marks, operations) {
  for (const line of lines) {
    line.ids.forEach((id, index) => {
      line.found[index] = marks[id] === FOUND ? SOME_OK << operations.outcome[id] : marks[id] === DIMMED ? SOME_DIMMED : 0;
    });
    line.intervals.forEach(({ found, first }, level) => {
      const below = line.intervals[level - 1];
      for (let index = 0; index < found.length; index++) {
        found[index] = below ? below.found[2 * index] | below.found[2 * index + 1] : foundAmong(line, first[index], first[index + 1]);
      }
    });
  }
}

// The summary of a range of operations on a line.
function foundAmong({ found }, first, after) {
  let all = 0;
  for (let index = first; index < after; index++) all |= found[index];
  return all;
}

// The index of the first operation on a line, from `from` on, that starts at `time` or later.
function firstAt({ starts }, time, from = 0) {
  let low = from, step = 1;
  while (low + step < starts.length && starts[low + step] < time) {
    low += step;
    step *= 2;
  }
  let high = Math.min(starts.length, low + step);
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (starts[middle] < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

// The same search over all operations, which are sorted by start time.
function firstOf(starts, time) {
  let low = 0, high = starts.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (starts[middle] < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

// Minimum width in pixels of an operation that is drawn individually.
const WIDE = 2;

// Calls `one(id, left, right)` for each operation that is wide enough, and `several(found, first,
// after, pixel)` for those that share a pixel, with their summary.
function alongLine(line, view, one, several) {
  // Choose the coarsest level that has at least two intervals per pixel.
  const pixel = view.time(1) - view.time(0);
  const intervals = line.intervals.findLast(({ width }) => 2 * width <= pixel);
  if (intervals) alongIntervals(line, intervals, view, one, several);
  else alongOperations(line, view, one, several);
}

function alongOperations(line, view, one, several) {
  const { ids, starts, ends } = line;
  let index = Math.max(0, firstAt(line, view.from) - 1);
  while (index < ids.length && starts[index] <= view.to) {
    const left = view.x(starts[index]), right = view.x(ends[index]);
    if (right - left >= WIDE) {
      if (right >= view.left) one(ids[index], left, right);
      index++;
      continue;
    }
    const pixel = Math.floor(left);
    let after = Math.max(index + 1, firstAt(line, view.time(pixel + 1), index));
    if (after - index > 1 && view.x(ends[after - 1]) - view.x(starts[after - 1]) >= WIDE) after--;
    if (pixel >= view.left - 1) several(foundAmong(line, index, after), index, after, pixel);
    index = after;
  }
}

// The same traversal, using the interval summaries. Positions may be off by half a pixel.
function alongIntervals(line, { from, width, first, found, longest }, view, one, several) {
  const { ids, starts, ends } = line;
  const intervalAt = (time) => Math.max(0, Math.min(found.length, Math.round((time - from) / width)));
  const widest = WIDE * (view.time(1) - view.time(0));
  const isWide = (index) => ends[index] - starts[index] >= widest;
  const alone = (index) => one(ids[index], view.x(starts[index]), view.x(ends[index]));
  let begin = intervalAt(view.from);
  const before = first[begin] - 1;
  if (before >= 0 && isWide(before) && ends[before] >= view.from) alone(before);
  for (let pixel = Math.floor(view.left); pixel < view.right; pixel++) {
    const end = intervalAt(view.time(pixel + 1));
    let all = 0, slowest = 0;
    for (let interval = begin; interval < end; interval++) {
      all |= found[interval];
      if (longest[interval] > slowest) slowest = longest[interval];
    }
    if (all) {
      // A wide operation is always the last operation that starts in its pixel.
      const after = first[end], isLastWide = slowest >= widest && isWide(after - 1);
      if (!isLastWide) several(all, first[begin], after, pixel);
      else if (after - 1 > first[begin]) several(foundAmong(line, first[begin], after - 1), first[begin], after - 1, pixel);
      if (isLastWide) alone(after - 1);
    }
    begin = Math.max(begin, end);
  }
}

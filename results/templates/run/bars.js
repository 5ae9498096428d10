// Draws the operations: one bar per operation, or one cell (cells.js) for operations that share a
// pixel, and a mark for the latency.

const MARKS_MAX = 3000;
// Minimum bar widths in pixels for showing the outcome style, and for showing a label.
const FORMED = 6, NAMED = 44;
// With more styled bars than this, outlines are not dashed: dashes are slow to draw, and too small
// to see.
const CROWDED = 400;

function drawLatencies(plot) {
  const { context, run, view, state, layout, latency, palette } = plot;
  const { start, took, outcome } = run.operations;
  const colour = state.colouring;
  const batches = batchesOf();
  const first = firstOf(start, view.from), after = firstOf(start, view.to);
  // The selection does not depend on the view, so that marks do not flicker while it moves.
  const every = 2 ** Math.max(0, Math.ceil(Math.log2((after - first) / MARKS_MAX)));
  plot.latencyEvery = every;
  for (let i = Math.ceil(first / every) * every; i < after; i += every) {
    if (state.marks[i] === HIDDEN || outcome[i] === 1) continue;
    const isOpen = outcome[i] === 2;
    const y = layout.latency + (isOpen ? 1 : latency.y(took[i]) - 1);
    batches.add(state.marks[i] === FOUND ? colour.of(i) : outcome[i], state.marks[i], view.x(start[i]) - 1, y, 2, isOpen ? 3 : 2);
  }
  batches.fill(context, colour.colours(palette), palette.outcomes);
}

function drawLines(plot) {
  const { context, run, lines, view, state, layout, palette, cells } = plot;
  const { outcome } = run.operations;
  const colours = state.colouring.colours(palette);
  const batches = batchesOf();
  cells.begin(view, palette, colours);
  const formed = [];
  // Whole pixels where possible, since edges between pixels are much slower to draw.
  const inset = layout.height >= 12 ? 2 : layout.height >= 6 ? 1 : 0.5;
  const height = layout.height - 2 * inset;
  // Adjacent bars of the same style are merged, which needs far fewer rectangles.
  const bar = { colour: -1, mark: HIDDEN, left: 0, right: -Infinity, y: 0 };
  const end = () => {
    if (bar.mark !== HIDDEN) batches.add(bar.colour, bar.mark, bar.left, bar.y, bar.right - bar.left, height);
    bar.mark = HIDDEN;
  };
  const add = (colour, mark, left, right) => {
    if (bar.mark === mark && bar.colour === colour && left <= bar.right + 0.8) {
      bar.right = Math.max(right, bar.right);
      return;
    }
    end();
    Object.assign(bar, { colour, mark, left, right });
  };
  lines.forEach((line, index) => {
    bar.y = layout.line(index) + inset;
    const one = (id, left, right) => {
      const mark = state.marks[id];
      if (mark === HIDDEN) return;
      if (right - left > FORMED) formed.push({ id, left, y: bar.y, width: right - left });
      else add(mark === FOUND ? state.colouring.of(id) : outcome[id], mark, left, right);
    };
    const several = (found, first, after, pixel) => {
      if (found & SOME_FOUND) cells.add(index, colourOfMany(line, found, first, after, state), FOUND, pixel);
      else if (found) cells.add(index, 0, DIMMED, pixel);
    };
    alongLine(line, view, one, several);
    end();
  });
  cells.draw(layout, inset);
  batches.fill(context, colours, palette.outcomes);
  const colourOf = (id) => (state.marks[id] === FOUND ? colours[state.colouring.of(id)] : palette.outcomes[outcome[id]]);
  const isCrowded = formed.length > CROWDED;
  for (const bar of formed) drawFormed(plot, bar, height, colourOf(bar.id), isCrowded);
}

// The colour of several operations in one pixel: the worst outcome, the worst latency of a sample,
// or the colour of the first match.
function colourOfMany(line, found, first, after, { colouring }) {
  if (colouring.isOutcome) return found & SOME_UNKNOWN ? 2 : found & SOME_FAILED ? 1 : 0;
  const every = colouring.isWorst ? Math.max(1, Math.floor((after - first) / 16)) : 1;
  let worst = 0;
  for (let index = first; index < after; index += every) {
    if (!(line.found[index] & SOME_FOUND)) continue;
    const colour = colouring.of(line.ids[index]);
    if (!colouring.isWorst) return colour;
    worst = Math.max(worst, colour);
  }
  return worst;
}

// Draws an operation in the style of its outcome: struck through if it failed, dashed and open if
// unknown.
function drawFormed({ context, run, format, view, state, layout, core, palette, text }, { id, left, y, width }, height, colour, isCrowded) {
  const outcome = run.operations.outcome[id];
  const from = Math.max(left, view.left - 3), to = Math.min(left + width, view.right + 3);
  const isNamed = to - from > NAMED && layout.height >= 11;
  const isCore = core.some((member) => member.id === id);
  // Core operations are always filled, as in the drawing of the counterexample.
  const isFilled = outcome !== 2 && (isCore || !isNamed);
  context.globalAlpha = state.marks[id] === FOUND ? 1 : 0.3;
  context.fillStyle = isFilled ? colour : palette.surface;
  context.fillRect(from, y, to - from, height);
  context.strokeStyle = context.fillStyle = colour;
  if (outcome === 2 && isCrowded) {
    for (const edge of [y, y + height - 1]) context.fillRect(from, edge, to - from, 1);
    context.fillRect(from, y, 1, height);
  } else if (outcome === 2) {
    context.setLineDash([4, 3]);
    context.beginPath();
    context.moveTo(to, y + 0.5);
    context.lineTo(from + 0.5, y + 0.5);
    context.lineTo(from + 0.5, y + height - 0.5);
    context.lineTo(to, y + height - 0.5);
    context.stroke();
    context.setLineDash([]);
  } else if (isNamed) {
    context.strokeRect(from + 0.5, y + 0.5, to - from - 1, height - 1);
    context.fillRect(from, y, 3, height);
  }
  if (isNamed) {
    const call = format.call(id);
    const room = Math.floor((to - from - 9) / 6);
    text(call.length > room ? call.slice(0, Math.max(0, room - 1)) + "…" : call, from + 6, y + height / 2 + 3.3,
      { colour: isFilled ? palette.surface : isCore ? palette.ink : palette.ink_2, weight: isCore ? "700" : "", size: Math.min(10, height), font: MONO });
  }
  if (outcome === 1) {
    context.fillStyle = isFilled ? palette.surface : palette.ink_3;
    context.fillRect(from, y + height / 2 - 0.5, to - from, 1);
  }
  context.globalAlpha = 1;
}

// Groups rectangles by colour, since changing the colour of a canvas is slow. Dimmed rectangles
// have the colour of their outcome and are drawn below the matches.
function batchesOf() {
  const found = [], dimmed = [];
  return {
    add(colour, mark, x, y, width, height) {
      const batches = mark === FOUND ? found : dimmed;
      (batches[colour] ??= []).push(x, y, width, height);
    },
    fill(context, colours, dimmedColours) {
      for (const [batches, alpha, colourOf] of [[dimmed, 0.3, dimmedColours], [found, 1, colours]]) {
        context.globalAlpha = alpha;
        batches.forEach((batch, colour) => {
          context.fillStyle = colourOf[colour];
          for (let at = 0; at < batch.length; at += 4) context.fillRect(batch[at], batch[at + 1], batch[at + 2], batch[at + 3]);
        });
      }
      context.globalAlpha = 1;
    },
  };
}

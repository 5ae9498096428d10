// Draws how long clients held a lock: a thin bar at the bottom of the client's line, from the
// response to an acquire until the start of the release. This shows who held the lock while other
// clients waited.

const HOLD_HEIGHT = 3;

// The operations on each line that acquired a lock, with their completion times. Empty without
// locks.
function holdsOf({ operations }, lines) {
  if (!operations.until) return [];
  return lines.map((line) => {
    const ids = line.ids.filter((id) => !isNaN(operations.until[id]));
    return { ids, starts: Float64Array.from(ids, (id) => operations.end[id]) };
  });
}

function drawHolds({ context, run, holds, view, state, layout, palette }) {
  const { until } = run.operations;
  const colours = state.colouring.colours(palette);
  const height = Math.min(HOLD_HEIGHT, Math.max(1, layout.height / 4));
  holds.forEach(({ ids, starts }, index) => {
    const y = layout.line(index) + layout.height - height;
    // The last hold before the view may reach into it.
    let at = Math.max(0, firstOf(starts, view.from) - 1);
    while (at < ids.length && starts[at] <= view.to) {
      const id = ids[at], left = view.x(starts[at]), right = Math.max(left + 1, view.x(until[id]));
      if (state.marks[id] !== HIDDEN && right >= view.left) {
        const from = Math.max(left, view.left);
        context.globalAlpha = state.marks[id] === FOUND ? 1 : 0.3;
        context.fillStyle = state.colouring.isOutcome ? palette.ink_2 : colours[state.colouring.of(id)];
        context.fillRect(from, y, Math.min(right, view.right) - from, height);
      }
      // Draw only one hold per pixel.
      at = right - left > 1 ? at + 1 : Math.max(at + 1, firstOf(starts, view.time(Math.floor(left) + 1)));
    }
  });
  context.globalAlpha = 1;
}

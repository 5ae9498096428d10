// Draws the background: lanes and lines in two shades, names, scales, titles and the time axis.

// A long name loses its middle, because its end tells the nodes of a role apart. A numbered host loses its domain.
function nodeName(name, room) {
  const length = Math.max(3, Math.floor(room)), tail = Math.floor(length / 3);
  const host = name.match(/^[a-z][^.]*\d(?=\.)/i)?.[0];
  if (name.length > length && host?.length <= length) return host;
  return name.length <= length ? name : name.slice(0, length - tail - 1) + "…" + name.slice(-tail);
}

function drawGrounds({ context, run, lines, view, layout, latency, palette, text }) {
  const { scene } = run;
  const width = view.right - view.left;
  scene.nodes.forEach((name, index) => {
    context.fillStyle = palette.sunk;
    context.fillRect(view.left, layout.lane(index) + 1, width, LANE - 2);
    text(nodeName(name, (view.left - 7) / 6), view.left - 7, layout.lane(index) + 9, { align: "right", size: 10 });
  });
  for (const [us, label] of layout.hasLatency ? latency.labels : []) {
    const y = Math.round(layout.latency + latency.y(us));
    context.fillStyle = palette.line;
    context.fillRect(view.left, y, width, 1);
    text(label, view.left - 7, y + 4, { align: "right", size: 10 });
  }
  let isShaded = false;
  lines.forEach((line, index) => {
    const isFirst = index === 0 || line.node !== lines[index - 1].node || line.node === null;
    const y = layout.line(index);
    isShaded = isFirst ? !isShaded : isShaded;
    if (isShaded) {
      context.fillStyle = palette.sunk;
      context.fillRect(view.left, y, width, layout.height);
    }
    if (isFirst && line.node !== null) {
      text(nodeName(scene.nodes[line.node], (view.left - 21) / 7.4), 0, y + Math.max(10, layout.height / 2 + 4), { colour: palette.ink, weight: "700", size: 11.5 });
    }
    if (layout.height >= 9) text(line.name.replace("client ", ""), view.left - 7, y + layout.height / 2 + 3.5, { align: "right", size: Math.min(10, layout.height) });
  });
}

function drawTitles({ context, run, lines, holds, core, layout, palette, text }) {
  const title = (name, y, note) => {
    text(name, 0, y, { colour: palette.ink, size: 12, weight: "600" });
    text(note, context.measureText(name).width + 12, y, { size: 11 });
  };
  const isShared = lines.length > 0 && lines[0].name === "";
  if (!run.scene.untimed) {
    if (run.scene.nodes.length) title("Faults", layout.lanes - 5, "");
    if (layout.hasLatency) title("Latency", layout.latency - 5, "one mark per operation, log scale; top: never answered");
  }
  const ofCore = core.length ? "; with a letter and a frame: operations of the counterexample" : "";
  const ofHolds = holds.length ? "; thin bar: the client holds a lock" : "";
  title("Operations", layout.lines - 6, (isShared ? "processes share lines" : "one line per client") + ofHolds + ofCore);
}

function drawAxis({ context, run, format, view, layout, palette, text }) {
  // A label takes about 7 pixels for each character, and the last one is moved left by half of its width.
  const { digits: needed } = ticksOf(view, 60);
  const { ticks, digits } = ticksOf(view, Math.max(view.right - view.left < 400 ? 60 : 90, format.moment(view.to, needed).length * 10));
  for (const time of ticks) {
    if (run.scene.untimed && time % 1e6) continue;
    const x = Math.round(view.x(time));
    context.fillStyle = palette.ink_3;
    context.fillRect(x, layout.axis, 1, 4);
    const isAtEdge = x > view.right - 30;
    text(format.moment(time, digits), isAtEdge ? view.right + 6 : x, layout.axis + 16, { align: isAtEdge ? "right" : "center" });
  }
}

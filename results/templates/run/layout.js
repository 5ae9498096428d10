// The layout of the canvas: lanes of faults, latencies, lines of clients and the time axis.

const LANE = 11, LATENCY = 72, GAP = 22, AXIS = 24, HEAD = 16;
// Positions in the overview above, in its own units (results/src/render/html/overview.rs), and its
// minimum width.
const MAP_WIDTH = 1240, MAP_LEFT = 92, MAP_RIGHT = 1206, MAP_TAGS = 33, NARROW = 860;

function lineHeight(lines) {
  if (lines <= 10) return 20;
  if (lines <= 20) return 16;
  return lines <= 45 ? 13 : Math.max(4, Math.floor(560 / lines));
}

function layoutOf({ scene }) {
  const height = lineHeight(scene.lines.length);
  const lanes = HEAD;
  const latency = lanes + scene.nodes.length * LANE + GAP;
  const hasLatency = !scene.untimed && !scene.stepped;
  const lines = hasLatency ? latency + LATENCY + GAP : latency;
  const axis = lines + scene.lines.length * height;
  return {
    lanes, latency, hasLatency, lines, axis, height, all: axis + AXIS,
    lane: (index) => lanes + index * LANE,
    line: (index) => lines + index * height,
    // The lane or line at a y coordinate, or -1.
    laneAt: (y) => (y >= lanes && y < lanes + scene.nodes.length * LANE ? Math.floor((y - lanes) / LANE) : -1),
    lineAt: (y) => (y >= lines && y < axis ? Math.floor((y - lines) / height) : -1),
  };
}

// The logarithmic scale of latencies, in microseconds. It reaches up to the slowest operation or
// the client timeout.
function latencyScale({ scene, operations }) {
  let slowest = Math.max(1000, scene.timeout);
  for (let i = 0; i < operations.count; i++) if (operations.took[i] > slowest) slowest = operations.took[i];
  const low = 2, high = Math.log10(slowest) + 0.1;
  return {
    y: (us) => LATENCY - (LATENCY - 8) * Math.min(1, Math.max(0, (Math.log10(Math.max(1, us)) - low) / (high - low))),
    labels: [[1e3, "1 ms"], [1e4, "10 ms"], [1e5, "0.1 s"], [1e6, "1 s"], [1e7, "10 s"], [1e8, "100 s"]].filter(([us]) => Math.log10(us) <= high),
  };
}

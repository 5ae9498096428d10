// The interactive view of the run: connects its parts. Read next: decode.js for the data, plot.js
// for the drawing, query.js for the search, pointer.js and keys.js for input.

async function startRun(section) {
  const get = (name) => section.querySelector("#" + name);
  const elements = Object.fromEntries(["tools", "query", "found", "complaint", "colour", "legend", "window", "funnel", "operations",
    "stretch", "tip", "pinned", "table", "as-table", "help", "keys-on"].map((name) => [name.replace(/-(\w)/g, (_, c) => c.toUpperCase()), get(name)]));
  const data = get("data");
  const run = await decode(data.textContent.trim());
  data.remove();
  const { scene, operations, violations } = run;
  const format = formatOf(run);
  const lines = linesOf(run);
  const view = viewOf(scene.span);
  // Transactions and balances are hardly ever equal, so colouring by value would be useless.
  const hasEqualValues = !scene.functions.some((f) => f === "txn" || f === "transfer");
  const state = {
    query: violations[0]?.query ?? "", outcomes: [true, true, true], filters: { f: "", node: "", client: "", key: "" }, colour: violations[0]?.query && hasEqualValues ? "value" : "outcome",
    violation: 0, pinned: -1, hovered: -1, selection: null, mapSelection: null, marks: new Uint8Array(operations.count), found: 0,
  };
  elements.tools.hidden = elements.window.hidden = false;
  const canvas = elements.operations;
  const plot = plotOf(canvas, run, format, lines, view, state);
  const overview = overviewOf(section.querySelector(".frame"), elements.funnel, run, view, state);
  const keepLink = linkKeeper(state, view, run);
  const keep = () => isFollowing || keepLink();
  const details = detailsOf(elements, format, { zoom: () => fit(), unpin: () => pin(-1) });
  let frame = 0, tableTimer = 0, isFollowing = true, isAtViolation = false;
  // The tabs that switch between violations. They also work without this script.
  const tabs = [...document.querySelectorAll("input[name=violation]")];

  const paint = () => {
    plot.draw();
    overview.draw(plot.palette);
  };
  const draw = () => {
    frame ||= requestAnimationFrame(() => {
      frame = 0;
      paint();
      showRange();
    });
  };
  const changed = () => {
    // The table takes longer than a frame, so it is updated when the view is at rest.
    clearTimeout(tableTimer);
    if (!elements.table.hidden) tableTimer = setTimeout(() => elements.table.hidden || showTable(true), 150);
    keep();
    draw();
  };
  const searched = () => {
    applySearch(run, format, lines, state);
    controls.show();
    changed();
  };
  const controls = controlsOf(section, run, state, { searched, coloured, draw });

  const actions = {
    draw, changed,
    zoomIn: () => (view.zoom(0.6), changed()), zoomOut: () => (view.zoom(1 / 0.6), changed()),
    left: () => (view.pan(-0.2), changed()), right: () => (view.pan(0.2), changed()),
    whole: () => (view.show(...scene.span), changed()),
    fit, next: () => goTo(1), before: () => goTo(-1), walk, clear,
    violation: nextViolation,
    counterexample: () => document.getElementById("counterexample")?.scrollIntoView(),
    faultAfter: () => nextFault(1), faultBefore: () => nextFault(-1),
    theme: () => document.getElementById("theme").click(),
    search: () => (section.scrollIntoView({ block: "nearest" }), elements.query.focus(), elements.query.select()),
    help: () => elements.help.showModal(),
    point(x, y) {
      const id = plot.idAt(x, y);
      if (id !== state.hovered) draw();
      state.hovered = id;
      const beside = canvas.offsetTop;
      details.point(x, y + beside, id >= 0 ? format.facts(id).filter(([, value]) => value).map((pair) => pair.join("  ")).join("\n") : plot.laneSpanAt(x, y));
    },
    leave: () => (details.leave(), (state.hovered = -1), draw()),
    pinAt: (x, y) => (canvas.focus({ preventScroll: true }), pin(plot.idAt(x, y))),
    zoomAt(x, y) {
      if (plot.idAt(x, y) < 0) return;
      pin(plot.idAt(x, y));
      fit();
    },
  };

  // Input.
  listenToPointer(canvas, overview, view, state, actions);
  listenToKeys(canvas, elements, actions);
  document.getElementById("jump")?.addEventListener("click", (event) => {
    event.preventDefault();
    isAtViolation = false;
    nextViolation();
  });
  tabs.forEach((tab, index) => tab.addEventListener("change", () => {
    isAtViolation = false;
    chooseViolation(index);
    showViolation();
  }));
  for (const [name, action] of [["to-whole", "whole"], ["to-violation", "violation"], ["to-help", "help"], ["zoom-in", "zoomIn"], ["zoom-out", "zoomOut"]]) {
    get(name)?.addEventListener("click", actions[action]);
  }
  elements.asTable.addEventListener("click", () => showTable(elements.table.hidden));
  elements.query.form.addEventListener("submit", (event) => {
    event.preventDefault();
    goTo(1);
  });
  window.addEventListener("hashchange", () => location.hash.includes("=") && follow());
  new ResizeObserver(() => {
    plot.resize();
    overview.resize();
    // Resizing clears the canvases, so waiting for the next frame would show an empty one.
    paint();
  }).observe(elements.window);
  const retheme = () => {
    plot.retheme();
    coloured();
  };
  new MutationObserver(retheme).observe(document.documentElement, { attributes: true, attributeFilter: ["data-theme"] });
  for (const query of ["(prefers-color-scheme: dark)", "(prefers-contrast: more)"]) matchMedia(query).addEventListener("change", retheme);

  view.show(...scene.window);
  follow();
  plot.resize();
  overview.resize();
  section.dataset.ready = "yes";

  // Restores the view from the URL.
  function follow() {
    isFollowing = true;
    const isLinked = readLink(state, view, run), [hasTime, hasViolation] = ["t", "violation"].map((name) => new RegExp(`[#&]${name}=`).test(location.hash));
    chooseViolation(state.violation);
    if (state.pinned >= 0) {
      if (!hasTime) view.reveal(operations.start[state.pinned], operations.end[state.pinned]);
    } else if (hasViolation && violations.length && !hasTime) {
      showViolation();
    } else if (isLinked && !hasTime) {
      if (state.isNarrowed) fit();
      else view.show(...scene.span);
    }
    pin(state.pinned);
    if (isLinked) section.scrollIntoView();
    isFollowing = false;
  }

  function coloured() {
    state.colouring = colouring(state.colour, run, format, plot.core);
    controls.legend(state.colouring, plot.palette);
    keep();
    draw();
  }

  function pin(id) {
    state.pinned = id;
    details.pin(id);
    keep();
    draw();
  }

  // Zooms to the pinned operation or to all matches, with a margin.
  function fit() {
    let from = Infinity, to = -Infinity;
    for (let i = 0; i < operations.count; i++) {
      if (state.pinned >= 0 ? i !== state.pinned : state.marks[i] !== FOUND) continue;
      from = Math.min(from, operations.start[i]);
      to = Math.max(to, operations.end[i]);
    }
    if (from > to) return;
    const air = Math.max((to - from) * 0.25, NARROWEST_US);
    view.show(from - air, to + air);
    changed();
  }

  function goTo(step) {
    const from = state.pinned >= 0 ? state.pinned : step > 0 ? firstOf(operations.start, view.from) - 1 : firstOf(operations.start, view.to);
    const id = nextFound(state, operations, from, step);
    if (id < 0) return;
    view.reveal(operations.start[id], operations.end[id]);
    pin(id);
    changed();
  }

  // Pins the next operation on the same line, or the one at the same time on another line.
  function walk(along, across) {
    if (state.pinned < 0) return goTo(along || across);
    const own = lines[operations.line[state.pinned]], { ids } = own;
    let id = -1;
    if (along) {
      let index = firstAt(own, operations.start[state.pinned]);
      while (ids[index] !== state.pinned && index < ids.length) index++;
      for (index += along; index >= 0 && index < ids.length && id < 0; index += along) if (state.marks[ids[index]] !== HIDDEN) id = ids[index];
    } else {
      for (let line = operations.line[state.pinned] + across; line >= 0 && line < lines.length && id < 0; line += across) {
        const index = firstAt(lines[line], operations.start[state.pinned]);
        const near = [lines[line].ids[index], lines[line].ids[index - 1]].filter((it) => it !== undefined && state.marks[it] !== HIDDEN);
        id = near[0] ?? -1;
      }
    }
    if (id < 0) return;
    view.reveal(operations.start[id], operations.end[id]);
    pin(id);
    changed();
  }

  // Shows the current violation, then the next one on each further call.
  function nextViolation() {
    if (!violations.length) return;
    if (isAtViolation) chooseViolation((state.violation + 1) % violations.length);
    isAtViolation = true;
    showViolation();
    elements.window.scrollIntoView();
  }

  // Selects a violation. The search changes to its object, unless the user searched for
  // something else.
  function chooseViolation(index) {
    const isOwn = violations.some((it) => it.query === state.query);
    if (index !== state.violation && isOwn) state.query = violations[index].query;
    state.violation = index;
    if (tabs[index]) tabs[index].checked = true;
    plot.core = violations[index]?.core() ?? [];
    coloured();
    searched();
  }

  function showViolation() {
    const { from, to } = violations[state.violation];
    const air = Math.max((to - from) / 2, 20000);
    if (state.violation === 0) view.show(...scene.window);
    else view.show(from - air, to + air);
    changed();
  }

  function nextFault(step) {
    const isWhole = view.from <= scene.span[0] && view.to >= scene.span[1];
    const middle = isWhole ? scene.span[step > 0 ? 0 : 1] - step * 2 : (view.from + view.to) / 2;
    const grace = isWhole ? 0 : (view.to - view.from) / 1000 + 1;
    const starts = scene.lanes.map((lane) => lane[2]).filter((start) => (start - middle) * step > grace);
    if (!starts.length) return;
    const start = step > 0 ? Math.min(...starts) : Math.max(...starts);
    // Centred, with a smaller range near the start and end of the run.
    const whole = scene.span[1] - scene.span[0], width = view.to - view.from;
    const room = Math.max(whole / 100, Math.min(start - scene.span[0], scene.span[1] - start));
    const half = Math.min(room, isWhole ? whole / 20 : width / 2);
    view.show(start - half, start + half);
    changed();
  }

  // Clears one thing at a time: the pin, then the search, then the filters.
  function clear() {
    if (state.pinned >= 0) return pin(-1);
    if (state.query) state.query = "";
    else {
      state.outcomes = [true, true, true];
      for (const field of FILTERS) state.filters[field] = "";
    }
    searched();
  }

  function showTable(isShown) {
    elements.table.hidden = !isShown;
    elements.asTable.setAttribute("aria-expanded", String(isShown));
    if (isShown) fillTable(elements.table, run, format, view, state);
    else elements.table.replaceChildren();
  }

  // Describes the time range in view, above the canvas.
  function showRange() {
    const first = firstOf(operations.start, view.from), after = firstOf(operations.start, view.to);
    const digits = view.to - view.from < 1e4 ? 6 : view.to - view.from < 1e6 ? 4 : 2;
    const every = plot.latencyEvery > 1 ? ` · latency shows 1 in ${plot.latencyEvery}` : "";
    const from = format.moment(view.from, digits).replace(/ s$/, "");
    elements.stretch.textContent = `${from} – ${format.moment(view.to, digits)} · ${counted(after - first, "operation")} ${after - first === 1 ? "starts" : "start"} here${every}`;
  }
}

startRun(document.getElementById("run")).catch((error) => {
  document.getElementById("data-problem").textContent = "The operations could not be drawn: " + error.message + ". The rest of this page is complete.";
});

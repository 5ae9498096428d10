// Formats operations, values and times, as in the rest of the page.

const OUTCOMES = ["ok", "failed", "unknown"];

function count(number) {
  return number.toString().replace(/\B(?=(\d{3})+$)/g, ",");
}

function counted(number, one) {
  return count(number) + " " + one + (number === 1 ? "" : "s");
}

function seconds(us, digits = 3) {
  return (us / 1e6).toFixed(digits);
}

// As `clock` in history/src/text.rs.
function clock(us, digits = 3) {
  const [whole, fraction] = seconds(us, digits).split(".");
  if (whole < 1262304000) return `${seconds(us, digits)} s`;
  return new Date(whole * 1000).toISOString().slice(11, 19) + (fraction ? "." + fraction : "");
}

function duration(us) {
  if (us < 1000) return us + " µs";
  return us < 1e6 ? (us / 1e3).toPrecision(3) + " ms" : (us / 1e6).toFixed(2) + " s";
}

function formatOf({ scene, operations }) {
  function value(code) {
    if (code === 0) return scene.nothing;
    return code % 2 ? String(signed((code - 1) / 2)) : scene.texts[code / 2 - 1];
  }
  function client(i) {
    const process = operations.process[i];
    return scene.clientNames?.[process] ?? (scene.clients ? process % scene.clients : process);
  }
  // Without usable times, `scene.untimed` is the unit of the axis, such as "line". Each counts as one second.
  function moment(us, digits) {
    return scene.untimed ? `${scene.untimed} ${seconds(us, 0)}` : clock(us, digits);
  }
  function took(i) {
    if (scene.untimed) return "";
    return isNaN(operations.took[i]) ? "never answered" : duration(operations.took[i]);
  }
  function position(i) {
    return operations.position && scene.untimed !== scene.unit ? `${scene.unit} ${operations.event[i] + signed(operations.position[i])}` : "";
  }
  function call(i) {
    const f = scene.functions[operations.f[i]], output = steps(value(operations.output[i]));
    // The result of a transaction repeats its steps.
    if (f === "txn" && operations.outcome[i] === 0) return output;
    const argument = operations.input[i] ? "(" + steps(value(operations.input[i])) + ")" : "";
    return f + argument + [" → " + output, " failed", " → ?"][operations.outcome[i]];
  }
  // The steps of a transaction without the brackets and quotes of JSON: append 2 197, r 1 [29,90]. Other
  // values stay as they are.
  function steps(json) {
    if (!json.startsWith('[["')) return json;
    const inner = json.slice(3, json.endsWith("]]") ? -2 : undefined);
    return inner.split('],["').map((step) => step.replace('",', " ").replace(",", " ")).join(", ");
  }
  function node(i) {
    return scene.nodes[operations.node[i]] ?? "";
  }
  function error(i) {
    return operations.error[i] ? scene.texts[operations.error[i] - 1] : "";
  }
  function key(index) {
    return scene.keys[index] === 0 ? "" : value(scene.keys[index]);
  }
  // An operation as one sentence, for screen readers.
  function sentence(i) {
    const where = node(i) && " at " + node(i);
    const of = key(operations.key[i]) && ", key " + key(operations.key[i]);
    return `client ${client(i)}${where}, ${moment(operations.start[i], 6)}: ${call(i)}, ` +
      `${OUTCOMES[operations.outcome[i]]}${took(i) && ", " + took(i)}${of}${error(i) && ": " + error(i)}`;
  }
  function held(i) {
    return !scene.untimed && operations.until && !isNaN(operations.until[i]) ? duration(operations.until[i] - operations.end[i]) : "";
  }
  // An operation as pairs of name and value, for the panel and the table.
  function facts(i) {
    return [
      ["Began", moment(operations.start[i], 6)],
      ["Took", took(i)],
      ["In the file", position(i)],
      ["Lock held", held(i)],
      ["Client", String(client(i))],
      ["Node", node(i)],
      ["Key", key(operations.key[i])],
      ["Operation", call(i)],
      ["Outcome", OUTCOMES[operations.outcome[i]]],
      ["Error", error(i)],
      ["Process", scene.unit ? "" : String(operations.process[i])],
      ["Event", scene.unit ? "" : String(operations.event[i])],
    ];
  }
  return { value, client, moment, call, node, error, key, sentence, facts };
}

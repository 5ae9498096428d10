// The search: `key:147 f:propose type:unknown client:3 node:n4 value:42 t:31..32 lat:>100ms`, and
// bare words, which match values, errors and functions. All terms must match. `a,b` matches either,
// `-` negates a term, and quotes keep "two words" or "a,b" together.

const FIELDS = ["key", "f", "type", "client", "process", "node", "value", "t", "lat", "op"];

// Returns { holds, complaint, isEmpty }: a predicate over indices of operations, and an error
// message.
function parseQuery(text, run, format) {
  const terms = [];
  const complaints = [];
  for (const [, minus, field, value] of text.matchAll(/(-?)(?:([a-z]+):)?((?:"(?:\\.|[^"])*"?|\S)+)/gi)) {
    const term = field === undefined ? freeText(itemsOf(value).join(","), run, format) : fieldTerm(field.toLowerCase(), value, run, format);
    if (typeof term === "string") complaints.push(term);
    else terms.push(minus ? (i) => !term(i) : term);
  }
  return { holds: (i) => terms.every((term) => term(i)), complaint: complaints.join("; "), isEmpty: terms.length === 0 };
}

// The items of `a,"b,c"`, without their quotes. Escapes stay, because the texts of the run are JSON.
function itemsOf(list) {
  return Array.from(list.matchAll(/"((?:\\.|[^"])*)"?|[^,]+/g), ([item, quoted]) => quoted ?? item);
}

function fieldTerm(field, text, { scene, operations }, format) {
  const wanted = itemsOf(text);
  const indicesOf = (names) => new Set(names.flatMap((name, index) => (wanted.includes(name) ? [index] : [])));
  switch (field) {
    case "key": {
      const ownNames = scene.shortKeys.flatMap(([short, own]) => (wanted.includes(short) ? [own] : []));
      const codes = codesOf([...wanted, ...ownNames], scene);
      const keys = new Set(scene.keys.flatMap((code, index) => (codes.has(code) ? [index] : [])));
      return (i) => keys.has(operations.key[i]);
    }
    case "value": return hasValue(codesOf(wanted, scene), operations);
    case "f": {
      const functions = indicesOf(scene.functions);
      return functions.size ? (i) => functions.has(operations.f[i]) : `unknown function “${text}”; use ${scene.functions.join(", ")}`;
    }
    case "node": {
      const nodes = indicesOf(scene.nodes);
      return nodes.size ? (i) => nodes.has(operations.node[i]) : `unknown node “${text}”; use ${scene.nodes.join(", ")}`;
    }
    case "type": {
      const names = { ok: 0, fail: 1, failed: 1, info: 2, unknown: 2 };
      const bad = wanted.find((name) => !Object.hasOwn(names, name));
      const outcomes = new Set(wanted.map((name) => names[name]));
      return bad === undefined ? (i) => outcomes.has(operations.outcome[i]) : `unknown type “${bad}”; use ok, failed or unknown`;
    }
    case "client": return (i) => wanted.includes(String(format.client(i)));
    case "process": return (i) => wanted.includes(String(operations.process[i]));
    case "op": return (i) => wanted.includes(String(operations.event[i]));
    case "t": {
      const range = rangeOf(text, "s");
      if (!range) return `invalid time “${text}”; use seconds or a range, as in t:31..32`;
      return (i) => operations.start[i] <= range[1] && operations.end[i] >= range[0];
    }
    case "lat": {
      const range = rangeOf(text, "ms");
      if (!range) return `invalid latency “${text}”; use a duration or a range, as in lat:>100ms or lat:1..20ms`;
      return (i) => operations.took[i] >= range[0] && operations.took[i] <= range[1];
    }
    default: return `unknown field “${field}:”; use ${FIELDS.map((name) => name + ":").join(" ")}`;
  }
}

// The value codes for these search terms. Strings match with and without quotes.
function codesOf(wanted, scene) {
  const codes = new Set();
  for (const word of wanted) {
    if (word === scene.nothing || word === "null") codes.add(0);
    if (/^-?\d{1,15}$/.test(word)) codes.add((word < 0 ? -word * 2 - 1 : word * 2) * 2 + 1);
    scene.texts.forEach((text, index) => {
      if (text === word || text === `"${word}"`) codes.add((index + 1) * 2);
    });
  }
  return codes;
}

// An operation has "no value" only if it is a successful read that returned none.
function hasValue(codes, { input, output, outcome }) {
  const isWanted = (code) => code !== 0 && codes.has(code);
  return (i) => isWanted(output[i]) || isWanted(input[i]) || (codes.has(0) && outcome[i] === 0 && output[i] === 0 && input[i] === 0);
}

function freeText(word, { scene, operations }, format) {
  const lower = word.toLowerCase();
  const has = (text) => text.toLowerCase().includes(lower);
  const texts = new Set(scene.texts.flatMap((text, index) => (has(text) ? [index] : [])));
  const functions = new Set(scene.functions.flatMap((name, index) => (has(name) ? [index] : [])));
  const codes = codesOf([word], scene);
  texts.forEach((index) => codes.add((index + 1) * 2));
  const isValue = hasValue(codes, operations);
  return (i) => isValue(i) || functions.has(operations.f[i]) ||
    (operations.error[i] > 0 && texts.has(operations.error[i] - 1));
}

// Parses `31..32`, `>100ms`, `<2s` or `5` into [from, to] in microseconds.
function rangeOf(text, unit) {
  const scales = { us: 1, "µs": 1, ms: 1e3, s: 1e6 };
  const number = (part, other) => {
    const match = /^(\d+(?:\.\d*)?|\.\d+)(us|µs|ms|s)?$/.exec(part);
    return match ? parseFloat(match[1]) * scales[match[2] ?? other] : NaN;
  };
  let range;
  const between = text.split("..");
  if (between.length === 2) {
    const own = /(us|µs|ms|s)$/.exec(between[1])?.[1] ?? unit;
    range = [between[0] ? number(between[0], own) : 0, between[1] ? number(between[1], unit) : Infinity];
  } else if (/^>=?/.test(text)) range = [number(text.replace(/^>=?/, ""), unit), Infinity];
  else if (/^<=?/.test(text)) range = [0, number(text.replace(/^<=?/, ""), unit)];
  else range = [number(text, unit), number(text, unit)];
  return range.some(isNaN) ? null : range;
}

// Single-decree Paxos with leases, among equal peers that speak JSON over HTTP.
//
//     node paxos.js ID HOST:PORT,HOST:PORT,... DIRECTORY BUG
//
// A promise is also a lease: for LEASE_MS, the acceptor promises nothing to another node. A node that holds the leases
// of a majority, none of which has voted, knows that nothing is chosen. It then answers reads without any message.
// Reads are linearizable only if all monotonic clocks advance at the same rate. ../README.md describes the values of BUG.
"use strict";

const fs = require("node:fs");
const http = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");

const LEASE_MS = 300;
const LEASE_MARGIN_MS = 30;
const RENEWALS = 8;
const RPC_TIMEOUT_MS = 400;
const REQUEST_TIMEOUT_MS = 2000;
const BUGS = ["none", "late-lease-start", "forget-lease", "renewal", "renewal-from-response", "renewal-not-granted",
  "renewal-of-old-ballot", "renewal-without-quorum"];

const id = Number(process.argv[2]);
const peers = process.argv[3].split(",");
const [directory, bug] = process.argv.slice(4);
const majority = Math.floor(peers.length / 2) + 1;
if (!BUGS.includes(bug)) throw new Error(`unknown bug ${bug}; expected one of ${BUGS.join(", ")}`);

const file = `${directory}/state.json`;
const restarted = fs.existsSync(file);
const state = restarted ? JSON.parse(fs.readFileSync(file)) : { round: 0, promised: 0, voted: 0, value: null };

// The lease that this acceptor has granted. It is not stored, so a restarted acceptor waits for a whole lease.
let granted = restarted && bug !== "forget-lease" ? { ballot: 0, until: performance.now() + LEASE_MS } : null;
// The lease that this proposer holds. It exists only while nothing can have been chosen.
let held = null;
let chosen = null;

const owner = (ballot) => ballot % 10;
const isActive = (lease) => lease !== null && performance.now() < lease.until;

function save() {
  fs.writeFileSync(`${file}.tmp`, JSON.stringify(state));
  sync(`${file}.tmp`);
  fs.renameSync(`${file}.tmp`, file);
  sync(directory);
}

function sync(path) {
  const descriptor = fs.openSync(path, "r");
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}

function refuse(ballot, reason) {
  console.log(`refused ${ballot}: ${reason}`);
  return { ok: false, promised: state.promised };
}

const handlers = {
  prepare({ ballot }) {
    if (chosen !== null) return { ok: false, chosen };
    if (ballot <= state.promised) return refuse(ballot, `promised ${state.promised}`);
    if (isActive(granted) && owner(granted.ballot) !== owner(ballot)) return refuse(ballot, "a lease is active");
    state.promised = ballot;
    save();
    granted = { ballot, until: performance.now() + LEASE_MS };
    console.log(`promised ${ballot}, with a lease`);
    return { ok: true, voted: state.voted, value: state.value };
  },
  accept({ ballot, value }) {
    if (ballot < state.promised) return refuse(ballot, `promised ${state.promised}`);
    Object.assign(state, { promised: ballot, voted: ballot, value });
    save();
    console.log(`accepted ${value} in ballot ${ballot}`);
    return { ok: true };
  },
  renew({ ballot }) {
    if (ballot !== state.promised && bug !== "renewal-of-old-ballot") return refuse(ballot, `promised ${state.promised}`);
    if (bug !== "renewal-not-granted") granted = { ballot, until: performance.now() + LEASE_MS };
    return { ok: true };
  },
  release({ ballot }) {
    if (granted?.ballot === ballot) granted = null;
    return { ok: true };
  },
  learn({ value }) {
    if (chosen === null) console.log(`learned ${value}`);
    chosen ??= value;
    return { ok: true };
  },
};

async function readJson(stream) {
  let text = "";
  for await (const chunk of stream) text += chunk;
  return JSON.parse(text);
}

function call(peer, message) {
  if (peer === peers[id - 1]) return Promise.resolve(handlers[message.type](message));
  return new Promise((resolve) => {
    const options = { method: "POST", timeout: RPC_TIMEOUT_MS };
    const request = http.request(`http://${peer}/peer`, options, (response) => resolve(readJson(response)));
    request.on("timeout", () => request.destroy());
    request.on("error", () => resolve({ ok: false }));
    request.end(JSON.stringify(message));
  }).catch(() => ({ ok: false }));
}

// Resolves to the positive responses of a majority, or to null when a majority has become impossible.
function broadcast(message) {
  return new Promise((resolve) => {
    const positive = [];
    let negative = 0;
    for (const peer of peers) {
      call(peer, message).then((response) => {
        if (response.chosen !== undefined) handlers.learn({ value: response.chosen });
        state.round = Math.max(state.round, Math.floor((response.promised ?? 0) / 10));
        if (response.ok && positive.push(response) === majority) resolve([...positive]);
        if (!response.ok && ++negative > peers.length - majority) resolve(null);
      });
    }
  });
}

async function commit(ballot, value) {
  held = null;
  if (await broadcast({ type: "accept", ballot, value })) broadcast({ type: "learn", value });
  else broadcast({ type: "release", ballot });
}

// Runs one ballot. `own` is null for a read. Returns true if the read has found that nothing is chosen.
async function runBallot(own) {
  held = null;
  state.round = Math.max(state.round, Math.floor(state.promised / 10)) + 1;
  save();
  const ballot = state.round * 10 + id;
  console.log(`preparing ballot ${ballot}`);
  const sentAt = performance.now();
  const promises = await broadcast({ type: "prepare", ballot });
  if (!promises) {
    broadcast({ type: "release", ballot });
    return false;
  }
  const value = promises.reduce((a, b) => (b.voted > a.voted ? b : a)).value ?? own;
  if (value !== null) {
    await commit(ballot, value);
    return false;
  }
  const start = bug === "late-lease-start" ? performance.now() : sentAt;
  held = { ballot, until: start + LEASE_MS - LEASE_MARGIN_MS };
  console.log(`holding the lease of ballot ${ballot}`);
  if (bug.startsWith("renewal")) renew(held);
  return true;
}

// Renews a lease a few times. Another node can then get its turn.
async function renew(lease) {
  for (let count = 0; count < RENEWALS; count++) {
    await sleep(LEASE_MS / 3);
    if (held !== lease || chosen !== null) return;
    const sentAt = performance.now();
    const renewed = broadcast({ type: "renew", ballot: lease.ballot });
    if (bug !== "renewal-without-quorum" && !(await renewed)) return;
    lease.until = (bug === "renewal-from-response" ? performance.now() : sentAt) + LEASE_MS - LEASE_MARGIN_MS;
  }
}

// Returns the response for a client, or null after a timeout.
async function decide(own, deadline) {
  while (chosen === null) {
    if (performance.now() > deadline) return null;
    if (isActive(held)) {
      if (own === null) {
        console.log("nothing is chosen, according to the lease");
        break;
      }
      await commit(held.ballot, own);
    } else if (!isActive(granted) || owner(granted.ballot) === id) {
      if (await runBallot(own)) break;
    }
    if (chosen === null) await sleep(10 + Math.random() * 50);
  }
  return { chosen };
}

let queue = Promise.resolve();

// Runs the requests of clients one at a time.
function enqueue(own) {
  const deadline = performance.now() + REQUEST_TIMEOUT_MS;
  queue = queue.then(() => decide(own, deadline));
  return queue;
}

async function serve(request, response) {
  const body = request.method === "POST" ? await readJson(request).catch(() => null) : { value: null };
  if (body === null) return response.writeHead(400).end();
  const result = request.url === "/peer" ? handlers[body.type](body) : await enqueue(body.value);
  response.statusCode = result ? 200 : 503;
  response.end(JSON.stringify(result ?? { error: "no quorum" }));
}

const [host, port] = peers[id - 1].split(":");
http.createServer(serve).listen(Number(port), host, () => console.log(`listening with ${JSON.stringify(state)}`));

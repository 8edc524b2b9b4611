// The service worker fails over to another node when the page's own does not respond (docs/operator/pages.md).
//
// Every request goes to the page's own node first. It goes to another node as well only if the first one fails, or answers
// neither the request nor a liveness probe. A node that is merely slow is waited for, because copies of a slow request would
// multiply the load. A silent node is left sooner if another one says that the leader has just changed: it is then probably the
// frozen leader. Copies are safe for writes too: each has a request id, and the cluster applies it once.
'use strict';

const nodes = [/* addresses */];
/** How long a request is unanswered before its node is probed, and the interval of further probes. */
const SLOW = 700;
/** Uploads saturate a slow link, which delays probes too. ESIA codes are single-use. */
const SLOW_FOR_UPLOADS = 30000;
/** How long the probe of that node is unanswered before the other nodes are probed. */
const HEAD_START = 500;
/** How long a request is unanswered before the other nodes are asked whether the leader has changed. */
const SUSPICIOUS = 300;
/** That question is asked only if the request's own node has not answered a probe within this time. */
const OWN_PROBE_FIRST = 100;
const PROBE_TIMEOUT = 3000;
/** How long a failed node is tried last. */
const AVOID = 10000;
const home = self.location.origin;
const failed = new Map();
/** The probe in flight for each node, which all slow requests share. */
const probes = new Map();

self.addEventListener('install', () => self.skipWaiting());
self.addEventListener('activate', (event) => event.waitUntil(self.clients.claim()));

self.addEventListener('fetch', (event) => {
  const url = new URL(event.request.url);
  if (url.origin !== home || url.pathname === '/worker.js') return;
  // Pages request the node list, above all when their own node is down.
  if (url.pathname === '/nodes') return event.respondWith(new Response(JSON.stringify(nodes)));
  event.respondWith(answer(event.request, url.pathname + url.search));
});

const well = (node) => !(Date.now() - (failed.get(node) ?? 0) < AVOID);
const pause = (ms) => new Promise((done) => setTimeout(done, ms));
/** The result of a search that has found nothing. Only a response can then end the round. */
const never = () => new Promise(() => {});

/** Resolves if the node is alive and reaches the cluster, and rejects otherwise. */
function probe(node) {
  if (!probes.has(node)) {
    const limit = new AbortController();
    setTimeout(() => limit.abort(), PROBE_TIMEOUT);
    // Requests without cookies have their own connections, so the probe does not queue behind slow requests.
    const asked = fetch(`${node}/alive`, { credentials: 'omit', signal: limit.signal });
    const read = ({ ok, headers }) => (ok ? { node, hasNewLeader: headers.has('okno-new-leader') } : Promise.reject(new Error(node)));
    probes.set(node, asked.then(read).finally(() => probes.delete(node)));
  }
  return probes.get(node);
}

/** Returns a spare node that answers a probe while none of the working ones does. Ends when `round.over` is set. */
async function findSpare(working, spare, patience, round) {
  await pause(spare.length ? patience : 0);
  while (spare.length && !round.over) {
    let heard = false;
    const own = Promise.any(working.map(probe)).then(() => { heard = true; });
    const other = pause(HEAD_START).then(() => (heard || round.over ? own : Promise.any(spare.map(probe))));
    const found = await Promise.any([own, other]).catch(() => {});
    if (found) return { spare: found.node };
    if (heard) await pause(SLOW);
  }
  return never();
}

/** Returns a spare node that reports a new leader while none of the working ones answers a probe. */
async function findSuccessor(working, spare, round) {
  await pause(SUSPICIOUS - OWN_PROBE_FIRST);
  if (!spare.length || round.over) return never();
  let heard = false;
  Promise.any(working.map(probe)).then(() => { heard = true; }, () => {});
  await pause(OWN_PROBE_FIRST);
  const found = heard || round.over ? undefined : await Promise.any(spare.map(probe)).catch(() => {});
  return found?.hasNewLeader && !heard ? { spare: found.node } : never();
}

async function answer(request, path) {
  const body = /^(GET|HEAD)$/.test(request.method) ? undefined : await request.arrayBuffer();
  const patience = path.startsWith('/esia/') || (body && path.startsWith('/files/')) ? SLOW_FOR_UPLOADS : SLOW;
  const all = [home, ...nodes.filter((node) => node !== home)];
  const order = [...all.filter(well), ...all.filter((node) => !well(node))];
  const [tried, running] = [[], new Map()];
  const untried = () => order.filter((node) => !tried.includes(node));
  const send = (node) => {
    tried.push(node);
    running.set(node, at(node, request, path, body).then((response) => ({ node, response }), (error) => ({ node, error })));
  };
  // The response of a node that is not serving, which is returned if no node gives a better one.
  let busy;
  send(order[0]);
  for (;;) {
    const round = { over: false };
    const working = [...running.keys()];
    const searches = [findSpare(working, untried(), patience, round), patience === SLOW ? findSuccessor(working, untried(), round) : never()];
    const { spare, node, response, error } = await Promise.race([...running.values(), ...searches]);
    round.over = true;
    if (spare) {
      send(spare);
      continue;
    }
    running.delete(node);
    // A node that is not serving returns 503, and a proxy returns 502 or 504 for one that is down.
    if (response && ![502, 503, 504].includes(response.status)) {
      failed.delete(node);
      for (const passed of tried.slice(0, tried.indexOf(node))) failed.set(passed, Date.now());
      return response;
    }
    if (response) busy = response; else failed.set(node, Date.now());
    if (running.size) continue;
    if (!untried().length) return busy ?? Promise.reject(error);
    send(untried()[0]);
  }
}

async function at(node, request, path, body) {
  if (node === home && body === undefined) return fetch(request);
  const headers = { 'okno-quiet': '1' };
  for (const name of ['accept', 'content-type', 'range']) if (request.headers.has(name)) headers[name] = request.headers.get(name);
  const response = await fetch(node + path, { method: request.method, headers, body, credentials: 'include', mode: 'cors' });
  const on = response.headers.get('okno-location');
  // The browser follows a redirection of a page itself; the script reads the header.
  if (on && request.mode === 'navigate') return Response.redirect(new URL(on, home), 303);
  // A 204 response must not have a body, even an empty one.
  return new Response(response.status === 204 ? null : response.body, { status: response.status, headers: response.headers });
}

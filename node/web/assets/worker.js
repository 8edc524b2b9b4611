// The service worker fails over to another node when the page's own does not respond (docs/operator/pages.md).
//
// Every request goes to the page's own node first. If that fails or is silent for SILENT ms, the next node is also tried,
// and the first response wins. This is safe for writes too: each has a request id, and the cluster applies it once.
'use strict';

const nodes = [/* addresses */];
const SILENT = 1200;
/** Files take long on a slow link, and a second copy would halve the bandwidth. ESIA codes are single-use. */
const SILENT_FOR_FILES = 30000;
/** How long a failed node is tried last. */
const AVOID = 10000;
const home = self.location.origin;
const failed = new Map();

self.addEventListener('install', () => self.skipWaiting());
self.addEventListener('activate', (event) => event.waitUntil(self.clients.claim()));

self.addEventListener('fetch', (event) => {
  const url = new URL(event.request.url);
  if (url.origin !== home || url.pathname === '/worker.js') return;
  // Pages request the node list, above all when their own node is down.
  if (url.pathname === '/nodes') return event.respondWith(Response.json(nodes));
  event.respondWith(answer(event.request, url.pathname + url.search));
});

const well = (node) => !(Date.now() - (failed.get(node) ?? 0) < AVOID);

async function answer(request, path) {
  const body = /^(GET|HEAD)$/.test(request.method) ? undefined : await request.arrayBuffer();
  const all = [home, ...nodes.filter((node) => node !== home)];
  const order = [...all.filter(well), ...all.filter((node) => !well(node))];
  return new Promise((done, lost) => {
    let left = order.length;
    // A 503 response, which is returned if no node gives a better one.
    let busy;
    const next = (place) => {
      if (place >= order.length) return;
      let gone = false;
      const on = () => { if (!gone) { gone = true; next(place + 1); } };
      const timer = setTimeout(on, /^\/(files|esia)\//.test(path) ? SILENT_FOR_FILES : SILENT);
      at(order[place], request, path, body).then(
        (response) => {
          clearTimeout(timer);
          // A node that is not serving returns 503 at once.
          if (response.status === 503) {
            busy = response;
            on();
            if (--left === 0) done(busy);
            return;
          }
          failed.delete(order[place]);
          // Nodes that did not respond are tried last for a while.
          order.slice(0, place).forEach((silent) => failed.set(silent, Date.now()));
          done(response);
        },
        (error) => {
          clearTimeout(timer);
          failed.set(order[place], Date.now());
          on();
          if (--left === 0) { if (busy) done(busy); else lost(error); }
        },
      );
    };
    next(0);
  });
}

async function at(node, request, path, body) {
  if (node === home && body === undefined) return fetch(request);
  const headers = { 'okno-quiet': '1' };
  const kind = request.headers.get('content-type');
  if (kind) headers['content-type'] = kind;
  const response = await fetch(node + path, { method: request.method, headers, body, credentials: 'include', mode: 'cors' });
  const on = response.headers.get('okno-location');
  // The browser follows a redirection of a page itself; the script reads the header.
  if (on && request.mode === 'navigate') return Response.redirect(new URL(on, home), 303);
  // A 204 response must not have a body, even an empty one.
  return new Response(response.status === 204 ? null : response.body, { status: response.status, headers: response.headers });
}

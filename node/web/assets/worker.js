// Stands between the browser and the nodes: a page goes on at another node when its own does not answer (docs/operator/pages.md).
//
// Every request goes to the page's own node first. When that one fails, or stays silent for SILENT ms, the next one is asked as well,
// and the first answer counts. That is safe for changes, too: each carries a request id, and the cluster does it once.
'use strict';

const nodes = [/* addresses */];
const SILENT = 1200;
/** Files take their time on a slow line, and a second copy on its way would only halve it. ESIA's codes are good once. */
const SILENT_FOR_FILES = 30000;
/** How long a node that failed is asked last. */
const AVOID = 10000;
const home = self.location.origin;
const failed = new Map();

self.addEventListener('install', () => self.skipWaiting());
self.addEventListener('activate', (event) => event.waitUntil(self.clients.claim()));

self.addEventListener('fetch', (event) => {
  const url = new URL(event.request.url);
  if (url.origin !== home || url.pathname === '/worker.js') return;
  // Pages ask where else they may connect, above all when their own node is gone.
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
    // What a node said that serves nobody now: the answer, if no other has a better one.
    let busy;
    const next = (place) => {
      if (place >= order.length) return;
      let gone = false;
      const on = () => { if (!gone) { gone = true; next(place + 1); } };
      const timer = setTimeout(on, /^\/(files|esia)\//.test(path) ? SILENT_FOR_FILES : SILENT);
      at(order[place], request, path, body).then(
        (response) => {
          clearTimeout(timer);
          // A node that serves nobody now says so at once.
          if (response.status === 503) {
            busy = response;
            on();
            if (--left === 0) done(busy);
            return;
          }
          failed.delete(order[place]);
          // Those that were asked before and said nothing are asked last for a while.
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
  // An answer without content may have no body at all, not even an empty one.
  return new Response(response.status === 204 ? null : response.body, { status: response.status, headers: response.headers });
}

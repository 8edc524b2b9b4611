// Enhances links and forms with failover between nodes, autosave and live updates.
// Attributes in the pages control it; docs/contributor/web-pages.md lists them.
'use strict';

const $ = (selector, within = document) => within.querySelector(selector);
const quiet = { 'okno-quiet': '1' };
const pause = (ms) => new Promise((done) => setTimeout(done, ms));
/** A node that is not serving returns 503, an overloaded one 429, and a proxy 502 or 504 for one that is down. */
const unavailable = (answer) => [502, 503, 504].includes(answer.status) || (answer.status === 429 && answer.headers.get('retry-after') === '1');
const isShown = (one) => one.getClientRects().length > 0 && !one.closest('details:not([open]) > :not(summary)');

// ---- Navigation that preserves the open connection ----

/** Replaces this page with the one in a response. */
function show(html, path, push, search = null) {
  const page = new DOMParser().parseFromString(html, 'text/html');
  const main = $('main', page);
  const version = (of) => $('link', of).getAttribute('href') + $('script', of).getAttribute('src');
  // A newer page needs its own style and script. A form's response is still shown, as it may not be repeatable.
  const newer = main && push && version(page) !== version(document);
  if (!main || newer || page.body.className !== document.body.className || page.body.dataset.live !== document.body.dataset.live) {
    location.assign(path);
    return;
  }
  if (push) history.pushState(search, '', path); else history.replaceState(search, '', path);
  document.title = page.title;
  document.documentElement.lang = page.documentElement.lang;
  document.documentElement.toggleAttribute('data-figures', page.documentElement.hasAttribute('data-figures'));
  $('main').replaceWith(main);
  // The connection sends a count of the menu only when it changes.
  for (const count of page.querySelectorAll('.waiting-work')) count.textContent = document.getElementById(count.id)?.textContent ?? '';
  for (const part of $('.masthead', page) ? ['.masthead', '.colophon'] : ['header nav', 'header #help']) {
    if ($(part, page)) $(part)?.replaceWith($(part, page));
  }
  redraw();
  began(main, !push);
  scrollTo(0, 0);
  anchored()?.scrollIntoView();
  const first = $('[autofocus]', main) || start(main);
  if (first) first.focus();
  else main.focus({ preventScroll: true });
}

const anchored = () => document.getElementById(location.hash.slice(1));

/** `data-start`: the form whose first visible field gets the focus. */
const start = (main) => [...main.querySelectorAll('[data-start] :is(input, select, textarea, summary)')].find(isShown);

/** Retries a request: the worker tries other nodes, and a new leader is elected within a second or two. */
async function ask(path, options = {}) {
  for (let tries = 0; ; tries++) {
    try {
      const answer = await fetch(path, { ...options, headers: { ...quiet, ...options.headers }, credentials: 'same-origin' });
      if (!unavailable(answer) || tries > 20) return answer;
    } catch (error) {
      if (tries > 20) throw error;
    }
    online(tries < 2);
    await pause(Math.min(250 * 2 ** tries, 2000));
  }
}

/** Counts user actions, to drop a response that arrives after the next one. */
let turn = 0;

/** Sends a search for a person in a request's body, because browsers and proxies record URLs. */
const posted = (search) => (search ? { method: 'POST', body: new URLSearchParams(search) } : {});

/** Opens a page. Its history entry retains `search`, so going back repeats the search. */
async function go(path, push = true, search = null) {
  if (push && /^\/kiosk(\/over)?$/.test(path)) taps = {};
  if (path === '/kiosk/over') document.documentElement.removeAttribute('data-poor-sight');
  const own = ++turn;
  await keepNow();
  const answer = await ask(path, posted(search));
  online(true);
  if (own !== turn) return;
  const on = answer.headers.get('okno-location');
  if (on) return go(on, push);
  if (answer.status === 401) return signIn(() => go(path, push, search));
  show(await answer.text(), path, push, search);
}

const revisit = () => go(location.pathname + location.search + location.hash, false, history.state);
addEventListener('popstate', revisit);

document.addEventListener('click', (event) => {
  const link = event.target.closest('a[href]');
  if (!link || event.defaultPrevented || event.button || event.ctrlKey || event.metaKey || event.shiftKey) return;
  if (link.origin !== location.origin || link.target || link.hasAttribute('download') || link.hash) return;
  event.preventDefault();
  go(link.pathname + link.search);
});

// ---- Forms ----

/** Shows errors above the form and beside its fields, preserving the input. */
function trouble(form, words) {
  $('#trouble')?.remove();
  form.querySelectorAll('[aria-invalid]').forEach((field) => field.removeAttribute('aria-invalid'));
  form.querySelectorAll('.wrong').forEach((note) => note.remove());
  form.querySelectorAll('.faulty').forEach((field) => field.classList.remove('faulty'));
  if (!words) return;
  // A message about the whole form links to its fields. A lone message only stands beside its field.
  const isSummary = $('p:not([data-field])', words)?.textContent.trim();
  for (const note of words.querySelectorAll('[data-field]')) {
    const field = form.elements[note.dataset.field];
    if (!field?.setAttribute) continue;
    field.setAttribute('aria-invalid', 'true');
    const beside = document.createElement('small');
    beside.className = 'wrong';
    beside.textContent = note.textContent;
    field.after(beside);
    field.closest('.field')?.classList.add('faulty');
    field.closest('details')?.setAttribute('open', '');
    const label = (field.getAttribute('aria-label') || field.labels?.[0]?.textContent)?.replace('*', '').trim();
    if (isSummary && label) {
      const link = document.createElement('a');
      link.href = `#${link.dataset.focus = field.id ||= field.name}`;
      link.textContent = label;
      note.prepend(link, ': ');
    } else {
      note.remove();
    }
  }
  // A form in the strip can be redrawn at any time, so its errors go above the page.
  const place = form.closest('main') ? form : $('main').firstElementChild;
  if (words.textContent.trim()) place.before(words);
  ($('[aria-invalid]', form) || words).focus();
  words.scrollIntoView({ block: 'nearest' });
}

/**
 * A kiosk visitor's choices, with their request ids. Repeating a choice within a minute, after going back or reloading
 * before the response, reuses the id and gets the same ticket. The next visitor starts with none.
 */
let taps = JSON.parse(sessionStorage.getItem('taps') || '{}');

function tap(form, fields) {
  const own = fields.get('request');
  fields.delete('request');
  const choice = `${form.getAttribute('action')}?${fields}`;
  if (!(Date.now() - taps[choice]?.at < 60000)) taps[choice] = { request: own, at: Date.now() };
  fields.set('request', taps[choice].request);
  sessionStorage.setItem('taps', JSON.stringify(taps));
}

/** Returns a form's fields with the pressed button's value, which `FormData` omits before Chromium 112 and Firefox 111. */
function fieldsOf(form, button) {
  if (!button?.name) return new FormData(form);
  const pressed = Object.assign(document.createElement('input'), { type: 'hidden', name: button.name, value: button.value });
  if (button.hasAttribute('form')) pressed.setAttribute('form', button.getAttribute('form'));
  // The value takes the button's place among the fields, unless a live update has removed the button.
  if (button.form === form) button.before(pressed); else form.append(pressed);
  const fields = new FormData(form);
  pressed.remove();
  return fields;
}

async function send(form, button) {
  // A second click, or Enter held down, sends nothing more.
  if (form.dataset.busy) return;
  form.dataset.busy = '1';
  turn++;
  form.setAttribute('aria-busy', 'true');
  const main = form.closest('main');
  main?.classList.add('sending');
  // A draft form submits all its input, so no earlier autosave may arrive after it.
  if (form.dataset.draft) forget(form);
  await keepNow();
  let done = false;
  try {
    const data = fieldsOf(form, button);
    const fields = form.enctype === 'multipart/form-data' ? data : new URLSearchParams(data);
    if ('personal' in form.dataset) return await go(form.getAttribute('action'), true, `${fields}`);
    if (form.method === 'get') return await go(`${form.getAttribute('action') || location.pathname}?${fields}`);
    if (document.body.classList.contains('kiosk') && fields.has('request')) tap(form, fields);
    const action = button?.getAttribute('formaction') ?? form.getAttribute('action');
    const answer = await ask(action, { method: 'POST', body: fields });
    if (answer.status < 500 && !unavailable(answer)) sessionStorage.removeItem('taps');
    // A refused choice needs a new id.
    if (answer.status === 422) taps = {};
    online(true);
    const on = answer.headers.get('okno-location');
    const resume = () => focusOn(button?.dataset.focus);
    if (on) {
      done = true;
      keepFields(keptFields(form));
      // A completed action closes its menu.
      form.closest('.menu')?.removeAttribute('open');
      // Another sign-in or language begins with a fresh page, whatever was open before.
      return on.startsWith('/sign-in') || /\/(sign-in|language)$/.test(form.action) && !document.body.classList.contains('kiosk') ? location.assign(on) : await go(on).then(resume);
    }
    const html = await answer.text();
    if (answer.ok) {
      show(html, location.pathname + location.search, false);
      return resume();
    }
    if (answer.status === 401) return signIn(() => send(form, button));
    trouble(form, $('#trouble', new DOMParser().parseFromString(html, 'text/html')));
    // A corrected form is sent as a new request.
    const request = form.elements.request;
    if (answer.status === 422 && request) request.value = newId();
  } finally {
    form.removeAttribute('aria-busy');
    main?.classList.remove('sending');
    if (done && form.closest('#strip')) {
      // The strip is about to be redrawn: a second key press must not hit the old buttons.
      later.delete($('#strip'));
      setTimeout(() => delete form.dataset.busy, 1500);
    } else {
      delete form.dataset.busy;
    }
    flush();
  }
}

/** UUID of version 7. */
function newId() {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  const now = BigInt(Date.now());
  for (let place = 0; place < 6; place++) bytes[place] = Number((now >> BigInt(8 * (5 - place))) & 255n);
  bytes[6] = (bytes[6] & 15) | 112;
  bytes[8] = (bytes[8] & 63) | 128;
  const hex = [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  return hex.replace(/(.{8})(.{4})(.{4})(.{4})(.{12})/, '$1-$2-$3-$4-$5');
}

document.addEventListener('submit', (event) => {
  const form = event.target;
  if (event.defaultPrevented || form.target || form.method === 'dialog') return;
  event.preventDefault();
  send(form, event.submitter);
});

/** Callbacks to run after sign-in, or `null` if none is in progress. */
let waiting = null;

/** Hides the page and prompts for the password when the session has ended. Only the same person resumes. */
async function signIn(then) {
  if (waiting) return waiting.push(then);
  waiting = [then];
  const page = new DOMParser().parseFromString(await (await ask('/sign-in')).text(), 'text/html');
  const dialog = document.createElement('dialog');
  dialog.className = 'sign-in';
  const form = $('form', page);
  dialog.append($('h1', page), form);
  document.body.append(dialog);
  document.body.toggleAttribute('data-locked', true);
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    const answer = await ask('/sign-in', { method: 'POST', body: new URLSearchParams(new FormData(form)) });
    if (!answer.ok) {
      trouble(form, $('#trouble', new DOMParser().parseFromString(await answer.text(), 'text/html')));
      form.elements.request.value = newId();
      return;
    }
    const person = (of) => $('header .me', of)?.dataset.person;
    if (person(new DOMParser().parseFromString(await (await ask('/account')).text(), 'text/html')) !== person(document)) {
      sessionStorage.removeItem('changed');
      location.reload();
      return;
    }
    dialog.remove();
    document.body.removeAttribute('data-locked');
    const all = waiting;
    waiting = null;
    connect();
    all.forEach((then) => then());
  });
  dialog.addEventListener('cancel', (event) => event.preventDefault());
  dialog.showModal();
}

// ---- Keys ----

document.addEventListener('keydown', (event) => {
  const plain = !event.ctrlKey && !event.altKey && !event.metaKey && !event.shiftKey;
  const button = plain && /^F\d+$/.test(event.code) && $(`[data-key="${event.code}"]`);
  if (button) {
    event.preventDefault();
    // A held key would also trigger the next action.
    if (!event.repeat) button.click();
    return;
  }
  // An unused desk key must not open a browser menu.
  if (plain && /^F([2468]|9|10)$/.test(event.code) && $('#strip')) return event.preventDefault();
  const menu = event.key === 'Escape' && $('.menu[open]');
  if (menu) {
    menu.open = false;
    $('summary', menu).focus();
    return;
  }
  const form = event.target.form ?? (event.ctrlKey ? event.target.closest('form') : null);
  if (event.key !== 'Enter' || !form?.hasAttribute('data-steps')) return;
  if (event.target.tagName === 'TEXTAREA' && !event.ctrlKey) return;
  // Held down, it would press the next page's button as well.
  if (event.repeat) return event.preventDefault();
  if (event.target.tagName === 'BUTTON' && !event.ctrlKey) return;
  // Enter, which scanners send as well, goes to the next field; Ctrl+Enter sends.
  event.preventDefault();
  if (event.ctrlKey) return form.requestSubmit($('[data-next]', form));
  // A passport reader ends each of its two long lines with Enter.
  if (event.target.dataset.find && event.target.value.length > 40) return;
  // `data-confirm="prefix"`: Enter ticks the box, and goes to what a passport's lines do not have.
  const prefix = event.target.dataset.confirm;
  if (prefix !== undefined) {
    event.target.checked = true;
    const left = ['issued_by', 'birth_place', 'phone', 'address'].map((name) => form.elements[prefix + name]);
    return (left.find((field) => field && !field.value && isShown(field)) ?? $('[data-next]', form)).focus();
  }
  // It skips the buttons that add and remove rows, which one more Enter would press.
  const fields = [...form.elements].filter((field) => !field.matches(':disabled, fieldset, [type=hidden], [data-focus], [data-parts]') && isShown(field));
  fields[fields.indexOf(event.target) + 1]?.focus();
});

/** `data-focus="id"` on a link or a submit button focuses that field, or the first field in that part. */
function focusOn(id) {
  const part = id && document.getElementById(id);
  if (!part) return;
  const field = $('input:not([type=hidden]), select, textarea', part) || part;
  for (let fold = field; (fold = fold.parentElement.closest('details'));) fold.open = true;
  openTab(field);
  field.focus();
  field.scrollIntoView({ block: 'center' });
}

document.addEventListener('click', (event) => {
  const link = event.target.closest('a[data-focus]');
  if (!link) return;
  event.preventDefault();
  focusOn(link.dataset.focus);
});

/** `data-when="name"` shows a part only while that field is shown and has one of the values in `data-equals`. */
function applyConditions(within) {
  for (const part of within.querySelectorAll('[data-when]')) {
    const { when, equals } = part.dataset;
    const named = `[name="${when}"], [name^="${when}."]:checked`;
    const sources = ($(named, part.parentNode) ? part.parentNode : part.closest('form') ?? within).querySelectorAll(named);
    part.hidden = ![...sources].some((field) => (field.type !== 'radio' || field.checked)
      && !field.closest('[data-when][hidden]') && JSON.parse(equals).includes(field.value.trim()));
  }
}
for (const kind of ['input', 'change']) document.addEventListener(kind, (event) => event.target.form && applyConditions(event.target.form));

/** A click outside a menu closes it. */
document.addEventListener('click', (event) => {
  for (const menu of document.querySelectorAll('.menu[open]')) if (!menu.contains(event.target)) menu.open = false;
});

/** Keys on the screen, for kiosks: `data-type` goes into the form's field; an empty one takes the last character back. */
document.addEventListener('click', (event) => {
  const key = event.target.closest('[data-type]');
  if (!key) return;
  const field = $('input:not([type=hidden])', key.form);
  field.value = key.dataset.type ? field.value + key.dataset.type : field.value.slice(0, -1);
  field.dispatchEvent(new Event('input', { bubbles: true }));
});

/** `data-sight` switches a kiosk to the version for poor sight, which lasts until the visitor leaves. */
document.addEventListener('click', (event) => {
  if (event.target.closest('[data-sight]')) document.documentElement.toggleAttribute('data-poor-sight');
});

// ---- Autosave to the cluster ----

const kept = new Map();

function forget(form) {
  clearTimeout(kept.get(form));
  kept.delete(form);
}

function keep(form) {
  forget(form);
  kept.set(form, setTimeout(save, 700, form));
}

let saving;

function save(form) {
  forget(form);
  const fields = new URLSearchParams(new FormData(form));
  const again = () => keep(form);
  // compat: before version 133, Firefox may lose the last 0.7 s of input when its tab is closed.
  saving = fetch(form.dataset.draft, { method: 'POST', body: fields, headers: quiet, keepalive: true })
    .then((answer) => {
      if (unavailable(answer)) again();
      // The session ended elsewhere: input must not be lost silently.
      if (answer.status === 401) signIn(again);
    }, again);
  return saving;
}

/** Sends unsaved input before navigation, and waits up to a second for it. */
function keepNow() {
  [...kept.keys()].forEach(save);
  return Promise.race([saving, pause(1000)]);
}

document.addEventListener('input', (event) => {
  const form = event.target.form;
  if (form?.dataset.draft) keep(form);
});
document.addEventListener('visibilitychange', () => document.visibilityState === 'hidden' && keepNow());

/** `data-keep`: changed fields outlive a reload of this tab, and a look at another page. A form opened anew is empty. */
const keptKey = (field) => `${field.form.getAttribute('action')} ${field.name} ${field.type === 'checkbox' ? field.value : ''}`;
const keptFields = (part) => part.querySelectorAll('[data-keep] [name]');
const changed = () => JSON.parse(sessionStorage.getItem('changed') || '{}');

/** Stores each field's state, or removes it if `state` returns nothing. */
function keepFields(fields, state = () => {}) {
  const all = JSON.stringify({ ...changed(), ...Object.fromEntries([...fields].map((field) => [keptKey(field), state(field)])) });
  if (all === '{}') sessionStorage.removeItem('changed'); else sessionStorage.setItem('changed', all);
}

document.addEventListener('input', ({ target: field }) => {
  if (field.form?.hasAttribute('data-keep')) keepFields([field], () => (field.type === 'checkbox' ? { checked: field.checked } : { value: field.value }));
});

function restoreChanged(main, revisited) {
  if (!$('header .me')) sessionStorage.removeItem('changed');
  if (!revisited) keepFields(keptFields(main));
  const all = changed();
  for (const field of keptFields(main)) Object.assign(field, all[keptKey(field)]);
}

// ---- Incremental search and autofill ----

const asking = new Map();

/** `data-find="/path"` requests a fragment for the field's value, and shows it in the element that `data-into` names. */
document.addEventListener('input', (event) => {
  const field = event.target;
  if (!field.dataset.find) return;
  clearTimeout(asking.get(field));
  asking.set(field, setTimeout(async () => {
    const typed = field.value;
    const query = new URLSearchParams({ [field.name]: typed });
    const personal = field.closest('[data-personal]');
    const answer = await (personal ? ask(field.dataset.find, posted(query)) : ask(`${field.dataset.find}?${query}`));
    const html = await answer.text();
    await press;
    // 204 means no result yet. A scanner's Enter may have opened another page meanwhile.
    if (answer.status !== 200 || field.value !== typed || !field.isConnected) return;
    tell($(field.dataset.into), html);
    // Going back from a result restores the list.
    if (personal && personal === field.form) history.replaceState(`${query}`, '', personal.getAttribute('action'));
    else if (field.form?.method === 'get') history.replaceState(null, '', `${field.form.getAttribute('action')}?${query}`);
  }, 150));
});

/** A party's address, and the street of one in an application, suggest whole addresses, unless the server has no register. */
let suggests = true;
document.addEventListener('input', (event) => {
  const field = event.target;
  const prefix = field.name?.match(/^(a\..*\.)street$/)?.[1];
  const locality = field.form?.elements[`${prefix}locality`];
  if (!suggests || !field.form?.dataset.draft || !(locality || /^(rep_)?address$/.test(field.name))) return;
  clearTimeout(asking.get(field));
  asking.set(field, setTimeout(async () => {
    const typed = field.value;
    const text = `${locality?.value ?? ''} ${typed}`;
    const answer = await ask('/reception/addresses', { method: 'POST', body: new URLSearchParams({ text }) });
    suggests = answer.status !== 204;
    const html = await answer.text();
    await press;
    if (answer.status !== 200 || field.value !== typed || document.activeElement !== field) return;
    $('#suggested')?.remove();
    const list = Object.assign(document.createElement('div'), { id: 'suggested', innerHTML: html });
    // The field keeps the focus during a click, because losing it closes the list.
    list.onmousedown = (pressed) => pressed.preventDefault();
    list.onclick = (clicked) => {
      const parts = Object.entries(JSON.parse(clicked.target.dataset.parts ?? '{}'));
      if (!parts.length) return;
      keep(field.form);
      if (!locality) {
        field.value = [Object.fromEntries(parts).postcode, clicked.target.textContent].filter(Boolean).join(', ');
        field.focus();
        return list.remove();
      }
      for (const [part, value] of parts) field.form.elements[prefix + part].value = value;
      field.form.elements[prefix + (field.form.elements[`${prefix}house`].value ? 'flat' : 'house')].focus();
    };
    field.after(list);
  }, 200));
});

document.addEventListener('focusin', (event) => {
  const list = $('#suggested');
  if (list && !list.parentNode.contains(event.target)) list.remove();
});

document.addEventListener('keydown', (event) => {
  const list = $('#suggested');
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!list || !step) return;
  event.preventDefault();
  const stops = [list.previousElementSibling, ...list.children];
  stops[stops.indexOf(document.activeElement) + step]?.focus();
});

/** `data-narrow="#list"` shows only the children that contain all typed words. */
document.addEventListener('input', (event) => {
  const list = event.target.dataset.narrow;
  if (!list) return;
  const plain = (text) => text.toLowerCase().replaceAll('ё', 'е');
  const words = plain(event.target.value).split(/\s+/);
  for (const item of $(list).children) item.hidden = !words.every((word) => plain(item.textContent).includes(word));
});

/** `data-print-now`: a button that prints the page. */
document.addEventListener('click', (event) => { if (event.target.closest('[data-print-now]')) printNow(); });

/** Writes the printed form in `data-sheet` into the frame's empty document. Returns true if all its images loaded. */
async function lay(frame) {
  for (let tries = 0; frame.isConnected && tries < 20; tries++) {
    await new Promise((loaded) => { frame.onload = loaded; frame.src = frame.dataset.frame; });
    // The browser's own error page is not writable.
    const paper = frame.contentDocument;
    if (!paper) { await pause(500); continue; }
    paper.open();
    paper.write(frame.dataset.sheet);
    paper.close();
    const fit = () => { frame.style.height = `${paper.documentElement.offsetHeight + 24}px`; };
    fit();
    frame.contentWindow.addEventListener('resize', fit);
    // The server renders few scan pages at a time, so rejected ones are retried one by one.
    for (const picture of paper.querySelectorAll('img[src^="/"]')) {
      for (let again = 0; !await picture.decode().then(() => true, () => false); again++) {
        if (again > 3 || !frame.isConnected) return false;
        await pause(500);
        picture.setAttribute('src', picture.getAttribute('src'));
      }
    }
    numberSheets(frame);
    fit();
    frame.classList.toggle('fits', fitsOneSheet(paper));
    return true;
  }
  return false;
}

/** Prints the page's sheet; a page without one prints itself. */
async function printNow() {
  const frame = $('[data-sheet]');
  if (!frame) return print();
  const whole = await frame.laid;
  if (!frame.isConnected) return;
  if (whole) frame.contentWindow.print(); else $('#sheet-broken').hidden = false;
}

addEventListener('keydown', (event) => {
  if (event.code !== 'KeyP' || !(event.ctrlKey || event.metaKey) || !$('[data-sheet]')) return;
  event.preventDefault();
  printNow();
});

/**
 * Shows a response, which may fill in fields: `<input type="hidden" data-fill="name" value="…">`. User input stays; earlier autofill is cleared.
 * `data-over` replaces user input, and `data-beside="name"` fills only while that field has no other value than the response gives it.
 */
function tell(place, html) {
  const form = place.closest('form');
  const told = () => [...place.querySelectorAll('[data-fill]')].map((one) => [form.elements[one.dataset.fill], one.value, one.dataset]);
  const fill = (field, value) => { field.value = value; if (field.selectedIndex < 0) field.selectedIndex = 0; field.classList.toggle('filled', value !== ''); };
  const bare = (text) => text.replace(/[\s-]/g, '');
  const differs = (name) => told().some(([field, value]) => field?.name === name && bare(field.value) !== bare(value));
  const reads = html.includes('data-over');
  for (const [field, value, how] of told()) if (field?.value === value && (reads || !('over' in how))) fill(field, '');
  place.innerHTML = html;
  for (const [field, value, how] of told()) if (field && ('over' in how || (field.value === '' && !differs(how.beside)))) fill(field, value);
  if (form) applyConditions(form);
  const box = reads && $('[data-confirm]', place.parentNode);
  if (box) Object.assign(box, { checked: false }).focus();
  if (form?.dataset.draft) keep(form);
}

document.addEventListener('input', (event) => event.target.classList.remove('filled'));

// ---- Live updates ----

/** `data-refresh="/path"` reloads the element's content every ten seconds. */
async function refresh() {
  if (document.visibilityState !== 'visible') return;
  for (const part of document.querySelectorAll('[data-refresh]')) {
    const answer = await fetch(part.dataset.refresh, { headers: quiet }).catch(() => {});
    const html = answer?.ok && await answer.text();
    if (answer?.ok && part.isConnected) put(part.id, html);
    if (answer?.status === 401) return signIn(refresh);
  }
}
setInterval(refresh, 10000);

/** `data-follow="/path"` polls for the element's content, with back-off, while it contains `data-awaited`. */
async function follow(part) {
  if (!$('[data-awaited]', part)) return;
  for (let wait = 500; $('[data-awaited]', part); wait = Math.min(wait * 1.3, 15000)) {
    await pause(wait);
    if (!part.isConnected) return;
    if (document.visibilityState !== 'visible') continue;
    const answer = await fetch(part.dataset.follow, { headers: quiet }).catch(() => {});
    if (answer?.status === 401) return signIn(() => follow(part));
    const html = answer?.ok && await answer.text().catch(() => {});
    if (html && part.isConnected) put(part.id, html);
  }
  // `data-then-page` also reloads the rest of the page, unless the user is working in it.
  if (!part.isConnected || !part.hasAttribute('data-then-page')) return;
  const path = location.pathname + location.search;
  const answer = await ask(path);
  const html = answer.ok && !answer.headers.has('okno-location') && await answer.text();
  await press;
  const typed = [...document.querySelectorAll('main input, main textarea')].some((field) => field.value !== field.defaultValue);
  if (!html || !part.isConnected || typed || $('main [aria-busy]')) return;
  const top = scrollY;
  show(html, path, false);
  scrollTo(0, top);
}

let socket;
let heard = 0;

function online(yes) {
  const words = $('#offline');
  if (words) words.hidden = yes;
  document.body.toggleAttribute('data-offline', !yes);
}

/** While a pointer is down, a promise of its click. Content that changed or moved meanwhile would lose the click. */
let press = null;
let release;
addEventListener('pointerdown', () => {
  press ??= new Promise((done) => {
    release = () => setTimeout(done);
    // A menu of the browser can swallow the release.
    setTimeout(done, 3000);
  }).then(() => { press = null; flush(); });
}, true);
for (const kind of ['pointerup', 'pointercancel']) addEventListener(kind, () => release?.(), true);

/** Deferred content for parts that are in use. The key is the element, because another page may have the same id. */
const later = new Map();

/** Updates a part. The update is deferred during a press, and while the user fills in or submits something in it. */
function put(place, html) {
  const part = document.getElementById(place);
  later.delete(part);
  // A screen reader would repeat the text.
  if (!part || (part.getAttribute('role') === 'status' && part.innerHTML === html)) return;
  const at = part.contains(document.activeElement) && document.activeElement;
  const typing = at && at.closest('form')?.querySelector('input:not([type=hidden]), select, textarea');
  if (press || typing || part.querySelector(':active, [aria-busy]')) {
    later.set(part, html);
    return;
  }
  const all = () => [...part.querySelectorAll('a, button, summary')];
  // The same button in the same row is the same one.
  const name = (one) => (one.closest('tr')?.id || '') + one.textContent;
  const open = all().filter((one) => one.parentNode.open).map(name);
  part.innerHTML = html;
  part.closest('[data-unless-empty]')?.toggleAttribute('hidden', !html);
  for (const one of all()) {
    if (one.tagName === 'SUMMARY' && open.includes(name(one))) one.parentNode.open = true;
    if (at && name(one) === name(at)) one.focus({ preventScroll: true });
  }
}

const flush = () => setTimeout(() => [...later].forEach(([part, html]) => (part.isConnected ? put(part.id, html) : later.delete(part))));
addEventListener('focusout', flush);
addEventListener('pointerup', flush);

/** Opens the page's connection: here, or at the next node when this one does not answer. */
async function connect(place = 0) {
  const path = document.body.dataset.live;
  if (!path) return;
  const nodes = [location.origin, ...(await others())];
  const before = socket;
  const own = new WebSocket(nodes[place % nodes.length].replace(/^http/, 'ws') + path);
  socket = own;
  own.next = place + 1;
  before?.close();
  const slow = setTimeout(() => onward(own), 1500);
  own.onopen = () => { clearTimeout(slow); heard = Date.now(); online(true); };
  own.onmessage = (event) => {
    heard = Date.now();
    const told = JSON.parse(event.data);
    if (told.over) signIn(() => {});
    if (told.elsewhere) document.body.dataset.elsewhere = '1';
    for (const [name, html] of Object.entries(told.parts || {})) put(name, html);
    // The queue has changed: so has its list.
    if (told.parts?.strip) refresh();
    if (told.event) dispatchEvent(new CustomEvent('okno', { detail: told.event }));
  };
  own.onclose = () => { clearTimeout(slow); onward(own); };
}

/** Moves to the next node. A silently dropped connection would take minutes to time out. */
function onward(lost) {
  // Without a session there is nothing to connect for.
  if (socket !== lost || lost.left || waiting) return;
  lost.left = true;
  // A quick failover is not reported to the user.
  setTimeout(() => { if (socket.readyState !== 1) online(false); }, 1500);
  setTimeout(() => { if (socket === lost) connect(lost.next); }, lost.next < 4 ? 50 : 1000);
}

/** Requests fresh parts, which an action may have changed. The server always responds. */
function redraw() {
  const own = socket;
  if (own?.readyState !== 1) return;
  const asked = Date.now();
  own.send('shown');
  setTimeout(() => { if (heard < asked) onward(own); }, 1200);
}

/** Addresses of the other nodes, as the worker knows them. */
let known;
async function others() {
  known ??= fetch('/nodes').then((answer) => answer.json()).catch(() => { known = undefined; return []; });
  return (await known).filter((node) => node !== location.origin);
}

addEventListener('focus', () => {
  if (!document.body.dataset.elsewhere) return;
  delete document.body.dataset.elsewhere;
  connect();
});

setInterval(() => {
  for (const time of document.querySelectorAll('[data-running]')) {
    const seconds = ++time.dataset.running;
    const [s, min] = document.documentElement.lang === 'en' ? ['s', 'min'] : ['с', 'мин'];
    time.textContent = seconds < 60 ? `${seconds}\xa0${s}` : `${Math.floor(seconds / 60)}\xa0${min}`;
    time.classList.toggle('late', seconds > time.dataset.norm);
  }
  if (socket?.readyState === 1 && Date.now() - heard > 9000) onward(socket);
}, 1000);

/** Initialises newly displayed content. */
function began(main, revisited) {
  restoreChanged(main, revisited);
  applyConditions(main);
  restoreTab();
  const frame = $('[data-sheet]', main);
  if (frame) frame.laid = lay(frame);
  if ($('[data-print]', main)) setTimeout(printNow, 100);
  main.querySelectorAll('[data-follow]').forEach(follow);
  stay();
}

/** Returns a kiosk to its first page when it is idle and no response is pending. */
function stay() {
  clearTimeout(stay.timer);
  const back = $('[data-back]');
  if (!back) return;
  stay.timer = setTimeout(() => ($('[data-busy]') ? stay() : go(back.dataset.back).catch(stay)), 1000 * back.dataset.after);
}
addEventListener('pointerdown', stay);
addEventListener('keydown', stay);

navigator.serviceWorker?.register('/worker.js').catch(() => {});
connect();
began($('main'), /reload|back_forward/.test(performance.getEntriesByType('navigation')[0]?.type));
start($('main'))?.focus();
if (history.state) revisit();

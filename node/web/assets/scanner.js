
// ---- The window's scanner (docs/administrator/scanners.md) ----
//
// The server drives the scanner and attaches the pages. Its response is a stream of events, of which the last has `complete`.

/** How long the report of a complete scan stays. */
const REPORT_MS = 30000;
/** The actions of the buttons whose scans are running, and the row of the last report. */
const scanning = new Set();
let scanReport;

/** Shows a scan's progress, and returns its last event. */
async function scanEvents(answer, line) {
  const [reader, decoder] = [answer.body.getReader(), new TextDecoder()];
  for (let rest = ''; ;) {
    const { value } = await reader.read().catch(() => ({}));
    if (!value) throw new Error(words('Связь с сервером прервалась. Обновите страницу и проверьте, какие листы сохранились.', 'The connection was lost. Reload the page and check which sheets were kept.'));
    const events = (rest + decoder.decode(value, { stream: true })).split('\n\n');
    rest = events.pop();
    for (const event of events.map((text) => JSON.parse(text.slice('data: '.length)))) {
      if ('complete' in event) return event;
      line.waits(event.text);
    }
    // A browser stops a service worker that gets no requests, and with it this response. The worker answers this one itself.
    if (navigator.serviceWorker?.controller) fetch('/nodes').catch(() => {});
  }
}

/** Puts the sheet count and the like into the page's fields. Returns false if the clerk has left that page. */
function fillScanned(subject, values) {
  if ($('#scanner')?.dataset.of !== subject) return false;
  for (const [name, value] of Object.entries(values)) {
    for (const field of document.getElementsByName(name)) {
      // A checkbox is sent together with a hidden field for its empty value.
      if (field.type === 'hidden' && name.endsWith('.taken')) continue;
      if (field.type === 'checkbox') field.checked = true; else field.value = value;
      field.closest('details')?.setAttribute('open', '');
      field.dispatchEvent(new Event('input', { bubbles: true }));
    }
  }
  return true;
}

/** Runs a scan. Returns true if every sheet has arrived. */
async function runScan(action, fields, subject) {
  scanReport?.remove();
  const line = uploadLine(words('Сканер', 'Scanner'));
  const row = line.bar.parentNode;
  const close = $('button', row);
  line.bar.removeAttribute('value');
  // Only the scanner's own button stops the paper.
  close.textContent = words('Закрыть', 'Close');
  close.onclick = line.end;
  let complete = false;
  try {
    const ending = await scanEvents(await post(action, fields, line), line);
    const filled = fillScanned(subject, ending.fill);
    await showUploaded().catch(() => {});
    if (ending.pending && !filled) throw new Error(words('Страницы не приложены: вы ушли со страницы дела. Отсканируйте документ ещё раз.', 'The pages are not attached, because you left the case. Scan the document again.'));
    if (!ending.complete) throw new Error(ending.text);
    complete = true;
    line.bar.remove();
    line.waits(ending.text);
    setTimeout(line.end, REPORT_MS);
  } catch (error) {
    line.waits('');
    line.refuse(error.message);
  }
  if (!row.isConnected) $('#uploads').append(row);
  scanReport = row;
  return complete;
}

document.addEventListener('submit', (event) => {
  const { target: form, submitter: button } = event;
  if (form.id !== 'scanner') return;
  event.preventDefault();
  const action = button?.getAttribute('formaction');
  if (!action || scanning.has(action)) return;
  const [fields, subject, around] = [new URLSearchParams(new FormData(form)), form.dataset.of, button.closest('form')];
  for (const name of button.dataset.with?.split(' ') ?? []) fields.set(name, around.elements[name].value);
  // Forms that wait for uploads wait for the scanner too.
  const choice = { of: subject, done: runScan(action, fields, subject).then((whole) => ({ taken: [], whole })) };
  scanning.add(action);
  choices.add(choice);
  choice.done.then((outcome) => {
    choice.outcome = outcome;
    choices.delete(choice);
    scanning.delete(action);
  });
}, true);

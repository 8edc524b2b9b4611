
// ---- Downloads ----
//
// Chromium does not pass `<a download>` through the service worker, so such a link fails when the page's own node is down.
// The script fetches the file instead, and hands it to the browser under the name that the server gave it.

/** How often a download may break off, and how long it may stall before it counts as broken. */
const BREAKS_MAX = 10;
const STALLED_MS = 20000;
/** How long the browser has to save a finished download before its memory is released. */
const SAVING_MS = 300000;

function attachmentName(answer) {
  const header = answer.headers.get('content-disposition') ?? '';
  const encoded = header.match(/filename\*=UTF-8''([^;]+)/)?.[1];
  return encoded ? decodeURIComponent(encoded) : header.match(/filename="([^"]+)"/)?.[1];
}

/** Appends a response's body to `file`. Returns false if it broke off or was cancelled. */
async function receive(answer, file, line) {
  const reader = answer.body.getReader();
  let stalled = false;
  const stop = () => { stalled = true; reader.cancel().catch(() => {}); };
  for (;;) {
    const timer = setTimeout(stop, STALLED_MS);
    const read = await reader.read().catch(() => {});
    clearTimeout(timer);
    if (line.cancelled) stop();
    if (!read || stalled) return false;
    if (read.done) return !(file.size < file.expected);
    // The browser may keep a blob on disk, which matters on a machine with little memory.
    file.parts.push(new Blob([read.value]));
    file.size += read.value.length;
    line.bar.value = file.size;
  }
}

/** Returns the whole file, or nothing if the user cancelled. After a break it asks for the rest, from any node. */
async function download(path, line) {
  const broken = new Error(words('Файл не скачался: нет связи. Попробуйте ещё раз.', 'The file was not downloaded: no connection. Try again.'));
  let file;
  for (let breaks = 0; !line.cancelled; breaks++) {
    if (breaks > BREAKS_MAX) throw broken;
    const answer = await ask(path, { headers: file?.size ? { range: `bytes=${file.size}-` } : {} }).catch(() => { throw broken; });
    online(true);
    if (answer.status === 401) {
      await new Promise(signIn);
      continue;
    }
    const on = answer.headers.get('okno-location');
    if (on) return go(on);
    if (!answer.ok) {
      const said = $('#trouble', new DOMParser().parseFromString(await answer.text(), 'text/html'));
      throw said ? new Error(said.textContent) : broken;
    }
    if (answer.status !== 206) {
      file = { name: attachmentName(answer), parts: [], size: 0, expected: Number(answer.headers.get('content-length')) };
      line.bar.max = file.expected || 1;
    }
    if (await receive(answer, file, line)) return file;
  }
}

document.addEventListener('click', async (event) => {
  const link = event.target.closest('a[download]');
  if (!link?.href.startsWith(`${location.origin}/`) || event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  if (link.hasAttribute('aria-busy')) return;
  link.setAttribute('aria-busy', 'true');
  const line = uploadLine(link.textContent);
  try {
    const file = await download(link.pathname + link.search, line);
    line.end();
    if (!file) return;
    // With this type the browser never displays the file, which would run as one of our pages.
    const href = URL.createObjectURL(new Blob(file.parts, { type: 'application/octet-stream' }));
    element('a', '', { href, download: file.name ?? link.download }).click();
    setTimeout(() => URL.revokeObjectURL(href), SAVING_MS);
  } catch (error) {
    line.refuse(error.message);
  } finally {
    link.removeAttribute('aria-busy');
  }
});


// ---- Background uploads (docs/administrator/scans.md) ----
//
// Files upload one at a time, in chunks small enough not to delay other requests. Navigation does not reload the page, so uploads
// continue. The browser stores nothing: after a reload, choosing the same file again resumes its upload.

document.documentElement.classList.add('scripted');

/** A chunk's target transfer time, and its size bounds in bytes. */
const PIECE_MS = 300;
const PIECE_MIN = 8 * 1024;
const PIECE_MAX = 256 * 1024;
/** An upload stalled for this long shows the reason. */
const SILENT_MS = 5000;
/** The most files in one selection. */
const CHOSEN_MAX = 100;
const words = (russian, english) => (document.documentElement.lang === 'en' ? english : russian);

/** Roles and labels are set as attributes, because Firefox has no such properties before version 119. */
function element(tag, text = '', attributes = {}) {
  const made = Object.assign(document.createElement(tag), { textContent: text });
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}

/** Unfinished selections: `{ of, done }`. */
const choices = new Set();
/** The selection in each field of a waiting form: `{ line, done }`. */
const chosen = new WeakMap();
let queue = Promise.resolve();

/** Adds a progress row in the corner of the window, which survives navigation. */
function uploadLine(name) {
  let tray = $('#uploads');
  if (!tray) {
    tray = element('section', '', { id: 'uploads', 'aria-label': words('Загрузки', 'Uploads') });
    document.body.append(tray);
  }
  const [row, close] = [element('div'), element('button', words('Отменить', 'Cancel'))];
  const bar = element('progress', '', { value: 0, 'aria-label': name });
  const why = element('p', '', { role: 'status' });
  const line = {
    bar,
    /** Bytes of the files that are done. */
    behind: 0,
    cancelled: false,
    end: () => row.remove(),
    cancel() { line.cancelled = true; line.end(); },
    waits(text) { if (why.textContent !== text) why.textContent = text; },
    show(jpeg) {
      $('img', row)?.remove();
      if (jpeg) row.append(element('img', '', { src: `data:image/jpeg;base64,${jpeg}`, height: 160, alt: words('Первая страница', 'The first page') }));
    },
    refuse(text) {
      row.className = 'refused';
      close.textContent = words('Закрыть', 'Close');
      bar.replaceWith(element('p', text, { role: 'alert' }));
      tray.prepend(row);
    },
  };
  close.className = 'plain';
  close.onclick = line.cancel;
  row.append(element('strong', name), close, bar, why);
  tray.append(row);
  return line;
}

function whyItWaits(answer, reason = '') {
  let why = words('Система сейчас не принимает файлы.', 'The system takes no files now.');
  if (!answer) why = words('Нет связи.', 'No connection.');
  if (reason === 'FILE_IN_WORK') why = words('Файл проверяется.', 'The file is being checked.');
  if (reason.startsWith('DISK_')) why = words('На сервере нет места: сообщите администратору.', 'The server has no room: tell the administrator.');
  return `${why} ${words('Загрузка продолжится сама. Её можно отменить и добавить скан позже, на странице дела.', 'The upload goes on by itself. You can cancel it and add the scan later, on the page of the case.')}`;
}

/** Retries until accepted or refused, however long the link or cluster is down. */
async function post(path, body, line) {
  for (let tries = 0, began = Date.now(); !line.cancelled; tries++) {
    const answer = await fetch(path, { method: 'POST', body, headers: quiet }).catch(() => {});
    if (answer?.status === 401) await new Promise(signIn);
    else if (answer?.status === 200) {
      line.waits('');
      return answer;
    } else {
      const said = $('#trouble', new DOMParser().parseFromString((await answer?.text().catch(() => {})) ?? '', 'text/html'));
      if (!answer || unavailable(answer) || answer.status === 202) {
        if (Date.now() - began > SILENT_MS) line.waits(whyItWaits(answer, said?.dataset.reason));
        await pause(Math.min(250 * 2 ** tries, 4000));
        continue;
      }
      const text = said?.textContent || words('Не получилось, попробуйте ещё раз.', 'That did not work; try again.');
      throw Object.assign(new Error(text), { reason: said?.dataset.reason });
    }
  }
  throw new Error(words('Отменено', 'Cancelled'));
}

/** Returns the file's id. */
async function upload(file, line) {
  if (!file.size) throw new Error(words('Файл пуст. Отсканируйте документ ещё раз.', 'The file is empty: scan the paper again.'));
  const bytes = await file.arrayBuffer().catch(() => {
    throw new Error(words('Файл не читается: он слишком велик или ещё записывается.', 'The file cannot be read: it is too large, or still being written.'));
  });
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', bytes));
  const sha256 = [...digest].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  const about = new URLSearchParams({ sha256, size: file.size, name: file.name });
  const piece = async (offset, length) => (await post(`/files/uploads/piece?${about}&offset=${offset}`, bytes.slice(offset, offset + length), line)).json();
  for (let length = PIECE_MIN, tries = 0; ; tries++) {
    // The node returns the offset to resume from; another node returns 0.
    let offset = await piece(0, 0);
    while (offset < file.size) {
      line.bar.value = line.behind + offset;
      const began = performance.now();
      offset = await piece(offset, length);
      const fits = (length * PIECE_MS) / (performance.now() - began);
      length = Math.round(Math.max(PIECE_MIN, Math.min(fits, 2 * length, PIECE_MAX)));
    }
    line.bar.value = line.behind + offset;
    const finish = async (more) => (await post(`/files/uploads/finish?${about}&request=${newId()}${more}`, '', line)).json();
    try {
      // The check of a TIFF decodes every page.
      line.show(/\.tiff?$/i.test(file.name) && await finish('&preview=true'));
      return await finish('');
    } catch (error) {
      if (error.reason !== 'UPLOAD_INCOMPLETE' || tries > 5) throw error;
    }
  }
}

/** Returns the form value for each accepted file. A refused file does not block the others. */
async function uploadAll(files, line) {
  const taken = [];
  line.bar.max = files.reduce((sum, file) => sum + file.size, 0) || 1;
  for (const file of files) {
    try {
      if (!line.cancelled) taken.push(`${await upload(file, line)}/${file.name}`);
    } catch (error) {
      if (!line.cancelled) uploadLine(file.name).refuse(error.message);
    }
    line.behind += file.size;
  }
  return line.cancelled ? [] : taken;
}

/** Reloads only the `data-uploaded` parts, because the user may be typing elsewhere. */
async function showUploaded() {
  const main = $('main');
  if (!$('[data-uploaded]', main)) return;
  const page = new DOMParser().parseFromString(await (await ask(location.pathname + location.search)).text(), 'text/html');
  await press;
  // A page loaded meanwhile may predate the change.
  if (!main.isConnected) return showUploaded();
  for (const part of main.querySelectorAll('[data-uploaded]')) {
    const fresh = part.id && page.getElementById(part.id);
    if (!fresh) continue;
    const at = part.contains(document.activeElement) && document.activeElement.id;
    part.replaceWith(fresh);
    if (at) document.getElementById(at)?.focus({ preventScroll: true });
  }
}

document.addEventListener('change', (event) => {
  const field = event.target;
  if (!field.matches('[data-upload]')) return;
  const { form, name } = field;
  // Scanners number their files: 2 comes before 10.
  const files = [...field.files].sort((one, other) => one.name.localeCompare(other.name, 'ru', { numeric: true }));
  chosen.get(field)?.line.cancel();
  chosen.delete(field);
  if (!files.length) return;
  if (files.length > CHOSEN_MAX) {
    field.value = '';
    return uploadLine(files[0].name).refuse(words('Не больше 100 файлов за один раз.', 'At most 100 files at once.'));
  }
  const more = files.length > 1 ? words(` и ещё ${files.length - 1}`, ` and ${files.length - 1} more`) : '';
  const line = uploadLine(files[0].name + more);
  let work = () => uploadAll(files, line);
  if (form.hasAttribute('data-at-once')) {
    const [action, fields] = [form.getAttribute('action'), new FormData(form)];
    field.value = '';
    work = async () => {
      const taken = await uploadAll(files, line);
      if (!taken.length) return taken;
      taken.forEach((value) => fields.append(`${name}.uploaded`, value));
      try {
        await post(action, fields, line);
      } catch (error) {
        if (!line.cancelled) uploadLine(files[0].name + more).refuse(error.message);
        return [];
      }
      await showUploaded().catch(() => {});
      return taken;
    };
  }
  const done = queue.then(work).then((taken) => ({ taken, whole: taken.length === files.length }));
  const choice = { of: form.closest('[data-of]')?.dataset.of, line, done };
  if (!form.hasAttribute('data-at-once')) chosen.set(field, choice);
  choices.add(choice);
  queue = done.then((outcome) => {
    choice.outcome = outcome;
    choices.delete(choice);
    line.end();
  });
});

/** A form sends references to uploads, never file bytes. */
document.addEventListener('formdata', (event) => {
  for (const field of [...event.target.elements].filter((one) => one.matches('[data-upload]'))) {
    event.formData.delete(field.name);
    chosen.get(field)?.outcome?.taken.forEach((value) => event.formData.append(`${field.name}.uploaded`, value));
  }
}, true);

/** A form waits for its own files and, with `data-after-uploads`, for those of forms with a matching `data-of`. */
document.addEventListener('submit', async (event) => {
  const { target: form, submitter } = event;
  const own = [...form.elements].map((field) => chosen.get(field)).filter(Boolean);
  const awaited = [...own, ...[...choices].filter(({ of }) => of && of === form.dataset.afterUploads)];
  if (!awaited.length) return;
  event.preventDefault();
  if (form.dataset.waits) return;
  form.dataset.waits = '1';
  const say = (text) => element('p', text, { id: 'trouble', role: 'status', tabindex: -1 });
  const note = say(words('Файлы ещё загружаются. Останьтесь на странице: всё продолжится само.', 'Files are still being uploaded. Stay on this page: it goes on by itself.'));
  note.className = 'waits';
  if (awaited.some((choice) => !choice.outcome)) trouble(form, note);
  const outcomes = await Promise.all(awaited.map((choice) => choice.done));
  note.remove();
  delete form.dataset.waits;
  if (!form.isConnected) return;
  // Missing files are reported once.
  const all = outcomes.every(({ whole }) => whole);
  outcomes.forEach((outcome) => { outcome.whole = true; });
  if (all) send(form, submitter);
  else trouble(form, say(words('Не все файлы загружены. Выберите их ещё раз или нажмите кнопку снова, чтобы продолжить без них.', 'Not all files were uploaded. Choose them again, or press the button once more to go on without them.')));
}, true);

addEventListener('beforeunload', (event) => {
  if (!choices.size) return;
  event.preventDefault();
  // Chromium asks the user without this value only since version 119.
  event.returnValue = true;
});

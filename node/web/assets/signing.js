
// ---- Signing by the CryptoPro browser plug-in (docs/administrator/signatures.md) ----
//
// The plug-in's extension has its own script. We load it as the vendor's loader does, which we may not ship. The signature
// becomes the file of the form's field, and is uploaded like a file chosen by hand.

/** Extension ids: Manifest V3, V2, and Opera or Yandex. */
const CADES_EXTENSIONS = ['pfhgbfnnjiafkhfdkmpiflachepdcjod', 'iifchhfnnmpdbibifmljnfjhpififfog', 'epebfcehmdedogndhlcacafjaacknbcm'];
const CADES = { CURRENT_USER: 2, CONTAINERS: 100, MOST_ALLOWED: 2, BASE64_TO_BINARY: 1, BES: 1 };
/** The plug-in's digest id for each key algorithm. */
const CADES_DIGESTS = { '1.2.643.7.1.1.1.1': 101, '1.2.643.7.1.1.1.2': 102 };
/** Bytes passed to the plug-in per call. */
const CADES_PIECE = 3 * 128 * 1024;
/** How long the extension and the plug-in together may take to answer. */
const CADES_SILENT_MS = 4000;
let cades;

const loadScript = (src) => new Promise((loaded) => {
  document.head.append(Object.assign(element('script'), { src, onload: () => loaded(true), onerror: () => loaded(false) }));
});

async function findPlugIn() {
  const missing = new Error(words(
    'КриптоПро ЭЦП Browser plug-in не отвечает: он не установлен или выключено его расширение. Если он ещё запускается или ждёт вашего разрешения, нажмите кнопку снова. Можно также подписать файл в другой программе и выбрать файл подписи ниже.',
    'The CryptoPro browser plug-in does not answer: it is not installed, or its extension is off. If it is still starting or waits for your permission, press the button again. You can also sign the file in another program and choose the signature below.',
  ));
  // Without the native plug-in, the extension never calls back.
  const silence = new Promise((over) => { setTimeout(over, CADES_SILENT_MS); });
  const inTime = (step) => Promise.race([step, silence]);
  let found;
  // The extension's script expects this object.
  window.cadesplugin = {
    LOG_LEVEL_DEBUG: 4, LOG_LEVEL_INFO: 2, LOG_LEVEL_ERROR: 1, current_log_level: 1, JSModuleVersion: '2.1.1',
    set(object) { found = object; },
    async async_spawn(steps, ...given) {
      const run = steps(given);
      let step = run.next();
      while (!step.done) step = await Promise.resolve(step.value).then((value) => run.next(value), (error) => run.throw(error));
      return step.value;
    },
  };
  for (const id of CADES_EXTENSIONS) {
    if (window.cpcsp_chrome_nmcades || await inTime(loadScript(`chrome-extension://${id}/nmcades_plugin_api.js`))) break;
  }
  const listening = new AbortController();
  const said = await inTime(new Promise((answered) => {
    const hear = ({ source, data }) => { if (source === window && typeof data === 'string' && data.startsWith('cadesplugin_loaded')) answered(data); };
    addEventListener('message', hear, { signal: listening.signal });
    postMessage('cadesplugin_echo_request', location.origin);
  }));
  listening.abort();
  // In Firefox only the extension knows its address.
  const address = said?.split('url:')[1];
  if (!window.cpcsp_chrome_nmcades && address?.startsWith('moz-extension://')) await inTime(loadScript(address));
  if (!said || !window.cpcsp_chrome_nmcades) throw missing;
  const works = await inTime(new Promise((checked) => { window.cpcsp_chrome_nmcades.check_chrome_plugin(() => checked(true), () => checked(false)); }));
  if (!works) throw missing;
  return found;
}

/** Returns unexpired GOST certificates with a key, by thumbprint: the installed ones, and those that are only on a token. */
async function ownCertificates() {
  const installed = await certificatesIn(CADES.CURRENT_USER, 'My', CADES.MOST_ALLOWED).catch((error) => ({ error }));
  // Opening the containers fails in old plug-ins and when no token is plugged in.
  const onTokens = await certificatesIn(CADES.CONTAINERS).catch(() => new Map());
  if (installed instanceof Map) return new Map([...installed, ...[...onTokens].filter(([thumbprint]) => !installed.has(thumbprint))]);
  if (!onTokens.size) throw installed.error;
  return onTokens;
}

async function certificatesIn(...where) {
  const store = await cades.CreateObjectAsync('CAdESCOM.Store');
  await store.Open(...where);
  const [all, usable] = [await store.Certificates, new Map()];
  for (let place = 1, count = await all.Count; place <= count; place++) {
    const certificate = await all.Item(place);
    const until = new Date(await certificate.ValidToDate);
    if (until < Date.now() || !await certificate.HasPrivateKey()) continue;
    const digest = CADES_DIGESTS[await (await (await certificate.PublicKey()).Algorithm).Value];
    const subject = await certificate.SubjectName;
    const part = (name) => subject.match(new RegExp(`(?:^|, )${name}=("(?:[^"]|"")*"|[^,]*)`))?.[1] ?? '';
    const name = `${part('SN')} ${part('G')}`.trim() || part('CN');
    if (digest) usable.set(await certificate.Thumbprint, { certificate, digest, title: `${name}, ${words('до', 'until')} ${until.toLocaleDateString('ru')}` });
  }
  await store.Close();
  return usable;
}

async function hashOf(bytes, digest) {
  const hashed = await cades.CreateObjectAsync('CAdESCOM.HashedData');
  await hashed.propset_Algorithm(digest);
  await hashed.propset_DataEncoding(CADES.BASE64_TO_BINARY);
  for (let at = 0; at < bytes.length; at += CADES_PIECE) {
    await hashed.Hash(btoa(Array.from(bytes.subarray(at, at + CADES_PIECE), (byte) => String.fromCharCode(byte)).join('')));
  }
  return hashed;
}

/** Fills the form with a raw signature and its certificate, both hexadecimal. */
async function signRaw(form, { certificate, digest }) {
  const raw = await cades.CreateObjectAsync('CAdESCOM.RawSignature');
  form.elements.raw.value = await raw.SignHash(await hashOf(await bytesToSign(form), digest), certificate);
  form.elements.holder.value = Array.from(atob(await certificate.Export(0)), (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join('');
}

/** Detached CAdES-BES, as base64. */
async function signBytes(bytes, { certificate, digest }) {
  const hashed = await hashOf(bytes, digest);
  const signer = await cades.CreateObjectAsync('CAdESCOM.CPSigner');
  await signer.propset_Certificate(certificate);
  return (await cades.CreateObjectAsync('CAdESCOM.CadesSignedData')).SignHash(hashed, signer, CADES.BES);
}

/** Returns `undefined` if the user must first choose one. */
function chooseCertificate(form, button, usable) {
  if (!usable.size) throw new Error(words('Нет действующего сертификата с ключом. Вставьте носитель и нажмите кнопку снова.', 'There is no valid certificate with a key. Plug in your token and press the button again.'));
  const picked = usable.size === 1 ? [...usable.values()][0] : usable.get($('select', form)?.value);
  if (picked) return picked;
  $('.which', form)?.remove();
  const [field, select] = [Object.assign(element('div'), { className: 'field which' }), Object.assign(element('select'), { id: `${form.id}-which` })];
  usable.forEach(({ title }, thumbprint) => select.add(new Option(title, thumbprint)));
  field.append(Object.assign(element('label', words('Выберите сертификат и нажмите кнопку ещё раз', 'Choose a certificate and press the button again')), { htmlFor: select.id }), select);
  button.parentElement.before(field);
  select.focus();
}

/** Returns exactly the bytes that the page names, or throws. */
async function bytesToSign(form) {
  const { href } = $('#to-sign');
  // Text is embedded in its link, which the page's policy forbids fetching.
  const answer = href.startsWith('data:') ? new Response(decodeURIComponent(href.split(',')[1])) : await fetch(href, { headers: quiet }).catch(() => {});
  if (!answer?.ok) throw new Error(words('Файл для подписи не загрузился. Обновите страницу и попробуйте ещё раз.', 'The file to sign did not come. Reload the page and try again.'));
  const bytes = new Uint8Array(await answer.arrayBuffer());
  const id = [...new Uint8Array(await crypto.subtle.digest('SHA-256', bytes))].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  if (id !== form.elements.signs.value) throw new Error(words('Пришёл не тот файл, что на странице. Обновите её.', 'Another file came than the page shows. Reload it.'));
  return bytes;
}

document.addEventListener('click', async (event) => {
  const button = event.target.closest('[data-plug-in]');
  if (!button || button.hasAttribute('aria-busy')) return;
  const { form } = button;
  button.setAttribute('aria-busy', 'true');
  trouble(form);
  try {
    cades ??= await findPlugIn();
    const own = chooseCertificate(form, button, await ownCertificates());
    if (!own) return;
    if (form.elements.raw) {
      await signRaw(form, own);
      form.requestSubmit();
      return;
    }
    const carried = new DataTransfer();
    carried.items.add(new File([await signBytes(await bytesToSign(form), own)], 'подпись.sig'));
    if (!form.isConnected) return;
    form.elements.certificate.files = carried.files;
    form.elements.certificate.dispatchEvent(new Event('change', { bubbles: true }));
    form.requestSubmit();
  } catch (error) {
    // The plug-in throws plain objects or strings, in its host's language.
    const text = error instanceof Error ? error.message : `${words('КриптоПро сообщает', 'CryptoPro says')}: ${error?.message ?? error}`;
    trouble(form, element('p', text, { id: 'trouble', role: 'alert', tabindex: -1 }));
  } finally {
    button.removeAttribute('aria-busy');
  }
});

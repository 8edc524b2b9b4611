// Checks the scripts and styles against MDN's compatibility data for the oldest supported browsers.
//
//   node scripts/check-browsers.mjs TOOLS
//
// TOOLS is the folder into which `make browsers` unpacks browser-compat-data, typescript and css-tree. A feature that
// old browsers may safely ignore is allowed by a comment with "compat:" and the reason, on its line or the line before.
// Styles inside @supports are not checked.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const tools = resolve(process.argv[2]);
const read = (path) => readFileSync(path, 'utf8');
const data = JSON.parse(read(`${tools}/browser-compat-data/data.json`));
const ts = createRequire(import.meta.url)(`${tools}/typescript/lib/typescript.js`);
const css = await import(pathToFileURL(`${tools}/css-tree/dist/csstree.esm.js`));

const stated = (name) => Number(read('node/web/src/browsers.rs').match(new RegExp(`const ${name}: u32 = (\\d+);`))[1]);
/** Firefox 115 is the next extended release, and is checked in case it removed a feature. */
const BROWSERS = [['chrome', stated('CHROMIUM_MIN')], ['firefox', stated('FIREFOX_MIN')], ['firefox', 115]];

/** Old browsers ignore these hints for printing. The manual says so, and the script numbers sheets itself. */
const PRINT_HINTS = /^(break-after: avoid|page|@(top|bottom)-(left|center|right))$/;

// ---- The data ----

const entry = (...path) => path.reduce((node, key) => (node && Object.hasOwn(node, key) ? node[key] : undefined), data);
const children = (node) => Object.entries(node ?? {}).filter(([name]) => name !== '__compat');
const descendants = (node) => children(node).flatMap((child) => [child, ...descendants(child[1])]);
const number = (version) => parseFloat(String(version).replace('≤', ''));

/** Returns the browsers that lack a feature, by default and under its standard name. */
function lacking(feature) {
  if (!feature?.__compat) return [];
  const has = ([browser, version]) => [feature.__compat.support[browser]].flat().some((range) => (
    range && !range.flags && !range.prefix && !range.alternative_name
      && number(range.version_added) <= version && !(number(range.version_removed) <= version)));
  return BROWSERS.filter((browser) => !has(browser)).map((browser) => browser.join(' '));
}

/** Returns a list of faults, and a function that adds one if none of the candidate features is supported. */
function collector(text) {
  const [faults, lines] = [[], text.split('\n')];
  const need = (line, name, ...candidates) => {
    const gaps = candidates.filter((feature) => feature?.__compat).map(lacking);
    const allowed = PRINT_HINTS.test(name) || lines.slice(Math.max(line - 2, 0), line).some((one) => one.includes('compat:'));
    if (gaps.length && gaps.every((gap) => gap.length) && !allowed) faults.push(`${line}: ${name} is missing in ${gaps[0].join(', ')}`);
  };
  return [faults, need];
}

// ---- Styles ----

const TYPES = descendants(data.css.types);
const UNIT_FAMILIES = [
  [/^dv/, 'viewport_percentage_units_dynamic'], [/^lv/, 'viewport_percentage_units_large'],
  [/^sv/, 'viewport_percentage_units_small'], [/^cq/, 'container_query_length_units'],
];

function checkStyles(text) {
  const [faults, need] = collector(text);
  const tree = css.parse(text, { positions: true, parseCustomProperty: true });
  css.walk(tree, function (node) {
    const [line, { name }, property] = [node.loc?.start.line, node, this.declaration?.property];
    if (node.type === 'Atrule' && name === 'supports') return css.walk.skip;
    // The parser leaves a nested rule as raw text unless it begins with "&".
    const nested = this.rule && (['Rule', 'Atrule'].includes(node.type) || (node.type === 'Raw' && node.value.includes('{')));
    if (nested) need(line, 'nesting', entry('css', 'selectors', 'nesting'));
    else if (node.type === 'Atrule') need(line, `@${name}`, entry('css', 'at-rules', name), entry('css', 'at-rules', 'page', `at_${name}`));
    else if (/^Pseudo/.test(node.type)) need(line, `:${name}`, entry('css', 'selectors', name));
    else if (node.type === 'Nth' && node.selector) need(line, 'nth-child(… of …)', entry('css', 'selectors', 'nth-child', 'of_syntax'));
    else if (node.type === 'Feature') need(line, name, entry('css', 'at-rules', 'media', name.replace(/^(min|max)-/, '')));
    else if (node.type === 'FeatureRange') need(line, 'a range in a query', entry('css', 'at-rules', 'media', 'range_syntax'));
    else if (node.type === 'Declaration') {
      const descriptor = !this.rule && entry('css', 'at-rules', this.atrule?.name, node.property);
      need(line, node.property, descriptor || entry('css', 'properties', node.property));
    } else if (node.type === 'Identifier' && property) need(line, `${property}: ${name}`, entry('css', 'properties', property, name));
    else if (node.type === 'Function') need(line, `${name}()`, ...TYPES.filter(([key]) => key === name).map(([, feature]) => feature));
    else if (node.type === 'Dimension') {
      const family = UNIT_FAMILIES.find(([pattern]) => pattern.test(node.unit))?.[1];
      need(line, `the unit ${node.unit}`, entry('css', 'types', 'length', family ?? node.unit));
    }
  });
  return faults;
}

/** Checks the style elements of a template. The rest is blanked, so that line numbers stay the same. */
const checkTemplate = (text) => checkStyles(text.split(/(?<=<style>)([^]*?)(?=<\/style>)/).map((part, place) => (
  place % 2 ? part.replace(/\{\{.*?\}\}/g, '0').replace(/\{%.*?%\}|\{#.*?#\}/g, '') : part.replace(/./g, ''))).join(''));

// ---- Scripts ----

const INTERFACES = new Map([...children(data.api), ...children(data.javascript.builtins)]);
const MEMBERS = new Map();
for (const [name, feature] of [...INTERFACES.values()].flatMap(children)) MEMBERS.set(name, [...MEMBERS.get(name) ?? [], feature]);

/** Returns the faults of each script. Types are inferred where possible; otherwise a member is judged by its name. */
function checkScripts(texts) {
  const options = { allowJs: true, noEmit: true, types: [], lib: ['lib.esnext.d.ts', 'lib.dom.d.ts', 'lib.dom.iterable.d.ts'], target: ts.ScriptTarget.ESNext };
  const host = ts.createCompilerHost(options);
  host.readFile = (path) => texts.get(path) ?? ts.sys.readFile(path);
  const program = ts.createProgram([...texts.keys()], options, host);
  const checker = program.getTypeChecker();
  const isBuiltIn = (symbol) => symbol.declarations?.some((one) => program.isSourceFileDefaultLibrary(one.getSourceFile()));
  const typeOf = (node) => checker.getApparentType(checker.getNonNullableType(checker.getTypeAtLocation(node)));
  const lineage = (type) => [type.symbol?.name, ...((type.target ?? type).getBaseTypes() ?? []).flatMap(lineage)];

  // The names that the scripts give to members of their own objects.
  const own = new Set();
  const isAssigned = (object) => ts.isCallExpression(object.parent) && object.parent.expression.getText() === 'Object.assign'
    && /element\(/i.test(object.parent.arguments[0].getText());
  const visit = (node, action) => { action(node); ts.forEachChild(node, (child) => visit(child, action)); };
  const files = [...texts.keys()].map((path) => program.getSourceFile(path));
  for (const file of files) {
    visit(file, (node) => ts.isObjectLiteralExpression(node) && !isAssigned(node) && node.properties.forEach((one) => own.add(one.name?.text)));
  }

  function member(receiver, name) {
    if (/\b(dataset|elements)$/.test(receiver.getText())) return [];
    if (/\.style$/.test(receiver.getText())) return [entry('css', 'properties', name.replace(/[A-Z]/g, '-$&').toLowerCase())];
    const statics = INTERFACES.get(receiver.getText());
    if (statics && /^[A-Z]/.test(receiver.getText())) return [statics[`${name}_static`] ?? statics[name]];
    const type = typeOf(receiver);
    const symbol = type.getProperty(name);
    if (symbol && !isBuiltIn(symbol)) return [];
    const exact = lineage(type).map((owner) => children(INTERFACES.get(owner)).find(([key]) => key === name)).find(Boolean);
    if (exact) return [exact[1]];
    return !symbol && own.has(name) ? [] : MEMBERS.get(name) ?? [];
  }

  /** Returns the features that an expression may name. */
  function features(node) {
    if (ts.isPropertyAccessExpression(node)) return member(node.expression, node.name.text);
    if (!ts.isIdentifier(node) || node.parent.name === node || node.parent.propertyName === node) return [];
    const symbol = checker.getSymbolAtLocation(node);
    return symbol && !isBuiltIn(symbol) ? [] : [INTERFACES.get(node.text) ?? entry('api', 'Window', node.text)];
  }

  return files.map((file) => {
    const [faults, report] = collector(file.text);
    const need = (node, name, ...candidates) => report(file.getLineAndCharacterOfPosition(node.getStart()).line + 1, name, ...candidates);
    const checkArguments = (call) => {
      const called = call.expression.getText().split('.').at(-1);
      const callees = features(call.expression).map((feature) => (ts.isNewExpression(call) ? feature?.[called] : feature));
      const parts = (...keys) => callees.map((feature) => keys.map((key) => feature?.[key]).find(Boolean));
      const parameters = checker.getResolvedSignature(call)?.parameters ?? [];
      for (const [place, argument] of (call.arguments ?? []).entries()) {
        const name = parameters[place]?.name;
        if (name !== 'unused') need(argument, `${called}(${name})`, ...parts(name, `${name}_parameter`));
        for (const { name: key } of ts.isObjectLiteralExpression(argument) ? argument.properties : []) {
          const nested = parts('options_parameter').map((feature) => feature?.[`${key?.text}_parameter`]);
          // The options of `fetch` are listed as properties of a request, except that its `body` is a stream.
          const ofRequest = called === 'fetch' && key?.text !== 'body' ? entry('api', 'Request', key?.text) : undefined;
          need(argument, `${called}({ ${key?.text} })`, ...parts(`options_${key?.text}_parameter`), ...nested, ofRequest);
        }
      }
      const event = called === 'addEventListener' && call.arguments[0].text;
      if (event) need(call, `the event ${event}`, ...MEMBERS.get(`${event}_event`) ?? []);
    };
    visit(file, (node) => {
      need(node.name ?? node, (node.name ?? node).text, ...features(node));
      if (ts.isCallExpression(node) || ts.isNewExpression(node)) checkArguments(node);
      if (ts.isObjectLiteralExpression(node) && isAssigned(node)) {
        for (const { name } of node.properties) if (name) need(name, name.text, ...MEMBERS.get(name.text) ?? []);
      }
      if (ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node)) {
        for (const [, name] of node.text.matchAll(/:([a-z-]+)/g)) need(node, `:${name}`, entry('css', 'selectors', name));
      }
      if (ts.isRegularExpressionLiteral(node)) {
        if (/v[a-z]*$/.test(node.text.split('/').at(-1))) need(node, 'the flag v', entry('javascript', 'builtins', 'RegExp', 'unicodeSets'));
        if (/\(\?[ims-]+:/.test(node.text)) need(node, 'a modifier', entry('javascript', 'regular_expressions', 'modifier'));
      }
      if (ts.isVariableDeclarationList(node) && node.flags & ts.NodeFlags.Using) need(node, 'using', entry('javascript', 'statements', 'using'));
    });
    return faults;
  });
}

// ---- The check ----

/** Each line has a feature that is too new. The check fails if it overlooks one. */
const FAULTY_SCRIPT = `((form, button) => new FormData(form, button));
  ((field) => field.checkVisibility());
  Response.json([]);
  Object.assign(document.createElement('p'), { role: 'alert' });
  ((button) => { button.ariaBusy = 'true'; });
  new URLSearchParams().size;
  [].toSorted();
  document.querySelector('p:has(a)');
  addEventListener('scrollend', () => {});
  document.body.focus({ focusVisible: true });`;
const FAULTY_STYLES = `p:has(a) { color: red; }
  p { a { color: red; } }
  p { color: color-mix(in srgb, red, blue); }
  p { height: 2lh; }
  p { grid-template-columns: subgrid; }
  p { text-wrap: balance; }
  @container (min-width: 1px) { p { color: red; } }
  @starting-style { p { color: red; } }`;

const listed = (...patterns) => execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', ...patterns], { encoding: 'utf8' }).split('\n').filter(Boolean);
const scripts = listed('node/*.js', 'scripts/manual/*.js');
const [planted, ...found] = checkScripts(new Map([['faulty.js', FAULTY_SCRIPT], ...scripts.map((path) => [path, read(path)])]));
const results = [
  ...scripts.map((path, place) => [path, found[place]]),
  ...listed('node/*.css', 'scripts/manual/*.css', 'libs/templates/*.css').map((path) => [path, checkStyles(read(path))]),
  ...listed('libs/templates/*.html').map((path) => [path, checkTemplate(read(path))]),
];
const faults = results.flatMap(([path, all]) => [...new Set(all)].map((fault) => `${path}:${fault}`));
for (const [sample, all] of [[FAULTY_SCRIPT, planted], [FAULTY_STYLES, checkStyles(FAULTY_STYLES)]]) {
  sample.split('\n').forEach((line, place) => {
    if (!all.some((fault) => fault.startsWith(`${place + 1}:`))) faults.push(`the check overlooks ${line.trim()}`);
  });
}
for (const page of ['docs/operator/browsers.md', 'docs/operator/ru/browsers.md']) {
  for (const version of [`Chromium ${BROWSERS[0][1]}`, `Firefox ${BROWSERS[1][1]}`]) {
    if (!read(page).includes(version)) faults.push(`${page} does not name ${version}`);
  }
}
console.log(faults.join('\n') || `${results.length} files work in ${BROWSERS.map((browser) => browser.join(' ')).join(', ')}`);
process.exitCode = faults.length ? 1 : 0;


// ---- Sheets of printed forms ----
// Chromium before 131 and Firefox cannot print a page number in the margin, and no browser can number the forms of
// one print job separately. So a form that has `<style data-sheets="its name">` is divided into labelled sheets here.

/** The height in millimetres that stays free on a sheet, because a printer breaks lines a little differently. */
const SHEET_RESERVE = 5;
/** The styles of the sheets. A roll of 80 mm is one long sheet, and needs no labels. */
const SHEET_STYLE = `@page { @bottom-right { content: none; } }
  .okno-sheet { max-width: 100%; }
  .okno-sheet + .okno-sheet { break-before: page; }
  .okno-sheet * { break-before: auto !important; break-after: auto !important; }
  .okno-label { font: 8pt/4mm sans-serif; text-align: right; }
  @media screen { .okno-sheet + .okno-sheet { margin-top: 8mm; border-top: 1px dashed #767676; } }
  @media (max-width: 100mm) { .okno-label { display: none; } .okno-sheet + .okno-sheet:not(.okno-forced) { break-before: auto; } }`;

/** Divides the forms in a frame into sheets of A4, and labels each with its form's name and «лист n из m». */
function numberSheets(frame) {
  const paper = frame.contentDocument;
  const marks = [...paper.querySelectorAll('style[data-sheets]')];
  const area = marks.length > 0 && printArea(paper);
  if (!area) return;
  // A narrow frame would be laid out as a roll.
  frame.style.minWidth = '210mm';
  const forms = new Map(marks.map((mark) => [mark.closest('body > section') || paper.body, mark.dataset.sheets]));
  for (const [form, name] of forms) {
    const sheets = divide(form, area);
    sheets.forEach((sheet, n) => { sheet.firstChild.textContent = `${name}, лист ${n + 1} из ${sheets.length}`; });
  }
  frame.style.minWidth = '';
  paper.body.append(Object.assign(paper.createElement('style'), { textContent: SHEET_STYLE }));
}

/** Returns true if a frame's document is one sheet, and no higher than the 250 mm that any page prints. */
function fitsOneSheet(paper) {
  return paper.querySelectorAll('.okno-sheet').length < 2 && paper.documentElement.offsetHeight <= 250 * 96 / 25.4;
}

/** Returns the CSS width and height within the margins, or null if a template asks for other paper than A4. */
function printArea(paper) {
  const rules = [...paper.styleSheets].flatMap((styles) => [...styles.cssRules]);
  const pages = rules.filter((rule) => rule.type === CSSRule.PAGE_RULE && !rule.selectorText);
  const last = (name) => pages.map((rule) => rule.style.getPropertyValue(name)).filter(Boolean).pop() || '';
  const size = last('size').toLowerCase();
  if (size.replace(/a4|auto|portrait|landscape|210mm 297mm/g, '').trim()) return null;
  const [width, height] = size.includes('landscape') ? [297, 210] : [210, 297];
  const margin = (side) => (/^[\d.]+[a-z]+$/.test(last(`margin-${side}`)) ? last(`margin-${side}`) : '13mm');
  return {
    width: `calc(${width}mm - ${margin('left')} - ${margin('right')})`,
    height: `calc(${height - SHEET_RESERVE}mm - ${margin('top')} - ${margin('bottom')})`,
  };
}

/** Moves the contents of `form` into sheets, each of which begins with an empty label, and returns them. */
function divide(form, area) {
  const paper = form.ownerDocument;
  const blank = () => {
    const sheet = Object.assign(paper.createElement('div'), { className: 'okno-sheet' });
    sheet.innerHTML = '<div class="okno-label" style="height: 4mm"></div>';
    sheet.style.width = area.width;
    return sheet;
  };
  let sheet = blank();
  sheet.style.height = area.height;
  sheet.append(...form.childNodes);
  form.append(sheet);
  const height = sheet.getBoundingClientRect().height;
  sheet.style.height = '';
  // The parts of a table must keep its columns, or their rows would change in height.
  const cells = [...sheet.querySelectorAll('thead tr:first-child > *')];
  const shares = cells.map((cell) => cell.getBoundingClientRect().width / cell.parentNode.getBoundingClientRect().width);
  cells.forEach((cell, n) => Object.assign(cell.style, { boxSizing: 'border-box', width: `${shares[n] * 100}%` }));
  const sheets = [sheet];
  for (;;) {
    const cut = findCut(sheet, { bottom: sheet.getBoundingClientRect().top + height, height, filled: false, ended: false });
    if (!cut) return sheets;
    const next = blank();
    next.classList.toggle('okno-forced', Boolean(cut.forced));
    next.append(cutOff(sheet, cut));
    sheet.after(next);
    sheets.push(sheet = next);
  }
}

/**
 * Returns the place in `parent` where the next sheet begins, as `{node, offset, forced}`, or null if everything fits.
 * `page.filled` says that the sheet has some content, and `page.ended` that this content asked for a page break.
 */
function findCut(parent, page) {
  const paper = parent.ownerDocument;
  for (const node of parent.childNodes) {
    if (node.nodeType === Node.TEXT_NODE && node.data.trim()) {
      const offset = firstBelow(node, page.bottom);
      if (offset < node.length && (offset > 0 || page.filled)) return { node, offset };
      page.filled = true;
    }
    if (node.nodeType !== Node.ELEMENT_NODE || node.matches('.okno-label, thead, br')) continue;
    const [box, style] = [node.getBoundingClientRect(), paper.defaultView.getComputedStyle(node)];
    if (style.display === 'none') continue;
    const breaks = (value) => ['page', 'always', 'left', 'right'].includes(value);
    if (page.filled && (page.ended || breaks(style.breakBefore))) return { node, forced: true };
    const picture = node.matches('img, svg');
    const whole = picture || style.breakInside.startsWith('avoid') || style.display === 'flex' || node.matches('tr, h1, h2, h3, dt');
    if (whole && box.bottom > page.bottom && page.filled && (picture || box.height < page.height / 2)) return { node };
    if (picture || (whole && box.bottom <= page.bottom)) page.filled = true;
    else {
      const cut = findCut(node, page);
      if (cut) return cut;
    }
    page.ended ||= page.filled && breaks(style.breakAfter);
  }
  return null;
}

/** Returns the offset of the first character of a text that ends below `bottom`, or the text's length. */
function firstBelow(text, bottom) {
  const range = text.ownerDocument.createRange();
  range.selectNodeContents(text);
  if (range.getBoundingClientRect().bottom <= bottom) return text.length;
  let [low, high] = [0, text.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    range.setEnd(text, middle + 1);
    if (range.getBoundingClientRect().bottom > bottom) high = middle; else low = middle + 1;
  }
  return text.data.slice(0, low).trim() ? low : 0;
}

/** Removes everything after a cut from the sheet, and returns it with copies of the elements around the cut. */
function cutOff(sheet, { node, offset, forced }) {
  const range = sheet.ownerDocument.createRange();
  const previous = (of) => {
    let one = of.previousSibling;
    while (one && !(one.nodeType === Node.ELEMENT_NODE ? !one.matches('thead, style, title, meta, .okno-label') : one.textContent.trim())) one = one.previousSibling;
    return one;
  };
  if (offset) range.setStart(node, offset);
  else {
    // No empty container stays behind, and a heading or a term goes with what follows it, if the sheet keeps anything.
    const lift = (one) => (previous(one) || one.parentNode === sheet ? one : lift(one.parentNode));
    node = lift(node);
    while (!forced && previous(node)?.matches?.('h1, h2, h3, dt') && previous(lift(previous(node)))) node = lift(previous(node));
    range.setStartBefore(node);
  }
  range.setEnd(sheet, sheet.childNodes.length);
  const around = [];
  for (let one = node.parentNode; one !== sheet; one = one.parentNode) around.unshift(one);
  const rest = range.extractContents();
  let parent = rest;
  const copies = around.map(() => (parent = parent.firstChild));
  around.forEach((original, n) => {
    // A list goes on counting, a table repeats its head, and a row or a definition keeps its column.
    const left = [...original.children].filter((child) => child !== around[n + 1]);
    if (original.matches('ol')) copies[n].start = original.start + left.length;
    if (original.tHead) copies[n].prepend(original.tHead.cloneNode(true));
    if (original.matches('dl') && around[n + 1]?.matches('dd')) copies[n].prepend(sheet.ownerDocument.createElement('dt'));
    if (original.matches('tr')) copies[n].prepend(...left.map((cell) => cell.cloneNode()));
  });
  return rest;
}

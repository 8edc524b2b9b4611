// Searches the manual's sections with Lunr for the words in the address, and shows the best section of each page.
"use strict";

const RESULTS_MAX = 20;
const EXCERPT_LENGTH = 240;
const WORD = /[\p{L}\d]+/gu;
const CASE_ENDING = /([ая]ми|[ая]х|[аеиоуыьюя])$/;
const FLEETING_VOWEL = /(..)[ое]([клнц])$/;

// Returns the possible stems of a Russian or English word, and none for a stop word.
function stems(written) {
  const word = written.toLowerCase().replaceAll("ё", "е");
  const language = /[а-я]/.test(word) ? lunr.ru : lunr;
  if (word === "делать" || !language.stopWordFilter(word)) return [];
  const stem = language.stemmer(new lunr.Token(word)).toString();
  // Lunr's stemmer alone separates «приём» from «приёма», and «расписок» from «расписка».
  return [stem, word.replace(CASE_ENDING, ""), word.replace(FLEETING_VOWEL, "$1$2")];
}

// A name such as NO_LEADER counts as its words, and also as a whole.
const words = (text) => [...(text.match(WORD) ?? []), ...(text.match(/\b\w+_\w+/g) ?? [])];
const question = new URLSearchParams(location.search).get("q") ?? "";
const wanted = words(question).map(stems).filter((found) => found.length);
const terms = new Map();

// Returns the term of the question of which a word is a form, if there is one.
function term(word) {
  if (!terms.has(word)) {
    // Stemming is slow, and keeps the first letter.
    const initial = word.charAt(0).toLowerCase().replace("ё", "е");
    const isForm = (asked) => asked[0][0] === initial && stems(word).some((stem) => asked.includes(stem));
    terms.set(word, wanted.find(isForm)?.[0]);
  }
  return terms.get(word);
}

function search() {
  const builder = new lunr.Builder();
  // The index serves one question, so all other words only count towards a section's length. That makes it quick to build.
  builder.tokenizer = (text) => words(text).map((word) => term(word) ?? "_");
  builder.field("title", { boost: 3 });
  builder.field("page", { boost: 2 });
  builder.field("text");
  SECTIONS.forEach((section, id) => builder.add({ ...section, id }));
  const pages = new Map();
  // compat: `build` is Lunr's method, not the browser's.
  for (const { ref } of builder.build().query((query) => query.term(wanted.map(([stem]) => stem)))) {
    const page = SECTIONS[ref].location.split("#")[0];
    if (!pages.has(page)) pages.set(page, SECTIONS[ref]);
  }
  return [...pages.values()].slice(0, RESULTS_MAX);
}

function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function excerpt(text) {
  const first = [...text.matchAll(WORD)].find(([word]) => term(word))?.index ?? 0;
  const start = text.lastIndexOf(" ", first - EXCERPT_LENGTH / 4) + 1;
  const end = text.indexOf(" ", start + EXCERPT_LENGTH);
  const parts = text.slice(start, end < 0 ? undefined : end).split(/([\p{L}\d]+)/u);
  const marked = parts.map((part) => (term(part) ? element("mark", part) : part));
  return element("p", start > 1 ? "… " : "", ...marked, end < 0 ? "" : " …");
}

function show() {
  const found = wanted.length ? search() : [];
  for (const { location, page, title, text } of found) {
    const link = element("a", page === title ? page : `${page} › ${title}`);
    link.href = location;
    document.getElementById("results").append(element("li", link, excerpt(text)));
  }
  const status = document.getElementById("status");
  status.textContent = found.length ? status.dataset.found : status.dataset.none;
  document.querySelector("[name=q]").value = question;
  document.getElementById("language").search = location.search;
}

show();
